//! Checks that the registry reads schemas topics written by Confluent's registry, Karapace and Redpanda, and appends
//! records in Confluent's format.
//!
//! The test writes the records by hand, in the formats of those registries.

use std::time::{Duration, Instant};

use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Message as _, Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::admin::create_topics;
use topology_tests::cluster::Cluster;

use crate::fixtures::start_registry;

/// Keys and values; `None` is a tombstone.
const CONFLUENT: &[(&str, Option<&str>)] = &[
    (r#"{"keytype":"NOOP","magic":0}"#, None),
    (r#"{"keytype":"CONFIG","subject":"c","magic":0}"#, Some(r#"{"subject":"c","compatibilityLevel":"NONE"}"#)),
    (
        r#"{"keytype":"SCHEMA","subject":"c","version":1,"magic":1}"#,
        Some(
            r#"{"subject":"c","version":1,"id":7,"md5":"CV1xzxJVa51eMwrVdbPfXQ==","schema":"\"string\"","schemaType":"AVRO","deleted":false}"#,
        ),
    ),
    (
        r#"{"keytype":"ASSOC","tenant":"default","resourceName":"t","resourceNamespace":"n","resourceType":"topic","associationType":"value","subject":"c","magic":0}"#,
        Some("{}"),
    ),
];

const KARAPACE: &[(&str, Option<&str>)] = &[
    // Karapace's older order of key fields, and a config value without a subject.
    (
        r#"{"subject":"k","version":1,"magic":1,"keytype":"SCHEMA"}"#,
        Some(r#"{"subject":"k","version":1,"id":8,"schema":"\"int\"","deleted":false}"#),
    ),
    (r#"{"keytype":"CONFIG","subject":"k","magic":0}"#, Some(r#"{"compatibilityLevel":"FULL"}"#)),
    (
        r#"{"subject":"gone","version":1,"magic":1,"keytype":"SCHEMA"}"#,
        Some(r#"{"subject":"gone","version":1,"id":9,"schema":"\"long\"","deleted":true}"#),
    ),
    // A permanent deletion: Karapace writes an empty value where the others write a tombstone.
    (r#"{"subject":"gone","version":1,"magic":1,"keytype":"SCHEMA"}"#, Some("")),
];

const REDPANDA: &[(&str, Option<&str>)] = &[(
    r#"{"keytype":"SCHEMA","subject":"r","version":1,"magic":1,"seq":8,"node":1}"#,
    Some(r#"{"subject":"r","version":1,"id":10,"schema":"\"double\"","deleted":false}"#),
)];

/// Malformed records, which every registry must skip.
const POISON: &[(&str, Option<&str>)] =
    &[("nonsense", None), (r#"{"keytype":"SCHEMA","subject":"p","version":1,"magic":1}"#, Some("[1"))];

#[test]
fn logs_of_other_registries_are_served_and_extended_in_confluents_format() {
    let cluster = Cluster::start();
    let all: Vec<_> = [CONFLUENT, POISON, KARAPACE, REDPANDA, POISON].concat();
    write(&cluster, &all);
    let registry = start_registry(&cluster.servers, &[]);
    assert_eq!(registry.get("/subjects"), json!(["c", "k", "r"]));
    assert_eq!(registry.get("/subjects/c/versions/1")["id"], json!(7));
    assert_eq!(registry.get("/schemas/ids/8")["schema"], json!("\"int\""));
    assert_eq!(registry.get("/config/k")["compatibilityLevel"], json!("FULL"));
    assert_eq!(registry.get("/subjects/r/versions")[0], json!(1));
    assert_eq!(registry.log().matches("skipped a record of the schemas topic").count(), 4, "{}", registry.log());
    assert_eq!(registry.register("new", r#""string""#), 7, "a schema that is known keeps its id");
    assert_eq!(registry.register("new2", r#""boolean""#), 11, "the next id exceeds all used ids");
    registry.send("PUT", "/config/new", Some(&json!({ "compatibility": "NONE" })));
    registry.send("DELETE", "/subjects/k", None);
    registry.send("DELETE", "/subjects/k?permanent=true", None);
    let added = read(&cluster);
    let expected = [
        (
            r#"{"keytype":"SCHEMA","subject":"new","version":1,"magic":1}"#,
            Some(
                r#"{"subject":"new","version":1,"id":7,"md5":"CV1xzxJVa51eMwrVdbPfXQ==","schema":"\"string\"","schemaType":"AVRO","deleted":false}"#,
            ),
        ),
        (r#"{"keytype":"CONFIG","subject":"new","magic":0}"#, Some(r#"{"subject":"new","compatibilityLevel":"NONE"}"#)),
        (r#"{"keytype":"DELETE_SUBJECT","subject":"k","magic":0}"#, Some(r#"{"subject":"k","version":1}"#)),
        // Tombstones for both spellings of the key, so that compaction also removes Karapace's record.
        (r#"{"subject":"k","version":1,"magic":1,"keytype":"SCHEMA"}"#, None),
        (r#"{"keytype":"SCHEMA","subject":"k","version":1,"magic":1}"#, None),
        (r#"{"keytype":"NOOP","magic":0}"#, None),
    ];
    for (key, value) in expected {
        let wanted = (key.to_owned(), value.map(str::to_owned));
        assert!(added[all.len()..].contains(&wanted), "{wanted:?} is not among {:#?}", &added[all.len()..]);
    }
}

fn write(cluster: &Cluster, records: &[(&str, Option<&str>)]) {
    let topic = NewTopic::new("_schemas", 1, TopicReplication::Fixed(3)).set("cleanup.policy", "compact");
    create_topics(&cluster.client_config(), &[topic]);
    let producer: BaseProducer = cluster.client_config().create().expect("a valid client config");
    for (key, value) in records {
        let mut record = BaseRecord::to("_schemas").partition(0).key(*key);
        if let Some(value) = value {
            record = record.payload(*value);
        }
        producer.send(record).map_err(|(error, _)| error).expect("the queue has room");
    }
    producer.flush(Duration::from_mins(1)).expect("everything is written");
}

fn read(cluster: &Cluster) -> Vec<(String, Option<String>)> {
    let mut config = cluster.client_config();
    config.set("group.id", "test").set("enable.partition.eof", "true").set("enable.auto.commit", "false");
    let consumer: BaseConsumer = config.create().expect("a valid client config");
    let mut log = TopicPartitionList::new();
    log.add_partition_offset("_schemas", 0, Offset::Offset(0)).expect("a valid offset");
    consumer.assign(&log).expect("a partition can be assigned");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let mut records = Vec::new();
    let start = Instant::now();
    loop {
        assert!(
            !topology_tests::poll::is_overdue(start, Duration::from_secs(20)),
            "timed out before the end of the log"
        );
        match consumer.poll(Duration::from_millis(200)) {
            Some(Ok(record)) => records.push((text(record.key().unwrap_or_default()), record.payload().map(text))),
            Some(Err(KafkaError::PartitionEOF(_))) => return records,
            _ => {}
        }
    }
}
