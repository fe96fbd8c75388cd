//! A cluster in which every transaction succeeds at once. It stores the topics that the processor reads, and only counts
//! the records of the others.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI64, AtomicU64};
use std::time::Duration;

use rdkafka::error::RDKafkaErrorCode;

use crate::client::producer::transactor::Transactor;
use crate::engine::queue::MemoryPartition;
use crate::engine::transactions::GroupOffsets;
use crate::librdkafka::partitions::partition_of;
use crate::librdkafka::{GroupMetadata, OffsetCommit, Outgoing, TransactionError};
use crate::record::owned::OwnedRecord;
use crate::schema::topic_schemas::TopicSchemas;
use crate::streams::watermark::ends::Offsets;

/// The output topics, at the indexes that records use, followed by the other input topics.
#[derive(Clone)]
pub(super) struct MemoryCluster(Arc<[MemoryTopic]>);

struct MemoryTopic {
    name: &'static str,
    /// How many records the processor has written.
    written: AtomicU64,
    /// The records and the end offset of each partition; empty unless the processor reads the topic.
    partitions: Vec<(MemoryPartition, AtomicI64)>,
}

impl MemoryCluster {
    pub(super) fn new(outputs: &[TopicSchemas], inputs: &[&'static str], partitions: i32) -> Self {
        let outputs = outputs.iter().map(|schemas| schemas.topic);
        let sources = inputs.iter().copied().filter(|input| outputs.clone().all(|output| output != *input));
        let topic = |name| {
            let partitions = (0..partitions).filter(|_| inputs.contains(&name)).map(|_| Default::default()).collect();
            MemoryTopic { name, written: AtomicU64::new(0), partitions }
        };
        Self(outputs.clone().chain(sources).map(topic).collect())
    }

    pub(super) fn append(&self, topic: &str, record: &Outgoing<'_>) {
        self.0.iter().filter(|it| it.name == topic).for_each(|topic| topic.append(record));
    }

    pub(super) fn partitions(&self, topic: &str) -> impl Iterator<Item = MemoryPartition> {
        let topic = self.0.iter().find(|it| it.name == topic);
        topic.into_iter().flat_map(|topic| &topic.partitions).map(|(records, _)| records.clone())
    }

    /// Tells the readers where their partitions end.
    pub(super) fn publish_ends(&self) {
        for (records, end) in self.0.iter().flat_map(|topic| &topic.partitions) {
            records.set_end(Some(end.load(Relaxed)));
        }
    }

    pub(super) fn ends(&self) -> Offsets {
        let ends = |topic: &MemoryTopic| topic.partitions.iter().map(|(_, end)| Some(end.load(Relaxed))).collect();
        self.0.iter().map(|topic| (topic.name, ends(topic))).collect()
    }

    pub(super) fn written(&self) -> Vec<(&'static str, u64)> {
        self.0.iter().map(|topic| (topic.name, topic.written.load(Relaxed))).filter(|(_, count)| *count > 0).collect()
    }
}

impl MemoryTopic {
    fn append(&self, record: &Outgoing<'_>) {
        let Some(count) = i32::try_from(self.partitions.len()).ok().filter(|count| *count > 0) else { return };
        let partition = record.partition.unwrap_or_else(|| partition_of(record.key.unwrap_or_default(), count));
        let (records, end) = &self.partitions[partition.unsigned_abs() as usize];
        records.push(OwnedRecord {
            partition,
            offset: end.fetch_add(1, Relaxed),
            timestamp: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: record.headers.iter().map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect(),
        });
    }
}

impl Transactor for MemoryCluster {
    fn init(&self, _: Duration) -> Result<(), TransactionError> {
        Ok(())
    }

    fn needs_new_epoch(&self) -> bool {
        false
    }

    fn begin(&self) -> Result<(), TransactionError> {
        Ok(())
    }

    fn write(&self, record: &Outgoing<'_>) -> Result<(), RDKafkaErrorCode> {
        let topic = &self.0[record.topic];
        topic.written.fetch_add(1, Relaxed);
        topic.append(record);
        Ok(())
    }

    fn flush(&self, _: Duration) -> usize {
        0
    }

    fn send_offsets(&self, _: &[OffsetCommit<'_>], _: &GroupMetadata, _: Duration) -> Result<(), TransactionError> {
        Ok(())
    }

    fn commit(&self, _: Duration) -> Result<(), TransactionError> {
        self.publish_ends();
        Ok(())
    }

    fn abort(&self, _: Duration) -> Result<(), TransactionError> {
        Ok(())
    }

    fn is_fenced(&self) -> bool {
        false
    }

    fn is_torn(&self) -> bool {
        false
    }
}

impl GroupOffsets for MemoryCluster {
    fn metadata(&self) -> Option<GroupMetadata> {
        Some(GroupMetadata::of_member("member", 1))
    }

    fn committed(&self, partitions: &[(&'static str, i32)]) -> Option<Vec<Option<i64>>> {
        Some(vec![None; partitions.len()])
    }
}
