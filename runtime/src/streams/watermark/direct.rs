//! An input that is one partition, processed in offset order: a source topic, or an internal topic without watermarks.

use std::collections::VecDeque;
use std::sync::Arc;

use rdkafka::error::RDKafkaErrorCode;

use super::UNKNOWN;
use super::catch_up::{CatchUp, Settled};
use super::plan::InputPlan;
use super::recency::Recency;
use super::skew::SkewGuard;
use crate::engine::queue::merged::{Item, Kind, MergedBatch, Payload};
use crate::engine::queue::{RecordQueue, Records};
use crate::engine::{Failure, RawRecord};
use crate::record::time::EventTimeLimit;

const BATCH_SIZE: usize = 256;
/// The maximum number of consecutive records in `Direct::deferred`.
const MAX_DEFERRED: usize = 1 << 16;

#[derive(Debug)]
pub(super) struct Direct {
    pub(super) record_queue: RecordQueue,
    /// The index of this input in its task.
    input: usize,
    records: Arc<Records>,
    index: usize,
    /// The records before `head` whose time is only an upper bound, which can be much later than the surrounding event
    /// times. Each takes effect no later than the next record, unless that record is out of order. Deferred are the
    /// tombstones of a table with a `time` expression, which have only a Kafka timestamp, and the first records of a
    /// stream of lookups if they are ahead of the wall clock.
    deferred: VecDeque<(Head, Payload)>,
    has_overflowed: bool,
    head: Option<Head>,
    /// Whether a probe, which fetches an unknown schema, has been released for the next record.
    is_probed: bool,
    /// Whether the partition has reported its end, and has had no record since.
    pub(super) is_at_end: bool,
    /// The offset after the last item.
    position: Option<i64>,
    /// The offset at which the partition last reported its end.
    end: Option<i64>,
    /// `latest` is the latest event time of all items, and `latest_row` that of the items that were not deferred.
    pub(super) latest: i64,
    latest_row: i64,
    /// The latest cut of a savepoint that was announced downstream.
    pub(super) announced: i64,
    pub(super) recency: Recency,
    /// The snapshots that were reached: `catch_up` by the read position, and `processed` by the released position.
    pub(super) catch_up: CatchUp,
    pub(super) processed: CatchUp,
    settled: Option<Arc<Settled>>,
    horizon: EventTimeLimit,
    skew: SkewGuard,
}

/// The next item.
#[derive(Clone, Copy, Debug)]
pub(super) struct Head {
    /// `UNKNOWN` for an item that is released at once and advances no watermark.
    pub(super) time: i64,
    pub(super) offset: i64,
    kind: HeadKind,
}

/// The [kinds](Kind) of items that a direct input has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HeadKind {
    Direct,
    End,
    Probe,
}

/// Where a run of records ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct RunLimits {
    /// The latest event time, and the offset after the last record.
    pub(super) time: i64,
    pub(super) end: i64,
    /// The number of items at which the batch is full.
    pub(super) items: usize,
}

impl Direct {
    pub(super) fn new(record_queue: RecordQueue, input: usize, horizon: EventTimeLimit, skew: SkewGuard) -> Self {
        Self {
            record_queue,
            input,
            records: Arc::new(Records::none()),
            index: 0,
            deferred: VecDeque::new(),
            has_overflowed: false,
            head: None,
            is_probed: false,
            is_at_end: false,
            position: None,
            end: None,
            latest: UNKNOWN,
            latest_row: UNKNOWN,
            announced: UNKNOWN,
            recency: Recency::after(0),
            catch_up: CatchUp::default(),
            processed: CatchUp::default(),
            settled: None,
            horizon,
            skew,
        }
    }

    /// Registers a new snapshot. `end` is the end offset of the partition.
    pub(super) fn observe(&mut self, settled: &Arc<Settled>, end: Option<i64>) {
        self.catch_up.observe(settled, end);
        self.processed.observe(settled, end);
        if let Some((position, end)) = self.position.zip(end) {
            self.processed.advance(position.min(end));
        }
        self.settled = Some(Arc::clone(settled));
    }

    /// The next item, if its time is known.
    #[inline]
    pub(super) fn head(&self) -> Option<Head> {
        let Some((first, _)) = self.deferred.front() else { return self.head };
        match self.head {
            // A probe or an error has to be handled before the next time is known.
            Some(head) if head.kind == HeadKind::Probe || head.offset < 0 => Some(head),
            Some(next) => Some(Head { time: first.time.min(next.time.max(self.latest_row)), ..*first }),
            None => (!self.needs_records() || self.is_last(first)).then_some(*first),
        }
    }

    /// Whether no later record has arrived that could determine the time of a deferred record. A lookup waits
    /// `max_producer_delay` for one, because a busy partition never reports its end.
    fn is_last(&self, deferred: &Head) -> bool {
        if self.skew.needs_time && self.settled.as_ref().is_some_and(|settled| !settled.is_fixed) {
            self.catch_up.reached().is_some_and(|settled| settled.covers(self.input, deferred.offset + 1))
        } else {
            self.is_at_end
        }
    }

