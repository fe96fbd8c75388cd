//! Reads a topic of a recipe with a plain client, which shares no code with the application.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::{ClientConfig, Message as _, Offset, TopicPartitionList};

use super::TIMEOUT;

pub(super) const PARTITIONS: i32 = 6;

pub(super) struct StoredRecord {
    pub(super) partition: i32,
    pub(super) value: Vec<u8>,
}

/// The last record of each key.
pub(super) fn read(servers: &str, topic: &str) -> BTreeMap<String, StoredRecord> {
    let consumer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", servers)
        .set("group.id", "reader")
        .set("enable.auto.commit", "false")
        .set("enable.partition.eof", "true")
        .set("fetch.wait.max.ms", "10")
        .create()
        .expect("a valid client config");
    let mut unfinished: BTreeSet<i32> = (0..PARTITIONS).collect();
    let mut assignment = TopicPartitionList::new();
    for partition in &unfinished {
        assignment.add_partition_offset(topic, *partition, Offset::Beginning).expect("a valid offset");
    }
    consumer.assign(&assignment).expect("the partitions can be assigned");

    let start = Instant::now();
    let mut records = BTreeMap::new();
    while !unfinished.is_empty() {
        match consumer.poll(Duration::from_secs(1)) {
            Some(Ok(record)) => {
                let key = String::from_utf8_lossy(record.key().expect("every record has a key")).into_owned();
                let value = record.payload().expect("no record is a tombstone").to_vec();
                records.insert(key, StoredRecord { partition: record.partition(), value });
            }
            Some(Err(KafkaError::PartitionEOF(partition))) => {
                unfinished.remove(&partition);
            }
            other => assert!(start.elapsed().as_secs() < TIMEOUT, "`{topic}` cannot be read: {other:?}"),
        }
    }
    records
}
