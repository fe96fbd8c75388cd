//! Tracks the position of a scan in one partition, the offsets that it omits, and the failures of its fetches.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::time::{Duration, Instant};

use monitoring::omission::{OmissionReason, OmittedOffsets};
use monitoring::search::{Isolation, TransactionState};
use provision::log::{FetchPosition, Fetched, LogEntry, LogError, LogRecord, Visibility};
use records::Point;
use records::partitions::PartitionId;

use super::epochs::Epochs;

/// How long the fetches of a partition may fail before a search reports the partition as unread.
const STALL_TIMEOUT: Duration = Duration::from_secs(3);

/// The same for throttled fetches. A broker refuses all fetches until its quota window has room again.
const THROTTLE_TIMEOUT: Duration = Duration::from_mins(2);

/// How long the last stable offset must stand still before a live tail reports an open transaction.
const OPEN_TRANSACTION_AGE: Duration = Duration::from_secs(2);

/// The pause after a failed fetch, and after one that reached the end of the log.
const BACKOFF: Duration = Duration::from_millis(200);

/// A fetch is sized for its window, because a broker reads on past the end of the window.
const BYTES_PER_OFFSET: i64 = 256;
const FETCH_BYTES: Range<i32> = 16 << 10..4 << 20;

/// The state of a scan in one partition.
pub(crate) struct PartitionScan {
    pub(crate) id: PartitionId,
    pub(super) leader: Option<i32>,
    /// The requested offsets that can be read; `None` if their lookup failed.
    pub(crate) readable: Option<Range<i64>>,
    /// The offsets that are read next.
    pub(crate) window: Range<i64>,
    /// The requested offset or time, while the log has not reached it. A live tail skips the records before it.
    pub(super) future_start: Option<Point>,
    /// The log start offset, the last stable offset and the high watermark.
    pub(super) start: i64,
    pub(super) stable: i64,
    pub(super) end: i64,
    /// Since when the log has had offsets past the current `stable`, if this is a live tail that cannot read them.
    blocked_since: Option<Instant>,
    is_following: bool,
    /// Whether failed fetches are retried indefinitely.
    retries: bool,
    pub(super) epochs: Epochs,
    min_fetch_bytes: i32,
    backoff_until: Instant,
    /// The last error, and since when no fetch has succeeded.
    stall: Option<(LogError, Instant)>,
    is_abandoned: bool,
    omitted: BTreeMap<OmissionReason, OmittedOffsets>,
}

impl PartitionScan {
    pub(super) fn new(id: PartitionId) -> Self {
        Self {
            id,
            leader: None,
            readable: None,
            window: 0..0,
            future_start: None,
            start: 0,
            stable: 0,
            end: 0,
            blocked_since: None,
            is_following: false,
            retries: false,
            epochs: Epochs::default(),
            min_fetch_bytes: FETCH_BYTES.start,
            backoff_until: Instant::now(),
            stall: None,
            is_abandoned: false,
            omitted: BTreeMap::new(),
        }
    }

    pub(crate) fn log_start(&self) -> i64 {
        self.start
    }

    pub(crate) fn log_end(&self) -> i64 {
        self.end
    }

    /// Reads the requested offsets, and retries failed fetches indefinitely.
    pub(super) fn read_to_end(&mut self) {
        (self.window, self.retries) = (self.readable.clone().unwrap_or_default(), true);
    }

    /// Like [`Self::read_to_end`], without an end.
    pub(super) fn follow(&mut self) {
        if let Some(readable) = &self.readable {
            (self.window, self.is_following, self.retries) = (readable.start..i64::MAX, true, true);
            let was_blocked = self.omitted.remove(&OmissionReason::OpenTransaction).is_some();
            self.blocked_since = Instant::now().checked_sub(OPEN_TRANSACTION_AGE).filter(|_| was_blocked);
            self.omitted.remove(&OmissionReason::Retention);
        }
    }

    /// Moves a live tail to the end of what it can read.
    pub(crate) fn skip_backlog(&mut self) {
        let end = if self.blocked_since.is_some() { self.stable } else { self.end };
        if self.is_reading() {
            self.skip(OmissionReason::RateLimit, end);
        }
    }

