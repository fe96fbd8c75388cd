//! Tests the warnings about keys that generated producers would move.

use rdkafka::producer::BaseRecord;
use records::partitioner::partition_of;
use serde_json::json;
use topology_tests::binary::assert_contains;

use super::existing::{Existing, framed};

#[test]
fn keys_with_other_bytes_or_partitions_are_marked_for_review() {
    let existing = Existing::start(&["same", "spaced", "reordered", "lower", "upper", "crc", "custom"]);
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
        existing.send(BaseRecord::to("crc").key(&[key][..]).payload(&b"text"[..]));
        existing.produce("custom", 0, Some(&[key]), Some(b"text"));
    }

    let project = existing.import(&[]);
    let warnings: Vec<&str> = project.output.lines().filter(|line| line.contains("warning: topic")).collect();
    let expected = [
        ["`crc`", "CRC32"],
        ["`custom`", "partitions were added"],
        ["`reordered`", "order of properties"],
        ["`spaced`", "`key: bytes`"],
        ["`upper`", "UUID"],
    ];
    assert_eq!(warnings.len(), expected.len(), "{}", project.output);
    for (warning, parts) in warnings.into_iter().zip(expected) {
        assert_contains(warning, &parts);
    }
    assert_eq!(project.read("topology.yaml").matches("# Review:").count(), expected.len());
    project.edit("upper: { key: lower-key, key_version: 1", "upper: { key: bytes");
    project.run(&["plan", "--detailed-exitcode"]).expect_code(0);
}
