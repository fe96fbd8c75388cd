//! Copies records and group offsets to another cluster, as a mirror does.

use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::message::{Message as _, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::TopicPartitionList;

use crate::admin::{self, Servers};

const TIMEOUT: Duration = Duration::from_secs(30);

/// The topics that are mirrored.
pub(crate) fn topics(cluster: &dyn Servers) -> impl Iterator<Item = String> {
    admin::topics(cluster).into_iter().filter(|topic| !topic.starts_with('_'))
}

/// Copies the chosen committed records into the existing topics of `new`.
pub(crate) fn records(old: &dyn Servers, new: &dyn Servers, is_chosen: impl Fn(&OwnedMessage) -> bool) {
    let producer: BaseProducer = admin::client(new, &[("enable.idempotence", "true")]);
    for record in topics(old).flat_map(|topic| admin::committed_messages(old, &topic)).filter(is_chosen) {
        let mut copy = BaseRecord::<[u8], [u8]>::to(record.topic()).partition(record.partition());
        (copy.key, copy.payload, copy.headers) = (record.key(), record.payload(), record.headers().cloned());
        copy.timestamp = record.timestamp().to_millis();
        producer.send(copy).expect("the queue has room");
    }
    producer.flush(TIMEOUT).expect("the records are delivered");
}

/// Copies a group's offset in partition 0 of a topic, with its metadata.
pub(crate) fn offsets(old: &dyn Servers, new: &dyn Servers, group: &str, topic: &str) {
    let client = |cluster| admin::client::<BaseConsumer>(cluster, &[("group.id", group)]);
    let mut partitions = TopicPartitionList::new();
    partitions.add_partition(topic, 0);
    let offsets = client(old).committed_offsets(partitions, TIMEOUT).expect("the group has offsets");
    client(new).commit(&offsets, CommitMode::Sync).expect("the group has no members");
}
