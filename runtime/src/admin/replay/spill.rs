//! A map of mergeable entries that may not fit in memory.
//!
//! Entries are buffered in memory, and a full buffer is merged into a temporary store on disk. Small data sets never touch the disk.

use std::collections::HashMap;
use std::io;
use std::path::PathBuf;

use topology_codec::{Cursor, Decode, Encode};

use crate::streams::state::disk::budget::Budget;
use crate::streams::state::disk::directory::StateDirectory;
use crate::streams::state::disk::scratch::ScratchStore;

/// The memory overhead of a key, in bytes.
const KEY_OVERHEAD: usize = 48;

pub(super) trait Entry: Encode + Decode {
    /// The approximate memory size, in bytes.
    fn size(&self) -> usize;

    /// Merges in a later entry for the same key.
    fn add(&mut self, later: Self);
}

pub(super) struct SpillMap<E> {
    path: PathBuf,
    buffer: HashMap<Vec<u8>, E>,
    /// The current and maximum size of the buffer in bytes. `max_bytes` is also the disk store's memory budget.
    size: usize,
    max_bytes: usize,
    store: Option<ScratchStore>,
}

impl<E: Entry> SpillMap<E> {
    /// Creates an empty map that buffers `max_bytes`. The names of its files start with `path`.
    pub(super) fn new(path: PathBuf, max_bytes: usize) -> Self {
        Self { path, buffer: HashMap::new(), size: 0, max_bytes, store: None }
    }

    /// Merges `entry` into the entry of `key`.
    pub(super) fn add(&mut self, key: &[u8], entry: E) -> io::Result<()> {
        if let Some(known) = self.buffer.get_mut(key) {
            self.size -= known.size();
            known.add(entry);
            self.size += known.size();
        } else {
            self.size += KEY_OVERHEAD + key.len() + entry.size();
            self.buffer.insert(key.to_vec(), entry);
        }
        if self.size > self.max_bytes { self.spill().map(drop) } else { Ok(()) }
    }

    /// Visits each key once, with its merged entry. Fails if any entry has been lost.
    pub(super) fn each(&mut self, mut visit: impl FnMut(&[u8], &E) -> io::Result<()>) -> io::Result<()> {
        if self.store.is_none() {
            return self.buffer.iter().try_for_each(|(key, entry)| visit(key, entry));
        }
        self.spill()?.each(decode, |key, entry| visit(key, &entry))
    }

    fn spill(&mut self) -> io::Result<&ScratchStore> {
        let store = match self.store.take() {
            Some(store) => store,
            None => self.open()?,
        };
        let (store, mut bytes) = (&*self.store.insert(store), Vec::new());
        self.size = 0;
        for (key, mut entry) in self.buffer.drain() {
            if let Some(earlier) = store.get(&key, decode)? {
                let later = std::mem::replace(&mut entry, earlier);
                entry.add(later);
            }
            bytes.clear();
            entry.encode(&mut bytes);
            store.put(&key, Some(&bytes));
        }
        store.check().map(|()| store)
    }

    fn open(&self) -> io::Result<ScratchStore> {
        let directory = StateDirectory::new(self.path.with_file_name(""), Budget::new(self.max_bytes));
        ScratchStore::open(&directory, &self.path.file_name().unwrap_or_default().to_string_lossy())
    }
}

fn decode<E: Decode>(bytes: &[u8]) -> Option<E> {
    E::decode(&mut Cursor::new(bytes)).ok()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    type Numbers = Vec<i64>;

    impl Entry for Numbers {
        fn size(&self) -> usize {
            8 * self.len()
        }

        fn add(&mut self, later: Self) {
            self.extend(later);
        }
    }

    fn all(spilled: &mut SpillMap<Numbers>) -> BTreeMap<Vec<u8>, Numbers> {
        let mut all = BTreeMap::new();
        let visited = spilled.each(|key, numbers| {
            assert!(all.insert(key.to_vec(), numbers.clone()).is_none(), "a key is visited once");
            Ok(())
        });
        visited.expect("it can be read");
        all
    }

    #[test]
    fn merges_the_entries_of_each_key_with_any_buffer_size() {
        for max_bytes in [3000, 30_000, usize::MAX] {
            let path = std::env::temp_dir().join(format!("spill-{max_bytes}"));
            let (mut spilled, mut map) = (SpillMap::new(path, max_bytes), BTreeMap::<Vec<u8>, Numbers>::new());
            for number in 0..4000_i64 {
                let key = (number * number % 331).to_string().into_bytes();
                spilled.add(&key, vec![number]).expect("the directory is writable");
                map.entry(key).or_default().push(number);
                if number % 1000 == 0 {
                    assert_eq!(all(&mut spilled), map);
                }
            }
            assert_eq!(all(&mut spilled), map);
            assert!(spilled.size <= max_bytes);
            assert_eq!(spilled.store.is_none(), max_bytes == usize::MAX);
        }
    }

    #[test]
    fn a_failed_spill_is_an_error_and_loses_no_entry() {
        let mut spilled = SpillMap::new("/proc/none/spill".into(), 10);
        assert!(spilled.add(b"a", vec![1]).is_err());
        assert_eq!(all(&mut spilled), BTreeMap::from([(b"a".to_vec(), vec![1])]));
    }
}
