//! Exponential backoff for background leader elections.
//!
//! Two live registries consider each other dead if they cannot reach each other, or if they advertise the same address.
//! Each client write may then move the leadership, which is slow but safe. Without a backoff, however, each registry
//! would reclaim leadership as soon as it lost it. They would fill the log with claims and fence each other's writes.

use std::time::{Duration, Instant};

/// The backoff after the first claim. It doubles with each further claim.
const FIRST: Duration = Duration::from_secs(2);

/// The maximum backoff, which bounds how long the log has no leader while no client writes.
const LONGEST: Duration = Duration::from_mins(1);

/// The backoff resets after this time without a claim, because an occasional failover is normal.
const MEMORY: Duration = Duration::from_mins(5);

/// Tracks when this registry may next claim leadership without a client write.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Restraint {
    last: Option<(Instant, Duration)>,
}

impl Restraint {
    /// Records a claim, and returns whether there was another recent claim.
    pub(super) fn note(&mut self, now: Instant) -> bool {
        let recent = self.last.filter(|(at, _)| now.saturating_duration_since(*at) < MEMORY);
        let pause = recent.map_or(FIRST, |(_, pause)| (pause * 2).min(LONGEST));
        self.last = Some((now, pause));
        recent.is_some()
    }

    /// How long to wait before the next claim.
    pub(super) fn left(&self, now: Instant) -> Duration {
        self.last.map_or(Duration::ZERO, |(at, pause)| (at + pause).saturating_duration_since(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_claim_is_free_and_each_further_one_waits_longer_up_to_a_minute() {
        let (mut restraint, mut now) = (Restraint::default(), Instant::now());
        assert_eq!(restraint.left(now), Duration::ZERO);
        assert!(!restraint.note(now), "the first is not one of several");
        let mut pauses = Vec::new();
        for _ in 0..7 {
            let pause = restraint.left(now);
            pauses.push(pause.as_secs());
            now += pause;
            assert_eq!(restraint.left(now), Duration::ZERO);
            assert!(restraint.note(now));
        }
        assert_eq!(pauses, [2, 4, 8, 16, 32, 60, 60]);
    }

    #[test]
    fn claims_of_long_ago_are_forgotten() {
        let (mut restraint, now) = (Restraint::default(), Instant::now());
        restraint.note(now);
        restraint.note(now);
        let later = now + MEMORY;
        assert!(!restraint.note(later));
        assert_eq!(restraint.left(later), FIRST);
    }
}
