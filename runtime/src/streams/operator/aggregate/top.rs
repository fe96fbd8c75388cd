//! The accumulator of `max_by` and `min_by`, with or without a `limit`.

use std::cell::Cell;
use std::mem::take;
use std::sync::Arc;

use topology_codec::{Cursor, Decode, DecodeError, Encode, encode};

use super::ADDED;
use super::collection::{Collection, Owner, read_spilled, write_spilled};
use super::multiset::{Multiset, Order, is_large};
use super::rank::Rank;
use crate::streams::state::elements::ElementStore;

/// The `LIMIT` values with the largest ranks. `min_by` reverses its ranks. Ties are broken by the encoded values, so the result does
/// not depend on the order of the records. With `RETRACTS`, all other values are stored too.
#[derive(Clone, Debug, PartialEq)]
pub struct Top<T, const LIMIT: usize, const RETRACTS: bool> {
    /// Sorted by descending rank. The list and its values are shared, so that a copy for a rollback clones neither.
    values: Arc<[Entry]>,
    /// Replaces `values` while there are too many to store inline. Used only with `RETRACTS`.
    spilled: Option<Box<Multiset<Ranked<T>>>>,
}

/// The bytes of a rank, and a value.
type Ranked<T> = (Vec<u8>, T);

/// An encoded [`Ranked`]. It takes one allocation, however many strings the value has.
#[derive(Clone, Debug, PartialEq)]
struct Entry(Arc<[u8]>);

impl<T: Encode + Decode + Clone, const LIMIT: usize, const RETRACTS: bool> Top<T, LIMIT, RETRACTS> {
    /// Adds a value.
    pub fn add(&mut self, rank: &impl Rank, value: impl Into<T>) {
        self.add_with(rank, || Some(value));
    }

    /// Adds the value that `value` returns, if any. `value` is not called if the rank is too low to matter.
    pub fn add_with<V: Into<T>>(&mut self, rank: &impl Rank, value: impl FnOnce() -> Option<V>) {
        with_buffer(|buffer| {
            rank.write_rank(buffer);
            if let Some(value) = self.admits(buffer).then(value).flatten() {
                self.insert(Entry::new::<T>(buffer, &value.into()));
            }
        });
    }

    /// Retracts a value that was added with this rank.
    pub fn remove(&mut self, rank: &impl Rank, value: impl Into<T>) {
        let entry = with_buffer(|buffer| {
            rank.write_rank(buffer);
            Entry::new::<T>(buffer, &value.into())
        });
        if let Some(spilled) = &mut self.spilled {
            spilled.changes.push((entry.ranked(), -1));
        } else if let Ok(position) = self.search(&entry) {
            self.values = self.values[..position].iter().chain(&self.values[position + 1..]).cloned().collect();
        }
    }

    /// Adds the values of a partial result.
    pub fn merge(&mut self, other: Self) {
        for entry in other.values.iter() {
            if self.admits(entry.split().0) {
                self.insert(entry.clone());
            }
        }
    }

    /// Whether it has no values.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty() && self.spilled.as_ref().is_none_or(|spilled| spilled.first.is_empty())
    }

    /// The first value.
    ///
    /// # Panics
    ///
    /// If it has none.
    pub fn value(&self) -> T {
        self.first().next().expect(ADDED)
    }

    /// The first `LIMIT` values, in order.
    pub fn values(&self) -> Vec<T> {
        self.first().take(LIMIT).collect()
    }

    /// A prefix of the sorted values that includes the first `LIMIT`.
    fn first(&self) -> impl Iterator<Item = T> {
        let spilled = self.spilled.as_ref().map_or(&[][..], |spilled| &spilled.first);
        spilled.iter().map(|(_, value)| value.clone()).chain(self.values.iter().map(Entry::value))
    }

    /// Whether a value with this rank may have to be stored.
    fn admits(&self, rank: &[u8]) -> bool {
        RETRACTS || self.values.get(LIMIT - 1).is_none_or(|last| rank >= last.split().0)
    }

    fn insert(&mut self, entry: Entry) {
        if let Some(spilled) = &mut self.spilled {
            return spilled.changes.push((entry.ranked(), 1));
        }
        let (Ok(position) | Err(position)) = self.search(&entry);
        let ((higher, lower), limit) = (self.values.split_at(position), if RETRACTS { usize::MAX } else { LIMIT });
        self.values = higher.iter().cloned().chain([entry]).chain(lower.iter().cloned()).take(limit).collect();
    }

    fn search(&self, entry: &Entry) -> Result<usize, usize> {
        let (rank, value) = entry.split();
        self.values.binary_search_by(|own| {
            let (own_rank, own_value) = own.split();
            rank.cmp(own_rank).then_with(|| own_value.cmp(value))
        })
    }
}

