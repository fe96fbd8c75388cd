//! An input that is one partition of a shuffle: its records are separated by upstream task, and released in event-time
//! order.
//!
//! The topic itself is the buffer. The committed offset stays at the oldest unprocessed record, and the checkpoint
//! stores which later records are processed. To bound memory, the records of a channel that is far ahead are discarded
//! as they are read, and read again when they are needed.

use std::sync::Arc;
use std::time::{Duration, Instant};

use rdkafka::error::RDKafkaErrorCode;

use super::catch_up::{Settled, oldest};
use super::channel::{self, Channel, Progress, Queued, UpstreamTask};
use super::checkpoint::InputProgress;
use super::ends::{self, Ends, Snapshot};
use super::plan::{InputPlan, Writer};
use super::recency::Recency;
use super::report::{Cause, Holder, WaitReason};
use super::{UNBOUNDED, UNKNOWN};
use crate::engine::RawRecord;
use crate::engine::pack::PartlyProcessed;
use crate::engine::queue::RecordQueue;
use crate::engine::queue::merged::{Bound, Item, Kind, Payload};
use crate::engine::watermark::{self, Framing, TaskId};

const BATCH_SIZE: usize = 256;
/// How many batches are read before the task yields.
const MAX_READS: usize = 64;
/// How often a seek is retried if the partition returns a different record.
const MAX_SEEKS: u32 = 100;
/// A seek that returns no record within this time is repeated.
const SEEK_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Shuffled {
    pub(super) record_queue: RecordQueue,
    topic: &'static str,
    /// The index of this input in its task.
    input: usize,
    /// Whether this input feeds a lookup table and no clock. Settled records then overtake even an active channel.
    yields: bool,
    /// The first channel holds the records without a stamp.
    channels: Vec<Channel>,
    /// The packs that were partly processed before the task was restored.
    restored: PartlyProcessed,
    /// The buffered bytes of all channels, and their limit.
    bytes: usize,
    limit: usize,
    cursor: Cursor,
    /// Whether a snapshot has arrived, so that the upstream tasks are known.
    has_snapshot: bool,
    /// The latest event time of any channel.
    pub(super) newest: i64,
    pub(super) summary: Summary,
    /// Whether reading stopped although more may have arrived.
    pub(super) has_more: bool,
    /// Whether a channel needs items that have not arrived.
    pub(super) is_starved: bool,
    pub(super) errors: Vec<RDKafkaErrorCode>,
    pub(super) fault: Option<String>,
}

/// The read position in the partition.
#[derive(Debug, Default)]
struct Cursor {
    /// The offset of the last record that was read, and the highest offset so far.
    last: Option<i64>,
    furthest: Option<i64>,
    /// The offset at which the partition last reported its end.
    end: Option<i64>,
    /// The last offset that was returned for committing.
    committed: i64,
    /// The offset of the record that must come next after a seek, and the number of attempts.
    seeking: Option<(i64, u32)>,
    sought_at: Option<Instant>,
    /// The channel that is being read again.
    refilling: Option<usize>,
    has_gaps: bool,
}

/// A summary of all channels. In each array, index 0 includes the idle channels, and index 1 excludes them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Summary {
    pub(super) head: Option<Head>,
    /// The earliest event time that can still arrive in an empty channel.
    pub(super) awaited: [i64; 2],
    pub(super) bound: [Bound; 2],
    /// The idle channel whose reached snapshot is the oldest.
    oldest_idle: Option<usize>,
}

/// The next item.
#[derive(Clone, Copy, Debug)]
pub(super) struct Head {
    pub(super) time: i64,
    /// For a marker, this equals `first_offset`, because a marker looks up no row and need not wait for one.
    pub(super) offset: i64,
    /// The offset of the item that first advanced the channel to `time`.
    pub(super) first_offset: i64,
    channel: usize,
}

impl Head {
    /// Whether the item has no stamp. Its writer is then unknown, so it waits for no other channel.
    pub(super) fn is_unstamped(&self) -> bool {
        self.channel == 0
    }
}

impl Shuffled {
    pub(super) fn new(
        record_queue: RecordQueue,
        (input, plan): (usize, &InputPlan),
        restored: &InputProgress,
        limit: usize,
    ) -> Self {
        let mut new = Self {
            record_queue,
            topic: plan.schemas.topic,
            input,
            yields: plan.feeds_table && !plan.has_clock,
            channels: vec![Channel::new(Progress::new(TaskId::UNSTAMPED))],
            restored: restored.packs.clone(),
            bytes: 0,
            limit,
            cursor: Cursor { committed: restored.position, ..Cursor::default() },
            has_snapshot: false,
            newest: restored.time,
            summary: Summary { head: None, awaited: [UNKNOWN; 2], bound: [Bound::BLOCKED; 2], oldest_idle: None },
            has_more: false,
            is_starved: false,
            errors: Vec::new(),
            fault: None,
        };
        for progress in &restored.channels {
            let index = new.channel(progress.task);
            new.channels[index] = Channel::new(*progress);
        }
        new
    }

