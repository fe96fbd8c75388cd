//! State on disk: one log-structured merge tree for each store and partition.
//!
//! The tree mirrors the changelog. A store writes each change to both, and reads the tree on a cache miss. Writes go to
//! the tree's write buffer. A buffer is flushed as a whole, together with a changelog offset, and only after its
//! transaction has committed. So the files are always a checkpoint of committed state, and the changelog serves as
//! their write-ahead log.
//!
//! Reads and writes return no errors. A failed read finds nothing, and marks the tree as faulty. The task checks for a
//! fault before each commit.
//!
//! `lsm-tree` is the tree of fjall without its write-ahead log. It has no Cargo feature apart from `streams`, because
//! `replay` spills the tables of every stateful service, and the rows that it compares.
//!
//! * [`directory`]: where the trees are, and which process owns each. [`budget`]: the memory that they share.
//! * [`tree`]: one tree, with its background flush and compaction. [`verify`]: checksums that `lsm-tree` skips.
//! * [`checkpoint`]: when a tree is flushed, and when its files can be reused.
//! * [`time_index`]: keys in the order of their due times.
//! * [`scratch`]: a tree without checkpoints, for a global table.

pub(crate) mod budget;
pub(crate) mod checkpoint;
pub(crate) mod directory;
pub(crate) mod scratch;
pub(crate) mod time_index;
mod tree;
mod verify;

use std::borrow::Cow;
use std::fmt;
use std::hash::Hasher as _;
use std::ops::Bound;
use std::sync::Arc;

pub(crate) use lsm_tree::Slice;
use topology_codec::{Decode, Encode};

use super::store::{IncompatibleState, StateFingerprint};
use crate::streams::operator::aggregate::Fnv;
use tree::Tree;
pub(crate) use tree::is_repaired_by_rebuild;

/// Key prefixes that divide a tree into its checkpoint, its dictionary of long keys and the store's data.
const CHECKPOINT: u8 = 0;
const LONG_KEYS: u8 = 1;
const STORE: u8 = 2;

/// Key prefixes that divide the store's data into sections.
const SUMMARY: u8 = 0;
pub(crate) const ENTRIES: u8 = 1;
pub(crate) const TIME_INDEX: u8 = 2;
pub(crate) const ELEMENTS: u8 = 3;
/// Contains all other sections of a store with a time to live. Another format of such a store needs another prefix.
pub(crate) const EXPIRING: u8 = 0x10;

/// The longest key that is written to the tree unchanged; `Disk::name` shortens longer keys. The tree accepts keys of
/// at most 64 KiB, but Kafka accepts much larger ones.
pub(crate) const MAX_NAME: usize = if cfg!(test) { 24 } else { 4096 };

/// A section of a tree: the records whose keys start with one prefix.
#[doc(hidden)]
#[derive(Clone)]
pub struct Disk {
    tree: Arc<Tree>,
    prefix: Vec<u8>,
}

/// An iterator over records in key order, without the prefix of their section. Later writes do not disturb it.
pub(crate) type Scan = Box<dyn DoubleEndedIterator<Item = (Vec<u8>, Slice)> + Send>;

impl Disk {
    fn of(tree: &Arc<Tree>) -> Self {
        Self { tree: Arc::clone(tree), prefix: vec![STORE] }
    }