impl Entry {
    /// The entry of a value whose rank is the content of `buffer`.
    fn new<T: Encode>(buffer: &mut Vec<u8>, value: &T) -> Self {
        // The rank is an array of bytes: its length, the bytes, and a zero. An empty array has only the zero.
        let length = buffer.len();
        encode::index(length, buffer);
        buffer.extend_from_within(..length);
        buffer.extend((length > 0).then_some(0));
        value.encode(buffer);
        Self(buffer[length..].into())
    }

    /// The rank, and the encoded value.
    #[inline]
    fn split(&self) -> (&[u8], &[u8]) {
        let mut cursor = Cursor::new(&self.0);
        let rank = cursor.byte_slice().expect("an entry starts with its rank");
        (rank, &cursor.rest()[usize::from(!rank.is_empty())..])
    }

    fn value<T: Decode>(&self) -> T {
        T::decode(&mut Cursor::new(self.split().1)).expect("a value of `max_by` or `min_by` decodes as it was encoded")
    }

    fn ranked<T: Decode>(&self) -> Ranked<T> {
        (self.split().0.to_vec(), self.value())
    }
}

impl Encode for Entry {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }
}

/// Lends an empty buffer, so that a value whose rank is too low needs no allocation.
#[inline]
fn with_buffer<R>(call: impl FnOnce(&mut Vec<u8>) -> R) -> R {
    thread_local!(static BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) });
    let mut buffer = BUFFER.take();
    buffer.clear();
    let result = call(&mut buffer);
    BUFFER.set(buffer);
    result
}

impl<T: Encode + Decode + Clone, const LIMIT: usize> Collection for Top<T, LIMIT, true> {
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        if is_large(self.values.iter().map(|value| (value, 1))) {
            let values = take(&mut self.values).iter().map(|value| (value.ranked(), 1)).collect();
            self.spilled = Some(Box::new(Multiset::new(origin, values)));
        }
        let write = |(rank, value): &Ranked<T>, out: &mut Vec<u8>| {
            out.extend(rank.iter().map(|byte| !byte));
            value.encode(out);
        };
        let order = Order { write, limit: LIMIT };
        if let Some(values) = self.spilled.as_mut().and_then(|spilled| spilled.settle(&order, owner, elements)) {
            *self = Self { values: entries(&values), spilled: None };
        }
    }

    fn origin(&self) -> Option<i64> {
        Some(self.spilled.as_ref()?.origin)
    }

    fn set_origin(&mut self, origin: i64) {
        self.spilled.iter_mut().for_each(|spilled| spilled.origin = origin);
    }
}

impl<T, const LIMIT: usize, const RETRACTS: bool> Default for Top<T, LIMIT, RETRACTS> {
    fn default() -> Self {
        Self { values: Arc::default(), spilled: None }
    }
}

impl<T: Encode, const LIMIT: usize, const RETRACTS: bool> Encode for Top<T, LIMIT, RETRACTS> {
    fn encode(&self, out: &mut Vec<u8>) {
        write_spilled(self.spilled.as_ref(), out);
        encode::array(&self.values, out, Entry::encode);
    }
}

impl<T: Encode + Decode, const LIMIT: usize, const RETRACTS: bool> Decode for Top<T, LIMIT, RETRACTS> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { spilled: read_spilled(cursor)?, values: entries::<T>(&Vec::decode(cursor)?) })
    }
}

/// Encodes restored values again, because entries are compared by their bytes, and a conversion may have written others.
fn entries<T: Encode>(values: &[Ranked<T>]) -> Arc<[Entry]> {
    let entry = |(rank, value): &Ranked<T>| {
        with_buffer(|buffer| {
            buffer.extend_from_slice(rank);
            Entry::new(buffer, value)
        })
    };
    values.iter().map(entry).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::streams::operator::aggregate::collection::encoded;

    #[test]
    fn an_entry_has_the_stored_format_of_a_rank_and_a_value() {
        for rank in [vec![], vec![0], vec![7; 200]] {
            let ranked = (rank, "tea".to_owned());
            let entry = &entries(std::slice::from_ref(&ranked))[0];
            assert_eq!((encoded(entry), entry.ranked()), (encoded(&ranked), ranked));
        }
    }
}
