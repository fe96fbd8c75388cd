//! The input queue of a task: records from the consumer, or from a test, a replay or another queue.

mod fetched;
mod gaps;
pub(crate) mod merged;
mod stored;
mod unpacking;

use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::RawRecord;
use super::pack::{ConsumedPack, PartlyProcessed};
use crate::librdkafka::{Batch, Fetched, PartitionQueue};
use crate::record::owned::OwnedRecord;
use fetched::FetchedQueue;
use merged::MergedInputs;
use unpacking::Unpacking;

pub(crate) use fetched::{Assigned, PartitionClient};
pub(crate) use gaps::GapReporter;
pub(crate) use stored::MemoryPartition;

/// The unprocessed records of one partition.
#[derive(Debug)]
pub(crate) enum RecordQueue {
    /// Records that the client has prefetched, up to its limits.
    Fetched(Box<FetchedQueue>),
    /// Records that a test supplies, and the next record if it was already received.
    Given(UnboundedReceiver<OwnedRecord>, Option<OwnedRecord>),
    /// One worker's share of a partition under key parallelism, and its next record if it was already received.
    Shared(UnboundedReceiver<Share>, Option<Share>),
    /// A partition of a replay or a simulation.
    Stored(MemoryPartition),
    /// Another queue, with the records of its packs in their place.
    Unpacking(Box<Unpacking>),
    /// The inputs of a task in event-time order.
    Sequenced(Box<dyn MergedInputs>),
}

/// A reference to one record in a shared batch.
#[derive(Debug)]
pub(crate) struct Share {
    pub(crate) records: Arc<Records>,
    pub(crate) index: usize,
}

/// A batch of records that were taken from a queue together, and the time at which they were taken.
#[derive(Debug)]
pub(crate) struct Records {
    from: RecordSource,
    pub(crate) arrived: Instant,
}

#[derive(Debug)]
enum RecordSource {
    Fetched(Batch),
    Given(Vec<OwnedRecord>),
    Shared(Vec<Share>),
    /// Consecutive items of another batch.
    Slice(Arc<Records>, Range<usize>),
    /// Consecutive records of a pack.
    Packed(Arc<ConsumedPack>, Range<usize>),
    Sequenced(merged::MergedBatch),
}

/// The queue is closed, and no more records will arrive.
#[derive(Debug)]
pub(crate) struct Closed;

impl RecordQueue {
    pub(crate) fn fetched(queue: PartitionQueue, assigned: Assigned) -> Self {
        Self::Fetched(Box::new(FetchedQueue::new(queue, assigned)))
    }

    /// Replaces each pack with those of its records that are not processed.
    pub(crate) fn unpacking(self, restored: PartlyProcessed) -> Self {
        Self::Unpacking(Box::new(Unpacking::new(self, restored)))
    }

    /// An empty, closed queue.
    pub(crate) fn closed() -> Self {
        Self::Given(unbounded_channel().1, None)
    }

    /// Returns the input queues that [`Lifecycle::open`](super::task::Lifecycle::open) has merged. Records that were
    /// read ahead are discarded.
    pub(crate) fn into_inputs(self) -> Vec<Self> {
        match self {
            Self::Sequenced(sequencer) => sequencer.into_inputs().into_iter().flat_map(Self::into_inputs).collect(),
            Self::Unpacking(unpacking) => vec![unpacking.inner],
            input => vec![input],
        }
    }

    /// Rewinds to `committed`, or to the start offset if nothing has been committed.
    pub(crate) fn rewind(&mut self, committed: Option<i64>) {
        match self {
            Self::Fetched(queue) => queue.rewind(committed),
            Self::Stored(stored) => stored.seek(committed.unwrap_or_default()),
            // The tasks of these queues have neither transactions nor topic ids, and are never rolled back.
            _ => {}
        }
    }

    /// Whether all inputs and their upstream tasks have reached their end offsets. Only a sequencer can determine this.
    pub(crate) fn is_drained(&self) -> bool {
        if let Self::Sequenced(sequencer) = self {
            return sequencer.is_drained();
        }
        false
    }

