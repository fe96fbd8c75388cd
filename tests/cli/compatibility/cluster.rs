//! Checks that this build opens the data directories of the released embedded clusters.

mod recording;

use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::message::{Headers, Message};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::{Value, json};
use topology_tests::cluster::Cluster;
use topology_tests::registry::Registry;
use topology_tests::{poll, released};

use super::servers::{send_json, start_cluster, start_registry};

/// The timestamp of every record.
const TIMESTAMP: i64 = 1_796_083_200_000;
/// Consumer groups and their protocols.
const GROUPS: [(&str, &str); 2] = [("billing", "classic"), ("ledger", "consumer")];
/// The metadata that the groups committed with their offsets.
const METADATA: &str = "up to the cups";

const AVRO: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}"#;
const AVRO_2: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"string"},{"name":"note","type":"string","default":""}]}"#;
const MONEY: &str = "syntax = \"proto3\";\n\nmessage Money {\n  int64 cents = 1;\n}\n";
const PROTOBUF: &str = "syntax = \"proto3\";\n\nimport \"money.proto\";\n\nmessage Bill {\n  Money total = 1;\n}\n";
const JSON: &str = r#"{"type":"object","properties":{"page":{"type":"string"}}}"#;

#[test]
fn a_released_cluster_opens_with_its_records_transactions_offsets_and_schemas() {
    released::sample("cluster.tar.gz", recording::populate, |folder| {
        let cluster = start_cluster(folder);
        assert_records_are_unchanged(&cluster);
        assert_offsets_are_unchanged(&cluster);
        assert_the_open_transactional_id_is_reusable(&cluster);
        assert_schemas_are_unchanged(&start_registry(&cluster, "_schemas"));
        cluster.stop();
    });
}

fn assert_records_are_unchanged(cluster: &Cluster) {
    // The open transaction has timed out by now, so the records after it can be read.
    let orders = read(cluster, "orders", "read_committed", "o-6");
    let expected =
        [("o-1", "tea"), ("o-2", "cups"), ("o-3", "in a transaction"), ("o-6", "after the open transaction")];
    assert_eq!(orders, expected.map(|(key, value)| (key.to_owned(), Some(value.to_owned()))));
    let keys =
        |isolation| read(cluster, "orders", isolation, "o-6").into_iter().map(|(key, _)| key).collect::<Vec<_>>();
    assert_eq!(keys("read_uncommitted"), ["o-1", "o-2", "o-3", "o-4", "o-5", "o-6"]);
    let prices = read(cluster, "prices", "read_committed", "cups");
    assert_eq!(prices.last(), Some(&("cups".to_owned(), Some("9".to_owned()))));
    assert_eq!(prices.iter().rfind(|(key, _)| key == "tea"), Some(&("tea".to_owned(), None)), "{prices:?}");
}

/// Reads the only partition of a topic, up to the record with the key `last`.
fn read(cluster: &Cluster, topic: &str, isolation: &str, last: &str) -> Vec<(String, Option<String>)> {
    let mut config = cluster.client_config();
    config.set("group.id", "a reader").set("isolation.level", isolation);
    let reader: BaseConsumer = config.create().expect("a valid client config");
    let mut from = TopicPartitionList::new();
    from.add_partition_offset(topic, 0, Offset::Beginning).expect("a valid offset");
    reader.assign(&from).expect("the topic exists");
    let mut records = Vec::new();
    poll::until(&format!("{topic} is read up to {last}"), 30, || {
        let Some(record) = reader.poll(Duration::from_millis(200)) else { return Err(format!("{records:?}")) };
        let record = record.map_err(|error| error.to_string())?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        assert_eq!(record.timestamp().to_millis(), Some(TIMESTAMP));
        let header = record.headers().expect("the record has a header").get(0);
        assert_eq!((header.key, header.value), ("source", Some(&b"till"[..])));
        let key = record.key().map(text).expect("the record has a key");
        records.push((key.clone(), record.payload().map(text)));
        if key == last { Ok(()) } else { Err(key) }
    });
    records
}

fn assert_offsets_are_unchanged(cluster: &Cluster) {
    for (group, protocol) in GROUPS {
        let mut config = cluster.client_config();
        config.set("group.id", group).set("group.protocol", protocol);
        let member: BaseConsumer = config.create().expect("a valid client config");
        let mut partitions = TopicPartitionList::new();
        partitions.add_partition("orders", 0);
        let committed = member.committed_offsets(partitions, Duration::from_secs(20)).expect("the cluster responds");
        let committed = &committed.elements()[0];
        assert_eq!((committed.offset(), committed.metadata()), (Offset::Offset(2), METADATA), "{group}");
    }
}

fn assert_the_open_transactional_id_is_reusable(cluster: &Cluster) {
    let mut config = cluster.client_config();
    config.set("transactional.id", "open");
    let producer: BaseProducer = config.create().expect("a valid client config");
    let timeout = Duration::from_secs(30);
    producer.init_transactions(timeout).expect("the id can be used again");
    producer.begin_transaction().expect("a transaction begins");
    producer
        .send(BaseRecord::to("prices").key("pots").payload("34"))
        .map_err(|(error, _)| error)
        .expect("the queue has room");
    producer.commit_transaction(timeout).expect("the cluster responds");
}

fn assert_schemas_are_unchanged(registry: &Registry) {
    let versions = [
        ("orders-value", 1, 1, AVRO),
        ("orders-value", 2, 2, AVRO_2),
        ("money.proto", 1, 3, MONEY),
        ("bills-value", 1, 4, PROTOBUF),
        ("clicks-value", 1, 5, JSON),
    ];
    for (subject, version, id, text) in versions {
        let response = registry.get(&format!("/subjects/{subject}/versions/{version}"));
        assert_eq!((&response["id"], &response["schema"]), (&json!(id), &json!(text)), "{response}");
        assert_eq!(registry.get(&format!("/schemas/ids/{id}"))["schema"], text);
    }
    let names =
        |path| registry.get(path).as_array().expect("an array").iter().map(Value::to_string).collect::<Vec<_>>();
    assert!(!names("/subjects").contains(&"\"gone-value\"".to_owned()));
    assert!(names("/subjects?deleted=true").contains(&"\"gone-value\"".to_owned()));
    assert_eq!(registry.get("/subjects/bills-value/versions/1")["references"][0]["subject"], "money.proto");
    assert_eq!(registry.get("/config/orders-value")["compatibilityLevel"], "FULL");
    assert_eq!(registry.get("/mode/clicks-value")["mode"], "READONLY");
    assert_eq!(registry.get("/subjects/:.staging:orders-value/versions/1")["schema"], AVRO);
    // Id 7 belonged to a permanently deleted schema, and is not reused.
    let next = send_json(registry, "POST", "/subjects/next-value/versions", &json!({ "schema": "\"int\"" }));
    assert_eq!(next["id"], 8);
}
