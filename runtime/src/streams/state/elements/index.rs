//! A cache of hash indexes, each derived from the numbered elements under one prefix.
//!
//! An index is dropped when one of its elements changes, so rollbacks, restores and deletions need not maintain it.

use hashbrown::HashMap;

/// A larger index is never evicted, because rebuilding it for each record would be too slow. Only the replay of a processor
/// whose stores are in memory has one on disk.
const MAX_EVICTED_ENTRIES: usize = 8192;
/// How often an index is scanned before it becomes a hash table, which costs about as much to build. A store on disk with
/// many keys evicts most indexes earlier.
const MAX_SCANS: u8 = 32;

/// A set of bits for each hash.
pub(crate) struct HashIndex {
    prefix: Vec<u8>,
    bits: Bits,
}

/// The hashes are stored as bytes, because the alignment of a `u64` would add 60 % of padding.
enum Bits {
    Listed { entries: Vec<([u8; 8], u16)>, scans: u8 },
    Hashed(HashMap<[u8; 8], u16>),
}

#[derive(Default)]
pub(super) struct IndexCache {
    by_prefix: HashMap<Vec<u8>, Bits>,
    /// The estimated size of the indexes that can be evicted.
    bytes: usize,
}

impl HashIndex {
    pub(crate) fn new(prefix: &[u8], capacity: usize) -> Self {
        Self { prefix: prefix.to_vec(), bits: Bits::Listed { entries: Vec::with_capacity(capacity), scans: 0 } }
    }

    pub(crate) fn get(&mut self, hash: u64) -> u16 {
        if let Bits::Listed { entries, scans: MAX_SCANS } = &self.bits {
            let mut table = HashMap::<_, u16>::with_capacity(entries.len());
            entries.iter().for_each(|(hash, bits)| *table.entry(*hash).or_default() |= bits);
            self.bits = Bits::Hashed(table);
        }
        let hash = hash.to_le_bytes();
        match &mut self.bits {
            Bits::Listed { entries, scans } => {
                *scans += 1;
                entries.iter().filter(|(other, _)| *other == hash).fold(0, |all, (_, bits)| all | bits)
            }
            Bits::Hashed(table) => table.get(&hash).copied().unwrap_or_default(),
        }
    }

    #[inline]
    pub(crate) fn add(&mut self, hash: u64, bits: u16) {
        match &mut self.bits {
            Bits::Listed { entries, .. } => entries.push((hash.to_le_bytes(), bits)),
            Bits::Hashed(table) => *table.entry(hash.to_le_bytes()).or_default() |= bits,
        }
    }

    fn evictable_bytes(&self) -> usize {
        if self.bits.len() > MAX_EVICTED_ENTRIES { 0 } else { self.bits.allocation_size() + self.prefix.len() + 128 }
    }
}

impl Bits {
    fn len(&self) -> usize {
        match self {
            Self::Listed { entries, .. } => entries.len(),
            Self::Hashed(table) => table.len(),
        }
    }

    fn allocation_size(&self) -> usize {
        match self {
            Self::Listed { entries, .. } => entries.capacity() * size_of::<([u8; 8], u16)>(),
            Self::Hashed(table) => table.allocation_size(),
        }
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
