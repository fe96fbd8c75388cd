//! Sliding windows: one value for each key and window.
//!
//! Every distinct set of a key's records that fits into the window length has a value: one window ends with each
//! record, and one starts right after each. A window accepts late records until its grace period has passed in stream
//! time.
//!
//! A stage that counts the attempts in any ten minutes, and emits every update:
//!
//! ```
//! use topology_runtime::format::{Long, Utf8};
//! use topology_runtime::stream::aggregate::Count;
//! use topology_runtime::stream::{SlidingWindows, Sliding};
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const ATTEMPTS: Topic<Utf8, Long> = Topic::new("attempts");
//!
//! struct State {
//!     recent: Sliding<Utf8, Count>,
//! }
//!
//! fn attempt(key: &str, _: &str, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     let time = output.time();
//!     for window in state.recent.of(key, time) {
//!         let (attempts, time) = state.recent.update(key, window, time, |attempts| attempts.add());
//!         let (key, attempts) = (format!("{key}@{}", window.start.0), attempts.value());
//!         output.at(time, |output| output.send(&ATTEMPTS, &key, &attempts))?;
//!     }
//!     Ok(())
//! }
//! # let _ = (attempt, Sliding::<Utf8, Count>::new(1, SlidingWindows { reach: 600_000, grace: 0 }));
//! ```

use std::fmt;
use std::marker::PhantomData;
use std::vec::IntoIter;

use topology_codec::{Decode, Encode};

use super::hooks::{Operator, store_methods};
use super::table::written;
use super::window::Window;
use super::windowed::Final;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{Readable, StateFingerprint, Store, Visitor};
use crate::streams::state::time_indexed::TimeIndexedStore;

/// The definition of sliding windows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlidingWindows {
    /// The longest time between two records of a window, in milliseconds.
    pub reach: i64,
    /// How long after its end a window still accepts late records, in milliseconds.
    pub grace: i64,
}

/// Values by key and sliding window.
pub struct Sliding<K, V> {
    reach: SlidingWindows,
    /// See [`Store::close_until`].
    closed_until: i64,
    /// Sorted by window start. The timestamp of a value is that of its last record. A closed window is retained as long
    /// as a new window may start as a copy of it.
    store: TimeIndexedStore<i64, V>,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

/// The windows of a key around the time of a record.
#[derive(Default)]
struct Around {
    /// The starts of the windows that contain the record.
    starts: Vec<i64>,
    /// Whether the window that ends with the record exists, and whether the window that starts after it exists.
    has_left: bool,
    has_right: bool,
    /// The start of the last window that ends before the record. `later` is the start and the last record time of the
    /// latest window that contains the record and extends beyond it.
    earlier: Option<i64>,
    later: Option<(i64, i64)>,
    /// The time of the previous record.
    previous: Option<i64>,
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Sliding<K, V> {
    /// An empty store. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32, reach: SlidingWindows) -> Self {
        let store = TimeIndexedStore::new(fingerprint, |start, _| start);
        Self { reach, closed_until: i64::MIN, store, key: Vec::new(), keys: PhantomData }
    }

    /// The windows that a record with this event time updates or creates; none if the record is late.
    pub fn of(&mut self, key: &K::Borrowed, time: i64) -> IntoIter<Window> {
        self.of_with(key, time, |_, _, _| {})
    }

    /// As [`of`](Self::of). `adopt` receives the key, the start and the value of each window that starts as a copy of another.
    pub(super) fn of_with(
        &mut self,
        key: &K::Borrowed,
        time: i64,
        mut adopt: impl FnMut(&[u8], i64, &mut V),
    ) -> IntoIter<Window> {
        self.store.pass(time);
        let (reach, open) = (self.reach.reach, self.open(self.store.now()));
        if time < open.max(0) {
            return Vec::new().into_iter();
        }
        let key = written::<K>(&mut self.key, key);
        let mut around = Around::new(&mut self.store, key, time, reach);
        let left = (time - reach).max(0);
        if let Some(previous) = around.previous {
            let start = previous + 1;
            if start + reach >= time && self.store.get(key, start).is_none() {
                around.starts.push(start);
            }
        }
        if !around.has_left && left >= open && !around.starts.contains(&left) {
            let is_near = around.previous.is_some_and(|previous| left <= previous);
            let first = around.earlier.filter(|_| is_near).and_then(|start| self.store.get(key, start));
            if let Some(mut value) = first.map(|(value, _)| value.clone()) {
                adopt(key, left, &mut value);
                self.store.replace(key, left, time, Some(value));
            }
            around.starts.push(left);
        }
        if !around.has_right
            && let Some((start, last)) = around.later.filter(|(_, last)| *last > time)
            && let Some(mut value) = self.store.get(key, start).map(|(value, _)| value.clone())
        {
            adopt(key, time + 1, &mut value);
            self.store.replace(key, time + 1, last, Some(value));
            around.starts.push(time + 1);
        }
        let starts = around.starts.into_iter().filter(|start| *start >= open);
        let windows: Vec<_> = starts.map(|start| Window::new(start, reach + 1)).collect();
        windows.into_iter()
    }

