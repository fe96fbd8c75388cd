//! What many records come to: one type for each function that `aggregate` of a flow knows.
//!
//! Each takes the records of a key one by one, and says at any time what they have come to.
//!
//! * `sum`: the accumulator of sums, and its encoding.
//! * `exact`: sums of floating-point numbers that can be retracted.
//! * `number`: the numeric types of results.

mod exact;
mod number;
mod sum;

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use crate::record::nullable::Nullable;

pub use number::{Number, OutOfRange};
pub use sum::Sum;

/// Encodes a type as the fields that it has.
macro_rules! encoded {
    ($name:ident<$($parameter:ident)?> { $($field:tt),* }) => {
        impl<$($parameter: Encode)?> Encode for $name<$($parameter)?> {
            #[inline]
            fn encode(&self, out: &mut Vec<u8>) {
                $(self.$field.encode(out);)*
            }
        }

        impl<$($parameter: Decode)?> Decode for $name<$($parameter)?> {
            #[inline]
            fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
                Ok(Self { $($field: Decode::decode(cursor)?),* })
            }
        }
    };
}

/// `count()`: how many there were.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Count(i64);

encoded!(Count<> { 0 });

impl Count {
    /// One more.
    pub fn add(&mut self) {
        self.0 = self.0.saturating_add(1);
    }

    /// One less.
    pub fn remove(&mut self) {
        self.0 = self.0.saturating_sub(1);
    }

    /// Those of another one, too.
    pub fn merge(&mut self, other: Self) {
        self.0 = self.0.saturating_add(other.0);
    }

    /// Checks that the count fits a type. `what` names the count in the error.
    ///
    /// # Errors
    ///
    /// While the count is out of range.
    pub fn check<T: Number>(&self, what: &'static str) -> Result<(), OutOfRange> {
        if T::holds_count(self.0) { Ok(()) } else { Err(OutOfRange { what }) }
    }

    /// How many.
    ///
    /// # Panics
    ///
    /// While the count is out of range; see [`check`](Self::check).
    pub fn value<T: Number>(&self) -> T {
        assert!(T::holds_count(self.0), "{}", OutOfRange { what: "a count" });
        T::of_count(self.0)
    }
}

/// `avg(...)`: the average.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Average {
    sum: Sum<f64>,
    count: i64,
}

encoded!(Average<> { sum, count });

impl Average {
    /// Adds one.
    pub fn add(&mut self, value: impl Number) {
        self.sum.add(value.as_f64());
        self.count += 1;
    }

    /// Takes one out that was added.
    pub fn remove(&mut self, value: impl Number) {
        self.sum.remove(value.as_f64());
        self.count -= 1;
    }

    /// Makes the values that are added from now on retractable without a trace.
    pub fn make_retractable(&mut self) {
        self.sum.make_retractable();
    }

    /// Adds what another one is made of.
    pub fn merge(&mut self, other: Self) {
        self.sum.merge(other.sum);
        self.count += other.count;
    }

    /// Whether it is made of nothing.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The average; 0 of nothing.
    pub fn value(&self) -> f64 {
        if self.count == 0 { 0.0 } else { self.sum.divided_by(self.count.as_f64()) }
    }
}

/// Says why there is a value: state is asked for what it has come to after a record was added, and only then.
const ADDED: &str = "a record was added before";

