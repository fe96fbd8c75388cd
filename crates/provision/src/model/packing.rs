//! Reduces the memory of large ordered maps.

use std::collections::BTreeMap;

/// Rebuilds a map with full nodes. Inserting keys in order leaves each node half empty.
pub(crate) fn shrink_to_fit<K: Ord, V>(map: &mut BTreeMap<K, V>) {
    // Unlike `collect`, `append` frees the old nodes while it fills the new ones, and needs no copy of all entries.
    let mut last = BTreeMap::from_iter(map.pop_last());
    map.append(&mut last);
}
