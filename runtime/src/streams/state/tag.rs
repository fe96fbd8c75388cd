//! Tags: 32 bits of a key's hash, which an index stores next to the key's location. The index can then grow without
//! reading the keys, and a lookup rarely has to compare a key that does not match.

use std::hash::BuildHasher as _;

use hashbrown::DefaultHashBuilder;

#[derive(Clone, Debug, Default)]
pub(crate) struct Tags(DefaultHashBuilder);

impl Tags {
    #[inline]
    pub(crate) fn of(&self, key: &[u8]) -> u32 {
        u32::try_from(self.0.hash_one(key) >> 32).unwrap_or_default()
    }
}

/// Expands a tag to a hash. The hash table uses only the lowest and the highest bits.
#[inline]
pub(crate) fn hash(tag: u32) -> u64 {
    u64::from(tag) << 32 | u64::from(tag)
}
