//! The accumulator of `max_by` and `min_by`, with or without a `limit`.

use std::cmp::Ordering;
use std::mem::take;
use std::sync::Arc;

use topology_codec::{Cursor, Decode, DecodeError, Encode, encode};

use super::ADDED;
use super::collection::{Collection, Owner, encoded, read_spilled, write_spilled};
use super::multiset::{Multiset, Order, is_large};
use super::rank::{self, Rank};
use crate::streams::state::elements::ElementStore;

/// The `LIMIT` values with the largest ranks. `min_by` reverses its ranks. Ties are broken by the encoded values, so the result does
/// not depend on the order of the records. With `RETRACTS`, all other values are stored too.
#[derive(Clone, Debug, PartialEq)]
pub struct Top<T, const LIMIT: usize, const RETRACTS: bool> {
    /// Sorted by descending rank. The list and its values are shared, so that a copy for a rollback clones neither.
    values: Arc<[Arc<Ranked<T>>]>,
    /// Replaces `values` while there are too many to store inline. Used only with `RETRACTS`.
    spilled: Option<Box<Multiset<Ranked<T>>>>,
}

/// The bytes of a rank, and a value.
type Ranked<T> = (Vec<u8>, T);

impl<T: Encode + Clone, const LIMIT: usize, const RETRACTS: bool> Top<T, LIMIT, RETRACTS> {
    /// Adds a value.
    pub fn add(&mut self, rank: &impl Rank, value: impl Into<T>) {
        self.add_with(rank, || Some(value));
    }

    /// Adds the value that `value` returns, if any. `value` is not called if the rank is too low to matter.
    pub fn add_with<V: Into<T>>(&mut self, rank: &impl Rank, value: impl FnOnce() -> Option<V>) {
        let rank = rank::bytes(rank);
        if let Some(value) = self.admits(&rank).then(value).flatten() {
            self.insert(Arc::new((rank, value.into())));
        }
    }

    /// Retracts a value that was added with this rank.
    pub fn remove(&mut self, rank: &impl Rank, value: impl Into<T>) {
        let (rank, value) = (rank::bytes(rank), value.into());
        if let Some(spilled) = &mut self.spilled {
            spilled.changes.push(((rank, value), -1));
        } else if let Ok(position) = self.search(&rank, &value) {
            self.values = self.values[..position].iter().chain(&self.values[position + 1..]).cloned().collect();
        }
    }

    /// Adds the values of a partial result.
    pub fn merge(&mut self, other: Self) {
        for ranked in other.values.iter() {
            if self.admits(&ranked.0) {
                self.insert(Arc::clone(ranked));
            }
        }
    }

    /// Whether it has no values.
    pub fn is_empty(&self) -> bool {
        self.first().next().is_none()
    }

    /// The first value.
    ///
    /// # Panics
    ///
    /// If it has none.
    pub fn value(&self) -> T {
        self.first().next().expect(ADDED).clone()
    }

    /// The first `LIMIT` values, in order.
    pub fn values(&self) -> Vec<T> {
        self.first().take(LIMIT).cloned().collect()
    }

    /// A prefix of the sorted values that includes the first `LIMIT`.
    fn first(&self) -> impl Iterator<Item = &T> {
        let spilled = self.spilled.as_ref().map_or(&[][..], |spilled| &spilled.first);
        spilled.iter().chain(self.values.iter().map(Arc::as_ref)).map(|(_, value)| value)
    }

    /// Whether a value with this rank may have to be stored.
    fn admits(&self, rank: &[u8]) -> bool {
        RETRACTS || self.values.get(LIMIT - 1).is_none_or(|last| rank >= last.0.as_slice())
    }

    fn insert(&mut self, ranked: Arc<Ranked<T>>) {
        if let Some(spilled) = &mut self.spilled {
            return spilled.changes.push((Arc::unwrap_or_clone(ranked), 1));
        }
        let (Ok(position) | Err(position)) = self.search(&ranked.0, &ranked.1);
        let ((higher, lower), limit) = (self.values.split_at(position), if RETRACTS { usize::MAX } else { LIMIT });
        self.values = higher.iter().chain([&ranked]).chain(lower).take(limit).cloned().collect();
    }

    fn search(&self, rank: &[u8], value: &T) -> Result<usize, usize> {
        let compare =
            |own: &Arc<Ranked<T>>| -> Ordering { rank.cmp(&own.0).then_with(|| encoded(&own.1).cmp(&encoded(value))) };
        self.values.binary_search_by(compare)
    }
}

impl<T: Encode + Decode + Clone, const LIMIT: usize> Collection for Top<T, LIMIT, true> {
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        if is_large(self.values.iter().map(|value| (&**value, 1))) {
            let values = take(&mut self.values).iter().map(|value| (Ranked::clone(value), 1)).collect();
            self.spilled = Some(Box::new(Multiset::new(origin, values)));
        }
        let write = |(rank, value): &Ranked<T>, out: &mut Vec<u8>| {
            out.extend(rank.iter().map(|byte| !byte));
            value.encode(out);
        };
        let order = Order { write, limit: LIMIT };
        if let Some(values) = self.spilled.as_mut().and_then(|spilled| spilled.settle(&order, owner, elements)) {
            *self = Self { values: shared(values), spilled: None };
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
        encode::array(&self.values, out, |value, out| Ranked::encode(value, out));
    }
}

impl<T: Decode, const LIMIT: usize, const RETRACTS: bool> Decode for Top<T, LIMIT, RETRACTS> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { spilled: read_spilled(cursor)?, values: shared(Decode::decode(cursor)?) })
    }
}

fn shared<T>(values: Vec<T>) -> Arc<[Arc<T>]> {
    values.into_iter().map(Arc::new).collect()
}
