//! The numeric types that sums and counts can have, and the error for a result beyond their range.

use topology_codec::{AnyDecimal, Decimal};

/// A sum or a count does not fit the type that the manifest gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{what} is out of range for its type; give it a wider type, such as a decimal, and rebuild the state with \
     `topology replay`"
)]
pub struct OutOfRange {
    /// Which result it is, such as "the sum of stage `used`".
    pub(super) what: &'static str,
}

impl OutOfRange {
    /// Logs that an aggregate of rows emits no result for a key.
    pub fn log(&self) {
        tracing::error!("{self}; until it fits, the key has no result, and sinks keep the previous one");
    }
}

/// A numeric type that can be summed.
pub trait Number: Copy + Default {
    /// Adds another number. Integers saturate.
    #[must_use]
    fn plus(self, other: Self) -> Self;

    /// Subtracts another number. Integers saturate.
    #[must_use]
    fn minus(self, other: Self) -> Self;

    /// The nearest floating-point number.
    fn as_f64(self) -> f64;

    /// Converts a count, saturating at the largest value.
    fn of_count(count: i64) -> Self;

    /// The nearest value, if this is a floating-point type.
    fn of_float(_value: f64) -> Option<Self> {
        None
    }

    /// Whether the type can represent a count.
    fn holds_count(_count: i64) -> bool {
        true
    }

    /// Adds another number, wrapping around. An overflow increments `carry`, and an underflow decrements it.
    #[must_use]
    fn wrapping_plus(self, other: Self, _carry: &mut i64) -> Self {
        self.plus(other)
    }

    /// Subtracts another number, with the same wrapping as [`wrapping_plus`](Self::wrapping_plus).
    #[must_use]
    fn wrapping_minus(self, other: Self, _carry: &mut i64) -> Self {
        self.minus(other)
    }
}

/// The arithmetic of a type that is represented by an integer.
macro_rules! exact {
    ($integer:expr, $number:expr) => {
        fn plus(self, other: Self) -> Self {
            $number($integer(self).saturating_add($integer(other)))
        }

        fn minus(self, other: Self) -> Self {
            $number($integer(self).saturating_sub($integer(other)))
        }

        #[inline]
        fn wrapping_plus(self, other: Self, carry: &mut i64) -> Self {
            let (sum, has_wrapped) = $integer(self).overflowing_add($integer(other));
            if has_wrapped {
                *carry += if $integer(other) < 0 { -1 } else { 1 };
            }
            $number(sum)
        }

        #[inline]
        fn wrapping_minus(self, other: Self, carry: &mut i64) -> Self {
            let (difference, has_wrapped) = $integer(self).overflowing_sub($integer(other));
            if has_wrapped {
                *carry += if $integer(other) < 0 { 1 } else { -1 };
            }
            $number(difference)
        }
    };
}

/// The arithmetic of a floating-point type, whose carry is in units of its largest finite value.
macro_rules! floating {
    () => {
        fn plus(self, other: Self) -> Self {
            self + other
        }

        fn minus(self, other: Self) -> Self {
            self - other
        }

        #[inline]
        fn wrapping_plus(self, other: Self, carry: &mut i64) -> Self {
            let mut sum = self + other;
            if sum.is_infinite() && self.is_finite() && other.is_finite() {
                *carry += if sum < 0.0 { -1 } else { 1 };
                sum = self - Self::MAX.copysign(sum) + other;
            }
            if (*carry > 0 && sum <= 0.0) || (*carry < 0 && sum >= 0.0) {
                sum += if *carry > 0 { Self::MAX } else { Self::MIN };
                *carry -= carry.signum();
            }
            sum
        }

        #[inline]
        fn wrapping_minus(self, other: Self, carry: &mut i64) -> Self {
            self.wrapping_plus(-other, carry)
        }
    };
}

#[expect(clippy::cast_precision_loss, reason = "averages have floating-point precision")]
impl Number for i64 {
    exact!(Self::from, Self::from);

    fn as_f64(self) -> f64 {
        self as f64
    }

    fn of_count(count: i64) -> Self {
        count
    }
}

/// For the argument of `avg`. A sum has the type of its result.
impl Number for AnyDecimal {
    fn plus(self, other: Self) -> Self {
        self + other
    }

    fn minus(self, other: Self) -> Self {
        self - other
    }

    fn as_f64(self) -> f64 {
        self.to_f64()
    }

    fn of_count(count: i64) -> Self {
        count.into()
    }
}

/// The same for the unsigned integers of Protobuf and of `len`.
macro_rules! averaged {
    ($($unsigned:ty)*) => {$(
        impl Number for $unsigned {
            fn plus(self, other: Self) -> Self {
                self.saturating_add(other)
            }

            fn minus(self, other: Self) -> Self {
                self.saturating_sub(other)
            }

            fn as_f64(self) -> f64 {
                AnyDecimal::from(self).to_f64()
            }

            fn of_count(count: i64) -> Self {
                count.try_into().unwrap_or(Self::MAX)
            }
        }
    )*};
}

averaged!(u32 u64 usize);

impl Number for i32 {
    exact!(Self::from, Self::from);

    fn as_f64(self) -> f64 {
        self.into()
    }

    fn of_count(count: i64) -> Self {
        Self::try_from(count).unwrap_or(Self::MAX)
    }

    fn holds_count(count: i64) -> bool {
        Self::try_from(count).is_ok()
    }
}

impl Number for f64 {
    floating!();

    fn as_f64(self) -> f64 {
        self
    }

    fn of_count(count: i64) -> Self {
        count.as_f64()
    }

    fn of_float(value: f64) -> Option<Self> {
        Some(value)
    }
}

#[expect(clippy::cast_possible_truncation, reason = "a `float` result is rounded to its precision")]
impl Number for f32 {
    floating!();

    fn as_f64(self) -> f64 {
        self.into()
    }

    fn of_count(count: i64) -> Self {
        count.as_f64() as Self
    }

    fn of_float(value: f64) -> Option<Self> {
        Some(value as Self)
    }
}

#[expect(clippy::cast_precision_loss, reason = "averages have floating-point precision")]
impl<const SCALE: u32> Number for Decimal<SCALE> {
    exact!(Self::unscaled, Self::from_unscaled);

    fn as_f64(self) -> f64 {
        self.unscaled() as f64 / 10_f64.powi(i32::try_from(SCALE).unwrap_or(i32::MAX))
    }

    fn of_count(count: i64) -> Self {
        Self::from_unscaled(i128::from(count).saturating_mul(10_i128.saturating_pow(SCALE)))
    }

    fn holds_count(count: i64) -> bool {
        i128::from(count).checked_mul(10_i128.saturating_pow(SCALE)).is_some()
    }
}
