//! Tests the partitioner that `import` declares, and its warnings about keys that generated producers would move.

use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::BaseRecord;
use records::internal::crc32_partition_of;
use records::partitioner::partition_of;
use serde_json::json;
use topology_tests::binary::assert_contains;

use super::existing::{Existing, framed};

#[test]
fn keys_with_other_bytes_or_partitions_are_marked_for_review() {
    let existing = Existing::start(&["same", "spaced", "reordered", "lower", "upper", "few", "custom"]);
    let produce = |topic: &str, key: &[u8]| {
        existing.produce(topic, partition_of(key, 2).expect("there are partitions"), Some(key), Some(b"text"));
    };
    existing.register("zone", &json!({ "schemaType": "JSON", "schema": r#"{"type":"integer"}"# }));
    let schema = r#"{"title":"Id","type":"object","properties":{"z":{"$ref":"zone.json"},"a":{"type":"integer"}}}"#;
    let references = json!([{ "name": "zone.json", "subject": "zone", "version": 1 }]);
    let body = json!({ "schemaType": "JSON", "schema": schema, "references": references });
    for (topic, key) in [("same", r#"{"z":1,"a":2}"#), ("spaced", r#"{"z": 1}"#), ("reordered", r#"{"a":2,"z":1}"#)] {
        produce(topic, &framed(existing.register(&format!("{topic}-key"), &body), key.as_bytes()));
    }
    let uuid = "0a1b2c3d-0000-4000-8000-00000000abcd";
    for (topic, key) in [("lower", uuid.to_owned()), ("upper", uuid.to_uppercase())] {
        let id = existing.avro(&format!("{topic}-key"), r#"{"type":"string","logicalType":"uuid"}"#);
        produce(topic, &framed(id, &[&[72], key.as_bytes()].concat()));
    }
    for key in 0..20_u8 {
        existing.send(BaseRecord::to("few").key(&[key % 8][..]).payload(&b"text"[..]));
        existing.produce("custom", 0, Some(&[key]), Some(b"text"));
    }

    let project = existing.import(&[]);
    let warnings: Vec<&str> = project.output.lines().filter(|line| line.contains("warning: topic")).collect();
    let expected = [
        ["`custom`", "partitions were added"],
        ["`few`", "add `partitioner: crc32`"],
        ["`reordered`", "order of properties"],
        ["`spaced`", "`key: bytes`"],
        ["`upper`", "UUID"],
    ];
    assert_eq!(warnings.len(), expected.len(), "{}", project.output);
    for (warning, parts) in warnings.into_iter().zip(expected) {
        assert_contains(warning, &parts);
    }
    assert_eq!(project.read("topology.yaml").matches("# Review:").count(), expected.len());
    assert!(!project.read("topology.yaml").lines().any(|line| line.contains("partitioner: crc32,")));
    project.edit("upper: { key: lower-key, key_version: 1", "upper: { key: bytes");
    project.run(&["plan", "--detailed-exitcode"]).expect_code(0);
}

#[test]
fn a_topic_with_some_null_keys_declares_them() {
    let existing = Existing::start(&["mixed", "keyless"]);
    existing.produce("mixed", 0, Some(b"a"), Some(b"text"));
    for topic in ["mixed", "keyless"] {
        existing.produce(topic, 1, None, Some(b"text"));
    }
    let project = existing.import(&[]);
    assert_eq!(project.topic("mixed")["null_keys"], true);
    assert!(project.topic("keyless")["null_keys"].is_null());
    assert!(!project.output.contains("null keys"), "{}", project.output);
}

#[test]
fn a_codec_is_declared_only_if_no_other_is_in_use() {
    let existing = Existing::start(&["one", "two", "plain"]);
    for (topic, codec) in [("one", "gzip"), ("one", "none"), ("two", "gzip"), ("two", "lz4"), ("plain", "none")] {
        existing.produce_compressed(topic, codec);
    }
    let project = existing.import(&[]);
    let codecs = ["one", "two", "plain"].map(|topic| project.topic(topic)["compression"].clone());
    assert_eq!(codecs, [json!("gzip"), json!(null), json!(null)]);
}

#[test]
fn a_type_header_is_declared_only_if_all_values_agree() {
    let existing = Existing::start(&["same", "several", "some"]);
    for (topic, name) in
        [("same", "a.Order"), ("same", "a.Order"), ("several", "a.Order"), ("several", "a.Refund"), ("some", "a.Order")]
    {
        let headers = OwnedHeaders::new().insert(Header { key: "__TypeId__", value: Some(name) });
        existing.send(BaseRecord::to(topic).payload(&b"{}"[..]).headers(headers));
    }
    existing.produce("some", 0, None, Some(b"{}"));
    let project = existing.import(&[]);
    let headers = ["same", "several", "some"].map(|topic| project.topic(topic)["headers"].clone());
    assert_eq!(headers, [json!({ "__TypeId__": "a.Order" }), json!(null), json!(null)]);
    assert_contains(&project.output, &["`several`, `some`: its records differ in the header `__TypeId__`"]);
}

#[test]
fn the_keys_of_librdkafka_stay_in_their_partitions() {
    let existing = Existing::start(&["empty"]);
    existing.create(&["members"], &[("cleanup.policy", "compact")]);
    let keys: Vec<String> = (0..40).map(|number| format!("m-{number}")).collect();
    for key in &keys {
        existing.send(BaseRecord::to("members").key(key.as_bytes()).payload(&b"active"[..]));
    }

    let project = existing.import(&[]);
    assert_eq!(project.topic("members")["partitioner"], "crc32");
    assert!(project.topic("empty")["partitioner"].is_null());
    assert!(!project.read("topology.yaml").contains("murmur2"));
    let plan = || project.run(&["plan"]).expect_code(0).transcript();
    assert!(!plan().contains("other partitions"), "{}", plan());
    let is_moved = |key: &&String| partition_of(key.as_bytes(), 2) != crc32_partition_of(key.as_bytes(), 2);
    for key in keys.iter().filter(is_moved).take(4) {
        let written = project.run(&["topic", "produce", "members", "--key", key, "--tombstone"]).expect_code(0);
        let partition = crc32_partition_of(key.as_bytes(), 2).expect("there are partitions");
        assert_contains(&written.transcript(), &[&format!("members:{partition}")]);
    }

    project.edit("partitioner: crc32", "partitioner: murmur2");
    assert_contains(&plan(), &["Keys of topic `members` move to other partitions", "set `partitioner: crc32`"]);
    // The default is a risk only once a generated service writes the topic.
    project.edit("partitioner: murmur2, ", "");
    assert!(!plan().contains("other partitions"), "{}", plan());
    project.edit("\ntopics:", "\nproducers: { desk: { topics: [members] } }\ntopics:");
    assert_contains(&plan(), &["set `partitioner: crc32`"]);
}