    /// Whether the partition has failed, and is not read any further.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.is_abandoned
    }

    /// The error of the partition, if a retry cannot resolve it.
    pub(crate) fn permanent_error(&self) -> Option<String> {
        self.stall.as_ref().filter(|(error, _)| error.is_permanent()).map(|(error, _)| error.to_string())
    }

    /// Records that these offsets were not delivered.
    pub(crate) fn omit(&mut self, reason: OmissionReason, offsets: Range<i64>) {
        self.omitted.entry(reason).or_default().add(omitted(self.id.1, &offsets));
    }

    /// Each reason for which offsets were omitted, with those offsets and the error behind it.
    pub(super) fn omissions(&self) -> impl Iterator<Item = (OmissionReason, OmittedOffsets, Option<String>)> {
        let failure = self.failure().map(|error| {
            let (reason, cause) = match error {
                LogError::Unavailable(why) => (OmissionReason::Offline, Some(why.clone())),
                LogError::Timeout => (OmissionReason::Timeout, None),
                LogError::OutOfRange | LogError::Throttled | LogError::Unauthorized | LogError::Permanent(_) => {
                    (OmissionReason::Failed, Some(error.to_string()))
                }
            };
            (reason, omitted(self.id.1, &(0..0)), cause)
        });
        let blocked = self.blocked_since.filter(|since| since.elapsed() >= OPEN_TRANSACTION_AGE);
        let blocked =
            blocked.map(|_| (OmissionReason::OpenTransaction, omitted(self.id.1, &(self.stable..self.end)), None));
        self.omitted.iter().map(|(reason, offsets)| (*reason, *offsets, None)).chain(failure).chain(blocked)
    }

    /// The error that keeps the partition from being read, unless it is too recent to report.
    pub(super) fn failure(&self) -> Option<&LogError> {
        let stall = self.stall.as_ref().filter(|(error, since)| self.is_abandoned || has_persisted(error, *since));
        stall.map(|(error, _)| error)
    }

    pub(super) fn is_finished(&self) -> bool {
        self.window.is_empty() && !self.is_abandoned
    }

    pub(super) fn is_reading(&self) -> bool {
        !self.window.is_empty() && !self.is_abandoned
    }

    pub(super) fn is_stalled(&self) -> bool {
        self.stall.is_some()
    }

    pub(super) fn is_backing_off(&self) -> bool {
        self.backoff_until > Instant::now()
    }

    /// Offsets below the last stable one are always fetched as stable, because only then are aborted ones identified.
    pub(super) fn visibility(&self, isolation: Isolation) -> Visibility {
        if isolation == Isolation::ReadUncommitted && self.window.start >= self.stable {
            Visibility::All
        } else {
            Visibility::Stable
        }
    }

    pub(super) fn position(&self) -> FetchPosition {
        let bytes = (self.window.end - self.window.start).saturating_mul(BYTES_PER_OFFSET);
        let max_bytes = i32::try_from(bytes).unwrap_or(i32::MAX).clamp(self.min_fetch_bytes, FETCH_BYTES.end);
        FetchPosition { partition: self.id.clone(), offset: self.window.start, max_bytes }
    }

    /// Delivers the records of a response. Returns whether the log has any entry at the fetched offset to deliver.
    pub(super) fn read(
        &mut self,
        fetched: Fetched,
        visibility: Visibility,
        isolation: Isolation,
        each: &mut dyn FnMut(&LogRecord<'_>, Option<TransactionState>) -> ControlFlow<()>,
    ) -> Result<bool, LogError> {
        let is_blocked = self.is_following && isolation == Isolation::ReadCommitted && fetched.stable < fetched.end;
        let since = self.blocked_since.filter(|_| fetched.stable == self.stable).unwrap_or_else(Instant::now);
        (self.stable, self.end, self.blocked_since) = (fetched.stable, fetched.end, is_blocked.then_some(since));
        if visibility != self.visibility(isolation) {
            return Ok(false);
        }
        if self.window.start >= if visibility == Visibility::Stable { self.stable } else { self.end } {
            self.backoff_until = Instant::now() + BACKOFF;
            // A search asks only for offsets that existed, so its log has been truncated or has a new leader.
            return if self.is_following { Ok(false) } else { Err(LogError::OutOfRange) };
        }
        let batches = self.is_following.then(|| fetched.clone());
        let visited = fetched.visit(self.window.clone(), &mut |entry| {
            match entry {
                LogEntry::Marker(offset) => self.skip(OmissionReason::TransactionMarker, offset + 1),
                LogEntry::Compacted(offsets) => self.skip(OmissionReason::Compacted, offsets.end),
                LogEntry::Record(record) if record.is_aborted && isolation == Isolation::ReadCommitted => {
                    self.skip(OmissionReason::Aborted, record.offset + 1);
                }
                LogEntry::Record(record) if self.is_before_start(&record) => self.window.start = record.offset + 1,
                LogEntry::Record(record) => {
                    (self.window.start, self.future_start) = (record.offset + 1, None);
                    return each(&record, transaction_state(&record, visibility));
                }
            }
            ControlFlow::Continue(())
        });
        let last = self.window.start - 1;
        if let Some(epoch) = batches.and_then(|batches| batches.epoch_at(last)) {
            self.epochs.advance(last, epoch);
        }
        visited.map(|()| true)
    }

    /// Handles a response without a complete batch. `is_owed_batch` says that no other partition took its place.
    pub(super) fn miss(&mut self, is_owed_batch: bool) {
        self.min_fetch_bytes = self.min_fetch_bytes.saturating_mul(4).min(FETCH_BYTES.end);
        if is_owed_batch {
            self.stall(LogError::Timeout);
        }
    }

    pub(super) fn recover(&mut self) {
        self.stall = None;
    }

    /// Backs off after an error. A search abandons the partition if the errors persist.
    pub(super) fn stall(&mut self, error: LogError) {
        // The time spent throttled says nothing about how long another error will last.
        let earlier = self.stall.as_ref().filter(|(known, _)| *known != LogError::Throttled || *known == error);
        let since = earlier.map_or_else(Instant::now, |(_, since)| *since);
        self.is_abandoned = error.is_permanent() || (!self.retries && has_persisted(&error, since));
        (self.stall, self.backoff_until) = (Some((error, since)), Instant::now() + BACKOFF);
    }

    pub(super) fn abandon(&mut self, error: LogError) {
        (self.stall, self.is_abandoned) = (Some((error, Instant::now())), true);
    }

    /// Handles a position outside the log, whose offsets are now `log`. Offsets that were deleted are skipped.
    pub(super) fn relocate(&mut self, log: Range<i64>) {
        let (partition, position) = (self.id.1, self.window.start);
        if self.is_reading() && position < log.start {
            self.skip(OmissionReason::Deleted, log.start.min(self.window.end));
            self.recover();
        } else if self.is_following && position > log.end {
            // A retry would succeed once the log has grown again, and would silently skip the records in between.
            self.abandon(LogError::Permanent(format!(
                "partition {partition} was truncated or recreated: the tail was at offset {position}, and the log now \
                 ends at {}; start the tail again",
                log.end
            )));
        }
    }

    fn is_before_start(&self, record: &LogRecord<'_>) -> bool {
        match self.future_start {
            Some(Point::Offset(offset)) => record.offset < offset,
            Some(Point::Time(millis)) => record.timestamp().is_none_or(|timestamp| timestamp < millis),
            _ => false,
        }
    }

    fn skip(&mut self, reason: OmissionReason, to: i64) {
        if self.window.start < to {
            self.omit(reason, self.window.start..to);
            self.window.start = to;
        }
    }
}

