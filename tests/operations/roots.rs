//! Tests `topic produce` and `topic tail` with schemas whose root is not a record.

use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::{Message as _, Offset, TopicPartitionList};
use serde_json::{Value, json};
use topology_tests::binary::repository;
use topology_tests::project::{copy, edit};

use crate::project::TestProject;

const SCHEMAS: &str = "schemas: { guest: roots/guest.avsc, photo: roots/photo.avsc, note: roots/note.avsc,
  floor: roots/floor.avsc, offer: roots/offer.json, arrived: roots/arrived.avsc, departed: roots/departed.avsc,
  stay: { file: roots/stay.avsc, references: { hotel.Arrived: arrived, hotel.Departed: departed } }, ";

const TOPICS: &str = "topics:
  stays: { key: guest, value: stay }
  photos: { key: photo, value: note }
  offers: { key: floor, value: offer }
";

/// The key and the value of the first record of a topic, without their framing.
fn bodies(project: &TestProject, topic: &str) -> [Option<Vec<u8>>; 2] {
    let consumer: BaseConsumer = project.client().set("group.id", "roots").create().expect("the client is created");
    let mut partitions = TopicPartitionList::new();
    partitions.add_partition_offset(topic, 0, Offset::Beginning).expect("the offset is valid");
    consumer.assign(&partitions).expect("the partition is assigned");
    let record = consumer.poll(Duration::from_mins(1)).expect("the topic has a record").expect("it is readable");
    [record.key(), record.payload()].map(|bytes| bytes.map(|bytes| bytes[5..].to_vec()))
}

#[test]
fn any_root_is_written_as_confluent_writes_it_and_read_as_a_bare_value() {
    let project = TestProject::start();
    copy(&repository().join("codegen/tests/projects/roots"), &project.path().join("roots"));
    project.redeclare(&[("schemas: { ", SCHEMAS), ("topics:\n", TOPICS)]);
    project.run(&["plan", "--detailed-exitcode"]).expect_code(0);
    let check = |topic: &str, key: &str, value: &Value, expected: [Option<&[u8]>; 2]| {
        let produce = ["topic", "produce", topic, "--partition", "0", "--key", key, &value.to_string()];
        let stderr = project.run(&produce).expect_code(0).stderr;
        assert!(!stderr.contains("poison"), "{stderr}");
        assert_eq!(bodies(&project, topic), expected.map(|body| body.map(<[u8]>::to_vec)));
        let filter = format!("key == \"{key}\" && unreadable == null");
        let records = project.lines(&["topic", "tail", topic, "--until-end", "--filter", &filter]);
        assert!(matches!(&records[..], [only] if only["key"] == key && only["value"] == *value), "{records:?}");
    };
    check("stays", "42", &json!({ "hotel.Departed": { "room": 7 } }), [Some(b"\x0442"), Some(b"\x02\x0e")]);
    check("photos", "YWJj", &Value::Null, [Some(b"abc"), None]);
    check("offers", "HIGH", &json!([1.5]), [Some(b"\x02"), Some(b"[1.5]")]);
    project.run(&["topic", "produce", "offers", "--sample", "8"]).expect_code(0);

    edit(&project.path().join("roots/stay.avsc"), "[", "[\"string\", ");
    project.run(&["apply", "--yes"]).expect_code(0);
    edit(&project.path().join("roots/stay.avsc"), "\"string\", ", "\"int\", ");
    project.run(&["plan"]).expect_code(1);
}
