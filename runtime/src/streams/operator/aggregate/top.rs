//! The accumulator of `max_by` and `min_by`, with or without a `limit`.

use std::borrow::Cow;
use std::cell::Cell;
use std::mem::take;
use std::sync::Arc;

use topology_codec::{Cursor, Decode, DecodeError, Encode, encode};

use super::ADDED;
use super::collection::{Collection, Owner, encoded, read_spilled, write_spilled};
use super::multiset::{Multiset, Order, is_large};
use super::rank::Rank;
use crate::streams::state::elements::ElementStore;

/// The `LIMIT` values with the largest ranks. `min_by` reverses its ranks. Ties are broken by the encoded values, so the result does
/// not depend on the order of the records. With `RETRACTS`, all other values are stored too.
#[derive(Clone, Debug, PartialEq)]
pub struct Top<T, const LIMIT: usize, const RETRACTS: bool> {
    /// Sorted by descending rank. The list and its values are shared, so that a copy for a rollback clones neither.
    values: Arc<[Entry<T>]>,
    /// Replaces `values` while there are too many to store inline. Used only with `RETRACTS`.
    spilled: Option<Box<Multiset<Ranked<T>>>>,
}

/// The bytes of a rank, and a value.
type Ranked<T> = (Vec<u8>, T);

/// A [`Ranked`] that is cheap to clone. It has two forms, because [`Top`] does not require `T` to be both `Encode` and `Decode`.
#[derive(Clone, Debug)]
enum Entry<T> {
    Decoded(Arc<Ranked<T>>),
    /// Its encoding, and the function that decodes its value. It takes one allocation, however many strings the value has.
    Encoded(Arc<[u8]>, fn(&[u8]) -> T),
}

impl<T: Encode + Clone, const LIMIT: usize, const RETRACTS: bool> Top<T, LIMIT, RETRACTS> {
    /// Adds a value.
    pub fn add(&mut self, rank: &impl Rank, value: impl Into<T>) {
        with_buffer(|buffer| {
            rank.write_rank(buffer);
            if self.admits(buffer) {
                self.insert(Entry::new((buffer.clone(), value.into())));
            }
        });
    }

    /// Adds the value that `value` returns, if any. `value` is not called if the rank is too low to matter.
    pub fn add_with<V: Into<T>>(&mut self, rank: &impl Rank, value: impl FnOnce() -> Option<V>)
    where
        T: Decode,
    {
        with_buffer(|buffer| {
            rank.write_rank(buffer);
            if let Some(value) = self.admits(buffer).then(value).flatten() {
                self.insert(Entry::encoded(buffer, &value.into()));
            }
        });
    }

    /// Retracts a value that was added with this rank.
    pub fn remove(&mut self, rank: &impl Rank, value: impl Into<T>) {
        let mut ranked = (Vec::new(), value.into());
        rank.write_rank(&mut ranked.0);
        if let Some(spilled) = &mut self.spilled {
            spilled.changes.push((ranked, -1));
        } else if let Ok(position) = self.search(&Entry::new(ranked)) {
            self.values = self.values[..position].iter().chain(&self.values[position + 1..]).cloned().collect();
        }
    }