    /// The sub-section of the keys that start with `prefix`.
    pub(crate) fn section(&self, prefix: &[u8]) -> Self {
        Self { tree: Arc::clone(&self.tree), prefix: self.key(prefix) }
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<Slice> {
        self.tree.get(&self.key(key))
    }

    pub(crate) fn put(&self, key: &[u8], value: &[u8]) {
        self.tree.put(self.key(key).into(), Some(value));
    }

    pub(crate) fn remove(&self, key: &[u8]) {
        self.tree.put(self.key(key).into(), None);
    }

    /// The records whose keys start with `prefix`.
    pub(crate) fn scan(&self, prefix: &[u8]) -> Scan {
        self.scan_from(prefix, prefix)
    }

    /// The records from `first` on.
    pub(crate) fn tail(&self, first: &[u8]) -> Scan {
        self.scan_from(&[], first)
    }

    /// The records from `first` to `last`, inclusive.
    pub(crate) fn range(&self, first: &[u8], last: &[u8]) -> Scan {
        self.tree.range(self.key(first), Bound::Included(self.key(last)), self.prefix.len())
    }

    /// The records whose keys start with `prefix`, from `first` on.
    pub(crate) fn scan_from(&self, prefix: &[u8], first: &[u8]) -> Scan {
        let within = self.key(prefix);
        // Every prefix starts with a byte below 0xff, so it has a successor.
        let length = within.iter().rposition(|byte| *byte < u8::MAX).unwrap_or_default();
        let end = [&within[..length], &[within[length] + 1]].concat();
        self.tree.range(self.key(first), Bound::Excluded(end), self.prefix.len())
    }

    fn key(&self, key: &[u8]) -> Vec<u8> {
        [&self.prefix, key].concat()
    }

    /// The local name of a key, under which the tree stores it. A short key is its own name. A long key is named by its
    /// first [`MAX_NAME`] bytes, followed by its id in the dictionary of long keys.
    pub(crate) fn name<'k>(&self, key: &'k [u8]) -> Cow<'k, [u8]> {
        if key.len() <= MAX_NAME {
            return Cow::Borrowed(key);
        }
        let (dictionary, mut hasher) = (self.long_keys(), Fnv::default());
        hasher.write(key);
        let mut number = hasher.finish();
        loop {
            match dictionary.get(&number.to_be_bytes()) {
                Some(other) if *other != *key => number = number.wrapping_add(1),
                Some(_) => break,
                None => break dictionary.put(&number.to_be_bytes(), key),
            }
        }
        Cow::Owned([&key[..MAX_NAME], &number.to_be_bytes()].concat())
    }

    /// The inverse of [`name`](Self::name).
    pub(crate) fn key_of<'n>(&self, name: &'n [u8]) -> Cow<'n, [u8]> {
        let Some(number) = name.get(MAX_NAME..).filter(|number| !number.is_empty()) else { return Cow::Borrowed(name) };
        self.check(self.long_keys().get(number)).map_or(Cow::Borrowed(name), |key| Cow::Owned(key.to_vec()))
    }

    fn long_keys(&self) -> Self {
        Self { tree: Arc::clone(&self.tree), prefix: vec![LONG_KEYS] }
    }

    /// Marks the tree as corrupt if `found` is `None`: a required record is missing or cannot be decoded.
    pub(crate) fn check<T>(&self, found: Option<T>) -> Option<T> {
        if found.is_none() {
            self.tree.fail(&tree::corrupt("a record is missing or cannot be decoded"));
        }
        found
    }

    /// Saves a store's metadata, such as its number of records.
    pub(crate) fn write_summary(&self, fingerprint: StateFingerprint, summary: &impl Encode) {
        let mut bytes = Vec::new();
        fingerprint.write(summary, &mut bytes);
        self.put(&[SUMMARY], &bytes);
    }

    /// The summary of the last checkpoint; `None` if the tree is new.
    pub(crate) fn summary<T: Decode>(&self, fingerprint: StateFingerprint) -> Result<Option<T>, IncompatibleState> {
        if self.tree.is_new() {
            return Ok(None);
        }
        fingerprint.read(&self.get(&[SUMMARY]).ok_or(IncompatibleState)?).map(Some)
    }

    /// How many bytes of decoded values the store may cache.
    pub(crate) fn cache_limit(&self) -> usize {
        self.tree.budget().value_cache()
    }
}

/// Encodes a time so that the bytes sort as the times do.
pub(crate) fn sortable(time: i64) -> [u8; 8] {
    (time ^ i64::MIN).to_be_bytes()
}

/// The inverse of [`sortable`].
pub(crate) fn from_sortable(bytes: [u8; 8]) -> i64 {
    i64::from_be_bytes(bytes) ^ i64::MIN
}

/// Encodes the timestamp and the value of a changelog record as the value of a local record.
pub(crate) fn timestamped(time: i64, value: &[u8]) -> Vec<u8> {
    [&time.to_le_bytes(), value].concat()
}

/// Decodes what [`timestamped`] has encoded.
pub(crate) fn read_timestamped<V: Decode>(fingerprint: StateFingerprint, record: &[u8]) -> Option<(V, i64)> {
    let (time, value) = record.split_first_chunk()?;
    Some((fingerprint.read(value).ok()?, i64::from_le_bytes(*time)))
}

/// Estimates the memory of a cached entry from the encoded size of its key and value.
pub(crate) fn cached_size<V>(encoded: usize) -> usize {
    // Vectors and hash tables are half empty after they grow, and each string adds allocation overhead.
    2 * (size_of::<V>() + encoded) + 128
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Disk").field("path", &self.tree.path()).field("prefix", &self.prefix).finish()
    }
}

#[cfg(test)]
pub(crate) mod tests;
