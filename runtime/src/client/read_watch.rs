//! Warns when a read up to a known offset stops advancing.
//!
//! The client reports no error while a transaction is open or a partition has no leader, and both can last until an
//! operator intervenes. The read must keep waiting, because its result would otherwise be incomplete.

use std::ops::Range;
use std::time::{Duration, Instant};

const WARN_AFTER: Duration = Duration::from_secs(15);

/// The progress of a read of one partition.
#[derive(Debug, Default)]
pub(crate) struct ReadWatch {
    next: Option<i64>,
    /// When the read reached `next`; `None` once the wait there has been logged.
    since: Option<Instant>,
}

impl ReadWatch {
    /// Records which offsets are still unread. Logs one warning for each offset at which the read stays too long.
    pub(crate) fn observe(&mut self, topic: &str, partition: i32, unread: Range<i64>) {
        let Range { start: next, end } = unread;
        if self.next.replace(next) != Some(next) {
            self.since = Some(Instant::now());
        } else if self.since.take_if(|since| since.elapsed() >= WARN_AFTER).is_some() {
            tracing::warn!(
                "reading {topic}[{partition}] has waited at offset {next} of {end} for over {WARN_AFTER:?}: a \
                 transaction is still open there, or the partition is unavailable"
            );
        }
    }
}
