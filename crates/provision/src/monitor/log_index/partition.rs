//! What is known about the log of one partition, and which part of it to read next. It does no I/O.

use std::ops::Range;
use std::time::{Duration, Instant};

use codec::internal::savepoint::INTERNAL_SUFFIXES;

use super::batches::Scan;
use super::compaction::{CompactionWatch, LogSize};
use super::packs::PackSample;
use super::spans::{First, SPAN_BYTES, Spans, distance};
use crate::client::log::Fetched;
use crate::monitor::lag::backlog::{Appended, NextRecord, PartitionRecords, ReadProblem};
use crate::monitor::lag::quantity::{Accuracy, Quantity};

/// The size of a read that is meant to find a single record.
const PEEK_BYTES: u64 = 16 * 1024;

/// Ranges beyond these sizes are not counted: the new records of one poll, a backlog, and a whole partition.
const MAX_APPENDED_BYTES: u64 = 1024 * 1024;
const MAX_BACKLOG_BYTES: u64 = 256 * 1024 * 1024;
const MAX_TOTAL_BYTES: u64 = 64 * 1024 * 1024;

/// How often a partition that is too busy to count is sampled for its share of records.
const SAMPLE_INTERVAL: Duration = Duration::from_mins(1);

/// How long a count on a compacted topic is taken as exact, unless the size of the log confirms it.
const BACKLOG_TTL: Duration = Duration::from_secs(10);
const TOTAL_TTL: Duration = Duration::from_secs(30);

/// A compacted range is counted again no sooner than it takes to read it at this many bytes per second.
const RECOUNT_RATE: u64 = 32 * 1024;

/// The pauses after a failed read. Brokers log every denied request.
const RETRY_BACKOFF: Duration = Duration::from_secs(5);
const DENIED_BACKOFF: Duration = Duration::from_mins(1);
const DENIED_TOTAL_BACKOFF: Duration = Duration::from_hours(1);

/// Why the log is read, in the order of priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// To find the first unread record of a group, which decides its status and its time lag.
    NextRecord,
    /// To count the records that were appended since the previous poll.
    Rate,
    /// To count the unread records of a group.
    Backlog,
    /// To count all records.
    Total,
}

/// A part of a log to fetch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Read {
    pub(super) offset: i64,
    pub(super) max_bytes: u64,
    pub(super) expected_bytes: u64,
    /// Reads are served in this order: first the urgent ones, then by the time of the last read. A read is urgent if it
    /// finds the next record of a group that has not moved, or if it completes a count.
    pub(super) order: (bool, Option<Instant>),
}

/// The offset from which a group reads a partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position {
    /// A hash of the group id.
    pub(crate) group: u64,
    /// It can be below the log start offset.
    pub(crate) offset: i64,
    /// The group's offset at the previous poll.
    pub(crate) previous: Option<i64>,
    /// Whether the offset is confirmed to be below the log start offset.
    pub(crate) is_lost: bool,
}

/// The index of one partition.
#[derive(Debug, Default)]
pub(crate) struct PartitionIndex {
    pub(crate) start: Option<i64>,
    /// `None` if the leader did not respond.
    pub(super) end: Option<i64>,
    leader_epoch: Option<i32>,
    /// The last stable offset, if a fetch of the current poll returned it.
    pub(super) stable: Option<i64>,
    /// The groups that read the partition, sorted by their hash.
    pub(crate) positions: Vec<Position>,
    pub(super) spans: Spans,
    /// Whether compaction may remove records.
    pub(super) is_compacted: bool,
    /// `None` unless the log is compacted and has been measured.
    compaction: Option<Box<CompactionWatch>>,
    pub(crate) has_transactions: bool,
    /// Whether the topic can have watermark markers, and they are no records.
    pub(super) skips_watermarks: bool,
    /// The offset up to which records have been added to the topic's counters.
    appended_to: Option<i64>,
    /// The offsets and the records of recent reads, from which other ranges are estimated.
    sample: (u64, u64),
    /// `None` unless the topic can have packs.
    packs: Option<Box<PackSample>>,
    pub(super) bytes_per_offset: u64,
    /// Smaller reads have returned nothing, because the batches are larger.
    pub(super) min_read_bytes: u64,
    read_at: Option<Instant>,
    pub(super) failure: Option<(ReadProblem, Instant)>,
}

impl PartitionIndex {
    pub(super) fn of_topic(topic: &str) -> Self {
        Self {
            packs: codec::pack::may_hold_packs(topic).then(Box::default),
            skips_watermarks: INTERNAL_SUFFIXES.iter().any(|suffix| topic.ends_with(suffix)),
            ..Self::default()
        }
    }

    /// How many single records a number of this partition's Kafka records carry.
    pub(crate) fn single_records(&self, kafka_records: Quantity) -> Quantity {
        self.packs.as_ref().map_or(kafka_records, |packs| packs.single_records(kafka_records))
    }

