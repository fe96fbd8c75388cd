//! The records of one upstream task in one partition of a shuffle.

use std::collections::VecDeque;
use std::sync::Arc;

use super::catch_up::{CatchUp, Settled};
use super::recency::Recency;
use super::{UNBOUNDED, UNKNOWN};
use crate::engine::RawRecord;
use crate::engine::pack::{ConsumedPack, PartlyProcessed};
use crate::engine::queue::merged::{Kind, Payload};
use crate::engine::watermark::{Marker, STAMP, Stamp, TaskId, complete_position};
use crate::record::owned::OwnedRecord;

/// The processing progress of a channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Progress {
    pub(super) task: TaskId,
    /// The offset after the channel's last item, or that of a pack with more records.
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

    /// Moves past an item. `time` and `watermark` never decrease, although a restarted upstream task reports none.
    #[inline]
    pub(super) fn advance(&mut self, next: i64, kind: &Kind) {
        self.next = next;
        if let Some(stamp) = stamp(kind) {
            (self.time, self.watermark) = (self.time.max(stamp.time), self.watermark.max(stamp.watermark));
        }
        if let Kind::Marker(marker) = kind {
            (self.hold, self.position) = (marker.hold, marker.position);
        }
    }
}

#[inline]
pub(super) fn stamp(kind: &Kind) -> Option<&Stamp> {
    match kind {
        Kind::Shuffled(Some(stamp)) | Kind::Marker(Marker { stamp, .. }) => Some(stamp),
        _ => None,
    }
}

/// An item that waits to be released. For a pack, this is its next record.
#[derive(Debug)]
pub(super) struct Queued {
    pub(super) offset: i64,
    pub(super) time: i64,
    pub(super) watermark: i64,
    pub(super) kind: Kind,
    /// The complete position of a marker, or `UNKNOWN`.
    pub(super) complete: i64,
    pub(super) payload: Payload,
}

impl Queued {
    /// The record at an index of a pack. `before` has the event time and the watermark of the channel before it.
    #[inline]
    pub(super) fn packed(pack: Arc<ConsumedPack>, index: usize, before: (i64, i64)) -> Self {
        let stamp = pack.stamp(index);
        let (time, watermark) = match stamp {
            Some(stamp) => (before.0.max(stamp.time), before.1.max(stamp.watermark)),
            None => (pack.records.record(index).timestamp, before.1),
        };
        let (offset, kind) = (pack.offset, Kind::Shuffled(stamp));
        Self { offset, time, watermark, kind, complete: UNKNOWN, payload: Payload::Packed(pack, index) }
    }

    /// Takes the item if more records of its pack follow, and continues with those.
    #[inline]
    pub(super) fn split_first(&mut self) -> Option<Self> {
        let Payload::Packed(pack, index) = &self.payload else { return None };
        let before = (self.time, self.watermark);
        let next = pack.continues_after(*index).then(|| Self::packed(Arc::clone(pack), index + 1, before))?;
        Some(std::mem::replace(self, next))
    }

    /// The approximate size in memory, in bytes.
    pub(super) fn size(&self) -> usize {
        let length = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
        let payload = match &self.payload {
            Payload::Buffered(record) => {
                let headers: usize = record.headers.iter().map(|(name, value)| name.len() + length(value)).sum();
                size_of::<OwnedRecord>() + length(&record.key) + length(&record.value) + headers
            }
            Payload::Packed(pack, _) => size_of::<ConsumedPack>() + pack.records.size(),
            Payload::None | Payload::Fetched(..) | Payload::InRun(..) => 0,
        };
        size_of::<Self>() + payload
    }
}

#[derive(Debug)]
pub(super) struct Channel {
    /// The progress up to the last item that left the queue.
    pub(super) released: Progress,
    /// The progress up to the last item that entered the queue.
    pub(super) received: Progress,
    /// The offset after the last item that was read for this channel, even if that item was not queued.
    pub(super) seen: i64,
    pub(super) queue: VecDeque<Queued>,
    pub(super) bytes: usize,
    /// The offset from which items were discarded instead of queued. The partition must be read again from there.
    pub(super) gap: Option<i64>,
    /// `None` for a task that is not part of the flow. Nothing waits for such a task.
    pub(super) upstream: Option<UpstreamTask>,
    /// The latest complete position of the upstream task, or `UNKNOWN`. Used only if its position is a sum.
    complete: i64,
    /// The released position when the last snapshot was observed.
    observed: Option<i64>,
    pub(super) catch_up: CatchUp,
    pub(super) recency: Recency,
}

