//! Decimals whose scale is known only at run time, and their rounding.
//!
//! The scale of a product is the sum of two scales, which a const generic cannot express. Such a result is an
//! [`AnyDecimal`], and converts back to a [`Decimal`] only if no digit is lost.

use std::cmp::Ordering;
use std::fmt;

use super::decimal::{self, Decimal};

/// An exact decimal number of any scale, with up to 38 digits.
///
/// Arithmetic never rounds, and panics if a result needs more digits, also in release builds. It compares by value with
/// integers and with decimals of every scale.
///
/// ```
/// use topology_codec::{Decimal, dec};
///
/// let price: Decimal<2> = "19.99".parse()?;
/// let tax = price * dec!(0.19);
/// assert_eq!(tax.to_string(), "3.7981");
/// assert!(Decimal::<2>::try_from(tax).is_err());
/// assert_eq!(Decimal::<2>::try_from(tax.round(2))?.to_string(), "3.80");
/// assert_eq!((price / 3).round(4), dec!(6.6633));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, Default)]
pub struct AnyDecimal {
    unscaled: i128,
    scale: u32,
}

/// The result of dividing decimals. It may have infinitely many digits, so it must be rounded before use.
#[derive(Clone, Copy, Debug)]
#[must_use = "call `round` to get the result"]
pub struct Quotient {
    dividend: AnyDecimal,
    divisor: AnyDecimal,
}

/// A rounding mode, as in Java's `RoundingMode`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Rounding {
    /// To the nearest value, and halves away from zero.
    HalfUp,
    /// To the nearest value, and halves to the even digit (banker's rounding).
    HalfEven,
    /// Away from zero.
    Up,
    /// Towards zero (truncation).
    Down,
    /// Towards positive infinity.
    Ceiling,
    /// Towards negative infinity.
    Floor,
}

/// A decimal has too many digits for the scale that it is converted to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DecimalScaleError {
    value: AnyDecimal,
    scale: u32,
}

/// An [`AnyDecimal`] with exactly the digits of a literal, such as `dec!(0.19)`.
#[macro_export]
macro_rules! dec {
    ($number:literal) => {
        const { $crate::AnyDecimal::from_literal(::core::stringify!($number)) }
    };
}

impl AnyDecimal {
    /// Creates a decimal from its unscaled value: `AnyDecimal::new(1234, 2)` is 12.34.
    pub const fn new(unscaled: i128, scale: u32) -> Self {
        Self { unscaled, scale }
    }

    #[doc(hidden)]
    pub const fn from_literal(literal: &str) -> Self {
        let (mut rest, mut number, mut sign, mut is_fraction) = (literal.as_bytes(), Self::new(0, 0), 1, false);
        while let [byte, others @ ..] = rest {
            match *byte {
                b'-' => sign = -1,
                b'.' => is_fraction = true,
                b'_' | b' ' => {}
                digit @ b'0'..=b'9' => {
                    let shifted = number.unscaled.strict_mul(10);
                    number.unscaled = shifted.strict_add(sign * (digit - b'0') as i128);
                    number.scale += is_fraction as u32;
                }
                _ => panic!("`dec!` takes digits with an optional sign and point, such as `dec!(-0.19)`"),
            }
            rest = others;
        }
        number
    }

    /// The unscaled value: 1234 for 12.34.
    pub const fn unscaled(self) -> i128 {
        self.unscaled
    }

    /// The number of decimal places.
    pub const fn scale(self) -> u32 {
        self.scale
    }

    /// Rounds to this many decimal places, and halves away from zero.
    #[must_use]
    #[track_caller]
    pub fn round(self, scale: u32) -> Self {
        self.round_with(scale, Rounding::HalfUp)
    }

    /// Rounds to this many decimal places.
    #[must_use]
    #[track_caller]
    pub fn round_with(self, scale: u32, rounding: Rounding) -> Self {
        Quotient::new(self, Self::new(1, 0)).round_with(scale, rounding)
    }

