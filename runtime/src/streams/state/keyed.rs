//! A store with one value for each key, in memory or on disk.
//!
//! In memory, a [`KeyValueStore`] holds all values. For a store on disk, it is a write-back cache: a key is loaded on
//! first use, changes are written to the disk and the changelog together, and the cache is emptied when it is full.

use std::fmt;
use std::iter::Peekable;
use std::sync::{Mutex, PoisonError};

use topology_codec::{Decode, Encode};

use super::disk::{self, Disk, ENTRIES, MAX_NAME, Scan};
use super::key_value::KeyValueStore;
use super::store::{ChangeSink, IncompatibleState, StateFingerprint, Store};

pub(crate) struct KeyedStore<V> {
    cache: KeyValueStore<V>,
    backing: Option<Box<Backing>>,
    fingerprint: StateFingerprint,
    /// A reusable buffer for a changelog value.
    value: Vec<u8>,
}

/// The part of a store that is on disk.
struct Backing {
    /// The disk section of the whole store, and the subsection that holds its entries.
    store: Disk,
    entries: Disk,
    /// How many keys are on disk and not in the cache.
    uncached: usize,
    /// The estimated size of the cache.
    cached_bytes: usize,
    /// The on-disk key at which scans start, skipping only tombstones. `None` until [`KeyedStore::pop`] is used.
    popped: Option<Vec<u8>>,
}

/// Receives the old and the new value of a key.
type ChangeListener<'a, V> = &'a mut dyn FnMut(Option<&V>, Option<&V>);

/// The cursor of [`KeyedStore::next`].
#[derive(Default)]
pub(crate) struct Position {
    slot: usize,
    merge: Option<Box<Mutex<Merge>>>,
}

/// The cached and on-disk entries that a cursor has not visited yet.
struct Merge {
    /// The on-disk key and the cache slot of each cached entry, in descending key order.
    cached: Vec<(Vec<u8>, usize)>,
    on_disk: Peekable<Scan>,
}

impl<V: Encode + Decode + Clone> KeyedStore<V> {
    pub(crate) fn new(fingerprint: StateFingerprint) -> Self {
        Self { cache: KeyValueStore::default(), backing: None, fingerprint, value: Vec::new() }
    }

    /// A store that is backed by a disk section with `len` keys.
    pub(crate) fn on(store: Disk, len: usize, fingerprint: StateFingerprint) -> Self {
        let backing =
            Backing { entries: store.section(&[ENTRIES]), store, uncached: len, cached_bytes: 0, popped: None };
        Self { backing: Some(Box::new(backing)), ..Self::new(fingerprint) }
    }

    /// Checks that the first value on disk decodes as `V`, as a restore from the changelog would.
    pub(crate) fn check_first_value(&self) -> Result<(), IncompatibleState> {
        let first = self.backing.as_ref().and_then(|backing| backing.entries.scan(&[]).next());
        first.map_or(Ok(()), |(_, record)| {
            disk::read_timestamped::<V>(self.fingerprint, &record).map(drop).ok_or(IncompatibleState)
        })
    }

    pub(crate) fn is_attached(&self) -> bool {
        self.backing.is_some()
    }

    pub(crate) fn fingerprint(&self) -> StateFingerprint {
        self.fingerprint
    }

    /// The value of a key, and its timestamp.
    #[inline]
    pub(crate) fn get(&mut self, key: &[u8]) -> Option<(&V, i64)> {
        self.fetch(key);
        self.cache.get(key)
    }

    /// See [`KeyValueStore::update`].
    #[inline]
    pub(crate) fn update(&mut self, key: &[u8], time: i64, change: impl FnOnce(&mut V)) -> (&V, i64)
    where
        V: Default,
    {
        self.fetch(key);
        self.cache.update(key, time, V::default, change)
    }

    /// Replaces or removes a value. Returns the previous value.
    #[inline]
    pub(crate) fn replace(&mut self, key: &[u8], time: i64, value: Option<V>) -> Option<&V> {
        self.fetch(key);
        self.cache.replace(key, time, value)
    }

    /// The value that the latest change of the current record replaced.
    pub(crate) fn previous(&self) -> Option<&V> {
        self.cache.previous()
    }

    /// The size of a key's changelog value in bytes.
    pub(crate) fn encoded_len(&mut self, key: &[u8]) -> usize {
        self.fetch(key);
        self.value.clear();
        if let Some((value, _)) = self.cache.get(key) {
            self.fingerprint.write(value, &mut self.value);
        }
        self.value.len()
    }

    /// As [`Store::changes`], for a store that shares its cache budget with others. Returns the size of its cache.
    pub(crate) fn write_changes(&mut self, sink: ChangeSink<'_>) -> usize {
        let Some(backing) = &mut self.backing else {
            self.cache.changes(self.fingerprint.encoding(&mut self.value, sink));
            return 0;
        };
        self.cache.changes(self.fingerprint.encoding(&mut self.value, &mut |key, value, time| {
            backing.write(key, value, time);
            backing.cached_bytes += disk::cached_size::<V>(key.len() + value.map_or(0, <[u8]>::len));
            sink(key, value, time);
        }));
        backing.skip_tombstones();
        backing.cached_bytes
    }

