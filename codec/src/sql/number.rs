//! Arithmetic, which fails on an overflow and on a division by zero in every build profile.

use std::cmp::Ordering;

use crate::internal::failure::fail;
use crate::{AnyDecimal, Rounding};

const DIVISION_BY_ZERO: &str = "division by zero";
const OVERFLOW: &str = "value out of range: overflow";

/// A type with the arithmetic of SQL.
pub trait Number: Copy + PartialOrd + Default {
    /// Applies an operator. The divisor is not zero.
    fn apply(self, operator: Operator, right: Self) -> Self;
}

/// An arithmetic operator.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Operator {
    /// `+`.
    Add,
    /// `-`.
    Subtract,
    /// `*`.
    Multiply,
    /// `/`, which truncates for exact numbers.
    Divide,
    /// `%`, whose result has the sign of the dividend.
    Remainder,
}

macro_rules! numbers {
    (integers: $($integer:ty => $name:literal),*; floats: $($float:ty),*) => {
        $(impl Number for $integer {
            #[inline]
            fn apply(self, operator: Operator, right: Self) -> Self {
                let result = match operator {
                    Operator::Add => self.checked_add(right),
                    Operator::Subtract => self.checked_sub(right),
                    Operator::Multiply => self.checked_mul(right),
                    Operator::Divide => self.checked_div(right),
                    Operator::Remainder => Some(self.wrapping_rem(right)),
                };
                result.unwrap_or_else(|| fail(concat!($name, " out of range")))
            }
        })*
        $(impl Number for $float {
            #[inline]
            fn apply(self, operator: Operator, right: Self) -> Self {
                let result = match operator {
                    Operator::Add => self + right,
                    Operator::Subtract => self - right,
                    Operator::Multiply => self * right,
                    Operator::Divide => self / right,
                    Operator::Remainder => self % right,
                };
                if result.is_infinite() && self.is_finite() && right.is_finite() { fail(OVERFLOW) } else { result }
            }
        })*
    };
}

numbers!(integers: i32 => "integer", i64 => "bigint"; floats: f32, f64);

impl Number for AnyDecimal {
    #[inline]
    fn apply(self, operator: Operator, right: Self) -> Self {
        let truncated = || (self / right).round_with(0, Rounding::Down);
        match operator {
            Operator::Add => self + right,
            Operator::Subtract => self - right,
            Operator::Multiply => self * right,
            Operator::Divide => truncated(),
            Operator::Remainder => self - truncated() * right,
        }
    }
}

/// `+`.
#[inline]
pub fn add<T: Number>(left: T, right: T) -> T {
    left.apply(Operator::Add, right)
}

/// `-`.
#[inline]
pub fn sub<T: Number>(left: T, right: T) -> T {
    left.apply(Operator::Subtract, right)
}

/// `*`.
#[inline]
pub fn mul<T: Number>(left: T, right: T) -> T {
    left.apply(Operator::Multiply, right)
}

/// `/` of integers and floating-point numbers.
#[inline]
pub fn div<T: Number>(dividend: T, divisor: T) -> T {
    dividend.apply(Operator::Divide, not_zero(divisor))
}

/// `%`.
#[inline]
pub fn rem<T: Number>(dividend: T, divisor: T) -> T {
    dividend.apply(Operator::Remainder, not_zero(divisor))
}

#[inline]
fn not_zero<T: Number>(divisor: T) -> T {
    if divisor == T::default() { fail(DIVISION_BY_ZERO) } else { divisor }
}

/// The negative of a number.
#[inline]
pub fn neg<T: Number>(number: T) -> T {
    sub(T::default(), number)
}

/// The absolute value.
#[inline]
pub fn abs<T: Number>(number: T) -> T {
    if number <= T::default() { neg(number) } else { number }
}

/// -1, 0 or 1.
pub fn sign<T: Number>(number: T) -> i32 {
    i32::from(number > T::default()) - i32::from(number < T::default())
}

/// The sum of the values that are not null; null if there are none.
pub fn total<T: Number>(values: impl Iterator<Item = Option<T>>) -> Option<T> {
    values.flatten().reduce(add)
}

/// An integer or a decimal as a `numeric`.
#[inline]
pub fn numeric(number: impl Into<AnyDecimal>) -> AnyDecimal {
    number.into()
}

/// `/` of decimals, rounded to `scale` places.
#[inline]
pub fn quotient(dividend: AnyDecimal, divisor: AnyDecimal, scale: u32) -> AnyDecimal {
    (dividend / not_zero(divisor)).round(scale)
}

