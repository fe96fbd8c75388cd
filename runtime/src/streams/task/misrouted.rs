//! Forwards a command that was produced to a different partition than the partition of its key.
//!
//! An aggregate lives in the murmur2 partition of its key, but librdkafka's default partitioner uses another hash.
//! Handling a misrouted command where it arrives would create a second aggregate with the same id. A command is not
//! forwarded if its aggregate already exists in the partition where it arrives.

use std::future::pending;
use std::sync::Arc;

use tokio::task::spawn_blocking;

use crate::client::producer::{AckTracker, Producer};
use crate::engine::RawRecord;
use crate::librdkafka::Outgoing;
use crate::librdkafka::partitions::partition_of;
use crate::record::error::SendError;
use crate::streams::checkpoint::CheckpointGuard;

#[derive(Debug)]
pub(super) struct CommandRouter {
    topic: &'static str,
    guard: Arc<CheckpointGuard>,
    producer: Producer,
    partitions: Option<i32>,
}

impl CommandRouter {
    pub(super) fn new(topic: &'static str, guard: Arc<CheckpointGuard>, producer: Producer) -> Self {
        Self { topic, guard, producer, partitions: None }
    }

    /// The partition of the command's key; `None` if the command is already in that partition.
    pub(super) async fn other_partition(&mut self, raw: &RawRecord<'_>) -> Option<i32> {
        let key = raw.key?;
        if self.partitions.is_some_and(|count| partition_of(key, count) == raw.partition) {
            return None;
        }
        // Partitions may have been added since the count was cached.
        let (guard, topic) = (Arc::clone(&self.guard), self.topic);
        let Ok(Some(count)) = spawn_blocking(move || guard.partition_count(topic)).await else {
            // The service is shutting down, and will cancel this task. The command must not be handled meanwhile.
            return pending().await;
        };
        self.partitions = Some(count);
        Some(partition_of(key, count)).filter(|partition| *partition != raw.partition)
    }

    /// Writes the command to `partition`, in the same transaction that commits its offset in this partition.
    pub(super) async fn forward(
        &self,
        raw: &RawRecord<'_>,
        partition: i32,
        acks: &mut AckTracker,
    ) -> Result<(), SendError> {
        let record = Outgoing {
            topic: self.producer.number(self.topic)?,
            partition: Some(partition),
            key: raw.key,
            value: raw.value,
            timestamp: raw.timestamp,
            headers: &raw.headers(),
            ..Outgoing::default()
        };
        if self.producer.needs_probe(&record) {
            self.producer.admit(&record).await?;
        }
        self.producer.write_for(&record, acks).await
    }
}
