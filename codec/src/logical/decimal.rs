//! The logical type `decimal`: fixed-point numbers.

use std::fmt;
use std::str::FromStr;

use crate::{Cursor, Decode, DecodeError, Encode, encode};

/// `decimal`: an exact number with `SCALE` decimal places.
///
/// The unscaled value has 128 bits. Avro can encode larger values, which fail to decode. The precision (the total
/// number of digits) is not checked; the writer must respect it.
///
/// Arithmetic is exact, and panics on overflow. To compare it with an integer, or to compare, add or subtract decimals
/// of two scales, convert the left one to an [`AnyDecimal`](super::AnyDecimal).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Decimal<const SCALE: u32>(i128);

/// A string is not a decimal of the required scale.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParseDecimalError {
    scale: u32,
}

impl<const SCALE: u32> Decimal<SCALE> {
    /// Creates a decimal from its unscaled value: `Decimal::<2>::from_unscaled(1234)` is 12.34.
    pub const fn from_unscaled(unscaled: i128) -> Self {
        Self(unscaled)
    }

    /// The unscaled value: 1234 for 12.34.
    pub const fn unscaled(self) -> i128 {
        self.0
    }

    /// The unscaled value as `N` big-endian bytes in two's complement; `None` if it does not fit.
    pub fn to_fixed<const N: usize>(self) -> Option<[u8; N]> {
        let bytes = self.low_bytes();
        (from_be_bytes(&bytes) == Some(self.0)).then_some(bytes)
    }

    /// The lowest `N` bytes of the unscaled value, big-endian in two's complement.
    pub fn low_bytes<const N: usize>(self) -> [u8; N] {
        let bytes = self.0.to_be_bytes();
        let mut low = [sign_byte(self.0); N];
        for (low, byte) in low.iter_mut().rev().zip(bytes.iter().rev()) {
            *low = *byte;
        }
        low
    }

    /// Reads a `fixed` of `N` bytes.
    pub fn decode_fixed<const N: usize>(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let offset = cursor.offset();
        let bytes = cursor.fixed::<N>()?;
        Self::from_be_bytes(&bytes).ok_or(DecodeError::DecimalTooLarge { offset, length: N })
    }

    /// Reads an unscaled value from big-endian bytes in two's complement; `None` if it needs more than 128 bits.
    pub fn from_be_bytes(bytes: &[u8]) -> Option<Self> {
        from_be_bytes(bytes).map(Self)
    }
}

/// Parses a decimal into its unscaled value. Unlike `FromStr`, it accepts an exponent, and zeros beyond the scale.
#[doc(hidden)]
pub fn parse_unscaled(text: &str, scale: u32) -> Option<i128> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let unsigned = mantissa.strip_prefix(['-', '+']).unwrap_or(mantissa);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
    if whole.is_empty() || fraction.is_empty() {
        return None;
    }
    // The number of digits of the unscaled value that are still to come.
    let mut remaining = i64::try_from(whole.len()).ok()? + i64::from(exponent.parse::<i16>().ok()?) + i64::from(scale);
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let mut unscaled: i128 = 0;
    for digit in whole.chars().chain(fraction.chars()) {
        let digit = i128::from(digit.to_digit(10)?);
        if remaining > 0 {
            unscaled = unscaled.checked_mul(10)?.checked_add(sign * digit)?;
            remaining -= 1;
        } else if digit != 0 {
            return None;
        }
    }
    // With 39 more zeros, every number except 0 already overflows.
    (0..remaining.min(39)).try_fold(unscaled, |unscaled, _| unscaled.checked_mul(10))
}

/// The byte that sign-extends the number.
fn sign_byte(number: i128) -> u8 {
    if number < 0 { 0xff } else { 0 }
}

fn from_be_bytes(bytes: &[u8]) -> Option<i128> {
    let negative = bytes.first().is_some_and(|first| *first >= 0x80);
    let mut number: i128 = if negative { -1 } else { 0 };
    let (padding, significant) = bytes.split_at(bytes.len().saturating_sub(16));
    for byte in significant {
        number = number << 8 | i128::from(*byte);
    }
    let fits = (number < 0) == negative && padding.iter().all(|byte| *byte == sign_byte(number));
    fits.then_some(number)
}

impl<const SCALE: u32> Encode for Decimal<SCALE> {
    /// Encodes the decimal as `bytes` of minimal length.
    fn encode(&self, out: &mut Vec<u8>) {
        let bytes = self.0.to_be_bytes();
        let magnitude = if self.0 < 0 { !self.0 } else { self.0 };
        // One bit more than the magnitude, for the sign.
        let needed = (128 - magnitude.leading_zeros()) / 8 + 1;
        encode::bytes(&bytes[bytes.len() - needed as usize..], out);
    }
}

impl<const SCALE: u32> Decode for Decimal<SCALE> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let bytes = cursor.byte_slice()?;
        let offset = cursor.offset() - bytes.len();
        Self::from_be_bytes(bytes).ok_or(DecodeError::DecimalTooLarge { offset, length: bytes.len() })
    }
}

impl<const SCALE: u32> fmt::Display for Decimal<SCALE> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write(self.0, SCALE, f)
    }
}

pub(super) fn write(unscaled: i128, scale: u32, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let scale = scale as usize;
    let digits = format!("{:0width$}", unscaled.unsigned_abs(), width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let point = if scale == 0 { "" } else { "." };
    f.pad_integral(unscaled >= 0, "", &format!("{whole}{point}{fraction}"))
}

impl<const SCALE: u32> FromStr for Decimal<SCALE> {
    type Err = ParseDecimalError;

    /// Parses an optional sign, digits, and up to `SCALE` decimal places.
    fn from_str(text: &str) -> Result<Self, ParseDecimalError> {
        let error = ParseDecimalError { scale: SCALE };
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let missing = (SCALE as usize).checked_sub(fraction.len()).ok_or(error)?;
        if whole.is_empty() || unsigned.ends_with('.') {
            return Err(error);
        }
        let mut unscaled: i128 = 0;
        for digit in whole.bytes().chain(fraction.bytes()).chain(std::iter::repeat_n(b'0', missing)) {
            let digit = char::from(digit).to_digit(10).ok_or(error)?;
            let digit = if text.starts_with('-') { -i128::from(digit) } else { i128::from(digit) };
            unscaled = unscaled.checked_mul(10).and_then(|tens| tens.checked_add(digit)).ok_or(error)?;
        }
        Ok(Self(unscaled))
    }
}

impl fmt::Display for ParseDecimalError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "expected a decimal that fits into 128 bits, with at most {} digits after the point", self.scale)
    }
}

impl std::error::Error for ParseDecimalError {}
