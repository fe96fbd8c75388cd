//! The spilled form of the accumulators that can retract any value: a sorted multiset with one element for each
//! distinct value.
//!
//! The accumulator caches the first values, which are its result, and scans the elements only if those may change.

use std::iter::repeat_n;
use std::mem::take;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::collection::{Owner, encoded, read_element};
use crate::streams::state::elements::ElementStore;

/// The largest weight of an inline multiset. Each occurrence of a value weighs its encoded size plus `OVERHEAD`.
const MAX_INLINE_WEIGHT: i64 = 1024;
const OVERHEAD: i64 = 16;

/// The summary of a spilled multiset.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Multiset<T> {
    pub(super) origin: i64,
    /// The number of distinct values.
    pub(super) len: i64,
    weight: i64,
    /// The first values in order, with their repetitions.
    pub(super) first: Vec<T>,
    /// The changes of the record in flight: values, and how many occurrences each gains or loses.
    pub(super) changes: Vec<(T, i64)>,
}

pub(super) struct Order<T> {
    /// Appends bytes that sort as the value does, and that identify it.
    pub(super) write: fn(&T, &mut Vec<u8>),
    /// How many values the result has.
    pub(super) limit: usize,
}

/// Whether values with these numbers of occurrences must be spilled.
pub(super) fn is_large<'v, T: Encode + 'v>(counts: impl Iterator<Item = (&'v T, i64)>) -> bool {
    let mut buffer = Vec::new();
    counts.map(|(value, count)| weight(value, &mut buffer) * count).sum::<i64>() > MAX_INLINE_WEIGHT
}

fn weight(value: &impl Encode, buffer: &mut Vec<u8>) -> i64 {
    buffer.clear();
    value.encode(buffer);
    i64::try_from(buffer.len()).unwrap_or_default() + OVERHEAD
}

impl<T: Encode + Decode + Clone> Multiset<T> {
    /// A multiset to which the next `settle` adds these values.
    pub(super) fn new(origin: i64, changes: Vec<(T, i64)>) -> Self {
        Self { origin, len: 0, weight: 0, first: Vec::new(), changes }
    }

    /// Applies the changes to `elements`. If the multiset is now small, deletes its elements and returns the values.
    pub(super) fn settle(&mut self, order: &Order<T>, owner: Owner<'_>, elements: &mut ElementStore) -> Option<Vec<T>> {
        let prefix = owner.prefix(self.origin);
        let name = |value: &T| {
            let mut name = prefix.clone();
            (order.write)(value, &mut name);
            name
        };
        let changed = take(&mut self.changes).into_iter().map(|(value, count)| {
            let name = name(&value);
            self.apply(name.clone(), (value, count), elements);
            name
        });
        let earliest_change = changed.min()?;
        if self.weight <= MAX_INLINE_WEIGHT {
            return Some(elements.take(&prefix).iter().flat_map(|(_, element)| occurrences(element)).collect());
        }
        if self.first.get(order.limit - 1).is_none_or(|last| earliest_change <= name(last)) {
            // On disk, a scan from the start would have to skip every value that was retracted since the last compaction.
            let start = self.first.first().map(name).into_iter().fold(earliest_change, Ord::min);
            let sorted = elements.scan(&prefix, &start).flat_map(|(_, element)| occurrences(&element));
            self.first = sorted.take(order.limit).collect();
        }
        None
    }

    /// Changes the count of a value. Retracting an absent value has no effect.
    fn apply(&mut self, name: Vec<u8>, (value, change): (T, i64), elements: &mut ElementStore) {
        let (before, value) = elements.get(&name).map_or((0, value), |element| read_element::<(i64, T)>(&element));
        let after = (before + change).max(0);
        self.len += after.signum() - before.signum();
        self.weight += (after - before) * weight(&value, &mut Vec::new());
        elements.set(name, (after > 0).then(|| encoded(&(after, value))), before > 0);
    }
}

/// The value of an element, repeated by its count.
fn occurrences<T: Decode + Clone>(element: &[u8]) -> impl Iterator<Item = T> + use<T> {
    let (count, value): (i64, T) = read_element(element);
    repeat_n(value, count.try_into().unwrap_or_default())
}

impl<T: Encode> Encode for Multiset<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        (self.origin, (self.len, self.weight)).encode(out);
        self.first.encode(out);
    }
}

impl<T: Decode> Decode for Multiset<T> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (origin, (len, weight)) = Decode::decode(cursor)?;
        Ok(Self { origin, len, weight, first: Decode::decode(cursor)?, changes: Vec::new() })
    }
}