    /// Whether an input has a backlog.
    pub(crate) fn is_behind(&self) -> bool {
        self.is_behind_in_packs(1)
    }

    /// The same if each offset has a pack of this many records.
    pub(crate) fn is_behind_in_packs(&self, records: usize) -> bool {
        match self {
            Self::Fetched(queue) => queue.is_behind(records),
            Self::Unpacking(unpacking) => unpacking.inner.is_behind_in_packs(unpacking.pack_records),
            Self::Stored(stored) => stored.end().is_none(),
            Self::Sequenced(sequencer) => sequencer.is_behind(),
            _ => false,
        }
    }

    /// For each input, the offset to commit once all taken records are processed.
    pub(crate) fn positions(&self) -> Vec<Option<i64>> {
        match self {
            Self::Fetched(queue) => vec![queue.position()],
            Self::Unpacking(unpacking) if unpacking.has_pending() => vec![None],
            Self::Unpacking(unpacking) => unpacking.inner.positions(),
            Self::Sequenced(sequencer) => sequencer.positions(),
            _ => Vec::new(),
        }
    }

    /// Takes up to `limit` available records. Never waits.
    pub(crate) fn take(&mut self, limit: usize) -> Records {
        let from = match self {
            Self::Fetched(queue) => RecordSource::Fetched(queue.take(limit)),
            Self::Given(records, first) => RecordSource::Given(received(records, first, limit)),
            Self::Shared(records, first) => RecordSource::Shared(received(records, first, limit)),
            Self::Stored(stored) => stored.take(limit),
            Self::Unpacking(unpacking) => unpacking.take(limit),
            Self::Sequenced(sequencer) => RecordSource::Sequenced(sequencer.take(limit)),
        };
        Records { from, arrived: Instant::now() }
    }

    /// Resolves when there may be records again. Cancel-safe.
    pub(crate) async fn filled(&mut self) -> Result<(), Closed> {
        let source = match self {
            Self::Unpacking(unpacking) if !unpacking.has_pending() => &mut unpacking.inner,
            queue => queue,
        };
        match source {
            Self::Fetched(queue) => queue.filled().await,
            Self::Given(_, Some(_)) | Self::Shared(_, Some(_)) | Self::Unpacking(_) => {}
            Self::Given(records, first) => *first = Some(records.recv().await.ok_or(Closed)?),
            Self::Shared(records, first) => *first = Some(records.recv().await.ok_or(Closed)?),
            Self::Stored(stored) => stored.filled().await,
            Self::Sequenced(sequencer) => sequencer.filled().await?,
        }
        Ok(())
    }
}

/// The operations that a sequencer, which merges a task's inputs by event time, calls on each input.
impl RecordQueue {
    /// Whether the queue reports the end of its partition as an item among its records.
    pub(crate) fn is_fetched(&self) -> bool {
        if let Self::Unpacking(unpacking) = self {
            unpacking.inner.is_fetched()
        } else {
            matches!(self, Self::Fetched(_))
        }
    }

    /// `Some` if an empty in-memory queue means the end of its partition. The inner value is the end offset, if known.
    pub(crate) fn stored_end(&self) -> Option<Option<i64>> {
        match self {
            Self::Fetched(_) => None,
            Self::Stored(stored) => stored.end().map(Some),
            Self::Unpacking(unpacking) => unpacking.inner.stored_end(),
            _ => Some(None),
        }
    }

    /// Skips the records before a checkpoint's offset. Returns whether the checkpoint must be retained.
    pub(crate) fn resume(&mut self, offset: i64, id: Option<crate::librdkafka::TopicId>) -> bool {
        if let Self::Fetched(queue) = self { queue.resume(offset, id) } else { true }
    }

    /// See [`FetchedQueue::locate_start`].
    pub(crate) fn locate_start(&mut self) {
        if let Self::Fetched(queue) = self {
            queue.locate_start();
        }
    }

    /// Continues at `offset`.
    pub(crate) fn seek(&mut self, offset: i64) -> rdkafka::error::KafkaResult<()> {
        match self {
            Self::Fetched(queue) => return queue.seek(offset),
            Self::Stored(stored) => stored.seek(offset),
            // The sequencers of these queues have an unlimited buffer, and never seek.
            _ => {}
        }
        Ok(())
    }
}