    /// The absolute value.
    #[must_use]
    #[track_caller]
    pub fn abs(self) -> Self {
        if self.unscaled < 0 { -self } else { self }
    }

    /// The nearest floating-point number.
    pub fn to_f64(self) -> f64 {
        // Both operands are exact, so the division rounds once.
        if let (Ok(small), ..=9) = (i32::try_from(self.unscaled), self.scale) {
            return f64::from(small) / f64::from(10_u32.pow(self.scale));
        }
        format!("{}e-{}", self.unscaled, self.scale).parse().expect("it is a number with an exponent")
    }

    /// Applies an operation to the unscaled values at a common scale.
    pub(super) fn aligned(self, other: Self, operation: fn(i128, i128) -> Option<i128>) -> Option<Self> {
        let scale = self.scale.max(other.scale);
        Some(Self::new(operation(self.at_scale(scale)?, other.at_scale(scale)?)?, scale))
    }

    pub(super) fn product(self, other: Self) -> Option<Self> {
        Some(Self::new(self.unscaled.checked_mul(other.unscaled)?, self.scale.checked_add(other.scale)?))
    }

    /// The same value without zeros at the end of its fraction.
    pub(super) fn trimmed(mut self) -> Self {
        if self.unscaled == 0 {
            return Self::default();
        }
        while self.scale > 0 && self.unscaled % 10 == 0 {
            self = Self::new(self.unscaled / 10, self.scale - 1);
        }
        self
    }

    /// The unscaled value at another scale; `None` if it would overflow or lose a digit.
    fn at_scale(self, scale: u32) -> Option<i128> {
        if scale == self.scale || self.unscaled == 0 {
            return Some(self.unscaled);
        }
        let factor = 10_i128.checked_pow(scale.abs_diff(self.scale))?;
        if scale > self.scale {
            self.unscaled.checked_mul(factor)
        } else {
            (self.unscaled % factor == 0).then(|| self.unscaled / factor)
        }
    }
}

impl Quotient {
    #[track_caller]
    pub(super) fn new(dividend: AnyDecimal, divisor: AnyDecimal) -> Self {
        assert!(divisor.unscaled != 0, "attempt to divide {dividend} by zero");
        Self { dividend, divisor }
    }

    /// Rounds to this many decimal places, and halves away from zero.
    #[track_caller]
    pub fn round(self, scale: u32) -> AnyDecimal {
        self.round_with(scale, Rounding::HalfUp)
    }

    /// Rounds to this many decimal places.
    #[track_caller]
    pub fn round_with(self, scale: u32, rounding: Rounding) -> AnyDecimal {
        let Self { dividend, divisor } = self;
        let is_negative = (dividend.unscaled < 0) != (divisor.unscaled < 0);
        let shift = i64::from(scale) + i64::from(divisor.scale) - i64::from(dividend.scale);
        let truncated = divide(dividend.unscaled.unsigned_abs(), divisor.unscaled.unsigned_abs(), shift);
        let rounded = truncated.and_then(|(magnitude, rest)| {
            let is_away = rest.is_some_and(|half| match rounding {
                Rounding::HalfUp => half.is_ge(),
                Rounding::HalfEven => half.is_gt() || (half.is_eq() && magnitude % 2 == 1),
                Rounding::Up => true,
                Rounding::Down => false,
                Rounding::Ceiling => !is_negative,
                Rounding::Floor => is_negative,
            });
            let magnitude = magnitude.checked_add(is_away.into())?;
            if is_negative { 0_i128.checked_sub_unsigned(magnitude) } else { magnitude.try_into().ok() }
        });
        let Some(unscaled) = rounded else {
            panic!("decimal overflow: {dividend} / {divisor} has more than 38 digits with {scale} decimal places")
        };
        AnyDecimal::new(unscaled, scale)
    }
}

