//! The operators of decimals. Each is exact, or panics.
//!
//! A result is a [`Decimal`] where its scale is that of an operand, and otherwise an [`AnyDecimal`]. `Decimal` is
//! compared only with itself: a second implementation of `PartialEq` would leave the type of the right side open in
//! `price == "1.50".parse()?`.

use std::iter::Sum;
use std::ops::{Add, AddAssign, Div, Mul, MulAssign, Neg, Sub, SubAssign};

use super::any_decimal::{AnyDecimal, Quotient, Rounding};
use super::decimal::Decimal;

/// The integer types that can be operands of decimals, and references to them.
pub trait Integer: Copy + Into<AnyDecimal> + sealed::Sealed {}

mod sealed {
    pub trait Sealed {}
}

impl<const SCALE: u32> Decimal<SCALE> {
    /// Rounds to this many decimal places, and halves away from zero.
    #[track_caller]
    pub fn round(self, scale: u32) -> AnyDecimal {
        AnyDecimal::from(self).round(scale)
    }

    /// Rounds to this many decimal places.
    #[track_caller]
    pub fn round_with(self, scale: u32, rounding: Rounding) -> AnyDecimal {
        AnyDecimal::from(self).round_with(scale, rounding)
    }

    /// The absolute value.
    #[must_use]
    #[track_caller]
    pub fn abs(self) -> Self {
        exactly(AnyDecimal::from(self).abs())
    }

    /// The nearest floating-point number.
    pub fn to_f64(self) -> f64 {
        AnyDecimal::from(self).to_f64()
    }
}

#[track_caller]
fn exactly<const SCALE: u32>(value: AnyDecimal) -> Decimal<SCALE> {
    match value.try_into() {
        Ok(decimal) => decimal,
        Err(error) => panic!("{error}"),
    }
}

#[track_caller]
fn compute(
    (left, sign, right): (AnyDecimal, char, AnyDecimal),
    operation: impl Fn(AnyDecimal, AnyDecimal) -> Option<AnyDecimal>,
) -> AnyDecimal {
    // Columns with 18 decimal places are common, and most of those places are zeros.
    match operation(left, right).or_else(|| operation(left.trimmed(), right.trimmed())) {
        Some(result) => result,
        None => panic!("decimal overflow: {left} {sign} {right} has more than 38 digits"),
    }
}

/// Implements an operator for every pair of operands, except two `Decimal`s.
macro_rules! operator {
    ($name:ident::$method:ident, $assign:ident::$assign_method:ident, $sign:literal, $operation:expr) => {
        impl<R: Into<AnyDecimal>> $name<R> for AnyDecimal {
            type Output = Self;

            #[track_caller]
            fn $method(self, right: R) -> Self {
                compute((self, $sign, right.into()), $operation)
            }
        }

        impl<R: Into<AnyDecimal>> $assign<R> for AnyDecimal {
            #[track_caller]
            fn $assign_method(&mut self, right: R) {
                *self = self.$method(right);
            }
        }

        impl<const SCALE: u32, R: Into<AnyDecimal>> $assign<R> for Decimal<SCALE> {
            #[track_caller]
            fn $assign_method(&mut self, right: R) {
                *self = exactly(AnyDecimal::from(*self).$method(right));
            }
        }

        impl<const SCALE: u32, R: Integer> $name<R> for Decimal<SCALE> {
            type Output = Self;

            #[track_caller]
            fn $method(self, right: R) -> Self {
                exactly(AnyDecimal::from(self).$method(right))
            }
        }

        operator!($name::$method: [const SCALE: u32] Decimal<SCALE>, AnyDecimal => AnyDecimal, std::convert::identity);
        operator!($name::$method: [] i32, AnyDecimal => AnyDecimal, std::convert::identity);
        operator!($name::$method: [] i64, AnyDecimal => AnyDecimal, std::convert::identity);
        operator!($name::$method: [const SCALE: u32] i32, Decimal<SCALE> => Decimal<SCALE>, exactly);
        operator!($name::$method: [const SCALE: u32] i64, Decimal<SCALE> => Decimal<SCALE>, exactly);
    };
    ($name:ident::$method:ident: [$($generics:tt)*] $left:ty, $right:ty => $output:ty, $convert:path) => {
        impl<$($generics)*> $name<$right> for $left {
            type Output = $output;

            #[track_caller]
            fn $method(self, right: $right) -> $output {
                $convert(AnyDecimal::from(self).$method(right))
            }
        }
    };
}

operator!(Add::add, AddAssign::add_assign, '+', |left, right| left.aligned(right, i128::checked_add));
operator!(Sub::sub, SubAssign::sub_assign, '-', |left, right| left.aligned(right, i128::checked_sub));
operator!(Mul::mul, MulAssign::mul_assign, '*', AnyDecimal::product);
operator!(Add::add: [const SCALE: u32] Decimal<SCALE>, Decimal<SCALE> => Decimal<SCALE>, exactly);
operator!(Sub::sub: [const SCALE: u32] Decimal<SCALE>, Decimal<SCALE> => Decimal<SCALE>, exactly);
operator!(Mul::mul: [const A: u32, const B: u32] Decimal<A>, Decimal<B> => AnyDecimal, std::convert::identity);

impl<R: Into<Self>> Div<R> for AnyDecimal {
    type Output = Quotient;

    #[track_caller]
    fn div(self, divisor: R) -> Quotient {
        Quotient::new(self, divisor.into())
    }
}

impl<const SCALE: u32, R: Into<AnyDecimal>> Div<R> for Decimal<SCALE> {
    type Output = Quotient;

    #[track_caller]
    fn div(self, divisor: R) -> Quotient {
        AnyDecimal::from(self) / divisor
    }
}

impl Neg for AnyDecimal {
    type Output = Self;

    #[track_caller]
    fn neg(self) -> Self {
        Self::default() - self
    }
}

impl<const SCALE: u32> Neg for Decimal<SCALE> {
    type Output = Self;

    #[track_caller]
    fn neg(self) -> Self {
        Self::default() - self
    }
}

impl<T: Into<Self>> Sum<T> for AnyDecimal {
    fn sum<I: Iterator<Item = T>>(terms: I) -> Self {
        terms.fold(Self::default(), Add::add)
    }
}

impl<const SCALE: u32, T: Into<AnyDecimal>> Sum<T> for Decimal<SCALE> {
    #[track_caller]
    fn sum<I: Iterator<Item = T>>(terms: I) -> Self {
        exactly(terms.sum())
    }
}

macro_rules! integers {
    ($($integer:ty)*) => {$(
        impl From<$integer> for AnyDecimal {
            fn from(integer: $integer) -> Self {
                Self::new(integer.try_into().expect("it has at most 64 bits"), 0)
            }
        }

        impl From<&$integer> for AnyDecimal {
            fn from(integer: &$integer) -> Self {
                Self::from(*integer)
            }
        }

        impl sealed::Sealed for $integer {}
        impl sealed::Sealed for &$integer {}
        impl Integer for $integer {}
        impl Integer for &$integer {}
    )*};
}

integers!(i8 i16 i32 i64 u8 u16 u32 u64 usize);
