//! Aggregate functions: one accumulator type for each function of the `aggregate` stage.
//!
//! An accumulator takes the records of a key one at a time, and can return its current result at any point.
//!
//! * `sum`: the accumulator of sums, and its encoding.
//! * `exact`: sums of floating-point numbers that can be retracted.
//! * `number`: the numeric types of results.
//! * `collect`, `set`, `distinct`: lists, sets, and distinct counts.
//! * `rows`: the minimum, the maximum and the distinct count of values that can be retracted.
//! * `row_count`: the number of rows of a group whose functions do not count them.
//! * `upgraded`: lets the accumulators in `rows` read the state of a release in which they could not retract.
//! * `top`: `max_by` and `min_by`. `rank`: the values that they compare.
//! * `partial`: the distinct values and the averages in a partial aggregate.
//! * `collection`: spills large accumulators. `multiset`: the spilled form of `rows` and `top`.

mod collect;
mod collection;
mod distinct;
mod exact;
mod multiset;
mod number;
mod partial;
mod rank;
mod row_count;
mod rows;
mod set;
mod sum;
mod top;
mod upgraded;

use std::hash::{Hash, Hasher};

use topology_codec::{Cursor, Decode, DecodeError, Encode};

pub use collect::Collect;
pub(crate) use collect::spilled_list_length;
pub(crate) use collection::Owner;
pub use collection::{Accumulator, Collection};
pub use distinct::CountDistinct;
pub(crate) use distinct::{DistinctLogs, LogPolicy};
pub use number::{Number, OutOfRange};
pub use partial::{PartialAverage, PartialDistinct, encoded_growth};
pub use rank::Rank;
pub use row_count::RowCount;
pub use rows::{DistinctRows, Extreme, MaxOfRows, MinOfRows};
pub use set::CollectSet;
pub use sum::Sum;
pub use top::Top;
pub use upgraded::{Upgrade, Upgraded};

/// Implements `Encode` and `Decode` as the sequence of a type's fields.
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

/// `count()`: the number of records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Count(i64);

encoded!(Count<> { 0 });

impl Count {
    /// Counts a record.
    pub fn add(&mut self) {
        self.0 = self.0.saturating_add(1);
    }

    /// Retracts a record.
    pub fn remove(&mut self) {
        self.0 = self.0.saturating_sub(1);
    }

    /// Adds a partial count.
    pub fn merge(&mut self, other: Self) {
        self.0 = self.0.saturating_add(other.0);
    }

    /// Whether the count is zero or less.
    pub fn is_empty(&self) -> bool {
        self.0 <= 0
    }

    /// Checks that the count fits a type. `what` names the count in the error.
    ///
    /// # Errors
    ///
    /// While the count is out of range.
    pub fn check<T: Number>(&self, what: &'static str) -> Result<(), OutOfRange> {
        if T::holds_count(self.0) { Ok(()) } else { Err(OutOfRange { what }) }
    }

    /// The count.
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
    /// Adds a value.
    pub fn add(&mut self, value: impl Number) {
        self.sum.add(value.as_f64());
        self.count += 1;
    }

    /// Retracts a value.
    pub fn remove(&mut self, value: impl Number) {
        self.sum.remove(value.as_f64());
        self.count -= 1;
    }

    /// Makes the values that are added from now on retractable without rounding errors.
    pub fn make_retractable(&mut self) {
        self.sum.make_retractable();
    }

    /// Adds a partial average.
    pub fn merge(&mut self, other: Self) {
        self.sum.merge(other.sum);
        self.count += other.count;
    }

    /// Whether it has no values.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The average; 0 if there are no values.
    pub fn value(&self) -> f64 {
        if self.count == 0 { 0.0 } else { self.sum.divided_by(self.count.as_f64()) }
    }
}

/// The `expect` message for results: an accumulator is only read after a record was added.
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
            /// Adds a value. An unordered value such as `NaN` is the result only until another value is added.
            pub fn add(&mut self, value: impl Into<T>) {
                let value = value.into();
                if self.0.as_ref().is_none_or(|best| value $order *best || best.partial_cmp(best).is_none()) {
                    self.0 = Some(value);
                }
            }

            /// Adds a partial result.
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
            /// Adds the value of a record with this event time.
            pub fn add(&mut self, time: i64, value: impl Into<T>) {
                if self.0.as_ref().is_none_or(|(best, _)| time $order *best) {
                    self.0 = Some((time, value.into()));
                }
            }

            /// Adds a partial result.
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
    /// `first(...)`: the value of the record with the earliest event time. On a tie, the first to arrive wins.
    First <;
    /// `last(...)`: the value of the record with the latest event time. On a tie, the last to arrive wins.
    Last >=;
}

#[inline]
fn hash(value: impl Hash) -> u64 {
    let mut hasher = Fnv::default();
    value.hash(&mut hasher);
    hasher.finish()
}

/// `fold(...)`: the result of applying an expression to the previous result and each record.
#[derive(Clone, Debug, PartialEq)]
pub struct Fold<T>(Option<T>);

encoded!(Fold<T> { 0 });

impl<T> Default for Fold<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: Clone> Fold<T> {
    /// Folds in a record. For the first record, `step` receives `None`.
    pub fn add<V: Into<T>>(&mut self, step: impl FnOnce(Option<T>) -> V) {
        self.0 = Some(step(self.0.take()).into());
    }

    /// Retracts a record. Does nothing if none was added.
    pub fn remove<V: Into<T>>(&mut self, step: impl FnOnce(T) -> V) {
        self.0 = self.0.take().map(|before| step(before).into());
    }

    /// Appends a partial result. `both` combines this result with the other, in that order.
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

    /// The result.
    ///
    /// # Panics
    ///
    /// Before anything was added.
    pub fn value(&self) -> T {
        self.0.clone().expect(ADDED)
    }
}

/// FNV-1a, which is stable across processes and releases.
pub(crate) struct Fnv(u64);

impl Default for Fnv {
    #[inline]
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for Fnv {
    #[inline]
    fn finish(&self) -> u64 {
        // Without this mixing, the last bytes of the input would affect only the low half of the hash.
        let hash = (self.0 ^ (self.0 >> 32)).wrapping_mul(0xd6e8_feb8_6659_fd93);
        hash ^ (hash >> 32)
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.iter().fold(self.0, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3));
    }
}

#[cfg(test)]
mod tests;