    /// The time of the next item. While the input [needs records](Self::needs_records), a later record can lower it.
    #[inline]
    pub(super) fn next_time(&self) -> Option<i64> {
        self.head().or_else(|| self.deferred.front().map(|(first, _)| *first)).map(|head| head.time)
    }

    /// Whether more records must be read to determine the next item.
    #[inline]
    pub(super) fn needs_records(&self) -> bool {
        self.head.is_none() && self.deferred.len() < MAX_DEFERRED
    }

    /// The offset of the record that first advanced the partition to the event time of `head`.
    #[inline]
    pub(super) fn first_offset(&self, head: Head) -> i64 {
        if head.time > self.latest { head.offset } else { self.recency.advanced_at }
    }

    /// The snapshot that the input has caught up with, if by then it had received no record for `max_producer_delay`.
    #[inline]
    pub(super) fn idle_in(&self) -> Option<&Settled> {
        self.catch_up.reached().filter(|settled| settled.covers(self.input, self.recency.active_until))
    }

    #[inline]
    pub(super) fn has_deferred(&self) -> bool {
        !self.deferred.is_empty()
    }

    /// Finds the next item, if one has arrived.
    pub(super) fn refill(&mut self, plan: &InputPlan) {
        while self.needs_records() {
            if self.index >= self.records.len() {
                (self.records, self.index) = (Arc::new(self.record_queue.take(BATCH_SIZE)), 0);
            }
            match self.records.get(self.index) {
                Some(Ok(raw)) => {
                    let (offset, found) = (raw.offset, plan.event_time(&raw));
                    let is_tombstone = raw.value.is_none() && plan.extractor.is_some();
                    if raw.in_pack().is_none_or(|(_, index)| index == 0) {
                        self.note_offset(offset);
                    }
                    self.receive(offset, found, is_tombstone);
                }
                Some(Err(RDKafkaErrorCode::PartitionEOF)) => {
                    let end = self.records.offset(self.index);
                    self.index += 1;
                    self.reach_end(end, plan);
                }
                // Release the error as an item, so that the worker reports it.
                Some(Err(_)) => self.head = Some(Head { time: UNKNOWN, offset: -1, kind: HeadKind::Direct }),
                None => {
                    match self.record_queue.stored_end() {
                        Some(end) => self.reach_end(end, plan),
                        None => self.is_at_end &= self.record_queue.is_fetched(),
                    }
                    return self.note_progress();
                }
            }
        }
    }

    #[inline]
    fn receive(&mut self, offset: i64, found: Result<Option<i64>, Failure>, is_tombstone: bool) {
        self.is_at_end = false;
        if matches!(found, Err(Failure::UnknownSchema { .. })) && !self.is_probed {
            self.head = Some(Head { time: UNKNOWN, offset, kind: HeadKind::Probe });
            return;
        }
        self.is_probed = false;
        let time = self.admit(offset, found.ok().flatten());
        // A record without a time must not overtake the deferred records.
        let bound = match time {
            UNKNOWN => self.deferred.back().map(|(last, _)| last.time),
            _ => (is_tombstone || self.skew.needs_time).then_some(time),
        };
        let head = Head { time: bound.unwrap_or(time), offset, kind: HeadKind::Direct };
        if bound.is_some() {
            self.deferred.push_back((head, Payload::Fetched(Arc::clone(&self.records), self.index)));
            self.index += 1;
            if is_tombstone && !self.needs_records() && !std::mem::replace(&mut self.has_overflowed, true) {
                tracing::warn!(
                    offset,
                    "a table has {MAX_DEFERRED} consecutive tombstones, so the first take effect at their Kafka timestamps, and \
                     lookups before that time do not find the rows after them"
                );
            }
        } else {
            self.head = Some(head);
        }
    }

    /// The time to which a record with this event time advances the partition.
    #[inline]
    fn admit(&mut self, offset: i64, time: Option<i64>) -> i64 {
        // A time far in the future would hold back the rest of the partition, or close every window.
        let time = time.filter(|time| self.horizon.allows(*time));
        let written_by = self.settled.as_ref().and_then(|settled| settled.written_by(self.input, offset));
        time.map_or(UNKNOWN, |time| self.skew.admit(time, written_by))
    }

    /// Resets the offsets if the log has been truncated, because no snapshot would reach the old offsets.
    #[inline]
    fn note_offset(&mut self, offset: i64) {
        if offset < self.recency.active_until {
            (self.recency, self.latest, self.end, self.position) = (Recency::after(0), UNKNOWN, None, None);
        }
    }

    /// Handles the end of the partition. Only the end proves that all offsets are processed, because transaction
    /// markers and deleted records have offsets too.
    fn reach_end(&mut self, end: Option<i64>, plan: &InputPlan) {
        end.into_iter().for_each(|end| self.note_offset(end));
        (self.is_at_end, self.end) = (true, end);
        let end = end.filter(|end| plan.is_reported && self.deferred.is_empty() && self.position != Some(*end));
        self.head = end.map(|offset| Head { time: UNKNOWN, offset, kind: HeadKind::End });
    }

