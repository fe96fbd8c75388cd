//! Deduplication: drops records whose key was seen recently.
//!
//! A record passes unless another with the same key has passed within the deduplication window, by event time. Keys are
//! retained for twice that window of stream time, so that late duplicates are detected too.
//!
//! A stage that emits each payment at most once in ten minutes:
//!
//! ```
//! use topology_runtime::format::{Long, Utf8};
//! use topology_runtime::stream::Deduplicate;
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const UNIQUE: Topic<Utf8, Long> = Topic::new("unique-payments");
//!
//! struct State {
//!     payments: Deduplicate<Utf8>,
//! }
//!
//! fn payment(key: &str, event: &i64, state: &mut State, output: &mut Output) -> Result<(), HandlerError> {
//!     if state.payments.is_first(key, output.time()) { output.send(&UNIQUE, key, event) } else { Ok(()) }
//! }
//! # let _ = (payment, Deduplicate::<Utf8>::new(1, 600_000));
//! ```

use std::fmt;
use std::marker::PhantomData;

use super::hooks::{Operator, store_methods};
use super::table::written;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{ChangeSink, Store};
use crate::streams::state::time_indexed::TimeIndexedStore;

/// The keys that have passed, with their event times.
pub struct Deduplicate<K> {
    within: i64,
    store: TimeIndexedStore<i64, ()>,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

impl<K: Key> Deduplicate<K> {
    /// An empty store. `fingerprint` identifies the key's definition. `within` is the longest time between a record
    /// and its duplicate, in milliseconds.
    pub fn new(fingerprint: u32, within: i64) -> Self {
        Self { within, store: TimeIndexedStore::new(fingerprint, |time, _| time), key: Vec::new(), keys: PhantomData }
    }

    /// Whether a record with this key and event time is not a duplicate. If so, it is recorded.
    pub fn is_first(&mut self, key: &K::Borrowed, time: i64) -> bool {
        self.store.pass(time);
        let key = written::<K>(&mut self.key, key);
        let near = time.saturating_sub(self.within)..=time.saturating_add(self.within);
        let is_first = self.store.first(key, near).is_none();
        if is_first {
            self.store.replace(key, time, time, Some(()));
        }
        is_first
    }

    /// Whether a record with this event time is so late that the key of an earlier duplicate may have expired.
    pub fn has_expired(&self, time: i64) -> bool {
        time < self.store.now().saturating_sub(self.within)
    }
}

impl<K: Key> Operator for Deduplicate<K> {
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
        let needed = self.store.now().saturating_sub(self.within).saturating_sub(self.within);
        while self.store.next_due(needed).is_some() {}
        self.store.keep();
    }

    fn emit_changes(&mut self, sink: ChangeSink<'_>) {
        self.store.changes(sink);
        self.store.emit_clock(sink);
    }
}

impl<K: Key> Store for Deduplicate<K> {
    store_methods!();
}

impl<K> fmt::Debug for Deduplicate<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Deduplicate").field("within", &self.within).field("seen", &self.store).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    fn first(seen: &mut Deduplicate<Utf8>, key: &str, time: i64) -> bool {
        let is_first = seen.is_first(key, time);
        seen.keep();
        is_first
    }

    #[test]
    fn a_late_duplicate_is_detected_by_its_event_time() {
        let mut seen = Deduplicate::new(1, 10);
        let times = [100, 110, 111, 95, 89, 120];
        assert_eq!(times.map(|time| first(&mut seen, "a", time)), [true, false, true, false, true, false]);
        assert!(first(&mut seen, "b", 100));
    }

    #[test]
    fn a_failed_record_is_not_recorded_as_seen() {
        let mut seen = Deduplicate::<Utf8>::new(1, 10);
        assert!(seen.is_first("a", 5));
        seen.undo();
        assert!(first(&mut seen, "a", 5));
        // A recorded key survives a restart.
        let mut again = Deduplicate::<Utf8>::new(1, 10);
        seen.changes(&mut |key, value, time| again.restore(key, value, time).expect("the fingerprint is the same"));
        assert!(!first(&mut again, "a", 6));
    }

    #[test]
    fn expired_keys_are_removed() {
        let mut seen = Deduplicate::new(1, 10);
        for time in 0..1000 {
            first(&mut seen, &time.to_string(), time);
            seen.changes(&mut |_, _, _| {});
        }
        assert_eq!(seen.len(), 21);
    }
}