    /// Whether a window that contains this event time has closed.
    pub fn has_closed(&self, time: i64) -> bool {
        time.saturating_sub(self.reach.reach).max(0) < self.open(self.store.now())
    }

    /// Updates the value of a key in a window, starting from the default. The window that starts after the record is
    /// left unchanged. Returns the value with the time of its latest record.
    pub fn update(&mut self, key: &K::Borrowed, window: Window, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64) {
        self.update_then(key, (window, time), change, |_| {})
    }

    /// As [`update`](Self::update). `then` receives the value even if it is left unchanged.
    pub(super) fn update_then(
        &mut self,
        key: &K::Borrowed,
        (window, time): (Window, i64),
        change: impl FnOnce(&mut V),
        then: impl FnOnce(&mut V),
    ) -> (&V, i64) {
        let (key, start) = (written::<K>(&mut self.key, key), window.start.0);
        let is_in = start <= time;
        let change = |value: &mut V| {
            if is_in {
                change(value);
            }
            then(value);
        };
        self.store.update(key, start, if is_in { time } else { i64::MIN }, V::default, change)
    }

    /// Advances the stream time without a record.
    pub fn pass(&mut self, time: i64) {
        self.store.pass(time);
    }

    /// The next final value of the windows that the record in flight has closed.
    pub fn next_final(&mut self) -> Option<Final<K::Value, V>> {
        let (from, open) = (self.open(self.store.before()), self.open(self.store.now()));
        while let Some(found) = self.store.next_between(from, open) {
            if let Some(key) = K::read(found.key) {
                let window = Window::new(found.sort_key, self.reach.reach + 1);
                return Some(Final { key, window, value: found.value.clone(), time: found.time });
            }
        }
        None
    }

    /// A lower bound on the starts of the stored windows.
    pub(super) fn first_start(&self) -> Option<i64> {
        self.store.first_due(i64::MIN)
    }

    pub(super) fn fingerprint(&self) -> StateFingerprint {
        self.store.fingerprint()
    }

    /// The earliest start of an open window.
    fn open(&self, now: i64) -> i64 {
        now.saturating_sub(self.reach.grace).max(self.closed_until).saturating_sub(self.reach.reach)
    }
}

impl Around {
    fn new<V: Encode + Decode + Clone>(
        store: &mut TimeIndexedStore<i64, V>,
        key: &[u8],
        time: i64,
        reach: i64,
    ) -> Self {
        let mut around = Self::default();
        // No window starts before 1970: records before the end of the first window share it.
        let is_early = time < reach;
        for (start, _, last) in store.range(key, (time - 2 * reach).max(0)..=time + 1).rev() {
            if start == time + 1 {
                around.has_right = true;
                continue;
            }
            if start + reach < time {
                (around.earlier, around.previous) = (Some(start), Some(last));
                break;
            }
            around.starts.push(start);
            if start + reach == time || (is_early && start == 0) {
                around.has_left = true;
                around.previous = Some(last).filter(|last| *last < time);
            }
            if start + reach > time {
                around.later.get_or_insert((start, last));
            } else if last == time {
                // An earlier record with the same time has already created all windows around it.
                around.has_right = true;
                break;
            }
        }
        around
    }
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Operator for Sliding<K, V> {
    fn inner(&self) -> &impl Store {
        &self.store
    }

    fn inner_mut(&mut self) -> &mut impl Store {
        &mut self.store
    }

    fn layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_suffix::<K>(size_of::<i64>()))
    }

    fn commit_record(&mut self) {
        let needed = self.open(self.store.now()).saturating_sub(2 * self.reach.reach);
        while self.store.next_due(needed).is_some() {}
        self.store.keep();
    }

    fn end_grace(&mut self, time: i64) {
        self.closed_until = time;
    }

