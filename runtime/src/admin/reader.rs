//! Merges many partitions by timestamp, up to end offsets that can be advanced.
//!
//! Tasks wait for their slowest input. If partitions were read one after another, all but the last would accumulate in
//! memory.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList, TopicPartitionListElem};
use tokio::time::timeout;
use topology_codec::flow_record::Refusal;

use super::driver::error;
use crate::client::range_read::InRange;
use crate::client::read_watch::ReadWatch;
use crate::engine::RawRecord;
use crate::engine::group::checkpointer::GroupOffset;
use crate::service::{ServiceError, Shutdown};
use crate::streams::admin_io::{Batch, Consumer as _, PartitionQueue, QuietContext, StandaloneConsumer, ids};
use crate::streams::checkpoint::LogIdentity;

const BATCH_SIZE: usize = 1000;
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for records of a partition before polling again.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Chooses where the read of a partition with this end offset starts. Default: at its log start offset.
type StartOffset<'f> = &'f dyn Fn((&str, i32), i64) -> Option<i64>;

pub(super) struct MergingReader {
    client: Arc<StandaloneConsumer>,
    /// Fetches start and end offsets. Its isolation level decides whether they include open transactions.
    offset_client: StandaloneConsumer,
    cursors: Vec<PartitionCursor>,
}

struct PartitionCursor {
    topic: &'static str,
    partition: i32,
    queue: PartitionQueue,
    records: Batch,
    /// The index of the next record in `records`, and that record's timestamp once it has been inspected.
    index: usize,
    time: Option<i64>,
    /// The timestamp of the last record that was read.
    reached: i64,
    /// The offset at which the read started, the next offset to read, and the offset at which the read ends.
    first: i64,
    next: i64,
    end: i64,
    /// The error at which the read has stopped.
    error: Option<KafkaError>,
    watch: ReadWatch,
}

