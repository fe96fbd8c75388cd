//! Tests `offsets`, on stopped services and on groups with active members.

use std::time::Duration;

use codec::pack::{PackWriter, PackedRecord};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::{Value, json};
use topology_tests::poll;

use crate::project::TestProject;

/// A processor with a repartition topic. It replaces the manifest's key `consumers:`, with which it ends.
const COUNT: &str = "processors:
  count:
    flow:
      notes: { source: notes }
      by-text: { from: notes, key_by: event }
      counts: { from: by-text, into: long, aggregate: count() }
      out: { from: counts, sink: counts }
consumers:";

/// A project with ten orders in each of two partitions.
fn project() -> TestProject {
    let project = TestProject::start();
    for partition in ["0", "1"] {
        project.run(&["topic", "produce", "orders", "--sample", "10", "--partition", partition]).expect_code(0);
    }
    project
}

#[test]
fn reset_moves_the_offsets_and_shows_them_before_and_after() {
    let project = project();
    insta::assert_snapshot!("fresh", project.transcript(&["offsets", "show", "billing"]));
    insta::assert_snapshot!(
        "dry_run",
        project.transcript(&["offsets", "reset", "billing", "--to", "latest", "--dry-run"])
    );
    assert_eq!(project.offsets("billing"), [Value::Null, Value::Null]);
    insta::assert_snapshot!("reset", project.transcript(&["offsets", "reset", "billing", "--to", "latest"]));
    insta::assert_snapshot!("again", project.transcript(&["offsets", "reset", "billing", "--to", "latest"]));
    let reset = |to: &[&str]| {
        project.run(&[&["offsets", "reset", "billing", "--to"], to].concat()).expect_code(0);
        project.offsets("billing")
    };
    assert_eq!(reset(&["-3"]), [7, 7]);
    assert_eq!(reset(&["+1", "--topic", "orders", "--partition", "1"]), [7, 8]);
    assert_eq!(reset(&["4", "--topic", "orders", "--partition", "0"]), [4, 8]);
    assert_eq!(reset(&["+100"]), [10, 10]);
    assert_eq!(reset(&["1h"]), [0, 0]);
    assert_eq!(reset(&["2099-01-01T00:00:00Z"]), [10, 10]);
    assert_eq!(reset(&["earliest"]), [0, 0]);
}

#[test]
fn reset_confirms_an_offset_that_the_service_has_refused() {
    let project = project();
    let consumer: BaseConsumer =
        project.client().set("group.id", "shop-billing").create().expect("a valid client config");
    let mut offsets = TopicPartitionList::new();
    let mut refused = offsets.add_partition("orders", 0);
    refused.set_offset(Offset::Offset(4)).expect("the offset is valid");
    refused.set_metadata(" changelogs1= topic1=unknown");
    consumer.commit(&offsets, rdkafka::consumer::CommitMode::Sync).expect("the group has no members");
    project
        .run(&["offsets", "reset", "shop-billing", "--topic", "orders", "--partition", "0", "--to", "+0"])
        .expect_code(0);
    let committed = consumer.committed_offsets(offsets, Duration::from_secs(30)).expect("the cluster responds");
    let elements = committed.elements();
    assert_eq!((elements[0].offset(), elements[0].metadata()), (Offset::Offset(4), ""));
}

#[test]
fn an_invalid_target_is_reported_and_no_offset_moves() {
    let project = project();
    project.run(&["offsets", "reset", "billing", "--to", "+5"]).expect_code(0);
    let before = project.offsets("billing");
    let wrong: [&[&str]; 8] = [
        &["offsets", "reset", "billing", "--to", "11", "--topic", "orders", "--partition", "0"],
        &["offsets", "reset", "billing", "--to", "3"],
        &["offsets", "reset", "billing", "--to", "latest", "--topic", "orders", "--partition", "2"],
        &["offsets", "reset", "billing", "--to", "latest", "--topic", "notes"],
        &["offsets", "reset", "biling", "--to", "latest"],
        &["offsets", "reset", "web", "--to", "latest"],
        &["offsets", "skip", "billing", "orders:0:10"],
        &["offsets", "skip", "billing", "orders:3"],
    ];
    insta::assert_snapshot!("nowhere", wrong.map(|args| project.transcript(args)).join("\n"));
    assert_eq!(project.offsets("billing"), before);
}