/// A range of offsets that is omitted as a whole.
pub(crate) fn omitted(partition: i32, offsets: &Range<i64>) -> OmittedOffsets {
    let count = u64::try_from(offsets.end.saturating_sub(offsets.start)).unwrap_or_default();
    OmittedOffsets { partition, start: offsets.start, end: offsets.end, count }
}

fn has_persisted(error: &LogError, since: Instant) -> bool {
    since.elapsed() >= if *error == LogError::Throttled { THROTTLE_TIMEOUT } else { STALL_TIMEOUT }
}

fn transaction_state(record: &LogRecord<'_>, visibility: Visibility) -> Option<TransactionState> {
    match visibility {
        Visibility::Stable => record.is_aborted.then_some(TransactionState::Aborted),
        Visibility::All if record.is_transactional() => Some(TransactionState::Undecided),
        Visibility::All => Some(TransactionState::BehindOpen),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reading(window: Range<i64>) -> PartitionScan {
        PartitionScan { readable: Some(window.clone()), window, ..PartitionScan::new(("orders".to_owned(), 0)) }
    }

    #[test]
    fn a_search_waits_for_a_quota_but_not_for_an_offline_leader() {
        let offline = LogError::Unavailable("offline".to_owned());
        let cases = [
            (LogError::Throttled, LogError::Throttled, true),
            (LogError::Throttled, offline.clone(), true),
            (offline.clone(), offline, false),
        ];
        for (first, next, continues) in cases {
            let mut partition = reading(0..10);
            partition.stall = Some((first, Instant::now().checked_sub(STALL_TIMEOUT * 3).unwrap()));
            partition.stall(next);
            assert_eq!((partition.is_reading(), partition.omissions().count() == 0), (continues, continues));
        }
    }

    #[test]
    fn a_tail_skips_deleted_offsets_and_stops_at_a_truncation() {
        let mut partition = reading(100..100);
        partition.follow();
        partition.relocate(120..130);
        assert_eq!((partition.window.start, partition.permanent_error()), (120, None));
        partition.relocate(0..5);
        assert!(partition.permanent_error().unwrap().contains("truncated or recreated"));
    }
}
