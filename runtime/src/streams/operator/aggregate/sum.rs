//! The accumulator of `sum`, which stays exact while the sum is beyond the range of its type.
//!
//! A sum is normally stored as a plain number, as in earlier releases. It uses the extended encoding only if it is out
//! of range, counts its non-null values or retracts floating-point numbers. The prefix of that encoding is not a valid
//! integer or decimal, so an earlier release rejects it.

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::exact::ExactSum;
use super::number::{Number, OutOfRange};
use crate::record::nullable::Nullable;

/// The prefix of the extended encoding: an overlong varint, followed by the version. Read as a floating-point number,
/// the varint is a NaN that no operation produces.
const EXTENDED: [u8; 11] = *b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01";
/// The prefix of version 2 of the extended encoding, which adds the exact sum.
const EXACT: [u8; 11] = *b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02";

/// `sum(...)`: the sum of all values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sum<T> {
    /// The sum, wrapped into the range of its type.
    wrapped: T,
    /// The number of overflows minus the number of underflows; zero while the sum is in range.
    carry: i64,
    /// The number of non-null values, if the sum is nullable.
    values: Option<i64>,
    /// The unrounded sum, if floating-point numbers are retracted. `wrapped` and `carry` are then derived from it.
    exact: Option<Box<ExactSum>>,
}

impl<T: Number> Sum<T> {
    /// Adds a value.
    pub fn add(&mut self, value: impl Into<T>) {
        match &mut self.exact {
            None => self.wrapped = self.wrapped.wrapping_plus(value.into(), &mut self.carry),
            Some(exact) => exact.add(value.into().as_f64(), 1),
        }
        self.round();
        self.count(1);
    }

    /// Retracts a value.
    pub fn remove(&mut self, value: impl Into<T>) {
        match &mut self.exact {
            None => self.wrapped = self.wrapped.wrapping_minus(value.into(), &mut self.carry),
            Some(exact) => exact.add(value.into().as_f64(), -1),
        }
        self.round();
        self.count(-1);
    }

    /// Makes the values that are added from now on retractable without rounding errors. Has no effect on integers and
    /// decimals, which are always exact.
    pub fn make_retractable(&mut self) {
        if self.exact.is_none() && self.carry == 0 && T::of_float(0.0).is_some() {
            self.exact.insert(Box::default()).add(self.wrapped.as_f64(), 1);
        }
    }

    /// Makes a new sum null until it has a value, whatever the type of its values.
    pub fn make_nullable(&mut self) {
        self.values = self.known_values();
    }

    /// Adds a value unless it is null. A sum of only nulls is null.
    pub fn add_nullable(&mut self, value: Nullable<impl Into<T>>) {
        if let Some(value) = self.counted(value) {
            self.add(value);
        }
    }

    /// Retracts a value unless it is null. A sum of only nulls is null.
    pub fn remove_nullable(&mut self, value: Nullable<impl Into<T>>) {
        if let Some(value) = self.counted(value) {
            self.remove(value);
        }
    }

    /// Adds a partial sum.
    pub fn merge(&mut self, mut other: Self) {
        self.values = match (self.values, other.values) {
            (None, None) => None,
            _ => self.known_values().zip(other.known_values()).map(|(own, others)| own + others),
        };
        if self.exact.is_some() || other.exact.is_some() {
            self.make_retractable();
            other.make_retractable();
        }
        if let (Some(exact), Some(other)) = (&mut self.exact, &other.exact) {
            exact.merge(other);
            return self.round();
        }
        self.exact = None;
        self.carry += other.carry;
        self.wrapped = self.wrapped.wrapping_plus(other.wrapped, &mut self.carry);
    }

    /// Whether the sum is null: its argument is nullable, and it has no non-null value.
    pub fn is_empty(&self) -> bool {
        self.values == Some(0)
    }

    /// Checks that the sum fits its type. `what` names the sum in the error.
    ///
    /// # Errors
    ///
    /// While the sum is out of range.
    pub fn check(&self, what: &'static str) -> Result<(), OutOfRange> {
        if self.carry == 0 { Ok(()) } else { Err(OutOfRange { what }) }
    }

    /// The sum.
    ///
    /// # Panics
    ///
    /// While the sum is out of range; see [`check`](Self::check).
    pub fn value(&self) -> T {
        assert!(self.carry == 0, "{}", OutOfRange { what: "a sum" });
        self.wrapped
    }

    /// Derives the value from the exact sum, if there is one.
    #[inline]
    fn round(&mut self) {
        if let Some(exact) = &self.exact {
            self.wrapped = T::of_float(exact.rounded()).unwrap_or_default();
            self.carry = (exact.has_only_finite_values() && self.wrapped.as_f64().is_infinite()).into();
        }
    }

    fn count(&mut self, change: i64) {
        if let Some(values) = &mut self.values {
            *values += change;
        }
    }

    /// Converts a value to an `Option`, and starts to count non-null values if its type is nullable.
    fn counted<V>(&mut self, value: Nullable<V>) -> Option<V> {
        if let Nullable::Optional(_) = value {
            self.values = self.known_values();
        }
        value.into_option()
    }

    /// The number of non-null values. It is unknown for a sum that began before its argument became nullable.
    fn known_values(&self) -> Option<i64> {
        self.values.or_else(|| (self.carry == 0 && self.wrapped.as_f64() == 0.0).then_some(0))
    }
}

impl Sum<()> {
    /// Encodes what precedes the zero of any type in a sum that is null.
    pub(crate) const NULL_PREFIX: Self = Self { wrapped: (), carry: 0, values: Some(0), exact: None };
}

impl Sum<f64> {
    /// The sum divided by a number, also while the sum itself is out of range.
    pub(super) fn divided_by(&self, divisor: f64) -> f64 {
        self.wrapped / divisor + self.carry.as_f64() * (f64::MAX / divisor)
    }
}

impl<T: Encode> Encode for Sum<T> {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        if self.carry != 0 || self.values.is_some() || self.exact.is_some() {
            out.extend_from_slice(if self.exact.is_some() { &EXACT } else { &EXTENDED });
            self.carry.encode(out);
            self.values.encode(out);
            self.exact.iter().for_each(|exact| ExactSum::encode(exact, out));
        }
        self.wrapped.encode(out);
    }
}

impl<T: Decode> Decode for Sum<T> {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let is_exact = cursor.rest().starts_with(&EXACT);
        let (carry, values) = if is_exact || cursor.rest().starts_with(&EXTENDED) {
            cursor.fixed::<{ EXTENDED.len() }>()?;
            Decode::decode(cursor)?
        } else {
            (0, None)
        };
        let exact = is_exact.then(|| ExactSum::decode(cursor).map(Box::new)).transpose()?;
        Ok(Self { wrapped: T::decode(cursor)?, carry, values, exact })
    }
}
