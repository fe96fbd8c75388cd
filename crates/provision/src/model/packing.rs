//! Reduces the memory of large ordered maps.

use std::borrow::Borrow;
use std::collections::{BTreeMap, VecDeque, btree_map};
use std::iter::Map;
use std::ops::RangeFrom;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The number of different values with which [`SharedMap::insert`] compares a new one.
const RECENT_VALUES: usize = 32;

/// Rebuilds a map with full nodes. Inserting keys in order leaves each node half empty.
pub(crate) fn shrink_to_fit<K: Ord, V>(map: &mut BTreeMap<K, V>) {
    // Unlike `collect`, `append` frees the old nodes while it fills the new ones, and needs no copy of all entries.
    let mut last = BTreeMap::from_iter(map.pop_last());
    map.append(&mut last);
}

/// An ordered map whose equal values share their memory. Thousands of topics have a handful of different settings, and
/// the ACLs of a manifest all have the same ownership record.
#[derive(Clone, Debug)]
pub struct SharedMap<K, V> {
    entries: BTreeMap<K, Arc<V>>,
    /// The most recently inserted values, newest first.
    recent: VecDeque<Arc<V>>,
}

impl<K: Ord, V: Clone + PartialEq> SharedMap<K, V> {
    /// Sets the value of a key.
    pub fn insert(&mut self, key: K, value: V) {
        let position = self.recent.iter().position(|recent| **recent == value);
        let shared = position.and_then(|position| self.recent.remove(position)).unwrap_or_else(|| Arc::new(value));
        self.recent.push_front(Arc::clone(&shared));
        self.recent.truncate(RECENT_VALUES);
        self.entries.insert(key, shared);
    }

    /// The value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.entries.get(key).map(Arc::as_ref)
    }

    /// Whether the map has a key.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.entries.contains_key(key)
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether the map has no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The keys in order.
    pub fn keys(&self) -> btree_map::Keys<'_, K, Arc<V>> {
        self.entries.keys()
    }

    /// The values in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.entries.values().map(Arc::as_ref)
    }

    /// The entries in order.
    pub fn iter(&self) -> <&Self as IntoIterator>::IntoIter {
        self.into_iter()
    }

    /// The value of a key, to change it for that key alone.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.entries.get_mut(key).map(Arc::make_mut)
    }

    /// Like [`Self::get_mut`], for every key.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.entries.values_mut().map(Arc::make_mut)
    }

    /// Keeps only the entries that match.
    pub fn retain(&mut self, mut keeps: impl FnMut(&K, &V) -> bool) {
        self.entries.retain(|key, value| keeps(key, value));
    }

    pub(crate) fn range(&self, keys: RangeFrom<K>) -> impl Iterator<Item = (&K, &V)> {
        self.entries.range(keys).map(|(key, value)| (key, &**value))
    }

    pub(crate) fn remove(&mut self, key: &K) {
        self.entries.remove(key);
    }

    pub(crate) fn shrink_to_fit(&mut self) {
        shrink_to_fit(&mut self.entries);
    }
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self { entries: BTreeMap::new(), recent: VecDeque::new() }
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for SharedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries
    }
}

impl<K: Eq, V: Eq> Eq for SharedMap<K, V> {}

impl<'m, K, V> IntoIterator for &'m SharedMap<K, V> {
    type Item = (&'m K, &'m V);
    type IntoIter = Map<btree_map::Iter<'m, K, Arc<V>>, fn((&'m K, &'m Arc<V>)) -> Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.entries.iter().map(|(key, value)| (key, &**value))
    }
}

impl<K: Ord, V: Clone + PartialEq> FromIterator<(K, V)> for SharedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::default();
        for (key, value) in entries {
            map.insert(key, value);
        }
        map
    }
}

impl<K: Ord, V: Clone + PartialEq> From<BTreeMap<K, V>> for SharedMap<K, V> {
    fn from(entries: BTreeMap<K, V>) -> Self {
        Self::from_iter(entries)
    }
}

impl<K: Ord, V: Clone> From<SharedMap<K, V>> for BTreeMap<K, V> {
    fn from(map: SharedMap<K, V>) -> Self {
        map.entries.into_iter().map(|(key, value)| (key, Arc::unwrap_or_clone(value))).collect()
    }
}

impl<K: Serialize, V: Serialize> Serialize for SharedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}

impl<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de> + Clone + PartialEq> Deserialize<'de> for SharedMap<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BTreeMap::deserialize(deserializer).map(Self::from)
    }
}
