//! A key-value state store: one value for each key.

use std::fmt;
use std::marker::PhantomData;

use topology_codec::{Decode, Encode};

use super::change::Change;
use super::hooks::{Operator, store_methods};
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::keyed::KeyedStore;
use crate::streams::state::store::{Readable, StateFingerprint, Store, Visitor};

/// Values by key.
pub struct Table<K, V> {
    store: KeyedStore<V>,
    is_on_disk: bool,
    missed_lookups: u64,
    key: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Table<K, V> {
    /// An empty table. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32) -> Self {
        Self {
            store: KeyedStore::new(StateFingerprint(fingerprint)),
            is_on_disk: false,
            missed_lookups: 0,
            key: Vec::new(),
            keys: PhantomData,
        }
    }

    pub(super) fn fingerprint(&self) -> StateFingerprint {
        self.store.fingerprint()
    }

    /// Stores this table on disk, even if [its sub-topology](crate::stream::State::is_on_disk) is in memory.
    #[must_use]
    pub fn on_disk(self) -> Self {
        Self { is_on_disk: true, ..self }
    }

    /// The value of a key.
    pub fn get(&mut self, key: &K::Borrowed) -> Option<&V> {
        self.row(key).map(|(value, _)| value)
    }

    /// The value of a key, and its timestamp.
    pub fn row(&mut self, key: &K::Borrowed) -> Option<(&V, i64)> {
        let row = self.store.get(written::<K>(&mut self.key, key));
        self.missed_lookups += u64::from(row.is_none());
        row
    }

    /// The timestamp of the value of an encoded key. It does not count as a lookup.
    pub(super) fn timestamp(&mut self, key: &[u8]) -> Option<i64> {
        self.store.get(key).map(|(_, time)| time)
    }

    /// The size of a key's changelog record in bytes.
    pub(crate) fn bytes(&mut self, key: &K::Borrowed) -> usize {
        let key = written::<K>(&mut self.key, key);
        key.len() + self.store.encoded_len(key)
    }

    /// Updates the value of a key, starting from the default. Returns it with the time of its latest change.
    #[inline]
    pub fn update(&mut self, key: &K::Borrowed, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64)
    where
        V: Default,
    {
        self.store.update(written::<K>(&mut self.key, key), time, change)
    }

    /// Updates an aggregate of rows after one of them has changed. Returns `None` if there is no value to retract the
    /// old row from, because that row is older than the store.
    pub fn update_by<R>(
        &mut self,
        key: &K::Borrowed,
        time: i64,
        row: &Change<R>,
        change: impl FnOnce(&mut V),
    ) -> Option<(&V, i64)>
    where
        V: Default,
    {
        let key = written::<K>(&mut self.key, key);
        if row.old.is_some() && self.store.get(key).is_none() {
            return None;
        }
        Some(self.store.update(key, time, change))
    }

    /// The value that the latest [`update`](Self::update) or [`update_by`](Self::update_by) replaced; `None` if the key was new.
    pub fn previous(&self) -> Option<&V> {
        self.store.previous()
    }

    /// Sets or removes a value. Returns the old one.
    pub fn replace(&mut self, key: &K::Borrowed, time: i64, value: Option<V>) -> Option<V> {
        self.store.replace(written::<K>(&mut self.key, key), time, value).cloned()
    }

    /// Removes a value, and returns it.
    pub fn remove(&mut self, key: &K::Borrowed, time: i64) -> Option<V> {
        self.replace(key, time, None)
    }

    /// Sets or removes a row, and returns the change. The last row to arrive wins, regardless of its event time.
    pub fn change(&mut self, key: &K::Borrowed, time: i64, row: Option<V>) -> Change<V> {
        Change { old: self.replace(key, time, row.clone()), new: row, time }
    }
}

#[inline]
pub(crate) fn written<'b, K: Key>(buffer: &'b mut Vec<u8>, key: &K::Borrowed) -> &'b [u8] {
    buffer.clear();
    K::write(key, buffer);
    buffer
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Operator for Table<K, V> {
    const LOADS_IN_BULK: bool = true;

    fn inner(&self) -> &impl Store {
        &self.store
    }

    fn inner_mut(&mut self) -> &mut impl Store {
        &mut self.store
    }

    fn layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_suffix::<K>(0))
    }

    fn requires_disk(&self) -> bool {
        self.is_on_disk
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Store for Table<K, V> {
    store_methods!();

    fn missed_lookups(&self) -> u64 {
        self.missed_lookups
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Readable for Table<K, V> {
    type Key = K;
    type Kept = V;
    type Span = ();

    fn keys(&self, visit: &mut dyn FnMut(&[u8], ())) {
        self.store.each(|key, _| visit(key, ()));
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, (), V>) {
        self.store.peek(key, |value, time| visit((), Some(value), time));
    }
}

impl<K, V> fmt::Debug for Table<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Table").field(&self.store).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    #[test]
    fn an_aggregate_that_now_retracts_restores_the_state_that_it_wrote_before() {
        let mut table = Table::<Utf8, i64>::new(0x8000_0007);
        table.restore(b"tea", Some(b"\0\0\0\x07\x06"), 0).expect("the fingerprints differ only in the retraction bit");
        assert_eq!(table.get("tea"), Some(&3));
        assert!(table.restore(b"tea", Some(b"\0\0\0\x06\x06"), 0).is_err());
    }
}
