//! Collects into a `BTreeMap` with little generated code. It is here because the CLI's other crates depend on this one.

use std::collections::BTreeMap;

/// Replaces `collect`, for which the standard library compiles another copy of its stable sort at every call.
///
/// Keep `collect` for maps with many thousand entries: it builds them faster, and in about half the memory.
pub trait CollectMap<K: Ord, V>: Iterator<Item = (K, V)> + Sized {
    /// Inserts the pairs in order. As with `collect`, the last value of a key wins.
    fn collect_map(self) -> BTreeMap<K, V> {
        let mut map = BTreeMap::new();
        for (key, value) in self {
            map.insert(key, value);
        }
        map
    }
}

impl<K: Ord, V, I: Iterator<Item = (K, V)>> CollectMap<K, V> for I {}
