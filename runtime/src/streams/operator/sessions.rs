//! Session windows: one value for each key and session.
//!
//! A session lasts as long as the records of a key are at most the inactivity gap apart. A late record can bridge
//! several sessions, whose values are then merged. When the gap and the grace period have passed in stream time, the
//! session closes: its value is final, and it is removed.
//!
//! A stage that counts the pages of each visit, and emits every update:
//!
//! ```
//! use topology_runtime::format::{Long, Nullable, Utf8};
//! use topology_runtime::stream::aggregate::Count;
//! use topology_runtime::stream::{SessionWindows, Sessions};
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const VISITS: Topic<Utf8, Nullable<Long>> = Topic::new("visits");
//!
//! struct State {
//!     visits: Sessions<Utf8, Count>,
//! }
//!
//! fn page(key: &str, _: &str, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     let time = output.time();
//!     for window in state.visits.of(key, time, |all, one| all.merge(one)) {
//!         let (pages, time) = state.visits.update(key, window, time, |pages| pages.add());
//!         let pages = pages.value();
//!         while let Some(gone) = state.visits.next_merged() {
//!             output.at(gone.end.0 - 1, |output| output.send(&VISITS, &format!("{key}@{}", gone.start.0), &None))?;
//!         }
//!         output.at(time, |output| output.send(&VISITS, &format!("{key}@{}", window.start.0), &Some(pages)))?;
//!     }
//!     Ok(())
//! }
//! # let _ = (page, Sessions::<Utf8, Count>::new(1, SessionWindows { gap: 60_000, grace: 0 }));
//! ```

use std::fmt;
use std::marker::PhantomData;
use std::option::IntoIter;

use topology_codec::{Decode, Encode, TimestampMillis};

use super::hooks::{Operator, store_methods};
use super::table::written;
use super::window::Window;
use super::windowed::Final;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{Readable, StateFingerprint, Store, Visitor};
use crate::streams::state::time_indexed::TimeIndexedStore;

/// The definition of session windows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionWindows {
    /// The inactivity gap: the longest time between two records of a session, in milliseconds.
    pub gap: i64,
    /// How long after the gap a session still accepts late records, in milliseconds.
    pub grace: i64,
}

/// Values by key and session.
pub struct Sessions<K, V> {
    gap: SessionWindows,
    /// See [`Store::close_until`].
    closed_until: i64,
    /// Sorted by the time of the session's first record. The timestamp of a value is that of its last record.
    store: TimeIndexedStore<i64, V>,
    /// The sessions that were merged into another session, in descending order of time.
    merged: Vec<Window>,
    /// A reusable buffer for the first and last times of the sessions that a record is near.
    near: Vec<(i64, i64)>,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Sessions<K, V> {
    /// An empty store. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32, gap: SessionWindows) -> Self {
        let store = TimeIndexedStore::new(fingerprint, |_, last| last);
        Self {
            gap,
            closed_until: i64::MIN,
            store,
            merged: Vec::new(),
            near: Vec::new(),
            key: Vec::new(),
            keys: PhantomData,
        }
    }

    pub(super) fn fingerprint(&self) -> StateFingerprint {
        self.store.fingerprint()
    }

    /// The session of a record with this event time; none if the record is late. If it bridges several sessions,
    /// `merge` merges each later value into the earliest.
    pub fn of(&mut self, key: &K::Borrowed, time: i64, merge: impl FnMut(&mut V, V)) -> IntoIter<Window> {
        self.of_span(key, (time, time), merge)
    }

    /// As [`of`](Self::of), for records from the event time `start` to `time`, which are at most the gap apart. They are
    /// late only if the last is.
    pub fn of_span(
        &mut self,
        key: &K::Borrowed,
        (start, time): (i64, i64),
        mut merge: impl FnMut(&mut V, V),
    ) -> IntoIter<Window> {
        self.merged.clear();
        self.store.pass(time);
        let (gap, open) = (self.gap.gap, self.open());
        let key = written::<K>(&mut self.key, key);
        // Sessions do not overlap, so of those that start before `from`, only the last can be within the gap. On disk, the others
        // must not be loaded.
        let from = start.saturating_sub(gap);
        let earliest = if self.store.is_on_disk() {
            self.store.last(key, i64::MIN..=from).map_or(from, |(first, ..)| first)
        } else {
            i64::MIN
        };
        let sessions = self.store.range(key, earliest..=time.saturating_add(gap)).rev();
        self.near.clear();
        self.near
            .extend(sessions.map(|(first, _, last)| (first, last)).take_while(|(_, last)| *last >= open.max(from)));
        let near = self.near.as_slice();
        let first = near.last().map_or(start, |(first, _)| start.min(*first));
        let last = near.first().map_or(time, |(_, last)| time.max(*last));
        if last < open {
            return None.into_iter();
        }
        if near != [(first, last)] {
            self.merged.extend(near.iter().map(|(first, last)| session(*first, *last)));
        }
        if near.len() > 1 || near.first().is_some_and(|(old, _)| *old != first) {
            let mut values = near.iter().rev().filter_map(|(first, _)| Some(self.store.get(key, *first)?.0.clone()));
            let combined = values.next().map(|mut combined| {
                values.for_each(|value| merge(&mut combined, value));
                combined
            });
            near.iter().for_each(|(first, _)| self.store.replace(key, *first, self.store.now(), None));
            self.store.replace(key, first, last, combined);
        }
        Some(session(first, last)).into_iter()
    }

