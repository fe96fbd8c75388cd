//! Conversions to and from `rust_decimal::Decimal`, which has 96 bits and a scale of at most 28.

use super::OutOfRangeError;
use crate::{AnyDecimal, Decimal};

impl From<rust_decimal::Decimal> for AnyDecimal {
    fn from(decimal: rust_decimal::Decimal) -> Self {
        Self::new(decimal.mantissa(), decimal.scale())
    }
}

impl<const SCALE: u32> TryFrom<Decimal<SCALE>> for rust_decimal::Decimal {
    type Error = OutOfRangeError;

    fn try_from(decimal: Decimal<SCALE>) -> Result<Self, OutOfRangeError> {
        Self::try_from_i128_with_scale(decimal.unscaled(), SCALE).map_err(|_| OutOfRangeError)
    }
}

impl<const SCALE: u32> TryFrom<rust_decimal::Decimal> for Decimal<SCALE> {
    type Error = OutOfRangeError;

    /// Fails if the number has more than `SCALE` decimal places, so round it first.
    fn try_from(decimal: rust_decimal::Decimal) -> Result<Self, OutOfRangeError> {
        let decimal = decimal.normalize();
        let zeros = SCALE.checked_sub(decimal.scale()).ok_or(OutOfRangeError)?;
        let factor = 10_i128.checked_pow(zeros).ok_or(OutOfRangeError)?;
        decimal.mantissa().checked_mul(factor).map(Self::from_unscaled).ok_or(OutOfRangeError)
    }
}
