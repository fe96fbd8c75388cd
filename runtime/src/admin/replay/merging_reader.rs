//! Reads many partitions in step, up to end offsets that can be advanced. The partition furthest behind goes first.
//!
//! Tasks wait for their slowest input. If partitions were read one after another, all but the last would accumulate in
//! memory.

use std::sync::Arc;
use std::time::Duration;

use rdkafka::config::{ClientConfig, FromClientConfigAndContext as _};
use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList, TopicPartitionListElem};
use tokio::time::timeout;

use crate::engine::RawRecord;
use crate::engine::group::checkpointer::GroupOffset;
use crate::librdkafka::{Batch, PartitionQueue};
use crate::service::Shutdown;
use crate::streams::state::restore::{QuietContext, StandaloneConsumer};

/// The number of records taken from a partition at once.
const BATCH_SIZE: usize = 1000;
/// The timeout of one request to the cluster.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for records of a partition before polling again.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct MergingReader {
    client: Arc<StandaloneConsumer>,
    /// A `read_uncommitted` consumer, which sees end offsets that include open transactions.
    watcher: StandaloneConsumer,
    strips: Vec<PartitionCursor>,
}

/// The read position in one partition.
struct PartitionCursor {
    topic: &'static str,
    partition: i32,
    queue: PartitionQueue,
    records: Batch,
    /// The index of the next record, and its timestamp once it has been inspected.
    index: usize,
    time: Option<i64>,
    /// The timestamp of the last record that was read.
    reached: i64,
    /// The log start offset, the next offset to read, and the current end offset.
    first: i64,
    next: i64,
    end: i64,
}