    /// Whether a record with this event time might have merged `window` with a session that has already closed.
    pub fn has_closed(&self, window: Window, time: i64) -> bool {
        window.start.0 == time && time < self.store.now().saturating_sub(self.gap.grace).max(self.closed_until)
    }

    /// Updates the value of a key in a session, starting from the default. Returns it with the time of the session's
    /// last record.
    pub fn update(&mut self, key: &K::Borrowed, window: Window, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64) {
        self.store.update(written::<K>(&mut self.key, key), window.start.0, time, V::default, change)
    }

    /// The next session that was merged into the session of the record in flight. Its result must be retracted.
    pub fn next_merged(&mut self) -> Option<Window> {
        self.merged.pop()
    }

    /// Advances the stream time without a record.
    pub fn pass(&mut self, time: i64) {
        self.store.pass(time);
    }

    /// The next final value of the sessions that the record in flight has closed.
    pub fn next_final(&mut self) -> Option<Final<K::Value, V>> {
        let open = self.open();
        while let Some(due) = self.store.next_due(open) {
            if let Some(key) = K::read(due.key) {
                let window = session(due.sort_key, due.time);
                return Some(Final { key, window, value: due.value.clone(), time: due.time });
            }
        }
        None
    }

    /// The earliest time that the last record of an open session can have.
    fn open(&self) -> i64 {
        self.store.now().saturating_sub(self.gap.grace).max(self.closed_until).saturating_sub(self.gap.gap)
    }
}

fn session(first: i64, last: i64) -> Window {
    Window { start: TimestampMillis(first), end: TimestampMillis(last.saturating_add(1)) }
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Operator for Sessions<K, V> {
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
        let open = self.open();
        while self.store.next_due(open).is_some() {}
        self.store.keep();
    }

    fn end_grace(&mut self, time: i64) {
        self.closed_until = time;
    }

    fn due_time(&self) -> Option<i64> {
        let end = self.store.first_due(i64::MIN)?.saturating_add(self.gap.gap).saturating_add(1);
        Some(if end <= self.closed_until { end } else { end.saturating_add(self.gap.grace) })
    }
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Store for Sessions<K, V> {
    store_methods!();
}

impl<K: Key, V: Encode + Decode + Clone + Default + Send + Sync> Readable for Sessions<K, V> {
    type Key = K;
    type Kept = V;
    type Span = Window;

    fn keys(&self, visit: &mut dyn FnMut(&[u8], Window)) {
        self.store.each(|key, first, last| visit(key, session(first, last)));
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, Window, V>) {
        self.store.peek(key, i64::MIN..=i64::MAX, |first, value, last| visit(session(first, last), Some(value), last));
    }
}

impl<K, V> fmt::Debug for Sessions<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sessions").field("gap", &self.gap).field("open", &self.store).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    type Letters = Sessions<Utf8, String>;

    /// Adds a character. Returns the merged sessions, and the session that replaces them.
    fn add(sessions: &mut Letters, time: i64, letter: char) -> Option<(Vec<i64>, Window, String)> {
        let window = sessions.of("a", time, |all, one| *all = format!("({all}{one})")).next()?;
        let merged = std::iter::from_fn(|| sessions.next_merged()).map(|window| window.start.0).collect();
        let letters = sessions.update("a", window, time, |letters| letters.push(letter)).0.clone();
        sessions.keep();
        Some((merged, window, letters))
    }

    fn letters() -> Letters {
        Sessions::new(1, SessionWindows { gap: 10, grace: 5 })
    }

    #[test]
    fn a_bridging_record_merges_sessions_in_order_and_is_added_last() {
        let mut sessions = letters();
        for (time, letter) in [(0, 'a'), (12, 'b'), (24, 'c')] {
            // The records are more than the gap apart, so each starts a session.
            assert_eq!(add(&mut sessions, time, letter), Some((vec![], session(time, time), letter.to_string())));
        }
        assert_eq!(add(&mut sessions, 18, 'd'), Some((vec![12, 24], session(12, 24), "(bc)d".to_owned())));
    }

    #[test]
    fn a_late_record_counts_if_it_extends_an_open_session() {
        let mut sessions = letters();
        add(&mut sessions, 20, 'a');
        add(&mut sessions, 35, 'b');
        // On its own, a session at 19 would already be closed.
        assert_eq!(add(&mut sessions, 19, 'c'), Some((vec![20], session(19, 20), "ac".to_owned())));
        assert_eq!(add(&mut sessions, 8, 'd'), None);
    }

    #[test]
    fn a_session_is_final_when_gap_and_grace_have_passed_and_only_once() {
        let mut sessions = letters();
        add(&mut sessions, 0, 'a');
        let at = |sessions: &mut Letters, time| {
            sessions.of("b", time, |_, _| {}).for_each(|window| {
                sessions.update("b", window, time, |_| {});
            });
            sessions.next_final().map(|closed| (closed.key, closed.window, closed.value))
        };
        assert_eq!(at(&mut sessions, 15), None);
        let first = Some(("a".to_owned(), session(0, 0), "a".to_owned()));
        assert_eq!(at(&mut sessions, 16), first);
        sessions.undo();
        assert_eq!(at(&mut sessions, 16), first);
        sessions.keep();
        assert_eq!(at(&mut sessions, 17), None);
    }
}
