//! Suppression: delays the updates of a key, so that a later update replaces an earlier one.
//!
//! The wait starts with the first suppressed update of a key, and is measured in stream time. When it ends, the latest
//! value is emitted. Stream time does not advance while no records arrive, so suppressed updates then stay buffered.
//!
//! A stage that emits the level of a tank once a minute:
//!
//! ```
//! use topology_runtime::format::{Long, Nullable, Utf8};
//! use topology_runtime::stream::{SuppressBuffer, SuppressConfig};
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const LEVELS: Topic<Utf8, Nullable<Long>> = Topic::new("levels");
//!
//! struct State {
//!     levels: SuppressBuffer<Utf8, i64>,
//! }
//!
//! fn level(key: &str, event: &Option<i64>, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     state.levels.put(key, output.time(), event.clone());
//!     while let Some(due) = state.levels.next_due() {
//!         output.at(due.time, |output| output.send(&LEVELS, &due.key, &due.value))?;
//!     }
//!     Ok(())
//! }
//! # let _ = (level, SuppressBuffer::<Utf8, i64>::new(1, SuppressConfig { wait: 60_000, most: 100_000 }));
//! ```

use std::fmt;
use std::marker::PhantomData;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::change::Change;
use super::hooks::{Operator, store_methods};
use super::table::written;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::Store;
use crate::streams::state::time_indexed::{SortKey, TimeIndexedStore};

/// The limits of a suppression buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SuppressConfig {
    /// How long an update is delayed, in milliseconds.
    pub wait: i64,
    /// The maximum number of buffered keys. Beyond it, the oldest are emitted early.
    pub most: usize,
}

/// The latest value of each changed key, or of each key and window if `W` is `i64`.
pub struct SuppressBuffer<K, V, W = ()> {
    config: SuppressConfig,
    /// The timestamp of an entry is that of its first suppressed update.
    store: TimeIndexedStore<W, SuppressedUpdate<V>>,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

/// The changes of a row since it was last emitted, as one change.
#[derive(Clone)]
struct SuppressedUpdate<V>(Change<V>);

/// The format version, written before the old row of a [`SuppressedUpdate`]. Format 1 ends after the new value.
const FORMAT: i32 = 2;

impl<V: Encode> Encode for SuppressedUpdate<V> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.time.encode(out);
        self.0.new.encode(out);
        if let Some(old) = &self.0.old {
            FORMAT.encode(out);
            old.encode(out);
        }
    }
}

impl<V: Decode> Decode for SuppressedUpdate<V> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (time, new) = Decode::decode(cursor)?;
        // The bytes of another format remain unread, which the store reports as incompatible state.
        let has_old = i32::decode(&mut Cursor::new(cursor.rest())).is_ok_and(|format| format == FORMAT);
        let old = if has_old { Some(<(i32, V)>::decode(cursor)?.1) } else { None };
        Ok(Self(Change { old, new, time }))
    }
}

/// A value whose wait has ended.
#[derive(Clone, Debug, PartialEq)]
pub struct Emitted<K, V> {
    /// The key.
    pub key: K,
    /// Its latest value; `None` for a deletion.
    pub value: Option<V>,
    /// The event time of that value.
    pub time: i64,
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> SuppressBuffer<K, V> {
    /// An empty buffer. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32, config: SuppressConfig) -> Self {
        Self::empty(fingerprint, config)
    }