    /// Sets the end offset. A lower one means that the log was truncated or recreated.
    pub(super) fn set_end(&mut self, end: Option<i64>) {
        self.end = end;
        let Some(end) = end else { return };
        if self.appended_to > Some(end) || self.spans.boundaries().any(|boundary| boundary > end) {
            (self.spans, self.appended_to, self.start) = (Spans::default(), None, None);
        }
        self.appended_to.get_or_insert(end);
    }

    /// Adds a measurement of a compacted log. `None` forgets the earlier ones.
    pub(super) fn set_size(&mut self, size: Option<LogSize>) {
        match (&mut self.compaction, size) {
            (Some(watch), Some(size)) => watch.latest = size,
            (watch, size) => *watch = size.map(|size| Box::new(CompactionWatch::new(size))),
        }
    }

    /// Compares the latest size with the batches that were read.
    pub(super) fn check_size(&mut self) {
        if let Some(watch) = &mut self.compaction {
            watch.check(&self.spans);
        }
    }

    /// Sets the leader epoch. A new leader may have truncated the log, which may since have grown past its old end, so
    /// whatever can still be read is counted again.
    pub(super) fn set_leader_epoch(&mut self, epoch: i32) {
        if self.leader_epoch.replace(epoch).is_some_and(|known| known != epoch) {
            self.spans.truncate(self.start.unwrap_or_default());
        }
    }

    /// The offset up to which a `read_committed` consumer can read, as far as it is known.
    pub(crate) fn readable_end(&self) -> i64 {
        let end = self.end.unwrap_or_default();
        self.stable.map_or(end, |stable| stable.min(end))
    }

    /// The offsets that a group at `offset` can read.
    pub(crate) fn unread(&self, offset: i64) -> Range<i64> {
        offset.max(self.start.unwrap_or_default())..self.readable_end()
    }

    pub(crate) fn count(&self, range: Range<i64>, now: Instant) -> Quantity {
        self.spans.count(range, self.fresh_since(now, BACKLOG_TTL)).bound()
    }

    /// The records in a range, with the uncounted offsets extrapolated from recent reads.
    pub(crate) fn estimate(&self, range: Range<i64>) -> Quantity {
        let (count, (offsets, records)) = (self.spans.count(range, None), self.sample);
        if count.uncounted == 0 {
            return count.counted;
        }
        let rest = count.uncounted.saturating_mul(records).saturating_add(offsets / 2).checked_div(offsets);
        Quantity { value: count.counted.value + rest.unwrap_or(count.uncounted), accuracy: Accuracy::Estimate }
    }

    pub(crate) fn next_record(&self, range: Range<i64>) -> Option<NextRecord> {
        if let First::Record(record) = self.spans.first(range) { Some(record) } else { None }
    }

    pub(crate) fn problem(&self) -> Option<ReadProblem> {
        self.failure.map(|(problem, _)| problem)
    }

    pub(super) fn records(&self, now: Instant) -> Option<PartitionRecords> {
        let (start, end) = self.start.zip(self.end)?;
        let records = self.spans.count(self.unread(start), self.fresh_since(now, TOTAL_TTL)).bound();
        Some(PartitionRecords { start, end, records: self.single_records(records) })
    }

    /// The next read for this purpose; `None` if nothing is missing, or if it is too large to count.
    pub(super) fn next_read(&self, purpose: Purpose, now: Instant) -> Option<Read> {
        let end = self.end.filter(|_| !self.is_backing_off(purpose, now))?;
        let (offset, bytes, has_moved) = match purpose {
            Purpose::NextRecord => {
                self.positions.iter().filter_map(|position| self.peek(position)).min_by_key(|read| (read.2, read.0))?
            }
            Purpose::Rate => {
                let range = self.unread(self.appended_to?);
                let is_wanted = self.size(&range) <= MAX_APPENDED_BYTES
                    || self.read_at.is_none_or(|at| now >= at + SAMPLE_INTERVAL);
                (self.spans.first_uncounted(range, None).filter(|_| is_wanted)?, SPAN_BYTES, false)
            }
            Purpose::Backlog => (self.uncounted_backlog(now)?, SPAN_BYTES, false),
            Purpose::Total => {
                (self.uncounted(self.unread(self.start?), MAX_TOTAL_BYTES, now, TOTAL_TTL)?, SPAN_BYTES, false)
            }
        };
        let max_bytes = bytes.max(self.min_read_bytes);
        let expected_bytes = max_bytes.min(self.size(&(offset..end)));
        let can_wait = if purpose == Purpose::NextRecord { has_moved } else { self.size(&(offset..end)) > max_bytes };
        Some(Read { offset, max_bytes, expected_bytes, order: (can_wait, self.read_at) })
    }

