//! A cache of hash indexes, each derived from the numbered elements under one prefix.
//!
//! An index is dropped when one of its elements changes, so rollbacks, restores and deletions need not maintain it.

use hashbrown::HashMap;

/// A larger index is never evicted, because rebuilding it for each record would be too slow. Only the replay of a processor
/// whose stores are in memory has one on disk.
const MAX_EVICTED_ENTRIES: usize = 8192;

/// A set of bits for each hash.
pub(crate) struct HashIndex {
    prefix: Vec<u8>,
    bits: Bits,
}

/// The hashes are stored as bytes, because the alignment of a `u64` would add 60 % of padding.
type Bits = HashMap<[u8; 8], u16>;

#[derive(Default)]
pub(super) struct IndexCache {
    by_prefix: HashMap<Vec<u8>, Bits>,
    /// The estimated size of the indexes that can be evicted.
    bytes: usize,
}

impl HashIndex {
    pub(crate) fn new(prefix: &[u8], capacity: usize) -> Self {
        Self { prefix: prefix.to_vec(), bits: Bits::with_capacity(capacity) }
    }

    pub(crate) fn get(&self, hash: u64) -> u16 {
        self.bits.get(&hash.to_le_bytes()).copied().unwrap_or_default()
    }

    pub(crate) fn add(&mut self, hash: u64, bits: u16) {
        *self.bits.entry(hash.to_le_bytes()).or_default() |= bits;
    }

    fn evictable_bytes(&self) -> usize {
        if self.bits.len() > MAX_EVICTED_ENTRIES { 0 } else { self.bits.allocation_size() + self.prefix.len() + 128 }
    }
}

impl IndexCache {
    pub(super) fn take(&mut self, prefix: &[u8]) -> Option<HashIndex> {
        let index = self.by_prefix.remove_entry(prefix).map(|(prefix, bits)| HashIndex { prefix, bits })?;
        self.bytes -= index.evictable_bytes();
        Some(index)
    }

    /// Adds an index that is not cached. Evicts the others first if they exceed `limit` bytes.
    pub(super) fn insert(&mut self, index: HashIndex, limit: usize) {
        if self.bytes > limit {
            self.by_prefix.retain(|_, bits| bits.len() > MAX_EVICTED_ENTRIES);
            self.bytes = 0;
        }
        self.bytes += index.evictable_bytes();
        self.by_prefix.insert(index.prefix, index.bits);
    }

    /// Drops the index that covers an element. The name of such an element is the prefix, followed by its number.
    pub(super) fn invalidate(&mut self, name: &[u8]) {
        if let Some((prefix, _)) = name.split_last_chunk::<8>().filter(|_| !self.by_prefix.is_empty()) {
            self.take(prefix);
        }
    }
}
