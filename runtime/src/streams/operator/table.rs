//! A key-value state store: one value for each key.

use std::fmt;
use std::io;
use std::marker::PhantomData;
use std::path::PathBuf;

use topology_codec::{Decode, Encode};

use super::change::Change;
use crate::streams::state::disk::Disk;
use crate::streams::state::entry::StateEntry;
use crate::streams::state::key::Key;
use crate::streams::state::key_value::KeyValueStore;
use crate::streams::state::store::{ChangeSink, IncompatibleState, Readable, See, StateFingerprint, Store};

/// Values by key.
pub struct Table<K, V> {
    slots: KeyValueStore<V>,
    /// All values, if the table is on disk.
    disk: Option<Box<Disk>>,
    is_on_disk: bool,
    /// How many values are cached in memory if the table is on disk.
    max_cached: usize,
    fingerprint: StateFingerprint,
    /// Reusable buffers for the current key, and for a changelog value.
    key: Vec<u8>,
    value: Vec<u8>,
    keys: PhantomData<fn() -> K>,
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Table<K, V> {
    /// An empty table. `fingerprint` identifies the values' definition.
    pub fn new(fingerprint: u32) -> Self {
        Self {
            slots: KeyValueStore::default(),
            disk: None,
            is_on_disk: false,
            max_cached: 50_000,
            fingerprint: StateFingerprint(fingerprint),
            key: Vec::new(),
            value: Vec::new(),
            keys: PhantomData,
        }
    }

    /// Stores the values on disk, and caches only recently used ones in memory. For state that does not fit into
    /// memory.
    #[must_use]
    pub fn on_disk(self) -> Self {
        Self { is_on_disk: true, ..self }
    }

    /// Encodes a key into `self.key`, and loads its value from disk into the cache.
    fn load_key(&mut self, key: &K::Borrowed) {
        let key = written::<K>(&mut self.key, key);
        if let Some(disk) = &mut self.disk
            && !self.slots.mark_used(key)
            && let Some(record) = disk.get(key)
            // The value was decoded once before it was written to disk.
            && let Ok(value) = self.fingerprint.read(record.value)
        {
            self.slots.restore(key, Some(value), record.time);
        }
    }

    /// The value of a key.
    pub fn get(&mut self, key: &K::Borrowed) -> Option<&V> {
        self.row(key).map(|(value, _)| value)
    }

    /// The value of a key, and its timestamp.
    pub fn row(&mut self, key: &K::Borrowed) -> Option<(&V, i64)> {
        self.load_key(key);
        self.slots.get(&self.key)
    }

    /// The size of a key's changelog record in bytes.
    pub(crate) fn bytes(&mut self, key: &K::Borrowed) -> usize {
        self.load_key(key);
        self.value.clear();
        if let Some((value, _)) = self.slots.get(&self.key) {
            self.fingerprint.write(value, &mut self.value);
        }
        self.key.len() + self.value.len()
    }

    /// Updates the value of a key, starting from the default. Returns it with the time of its latest change.
    pub fn update(&mut self, key: &K::Borrowed, time: i64, change: impl FnOnce(&mut V)) -> (&V, i64)
    where
        V: Default,
    {
        self.load_key(key);
        self.slots.update(&self.key, time, V::default, change)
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
        self.load_key(key);
        if row.old.is_some() && self.slots.get(&self.key).is_none() {
            return None;
        }
        Some(self.slots.update(&self.key, time, V::default, change))
    }

    /// The value that the latest [`update`](Self::update) or [`update_by`](Self::update_by) replaced; `None` if the key was new.
    pub fn previous(&self) -> Option<&V> {
        self.slots.previous()
    }

    /// Sets or removes a value. Returns the old one.
    pub fn replace(&mut self, key: &K::Borrowed, time: i64, value: Option<V>) -> Option<V> {
        self.load_key(key);
        self.slots.replace(&self.key, time, value).cloned()
    }

    /// Sets or removes a row, and returns the change. The last row to arrive wins, regardless of its event time.
    pub fn change(&mut self, key: &K::Borrowed, time: i64, row: Option<V>) -> Change<V> {
        Change { old: self.replace(key, time, row.clone()), new: row, time }
    }
}

/// Encodes a key into a reusable buffer.
pub(crate) fn written<'b, K: Key>(buffer: &'b mut Vec<u8>, key: &K::Borrowed) -> &'b [u8] {
    buffer.clear();
    K::write(key, buffer);
    buffer
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Store for Table<K, V> {
    fn keep(&mut self) {
        self.slots.keep();
    }

    fn undo(&mut self) {
        self.slots.undo();
    }

    fn changes(&mut self, sink: ChangeSink<'_>) {
        let Some(disk) = &mut self.disk else {
            return self.slots.changes(self.fingerprint.encoding(&mut self.value, sink));
        };
        self.slots.changes(self.fingerprint.encoding(&mut self.value, &mut |key, value, time| {
            match value {
                Some(value) => disk.put(StateEntry { key, value, time }),
                None => disk.remove(key),
            }
            sink(key, value, time);
        }));
        disk.settle();
        self.slots.evict(self.max_cached);
    }

    fn uncommitted(&mut self, sink: ChangeSink<'_>) {
        self.slots.uncommitted(self.fingerprint.encoding(&mut self.value, sink));
    }

    fn all(&mut self, sink: ChangeSink<'_>) {
        match &mut self.disk {
            None => self.slots.emit_all(self.fingerprint.encoding(&mut self.value, sink)),
            Some(disk) => {
                if let Err(error) = disk.each(|StateEntry { key, value, time }| sink(key, Some(value), time)) {
                    disk.fail(error);
                }
            }
        }
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        let read = value.map(|value| self.fingerprint.read(value)).transpose()?;
        match (&mut self.disk, value) {
            (None, _) => {}
            (Some(disk), Some(value)) => disk.restore(StateEntry { key, value, time }),
            (Some(disk), None) => disk.remove(key),
        }
        // A standby replica that was active before still has cached values, which would hide those on disk.
        self.slots.restore(key, read.filter(|_| self.disk.is_none()), time);
        Ok(())
    }

    fn len(&self) -> usize {
        self.disk.as_ref().map_or(self.slots.len(), |disk| disk.len())
    }

    fn expect(&mut self, keys: usize) {
        if self.disk.is_none() {
            self.slots.expect(keys);
        }
    }

    fn load(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        if self.disk.is_some() {
            return self.restore(key, Some(value), time);
        }
        self.slots.append(key, self.fingerprint.read(value)?, time);
        Ok(())
    }

    fn loaded(&mut self) {
        self.slots.index();
    }

    fn move_out(&mut self, max_cached: usize) {
        (self.is_on_disk, self.max_cached) = (true, max_cached);
    }

    fn settle(&mut self, path: &mut dyn FnMut() -> Option<PathBuf>) -> bool {
        self.disk = if self.is_on_disk { path().map(|path| Box::new(Disk::new(path))) } else { None };
        self.disk.is_some() == self.is_on_disk
    }

    fn has_clock(&self) -> bool {
        false
    }

    fn take_fault(&mut self) -> Option<io::Error> {
        self.disk.as_mut()?.take_fault()
    }
}

