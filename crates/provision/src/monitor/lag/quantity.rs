//! A number together with its accuracy, so that a bound is never shown as an exact value.

use std::fmt;
use std::ops::Add;

use serde::Serialize;

/// How a measured value relates to the true one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Accuracy {
    /// It is the true value.
    #[default]
    Exact,
    /// The true value may be lower.
    AtMost,
    /// The true value may be higher.
    AtLeast,
    /// The true value may be lower or higher.
    Estimate,
}

impl Accuracy {
    /// The words that precede a value, with a trailing space; empty for an exact value.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::Exact => "",
            Self::AtMost => "at most ",
            Self::AtLeast => "at least ",
            Self::Estimate => "about ",
        }
    }

    /// The accuracy of the sum or the maximum of two values.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Exact, only) | (only, Self::Exact) => only,
            _ if self == other => self,
            _ => Self::Estimate,
        }
    }
}

/// A number of records or of milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Quantity {
    /// The value, or its bound.
    pub value: u64,
    /// How the value relates to the true one.
    pub accuracy: Accuracy,
}

impl Quantity {
    /// A value about which nothing is known. A sum that includes it is a lower bound.
    pub const UNKNOWN: Self = Self::at_least(0);

    /// An exact value.
    pub const fn exact(value: u64) -> Self {
        Self { value, accuracy: Accuracy::Exact }
    }

    /// An upper bound. A bound of 0 is exact.
    pub const fn at_most(value: u64) -> Self {
        Self { value, accuracy: if value == 0 { Accuracy::Exact } else { Accuracy::AtMost } }
    }

    /// A lower bound.
    pub const fn at_least(value: u64) -> Self {
        Self { value, accuracy: Accuracy::AtLeast }
    }

    /// Whether this is the true value.
    pub fn is_exact(self) -> bool {
        self.accuracy == Accuracy::Exact
    }

    /// The value, unless nothing is known about it.
    pub fn known(self) -> Option<Self> {
        (self != Self::UNKNOWN).then_some(self)
    }

    /// The records in this many Kafka records, each of which may be a pack of several.
    #[must_use]
    pub fn of_packs(self) -> Self {
        if self.value == 0 { self } else { Self { accuracy: self.accuracy.and(Accuracy::AtLeast), ..self } }
    }

    /// The larger of two values, with the accuracy that follows from both.
    #[must_use]
    pub fn larger(self, other: Self) -> Self {
        let (low, high) = (self.min(other), self.max(other));
        let may_be_higher = matches!(low.accuracy, Accuracy::AtLeast | Accuracy::Estimate);
        Self { accuracy: if may_be_higher { high.accuracy.and(Accuracy::AtLeast) } else { high.accuracy }, ..high }
    }
}

impl Add for Quantity {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { value: self.value.saturating_add(other.value), accuracy: self.accuracy.and(other.accuracy) }
    }
}

impl std::iter::Sum for Quantity {
    fn sum<I: Iterator<Item = Self>>(values: I) -> Self {
        values.fold(Self::default(), Add::add)
    }
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.accuracy.prefix(), self.value)
    }
}