fn received<T>(records: &mut UnboundedReceiver<T>, first: &mut Option<T>, limit: usize) -> Vec<T> {
    let mut received: Vec<T> = first.take().into_iter().collect();
    while received.len() < limit
        && let Ok(next) = records.try_recv()
    {
        received.push(next);
    }
    received
}

impl Records {
    pub(crate) fn none() -> Self {
        Self::given(Vec::new())
    }

    fn given(records: Vec<OwnedRecord>) -> Self {
        Self { from: RecordSource::Given(records), arrived: Instant::now() }
    }

    /// Joins records that were taken at different times.
    pub(crate) fn joined(shares: Vec<Share>) -> Self {
        Self { from: RecordSource::Shared(shares), arrived: Instant::now() }
    }

    pub(crate) fn len(&self) -> usize {
        match &self.from {
            RecordSource::Fetched(batch) => batch.len(),
            RecordSource::Given(records) => records.len(),
            RecordSource::Shared(shares) => shares.len(),
            RecordSource::Slice(_, indexes) | RecordSource::Packed(_, indexes) => indexes.len(),
            RecordSource::Sequenced(batch) => batch.len(),
        }
    }

    /// The index of the co-partitioned input that the record at `index` belongs to.
    pub(crate) fn input(&self, index: usize) -> usize {
        if let RecordSource::Sequenced(batch) = &self.from {
            return batch.input(index);
        }
        0
    }

    /// Whether the batch shows new source records with an event time. Repeated markers and table rows do not count.
    pub(crate) fn has_source_progress(&self) -> bool {
        if let RecordSource::Sequenced(batch) = &self.from {
            return batch.has_source_progress;
        }
        true
    }

    /// The offset of a fetched item, which can be an error or an end-of-partition event.
    pub(crate) fn offset(&self, index: usize) -> Option<i64> {
        match &self.from {
            RecordSource::Fetched(batch) => batch.get(index).map(Fetched::offset),
            RecordSource::Slice(records, indexes) => records.offset(indexes.clone().nth(index)?),
            _ => None,
        }
    }

    /// Whether the next record has the same offset as the one at `index`, because both are in one pack.
    #[inline]
    pub(crate) fn continues_pack(&self, index: usize) -> bool {
        matches!(&self.from, RecordSource::Packed(pack, indexes) if pack.continues_after(indexes.start + index))
    }

    /// The record at `index`, or the error or event that the client delivered instead.
    #[expect(clippy::inline_always, reason = "returning a record through memory costs more than finding it")]
    #[inline(always)]
    pub(crate) fn get(&self, index: usize) -> Option<Result<RawRecord<'_>, RDKafkaErrorCode>> {
        if let RecordSource::Sequenced(batch) = &self.from { batch.get(index) } else { self.get_unmerged(index) }
    }

    /// As [`get`](Self::get), for a batch of one input. It does not recurse, so that it can be inlined.
    #[expect(clippy::inline_always, reason = "returning a record through memory costs more than finding it")]
    #[inline(always)]
    fn get_unmerged(&self, mut index: usize) -> Option<Result<RawRecord<'_>, RDKafkaErrorCode>> {
        let mut records = self;
        loop {
            (records, index) = match &records.from {
                RecordSource::Fetched(batch) => {
                    let fetched = batch.get(index)?;
                    return Some(match fetched.error() {
                        None => Ok(RawRecord::fetched(fetched)),
                        Some(code) => Err(code),
                    });
                }
                RecordSource::Given(given) => return Some(Ok(RawRecord::from_owned(given.get(index)?))),
                RecordSource::Packed(pack, indexes) => {
                    return Some(Ok(RawRecord::packed(pack, indexes.clone().nth(index)?)));
                }
                RecordSource::Shared(shares) => shares.get(index).map(|share| (&*share.records, share.index))?,
                RecordSource::Slice(whole, indexes) => (&**whole, indexes.clone().nth(index)?),
                RecordSource::Sequenced(_) => {
                    unreachable!("only a worker takes merged batches, and no queue wraps them")
                }
            };
        }
    }
}
