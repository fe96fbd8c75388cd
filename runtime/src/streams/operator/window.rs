//! Assigns records to time windows.

use topology_codec::TimestampMillis;

/// A time window: from `start` (inclusive) to `end` (exclusive).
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

/// Fixed-size windows that start at regular intervals: tumbling if the interval equals the size, hopping if they
/// overlap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeWindows {
    /// The size of a window, in milliseconds.
    pub size: i64,
    /// The interval between window starts, in milliseconds.
    pub every: i64,
    /// How long after its end a window still accepts late records, in milliseconds.
    pub grace: i64,
}

impl TimeWindows {
    /// The starts of the windows that contain a time, the earliest first. None starts before 1970.
    pub(crate) fn starts(self, time: i64) -> impl Iterator<Item = i64> + use<> {
        let first = (time - self.size + self.every).max(0) / self.every * self.every;
        let step = usize::try_from(self.every).unwrap_or(usize::MAX);
        (first..=time).step_by(step)
    }

    /// Whether the window that starts at `start` is closed at stream time `now`.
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