    /// Drops the cached values of a store on disk. The store must have emitted all its changes.
    pub(crate) fn empty_cache(&mut self) {
        if let Some(backing) = self.backing.as_mut().filter(|_| self.cache.slot_count() > 0) {
            (backing.uncached, backing.cached_bytes) = (backing.uncached + self.cache.len(), 0);
            self.cache = KeyValueStore::default();
        }
    }

    /// Deletes the store, and visits the keys that its changelog has a value for.
    pub(crate) fn delete(self, mut visit: impl FnMut(&[u8])) {
        let Some(backing) = self.backing else { return self.cache.logged().for_each(visit) };
        for (name, _) in backing.scan() {
            backing.entries.remove(&name);
            visit(&backing.entries.key_of(&name));
        }
    }

    /// Applies a changelog record, and passes the old and the new value to `on_change`.
    pub(crate) fn restore_with(
        &mut self,
        (key, bytes, time): (&[u8], Option<&[u8]>, i64),
        on_change: Option<ChangeListener<'_, V>>,
    ) -> Result<(), IncompatibleState> {
        let value: Option<V> = bytes.map(|bytes| self.fingerprint.read(bytes)).transpose()?;
        // A standby replica that was active before has cached values, which would hide those on disk.
        self.empty_cache();
        let Some(backing) = &mut self.backing else {
            on_change
                .into_iter()
                .for_each(|on_change| on_change(self.cache.get(key).map(|(old, _)| old), value.as_ref()));
            self.cache.restore(key, value, time);
            return Ok(());
        };
        let old = backing.entries.get(&backing.entries.name(key));
        if let Some(on_change) = on_change {
            let old = old.as_ref().and_then(|record| backing.decode::<V>(self.fingerprint, record));
            on_change(old.as_ref().map(|(old, _)| old), value.as_ref());
        }
        if old.is_some() || bytes.is_some() {
            backing.write(key, bytes, time);
        }
        backing.uncached = (backing.uncached + usize::from(bytes.is_some())).saturating_sub(usize::from(old.is_some()));
        Ok(())
    }

    /// Visits the value of a key and its timestamp, without caching them.
    pub(crate) fn peek(&self, key: &[u8], visit: impl FnOnce(&V, i64)) {
        if let Some(backing) = self.backing.as_ref().filter(|_| !self.cache.has(key)) {
            let record = backing.entries.get(&backing.entries.name(key));
            if let Some((value, time)) = record.and_then(|record| backing.decode(self.fingerprint, &record)) {
                visit(&value, time);
            }
        } else if let Some((value, time)) = self.cache.get(key) {
            visit(value, time);
        }
    }

    pub(crate) fn each(&self, mut visit: impl FnMut(&[u8], &V)) {
        let mut position = Position::default();
        while self.next(&mut position, |key, value, _| visit(key, value)).is_some() {}
    }

    /// Visits the entry at `position`, and advances the position. A store on disk yields its entries in key order,
    /// whether or not they are cached.
    pub(crate) fn next<T>(&self, position: &mut Position, visit: impl FnOnce(&[u8], &V, i64) -> T) -> Option<T> {
        let Some(backing) = &self.backing else {
            let (slot, (key, value, time)) =
                (position.slot..self.cache.slot_count()).find_map(|slot| Some((slot, self.cache.at(slot)?)))?;
            position.slot = slot + 1;
            return Some(visit(key, value, time));
        };
        let merge = position.merge.get_or_insert_with(|| Box::new(Mutex::new(self.merge(backing))));
        let Merge { cached, on_disk } = merge.get_mut().unwrap_or_else(PoisonError::into_inner);
        while let Some((name, record)) =
            on_disk.next_if(|(name, _)| cached.last().is_none_or(|(first, _)| name < first))
        {
            let key = backing.entries.key_of(&name);
            if !self.cache.has(&key) {
                let (value, time) = backing.decode(self.fingerprint, &record)?;
                return Some(visit(&key, &value, time));
            }
        }
        let (key, value, time) = self.cache.at(cached.pop()?.1)?;
        Some(visit(key, value, time))
    }

    /// Removes the entry at a position as of time `now`, and returns it with its timestamp.
    pub(crate) fn pop(&mut self, position: &mut Position, now: i64) -> Option<(Vec<u8>, V, i64)> {
        let (key, value, time) = self.next(position, |key, value, time| (key.to_vec(), value.clone(), time))?;
        if let Some(backing) = &mut self.backing {
            backing.popped.get_or_insert_default();
            if !self.cache.has(&key) {
                self.cache.restore(&key, Some(value.clone()), time);
                backing.uncached = backing.uncached.saturating_sub(1);
            }
        }
        self.cache.replace(&key, now, None);
        Some((key, value, time))
    }

