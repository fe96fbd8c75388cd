//! A store with several values per key: sessions, sliding windows or versions.
//!
//! Each value has a sort key, which orders it within its key, and a due time. An index of the due times finds expired
//! values without a scan. The store's clock is its stream time. Like
//! [`KeyValueStore`](super::key_value::KeyValueStore), the store commits or rolls back the record in flight, and writes
//! each change to the changelog once per commit.
//!
//! For a store on disk, the entries in memory are a write-back cache of [`backing`], and [`reads`] fills that cache.
//! [`expiry`] uses the time index, and [`store`] writes and restores the changelog.

mod backing;
mod expiry;
mod reads;
mod sort_key;
mod store;

use std::collections::BTreeSet;
use std::fmt;

use topology_codec::{Decode, Encode};

use super::clock::Clock;
use super::interner::{KeyId, KeyInterner};
use super::ordered::OrderedEntries;
use super::store::{StateFingerprint, UNLIMITED};
use backing::Backing;
pub(crate) use sort_key::SortKey;
pub(crate) use store::undated;

pub(crate) struct TimeIndexedStore<P, V> {
    interner: KeyInterner,
    entries: OrderedEntries<P, Entry<V>>,
    /// Computes a value's due time from its sort key and timestamp. The due time of a stored value must never decrease.
    due: fn(P, i64) -> i64,
    /// The time index of a store in memory. Every value has an item at or before its due time. The items of removed
    /// values may remain.
    order: BTreeSet<(i64, KeyId, P)>,
    /// The cursor of `next_between` in `order`.
    position: Option<(i64, KeyId)>,
    /// How many more items may be taken from the time index.
    limit: usize,
    backing: Option<Box<Backing<P>>>,
    /// The entries that changed since the last write to the changelog, without duplicates.
    changed: Vec<(KeyId, P)>,
    /// The length of `changed` before the record in flight.
    changed_before: usize,
    /// The undo log of the record in flight, oldest change first.
    before: Vec<UndoEntry<P, V>>,
    len: usize,
    clock: Clock,
    /// The latest time that was written to the changelog.
    logged: i64,
    fingerprint: StateFingerprint,
    /// Reusable buffers for the key and value of a changelog record.
    key: Vec<u8>,
    value: Vec<u8>,
}

struct Entry<V> {
    value: Option<V>,
    time: i64,
    is_changed: bool,
    /// Whether the changelog has a value for this entry.
    is_logged: bool,
}

struct UndoEntry<P, V> {
    id: (KeyId, P),
    value: Option<V>,
    time: i64,
}

impl<V> Entry<V> {
    fn mark_changed<P>(&mut self, id: (KeyId, P), changed: &mut Vec<(KeyId, P)>) {
        if !std::mem::replace(&mut self.is_changed, true) {
            changed.push(id);
        }
    }
}

/// The entry of a key at a sort key, which is created if necessary.
fn entry<'e, P: SortKey, V>(
    entries: &'e mut OrderedEntries<P, Entry<V>>,
    interner: &mut KeyInterner,
    key: &[u8],
    sort_key: P,
) -> ((KeyId, P), &'e mut Entry<V>) {
    let id = (interner.take(key), sort_key);
    let new = || Entry { value: None, time: i64::MIN, is_changed: false, is_logged: false };
    let (entry, is_new) = entries.entry(id, new);
    if !is_new {
        interner.release(id.0);
    }
    (id, entry)
}

impl<P: SortKey, V: Encode + Decode + Clone> TimeIndexedStore<P, V> {
    pub(crate) fn new(fingerprint: u32, due: fn(P, i64) -> i64) -> Self {
        Self {
            interner: KeyInterner::default(),
            entries: OrderedEntries::default(),
            due,
            order: BTreeSet::new(),
            position: None,
            limit: UNLIMITED,
            backing: None,
            changed: Vec::new(),
            changed_before: 0,
            before: Vec::new(),
            len: 0,
            clock: Clock::default(),
            logged: i64::MIN,
            fingerprint: StateFingerprint(fingerprint),
            key: Vec::new(),
            value: Vec::new(),
        }
    }

