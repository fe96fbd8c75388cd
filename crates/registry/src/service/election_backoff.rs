//! Exponential backoff for background leader elections.
//!
//! Two live registries consider each other dead if they cannot reach each other, or if they advertise the same address.
//! Each client write may then move the leadership, which is slow but safe. Without a backoff, however, each registry
//! would reclaim leadership as soon as it lost it. They would fill the log with claims and fence each other's writes.

use std::time::{Duration, Instant};

/// The backoff after the first claim. It doubles with each further claim.
const INITIAL_BACKOFF: Duration = Duration::from_secs(2);

/// The maximum backoff, which bounds how long the log has no leader while no client writes.
const MAX_BACKOFF: Duration = Duration::from_mins(1);

/// The backoff resets after this time without a claim, because an occasional failover is normal.
const RESET_AFTER: Duration = Duration::from_mins(5);

/// Tracks when this registry may next claim leadership without a client write.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ElectionBackoff {
    last: Option<(Instant, Duration)>,
}

impl ElectionBackoff {
    /// Records a claim, and returns whether there was another recent claim.
    pub(super) fn record(&mut self, now: Instant) -> bool {
        let recent = self.last.filter(|(at, _)| now.saturating_duration_since(*at) < RESET_AFTER);
        let delay = recent.map_or(INITIAL_BACKOFF, |(_, delay)| (delay * 2).min(MAX_BACKOFF));
        self.last = Some((now, delay));
        recent.is_some()
    }

    /// How long to wait before the next claim.
    pub(super) fn remaining(&self, now: Instant) -> Duration {
        self.last.map_or(Duration::ZERO, |(at, delay)| (at + delay).saturating_duration_since(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_starts_after_the_first_claim_and_doubles_up_to_a_minute() {
        let (mut backoff, mut now) = (ElectionBackoff::default(), Instant::now());
        assert_eq!(backoff.remaining(now), Duration::ZERO);
        assert!(!backoff.record(now), "the first claim has no recent predecessor");
        let mut delays = Vec::new();
        for _ in 0..7 {
            let delay = backoff.remaining(now);
            delays.push(delay.as_secs());
            now += delay;
            assert_eq!(backoff.remaining(now), Duration::ZERO);
            assert!(backoff.record(now));
        }
        assert_eq!(delays, [2, 4, 8, 16, 32, 60, 60]);
    }

    #[test]
    fn the_backoff_resets_after_a_period_without_claims() {
        let (mut backoff, now) = (ElectionBackoff::default(), Instant::now());
        backoff.record(now);
        backoff.record(now);
        let later = now + RESET_AFTER;
        assert!(!backoff.record(later));
        assert_eq!(backoff.remaining(later), INITIAL_BACKOFF);
    }
}
