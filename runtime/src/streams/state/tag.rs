//! A part of a key's hash, which indexes keep beside the place of the key: so they grow without a look at the keys, and look at
//! few that are not the one they are asked for.

use std::hash::BuildHasher as _;

use hashbrown::DefaultHashBuilder;

/// Gives keys their tags.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tags(DefaultHashBuilder);

impl Tags {
    pub(crate) fn of(&self, key: &[u8]) -> u32 {
        u32::try_from(self.0.hash_one(key) >> 32).unwrap_or_default()
    }
}

/// What an index needs of a hash: its lowest and its highest bits.
pub(crate) fn hash(tag: u32) -> u64 {
    u64::from(tag) << 32 | u64::from(tag)
}