#[test]
fn skip_accepts_only_the_next_record() {
    let project = project();
    project.run(&["offsets", "reset", "billing", "--to", "4", "--topic", "orders", "--partition", "1"]).expect_code(0);
    insta::assert_snapshot!("skip_later", project.transcript(&["offsets", "skip", "billing", "orders:1:6"]));
    insta::assert_snapshot!("skip", project.transcript(&["offsets", "skip", "billing", "orders:1:4"]));
    insta::assert_snapshot!("skip_again", project.transcript(&["offsets", "skip", "billing", "orders:1:4"]));
    let args = ["offsets", "skip", "billing", "--topic", "orders", "--partition", "1", "--offset", "5"];
    project.run(&args).expect_code(0);
    assert_eq!(project.offsets("billing"), [Value::Null, json!(6)]);
}

#[test]
fn skip_works_on_the_first_record_of_an_internal_topic() {
    let project = TestProject::start();
    project.redeclare(&[
        ("producers:", "  counts: { key: string, value: long }\nproducers:"),
        ("on_error: { then: dead_letter }", "start: latest, on_error: { retry_topics: [1m], then: stop }"),
        ("consumers:", COUNT),
    ]);
    let client: BaseProducer = project.client().create().expect("a valid client config");
    for (service, topic) in [("billing", "shop-billing-retry-1m"), ("count", "shop-count-by-text-repartition")] {
        client.send(BaseRecord::to(topic).partition(0).key("a").payload("b")).expect("the queue has room");
        client.flush(Duration::from_mins(1)).expect("the record is delivered");
        let output = || project.run(&["offsets", "show", service]).expect_code(0).stdout;
        assert!(output().contains(topic), "a record is unconsumed: {}", output());
        project.run(&["offsets", "skip", service, &format!("{topic}:0:0")]).expect_code(0);
        let line = output()
            .lines()
            .find(|line| line.contains(topic))
            .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
        assert_eq!(line, Some(format!("{topic} 0 0 1 1 0")));
    }
    a_pack_shows_single_records_and_is_not_skipped(&project, &client, "shop-count-by-text-repartition");
}

fn a_pack_shows_single_records_and_is_not_skipped(project: &TestProject, client: &BaseProducer, topic: &str) {
    let mut pack = PackWriter::default();
    for text in ["x", "y", "z"].map(|text| Some(text.as_bytes())) {
        pack.push(PackedRecord { key: text, value: text, timestamp: 5, stamp: None }, std::iter::empty());
    }
    let headers = OwnedHeaders::new().insert(Header { key: codec::pack::HEADER, value: Some(&pack.header()) });
    let record = BaseRecord::<(), [u8]>::to(topic).partition(0).payload(pack.value()).headers(headers);
    client.send(record).expect("the queue has room");
    client.flush(Duration::from_mins(1)).expect("the record is delivered");
    let records = project.lines(&["topic", "tail", topic, "--until-end"]);
    let records: Vec<Value> = records.iter().map(|record| json!([record["offset"], record["key"]])).collect();
    assert_eq!(records, [json!([0, "a"]), json!([1, "x"]), json!([1, "y"]), json!([1, "z"])]);
    let shown = project.run(&["offsets", "show", "count"]).expect_code(0).stdout;
    // The two offsets have four records, and one offset is unread.
    assert!(shown.contains("about 2"), "{shown}");
    let refused = project.run(&["offsets", "skip", "count", &format!("{topic}:0:1")]).expect_code(2);
    assert!(refused.stderr.contains("a pack of 3 records"), "{}", refused.transcript());
    let skip = |place: &str| project.run(&["offsets", "skip", "count", &format!("{topic}:{place}"), "--index", "0"]);
    for (place, reason) in [("0:1", "cannot skip one record"), ("0:2", "does not exist")] {
        let refused = skip(place).expect_code(2);
        assert!(refused.stderr.contains(reason), "{}", refused.transcript());
    }
}