    pub(crate) fn fingerprint(&self) -> StateFingerprint {
        self.fingerprint
    }

    pub(crate) fn is_on_disk(&self) -> bool {
        self.backing.is_some()
    }

    /// Observes the event time of a record. Returns the stream time.
    pub(crate) fn pass(&mut self, time: i64) -> i64 {
        self.clock.observe(time)
    }

    pub(crate) fn now(&self) -> i64 {
        self.clock.now()
    }

    /// The value of [`now`](Self::now) before the record in flight.
    pub(crate) fn before(&self) -> i64 {
        self.clock.before()
    }

    /// Updates a value, calling `first` if there is none. Its timestamp becomes the later of the old one and `time`.
    pub(crate) fn update(
        &mut self,
        key: &[u8],
        sort_key: P,
        time: i64,
        first: impl FnOnce() -> V,
        change: impl FnOnce(&mut V),
    ) -> (&V, i64) {
        self.fetch_one(key, sort_key);
        let (id, entry) = entry(&mut self.entries, &mut self.interner, key, sort_key);
        entry.mark_changed(id, &mut self.changed);
        self.before.push(UndoEntry { id, value: entry.value.clone(), time: entry.time });
        if entry.value.is_none() {
            entry.time = time;
            self.len += 1;
            let due = (self.due)(id.1, time);
            match &mut self.backing {
                None => drop(self.order.insert((due, id.0, id.1))),
                Some(backing) => backing.schedule(due, key, id.1),
            }
        }
        entry.time = entry.time.max(time);
        let value = entry.value.get_or_insert_with(first);
        change(value);
        (value, entry.time)
    }

    pub(crate) fn replace(&mut self, key: &[u8], sort_key: P, time: i64, value: Option<V>) {
        self.fetch_one(key, sort_key);
        if value.is_none() && self.get(key, sort_key).is_none() {
            return;
        }
        let has_value = value.is_some();
        let (id, entry) = entry(&mut self.entries, &mut self.interner, key, sort_key);
        entry.mark_changed(id, &mut self.changed);
        self.len += usize::from(has_value);
        self.len -= usize::from(entry.value.is_some());
        self.before.push(UndoEntry { id, value: std::mem::replace(&mut entry.value, value), time: entry.time });
        entry.time = time;
        if has_value {
            self.schedule((self.due)(id.1, time), id);
        }
    }

    /// Replaces a value and its timestamp with those that `make` derives from the old ones. If the due time stays the same, the time
    /// index is not written, so this suits only stores whose values leave that index when they are removed.
    pub(crate) fn replace_with(&mut self, key: &[u8], sort_key: P, make: impl FnOnce(Option<(&V, i64)>) -> (V, i64)) {
        self.fetch_one(key, sort_key);
        let (id, entry) = entry(&mut self.entries, &mut self.interner, key, sort_key);
        entry.mark_changed(id, &mut self.changed);
        let (value, time) = make(entry.value.as_ref().map(|value| (value, entry.time)));
        let is_scheduled = entry.value.is_some() && entry.time == time;
        self.len += usize::from(entry.value.is_none());
        self.before.push(UndoEntry { id, value: entry.value.replace(value), time: entry.time });
        entry.time = time;
        if !is_scheduled {
            self.schedule((self.due)(id.1, time), id);
        }
    }

    /// Advances the clock to the timestamp of a restored change.
    pub(crate) fn restore_clock(&mut self, time: i64) {
        self.clock.restore(time);
        self.logged = self.logged.max(time);
    }
}

impl<P, V> fmt::Debug for TimeIndexedStore<P, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimeIndexedStore").field("len", &self.len).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