    /// Counts the batches that were fetched from `offset`. Returns whether they contained a whole batch.
    pub(super) fn add(&mut self, offset: i64, fetched: Fetched, now: Instant) -> Result<bool, ReadProblem> {
        let mut splits = self.anchors();
        splits.extend(self.spans.boundaries().chain(self.positions.iter().filter_map(|position| position.previous)));
        splits.sort_unstable();
        splits.dedup();
        let scan = Scan {
            packs: self.packs.as_ref().map(|packs| packs.aged()),
            skips_watermarks: self.skips_watermarks,
            ..Scan::default()
        };
        let scan = scan.read(fetched, offset..self.readable_end(), &splits, now)?;
        let Some(last) = scan.spans.last() else { return Ok(false) };
        let (offsets, records) = (distance(offset, last.end), scan.spans.iter().map(|span| span.records).sum::<u64>());
        self.sample = (self.sample.0 - self.sample.0 / 4 + offsets, self.sample.1 - self.sample.1 / 4 + records);
        self.bytes_per_offset = scan.spans.iter().map(|span| span.bytes).sum::<u64>() / offsets;
        self.spans.insert(&scan.spans);
        self.packs = scan.packs.map(Box::new);
        self.has_transactions |= scan.has_transactions;
        (self.read_at, self.failure) = (Some(now), None);
        Ok(true)
    }

    /// Ends a poll: adds the new records to the topic's counters, and frees the spans that are no longer needed.
    pub(super) fn finish(&mut self, appended: &mut Appended, now: Instant) {
        let Some(from) = self.appended_to.filter(|_| self.end.is_some()) else { return };
        let new = from..self.readable_end().max(from);
        let (offsets, records) = (distance(new.start, new.end), self.estimate(new.clone()));
        appended.records += records.value;
        appended.estimated += if records.is_exact() { 0 } else { offsets };
        self.appended_to = Some(new.end);
        if !self.spans.is_empty() {
            self.spans.compact(&self.anchors(), self.recount_before(now));
        }
    }

    /// The offsets from which records are counted, sorted.
    fn anchors(&self) -> Vec<i64> {
        let positions = self.positions.iter().map(|position| position.offset);
        let mut anchors: Vec<i64> = positions.chain(self.start).chain(self.appended_to).collect();
        anchors.extend(self.compaction.iter().flat_map(|watch| watch.anchors()));
        anchors.sort_unstable();
        anchors
    }

    /// The offset and the size of the read that finds a group's next record, and whether the group has moved.
    fn peek(&self, position: &Position) -> Option<(i64, u64, bool)> {
        let range = self.unread(position.offset);
        let First::Unread(offset) = self.spans.first(range.clone()) else { return None };
        let is_small = offset == range.start && !self.spans.is_mixed_at(offset);
        let has_moved = position.previous.is_some_and(|previous| previous != position.offset);
        Some((offset, if is_small { PEEK_BYTES } else { SPAN_BYTES }, has_moved))
    }

    /// Counts backwards from the end, so that one huge backlog does not delay the smaller ones of other groups.
    fn uncounted_backlog(&self, now: Instant) -> Option<i64> {
        let mut starts: Vec<i64> = self.positions.iter().map(|position| self.unread(position.offset).start).collect();
        starts.sort_unstable();
        let is_countable = |start: &&i64| self.size(&self.unread(**start)) <= MAX_BACKLOG_BYTES;
        let mut countable = starts.iter().rev().take_while(is_countable);
        countable.find_map(|start| self.uncounted(self.unread(*start), MAX_BACKLOG_BYTES, now, BACKLOG_TTL))
    }

    fn uncounted(&self, range: Range<i64>, max_bytes: u64, now: Instant, ttl: Duration) -> Option<i64> {
        let size = Some(self.size(&range)).filter(|size| *size <= max_bytes)?;
        let expiry = self.fresh_since(now, ttl.max(Duration::from_secs(size / RECOUNT_RATE)));
        self.spans.first_uncounted(range, expiry.min(self.recount_before(now).or(expiry)))
    }

    fn recount_before(&self, now: Instant) -> Option<Instant> {
        self.compaction.as_ref()?.recount_before(now)
    }

    fn size(&self, range: &Range<i64>) -> u64 {
        distance(range.start, range.end).saturating_mul(self.bytes_per_offset)
    }

    fn fresh_since(&self, now: Instant, ttl: Duration) -> Option<Instant> {
        let recent = now.checked_sub(ttl).filter(|_| self.is_compacted)?;
        Some(self.compaction.as_ref().and_then(|watch| watch.intact_since(now)).map_or(recent, |at| at.min(recent)))
    }

    fn is_backing_off(&self, purpose: Purpose, now: Instant) -> bool {
        self.failure.is_some_and(|(problem, at)| {
            let backoff = match (problem, purpose) {
                (ReadProblem::Unavailable, _) => RETRY_BACKOFF,
                (_, Purpose::Total | Purpose::Rate) => DENIED_TOTAL_BACKOFF,
                _ => DENIED_BACKOFF,
            };
            now < at + backoff
        })
    }
}
