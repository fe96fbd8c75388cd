//! Which stretches of time a record belongs to.

use topology_codec::TimestampMillis;

/// A stretch of time over which records are put together: from `start` until before `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Window {
    /// Its first millisecond.
    pub start: TimestampMillis,
    /// The first millisecond after it.
    pub end: TimestampMillis,
}

impl Window {
    pub(crate) fn new(start: i64, size: i64) -> Self {
        Self { start: TimestampMillis(start), end: TimestampMillis(start.saturating_add(size)) }
    }
}

/// Windows of one size that begin at regular times: tumbling ones where they begin when the last one ends, hopping ones where
/// they overlap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeWindows {
    /// How long a window is, in milliseconds.
    pub size: i64,
    /// How long after a window the next one begins.
    pub every: i64,
    /// For how long after its end a window takes late records.
    pub grace: i64,
}

impl TimeWindows {
    /// The starts of the windows that a time is in, the earliest first. None begins before 1970.
    pub(crate) fn starts(self, time: i64) -> impl Iterator<Item = i64> + use<> {
        let first = (time - self.size + self.every).max(0) / self.every * self.every;
        let step = usize::try_from(self.every).unwrap_or(usize::MAX);
        (first..=time).step_by(step)
    }

    /// Whether a window that begins at `start` takes no more records when the time has come to `now`.
    pub(crate) fn is_closed(self, start: i64, now: i64) -> bool {
        start.saturating_add(self.size).saturating_add(self.grace) <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn starts(size: i64, every: i64, time: i64) -> Vec<i64> {
        TimeWindows { size, every, grace: 0 }.starts(time).collect()
    }

    #[test]
    fn a_time_is_in_the_windows_that_have_begun_and_not_ended() {
        assert_eq!(starts(10, 10, 19), [10]);
        assert_eq!(starts(10, 10, 20), [20]);
        assert_eq!(starts(10, 5, 12), [5, 10]);
        assert_eq!(starts(10, 4, 12), [4, 8, 12]);
        assert_eq!(starts(10, 4, 13), [4, 8, 12]);
        assert_eq!(starts(10, 4, 14), [8, 12]);
    }

    #[test]
    fn no_window_begins_before_1970() {
        assert_eq!(starts(10, 4, 3), [0]);
        assert_eq!(starts(10, 4, 0), [0]);
        assert_eq!(starts(10, 4, -3), Vec::<i64>::new());
    }

    #[test]
    fn a_window_closes_when_its_grace_has_passed() {
        let pace = TimeWindows { size: 10, every: 10, grace: 5 };
        assert!(!pace.is_closed(0, 14));
        assert!(pace.is_closed(0, 15));
    }
}
