//! A temporary map on disk, shared between threads. It holds the rows of a global table, or the rows that a replay
//! compares. It needs no checkpoints, because each run reads those rows from the beginning.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::directory::StateDirectory;
use super::tree::Tree;
use super::{CHECKPOINT, Disk, MAX_NAME};

pub(crate) struct ScratchStore {
    tree: Arc<Tree>,
    entries: Disk,
    /// Serializes writes to the tree.
    writer: Mutex<()>,
}

impl ScratchStore {
    pub(crate) fn open(directory: &StateDirectory, name: &str) -> io::Result<Self> {
        let lease = directory.lease(name)?;
        lease.clear()?;
        let tree = Tree::open(lease, &directory.budget, (&[CHECKPOINT], |_: &[u8]| false))?;
        tree.discard();
        Ok(Self { entries: Disk::of(&tree), tree, writer: Mutex::default() })
    }

    /// Sets or removes a value. Blocks while writes are too far ahead of the running flush.
    pub(crate) fn put(&self, key: &[u8], value: Option<&[u8]>) {
        let _writer = self.lock();
        match value {
            Some(value) => self.entries.put(&self.entries.name(key), value),
            None => self.entries.remove(&self.entries.name(key)),
        }
        if self.tree.is_full() && self.tree.can_seal() {
            self.tree.seal();
            self.tree.flush();
        }
    }

    /// The decoded value of a key. Fails if any read or write has failed, because the key may then be missing by mistake.
    pub(crate) fn get<T>(&self, key: &[u8], decode: impl FnOnce(&[u8]) -> Option<T>) -> io::Result<Option<T>> {
        // Computing the local name of a long key can write to the dictionary of long keys.
        let _writer = (key.len() > MAX_NAME).then(|| self.lock());
        let value = self.entries.get(&self.entries.name(key)).and_then(|bytes| self.entries.check(decode(&bytes)));
        self.check().map(|()| value)
    }

    /// Visits every key with its decoded value. Fails as [`get`](Self::get) does.
    pub(crate) fn each<T>(
        &self,
        decode: impl Fn(&[u8]) -> Option<T>,
        mut visit: impl FnMut(&[u8], T) -> io::Result<()>,
    ) -> io::Result<()> {
        for (name, bytes) in self.entries.scan(&[]) {
            let (key, value) = (self.entries.key_of(&name), self.entries.check(decode(&bytes)));
            self.check()?;
            value.map_or(Ok(()), |value| visit(&key, value))?;
        }
        self.check()
    }

    pub(crate) fn check(&self) -> io::Result<()> {
        self.tree.check()
    }

    fn lock(&self) -> MutexGuard<'_, ()> {
        self.writer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for ScratchStore {
    fn drop(&mut self) {
        self.tree.quiesce();
    }
}
