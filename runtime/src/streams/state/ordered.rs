//! The entries of each key, ordered by a sort key.
//!
//! Most keys have few entries, which are added and removed at either end. That cost is independent of the key count.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use super::interner::KeyId;

pub(crate) struct OrderedEntries<P, T> {
    keys: Vec<VecDeque<(P, T)>>,
}

impl<P, T> Default for OrderedEntries<P, T> {
    fn default() -> Self {
        Self { keys: Vec::new() }
    }
}

impl<P: Copy + Ord, T> OrderedEntries<P, T> {
    pub(crate) fn get(&self, (key, sort_key): (KeyId, P)) -> Option<&T> {
        let entries = self.keys.get(key as usize)?;
        entries.get(entries.binary_search_by_key(&sort_key, |(sort_key, _)| *sort_key).ok()?).map(|(_, value)| value)
    }

    pub(crate) fn get_mut(&mut self, (key, sort_key): (KeyId, P)) -> Option<&mut T> {
        let entries = self.keys.get_mut(key as usize)?;
        let at = entries.binary_search_by_key(&sort_key, |(sort_key, _)| *sort_key).ok()?;
        entries.get_mut(at).map(|(_, value)| value)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (KeyId, P, &T)> {
        let keys = (0..).zip(&self.keys);
        keys.flat_map(|(key, entries)| entries.iter().map(move |(sort_key, value)| (key, *sort_key, value)))
    }

    /// The entries of a key in a range of sort keys, in order.
    pub(crate) fn range(&self, key: KeyId, sort_keys: RangeInclusive<P>) -> impl DoubleEndedIterator<Item = (P, &T)> {
        let (first, last) = sort_keys.into_inner();
        self.keys.get(key as usize).into_iter().flat_map(move |entries| {
            let from = entries.partition_point(|(sort_key, _)| *sort_key < first);
            let to = entries.partition_point(|(sort_key, _)| *sort_key <= last);
            entries.range(from..to.max(from)).map(|(sort_key, value)| (*sort_key, value))
        })
    }

    /// The entry at a sort key, and whether `make` has just created it.
    pub(crate) fn entry(&mut self, (key, sort_key): (KeyId, P), make: impl FnOnce() -> T) -> (&mut T, bool) {
        let key = key as usize;
        if self.keys.len() <= key {
            self.keys.resize_with(key + 1, VecDeque::new);
        }
        let entries = &mut self.keys[key];
        let found = entries.binary_search_by_key(&sort_key, |(sort_key, _)| *sort_key);
        let (Ok(at) | Err(at)) = found;
        if found.is_err() {
            // Most keys never get a second entry, and the first allocation would have room for four.
            entries.reserve_exact(usize::from(entries.capacity() == 0));
            entries.insert(at, (sort_key, make()));
        }
        (&mut entries[at].1, found.is_err())
    }

    pub(crate) fn remove(&mut self, (key, sort_key): (KeyId, P)) {
        let Some(entries) = self.keys.get_mut(key as usize) else { return };
        if let Ok(at) = entries.binary_search_by_key(&sort_key, |(sort_key, _)| *sort_key) {
            entries.remove(at);
        }
        if entries.is_empty() {
            // The key may never recur, so release its memory.
            *entries = VecDeque::new();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_sorted_whatever_their_arrival_order() {
        let mut sort_keys = OrderedEntries::default();
        for sort_key in [5, 1, 9, 3] {
            assert_eq!(sort_keys.entry((7, sort_key), || sort_key * 10), (&mut (sort_key * 10), true));
        }
        sort_keys.remove((7, 9));
        assert_eq!(sort_keys.entry((7, 3), || 0), (&mut 30, false));
        assert_eq!(sort_keys.range(7, 2..=9).collect::<Vec<_>>(), [(3, &30), (5, &50)]);
        assert_eq!((sort_keys.range(7, 6..=9).count(), sort_keys.range(8, 0..=9).count()), (0, 0));
        assert_eq!((sort_keys.get((7, 1)), sort_keys.get((7, 9)), sort_keys.get((0, 1))), (Some(&10), None, None));
    }
}
