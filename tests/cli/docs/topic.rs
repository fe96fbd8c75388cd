//! Reads a topic of a recipe with a plain client, which shares no code with the application.

use std::collections::BTreeMap;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::{ClientConfig, Message as _, Offset, TopicPartitionList};

const TIMEOUT: Duration = Duration::from_mins(3);

pub(super) struct StoredRecord {
    pub(super) partition: i32,
    pub(super) value: Vec<u8>,
}

/// The last record of each key, up to at least the current end. The topic may grow meanwhile.
pub(super) fn read(servers: &str, topic: &str) -> BTreeMap<String, StoredRecord> {
    let consumer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", servers)
        .set("group.id", "reader")
        .set("enable.auto.commit", "false")
        .set("fetch.wait.max.ms", "10")
        .create()
        .expect("a valid client config");
    let metadata = consumer.fetch_metadata(Some(topic), TIMEOUT).expect("the cluster responds");
    let mut last_offsets: Vec<(i32, i64)> = Vec::new();
    let mut assignment = TopicPartitionList::new();
    for partition in metadata.topics()[0].partitions() {
        let (_, end) = consumer.fetch_watermarks(topic, partition.id(), TIMEOUT).expect("the cluster responds");
        last_offsets.extend((end > 0).then_some((partition.id(), end - 1)));
        assignment.add_partition_offset(topic, partition.id(), Offset::Beginning).expect("the offset is valid");
    }
    assert!(assignment.count() > 0, "`{topic}` does not exist");
    consumer.assign(&assignment).expect("the partitions can be assigned");

    let mut records = BTreeMap::new();
    while !last_offsets.is_empty() {
        let record = consumer.poll(TIMEOUT).expect("the cluster responds").expect("the record can be read");
        let key = String::from_utf8_lossy(record.key().expect("every record has a key")).into_owned();
        let value = record.payload().expect("no record is a tombstone").to_vec();
        records.insert(key, StoredRecord { partition: record.partition(), value });
        last_offsets.retain(|last| *last != (record.partition(), record.offset()));
    }
    records
}