/// `/` of decimals, as a floating-point number.
#[inline]
pub fn ratio(dividend: AnyDecimal, divisor: AnyDecimal) -> f64 {
    dividend.to_f64() / not_zero(divisor).to_f64()
}

/// `*` of decimals, rounded to `scale` places. The product may have more than 38 digits before it is rounded.
pub fn product(left: AnyDecimal, right: AnyDecimal, scale: u32) -> AnyDecimal {
    const BASE: u128 = 1 << 64;
    let Some(excess @ 1..) = (left.scale() + right.scale()).checked_sub(scale) else { return left * right };
    let halves =
        |number: AnyDecimal| [number.unscaled().unsigned_abs() % BASE, number.unscaled().unsigned_abs() / BASE];
    // The digits of the product in base 2^64, with the least significant first.
    let mut digits = [0_u128; 4];
    for (row, one) in halves(left).into_iter().enumerate() {
        for (column, other) in halves(right).into_iter().enumerate() {
            let sum = digits[row + column] + one * other;
            digits[row + column] = sum % BASE;
            digits[row + column + 1] += sum / BASE;
        }
    }
    let mut discarded = 0;
    for _ in 0..excess {
        discarded = 0;
        for digit in digits.iter_mut().rev() {
            let part = discarded * BASE + *digit;
            (*digit, discarded) = (part / 10, part % 10);
        }
    }
    let magnitude = (digits[2..] == [0, 0]).then(|| digits[1] * BASE + digits[0]);
    let magnitude = magnitude.and_then(|it| i128::try_from(it).ok()?.checked_add((discarded >= 5).into()));
    let magnitude = magnitude.unwrap_or_else(|| fail(format_args!("{left} * {right} has more than 38 digits")));
    AnyDecimal::new(magnitude * left.unscaled().signum() * right.unscaled().signum(), scale)
}

/// Rounds halves away from zero. Negative `places` round to tens, hundreds and so on.
pub fn round(number: AnyDecimal, places: i32) -> AnyDecimal {
    round_with(number, places, Rounding::HalfUp)
}

/// Rounds towards zero.
pub fn trunc(number: AnyDecimal, places: i32) -> AnyDecimal {
    round_with(number, places, Rounding::Down)
}

/// Rounds to the next lower integer.
pub fn floor(number: AnyDecimal) -> AnyDecimal {
    number.round_with(0, Rounding::Floor)
}

/// Rounds to the next higher integer.
pub fn ceil(number: AnyDecimal) -> AnyDecimal {
    number.round_with(0, Rounding::Ceiling)
}

fn round_with(number: AnyDecimal, places: i32, rounding: Rounding) -> AnyDecimal {
    if places >= 0 {
        return number.round_with(places.unsigned_abs(), rounding);
    }
    let unit = 10_i128.checked_pow(places.unsigned_abs()).map(|unit| AnyDecimal::new(unit, 0));
    unit.map_or_else(AnyDecimal::default, |unit| (number / unit).round_with(0, rounding) * unit)
}

/// The result of a mathematical function, unless its finite `arguments` are outside its domain or make it overflow.
#[inline]
fn defined(name: &str, result: f64, arguments: &[f64]) -> f64 {
    if !result.is_finite() && arguments.iter().all(|argument| argument.is_finite()) {
        fail(format_args!("`{name}` has no finite result for {arguments:?}"));
    }
    result
}

/// The square root.
pub fn sqrt(number: f64) -> f64 {
    defined("sqrt", number.sqrt(), &[number])
}

/// The exponential function.
pub fn exp(number: f64) -> f64 {
    defined("exp", number.exp(), &[number])
}

/// The natural logarithm.
pub fn ln(number: f64) -> f64 {
    defined("ln", number.ln(), &[number])
}

/// The logarithm to base 10.
pub fn log10(number: f64) -> f64 {
    defined("log10", number.log10(), &[number])
}

/// `base` to the power of `exponent`.
pub fn power(base: f64, exponent: f64) -> f64 {
    defined("power", base.powf(exponent), &[base, exponent])
}

/// The one representation of all equal floating-point numbers, for a key: -0 is 0, and there is one NaN.
#[inline]
pub fn canonical(number: f64) -> f64 {
    if number.is_nan() { f64::NAN } else { number + 0.0 }
}

/// An integer that compares as a floating-point number does in SQL, where NaN equals itself and is the largest.
#[inline]
pub fn ordered(number: f64) -> i64 {
    match number.partial_cmp(&0.0) {
        None => i64::MAX,
        Some(Ordering::Less) => -number.abs().to_bits().cast_signed(),
        Some(_) => number.abs().to_bits().cast_signed(),
    }
}
