//! Estimates the round-trip time to the brokers from the commits, each of which is one request.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// From this round-trip time on, a transaction spends more time on the network than on collecting records.
const DISTANT: Duration = Duration::from_millis(20);

/// The shortest commit so far, in microseconds, or 0. Longer ones show the load rather than the distance.
#[derive(Debug, Default)]
pub(crate) struct CommitRoundTrip(AtomicU64);

impl CommitRoundTrip {
    pub(super) fn note(&self, time: Duration) {
        let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX).max(1);
        if !(1..=micros).contains(&self.0.load(Ordering::Relaxed)) {
            self.0.store(micros, Ordering::Relaxed);
        }
    }

    /// The round-trip time, if the brokers are distant.
    pub(crate) fn if_distant(&self) -> Option<Duration> {
        Some(Duration::from_micros(self.0.load(Ordering::Relaxed))).filter(|time| *time >= DISTANT)
    }
}
