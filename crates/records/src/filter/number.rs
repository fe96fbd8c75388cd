//! Compares integers, doubles and decimal numbers of any length exactly.

use std::cmp::Ordering;

use crate::datum::{Datum, double_text};

#[derive(Clone, Copy)]
pub(super) enum Number<'a> {
    Integer(i64),
    Double(f64),
    /// Text that [`Digits::parse`] accepts.
    Written(&'a str),
}

/// A decimal number without leading zeros.
struct Digits<'a> {
    is_negative: bool,
    whole: &'a str,
    fraction: &'a str,
    /// The number is `0.{whole}{fraction}` times 10 to this power.
    magnitude: i128,
}

impl<'a> Number<'a> {
    /// The value of a number, or of text that is one.
    pub(super) fn of(datum: &'a Datum<'_>) -> Option<Self> {
        let text: &str = match datum {
            Datum::Integer(number) => return Some(Self::Integer(*number)),
            Datum::Double(number) => return Some(Self::Double(*number)),
            Datum::Number(text) => return Some(Self::Written(text)),
            Datum::Decimal(text) => return Some(Self::Written(text)),
            Datum::Text(text) => text,
            _ => return None,
        };
        match text {
            "NaN" | "Infinity" | "-Infinity" => text.parse().ok().map(Self::Double),
            _ => Digits::parse(text).map(|_| Self::Written(text)),
        }
    }

    /// The order of two numbers. A double has the value that is displayed. `NaN` equals itself, and is unordered.
    pub(super) fn order(self, other: Self) -> Option<Ordering> {
        if let (Self::Integer(left), Self::Integer(right)) = (self, other) {
            return Some(left.cmp(&right));
        }
        // Rounding preserves order, so the digits matter only if both numbers round to the same double.
        let (left, right) = (self.rounded(), other.rounded());
        if left.is_nan() && right.is_nan() {
            return Some(Ordering::Equal);
        }
        Some(left.partial_cmp(&right)?.then_with(|| {
            let (left, right) = (self.text(), other.text());
            Digits::parse(&left).zip(Digits::parse(&right)).map_or(Ordering::Equal, |(left, right)| left.order(&right))
        }))
    }

    #[expect(clippy::cast_precision_loss, reason = "`order` compares the digits if rounding hides a difference")]
    fn rounded(self) -> f64 {
        match self {
            Self::Integer(number) => number as f64,
            Self::Double(number) => number,
            Self::Written(text) => text.parse().unwrap_or(f64::NAN),
        }
    }

    fn text(self) -> String {
        match self {
            Self::Integer(number) => number.to_string(),
            Self::Double(number) => double_text(number),
            Self::Written(text) => text.to_owned(),
        }
    }
}

/// Whether text is a decimal number, with an optional sign and exponent.
pub(super) fn is_number(text: &str) -> bool {
    Digits::parse(text).is_some()
}

impl<'a> Digits<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let mut digits = whole.bytes().chain(fraction.bytes()).peekable();
        if digits.peek().is_none() || !digits.all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let whole = whole.trim_start_matches('0');
        let significant = if whole.is_empty() { fraction.trim_start_matches('0') } else { fraction };
        let point = whole.len() as i128 - (fraction.len() - significant.len()) as i128;
        let magnitude = point + i128::from(exponent.parse::<i64>().ok()?);
        Some(Self { is_negative: text.starts_with('-'), whole, fraction: significant, magnitude })
    }

    fn order(&self, other: &Self) -> Ordering {
        let sign = |number: &Self| match (number.whole, number.fraction) {
            ("", "") => 0,
            _ if number.is_negative => -1,
            _ => 1,
        };
        let size = |number: &Self| {
            (number.magnitude, [number.whole, number.fraction].concat().trim_end_matches('0').to_owned())
        };
        sign(self).cmp(&sign(other)).then_with(|| match sign(self) {
            0 => Ordering::Equal,
            1 => size(self).cmp(&size(other)),
            _ => size(other).cmp(&size(self)),
        })
    }
}