    /// Compares the read position with the snapshots. The client reports the end of a partition only once, and a
    /// pending fetch looks the same as a failing one. So only snapshots prove that no record is missing.
    fn note_progress(&mut self) {
        let buffered = self.deferred.back().map(|(last, _)| last.offset + 1);
        // The queue of a test has no offset for its end.
        let read = if self.is_at_end { self.end.or(Some(i64::MAX)) } else { self.end };
        if let Some((read, end)) = read.max(self.position).max(buffered).zip(self.catch_up.end()) {
            self.catch_up.advance(read.min(end));
        }
    }

    /// Takes the next item.
    #[inline]
    pub(super) fn pop(&mut self, plan: &InputPlan) -> Option<Item> {
        let Head { time, offset, kind } = self.head()?;
        let mut resume = offset + i64::from(kind == HeadKind::Direct);
        let payload = if let Some((_, payload)) = self.deferred.pop_front_if(|(first, _)| first.offset == offset) {
            payload
        } else {
            // A probe overtakes the deferred records, so the committed offset must stay before them.
            resume = self.deferred.front().map_or(resume, |(first, _)| resume.min(first.offset));
            let payload = match kind {
                HeadKind::End => Payload::None,
                _ => Payload::Fetched(Arc::clone(&self.records), self.index),
            };
            (self.head, self.is_probed, self.latest_row) = (None, kind == HeadKind::Probe, self.latest_row.max(time));
            self.index += usize::from(kind == HeadKind::Direct);
            payload
        };
        if payload.continues_pack() {
            resume = resume.min(offset);
        }
        if offset >= 0 {
            self.position = Some(resume);
        }
        if time != UNKNOWN {
            self.recency.advance(offset, time > self.latest);
            self.latest = self.latest.max(time);
        }
        if self.is_at_end && self.head.is_none() && kind == HeadKind::Direct && offset >= 0 {
            self.reach_end(self.end, plan);
        }
        let kind = match kind {
            HeadKind::Direct => Kind::Direct,
            HeadKind::End => Kind::End,
            HeadKind::Probe => Kind::Probe,
        };
        Some(Item { input: self.input, payload, kind, offset, time, resume })
    }

    /// Takes the next records that have an event time and are within the limits, and finds the item after them. Returns
    /// whether there were any. No record may be deferred.
    pub(super) fn pop_run(&mut self, plan: &InputPlan, limits: RunLimits, to: (&mut MergedBatch, usize)) -> bool {
        let ((batch, first_bound), records) = (to, Arc::clone(&self.records));
        let (run, before) = (batch.runs.len(), batch.len());
        while let Some(Head { time, offset, kind: HeadKind::Direct }) = self.head
            && (time != UNKNOWN && time <= limits.time && offset < limits.end && batch.len() < limits.items)
        {
            let (resume, payload) =
                (offset + i64::from(!records.continues_pack(self.index)), Payload::InRun(run, self.index));
            batch
                .items
                .push((Item { input: self.input, payload, kind: Kind::Direct, offset, time, resume }, first_bound));
            self.recency.advance(offset, time > self.latest);
            (self.latest, self.latest_row) = (self.latest.max(time), self.latest_row.max(time));
            (self.position, self.head, self.index) = (Some(resume), None, self.index + 1);
            // Most records are next at once, and at their timestamps.
            if plan.extractor.is_none()
                && !self.skew.needs_time
                && let Some(Ok(RawRecord { offset, timestamp: Some(timestamp), .. })) = records.get(self.index)
                && offset >= self.recency.active_until
            {
                self.head = Some(Head { time: self.admit(offset, Some(timestamp)), offset, kind: HeadKind::Direct });
                continue;
            }
            self.refill(plan);
            if self.has_deferred() || !Arc::ptr_eq(&records, &self.records) {
                break;
            }
        }
        batch.runs.extend((batch.len() > before).then_some(records));
        batch.len() > before
    }

    /// Whether an item of this event time would advance the partition.
    pub(super) fn is_behind(&self, time: i64) -> bool {
        time > self.latest
    }

    /// An item that advances an idle partition to the event time of its peers.
    pub(super) fn follow(&mut self, time: i64) -> Option<Item> {
        let offset = self.position()?;
        self.latest = self.latest.max(time);
        Some(Item { input: self.input, payload: Payload::None, kind: Kind::End, offset, time, resume: offset })
    }

    /// An item that advances the partition to `time`, which its next record has reached, without that record.
    pub(super) fn announce(&mut self, time: i64) -> Option<Item> {
        self.announced = time;
        let offset = self.head()?.offset;
        self.position = Some(offset);
        Some(Item { input: self.input, payload: Payload::None, kind: Kind::End, offset, time, resume: offset })
    }

    /// The offset that may be committed once all released items are processed.
    pub(super) fn position(&self) -> Option<i64> {
        self.position.or(self.deferred.front().map(|(first, _)| first.offset)).or(self.end)
    }
}