impl MergingReader {
    /// Opens these partitions at their log start offsets. Nothing is read until an `extend_*` method sets the end
    /// offsets. These include open transactions, so a read waits for those transactions to finish.
    ///
    /// Blocks, like every method that contacts the cluster except `next`.
    pub(super) fn open(config: &ClientConfig, partitions: &[(&'static str, i32)]) -> Result<Self, KafkaError> {
        Self::with_isolation(config, partitions, "read_uncommitted", &|_, _| None)
    }

    /// Reads from a group's offsets to the current end offsets.
    pub(super) fn open_unread(
        config: &ClientConfig,
        partitions: &[(&'static str, i32)],
        offsets: &[GroupOffset],
    ) -> Result<Self, KafkaError> {
        let start = |(topic, partition): (&str, i32), _| {
            offsets.iter().find(|start| start.topic == topic && start.partition == partition)?.offset
        };
        let mut reader = Self::with_isolation(config, partitions, "read_uncommitted", &start)?;
        reader.extend_to_ends()?;
        Ok(reader)
    }

    /// Reads the last `length` offsets of each partition.
    pub(super) fn open_tails(
        config: &ClientConfig,
        partitions: &[(&'static str, i32)],
        length: i64,
    ) -> Result<Self, KafkaError> {
        let mut reader =
            Self::with_isolation(config, partitions, "read_uncommitted", &|_, end| end.checked_sub(length))?;
        reader.extend_to_ends()?;
        Ok(reader)
    }

    /// Reads from the log start offsets to the last stable offsets, so it never waits for an open transaction.
    pub(super) fn open_to_stable_offsets(
        config: &ClientConfig,
        partitions: &[(&'static str, i32)],
    ) -> Result<Self, KafkaError> {
        let mut reader = Self::with_isolation(config, partitions, "read_committed", &|_, _| None)?;
        reader.extend_to_ends()?;
        Ok(reader)
    }

    fn with_isolation(
        config: &ClientConfig,
        partitions: &[(&'static str, i32)],
        level: &str,
        start: StartOffset<'_>,
    ) -> Result<Self, KafkaError> {
        let offset_client = QuietContext::consumer(config.clone().set("isolation.level", level))?;
        let client = Arc::new(QuietContext::consumer(config)?);
        let (mut cursors, mut all) = (Vec::new(), TopicPartitionList::new());
        for &(topic, partition) in partitions {
            let (first, end) = offset_client.fetch_watermarks(topic, partition, REQUEST_TIMEOUT)?;
            let first = start((topic, partition), end).filter(|start| (first..=end).contains(start)).unwrap_or(first);
            let Some(queue) = PartitionQueue::open(&client, topic, partition) else { continue };
            all.add_partition_offset(topic, partition, Offset::Offset(first))?;
            let records = queue.take(1);
            cursors.push(PartitionCursor {
                topic,
                partition,
                queue,
                records,
                index: 0,
                time: None,
                reached: i64::MIN,
                first,
                next: first,
                end: first,
                error: None,
                watch: ReadWatch::default(),
            });
        }
        client.assign(&all)?;
        Ok(Self { client, offset_client, cursors })
    }

    pub(super) fn extend_to_ends(&mut self) -> Result<(), KafkaError> {
        self.cursors.iter_mut().try_for_each(|cursor| cursor.extend_to_end(&self.offset_client))
    }

    /// Extends the read to the group's committed offsets, or to later offsets `recovered` from a checkpoint. A topic
    /// that has no such offset is new to the flow, and is read to its end.
    pub(super) fn extend_to_committed(&mut self, recovered: &[GroupOffset]) -> Result<(), KafkaError> {
        let mut partitions = TopicPartitionList::new();
        for cursor in &self.cursors {
            partitions.add_partition(cursor.topic, cursor.partition);
        }
        let offsets = self.client.committed_offsets(partitions, REQUEST_TIMEOUT)?;
        // A failed offset fetch must not be mistaken for a missing commit.
        offsets.elements().iter().try_for_each(TopicPartitionListElem::error)?;
        let committed = |topic, partition| {
            let found = offsets.find_partition(topic, partition)?;
            match found.offset() {
                Offset::Offset(offset) if !Refusal::is_placeholder(found.metadata()) => Some(offset),
                _ => None,
            }
        };
        let resume_offset = |topic, partition| {
            let recovered = recovered.iter().find(|offset| offset.topic == topic && offset.partition == partition);
            committed(topic, partition).max(recovered.and_then(|recovered| recovered.offset))
        };
        let known: Vec<&str> = self
            .cursors
            .iter()
            .filter(|cursor| resume_offset(cursor.topic, cursor.partition).is_some())
            .map(|cursor| cursor.topic)
            .collect();
        for cursor in &mut self.cursors {
            match resume_offset(cursor.topic, cursor.partition) {
                Some(end) => cursor.end = end,
                None if known.contains(&cursor.topic) => {}
                None => cursor.extend_to_end(&self.offset_client)?,
            }
        }
        Ok(())
    }

    /// Each partition, with the offset at which the read currently ends.
    pub(super) fn ends(&self) -> impl Iterator<Item = (&'static str, i32, i64)> {
        self.cursors.iter().map(|cursor| (cursor.topic, cursor.partition, cursor.end))
    }

    /// Fetches the current end offset of a partition, which need not belong to this reader.
    pub(super) fn end_of(&self, topic: &str, partition: i32) -> Result<i64, KafkaError> {
        self.offset_client.fetch_watermarks(topic, partition, REQUEST_TIMEOUT).map(|(_, end)| end)
    }

    /// Fetches the topic id and the log start offset of each partition, in the order of [`ends`](Self::ends).
    pub(super) fn logs(&self) -> Result<Vec<LogIdentity>, KafkaError> {
        let topics: BTreeSet<&str> = self.cursors.iter().map(|cursor| cursor.topic).collect();
        let ids = ids(&self.offset_client, &Vec::from_iter(topics))?;
        let log = |cursor: &PartitionCursor| {
            let (start, _) = self.offset_client.fetch_watermarks(cursor.topic, cursor.partition, REQUEST_TIMEOUT)?;
            Ok(LogIdentity { topic: ids.get(cursor.topic).copied(), start })
        };
        self.cursors.iter().map(log).collect()
    }

    /// The number of offsets read, and the total.
    pub(super) fn progress(&self) -> (u64, u64) {
        let sum = |of: fn(&PartitionCursor) -> i64| {
            self.cursors.iter().map(|cursor| (of(cursor) - cursor.first).max(0).cast_unsigned()).sum()
        };
        (sum(|cursor| cursor.next.min(cursor.end)), sum(|cursor| cursor.end))
    }

    /// Each partition, with its end offset if the read has reached it.
    pub(super) fn reached_ends(&self) -> impl Iterator<Item = (&'static str, i32, Option<i64>)> {
        self.cursors
            .iter()
            .map(|cursor| (cursor.topic, cursor.partition, (cursor.next >= cursor.end).then_some(cursor.end)))
    }

    /// Waits until every unfinished partition has a record, and returns the index of the partition that is furthest
    /// behind in time. Returns `None` at the end, and on shutdown.
    pub(super) async fn next(&mut self, shutdown: &Shutdown) -> Option<usize> {
        loop {
            let (mut oldest, mut waiting): (Option<(i64, usize)>, _) = (None, None);
            for (index, cursor) in self.cursors.iter_mut().enumerate() {
                match cursor.time().map(|_| cursor.reached) {
                    Some(time) => oldest = Some(oldest.map_or((time, index), |other| other.min((time, index)))),
                    None if cursor.next < cursor.end => waiting = Some(index),
                    None => {}
                }
            }
            let Some(index) = waiting else { return oldest.map(|(_, index)| index) };
            if let Some(error) = self.cursors.iter().find_map(PartitionCursor::failure) {
                shutdown.fail(error);
            }
            if shutdown.is_set() {
                return None;
            }
            self.client.poll(Duration::ZERO);
            let PartitionCursor { topic, partition, queue, next, end, watch, .. } = &mut self.cursors[index];
            watch.observe(topic, *partition, *next..*end);
            timeout(POLL_INTERVAL, queue.filled()).await.ok();
        }
    }

    /// The record that `next` selected.
    pub(super) fn record(&self, index: usize) -> Option<(&'static str, RawRecord<'_>)> {
        let cursor = &self.cursors[index];
        Some((cursor.topic, RawRecord::from(cursor.records.get(cursor.index)?)))
    }

    /// Advances past the record that `next` selected.
    pub(super) fn advance(&mut self, index: usize) {
        let cursor = &mut self.cursors[index];
        if let Some(record) = cursor.records.get(cursor.index) {
            cursor.next = record.offset() + 1;
        }
        cursor.reached = cursor.time.take().unwrap_or(cursor.reached);
        cursor.index += 1;
    }
}

impl PartitionCursor {
    fn extend_to_end(&mut self, offset_client: &StandaloneConsumer) -> Result<(), KafkaError> {
        (_, self.end) = offset_client.fetch_watermarks(self.topic, self.partition, REQUEST_TIMEOUT)?;
        Ok(())
    }

    /// The timestamp of the next record, if it has been fetched and is before the end offset.
    fn time(&mut self) -> Option<i64> {
        while self.time.is_none() && self.next < self.end && self.error.is_none() {
            let Some(record) = self.records.get(self.index) else {
                (self.records, self.index) = (self.queue.take(BATCH_SIZE), 0);
                if self.records.len() == 0 {
                    return None;
                }
                continue;
            };
            match InRange::of(record.offset(), record.error(), Some(self.end)) {
                Ok(InRange::Record) => self.time = Some(record.timestamp().unwrap_or_default()),
                Ok(InRange::CaughtUp) => (self.next, self.index) = (self.next.max(record.offset()), self.index + 1),
                // The record stays, because the end may be advanced.
                Ok(InRange::PastEnd) => self.next = self.end,
                Err(error) => self.error = Some(error),
            }
        }
        self.time
    }

    fn failure(&self) -> Option<ServiceError> {
        let Self { topic, partition, next, .. } = self;
        Some(match self.error.as_ref()? {
            KafkaError::MessageConsumption(RDKafkaErrorCode::TopicAuthorizationFailed) => error(
                format!("not authorized to read topic `{topic}`"),
                "grant the principal `Read` on the topic, or use other credentials; nothing was changed",
            ),
            cause => error(
                format!("cannot read {topic}[{partition}] at offset {next}: {cause}"),
                "check the topic, and run the command again; the unfinished step has changed nothing",
            ),
        })
    }
}
