//! Assigns records to time windows.

use std::iter::successors;

use topology_codec::TimestampMillis;

use super::local_time::LocalTime;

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
    #[inline]
    pub(crate) fn starts(self, time: i64) -> impl Iterator<Item = i64> + use<> {
        let first = (time - self.size + self.every).max(0) / self.every * self.every;
        successors(Some(first), move |start| start.checked_add(self.every)).take_while(move |start| *start <= time)
    }
}

/// Where the windows of a store start and end.
#[derive(Clone, Copy, Debug)]
pub(super) struct WindowGrid {
    pub(super) windows: TimeWindows,
    pub(super) local: LocalTime,
}

impl WindowGrid {
    /// The windows that contain a time, the earliest first.
    #[inline]
    pub(super) fn containing(self, time: i64) -> impl Iterator<Item = Window> + use<> {
        self.windows.starts(self.local.of(time)).filter_map(move |local| {
            let start = self.local.instant(local);
            // Of the windows that start in an hour that clocks skip, only the last exists.
            (self.local_start(start) == local).then(|| self.between(start, local))
        })
    }

    /// The window that starts at a time.
    #[inline]
    pub(super) fn starting(self, start: i64) -> Window {
        self.between(start, self.local_start(start))
    }

    /// The stream time at which a window closes.
    #[inline]
    pub(super) fn close_time(self, window: Window) -> i64 {
        window.end.0.saturating_add(self.windows.grace)
    }

    #[inline]
    fn local_start(self, start: i64) -> i64 {
        let local = self.local.of(start);
        if self.local.transitions.is_empty() { local } else { local - local % self.windows.every }
    }

    #[inline]
    fn between(self, start: i64, local_start: i64) -> Window {
        let end = self.local.instant(local_start.saturating_add(self.windows.size));
        Window { start: TimestampMillis(start), end: TimestampMillis(end) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[inline]
    fn starts(size: i64, every: i64, time: i64) -> Vec<i64> {
        TimeWindows { size, every, grace: 0 }.starts(time).collect()
    }

    #[test]
    fn a_time_belongs_to_every_window_that_contains_it() {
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
    fn windows_follow_the_clocks_of_a_time_zone() {
        let windows = |size: i64, every: i64, second: i64| {
            let local = LocalTime { transitions: &[(0, 0), (100, 10), (200, 0)], shift: 0 };
            let grid = WindowGrid { windows: TimeWindows { size: size * 1000, every: every * 1000, grace: 0 }, local };
            let all = grid.containing(second * 1000).inspect(|one| assert_eq!(*one, grid.starting(one.start.0)));
            all.map(|window| (window.start.0 / 1000, window.end.0 / 1000)).collect::<Vec<_>>()
        };
        assert_eq!([95, 110, 205].map(|time| windows(60, 60, time)), [[(60, 110)], [(110, 170)], [(170, 240)]]);
        assert_eq!(windows(20, 10, 100), [(100, 120)]);
        assert_eq!(windows(10, 10, 205), [(190, 210)]);
    }
}