#[test]
fn an_offset_without_a_record_is_reported_and_skipped_with_the_next_record() {
    let project = TestProject::start();
    let producer: BaseProducer = project.client().set("transactional.id", "t").create().expect("a valid client config");
    let timeout = Duration::from_secs(30);
    producer.init_transactions(timeout).expect("transactions initialize");
    // Each commit marker takes an offset, so the records are at 0 and 2.
    for _ in 0..2 {
        producer.begin_transaction().expect("a transaction begins");
        producer.send(BaseRecord::to("orders").partition(0).key("a").payload("b")).expect("the queue has room");
        producer.commit_transaction(timeout).expect("the transaction commits");
    }
    project.run(&["offsets", "skip", "billing", "orders:0:0"]).expect_code(0);
    insta::assert_snapshot!("gap", project.transcript(&["offsets", "skip", "billing", "orders:0:1"]));
    project.run(&["offsets", "skip", "billing", "orders:0:2"]).expect_code(0);
    assert_eq!(project.offsets("billing")[0], 3);
    assert_eq!(project.lines(&["topic", "tail", "orders", "--until-end"]).len(), 2, "the end may have no record");
}

#[test]
fn offsets_are_exported_and_imported() {
    let project = project();
    project.run(&["offsets", "reset", "billing", "--to", "+6"]).expect_code(0);
    let saved = project.run(&["offsets", "export"]).expect_code(0).stdout;
    insta::assert_snapshot!("saved", saved);
    project.run(&["offsets", "reset", "billing", "--to", "earliest"]).expect_code(0);
    project.feed(&["offsets", "import", "billing"], &saved).expect_code(0);
    assert_eq!(project.offsets("billing"), [6, 6]);
    let beyond = saved.replace("\"1\": 6", "\"1\": 60");
    let refused = project.feed(&["offsets", "import"], &beyond).expect_code(2);
    assert!(refused.stderr.contains("offset 60 is beyond the end"), "{}", refused.stderr);
    project.feed(&["offsets", "import"], "{}").expect_code(2);
    assert_eq!(project.offsets("billing"), [6, 6]);
}

#[test]
fn reset_fails_and_names_the_active_members() {
    let project = project();
    let consumer: BaseConsumer = project
        .client()
        .set("group.id", "shop-billing")
        .set("client.id", "somebody")
        .create()
        .expect("a valid client config");
    consumer.subscribe(&["orders"]).expect("a client can subscribe");
    poll::until("the consumer has joined the group", 90, || {
        drop(consumer.poll(Duration::from_millis(100)));
        let output = project.run(&["offsets", "show", "billing"]).stdout;
        if output.contains("somebody on 127.0.0.1") { Ok(()) } else { Err(output) }
    });
    let reset = ["offsets", "reset", "billing", "--to", "latest"];
    insta::assert_snapshot!("occupied", project.transcript(&reset));
    let restart = project.run(&[&reset[..], &["--restart"]].concat()).expect_code(3);
    assert!(restart.stderr.contains("somebody on 127.0.0.1"), "{}", restart.stderr);
    assert_eq!(project.offsets("billing"), [Value::Null, Value::Null]);
}

#[test]
fn a_commit_that_succeeds_only_for_some_partitions_is_an_error() {
    let project = project();
    let cluster = records::Cluster::new([("bootstrap.servers".to_owned(), project.servers.clone())].into());
    let partitions = records::Partitions::connect(&cluster, Some("partial")).unwrap();
    let offsets = |numbers: &[i32]| numbers.iter().map(|number| (("orders".to_owned(), *number), 3)).collect();
    poll::until("the group has a coordinator", 60, || {
        partitions.commit(&offsets(&[0, 1])).map_err(|error| error.to_string())
    });
    let error = partitions.commit(&offsets(&[0, 99])).unwrap_err();
    assert!(error.to_string().contains("did not commit the offsets"), "{error}");
}
