//! `min`, `max` and `count_distinct` over updating rows. Each counts the rows of each value, to support retraction.

use std::cmp::Reverse;
use std::hash::Hash;
use std::mem::take;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::collection::{Collection, Owner, read_spilled, write_spilled};
use super::multiset::{Multiset, Order, is_large};
use super::{ADDED, Number, Rank, hash};
use crate::record::nullable::Nullable;
use crate::streams::state::elements::ElementStore;

/// `min(...)` of values that can be retracted.
pub type MinOfRows<T> = Extreme<T, false>;

/// `max(...)` of values that can be retracted.
pub type MaxOfRows<T> = Extreme<T, true>;

/// The smallest or the largest of some values. An unordered value such as `NaN` is the result only if there is no other.
#[derive(Clone, Debug, PartialEq)]
pub struct Extreme<T, const IS_MAX: bool> {
    /// Distinct values in ascending order, each with its count. All unordered values count as one, which comes first.
    counts: Vec<(T, i64)>,
    /// Replaces `counts` while there are many values.
    spilled: Option<Box<Multiset<T>>>,
}

/// `count_distinct(...)` of values that can be retracted. It stores a hash and a count for each.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DistinctRows(MinOfRows<u64>);

impl<T: PartialOrd + Clone, const IS_MAX: bool> Extreme<T, IS_MAX> {
    /// Adds a value.
    pub fn add(&mut self, value: impl Into<T>) {
        let value = value.into();
        if let Some(spilled) = &mut self.spilled {
            return spilled.changes.push((value, 1));
        }
        match self.search(&value) {
            Ok(position) => self.counts[position].1 += 1,
            Err(position) => self.counts.insert(position, (value, 1)),
        }
    }

    /// Retracts a value.
    pub fn remove(&mut self, value: impl Into<T>) {
        if let Some(spilled) = &mut self.spilled {
            return spilled.changes.push((value.into(), -1));
        }
        let Ok(position) = self.search(&value.into()) else { return };
        self.counts[position].1 -= 1;
        if self.counts[position].1 == 0 {
            self.counts.remove(position);
        }
    }

    /// Whether it has no values.
    pub fn is_empty(&self) -> bool {
        self.counts.is_empty() && self.spilled.is_none()
    }

    /// The value.
    ///
    /// # Panics
    ///
    /// If it has none.
    pub fn value(&self) -> T {
        if let Some(spilled) = &self.spilled {
            return spilled.first.first().expect(ADDED).clone();
        }
        let first = self.counts.iter().find(|(value, _)| !IS_MAX && is_ordered(value));
        first.or(self.counts.last()).expect(ADDED).0.clone()
    }

    /// An accumulator with one row, or none.
    pub(super) fn of(value: Option<T>) -> Self {
        Self { counts: Vec::from_iter(value.map(|value| (value, 1))), spilled: None }
    }

    /// The distinct values of an accumulator that has not spilled.
    pub(super) fn into_inline(self) -> impl Iterator<Item = T> {
        self.counts.into_iter().map(|(value, _)| value)
    }

    fn search(&self, value: &T) -> Result<usize, usize> {
        self.counts.binary_search_by(|(own, _)| {
            own.partial_cmp(value).unwrap_or_else(|| is_ordered(own).cmp(&is_ordered(value)))
        })
    }
}

impl<T: Rank + PartialOrd + Encode + Decode + Clone, const IS_MAX: bool> Collection for Extreme<T, IS_MAX> {
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        if is_large(self.counts.iter().map(|(value, count)| (value, *count))) {
            self.spilled = Some(Box::new(Multiset::new(origin, take(&mut self.counts))));
        }
        let write = |value: &T, out: &mut Vec<u8>| {
            out.push(u8::from(!is_ordered(value)));
            if IS_MAX { Reverse(value).write_rank(out) } else { value.write_rank(out) }
        };
        let order = Order { write, limit: 1 };
        if let Some(values) = self.spilled.as_mut().and_then(|spilled| spilled.settle(&order, owner, elements)) {
            self.spilled = None;
            values.into_iter().for_each(|value| self.add(value));
        }
    }

    fn origin(&self) -> Option<i64> {
        Some(self.spilled.as_ref()?.origin)
    }

    fn set_origin(&mut self, origin: i64) {
        self.spilled.iter_mut().for_each(|spilled| spilled.origin = origin);
    }
}

impl Collection for DistinctRows {
    fn settle(&mut self, owner: Owner<'_>, origin: i64, elements: &mut ElementStore) {
        self.0.settle(owner, origin, elements);
    }

    fn origin(&self) -> Option<i64> {
        self.0.origin()
    }

    fn set_origin(&mut self, origin: i64) {
        self.0.set_origin(origin);
    }
}

fn is_ordered<T: PartialOrd>(value: &T) -> bool {
    value.partial_cmp(value).is_some()
}

impl DistinctRows {
    /// An accumulator with one row for each hash. The hashes must be in ascending order.
    pub(super) fn of_hashes(hashes: Vec<u64>) -> Self {
        Self(Extreme { counts: hashes.into_iter().map(|hash| (hash, 1)).collect(), spilled: None })
    }

    /// Adds a value unless it is null.
    pub fn add_nullable(&mut self, value: Nullable<impl Hash>) {
        value.unless_null(|value| self.0.add(hash(value)));
    }

    /// Retracts a value unless it is null.
    pub fn remove_nullable(&mut self, value: Nullable<impl Hash>) {
        value.unless_null(|value| self.0.remove(hash(value)));
    }

    /// Whether it has no values.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The number of distinct values.
    pub fn value<T: Number>(&self) -> T {
        let inline = i64::try_from(self.0.counts.len()).unwrap_or(i64::MAX);
        T::of_count(self.0.spilled.as_ref().map_or(inline, |spilled| spilled.len))
    }
}

impl<T, const IS_MAX: bool> Default for Extreme<T, IS_MAX> {
    fn default() -> Self {
        Self { counts: Vec::new(), spilled: None }
    }
}

impl<T: Encode, const IS_MAX: bool> Encode for Extreme<T, IS_MAX> {
    fn encode(&self, out: &mut Vec<u8>) {
        write_spilled(self.spilled.as_ref(), out);
        self.counts.encode(out);
    }
}

impl<T: Decode, const IS_MAX: bool> Decode for Extreme<T, IS_MAX> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { spilled: read_spilled(cursor)?, counts: Decode::decode(cursor)? })
    }
}

impl Encode for DistinctRows {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl Decode for DistinctRows {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Decode::decode(cursor).map(Self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nan_is_the_result_only_without_another_value() {
        let (mut min, mut max) = (MinOfRows::<f64>::default(), MaxOfRows::<f64>::default());
        for value in [2.0, f64::NAN, -1.0, f64::NAN] {
            min.add(value);
            max.add(value);
        }
        assert_eq!((min.value(), max.value()), (-1.0, 2.0));
        for value in [2.0, f64::NAN, -1.0] {
            min.remove(value);
            max.remove(value);
        }
        assert!(min.value().is_nan() && max.value().is_nan());
        min.remove(f64::NAN);
        assert!(min.is_empty());
    }
}