    fn channel(&mut self, task: TaskId) -> usize {
        self.channels.iter().position(|channel| channel.released.task == task).unwrap_or_else(|| {
            self.channels.push(Channel::new(Progress::new(task)));
            self.channels.len() - 1
        })
    }

    /// Updates the set of upstream tasks, and the end offsets of their inputs.
    pub(super) fn observe(&mut self, snapshot: &Snapshot, settled: &Arc<Settled>, writers: &[Writer], ends: &Ends) {
        if self.cursor.sought_at.is_some_and(|at| at.elapsed() > SEEK_TIMEOUT) {
            self.seek_again();
        }
        self.has_snapshot = true;
        for writer in writers {
            let is_summing = !snapshot.is_fixed && ends.declared.is_summing(writer);
            let upstream = UpstreamTask { topic: writer.topic(), is_summing };
            for (task, partition) in (0..ends::tasks(&snapshot.latest, writer)).zip(0..) {
                let index = self.channel(TaskId { writer: writer.id(), partition });
                self.channels[index].observe(upstream, settled, ends.final_position(&snapshot.latest, writer, task));
            }
        }
    }

    /// Reads while a channel needs items and records are available.
    pub(super) fn refill(&mut self) {
        self.has_more = false;
        for reads in 1.. {
            self.is_starved = self.needs_items();
            if !self.is_starved || !self.read() {
                break;
            }
            if reads == MAX_READS {
                self.has_more = true;
                break;
            }
        }
        self.summarize();
    }

    /// Whether a channel needs items. Seeks back to those items if they were discarded.
    fn needs_items(&mut self) -> bool {
        if self.cursor.seeking.is_some() || self.cursor.refilling.is_some() {
            return true;
        }
        let is_empty = self.channels.iter().all(|channel| channel.queue.is_empty());
        let needs = |channel: &Channel| channel.queue.is_empty() && (is_empty || !channel.is_caught_up());
        let needy = self.channels.iter().enumerate().filter(|(_, channel)| needs(channel));
        if let Some((gap, index)) = needy.filter_map(|(index, channel)| Some((channel.gap?, index))).min() {
            self.seek(gap, index);
            return true;
        }
        self.channels.iter().any(needs)
    }

    fn seek(&mut self, offset: i64, index: usize) {
        for channel in &mut self.channels {
            channel.gap = channel.gap.or(self.cursor.last);
        }
        (self.cursor.seeking, self.cursor.refilling, self.cursor.has_gaps) = (Some((offset, 0)), Some(index), true);
        self.seek_again();
    }

    /// Repeats the pending seek. A rebalance can lose a seek, so the seek stays pending until its record arrives.
    fn seek_again(&mut self) {
        let Some((offset, _)) = self.cursor.seeking else { return };
        self.cursor.sought_at = Some(Instant::now());
        if let Err(error) = self.record_queue.seek(offset) {
            tracing::debug!(topic = self.topic, offset, "cannot seek now: {error}");
        }
    }

    /// Reads one batch. Returns whether there was one.
    fn read(&mut self) -> bool {
        let records = self.record_queue.take(BATCH_SIZE);
        for index in 0..records.len() {
            match records.get(index) {
                Some(Ok(raw)) => self.receive(&raw),
                Some(Err(RDKafkaErrorCode::PartitionEOF)) => self.cursor.end = records.offset(index),
                Some(Err(code)) => self.errors.push(code),
                None => {}
            }
        }
        if let Some((offset, attempts)) = self.cursor.seeking.as_mut().filter(|_| records.len() > 0) {
            *attempts += 1;
            if *attempts == MAX_SEEKS {
                self.fault = Some(format!("offset {offset} of `{}` was deleted before it was processed", self.topic));
            }
            self.seek_again();
        }
        records.len() > 0
    }

    #[inline]
    fn receive(&mut self, raw: &RawRecord<'_>) {
        if !self.follow(raw.offset) {
            return;
        }
        let kind = match Framing::of(raw) {
            Framing::Unstamped => Kind::Shuffled(None),
            Framing::Stamped(stamp) => Kind::Shuffled(Some(stamp)),
            Framing::Marker(marker) => Kind::Marker(marker),
            Framing::Unknown => Kind::Skipped,
        };
        let index = channel::stamp(&kind).map_or(0, |stamp| self.channel(stamp.task));
        let (is_full, share) = (self.bytes > self.limit, self.limit / self.channels.len());
        let channel = &mut self.channels[index];
        channel.seen = channel.seen.max(raw.offset + 1);
        if channel.gap.is_some() || raw.offset < channel.received.next {
            return;
        }
        if is_full && channel.bytes > share {
            (channel.gap, self.cursor.has_gaps) = (Some(raw.offset), true);
            self.cursor.refilling.take_if(|refilling| *refilling == index);
            return;
        }
        if kind == Kind::Skipped {
            watermark::warn_unknown(self.topic, raw);
        }
        self.bytes += channel.push(raw, kind, &self.restored);
        self.newest = self.newest.max(channel.received.time);
    }

