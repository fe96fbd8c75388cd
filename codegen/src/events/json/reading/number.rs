//! Reads integers in any JSON notation: `3`, `3.0` and `3e0` are the same integer.

use std::fmt;

use serde::Deserializer;
use serde::de::{DeserializeSeed, Error, Unexpected, Visitor};

/// From this magnitude on, an `f64` cannot represent every integer.
const EXACT: f64 = 9_007_199_254_740_992.0;

/// Reads an `i64` in any notation.
#[derive(Clone, Copy)]
pub(crate) struct Signed;

/// Reads a `u64` in any notation.
#[derive(Clone, Copy)]
pub(crate) struct Unsigned;

/// Converts a number without a fractional part to an integer, if the `f64` is exact.
#[allow(clippy::cast_possible_truncation, reason = "the number is whole and in range")]
pub(super) fn whole(number: f64) -> Option<i64> {
    (number.fract() == 0.0 && number.abs() < EXACT).then_some(number as i64)
}

impl<'de> DeserializeSeed<'de> for Signed {
    type Value = i64;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<i64, D::Error> {
        deserializer.deserialize_i64(self)
    }
}

impl Visitor<'_> for Signed {
    type Value = i64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a 64-bit integer")
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<i64, E> {
        Ok(number)
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<i64, E> {
        i64::try_from(number).map_err(|_| E::invalid_value(Unexpected::Unsigned(number), &self))
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<i64, E> {
        whole(number).ok_or_else(|| E::invalid_value(Unexpected::Float(number), &self))
    }
}

impl<'de> DeserializeSeed<'de> for Unsigned {
    type Value = u64;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<u64, D::Error> {
        deserializer.deserialize_u64(self)
    }
}

impl Visitor<'_> for Unsigned {
    type Value = u64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a non-negative 64-bit integer")
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<u64, E> {
        u64::try_from(number).map_err(|_| E::invalid_value(Unexpected::Signed(number), &self))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<u64, E> {
        Ok(number)
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<u64, E> {
        let integer = whole(number).and_then(|integer| u64::try_from(integer).ok());
        integer.ok_or_else(|| E::invalid_value(Unexpected::Float(number), &self))
    }
}

/// Expands the large integers of a document to plain digits. Returns `None` if there are none to expand.
pub(crate) fn with_digits(text: &[u8]) -> Option<Vec<u8>> {
    let mut written = Vec::new();
    let mut copied = 0;
    let mut at = 0;
    while let Some(byte) = text.get(at) {
        let rest = &text[at..];
        let length = match byte {
            b'"' => string_length(rest),
            b'-' | b'0'..=b'9' => {
                rest.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E')).count()
            }
            _ => 1,
        };
        if let Some(number) = std::str::from_utf8(&rest[..length]).ok().and_then(digits) {
            written.extend_from_slice(&text[copied..at]);
            written.extend_from_slice(number.as_bytes());
            copied = at + length;
        }
        at += length;
    }
    written.extend_from_slice(&text[copied..]);
    (copied > 0).then_some(written)
}

/// The length of the JSON string at the start of the input, including its quotes.
fn string_length(text: &[u8]) -> usize {
    let mut at = 1;
    while at < text.len() && text[at] != b'"' {
        at += if text[at] == b'\\' { 2 } else { 1 };
    }
    text.len().min(at + 1)
}

/// The digits of a number with a fraction or an exponent, if it is whole, beyond 2^53, and in the range of an integer.
fn digits(number: &str) -> Option<String> {
    let (sign, amount) = number.strip_prefix('-').map_or(("", number), |amount| ("-", amount));
    let (mantissa, exponent) = amount.split_once(['e', 'E']).unwrap_or((amount, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    if whole.len() == amount.len() {
        return None;
    }
    let length = usize::try_from(i64::try_from(whole.len()).ok()?.checked_add(exponent.parse().ok()?)?).ok()?;
    let all = format!("{whole}{fraction}");
    let rest = all.get(length..).unwrap_or("");
    // 2^53 has 16 digits; a zero before the point may be one of `length`.
    if !(16..=40).contains(&length) || rest.bytes().any(|digit| digit != b'0') {
        return None;
    }
    let written = format!("{sign}{:0<length$}", &all[..all.len().min(length)]);
    let integer: i128 = written.parse().ok()?;
    (i128::from(i64::MIN)..=i128::from(u64::MAX)).contains(&integer).then(|| integer.to_string())
}