/// The task that writes a channel.
#[derive(Clone, Copy, Debug)]
pub(super) struct UpstreamTask {
    pub(super) topic: &'static str,
    /// Whether its position is a sum of offsets of partitions that can still grow.
    pub(super) is_summing: bool,
}

impl Channel {
    pub(super) fn new(progress: Progress) -> Self {
        Self {
            released: progress,
            received: progress,
            seen: 0,
            queue: VecDeque::new(),
            bytes: 0,
            gap: None,
            upstream: None,
            complete: UNKNOWN,
            observed: None,
            catch_up: CatchUp::default(),
            recency: Recency::after(progress.next),
        }
    }

    /// Registers a new snapshot. `end` is the position of the upstream task once it has processed that snapshot.
    pub(super) fn observe(&mut self, upstream: UpstreamTask, settled: &Arc<Settled>, end: Option<i64>) {
        self.upstream = Some(upstream);
        // The position predates this snapshot, so none of its offsets exceeds the end offset of its partition. If the
        // sums are equal, the task has therefore reached every end offset.
        let before = self.observed.replace(self.released.position);
        self.complete = end.filter(|_| before == end).unwrap_or(self.complete);
        self.catch_up.observe(settled, end);
        self.note_progress();
    }

    /// Queues a Kafka record. `restored` tells which records of a pack are already processed. Returns its size.
    #[inline]
    pub(super) fn push(&mut self, raw: &RawRecord<'_>, kind: Kind, restored: &PartlyProcessed) -> usize {
        // A pack without an intact record is queued like a record, so that it fails in its turn.
        let queued = if let Some(Ok(pack)) = ConsumedPack::read(raw) {
            let (first, before) = (restored.first_unprocessed(&pack), (self.received.time, self.received.watermark));
            for index in first..pack.records.count() {
                self.received.advance(raw.offset + 1, &Kind::Shuffled(pack.stamp(index)));
            }
            Queued::packed(pack, first, before)
        } else {
            self.received.advance(raw.offset + 1, &kind);
            let Progress { time, watermark, .. } = self.received;
            let time = if kind == Kind::Shuffled(None) { raw.timestamp.unwrap_or(UNKNOWN) } else { time };
            let (payload, complete) = if kind.is_record() {
                (Payload::Buffered(Box::new(raw.to_owned_record(STAMP))), UNKNOWN)
            } else {
                (Payload::None, complete_position(raw))
            };
            Queued { offset: raw.offset, time, watermark, kind, complete, payload }
        };
        let size = queued.size();
        self.bytes += size;
        self.queue.push_back(queued);
        size
    }

    /// Moves past the item that has left the queue.
    #[inline]
    pub(super) fn release(&mut self, queued: &Queued) {
        let (&Queued { offset, complete, .. }, kind, before) = (queued, &queued.kind, self.released.time);
        self.released.advance(offset + i64::from(!queued.payload.continues_pack()), kind);
        let has_advanced = self.released.time > before;
        if has_advanced || matches!(kind, Kind::Marker(Marker { is_repeat: false, .. })) {
            self.recency.advance(offset, has_advanced);
        }
        if let Kind::Marker(_) = kind {
            self.complete = complete;
            self.note_progress();
        }
    }

    /// Compares the position of the upstream task with the snapshots.
    fn note_progress(&mut self) {
        if let Some(upstream) = self.upstream {
            self.catch_up.advance(if upstream.is_summing { self.complete } else { self.released.position });
        }
    }

    /// Whether every item that was read for this channel has been released.
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty() && self.seen <= self.received.next
    }

    /// Whether the upstream task has processed all its input, and all its output has been released.
    #[inline]
    pub(super) fn is_caught_up(&self) -> bool {
        self.is_empty() && (self.upstream.is_none() || self.catch_up.end() == Some(self.released.position))
    }

    /// The snapshot that the channel has caught up with, if by then the channel had received no new record for
    /// `max_producer_delay`. `input` is the index of its topic.
    #[inline]
    pub(super) fn idle_in(&self, input: usize) -> Option<&Settled> {
        self.catch_up.reached().filter(|settled| self.is_empty() && settled.covers(input, self.recency.active_until))
    }

    /// Whether the channel is idle as of the latest snapshot.
    pub(super) fn is_idle(&self, input: usize) -> bool {
        self.is_caught_up() && (self.upstream.is_none() || self.idle_in(input).is_some())
    }
}