    fn merge(&self, backing: &Backing) -> Merge {
        let named = |slot| Some((backing.entries.name(self.cache.at(slot)?.0).into_owned(), slot));
        let mut cached: Vec<_> = (0..self.cache.slot_count()).filter_map(named).collect();
        cached.sort_unstable_by(|one, other| other.cmp(one));
        Merge { cached, on_disk: backing.scan().peekable() }
    }

    /// Loads the keys on disk that start with `prefix`, and visits them.
    pub(crate) fn fetch_prefix(&mut self, prefix: &[u8], mut visit: impl FnMut(&[u8])) {
        let Some(backing) = &mut self.backing else { return };
        for (name, record) in backing.entries.scan(&prefix[..prefix.len().min(MAX_NAME)]) {
            let key = backing.entries.key_of(&name);
            if key.starts_with(prefix) {
                if !self.cache.has(&key) {
                    backing.load(&mut self.cache, self.fingerprint, (&key, &record));
                }
                visit(&key);
            }
        }
    }

    /// Loads a key from the disk, unless it is cached, or all keys are.
    #[inline]
    fn fetch(&mut self, key: &[u8]) {
        if self.backing.is_some() {
            self.fetch_from_disk(key);
        }
    }

    #[inline(never)]
    fn fetch_from_disk(&mut self, key: &[u8]) {
        if let Some(backing) = &mut self.backing
            && backing.uncached > 0
            && !self.cache.has(key)
            && let Some(record) = backing.entries.get(&backing.entries.name(key))
        {
            backing.load(&mut self.cache, self.fingerprint, (key, &record));
        }
    }
}

impl<V: Encode + Decode + Clone + Send + Sync> Store for KeyedStore<V> {
    #[inline]
    fn keep(&mut self) {
        self.cache.commit();
    }

    fn undo(&mut self) {
        self.cache.rollback();
    }

    /// Also empties the cache if it is full.
    fn changes(&mut self, sink: ChangeSink<'_>) {
        self.write_changes(sink);
        if self.backing.as_ref().is_some_and(|backing| backing.cached_bytes > backing.store.cache_limit()) {
            self.empty_cache();
        }
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        self.cache.uncommitted(self.fingerprint.encoding(&mut self.value, sink));
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        if self.backing.is_none() {
            self.cache.emit_all(self.fingerprint.encoding(&mut self.value, sink));
        }
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        self.restore_with((key, value, time), None)
    }

    /// Prepares the cache for loading a snapshot with this many keys. Only stores in memory have snapshots.
    fn expect(&mut self, keys: usize) {
        self.cache.expect(keys);
    }

    fn load(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        self.cache.append(key, self.fingerprint.read(value)?, time);
        Ok(())
    }

    fn loaded(&mut self) {
        self.cache.index();
    }

    fn attach(&mut self, disk: Disk) -> Result<(), IncompatibleState> {
        let len: Option<i64> = disk.summary(self.fingerprint)?;
        *self = Self::on(disk, len.unwrap_or_default().try_into().map_err(|_| IncompatibleState)?, self.fingerprint);
        self.check_first_value()
    }

    fn checkpoint(&mut self) {
        if let Some(backing) = &self.backing {
            backing.store.write_summary(self.fingerprint, &i64::try_from(self.len()).unwrap_or(i64::MAX));
        }
    }

    fn has_clock(&self) -> bool {
        false
    }

    fn len(&self) -> usize {
        self.cache.len() + self.backing.as_ref().map_or(0, |backing| backing.uncached)
    }
}

impl Backing {
    fn write(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) {
        let name = self.entries.name(key);
        let Some(value) = value else { return self.entries.remove(&name) };
        self.entries.put(&name, &disk::timestamped(time, value));
        self.popped.take_if(|popped| name[..] < popped[..]);
    }

    /// Advances `popped` to the first remaining entry. Does nothing unless `pop` was used, because only `pop` removes
    /// entries from the front.
    fn skip_tombstones(&mut self) {
        if self.popped.is_some()
            && let Some((first, _)) = self.scan().next()
        {
            self.popped = Some(first);
        }
    }

    fn scan(&self) -> Scan {
        self.entries.tail(self.popped.as_deref().unwrap_or_default())
    }

    fn decode<V: Decode>(&self, fingerprint: StateFingerprint, record: &[u8]) -> Option<(V, i64)> {
        self.entries.check(disk::read_timestamped(fingerprint, record))
    }

    fn load<V: Decode + Clone>(
        &mut self,
        cache: &mut KeyValueStore<V>,
        fingerprint: StateFingerprint,
        (key, record): (&[u8], &[u8]),
    ) {
        if let Some((value, time)) = self.decode(fingerprint, record) {
            cache.restore(key, Some(value), time);
            self.uncached = self.uncached.saturating_sub(1);
            self.cached_bytes += disk::cached_size::<V>(key.len() + record.len());
        }
    }
}

impl<V> fmt::Debug for KeyedStore<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let uncached = self.backing.as_ref().map(|backing| backing.uncached);
        f.debug_struct("KeyedStore").field("cache", &self.cache).field("uncached", &uncached).finish_non_exhaustive()
    }
}