    /// Adds the values of a partial result.
    pub fn merge(&mut self, other: Self) {
        for entry in other.values.iter() {
            if self.admits(entry.rank()) {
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
        spilled.iter().map(|(_, value)| value.clone()).chain(self.values.iter().map(Entry::to_value))
    }

    /// Whether a value with this rank may have to be stored.
    fn admits(&self, rank: &[u8]) -> bool {
        RETRACTS || self.values.get(LIMIT - 1).is_none_or(|last| rank >= last.rank())
    }

    fn insert(&mut self, entry: Entry<T>) {
        if let Some(spilled) = &mut self.spilled {
            return spilled.changes.push((entry.ranked(), 1));
        }
        let (Ok(position) | Err(position)) = self.search(&entry);
        let ((higher, lower), limit) = (self.values.split_at(position), if RETRACTS { usize::MAX } else { LIMIT });
        self.values = higher.iter().cloned().chain([entry]).chain(lower.iter().cloned()).take(limit).collect();
    }

    fn search(&self, entry: &Entry<T>) -> Result<usize, usize> {
        let rank = entry.rank();
        self.values
            .binary_search_by(|own| rank.cmp(own.rank()).then_with(|| own.value_bytes().cmp(&entry.value_bytes())))
    }
}

impl<T> Entry<T> {
    fn new(ranked: Ranked<T>) -> Self {
        Self::Decoded(Arc::new(ranked))
    }

    /// The encoded entry of a value whose rank is the content of `buffer`.
    fn encoded(buffer: &mut Vec<u8>, value: &T) -> Self
    where
        T: Encode + Decode,
    {
        // The rank is an array of bytes: its length, the bytes, and a zero. An empty array has only the zero.
        let length = buffer.len();
        encode::index(length, buffer);
        buffer.extend_from_within(..length);
        buffer.extend((length > 0).then_some(0));
        value.encode(buffer);
        Self::Encoded(buffer[length..].into(), |bytes| {
            T::decode(&mut Cursor::new(bytes)).expect("a value of `max_by` or `min_by` decodes as it was encoded")
        })
    }

    #[inline]
    fn rank(&self) -> &[u8] {
        match self {
            Self::Decoded(ranked) => &ranked.0,
            Self::Encoded(bytes, _) => split(bytes).0,
        }
    }

    fn with_value<R>(&self, call: impl FnOnce(&T) -> R) -> R {
        match self {
            Self::Decoded(ranked) => call(&ranked.1),
            Self::Encoded(bytes, decode) => call(&decode(split(bytes).1)),
        }
    }
}

impl<T: Encode + Clone> Entry<T> {
    fn to_value(&self) -> T {
        match self {
            Self::Decoded(ranked) => ranked.1.clone(),
            Self::Encoded(bytes, decode) => decode(split(bytes).1),
        }
    }

    fn value_bytes(&self) -> Cow<'_, [u8]> {
        match self {
            Self::Decoded(ranked) => Cow::Owned(encoded(&ranked.1)),
            Self::Encoded(bytes, _) => Cow::Borrowed(split(bytes).1),
        }
    }

    fn ranked(&self) -> Ranked<T> {
        (self.rank().to_vec(), self.to_value())
    }
}

impl<T: PartialEq> PartialEq for Entry<T> {
    fn eq(&self, other: &Self) -> bool {
        self.rank() == other.rank() && self.with_value(|own| other.with_value(|other| own == other))
    }
}

impl<T: Encode> Encode for Entry<T> {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Decoded(ranked) => ranked.encode(out),
            Self::Encoded(bytes, _) => out.extend_from_slice(bytes),
        }
    }
}

/// The rank and the encoded value of an encoded entry.
#[inline]
fn split(entry: &[u8]) -> (&[u8], &[u8]) {
    let mut cursor = Cursor::new(entry);
    let rank = cursor.byte_slice().expect("an entry starts with its rank");
    (rank, &cursor.rest()[usize::from(!rank.is_empty())..])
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
            *self = Self { values: values.into_iter().map(Entry::new).collect(), spilled: None };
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

impl<T: Decode, const LIMIT: usize, const RETRACTS: bool> Decode for Top<T, LIMIT, RETRACTS> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let spilled = read_spilled(cursor)?;
        Ok(Self { spilled, values: Vec::decode(cursor)?.into_iter().map(Entry::new).collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_has_the_stored_format_of_a_rank_and_a_value() {
        for rank in [vec![], vec![0], vec![7; 200]] {
            let ranked = (rank, "tea".to_owned());
            let entry = Entry::encoded(&mut ranked.0.clone(), &ranked.1);
            assert_eq!(encoded(&entry), encoded(&ranked));
            assert_eq!(entry, Entry::new(ranked));
        }
    }

    /// The functions have the bounds that 0.2.0-beta required.
    #[test]
    fn added_and_restored_values_are_ordered_and_retracted_alike() {
        fn restore<T: Decode>(bytes: &[u8]) -> Top<T, 3, true> {
            Top::decode(&mut Cursor::new(bytes)).expect("it decodes")
        }
        fn replace<T: Encode + Clone>(top: &mut Top<T, 3, true>, old: T, new: T) -> Vec<T> {
            top.remove(&1_i64, old);
            top.add(&1_i64, new);
            top.values()
        }
        let mut top = Top::<String, 3, true>::default();
        for value in ["d", "a", "c"] {
            top.add_with(&1_i64, || Some(value));
        }
        for mut top in [restore(&encoded(&top)), top] {
            assert_eq!(replace(&mut top, "c".to_owned(), "b".to_owned()), ["a", "b", "d"]);
        }
    }
}