    /// Moves the cursor to a record. Returns whether the record continues what was read before.
    #[inline]
    fn follow(&mut self, offset: i64) -> bool {
        if self.cursor.seeking.is_some_and(|(wanted, _)| wanted != offset) {
            return false;
        }
        if offset < self.cursor.committed {
            tracing::warn!(
                topic = self.topic,
                offset,
                "offsets have gone back: the topic or its group offsets were reset"
            );
            self.cursor = Cursor::default();
            for channel in &mut self.channels {
                (channel.received.next, channel.seen, channel.gap) = (0, 0, None);
                channel.recency = Recency::after(0);
            }
        }
        let cursor = &mut self.cursor;
        if cursor.has_gaps {
            self.channels.iter_mut().for_each(|channel| channel.gap = channel.gap.filter(|gap| *gap != offset));
            cursor.has_gaps = self.channels.iter().any(|channel| channel.gap.is_some());
        }
        if Some(offset) >= cursor.furthest {
            (cursor.furthest, cursor.refilling) = (Some(offset), None);
        }
        (cursor.last, cursor.seeking) = (Some(offset), None);
        true
    }

    fn summarize(&mut self) {
        let unknown = if self.has_snapshot { UNBOUNDED } else { UNKNOWN };
        let (awaited, bound, mut earliest) = ([unknown; 2], [Bound::at(unknown); 2], i64::MAX);
        let mut summary = Summary { head: None, awaited, bound, oldest_idle: None };
        for (index, channel) in self.channels.iter().enumerate() {
            let (watermark, counts) = match channel.queue.front() {
                Some(first) => {
                    if summary.head.is_none_or(|head| !head.is_unstamped() && first.time < head.time) {
                        let has_advanced = first.time > channel.released.time;
                        let first_offset = if has_advanced { first.offset } else { channel.recency.advanced_at };
                        let offset = if first.kind.is_record() { first.offset } else { first_offset };
                        summary.head = Some(Head { time: first.time, offset, first_offset, channel: index });
                    }
                    (first.watermark, 2)
                }
                None if channel.upstream.is_none() && channel.is_caught_up() => continue,
                None => {
                    let idle = self.yields_in(channel);
                    let counts = if idle.is_some() { 1 } else { 2 };
                    for awaited in &mut summary.awaited[..counts] {
                        *awaited = channel.released.time.min(*awaited);
                    }
                    if let Some(settled) = idle {
                        summary.bound[1].hold = summary.bound[1].hold.min(channel.released.hold);
                        if settled.at < earliest {
                            (summary.oldest_idle, earliest) = (Some(index), settled.at);
                        }
                    }
                    (channel.released.watermark, counts)
                }
            };
            for bound in &mut summary.bound[..counts] {
                bound.active = bound.active.min(watermark);
            }
        }
        // Release nothing during a refill, because a release could trigger another seek before the refill is done.
        if self.cursor.refilling.is_some() {
            (summary.head, summary.awaited) = (None, [UNKNOWN; 2]);
        }
        self.summary = summary;
    }

