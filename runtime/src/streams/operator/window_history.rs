//! Chooses the windows for an event time, in a store whose windows a migration has changed.
//!
//! Each definition applies to one period of event time. Of the windows that cross a bound of their period, one is cut
//! off there, and the others do not exist. Windows therefore still end in the order of their starts.

use topology_codec::TimestampMillis;
use topology_codec::internal::migration::{EarlierWindows, WindowDefinition};

use super::local_time::LocalTime;
use super::window::{TimeWindows, Window, WindowGrid};

/// The current and the earlier windows of a store. All have the current grace period.
#[derive(Debug)]
pub(super) struct WindowHistory {
    pub(super) current: WindowPeriod,
    /// Oldest first.
    earlier: Vec<WindowPeriod>,
}

/// The windows of the event times from `from` (inclusive) to `until` (exclusive).
#[derive(Clone, Copy, Debug)]
pub(super) struct WindowPeriod {
    pub(super) grid: WindowGrid,
    from: i64,
    until: i64,
    /// The starts of the first and the last window, before they are cut off.
    first: i64,
    last: i64,
}

impl WindowHistory {
    pub(super) fn new(windows: TimeWindows) -> Self {
        let grid = WindowGrid { windows, local: LocalTime::default() };
        Self { current: WindowPeriod::new(grid, i64::MIN, i64::MAX), earlier: Vec::new() }
    }

    /// Replaces the earlier definitions.
    pub(super) fn set_earlier(&mut self, earlier: &[EarlierWindows]) {
        let mut from = i64::MIN;
        self.earlier.clear();
        for &(WindowDefinition { size, every, offset }, until) in earlier {
            let windows = TimeWindows { size, every, grace: self.grace() };
            let grid = WindowGrid { windows, local: LocalTime { transitions: &[], shift: offset } };
            self.earlier.push(WindowPeriod::new(grid, from, until));
            from = until;
        }
        self.current = WindowPeriod::new(self.current.grid, from, i64::MAX);
    }

    #[inline]
    pub(super) fn grace(&self) -> i64 {
        self.current.grid.windows.grace
    }

    /// The windows that contain a time, the earliest first.
    #[inline]
    pub(super) fn containing(&self, time: i64) -> impl Iterator<Item = Window> + use<> {
        let WindowPeriod { grid, from, until, first, last } = *self.period(time);
        let existing = grid.containing(time).filter(move |window| (first..=last).contains(&window.start.0));
        existing.map(move |window| cut_off(window, from, until))
    }

    /// The window that starts at a time.
    #[inline]
    pub(super) fn starting(&self, start: i64) -> Window {
        let period = self.period(start);
        let window = period.grid.starting(if start == period.from { period.first } else { start });
        cut_off(window, period.from, period.until)
    }

    /// The stream time at which the window with this start closes.
    #[inline]
    pub(super) fn close_time(&self, start: i64) -> i64 {
        self.current.grid.close_time(self.starting(start))
    }

    /// The event time of a final result whose last record has `time`. The stages downstream wait only for the current
    /// window size, so the result of a longer window would be late with an earlier time.
    #[inline]
    pub(super) fn result_time(&self, window: Window, time: i64) -> i64 {
        let is_earlier = window.start.0 < self.current.from;
        if is_earlier { time.max(window.end.0.saturating_sub(self.current.grid.windows.size)) } else { time }
    }

    #[inline]
    fn period(&self, time: i64) -> &WindowPeriod {
        if time >= self.current.from {
            return &self.current;
        }
        self.earlier.iter().rfind(|period| period.from <= time).unwrap_or(&self.current)
    }
}

impl WindowPeriod {
    fn new(grid: WindowGrid, from: i64, until: i64) -> Self {
        let windows = WindowDefinition { size: grid.windows.size, every: grid.windows.every, offset: grid.local.shift };
        let first = if from == i64::MIN { from } else { windows.last_start(from) };
        let last = if until == i64::MAX { until } else { windows.first_start(until.saturating_sub(1)).max(first) };
        Self { grid, from, until, first, last }
    }
}

#[inline]
fn cut_off(window: Window, from: i64, until: i64) -> Window {
    Window { start: TimestampMillis(window.start.0.max(from)), end: TimestampMillis(window.end.0.min(until)) }
}

#[cfg(test)]
mod tests;