    fn due_time(&self) -> Option<i64> {
        let start = self.store.first_due(self.open(self.store.now()))?;
        Some(start.saturating_add(self.reach.reach).saturating_add(self.reach.grace).saturating_add(1))
    }
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Store for Sliding<K, V> {
    store_methods!();
}

/// Closed windows are retained to seed later ones, but are hidden from queries.
impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Readable for Sliding<K, V> {
    type Key = K;
    type Kept = V;
    type Span = Window;

    fn keys(&self, visit: &mut dyn FnMut(&[u8], Window)) {
        let open = self.open(self.store.now());
        self.store.each(|key, start, _| {
            if start >= open {
                visit(key, Window::new(start, self.reach.reach + 1));
            }
        });
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, Window, V>) {
        let open = self.open(self.store.now())..=i64::MAX;
        self.store
            .peek(key, open, |start, value, time| visit(Window::new(start, self.reach.reach + 1), Some(value), time));
    }
}

impl<K, V> fmt::Debug for Sliding<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sliding").field("reach", &self.reach).field("windows", &self.store).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    /// Adds a character. Returns the start and the content of each changed window.
    fn add(windows: &mut Sliding<Utf8, String>, time: i64, letter: char) -> Vec<(i64, String)> {
        let all = windows.of("a", time).map(|window| {
            let letters = windows.update("a", window, time, |letters| letters.push(letter)).0;
            (window.start.0, letters.clone())
        });
        let mut all: Vec<_> = all.collect();
        windows.keep();
        all.sort();
        all
    }

    fn windows(grace: i64) -> Sliding<Utf8, String> {
        Sliding::new(1, SlidingWindows { reach: 10, grace })
    }

    fn values(expected: &[(i64, &str)]) -> Vec<(i64, String)> {
        expected.iter().map(|(start, letters)| (*start, (*letters).to_owned())).collect()
    }

    #[test]
    fn a_window_ends_with_each_record_and_another_begins_after_it() {
        let mut windows = windows(10);
        assert_eq!(add(&mut windows, 20, 'a'), values(&[(10, "a")]));
        assert_eq!(add(&mut windows, 25, 'b'), values(&[(15, "ab"), (21, "b")]));
        assert_eq!(add(&mut windows, 22, 'c'), values(&[(12, "ac"), (15, "abc"), (21, "bc"), (23, "b")]));
    }

    #[test]
    fn a_sliding_window_accepts_records_until_its_grace_has_passed() {
        let mut windows = windows(5);
        add(&mut windows, 95, 'a');
        add(&mut windows, 100, 'b');
        assert_eq!(add(&mut windows, 84, 'c'), []);
        assert_eq!(add(&mut windows, 85, 'd'), values(&[(85, "ad"), (86, "a")]));
    }

    #[test]
    fn a_record_beyond_the_grace_misses_the_window_that_ends_with_it() {
        let mut windows = windows(5);
        add(&mut windows, 100, 'a');
        assert_eq!([94, 95].map(|time| windows.has_closed(time)), [true, false]);
        let starts = [94, 95].map(|time| add(&mut windows, time, 'b').iter().map(|(start, _)| *start).min());
        assert_eq!(starts, [Some(90), Some(85)]);
    }

    #[test]
    fn records_before_the_end_of_the_first_window_share_it() {
        let mut windows = windows(100);
        assert_eq!(add(&mut windows, 3, 'a'), values(&[(0, "a")]));
        assert_eq!(add(&mut windows, 7, 'b'), values(&[(0, "ab"), (4, "b")]));
    }

    #[test]
    fn closed_windows_are_removed() {
        let mut windows = windows(0);
        for time in 0..1000 {
            add(&mut windows, time, 'a');
            windows.changes(&mut |_, _, _| {});
        }
        assert!(windows.len() < 50, "{windows:?}");
    }

    #[test]
    fn each_final_value_is_emitted_once_when_a_record_closes_several_windows() {
        let mut windows = Sliding::<Utf8, i64>::new(1, SlidingWindows { reach: 10, grace: 0 });
        let over = |windows: &mut Sliding<Utf8, i64>, time| {
            for window in windows.of("a", time) {
                windows.update("a", window, time, |count| *count += 1);
            }
            std::iter::from_fn(|| windows.next_final()).map(|closed| closed.window.start.0).collect::<Vec<_>>()
        };
        assert!(over(&mut windows, 20).is_empty());
        windows.keep();
        assert_eq!([50, 50].map(|time| over(&mut windows, time)), [vec![10], vec![]]);
        windows.undo();
        assert_eq!(over(&mut windows, 50), [10]);
    }
}
