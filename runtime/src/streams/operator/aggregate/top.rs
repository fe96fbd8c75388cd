//! The accumulator of `max_by` and `min_by`, with or without a `limit`.

use std::cmp::Ordering;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::ADDED;
use super::rank::{self, Rank};

/// The `LIMIT` values with the largest ranks. `min_by` reverses its ranks. Ties are broken by the encoded values, so the result does
/// not depend on the order of the records. With `RETRACTS`, all other values are stored too.
#[derive(Clone, Debug, PartialEq)]
pub struct Top<T, const LIMIT: usize, const RETRACTS: bool>(Vec<(Vec<u8>, T)>);

impl<T: Encode + Clone, const LIMIT: usize, const RETRACTS: bool> Top<T, LIMIT, RETRACTS> {
    /// Adds a value.
    pub fn add(&mut self, rank: &impl Rank, value: impl Into<T>) {
        self.insert(rank::bytes(rank), value);
    }

    /// Retracts a value that was added with this rank.
    pub fn remove(&mut self, rank: &impl Rank, value: impl Into<T>) {
        if let Ok(position) = self.search(&rank::bytes(rank), &value.into()) {
            self.0.remove(position);
        }
    }

    /// Adds the values of a partial result.
    pub fn merge(&mut self, other: Self) {
        other.0.into_iter().for_each(|(rank, value)| self.insert(rank, value));
    }

    /// Whether it has no values.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The first value.
    ///
    /// # Panics
    ///
    /// If it has none.
    pub fn value(&self) -> T {
        self.0.first().expect(ADDED).1.clone()
    }

    /// The first `LIMIT` values, in order.
    pub fn values(&self) -> Vec<T> {
        self.0.iter().take(LIMIT).map(|(_, value)| value.clone()).collect()
    }

    fn insert(&mut self, rank: Vec<u8>, value: impl Into<T>) {
        if !RETRACTS && self.0.get(LIMIT - 1).is_some_and(|(last, _)| rank < *last) {
            return;
        }
        let value = value.into();
        let (Ok(position) | Err(position)) = self.search(&rank, &value);
        self.0.insert(position, (rank, value));
        if !RETRACTS {
            self.0.truncate(LIMIT);
        }
    }

    fn search(&self, rank: &[u8], value: &T) -> Result<usize, usize> {
        let encoded = |value: &T| {
            let mut out = Vec::new();
            value.encode(&mut out);
            out
        };
        let compare = |(own, stored): &(Vec<u8>, T)| -> Ordering {
            rank.cmp(own).then_with(|| encoded(stored).cmp(&encoded(value)))
        };
        self.0.binary_search_by(compare)
    }
}

impl<T, const LIMIT: usize, const RETRACTS: bool> Default for Top<T, LIMIT, RETRACTS> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Encode, const LIMIT: usize, const RETRACTS: bool> Encode for Top<T, LIMIT, RETRACTS> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl<T: Decode, const LIMIT: usize, const RETRACTS: bool> Decode for Top<T, LIMIT, RETRACTS> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Vec::decode(cursor).map(Self)
    }
}
