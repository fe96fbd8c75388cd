//! Reads ranges of offsets outside a group, for every check that searches a topic. It blocks.
//!
//! A read that succeeds is complete. It waits for open transactions, and fails on any error of a fetch, if a partition has
//! no leader, and if it is cancelled. The reader of the admin commands, which merges partitions by time, treats each
//! fetch in the same way, through [`InRange`].

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::metadata::MetadataTopic;
use rdkafka::topic_partition_list::Offset;

use super::read_watch::ReadWatch;
use super::standalone::{StandaloneConsumer, assign_queues};
use crate::librdkafka::{Headers, PartitionQueue};

const BATCH_SIZE: usize = 1000;
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// The client reports no error while a partition has no leader, so a read that gets nothing asks at this interval.
const LEADER_INTERVAL: Duration = Duration::from_secs(3);

/// The unread offsets of a partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OffsetRange<'t> {
    pub(crate) topic: &'t str,
    pub(crate) partition: i32,
    /// `None` for the log start offset.
    pub(crate) next: Option<i64>,
    /// `None` for the last stable offset.
    pub(crate) end: Option<i64>,
}

/// A committed record.
pub(crate) struct RangeRecord<'r> {
    pub(crate) key: Option<&'r [u8]>,
    pub(crate) value: Option<&'r [u8]>,
    pub(crate) headers: Option<Headers<'r>>,
}

/// What a fetched element means for a read that ends at some offset.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum InRange {
    Record,
    /// The read has caught up with the last stable offset, which is that of the element.
    CaughtUp,
    /// A record at or after the end. The offsets that are left before the end were deleted, or are transaction markers.
    PastEnd,
}

/// What the visitor of a record or an error wants from its range.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    Continue,
    Stop,
}

/// Receives an offset, with its record or an error.
pub(crate) type FetchSink<'s> = &'s mut dyn FnMut(i64, Result<RangeRecord<'_>, RDKafkaErrorCode>);

/// A consumer that reports the end of each partition, or its replacement in the simulation.
pub(crate) trait RangeClient {
    type Queue;

    fn open(&self, ranges: &[OffsetRange<'_>]) -> KafkaResult<Vec<Self::Queue>>;

    /// Passes on what has been fetched.
    fn take(&self, queue: &Self::Queue, sink: FetchSink<'_>);

    fn lacks_leader(&self, _: &OffsetRange<'_>) -> bool {
        false
    }
}

/// Passes each record to `visit` with the index of its range, and advances the ranges, also if it fails. A visitor that
/// accepts an error ends that range.
pub(crate) fn read(
    client: &impl RangeClient,
    ranges: &mut [OffsetRange<'_>],
    is_cancelled: impl Fn() -> bool,
    mut visit: impl FnMut(usize, KafkaResult<RangeRecord<'_>>) -> KafkaResult<Next>,
) -> KafkaResult<()> {
    let queues = client.open(ranges)?.into_iter().enumerate();
    let mut unread: Vec<_> = queues.map(|(index, queue)| (index, queue, ReadWatch::default())).collect();
    let mut advanced = Instant::now();
    loop {
        unread.retain(|(index, ..)| !ranges[*index].is_read());
        if unread.is_empty() {
            return Ok(());
        }
        if is_cancelled() {
            return Err(KafkaError::Canceled);
        }
        let mut has_advanced = false;
        for (index, queue, watch) in &mut unread {
            let range = &mut ranges[*index];
            let (before, mut outcome) = (range.next, Ok(()));
            client.take(queue, &mut |offset, fetched| {
                if outcome.is_ok() && !range.is_read() {
                    outcome = range.advance(offset, fetched, |record| visit(*index, record));
                }
            });
            outcome?;
            has_advanced |= range.next != before;
            let next = range.next.unwrap_or_default();
            watch.observe(range.topic, range.partition, next..range.end.unwrap_or(next));
        }
        if has_advanced {
            advanced = Instant::now();
        } else if advanced.elapsed() < LEADER_INTERVAL {
            thread::sleep(POLL_INTERVAL);
        } else if unread.iter().any(|(index, ..)| client.lacks_leader(&ranges[*index])) {
            return Err(KafkaError::MessageConsumption(RDKafkaErrorCode::LeaderNotAvailable));
        } else {
            advanced = Instant::now();
        }
    }
}

impl InRange {
    /// Any error fails the read, because the client retries those that are transient without reporting them.
    pub(crate) fn of(offset: i64, error: Option<RDKafkaErrorCode>, end: Option<i64>) -> KafkaResult<Self> {
        match error {
            None if end.is_some_and(|end| offset >= end) => Ok(Self::PastEnd),
            None => Ok(Self::Record),
            Some(RDKafkaErrorCode::PartitionEOF) => Ok(Self::CaughtUp),
            Some(code) => Err(KafkaError::MessageConsumption(code)),
        }
    }
}

impl OffsetRange<'_> {
    fn is_read(&self) -> bool {
        self.end.is_some_and(|end| self.next.unwrap_or_default() >= end)
    }

    fn advance(
        &mut self,
        offset: i64,
        fetched: Result<RangeRecord<'_>, RDKafkaErrorCode>,
        visit: impl FnOnce(KafkaResult<RangeRecord<'_>>) -> KafkaResult<Next>,
    ) -> KafkaResult<()> {
        let (next, wanted) = match InRange::of(offset, fetched.as_ref().err().copied(), self.end) {
            Ok(InRange::Record) => (offset + 1, visit(fetched.map_err(KafkaError::MessageConsumption))?),
            Ok(InRange::CaughtUp) if self.end.is_some() => (offset, Next::Continue),
            Ok(InRange::CaughtUp | InRange::PastEnd) => (offset, Next::Stop),
            Err(error) => (0, visit(Err(error)).map(|_| Next::Stop)?),
        };
        self.next = self.next.max(Some(next));
        if wanted == Next::Stop {
            self.end = self.next;
        }
        Ok(())
    }
}

impl RangeClient for Arc<StandaloneConsumer> {
    type Queue = PartitionQueue;

    fn open(&self, ranges: &[OffsetRange<'_>]) -> KafkaResult<Vec<PartitionQueue>> {
        let starts =
            ranges.iter().map(|it| (it.topic, it.partition, it.next.map_or(Offset::Beginning, Offset::Offset)));
        assign_queues(self, starts, None)
    }

    fn take(&self, queue: &PartitionQueue, sink: FetchSink<'_>) {
        self.poll(Duration::ZERO);
        let batch = queue.take(BATCH_SIZE);
        for fetched in (0..batch.len()).filter_map(|index| batch.get(index)) {
            let record =
                || Ok(RangeRecord { key: fetched.key(), value: fetched.value(), headers: Some(fetched.headers()) });
            sink(fetched.offset(), fetched.error().map_or_else(record, Err));
        }
    }

    fn lacks_leader(&self, range: &OffsetRange<'_>) -> bool {
        self.fetch_metadata(Some(range.topic), LEADER_INTERVAL).is_ok_and(|metadata| {
            let mut partitions = metadata.topics().iter().flat_map(MetadataTopic::partitions);
            partitions.any(|partition| partition.id() == range.partition && partition.leader() < 0)
        })
    }
}
