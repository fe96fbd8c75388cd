//! Records and control items in the order in which a task processes them.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use rdkafka::error::RDKafkaErrorCode;

use super::{Closed, RecordQueue, Records};
use crate::engine::RawRecord;
use crate::engine::pack::ConsumedPack;
use crate::engine::partition_state::PartitionState;
use crate::engine::watermark::{Marker, Stamp, UNBOUNDED, UNKNOWN};
use crate::record::owned::OwnedRecord;

/// The inputs of a task, merged by event time rather than by offset.
pub(crate) trait MergedInputs: fmt::Debug + Send + Sync {
    /// Returns the inputs, and discards the records that were read from them.
    fn into_inputs(self: Box<Self>) -> Vec<RecordQueue>;

    /// Stops waiting for other inputs before releasing items. A replay calls this last, to drain repartition topics.
    fn force(&mut self);

    /// Stops each input that is not `internal` at the event time `until`, or else at once, and stops the idle timeout.
    /// Returns the latest event time that the task has written to or read from a shuffle.
    fn pause_sources(&mut self, until: Option<i64>, internal: &[&str]) -> i64;

    /// Undoes [`pause_sources`](Self::pause_sources).
    fn resume_sources(&mut self);

    /// Takes up to `limit` items that are ready. Never waits.
    fn take(&mut self, limit: usize) -> MergedBatch;

    /// Whether any items are buffered.
    fn has_items(&self) -> bool;

    /// Whether [`take`](Self::take) stopped before it had read all available input.
    fn has_more(&self) -> bool;

    /// Whether this task and all upstream tasks have processed all their input.
    fn is_drained(&self) -> bool;

    /// Whether an input has a backlog.
    fn is_behind(&self) -> bool;

    /// The offset of each input that may be committed once all released items are processed.
    fn positions(&self) -> Vec<Option<i64>>;

    /// Updates the read positions of the repartition topics, and passes their client errors to `report`. The caller
    /// must stop the service if this returns an error.
    fn check(
        &mut self,
        partition_states: &[Arc<PartitionState>],
        report: &mut dyn FnMut(usize, RDKafkaErrorCode),
    ) -> Result<(), String>;

    /// Resolves when there may be items again. Cancel-safe.
    fn filled(&mut self) -> Pin<Box<dyn Future<Output = Result<(), Closed>> + Send + '_>>;
}

/// The output of [`MergedInputs`].
#[derive(Debug, Default)]
pub(crate) struct MergedBatch {
    /// Each item, with the index of its first bound.
    pub(crate) items: Vec<(Item, usize)>,
    /// One bound per input for each item or run of items. A task that does not track event time may have none.
    pub(crate) bounds: Vec<Bound>,
    /// The fetched batch of each run of records.
    pub(crate) runs: Vec<Arc<Records>>,
    pub(crate) partition: i32,
    /// Whether the batch shows new source records, which restarts the idle timeout.
    pub(crate) has_source_progress: bool,
}

/// A record or a control event of an input.
#[derive(Debug)]
pub(crate) struct Item {
    pub(crate) input: usize,
    pub(crate) payload: Payload,
    pub(crate) kind: Kind,
    pub(crate) offset: i64,
    /// The event time by which the item was merged.
    pub(crate) time: i64,
    /// The offset that may be committed once the item is processed. For a shuffle (a repartition topic with
    /// watermarks), this is the offset of the oldest record that is still buffered.
    pub(crate) resume: i64,
}

