//! Records and control items in the order in which a task processes them.

use std::sync::Arc;

use rdkafka::error::RDKafkaErrorCode;

use super::wire::{Marker, Stamp};
use super::{UNBOUNDED, UNKNOWN};
use crate::group::supply::Records;
use crate::group::{Given, Raw};

/// The output of a [`Sequencer`](super::sequencer::Sequencer).
#[derive(Debug, Default)]
pub(crate) struct Batch {
    pub(super) items: Vec<Item>,
    /// For each item, one for each input; empty if the task does not track event time.
    pub(super) bounds: Vec<Bound>,
    pub(super) partition: i32,
}

/// A record, or something else that happened in an input.
#[derive(Debug)]
pub(crate) struct Item {
    pub(super) input: usize,
    pub(super) payload: Payload,
    pub(crate) kind: Kind,
    pub(super) offset: i64,
    /// The event time by which it was merged.
    pub(super) time: i64,
    /// The offset that may be committed once it is processed. For a shuffle, that of the oldest record that is still buffered.
    pub(crate) resume: i64,
}

#[derive(Debug)]
pub(super) enum Payload {
    None,
    /// A position in what was fetched.
    Fetched(Arc<Records>, usize),
    Buffered(Box<Given>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A record of a direct input.
    Direct,
    /// A record of a shuffle.
    Shuffled(Option<Stamp>),
    Marker(Marker),
    /// A control record of a shuffle that is skipped.
    Skipped,
    /// The end of a direct input.
    End,
    /// A record whose schema has to be fetched before its event time is known. It comes again after that.
    Probe,
}

/// How far one input lets watermarks advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Bound {
    /// The minimum watermark of its partitions or channels that are not idle.
    pub(super) active: i64,
    /// The minimum hold of its idle channels.
    pub(super) hold: i64,
}

impl Bound {
    pub(super) const NONE: Self = Self { active: UNBOUNDED, hold: UNBOUNDED };
    pub(super) const BLOCKED: Self = Self::at(UNKNOWN);

    pub(super) const fn at(active: i64) -> Self {
        Self { active, hold: UNBOUNDED }
    }
}

/// The place of a record in its batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sequenced<'a> {
    batch: &'a Batch,
    index: usize,
}

impl Kind {
    /// Whether the stages of the flow see it.
    pub(crate) fn is_record(&self) -> bool {
        matches!(self, Self::Direct | Self::Shuffled(_))
    }

    /// Whether it comes from a shuffle, whose offsets are not processed in order.
    pub(crate) fn is_reordered(&self) -> bool {
        matches!(self, Self::Shuffled(_) | Self::Marker(_) | Self::Skipped)
    }
}

impl Batch {
    pub(crate) fn len(&self) -> usize {
        self.items.len()
    }

    pub(crate) fn input(&self, index: usize) -> usize {
        self.items.get(index).map_or(0, |item| item.input)
    }

    /// Whether anything in it shows that the input has moved.
    pub(crate) fn has_news(&self) -> bool {
        self.items.iter().any(|item| !matches!(item.kind, Kind::Marker(Marker { is_repeat: true, .. })))
    }

    #[inline]
    pub(crate) fn get(&self, index: usize) -> Option<Result<Raw<'_>, RDKafkaErrorCode>> {
        let item = self.items.get(index)?;
        let raw = match &item.payload {
            Payload::None => Ok(Raw::empty(self.partition, item.offset)),
            Payload::Fetched(records, index) => records.get(*index)?,
            Payload::Buffered(record) => Ok(Raw::given(record)),
        };
        Some(raw.map(|raw| raw.sequenced(item.input, Sequenced { batch: self, index })))
    }
}

impl<'a> Sequenced<'a> {
    pub(crate) fn item(self) -> &'a Item {
        &self.batch.items[self.index]
    }

    /// The bounds of all inputs just before the item.
    pub(super) fn bounds(self, inputs: usize) -> &'a [Bound] {
        &self.batch.bounds[self.index * inputs..][..inputs]
    }
}
