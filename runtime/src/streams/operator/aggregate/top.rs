//! The accumulator of `max_by` and `min_by`, with or without a `limit`.

use std::cmp::Ordering;
use std::mem::take;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::ADDED;
use super::collection::{Collection, Owner, encoded, read_spilled, write_spilled};
use super::multiset::{Multiset, Order, is_large};
use super::rank::{self, Rank};
use crate::streams::state::elements::ElementStore;

/// The `LIMIT` values with the largest ranks. `min_by` reverses its ranks. Ties are broken by the encoded values, so the result does
/// not depend on the order of the records. With `RETRACTS`, all other values are stored too.
#[derive(Clone, Debug, PartialEq)]
pub struct Top<T, const LIMIT: usize, const RETRACTS: bool> {
    /// Sorted by descending rank.
    values: Vec<Ranked<T>>,
    /// Replaces `values` while there are too many to store inline. Used only with `RETRACTS`.
    spilled: Option<Box<Multiset<Ranked<T>>>>,
}

/// The bytes of a rank, and a value.
type Ranked<T> = (Vec<u8>, T);

impl<T: Encode + Clone, const LIMIT: usize, const RETRACTS: bool> Top<T, LIMIT, RETRACTS> {
    /// Adds a value.
    pub fn add(&mut self, rank: &impl Rank, value: impl Into<T>) {
        self.insert(rank::bytes(rank), value);
    }

    /// Retracts a value that was added with this rank.
    pub fn remove(&mut self, rank: &impl Rank, value: impl Into<T>) {
        let (rank, value) = (rank::bytes(rank), value.into());
        if let Some(spilled) = &mut self.spilled {
            spilled.changes.push(((rank, value), -1));
        } else if let Ok(position) = self.search(&rank, &value) {
            self.values.remove(position);
        }
    }

    /// Adds the values of a partial result.
    pub fn merge(&mut self, other: Self) {
        other.values.into_iter().for_each(|(rank, value)| self.insert(rank, value));
    }

    /// Whether it has no values.
    pub fn is_empty(&self) -> bool {
        self.first().is_empty()
    }

    /// The first value.
    ///
    /// # Panics
    ///
    /// If it has none.
    pub fn value(&self) -> T {
        self.first().first().expect(ADDED).1.clone()
    }

    /// The first `LIMIT` values, in order.
    pub fn values(&self) -> Vec<T> {
        self.first().iter().take(LIMIT).map(|(_, value)| value.clone()).collect()
    }

    /// A prefix of the sorted values that includes the first `LIMIT`.
    fn first(&self) -> &[Ranked<T>] {
        self.spilled.as_ref().map_or(&self.values, |spilled| &spilled.first)
    }

    fn insert(&mut self, rank: Vec<u8>, value: impl Into<T>) {
        if !RETRACTS && self.values.get(LIMIT - 1).is_some_and(|(last, _)| rank < *last) {
            return;
        }
        let value = value.into();
        if let Some(spilled) = &mut self.spilled {
            return spilled.changes.push(((rank, value), 1));
        }
        let (Ok(position) | Err(position)) = self.search(&rank, &value);
        self.values.insert(position, (rank, value));
        if !RETRACTS {
            self.values.truncate(LIMIT);
        }
    }

    fn search(&self, rank: &[u8], value: &T) -> Result<usize, usize> {
        let compare = |(own, stored): &Ranked<T>| -> Ordering {
            rank.cmp(own).then_with(|| encoded(stored).cmp(&encoded(value)))
        };
        self.values.binary_search_by(compare)
    }
}

impl<T: Encode + Decode + Clone, const LIMIT: usize> Collection for Top<T, LIMIT, true> {
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        if is_large(self.values.iter().map(|value| (value, 1))) {
            let values = take(&mut self.values).into_iter().map(|value| (value, 1));
            self.spilled = Some(Box::new(Multiset::new(origin, values.collect())));
        }
        let write = |(rank, value): &Ranked<T>, out: &mut Vec<u8>| {
            out.extend(rank.iter().map(|byte| !byte));
            value.encode(out);
        };
        let order = Order { write, limit: LIMIT };
        if let Some(values) = self.spilled.as_mut().and_then(|spilled| spilled.settle(&order, owner, elements)) {
            *self = Self { values, spilled: None };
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
        Self { values: Vec::new(), spilled: None }
    }
}

impl<T: Encode, const LIMIT: usize, const RETRACTS: bool> Encode for Top<T, LIMIT, RETRACTS> {
    fn encode(&self, out: &mut Vec<u8>) {
        write_spilled(self.spilled.as_ref(), out);
        self.values.encode(out);
    }
}

impl<T: Decode, const LIMIT: usize, const RETRACTS: bool> Decode for Top<T, LIMIT, RETRACTS> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { spilled: read_spilled(cursor)?, values: Decode::decode(cursor)? })
    }
}