    /// The snapshot whose settled records may overtake an empty channel.
    #[inline]
    fn yields_in<'c>(&self, channel: &'c Channel) -> Option<&'c Settled> {
        if self.yields {
            channel.catch_up.reached().filter(|_| channel.is_empty())
        } else {
            channel.idle_in(self.input)
        }
    }

    /// The snapshot whose settled records may overtake all idle channels; `None` if no channel is idle.
    #[inline]
    pub(super) fn idle_in(&self) -> Option<&Settled> {
        self.channels[self.summary.oldest_idle?].catch_up.reached()
    }

    pub(super) fn is_marker_next(&self) -> bool {
        let next = self.summary.head.and_then(|head| self.channels[head.channel].queue.front());
        next.is_some_and(|next| matches!(next.kind, Kind::Marker(_)))
    }

    /// Whether an item with this event time or a later one has been released.
    pub(super) fn has_released(&self, time: i64) -> bool {
        self.channels.iter().any(|channel| channel.released.time >= time)
    }

    /// Takes the next item.
    pub(super) fn pop(&mut self) -> Option<Item> {
        let input = self.input;
        let channel = &mut self.channels[self.summary.head?.channel];
        let queued = match channel.queue.front_mut()?.split_first() {
            Some(first) => first,
            None => {
                let last = channel.queue.pop_front()?;
                let size = last.size();
                (channel.bytes, self.bytes) = (channel.bytes - size, self.bytes - size);
                last
            }
        };
        channel.release(&queued);
        let (Queued { offset, time, kind, payload, .. }, is_empty) = (queued, channel.queue.is_empty());
        let resume = self.position().unwrap_or(offset + 1);
        self.cursor.committed = resume;
        if is_empty {
            self.refill()
        } else {
            self.summarize()
        }
        Some(Item { input, payload, kind, offset, time, resume })
    }

    /// An item without a record, at the current position.
    pub(super) fn end(&mut self) -> Option<Item> {
        let offset = self.position()?;
        self.cursor.committed = offset;
        Some(Item { input: self.input, payload: Payload::None, kind: Kind::End, offset, time: UNKNOWN, resume: offset })
    }

    /// Whether the partition has a backlog, estimated from the size of the next pack.
    pub(super) fn is_behind(&self) -> bool {
        let records = |channel: &Channel| match &channel.queue.front()?.payload {
            Payload::Packed(pack, _) => Some(pack.records.count()),
            _ => None,
        };
        self.record_queue.is_behind_in_packs(self.channels.iter().find_map(records).unwrap_or(1))
    }

    /// The offset of the oldest record that has not been released.
    pub(super) fn position(&self) -> Option<i64> {
        let first = |channel: &Channel| channel.queue.front().map(|first| first.offset).or(channel.gap);
        // A later seek can return to the last record that was read, so that record must not be deleted from the topic.
        let cursor = if self.cursor.has_gaps { self.cursor.last } else { self.read_up_to() };
        self.channels.iter().filter_map(first).chain(cursor).min()
    }

    /// The offset after everything that was read.
    pub(super) fn read_up_to(&self) -> Option<i64> {
        let is_at_front = self.cursor.last == self.cursor.furthest;
        self.cursor.last.map(|last| last + 1).max(self.cursor.end.filter(|_| is_at_front))
    }

    /// Whether every upstream task has processed all its input, and all their output is released.
    pub(super) fn is_drained(&self) -> bool {
        self.has_snapshot && self.channels.iter().all(|channel| channel.is_idle(self.input))
    }

    /// The offset after the last item that a new source record caused.
    pub(super) fn active_until(&self) -> i64 {
        self.channels.iter().map(|channel| channel.recency.active_until).max().unwrap_or_default()
    }

    /// The newest snapshot that every upstream task has caught up with.
    pub(super) fn reached(&self) -> Option<&Settled> {
        let channels = self.channels.iter().filter(|channel| channel.upstream.is_some());
        oldest(channels.map(|channel| channel.catch_up.reached()))
    }

    /// The upstream task that an item of this time waits for. Prefers one with unread input, which can block forever.
    pub(super) fn awaited(&self, time: i64) -> Option<Cause> {
        let behind = self.channels.iter().filter(|channel| channel.queue.is_empty() && channel.released.time <= time);
        let channel = behind
            .filter(|channel| channel.upstream.is_some())
            .min_by_key(|channel| (channel.is_caught_up(), self.yields_in(channel).is_some(), channel.released.time))?;
        let reason = if channel.is_caught_up() { WaitReason::ProducerDelay } else { WaitReason::UnreadInput };
        Some(Cause { topic: channel.upstream?.topic, partition: channel.released.task.partition, reason })
    }

    /// The idle upstream task whose pending results hold back the watermark, with the `hold` of its last marker.
    pub(super) fn pending_results(&self) -> Option<(Cause, i64)> {
        let idle = self.channels.iter().filter(|channel| channel.is_idle(self.input));
        let channel = idle.filter(|channel| channel.released.hold < self.newest).min_by_key(|it| it.released.hold)?;
        let (topic, partition) = (channel.upstream?.topic, channel.released.task.partition);
        Some((Cause { topic, partition, reason: WaitReason::PendingResults }, channel.released.hold))
    }

    /// The upstream task that limits the watermark, if any does.
    pub(super) fn holder(&self) -> Option<Holder> {
        let holder = |channel: &Channel| {
            let (topic, Progress { task, watermark, hold, .. }) = (channel.upstream?.topic, channel.released);
            let watermark = match channel.queue.front() {
                Some(first) => first.watermark,
                None if channel.is_idle(self.input) => Some(hold).filter(|hold| *hold < self.newest)?,
                None => watermark,
            };
            Some(Holder { watermark, topic, partition: task.partition })
        };
        self.channels.iter().filter_map(holder).min()
    }
}