impl MergingReader {
    /// Starts at the log start offsets of these partitions. Blocks, like every method that contacts the cluster except
    /// `next`.
    pub(super) fn open(config: &ClientConfig, partitions: &[(&'static str, i32)]) -> Result<Self, KafkaError> {
        let mut open = config.clone();
        open.set("isolation.level", "read_uncommitted");
        let watcher = StandaloneConsumer::from_config_and_context(&open, QuietContext)?;
        let client = Arc::new(StandaloneConsumer::from_config_and_context(config, QuietContext)?);
        let (mut strips, mut all) = (Vec::new(), TopicPartitionList::new());
        for &(topic, partition) in partitions {
            let (first, _) = watcher.fetch_watermarks(topic, partition, REQUEST_TIMEOUT)?;
            let Some(queue) = PartitionQueue::open(&client, topic, partition) else { continue };
            all.add_partition_offset(topic, partition, Offset::Offset(first))?;
            let records = queue.take(1);
            strips.push(PartitionCursor {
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
            });
        }
        client.assign(&all)?;
        Ok(Self { client, watcher, strips })
    }

    /// Extends the read to the current end offsets.
    pub(super) fn go_to_ends(&mut self) -> Result<(), KafkaError> {
        self.strips.iter_mut().try_for_each(|strip| strip.go_to_end(&self.watcher))
    }

    /// Extends the read to the group's committed offsets, or to later offsets `recovered` from a checkpoint. A topic
    /// with neither is new to the flow, and is read to its end.
    pub(super) fn go_to_positions(&mut self, recovered: &[GroupOffset]) -> Result<(), KafkaError> {
        let mut asked = TopicPartitionList::new();
        for strip in &self.strips {
            asked.add_partition(strip.topic, strip.partition);
        }
        let told = self.client.committed_offsets(asked, REQUEST_TIMEOUT)?;
        // A failed offset fetch must not be mistaken for a missing commit.
        told.elements().iter().try_for_each(TopicPartitionListElem::error)?;
        let committed = |topic, partition| match told.find_partition(topic, partition)?.offset() {
            Offset::Offset(offset) => Some(offset),
            _ => None,
        };
        let position = |topic, partition| {
            let recovered = recovered.iter().find(|offset| offset.topic == topic && offset.partition == partition);
            committed(topic, partition).max(recovered.and_then(|recovered| recovered.offset))
        };
        let known: Vec<&str> = self
            .strips
            .iter()
            .filter(|strip| position(strip.topic, strip.partition).is_some())
            .map(|strip| strip.topic)
            .collect();
        for strip in &mut self.strips {
            match position(strip.topic, strip.partition) {
                Some(end) => strip.end = end,
                None if known.contains(&strip.topic) => {}
                None => strip.go_to_end(&self.watcher)?,
            }
        }
        Ok(())
    }

    /// Each partition, with the offset at which the read currently ends.
    pub(super) fn ends(&self) -> impl Iterator<Item = (&'static str, i32, i64)> {
        self.strips.iter().map(|strip| (strip.topic, strip.partition, strip.end))
    }

    /// The current end offset of any partition on the cluster.
    pub(super) fn end_of(&self, topic: &str, partition: i32) -> Result<i64, KafkaError> {
        self.watcher.fetch_watermarks(topic, partition, REQUEST_TIMEOUT).map(|(_, end)| end)
    }

    /// The number of offsets read, and the total.
    pub(super) fn progress(&self) -> (i64, i64) {
        let sum =
            |of: fn(&PartitionCursor) -> i64| self.strips.iter().map(|strip| (of(strip) - strip.first).max(0)).sum();
        (sum(|strip| strip.next.min(strip.end)), sum(|strip| strip.end))
    }

    /// Each partition, with its end offset if the read has reached it.
    pub(super) fn reached_ends(&self) -> impl Iterator<Item = (&'static str, i32, Option<i64>)> {
        self.strips.iter().map(|strip| (strip.topic, strip.partition, (strip.next >= strip.end).then_some(strip.end)))
    }

    /// Waits until every unfinished partition has a record, and returns the index of the one furthest behind. Returns
    /// `None` at the end, and on shutdown.
    pub(super) async fn next(&mut self, ending: &Shutdown) -> Option<usize> {
        loop {
            let (mut oldest, mut waiting): (Option<(i64, usize)>, _) = (None, None);
            for (number, strip) in self.strips.iter_mut().enumerate() {
                match strip.time().map(|_| strip.reached) {
                    Some(time) => oldest = Some(oldest.map_or((time, number), |other| other.min((time, number)))),
                    None if strip.next < strip.end => waiting = Some(number),
                    None => {}
                }
            }
            let Some(number) = waiting else { return oldest.map(|(_, number)| number) };
            if ending.is_set() {
                return None;
            }
            self.client.poll(Duration::ZERO);
            timeout(POLL_INTERVAL, self.strips[number].queue.filled()).await.ok();
        }
    }

    /// The record that `next` selected.
    pub(super) fn record(&self, number: usize) -> Option<(&'static str, RawRecord<'_>)> {
        let strip = &self.strips[number];
        Some((strip.topic, RawRecord::fetched(strip.records.get(strip.index)?)))
    }

    /// Advances past the record that `next` selected.
    pub(super) fn pass(&mut self, number: usize) {
        let strip = &mut self.strips[number];
        if let Some(record) = strip.records.get(strip.index) {
            strip.next = record.offset() + 1;
        }
        strip.reached = strip.time.take().unwrap_or(strip.reached);
        strip.index += 1;
    }
}

impl PartitionCursor {
    fn go_to_end(&mut self, watcher: &StandaloneConsumer) -> Result<(), KafkaError> {
        (_, self.end) = watcher.fetch_watermarks(self.topic, self.partition, REQUEST_TIMEOUT)?;
        Ok(())
    }

    /// The timestamp of the next record, if it has been fetched and is before the end offset.
    fn time(&mut self) -> Option<i64> {
        while self.time.is_none() && self.next < self.end {
            let Some(record) = self.records.get(self.index) else {
                (self.records, self.index) = (self.queue.take(BATCH_SIZE), 0);
                if self.records.len() == 0 {
                    return None;
                }
                continue;
            };
            match record.error() {
                // The offsets in between were deleted or are transaction markers.
                None if record.offset() >= self.end => {
                    self.next = self.end;
                    return None;
                }
                None => {
                    self.time = Some(record.timestamp().unwrap_or_default());
                    continue;
                }
                Some(RDKafkaErrorCode::PartitionEOF) => self.next = self.next.max(record.offset()),
                Some(code) => tracing::warn!(topic = self.topic, "{code}"),
            }
            self.index += 1;
        }
        self.time
    }
}
