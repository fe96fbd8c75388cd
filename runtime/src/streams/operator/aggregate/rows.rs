//! `min`, `max` and `count_distinct` over the rows of a table. Each counts how many rows have each value, so that it can retract any.

use std::hash::Hash;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::{ADDED, Number, hash};
use crate::record::nullable::Nullable;

/// `min(...)` of values that can be retracted.
pub type MinOfRows<T> = Extreme<T, false>;

/// `max(...)` of values that can be retracted.
pub type MaxOfRows<T> = Extreme<T, true>;

/// The smallest or the largest of some values. An unordered value such as `NaN` is the result only if there is no other.
#[derive(Clone, Debug, PartialEq)]
pub struct Extreme<T, const IS_MAX: bool> {
    /// Distinct values in ascending order, each with its count. All unordered values count as one, which comes first.
    counts: Vec<(T, i64)>,
}

/// `count_distinct(...)` of values that can be retracted. It stores a hash and a count for each.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DistinctRows(MinOfRows<u64>);

impl<T: PartialOrd + Clone, const IS_MAX: bool> Extreme<T, IS_MAX> {
    /// Adds a value.
    pub fn add(&mut self, value: impl Into<T>) {
        let value = value.into();
        match self.search(&value) {
            Ok(position) => self.counts[position].1 += 1,
            Err(position) => self.counts.insert(position, (value, 1)),
        }
    }

    /// Retracts a value.
    pub fn remove(&mut self, value: impl Into<T>) {
        let Ok(position) = self.search(&value.into()) else { return };
        self.counts[position].1 -= 1;
        if self.counts[position].1 == 0 {
            self.counts.remove(position);
        }
    }

    /// Whether it has no values.
    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// The value.
    ///
    /// # Panics
    ///
    /// If it has none.
    pub fn value(&self) -> T {
        let first = self.counts.iter().find(|(value, _)| !IS_MAX && is_ordered(value));
        first.or(self.counts.last()).expect(ADDED).0.clone()
    }

    fn search(&self, value: &T) -> Result<usize, usize> {
        self.counts.binary_search_by(|(own, _)| {
            own.partial_cmp(value).unwrap_or_else(|| is_ordered(own).cmp(&is_ordered(value)))
        })
    }
}

fn is_ordered<T: PartialOrd>(value: &T) -> bool {
    value.partial_cmp(value).is_some()
}

impl DistinctRows {
    /// Adds a value unless it is null.
    pub fn add_nullable(&mut self, value: Nullable<impl Hash>) {
        value.unless_null(|value| self.0.add(hash(value)));
    }

    /// Retracts a value unless it is null.
    pub fn remove_nullable(&mut self, value: Nullable<impl Hash>) {
        value.unless_null(|value| self.0.remove(hash(value)));
    }

    /// The number of distinct values.
    pub fn value<T: Number>(&self) -> T {
        T::of_count(i64::try_from(self.0.counts.len()).unwrap_or(i64::MAX))
    }
}

impl<T, const IS_MAX: bool> Default for Extreme<T, IS_MAX> {
    fn default() -> Self {
        Self { counts: Vec::new() }
    }
}

impl<T: Encode, const IS_MAX: bool> Encode for Extreme<T, IS_MAX> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.counts.encode(out);
    }
}

impl<T: Decode, const IS_MAX: bool> Decode for Extreme<T, IS_MAX> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Vec::decode(cursor).map(|counts| Self { counts })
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