#[derive(Debug)]
pub(crate) enum Payload {
    None,
    /// An index into a fetched batch.
    Fetched(Arc<Records>, usize),
    /// The index of a [run](MergedBatch::runs), and an index into its fetched batch.
    InRun(usize, usize),
    Buffered(Box<OwnedRecord>),
    /// An index into a pack of a shuffle.
    Packed(Arc<ConsumedPack>, usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A record of an input that is not a shuffle.
    Direct,
    /// A record of a shuffle.
    Shuffled(Option<Stamp>),
    Marker(Marker),
    /// A control record of a shuffle that is skipped.
    Skipped,
    /// The end of an input. It has an event time if the input is idle and follows the event time of other partitions,
    /// or if it has stopped for a savepoint.
    End,
    /// A record whose schema must be fetched before its event time is known. It is delivered again afterwards.
    Probe,
}

/// How far one input lets watermarks advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bound {
    /// The minimum watermark of the input's partitions or channels that are not idle.
    pub(crate) active: i64,
    /// The minimum `Marker::hold` of the input's idle channels.
    pub(crate) hold: i64,
}

impl Bound {
    pub(crate) const NONE: Self = Self { active: UNBOUNDED, hold: UNBOUNDED };
    pub(crate) const BLOCKED: Self = Self::at(UNKNOWN);

    pub(crate) const fn at(active: i64) -> Self {
        Self { active, hold: UNBOUNDED }
    }
}

/// The position of a record in its merged batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sequenced<'a> {
    item: &'a Item,
    /// Starts with the bounds of the item.
    bounds: &'a [Bound],
}

impl Payload {
    /// Whether the next record has the same offset, because both are in one pack.
    #[inline]
    pub(crate) fn continues_pack(&self) -> bool {
        match self {
            Self::Fetched(records, index) => records.continues_pack(*index),
            Self::Packed(pack, index) => pack.continues_after(*index),
            Self::None | Self::Buffered(_) | Self::InRun(..) => false,
        }
    }
}

impl Kind {
    /// Whether the item is a data record, which the stages of the flow process.
    pub(crate) fn is_record(&self) -> bool {
        matches!(self, Self::Direct | Self::Shuffled(_))
    }

    /// Whether the item comes from a shuffle, whose records are not processed in offset order.
    pub(crate) fn is_reordered(&self) -> bool {
        matches!(self, Self::Shuffled(_) | Self::Marker(_) | Self::Skipped)
    }
}

impl Item {
    /// Whether the item shows a new source record with an event time. For stamped records, the next marker shows it.
    #[inline]
    pub(crate) fn is_source_progress(&self) -> bool {
        match self.kind {
            Kind::Direct | Kind::End | Kind::Shuffled(None) => self.time != UNKNOWN,
            Kind::Marker(Marker { is_repeat, .. }) => !is_repeat,
            Kind::Shuffled(Some(_)) | Kind::Skipped | Kind::Probe => false,
        }
    }
}

impl MergedBatch {
    pub(crate) fn len(&self) -> usize {
        self.items.len()
    }

    pub(crate) fn input(&self, index: usize) -> usize {
        self.items.get(index).map_or(0, |(item, _)| item.input)
    }

    #[expect(clippy::inline_always, reason = "returning a record through memory costs more than finding it")]
    #[inline(always)]
    pub(crate) fn get(&self, index: usize) -> Option<Result<RawRecord<'_>, RDKafkaErrorCode>> {
        let (item, first_bound) = self.items.get(index)?;
        let raw = match &item.payload {
            Payload::None => Ok(RawRecord::empty(self.partition, item.offset)),
            Payload::Fetched(records, index) => records.get_unmerged(*index)?,
            Payload::InRun(run, index) => self.runs[*run].get_unmerged(*index)?,
            Payload::Buffered(record) => Ok(RawRecord::from_owned(record)),
            Payload::Packed(pack, index) => Ok(RawRecord::packed(pack, *index)),
        };
        Some(raw.map(|raw| raw.sequenced(item.input, Sequenced { item, bounds: &self.bounds[*first_bound..] })))
    }
}

impl<'a> Sequenced<'a> {
    pub(crate) fn item(self) -> &'a Item {
        self.item
    }

    /// The bounds of all inputs just before the item.
    pub(crate) fn bounds(self, inputs: usize) -> &'a [Bound] {
        &self.bounds[..inputs]
    }
}