/// Truncates `dividend * 10^shift / divisor`, and compares the discarded fraction, if there is one, with a half. `None`
/// if the result overflows.
fn divide(dividend: u128, divisor: u128, shift: i64) -> Option<(u128, Option<Ordering>)> {
    let power = u32::try_from(shift.unsigned_abs()).ok().and_then(|digits| 10_u128.checked_pow(digits));
    let result = |whole, rest: u128, divisor: u128| Some((whole, (rest != 0).then(|| rest.cmp(&(divisor - rest)))));
    if dividend == 0 {
        return Some((0, None));
    }
    if shift < 0 {
        return match power.and_then(|power| divisor.checked_mul(power)) {
            Some(divisor) => result(dividend / divisor, dividend % divisor, divisor),
            // The dividend has 127 bits, so it is less than half of this divisor.
            None => Some((0, Some(Ordering::Less))),
        };
    }
    if let Some(dividend) = power.and_then(|power| dividend.checked_mul(power)) {
        return result(dividend / divisor, dividend % divisor, divisor);
    }
    // Long division. Ten times the remainder may overflow, so it is added up in steps that stay below the divisor.
    let (mut whole, mut rest) = (dividend / divisor, dividend % divisor);
    for _ in 0..shift {
        let step = std::mem::take(&mut rest);
        whole = whole.checked_mul(10)?;
        for _ in 0..10 {
            rest += step;
            if rest >= divisor {
                (whole, rest) = (whole.checked_add(1)?, rest - divisor);
            }
        }
    }
    result(whole, rest, divisor)
}

impl<T: Copy + Into<AnyDecimal>> PartialEq<T> for AnyDecimal {
    fn eq(&self, other: &T) -> bool {
        self.cmp(&(*other).into()).is_eq()
    }
}

impl Eq for AnyDecimal {}

impl<T: Copy + Into<AnyDecimal>> PartialOrd<T> for AnyDecimal {
    fn partial_cmp(&self, other: &T) -> Option<Ordering> {
        Some(self.cmp(&(*other).into()))
    }
}

impl Ord for AnyDecimal {
    fn cmp(&self, other: &Self) -> Ordering {
        let scale = self.scale.max(other.scale);
        match (self.at_scale(scale), other.at_scale(scale)) {
            (Some(own), Some(other)) => own.cmp(&other),
            // The one that overflows is further from zero.
            (None, _) => self.unscaled.cmp(&0),
            (_, None) => 0.cmp(&other.unscaled),
        }
    }
}

impl<const SCALE: u32> From<Decimal<SCALE>> for AnyDecimal {
    fn from(decimal: Decimal<SCALE>) -> Self {
        Self::new(decimal.unscaled(), SCALE)
    }
}

impl<const SCALE: u32> From<&Decimal<SCALE>> for AnyDecimal {
    fn from(decimal: &Decimal<SCALE>) -> Self {
        Self::from(*decimal)
    }
}

impl From<&Self> for AnyDecimal {
    fn from(decimal: &Self) -> Self {
        *decimal
    }
}

impl<const SCALE: u32> TryFrom<AnyDecimal> for Decimal<SCALE> {
    type Error = DecimalScaleError;

    /// Fails unless the value is exactly the same with `SCALE` decimal places.
    fn try_from(value: AnyDecimal) -> Result<Self, DecimalScaleError> {
        value.at_scale(SCALE).map(Self::from_unscaled).ok_or(DecimalScaleError { value, scale: SCALE })
    }
}

impl fmt::Display for AnyDecimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        decimal::write(self.unscaled, self.scale, f)
    }
}

impl fmt::Display for DecimalScaleError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { value, scale } = self;
        if value.scale > *scale {
            write!(f, "{value} has more than {scale} decimal places; round it with `.round({scale})`")
        } else {
            write!(f, "{value} has more than 38 digits with {scale} decimal places")
        }
    }
}

impl std::error::Error for DecimalScaleError {}
