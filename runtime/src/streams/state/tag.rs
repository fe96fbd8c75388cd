//! Tags: 32 bits of a key's hash, which indexes store next to the key's location. An index can then grow without
//! reading keys, and a lookup rarely compares the wrong key.

use std::hash::BuildHasher as _;

use hashbrown::DefaultHashBuilder;

/// Computes the tags of keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tags(DefaultHashBuilder);

impl Tags {
    pub(crate) fn of(&self, key: &[u8]) -> u32 {
        u32::try_from(self.0.hash_one(key) >> 32).unwrap_or_default()
    }
}

/// Expands a tag to a hash. The hash table uses only the lowest and the highest bits.
pub(crate) fn hash(tag: u32) -> u64 {
    u64::from(tag) << 32 | u64::from(tag)
}