    /// Buffers a value, replacing the previous one.
    pub fn put(&mut self, key: &K::Borrowed, time: i64, value: Option<V>) {
        self.put_in(key, (), time, value);
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync, W: SortKey> SuppressBuffer<K, V, W> {
    /// As `new`, with or without windows.
    pub fn empty(fingerprint: u32, config: SuppressConfig) -> Self {
        Self { config, store: TimeIndexedStore::new(fingerprint, |_, first| first), key: Vec::new(), keys: PhantomData }
    }

    /// Buffers a value, replacing the previous one in the window that starts at `window`.
    pub fn put_in(&mut self, key: &K::Borrowed, window: W, time: i64, value: Option<V>) {
        self.put_change(key, window, Change { old: None, new: value, time });
    }

    /// Buffers a change, and combines it with the pending change of its row. The combined change retracts the version
    /// that was last emitted.
    pub fn put_change(&mut self, key: &K::Borrowed, window: W, change: Change<V>) {
        self.combine(key, window, change, |first| first);
    }

    /// As [`put_change`](Self::put_change), for a session. The retraction of a merged session is due at once, so that it
    /// precedes the session that replaces it.
    pub fn put_session(&mut self, key: &K::Borrowed, window: W, change: Change<V>) {
        let is_merged = change.new.is_none();
        self.combine(key, window, change, |first| if is_merged { i64::MIN } else { first });
    }

    /// Merges a change into the pending one. `since` maps the time of the first change to the start of the wait.
    fn combine(&mut self, key: &K::Borrowed, window: W, mut change: Change<V>, since: impl FnOnce(i64) -> i64) {
        self.store.pass(change.time);
        self.store.replace_with(written::<K>(&mut self.key, key), window, |pending| {
            let mut first = change.time;
            if let Some((SuppressedUpdate(pending), time)) = pending {
                (change.old, first) = (pending.old.clone(), time);
            }
            (SuppressedUpdate(change), since(first))
        });
    }

    /// Advances the stream time without a record.
    pub fn pass(&mut self, time: i64) {
        self.store.pass(time);
    }

    /// The next value to emit. All due values must be taken before the record in flight is committed.
    pub fn next_due(&mut self) -> Option<Emitted<K::Value, V>> {
        self.next_pending().map(|(key, change)| Emitted { key, value: change.new, time: change.time })
    }

    /// As [`next_due`](Self::next_due), with the retraction. A row that was inserted and deleted while it waited is skipped.
    pub fn next_change(&mut self) -> Option<(K::Value, Change<V>)> {
        std::iter::from_fn(|| self.next_pending()).find(|(_, change)| change.old.is_some() || change.new.is_some())
    }

    fn next_pending(&mut self) -> Option<(K::Value, Change<V>)> {
        let over = self.store.now().saturating_sub(self.config.wait).saturating_add(1);
        loop {
            let horizon = if self.store.len() > self.config.most { i64::MAX } else { over };
            let due = self.store.next_due(horizon)?;
            if let Some(key) = K::read(due.key) {
                return Some((key, due.value.0.clone()));
            }
        }
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync, W: SortKey> Operator for SuppressBuffer<K, V, W> {
    fn inner(&self) -> &impl Store {
        &self.store
    }

    fn inner_mut(&mut self) -> &mut impl Store {
        &mut self.store
    }

    fn layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_suffix::<K>(size_of::<W>()))
    }

    fn due_time(&self) -> Option<i64> {
        Some(self.store.first_due(i64::MIN)?.saturating_add(self.config.wait))
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync, W: SortKey> Store for SuppressBuffer<K, V, W> {
    store_methods!();
}

impl<K, V, W> fmt::Debug for SuppressBuffer<K, V, W> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SuppressBuffer")
            .field("hold", &self.config)
            .field("values", &self.store)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    fn put(held: &mut SuppressBuffer<Utf8, i64>, key: &str, time: i64, value: i64) -> Vec<(String, i64, i64)> {
        held.put(key, time, Some(value));
        let emitted = std::iter::from_fn(|| held.next_due())
            .map(|emitted| (emitted.key, emitted.value.unwrap_or(0), emitted.time));
        let emitted = emitted.collect();
        held.keep();
        emitted
    }

    #[test]
    fn the_last_value_is_emitted_when_the_wait_of_the_first_expires() {
        let mut held = SuppressBuffer::new(1, SuppressConfig { wait: 10, most: 100 });
        assert_eq!(put(&mut held, "a", 0, 1), []);
        assert_eq!(put(&mut held, "a", 9, 2), []);
        assert_eq!(put(&mut held, "b", 10, 3), [("a".to_owned(), 2, 9)]);
        assert_eq!(put(&mut held, "a", 11, 4), []);
    }

    #[test]
    fn each_window_of_a_key_has_its_own_last_value() {
        let mut held = SuppressBuffer::<Utf8, i64, i64>::empty(1, SuppressConfig { wait: 10, most: 100 });
        for (window, time, value) in [(0, 57, 1), (0, 59, 2), (60, 61, 7)] {
            held.put_in("a", window, time, Some(value));
        }
        held.pass(71);
        assert_eq!(std::iter::from_fn(|| held.next_due()?.value).collect::<Vec<_>>(), [2, 7]);
    }

    #[test]
    fn a_pending_change_retracts_the_version_that_was_last_emitted_also_after_a_restart() {
        let config = SuppressConfig { wait: 10, most: 100 };
        let (mut held, mut restored) =
            (SuppressBuffer::<Utf8, i64>::new(1, config), SuppressBuffer::<Utf8, i64>::new(1, config));
        for (key, old, new) in
            [("a", Some(1), Some(2)), ("a", Some(2), Some(3)), ("b", None, Some(4)), ("b", Some(4), None)]
        {
            held.put_change(key, (), Change { old, new, time: 5 });
        }
        held.keep();
        held.changes(&mut |key, value, time| restored.restore(key, value, time).expect("the fingerprint is the same"));
        restored.pass(15);
        let due: Vec<_> = std::iter::from_fn(|| restored.next_change()).collect();
        assert_eq!(due, [("a".to_owned(), Change { old: Some(1), new: Some(3), time: 5 })]);
    }

    #[test]
    fn an_entry_of_format_1_is_restored_as_an_insertion_and_one_of_an_unknown_format_is_refused() {
        let mut held = SuppressBuffer::<Utf8, i64>::new(1, SuppressConfig { wait: 10, most: 100 });
        // The fingerprint, the age, the time 5 and the value 3.
        held.restore(b"a", Some(b"\0\0\0\x01\0\x0a\x02\x06"), 5).expect("format 1 is readable");
        assert!(held.restore(b"b", Some(b"\0\0\0\x01\0\x0a\x02\x06\x06\x02"), 5).is_err());
        held.pass(15);
        assert_eq!(held.next_change(), Some(("a".to_owned(), Change { old: None, new: Some(3), time: 5 })));
    }

    #[test]
    fn nothing_is_emitted_while_stream_time_stands_still() {
        let mut held = SuppressBuffer::new(1, SuppressConfig { wait: 10, most: 100 });
        put(&mut held, "a", 5, 1);
        let emitted = (0..20).flat_map(|value| put(&mut held, "b", 14, value));
        assert_eq!(emitted.count(), 0);
    }

    #[test]
    fn a_full_buffer_emits_the_oldest_early() {
        let mut held = SuppressBuffer::new(1, SuppressConfig { wait: 10, most: 2 });
        put(&mut held, "a", 1, 1);
        put(&mut held, "b", 0, 2);
        assert_eq!(put(&mut held, "c", 2, 3), [("b".to_owned(), 2, 0)]);
        assert_eq!(held.len(), 2);
    }

    #[test]
    fn a_full_buffer_emits_the_oldest_early_after_a_restart_too() {
        let config = SuppressConfig { wait: 10, most: 2 };
        let (mut held, mut again) = (SuppressBuffer::new(1, config), SuppressBuffer::new(1, config));
        for (key, time) in [("a", 1), ("c", 20), ("a", 25)] {
            put(&mut held, key, time, 0);
            held.changes(&mut |key, value, time| again.restore(key, value, time).expect("the fingerprint is the same"));
        }
        // The first wait of `a`, which began at 1, has ended, so `c` is now the oldest key.
        assert_eq!(put(&mut again, "b", 26, 0), [("c".to_owned(), 0, 20)]);
    }
}