impl<K: Key, V: Encode + Decode + Clone + Send + Sync> Readable for Table<K, V> {
    type Key = K;
    type Kept = V;
    type Span = ();

    fn keys(&self, visit: &mut dyn FnMut(&[u8], ())) {
        self.slots.all().for_each(|(key, ..)| visit(key, ()));
        if let Some(disk) = &self.disk {
            let others = disk.each(|record| {
                if !self.slots.has(record.key) {
                    visit(record.key, ());
                }
            });
            others.unwrap_or_else(|error| tracing::warn!("cannot read the keys of a state store on disk: {error}"));
        }
    }

    fn values(&self, key: &[u8], visit: See<'_, (), V>) {
        if let Some(disk) = self.disk.as_ref().filter(|_| !self.slots.has(key)) {
            let shown = disk.show(key, |record| {
                if let Ok(value) = self.fingerprint.read(record.value) {
                    visit((), Some(&value), record.time);
                }
            });
            return shown
                .unwrap_or_else(|error| tracing::warn!("cannot read a value of a state store on disk: {error}"));
        }
        self.slots.get(key).into_iter().for_each(|(value, time)| visit((), Some(value), time));
    }
}

impl<K, V> fmt::Debug for Table<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Table").field(&self.slots).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    #[test]
    fn a_changelog_record_replaces_a_cached_value() {
        let [mut left, mut next] = [Table::<Utf8, i64>::new(1).on_disk(), Table::new(1)];
        assert!(left.settle(&mut || Some(std::env::temp_dir().join("copy"))));
        for table in [&mut left, &mut next] {
            table.change("tea", 0, Some(1));
            table.change("rice", 0, Some(1));
            table.keep();
            table.changes(&mut |_, _, _| {});
        }
        next.change("tea", 1, Some(3));
        next.change("rice", 1, None);
        next.keep();
        next.changes(&mut |key, value, time| left.restore(key, value, time).expect("it is of the same form"));
        assert_eq!((left.get("tea").copied(), left.get("rice").copied()), (Some(3), None));
    }

    #[test]
    fn an_aggregate_that_now_retracts_restores_the_state_that_it_wrote_before() {
        let mut table = Table::<Utf8, i64>::new(0x8000_0007);
        table.restore(b"tea", Some(b"\0\0\0\x07\x06"), 0).expect("the fingerprints differ only in the retraction bit");
        assert_eq!(table.get("tea"), Some(&3));
        assert!(table.restore(b"tea", Some(b"\0\0\0\x06\x06"), 0).is_err());
    }

    #[test]
    fn a_table_on_disk_equals_one_in_memory() {
        let (mut memory, mut disk) = (Table::<Utf8, i64>::new(1), Table { max_cached: 3, ..Table::new(1).on_disk() });
        let path = std::env::temp_dir().join("table");
        assert!(!disk.settle(&mut || None) && disk.settle(&mut || Some(path.clone())));
        for step in 0..2000_i64 {
            let key = (step * step % 17).to_string();
            for table in [&mut memory, &mut disk] {
                match step % 7 {
                    0 => drop(table.change(&key, step, None)),
                    1 => drop(table.change(&key, step, Some(step))),
                    _ => drop(table.update(&key, step, |value| *value += step)),
                }
                if step % 5 == 0 { table.undo() } else { table.keep() }
            }
            assert_eq!(memory.row(&key), disk.row(&key), "step {step}");
            if step % 3 == 0 {
                let [changes, other] = [&mut memory, &mut disk].map(|table| {
                    let mut changes = Vec::new();
                    table
                        .changes(&mut |key, value, time| changes.push((key.to_vec(), value.map(<[u8]>::to_vec), time)));
                    changes
                });
                assert_eq!((changes, memory.len()), (other, disk.len()), "step {step}");
            }
        }
        assert!(disk.slots.len() <= 3 + 3 && disk.take_fault().is_none());
    }
}