macro_rules! extremes {
    ($($(#[$doc:meta])* $name:ident $order:tt;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name<T>(Option<T>);

        encoded!($name<T> { 0 });

        impl<T> Default for $name<T> {
            fn default() -> Self {
                Self(None)
            }
        }

        impl<T: PartialOrd + Clone> $name<T> {
            /// Compares with one more. What has no order, as a `NaN` has none, counts until there is something else.
            pub fn add(&mut self, value: impl Into<T>) {
                let value = value.into();
                if self.0.as_ref().is_none_or(|best| value $order *best || best.partial_cmp(best).is_none()) {
                    self.0 = Some(value);
                }
            }

            /// Compares with what another one has found.
            pub fn merge(&mut self, other: Self) {
                other.0.into_iter().for_each(|value| self.add(value));
            }

            /// Whether nothing was added.
            pub fn is_empty(&self) -> bool {
                self.0.is_none()
            }

            /// The value.
            ///
            /// # Panics
            ///
            /// Before anything was added.
            pub fn value(&self) -> T {
                self.0.clone().expect(ADDED)
            }
        }
    )*};
}

extremes! {
    /// `min(...)`: the smallest.
    Min <;
    /// `max(...)`: the largest.
    Max >;
}

macro_rules! ends {
    ($($(#[$doc:meta])* $name:ident $order:tt;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name<T>(Option<(i64, T)>);

        encoded!($name<T> { 0 });

        impl<T> Default for $name<T> {
            fn default() -> Self {
                Self(None)
            }
        }

        impl<T: Clone> $name<T> {
            /// Looks at a record of this time.
            pub fn add(&mut self, time: i64, value: impl Into<T>) {
                if self.0.as_ref().is_none_or(|(best, _)| time $order *best) {
                    self.0 = Some((time, value.into()));
                }
            }

            /// Looks at what another one has found.
            pub fn merge(&mut self, other: Self) {
                other.0.into_iter().for_each(|(time, value)| self.add(time, value));
            }

            /// Whether nothing was added.
            pub fn is_empty(&self) -> bool {
                self.0.is_none()
            }

            /// The value.
            ///
            /// # Panics
            ///
            /// Before anything was added.
            pub fn value(&self) -> T {
                self.0.as_ref().map(|(_, value)| value.clone()).expect(ADDED)
            }
        }
    )*};
}

ends! {
    /// `first(...)`: that of the record with the earliest time; of several, the one that came first.
    First <;
    /// `last(...)`: that of the record with the latest time; of several, the one that came last.
    Last >=;
}

/// `collect(...)`: all of them, in the order in which they came.
#[derive(Clone, Debug, PartialEq)]
pub struct Collect<T>(Vec<T>);

encoded!(Collect<T> { 0 });

impl<T> Default for Collect<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Clone> Collect<T> {
    /// Adds one.
    pub fn add(&mut self, value: impl Into<T>) {
        self.0.push(value.into());
    }

    /// Takes out the first that is equal to this one.
    pub fn remove(&mut self, value: impl Into<T>)
    where
        T: PartialEq,
    {
        let value = value.into();
        if let Some(place) = self.0.iter().position(|own| *own == value) {
            self.0.remove(place);
        }
    }

    /// Adds those of another one.
    pub fn merge(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// All.
    pub fn value(&self) -> Vec<T> {
        self.0.clone()
    }
}

/// `count_distinct(...)`: how many different ones there were. It keeps a hash of 8 bytes of each.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CountDistinct(BTreeSet<u64>);

impl Encode for CountDistinct {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.iter().copied().collect::<Vec<u64>>().encode(out);
    }
}

impl Decode for CountDistinct {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Vec::decode(cursor).map(|hashes| Self(hashes.into_iter().collect()))
    }
}

impl CountDistinct {
    /// Looks at one.
    pub fn add(&mut self, value: impl Hash) {
        self.0.insert(hash(value));
    }

    /// Adds a value unless it is null.
    pub fn add_nullable(&mut self, value: Nullable<impl Hash>) {
        match value {
            Nullable::Required(value) => self.add(value),
            // Earlier releases hashed the whole `Option`, so their state has these hashes, and may have that of null.
            Nullable::Optional(value) => {
                self.0.remove(&hash(None::<()>));
                self.0.extend(value.is_some().then(|| hash(value)));
            }
        }
    }

    /// Looks at those of another one.
    pub fn merge(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// How many.
    pub fn value<T: Number>(&self) -> T {
        T::of_count(i64::try_from(self.0.len()).unwrap_or(i64::MAX))
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = Fnv::default();
    value.hash(&mut hasher);
    hasher.finish()
}

/// `fold(...)`: what an expression has made of each record and of what it had made before.
#[derive(Clone, Debug, PartialEq)]
pub struct Fold<T>(Option<T>);

encoded!(Fold<T> { 0 });

impl<T> Default for Fold<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: Clone> Fold<T> {
    /// Goes on with one more. The first one finds nothing.
    pub fn add<V: Into<T>>(&mut self, step: impl FnOnce(Option<T>) -> V) {
        self.0 = Some(step(self.0.take()).into());
    }

    /// Goes back from one that was added. Where none was, there is nothing to go back from.
    pub fn remove<V: Into<T>>(&mut self, step: impl FnOnce(T) -> V) {
        self.0 = self.0.take().map(|before| step(before).into());
    }

    /// Puts what another one has come to behind what this one has: `both` makes one of the two.
    pub fn merge<V: Into<T>>(&mut self, other: Self, both: impl FnOnce(T, T) -> V) {
        self.0 = match (self.0.take(), other.0) {
            (Some(before), Some(other)) => Some(both(before, other).into()),
            (before, other) => before.or(other),
        };
    }

    /// Whether nothing was added.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// What it has come to.
    ///
    /// # Panics
    ///
    /// Before anything was added.
    pub fn value(&self) -> T {
        self.0.clone().expect(ADDED)
    }
}

/// FNV-1a, which is the same in every process and release.
pub(crate) struct Fnv(u64);

impl Default for Fnv {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for Fnv {
    fn finish(&self) -> u64 {
        // The last bytes would reach only the low half otherwise.
        let hash = (self.0 ^ (self.0 >> 32)).wrapping_mul(0xd6e8_feb8_6659_fd93);
        hash ^ (hash >> 32)
    }

    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.iter().fold(self.0, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3));
    }
}

#[cfg(test)]
mod tests;
