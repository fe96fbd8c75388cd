//! Chooses a record's partition before librdkafka gets the record, which the [`gate`](super::gate) needs.
//!
//! Keys are hashed as librdkafka hashes them. Records without a key move on after a number of bytes, as in the Java
//! client. librdkafka moves on only by time, which puts a burst into one partition and a trickle into many requests.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::atomic::{AtomicI32, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use auth::kafka::ClientConfig;
use rdkafka::statistics::Topic;

use crate::client::config::{IN_FLIGHT, STICKY_LINGER};
use crate::librdkafka::Outgoing;
use crate::schema::topic::Partitioner;
use crate::schema::topic_schemas::TopicSchemas;

/// How many bytes of records without a key go to a partition before it is the turn of the next.
const STICKY_BYTES: usize = 64 << 10;

pub(crate) struct PartitionSelector {
    topics: Vec<TopicPartitions>,
    rotations: AtomicUsize,
    /// The key that stands for a missing one. `partitioner=murmur2` keeps such records in one partition.
    default_key: Option<&'static [u8]>,
}

struct TopicPartitions {
    partitioner: Partitioner,
    /// 0 until the cluster has reported the topic.
    count: AtomicI32,
    sticky: Mutex<Sticky>,
}

#[derive(Default)]
struct Sticky {
    /// The partitions that have a leader, or all if none has.
    available: Vec<i32>,
    index: usize,
    bytes: usize,
    rotations: usize,
}

impl PartitionSelector {
    /// Whether the runtime chooses the partitions for a client with these properties.
    pub(super) fn applies_to(config: &ClientConfig) -> bool {
        config.get(IN_FLIGHT) != Some("1") && config.get(STICKY_LINGER).is_none()
    }

    pub(super) fn new(topics: &[TopicSchemas], config: &ClientConfig) -> Self {
        let default_key = (config.get("partitioner") == Some("murmur2")).then_some(b"".as_slice());
        let unreported = |topic: &TopicSchemas| TopicPartitions {
            partitioner: topic.partitioner,
            count: AtomicI32::new(0),
            sticky: Mutex::default(),
        };
        Self { topics: topics.iter().map(unreported).collect(), rotations: AtomicUsize::new(0), default_key }
    }

    /// The record's partition, or `None` if that depends on a topic that the cluster has not reported yet.
    #[inline]
    pub(super) fn partition(&self, record: &Outgoing<'_>) -> Option<i32> {
        // To librdkafka, -1 means any partition.
        if record.partition.is_some_and(|partition| partition != -1) {
            return record.partition;
        }
        let topic = self.topics.get(record.topic)?;
        if let Some(key) = record.key.or(self.default_key) {
            let count = topic.count.load(Ordering::Relaxed);
            return (count > 0).then(|| topic.partitioner.partition_of(key, count));
        }
        let rotations = self.rotations.load(Ordering::Relaxed);
        let mut sticky = topic.sticky();
        if sticky.bytes >= STICKY_BYTES || sticky.rotations != rotations {
            sticky.index = sticky.index.wrapping_add(1);
            sticky.bytes = 0;
            sticky.rotations = rotations;
        }
        sticky.bytes += record.bytes();
        Some(sticky.available[sticky.index.checked_rem(sticky.available.len())?])
    }

    /// Makes the next records without a key go to another partition.
    pub(super) fn rotate(&self) {
        self.rotations.fetch_add(1, Ordering::Relaxed);
    }

    /// Follows a client's metadata, as its statistics show it.
    pub(super) fn observe(&self, topic: usize, reported: &Topic) {
        let partitions = reported.partitions.values().filter(|one| one.partition >= 0 && !one.unknown);
        self.update(topic, partitions.map(|one| (one.partition, one.leader)).collect());
    }

    /// Replaces a topic's partitions. Each comes with its leader, or -1.
    pub(super) fn update(&self, topic: usize, mut leaders: Vec<(i32, i32)>) {
        leaders.sort_unstable();
        let Some((last, _)) = leaders.last() else { return };
        let topic = &self.topics[topic];
        let mut sticky = topic.sticky();
        if topic.count.swap(last + 1, Ordering::Relaxed) == 0 {
            // Short-lived processes must not all start with the same partition.
            sticky.index = usize::try_from(RandomState::new().hash_one(0) >> 32).unwrap_or_default();
        }
        if leaders.iter().any(|(_, leader)| *leader >= 0) {
            leaders.retain(|(_, leader)| *leader >= 0);
        }
        sticky.available = leaders.into_iter().map(|(partition, _)| partition).collect();
    }
}

impl TopicPartitions {
    fn sticky(&self) -> MutexGuard<'_, Sticky> {
        self.sticky.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
