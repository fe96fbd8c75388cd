//! The records of one upstream task in one partition of a shuffle.

use std::collections::VecDeque;

use super::{UNBOUNDED, UNKNOWN};
use crate::engine::queue::merged::Kind;
use crate::engine::watermark::{Marker, Stamp, TaskId};
use crate::record::owned::OwnedRecord;

/// For how long a channel stays active after its input last moved, in milliseconds, if the other channels run ahead of it faster
/// than real time. That is a bulk load, whose producer can pause on one partition for a while.
const BULK_LOAD_PAUSE: i64 = 5000;
/// By how much event time may outrun real time without being taken for a bulk load, in milliseconds.
const BULK_LOAD_LEAD: i64 = 1000;

/// How far a channel is processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Progress {
    pub(super) task: TaskId,
    /// The offset after its last item.
    pub(super) next: i64,
    pub(super) time: i64,
    pub(super) watermark: i64,
    pub(super) hold: i64,
    pub(super) position: i64,
}

impl Progress {
    pub(super) fn new(task: TaskId) -> Self {
        Self { task, next: 0, time: UNKNOWN, watermark: UNKNOWN, hold: UNBOUNDED, position: 0 }
    }

    /// Moves past an item. A restarted upstream task begins without event time, so neither time ever goes back.
    #[inline]
    pub(super) fn pass(&mut self, offset: i64, kind: &Kind) {
        self.next = offset + 1;
        if let Some(stamp) = stamp(kind) {
            (self.time, self.watermark) = (self.time.max(stamp.time), self.watermark.max(stamp.watermark));
        }
        if let Kind::Marker(marker) = kind {
            (self.hold, self.position) = (marker.hold, marker.position);
        }
    }
}

/// The stamp of an item of a shuffle.
#[inline]
pub(super) fn stamp(kind: &Kind) -> Option<&Stamp> {
    match kind {
        Kind::Shuffled(Some(stamp)) | Kind::Marker(Marker { stamp, .. }) => Some(stamp),
        _ => None,
    }
}

/// An item that waits for its turn.
#[derive(Debug)]
pub(super) struct Queued {
    pub(super) offset: i64,
    pub(super) time: i64,
    pub(super) watermark: i64,
    pub(super) kind: Kind,
    pub(super) record: Option<Box<OwnedRecord>>,
}

impl Queued {
    /// The memory that it takes, roughly.
    pub(super) fn size(&self) -> usize {
        let length = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
        let record = self.record.as_deref().map_or(0, |record| {
            let headers: usize = record.headers.iter().map(|(name, value)| name.len() + length(value)).sum();
            size_of::<OwnedRecord>() + length(&record.key) + length(&record.value) + headers
        });
        size_of::<Self>() + record
    }
}

#[derive(Debug)]
pub(super) struct Channel {
    /// Up to the last item that left the queue.
    pub(super) released: Progress,
    /// Up to the last item that entered it.
    pub(super) received: Progress,
    /// The offset after its furthest item that was read, even if that was dropped.
    pub(super) seen: i64,
    pub(super) queue: VecDeque<Queued>,
    pub(super) bytes: usize,
    /// The offset of a record from which on its items were not received: the partition has to be read again from there.
    pub(super) gap: Option<i64>,
    /// None for a task that the flow does not have, which nothing waits for.
    pub(super) upstream: Option<UpstreamTask>,
}

/// What the end offsets say about an upstream task.
#[derive(Clone, Copy, Debug)]
pub(super) struct UpstreamTask {
    /// The topic that it reads.
    pub(super) topic: &'static str,
    /// The position at which it has processed all its input.
    pub(super) end: Option<i64>,
    /// Whether that end has stood still for a while.
    pub(super) is_quiet: bool,
    /// When it was last seen to move.
    pub(super) moved_at: Option<i64>,
}

impl Channel {
    pub(super) fn new(progress: Progress) -> Self {
        let queue = VecDeque::new();
        Self { released: progress, received: progress, seen: 0, queue, bytes: 0, gap: None, upstream: None }
    }

    /// Whether its task has processed all its input, and all that it wrote has left the queue.
    #[inline]
    pub(super) fn is_caught_up(&self) -> bool {
        self.queue.is_empty()
            && self.seen <= self.received.next
            && self.upstream.is_none_or(|upstream| upstream.end == Some(self.released.position))
    }

    /// Whether other channels may go ahead of it. While their input is moving, `load` has the time of the snapshot and their latest
    /// event time.
    #[inline]
    pub(super) fn is_idle(&self, load: Option<(i64, i64)>) -> bool {
        let Some(upstream) = self.upstream else { return self.is_caught_up() };
        let is_outrun = load.zip(upstream.moved_at).is_some_and(|((now, newest), moved_at)| {
            let (pause, lead) = (now - moved_at, newest.saturating_sub(self.released.time));
            pause < BULK_LOAD_PAUSE && lead > pause + BULK_LOAD_LEAD
        });
        self.is_caught_up() && upstream.is_quiet && !is_outrun
    }
}
