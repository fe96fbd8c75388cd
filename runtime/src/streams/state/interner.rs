//! Interns keys, so that all entries of a key share one copy of its bytes.

use std::hash::BuildHasher as _;

use hashbrown::{DefaultHashBuilder, HashTable};

use super::small_key::SmallKey;
use crate::record::bytes::is_same_key;

/// The id of a key, valid while the key is referenced.
pub(crate) type KeyId = u32;

/// The interned keys, with reference counts.
#[derive(Default)]
pub(crate) struct KeyInterner {
    keys: Vec<InternedKey>,
    free: Vec<KeyId>,
    ids: HashTable<KeyId>,
    hasher: DefaultHashBuilder,
}

#[derive(Default)]
struct InternedKey {
    key: SmallKey,
    uses: u32,
}

impl KeyInterner {
    #[inline]
    pub(crate) fn find(&self, key: &[u8]) -> Option<KeyId> {
        let hash = self.hasher.hash_one(key);
        self.ids.find(hash, |key_id| is_same_key(&self.keys[*key_id as usize].key, key)).copied()
    }

    pub(crate) fn key(&self, key_id: KeyId) -> &[u8] {
        &self.keys[key_id as usize].key
    }

    /// Returns the id of a key, and increments its reference count.
    #[inline]
    pub(crate) fn take(&mut self, key: &[u8]) -> KeyId {
        let key_id = self.find(key).unwrap_or_else(|| self.add(key));
        self.keys[key_id as usize].uses += 1;
        key_id
    }

    /// Decrements the reference count. The id is freed when it reaches zero.
    #[inline]
    pub(crate) fn release(&mut self, key_id: KeyId) {
        let name = &mut self.keys[key_id as usize];
        name.uses -= 1;
        if name.uses == 0 {
            let hash = self.hasher.hash_one(&*std::mem::take(&mut name.key));
            if let Ok(entry) = self.ids.find_entry(hash, |found| *found == key_id) {
                entry.remove();
            }
            self.free.push(key_id);
        }
    }

    fn add(&mut self, key: &[u8]) -> KeyId {
        let key_id = self.free.pop().unwrap_or_else(|| {
            self.keys.push(InternedKey::default());
            KeyId::try_from(self.keys.len() - 1).expect("a partition has fewer than 4 billion keys")
        });
        self.keys[key_id as usize].key = key.into();
        let (keys, hasher) = (&self.keys, &self.hasher);
        let hash = hasher.hash_one(key);
        self.ids.insert_unique(hash, key_id, |key_id| hasher.hash_one(&*keys[*key_id as usize].key));
        key_id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_freed_with_its_last_reference() {
        let mut keys = KeyInterner::default();
        let (a, b) = (keys.take(b"a"), keys.take(b"b"));
        assert_eq!((keys.take(b"a"), keys.find(b"b"), keys.key(b)), (a, Some(b), &b"b"[..]));
        keys.release(a);
        assert_eq!(keys.find(b"a"), Some(a));
        keys.release(a);
        assert_eq!((keys.find(b"a"), keys.take(b"c")), (None, a));
    }
}
