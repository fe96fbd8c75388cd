//! Fills a cluster of the released binary with records, transactions, offsets, groups and schemas.

use std::path::Path;
use std::time::Duration;

use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::admin::create_topics;
use topology_tests::cluster::Cluster;
use topology_tests::poll;
use topology_tests::registry::Registry;

use super::super::servers::{send_json, start_cluster, start_registry};
use super::{AVRO, AVRO_2, GROUPS, JSON, METADATA, MONEY, PROTOBUF, TIMESTAMP};

const TIMEOUT: Duration = Duration::from_secs(20);

/// Starts a cluster on an empty directory, stores everything, and stops the cluster.
pub(super) fn populate(folder: &Path) {
    let cluster = start_cluster(folder);
    topics(&cluster);
    let plain = producer(&cluster, None);
    send(&plain, "orders", "o-1", Some("tea"));
    send(&plain, "orders", "o-2", Some("cups"));
    plain.flush(TIMEOUT).expect("the cluster responds");
    for (id, key, commits) in [("committed", "o-3", true), ("aborted", "o-4", false)] {
        let producer = producer(&cluster, Some(id));
        producer.begin_transaction().expect("a transaction begins");
        send(&producer, "orders", key, Some("in a transaction"));
        if commits {
            producer.commit_transaction(TIMEOUT).expect("the cluster responds");
        } else {
            producer.flush(TIMEOUT).expect("the cluster responds");
            producer.abort_transaction(TIMEOUT).expect("the cluster responds");
        }
    }
    for value in [Some("1"), Some("2"), None] {
        send(&plain, "prices", "tea", value);
    }
    send(&plain, "prices", "cups", Some("9"));
    plain.flush(TIMEOUT).expect("the cluster responds");
    groups(&cluster);
    schemas(&start_registry(&cluster, "_schemas"));

    let open = producer(&cluster, Some("open"));
    open.begin_transaction().expect("a transaction begins");
    send(&open, "orders", "o-5", Some("never committed"));
    open.flush(TIMEOUT).expect("the cluster responds");
    send(&plain, "orders", "o-6", Some("after the open transaction"));
    plain.flush(TIMEOUT).expect("the cluster responds");
    // The cluster stops while the transaction is still open.
    cluster.stop();
}

fn topics(cluster: &Cluster) {
    let orders = NewTopic::new("orders", 1, TopicReplication::Fixed(1)).set("max.message.bytes", "2000000");
    let prices = NewTopic::new("prices", 1, TopicReplication::Fixed(1)).set("cleanup.policy", "compact");
    create_topics(&cluster.client_config(), &[orders, prices]);
}

fn producer(cluster: &Cluster, transactional_id: Option<&str>) -> BaseProducer {
    let mut config = cluster.client_config();
    config.set("compression.type", "lz4").set("enable.idempotence", "true");
    if let Some(id) = transactional_id {
        config.set("transactional.id", id);
    }
    let producer: BaseProducer = config.create().expect("a valid client config");
    if transactional_id.is_some() {
        producer.init_transactions(TIMEOUT).expect("the cluster responds");
    }
    producer
}

fn send(producer: &BaseProducer, topic: &str, key: &str, value: Option<&str>) {
    let headers = OwnedHeaders::new().insert(Header { key: "source", value: Some("till") });
    let mut record = BaseRecord::<str, str>::to(topic).key(key).timestamp(TIMESTAMP).headers(headers);
    record.payload = value;
    producer.send(record).map_err(|(error, _)| error).expect("the queue has room");
}

/// Creates one group for each protocol. Its member commits an offset and leaves.
fn groups(cluster: &Cluster) {
    for (group, protocol) in GROUPS {
        let mut config = cluster.client_config();
        config.set("group.id", group).set("group.protocol", protocol).set("enable.auto.commit", "false");
        let member: BaseConsumer = config.create().expect("a valid client config");
        member.subscribe(&["orders"]).expect("the topic exists");
        poll::until("the group has its partition", 30, || {
            drop(member.poll(Duration::from_millis(100)));
            let count = member.assignment().map_or(0, |list| list.count());
            if count == 1 { Ok(()) } else { Err(format!("{count} partitions")) }
        });
        let mut offsets = TopicPartitionList::new();
        offsets.add_partition_offset("orders", 0, Offset::Offset(2)).expect("a valid offset");
        let mut elements = offsets.elements();
        elements[0].set_metadata(METADATA);
        member.commit(&offsets, CommitMode::Sync).expect("the member can commit");
    }
}

fn schemas(registry: &Registry) {
    let register = |subject: &str, body| send_json(registry, "POST", &format!("/subjects/{subject}/versions"), &body);
    register("orders-value", json!({ "schema": AVRO }));
    register("orders-value", json!({ "schema": AVRO_2 }));
    register("money.proto", json!({ "schema": MONEY, "schemaType": "PROTOBUF" }));
    let references = json!([{ "name": "money.proto", "subject": "money.proto", "version": 1 }]);
    register("bills-value", json!({ "schema": PROTOBUF, "schemaType": "PROTOBUF", "references": references }));
    register("clicks-value", json!({ "schema": JSON, "schemaType": "JSON" }));
    register("gone-value", json!({ "schema": "\"string\"" }));
    send_json(registry, "DELETE", "/subjects/gone-value", &json!({}));
    register("lost-value", json!({ "schema": "\"long\"" }));
    send_json(registry, "DELETE", "/subjects/lost-value", &json!({}));
    send_json(registry, "DELETE", "/subjects/lost-value?permanent=true", &json!({}));
    send_json(registry, "PUT", "/config/orders-value", &json!({ "compatibility": "FULL" }));
    send_json(registry, "PUT", "/mode/clicks-value", &json!({ "mode": "READONLY" }));
    send_json(registry, "POST", "/subjects/:.staging:orders-value/versions", &json!({ "schema": AVRO }));
}
