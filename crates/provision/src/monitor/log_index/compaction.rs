//! Tells from the size of a log whether compaction has removed records, because brokers do not announce that.
//!
//! A log that has grown by exactly the appended batches has lost nothing, so its counts stay valid without another
//! read. Any other change counts as compaction, even if it comes from a lagging replica.

use std::time::{Duration, Instant};

use super::spans::Spans;

/// How long a size stands in for later ones. An idle console measures sizes at least every five minutes.
const SIZE_TTL: Duration = Duration::from_mins(10);

const BACKOFF_FACTOR: u64 = 4;

/// One measurement of a log.
#[derive(Clone, Copy, Debug)]
pub(super) struct LogSize {
    pub(super) end: i64,
    /// The size of all replicas together; 0 if the leader does not report it.
    pub(super) bytes: u64,
    pub(super) in_sync_replicas: u64,
    /// A time after the measurement.
    pub(super) at: Instant,
}

/// The recent sizes of a compacted log.
#[derive(Debug)]
pub(super) struct CompactionWatch {
    checked: LogSize,
    /// It is compared with `checked` at the end of the poll, when the batches between them have been read.
    pub(super) latest: LogSize,
    unchanged_since: Instant,
}

impl CompactionWatch {
    pub(super) fn new(size: LogSize) -> Self {
        Self { checked: size, latest: size, unchanged_since: size.at }
    }

    /// The offsets at which [`Self::check`] needs the spans to be split.
    pub(super) fn anchors(&self) -> [i64; 2] {
        [self.checked.end, self.latest.end]
    }

    pub(super) fn check(&mut self, spans: &Spans) {
        let appended = spans.bytes(&(self.checked.end..self.latest.end));
        let expected = appended.map(|bytes| self.checked.bytes.saturating_add(bytes * self.latest.in_sync_replicas));
        if expected != Some(self.latest.bytes) {
            self.unchanged_since = self.latest.at;
        }
        self.checked = self.latest;
    }

    /// Since when the sizes show that no record was removed.
    pub(super) fn intact_since(&self, now: Instant) -> Option<Instant> {
        (self.latest.bytes > 0 && now < self.latest.at + SIZE_TTL).then_some(self.unchanged_since)
    }

    /// The counts from before this time are repeated. Without sizes, compaction can only be guessed at: it follows
    /// writes, so each pause is longer than the one before while there is none.
    pub(super) fn recount_before(&self, now: Instant) -> Option<Instant> {
        let idle = self.checked.at.duration_since(self.unchanged_since).as_secs();
        let round = idle.checked_ilog(BACKOFF_FACTOR).map_or(0, |rounds| BACKOFF_FACTOR.pow(rounds));
        let guess = || (now < self.latest.at + SIZE_TTL).then(|| self.unchanged_since + Duration::from_secs(round));
        self.intact_since(now).or_else(guess)
    }
}
