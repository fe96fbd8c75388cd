//! Tracks the position of a scan in one partition, the offsets that it omits, and the failures of its fetches.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::time::{Duration, Instant};

use monitoring::omission::{OmissionReason, OmittedOffsets};
use monitoring::search::{Isolation, TransactionState};
use provision::log::{FetchPosition, Fetched, LogEntry, LogError, LogRecord, Visibility};
use records::partitions::PartitionId;

/// How long the fetches of a partition may fail before a search reports the partition as unread.
const STALL_TIMEOUT: Duration = Duration::from_secs(3);

/// How long the last stable offset must stand still before a live tail reports an open transaction.
const OPEN_TRANSACTION_AGE: Duration = Duration::from_secs(2);

/// The pause after a failed fetch, and after one that reached the end of the log.
const BACKOFF: Duration = Duration::from_millis(200);

/// A fetch is sized for its window, because a broker reads on past the end of the window.
const BYTES_PER_OFFSET: i64 = 256;
const FETCH_BYTES: Range<i32> = 16 << 10..4 << 20;

/// The state of a scan in one partition.
pub(in crate::monitor) struct PartitionScan {
    pub(in crate::monitor) id: PartitionId,
    pub(super) leader: Option<i32>,
    /// The requested offsets that can be read; `None` if their lookup failed.
    pub(in crate::monitor) readable: Option<Range<i64>>,
    /// The offsets that are read next.
    pub(in crate::monitor) window: Range<i64>,
    /// The log start offset, the last stable offset and the high watermark.
    pub(super) start: i64,
    pub(super) stable: i64,
    pub(super) end: i64,
    /// Since when the log has had offsets past the current `stable`, if this is a live tail that cannot read them.
    blocked_since: Option<Instant>,
    is_following: bool,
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
            start: 0,
            stable: 0,
            end: 0,
            blocked_since: None,
            is_following: false,
            min_fetch_bytes: FETCH_BYTES.start,
            backoff_until: Instant::now(),
            stall: None,
            is_abandoned: false,
            omitted: BTreeMap::new(),
        }
    }

    pub(in crate::monitor) fn log_start(&self) -> i64 {
        self.start
    }

    pub(in crate::monitor) fn log_end(&self) -> i64 {
        self.end
    }

    /// Reads from the start of the requested offsets, without an end, and retries failed fetches indefinitely.
    pub(in crate::monitor) fn follow(&mut self) {
        if let Some(readable) = &self.readable {
            (self.window, self.is_following) = (readable.start..i64::MAX, true);
            let was_blocked = self.omitted.remove(&OmissionReason::OpenTransaction).is_some();
            self.blocked_since = Instant::now().checked_sub(OPEN_TRANSACTION_AGE).filter(|_| was_blocked);
            self.omitted.remove(&OmissionReason::Retention);
        }
    }

    /// Moves a live tail to the end of what it can read.
    pub(in crate::monitor) fn skip_backlog(&mut self) {
        let end = if self.blocked_since.is_some() { self.stable } else { self.end };
        if self.is_reading() {
            self.skip(OmissionReason::RateLimit, end);
        }
    }

    /// Whether the partition has failed, and is not read any further.
    pub(in crate::monitor) fn is_abandoned(&self) -> bool {
        self.is_abandoned
    }

    /// The error of the partition, if a retry cannot resolve it.
    pub(in crate::monitor) fn permanent_error(&self) -> Option<&str> {
        if let Some((LogError::Permanent(why), _)) = &self.stall { Some(why) } else { None }
    }

    /// Records that these offsets were not delivered.
    pub(in crate::monitor) fn omit(&mut self, reason: OmissionReason, offsets: Range<i64>) {
        self.omitted.entry(reason).or_default().add(omitted(self.id.1, &offsets));
    }

    /// Each reason for which offsets were omitted, with those offsets and the error behind it.
    pub(super) fn omissions(&self) -> impl Iterator<Item = (OmissionReason, OmittedOffsets, Option<String>)> {
        let stall = self.stall.as_ref().filter(|(_, since)| self.is_abandoned || since.elapsed() >= STALL_TIMEOUT);
        let failure = stall.map(|(error, _)| {
            let (reason, cause) = match error {
                LogError::Unavailable(why) => (OmissionReason::Offline, Some(why.clone())),
                LogError::Timeout => (OmissionReason::Timeout, None),
                LogError::OutOfRange | LogError::Permanent(_) => (OmissionReason::Failed, Some(error.to_string())),
            };
            (reason, omitted(self.id.1, &(0..0)), cause)
        });
        let blocked = self.blocked_since.filter(|since| since.elapsed() >= OPEN_TRANSACTION_AGE);
        let blocked =
            blocked.map(|_| (OmissionReason::OpenTransaction, omitted(self.id.1, &(self.stable..self.end)), None));
        self.omitted.iter().map(|(reason, offsets)| (*reason, *offsets, None)).chain(failure).chain(blocked)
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
        let visited = fetched.visit(self.window.clone(), &mut |entry| {
            match entry {
                LogEntry::Marker(offset) => self.skip(OmissionReason::TransactionMarker, offset + 1),
                LogEntry::Compacted(offsets) => self.skip(OmissionReason::Compacted, offsets.end),
                LogEntry::Record(record) if record.is_aborted && isolation == Isolation::ReadCommitted => {
                    self.skip(OmissionReason::Aborted, record.offset + 1);
                }
                LogEntry::Record(record) => {
                    self.window.start = record.offset + 1;
                    return each(&record, transaction_state(&record, visibility));
                }
            }
            ControlFlow::Continue(())
        });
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
        let since = self.stall.as_ref().map_or_else(Instant::now, |(_, since)| *since);
        self.is_abandoned =
            matches!(error, LogError::Permanent(_)) || (!self.is_following && since.elapsed() >= STALL_TIMEOUT);
        (self.stall, self.backoff_until) = (Some((error, since)), Instant::now() + BACKOFF);
    }

    pub(super) fn abandon(&mut self, error: LogError) {
        (self.stall, self.is_abandoned) = (Some((error, Instant::now())), true);
    }

    /// Skips the offsets that were deleted after the lookup.
    pub(super) fn skip_deleted(&mut self, log_start: i64) {
        if self.is_reading() && self.window.start < log_start {
            self.skip(OmissionReason::Deleted, log_start.min(self.window.end));
            self.recover();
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
pub(in crate::monitor) fn omitted(partition: i32, offsets: &Range<i64>) -> OmittedOffsets {
    let count = u64::try_from(offsets.end.saturating_sub(offsets.start)).unwrap_or_default();
    OmittedOffsets { partition, start: offsets.start, end: offsets.end, count }
}

fn transaction_state(record: &LogRecord<'_>, visibility: Visibility) -> Option<TransactionState> {
    match visibility {
        Visibility::Stable => record.is_aborted.then_some(TransactionState::Aborted),
        Visibility::All if record.is_transactional() => Some(TransactionState::Undecided),
        Visibility::All => Some(TransactionState::BehindOpen),
    }
}
