//! Tests of topics and their schemas.

use super::{snapshot, topology};
use crate::internal::ir::Payload;
use crate::testing::load_section;

#[test]
fn topic_values_override_defaults() {
    let topology = topology(
        "defaults: { topics: { partitions: 6, retention: 1d, cleanup: delete, config: { min.insync.replicas: 2 } } }\n\
         topics:\n  a: { value: bytes }\n  b: { key: long, value: int, partitions: 3, replication_factor: 1, retention: forever, cleanup: [delete, compact], config: { segment.bytes: 10MiB, max.compaction.lag.ms: 1h30m, compression.type: zstd, min.cleanable.dirty.ratio: 0.5 } }\n",
    );
    let config = |topic: usize| -> Vec<String> {
        topology.topics[topic].config.iter().map(|(key, value)| format!("{key}={value}")).collect()
    };
    assert_eq!(config(0), ["min.insync.replicas=2", "retention.ms=86400000", "cleanup.policy=delete"]);
    assert_eq!(
        config(1),
        [
            "min.insync.replicas=2",
            "retention.ms=-1",
            "cleanup.policy=compact,delete",
            "segment.bytes=10485760",
            "max.compaction.lag.ms=5400000",
            "compression.type=zstd",
            "min.cleanable.dirty.ratio=0.5"
        ]
    );
    let [a, b] = &topology.topics[..] else { panic!("two topics") };
    assert_eq!((a.partitions.value.get(), a.replication_factor.value.estimate().get(), a.tombstones), (6, 3, false));
    assert_eq!((b.partitions.value.get(), b.replication_factor.value.estimate().get(), b.tombstones), (3, 1, true));
    assert_eq!((a.key.value, a.value.value), (Payload::Nothing, Payload::Bytes));
    assert_eq!((b.key.value, b.value.value), (Payload::Long, Payload::Int));
}

#[test]
fn two_schemas_may_share_a_file() {
    let topology = topology("schemas: { a: schemas/order.avsc, b: ./schemas/../schemas/order.avsc }\n");
    assert_eq!(topology.schemas[0].kind, topology.schemas[1].kind);
    assert_eq!(topology.schemas[0].source, topology.schemas[1].source);
}

#[test]
fn positions_of_schemas_and_files_agree_around_a_broken_file() {
    let loaded = load_section(
        "schemas: { x: text.avsc, y: broken.avsc, order: schemas/order.avsc, payment: schemas/payment.avsc }\n",
    );
    let topology = loaded.topology.expect("there is a topology");
    let names: Vec<_> = topology.schemas.iter().map(|schema| schema.name.as_str()).collect();
    assert_eq!(names, ["x", "order", "payment"]);
    for schema in &topology.schemas {
        let root = topology.avro.get(schema.avro_root().expect("Avro"));
        assert_eq!(topology.avro_location(root.place).map(|location| location.file), Some(schema.source));
    }
}

#[test]
fn snapshots_of_schemas() {
    let out = snapshot(&[
        ("no file", "schemas: { a: { doc: x } }\n"),
        ("not found", "schemas: { a: nowhere.avsc }\n"),
        ("not readable", "schemas: { a: locked.avsc }\n"),
        ("outside", "schemas: { a: ../a.avsc, b: /etc/passwd, c: \"\" }\n"),
        ("other formats", "schemas: { a: customer.proto, b: { file: c.json, message: shop.Customer } }\n"),
        ("encoding", "schemas: { a: latin.avsc }\n"),
        ("compatibility", "schemas: { a: { file: schemas/order.avsc, compatibility: FULL } }\n"),
        ("unnamed root in a list", "schemas: { a: text.avsc, b: region.avsc }\ntopics: { a: { value: [a, b] } }\n"),
    ]);
    insta::assert_snapshot!(out);
}

#[test]
fn snapshots_of_topics() {
    let out = snapshot(&[
        ("no value", "topics:\n  orders:\n"),
        (
            "numbers",
            "topics: { a: { value: string, partitions: 0, replication_factor: 40000 }, b: { value: string, partitions: 1.5 } }\n",
        ),
        (
            "retention",
            "topics: { a: { value: string, retention: 7 }, b: { value: string, retention: 1 year }, c: { value: string, retention: long } }\n",
        ),
        ("cleanup", "topics: { a: { value: string, cleanup: compacted }, b: { value: string, cleanup: [] } }\n"),
        ("setting twice", "topics: { a: { value: string, retention: 7d, config: { retention.ms: 1000 } } }\n"),
        ("setting of another kind", "topics: { a: { value: string, config: { retention.ms: {} } } }\n"),
    ]);
    insta::assert_snapshot!(out);
}
