//! Conversions between the types of SQL, and to the types of fields.

use std::fmt::{Display, LowerExp};
use std::str::FromStr;

use super::time::{Clock, DAY, parse_iso, time_field};
use crate::internal::failure::fail;
use crate::logical::decimal::parse_unscaled;
use crate::{AnyDecimal, Date, Decimal};

/// The result of a cast that can fail.
#[derive(Debug)]
#[non_exhaustive]
pub struct Cast<T>(pub Result<T, String>);

impl<T> Cast<T> {
    /// The result of `CAST`.
    #[inline]
    pub fn or_fail(self) -> T {
        super::or_fail(self.0)
    }

    /// The result of `TRY_CAST`.
    #[inline]
    pub fn or_null(self) -> Option<T> {
        self.0.ok()
    }

    #[inline]
    fn in_range(value: Option<T>, from: impl Display, name: &str) -> Self {
        Self(value.ok_or_else(|| format!("{from} is out of range for type {name}")))
    }

    fn parsed(value: Option<T>, text: &str, name: &str) -> Self {
        Self(value.ok_or_else(|| format!("invalid input for type {name}: {:?}", super::left(text, 100))))
    }
}

/// An integer type of SQL.
pub trait Integer: TryFrom<i128> + FromStr {
    /// Its name.
    const NAME: &str;
}

impl Integer for i16 {
    const NAME: &str = "smallint";
}

impl Integer for i32 {
    const NAME: &str = "integer";
}

impl Integer for i64 {
    const NAME: &str = "bigint";
}

/// Casts an exact number to an integer, and rounds halves away from zero.
#[inline]
pub fn to_integer<T: Integer>(number: impl Into<AnyDecimal>) -> Cast<T> {
    let number = number.into();
    let whole = if number.scale() == 0 { number } else { number.round(0) };
    Cast::in_range(whole.unscaled().try_into().ok(), number, T::NAME)
}

/// Casts a floating-point number to an integer, and rounds halves to the even one.
#[expect(clippy::cast_possible_truncation, reason = "a number that saturates is out of range too")]
pub fn float_to_integer<T: Integer>(number: f64) -> Cast<T> {
    let whole = (!number.is_nan()).then_some(number.round_ties_even() as i128);
    Cast::in_range(whole.and_then(|whole| whole.try_into().ok()), number, T::NAME)
}

/// Casts text to an integer.
pub fn parse_integer<T: Integer>(text: &str) -> Cast<T> {
    Cast::parsed(text.trim().parse().ok(), text, T::NAME)
}

/// Rounds a decimal to the type `numeric(precision, scale)`.
#[inline]
pub fn to_numeric(number: AnyDecimal, precision: u32, scale: u32) -> Cast<AnyDecimal> {
    let limit = AnyDecimal::new(10_i128.pow(precision), scale);
    // The first test keeps the rounding from overflowing.
    let rounded = (number.abs() < limit).then(|| number.round(scale)).filter(|rounded| rounded.abs() < limit);
    Cast(rounded.ok_or_else(|| format!("{number} is out of range for type numeric({precision}, {scale})")))
}

/// Casts text to a decimal with at most this many places.
pub fn parse_numeric(text: &str, places: u32) -> Cast<AnyDecimal> {
    let parse = || {
        let (mantissa, exponent) = text.trim().split_once(['e', 'E']).unwrap_or((text.trim(), "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let (sign, whole) = whole.split_at(usize::from(whole.starts_with(['+', '-'])));
        let exponent = exponent.parse::<i16>().ok().filter(|_| whole.len() + fraction.len() > 0)?;
        let written = i64::try_from(fraction.len()).ok()? - i64::from(exponent);
        // One more digit than the result has decides about its rounding.
        let scale = u32::try_from(written.clamp(0, i64::from(places) + 1)).ok()?;
        let digits = format!("{whole}{fraction}");
        let excess = usize::try_from(written - i64::from(scale)).unwrap_or(0).min(digits.len());
        digits.bytes().all(|digit| digit.is_ascii_digit()).then_some(())?;
        let kept = format!("{sign}0{}e{}", &digits[..digits.len() - excess], (-written).max(0));
        Some(AnyDecimal::new(parse_unscaled(&kept, 0)?, scale).round(scale.min(places)))
    };
    Cast::parsed(parse(), text, "numeric")
}

/// Casts a floating-point number with this many reliable digits to a decimal with at most this many places.
pub fn float_to_numeric(number: f64, digits: usize, places: u32) -> Cast<AnyDecimal> {
    let text = format!("{number:.0$e}", digits - 1);
    let text =
        text.split_once('e').map(|(mantissa, exponent)| format!("{}e{exponent}", mantissa.trim_end_matches('0')));
    Cast::in_range(text.and_then(|text| parse_numeric(&text, places).or_null()), number, "numeric")
}

/// The nearest `double precision` to an integer.
#[inline]
#[expect(clippy::cast_precision_loss, reason = "the cast rounds")]
pub fn integer_to_double(number: i64) -> f64 {
    number as f64
}

/// The nearest `real`.
#[expect(clippy::cast_possible_truncation, reason = "the cast rounds")]
pub fn to_real(number: f64) -> Cast<f32> {
    Cast::in_range(Some(number as f32).filter(|real| real.is_finite() == number.is_finite()), number, "real")
}

/// Casts text to a floating-point number.
pub fn parse_double(text: &str) -> Cast<f64> {
    let is_in_range = |number: &f64| !number.is_infinite() || text.contains(['i', 'I']);
    Cast::parsed(text.trim().parse().ok().filter(is_in_range), text, "double precision")
}

/// Casts text to a boolean.
pub fn parse_boolean(text: &str) -> Cast<bool> {
    let value = match text.trim().to_ascii_lowercase().as_str() {
        "t" | "true" | "y" | "yes" | "on" | "1" => Some(true),
        "f" | "false" | "n" | "no" | "off" | "0" => Some(false),
        _ => None,
    };
    Cast::parsed(value, text, "boolean")
}

/// Casts text to a timestamp without a time zone, and ignores any offset.
pub fn parse_timestamp(text: &str) -> Cast<i64> {
    Cast::parsed(parse_iso(text, false), text, "timestamp")
}

/// Casts text to a timestamp with a time zone. Without an offset, it is in UTC.
pub fn parse_timestamptz(text: &str) -> Cast<i64> {
    Cast::parsed(parse_iso(text, true), text, "timestamptz")
}

/// Casts text to a date, as the timestamp of its midnight.
pub fn parse_date(text: &str) -> Cast<i64> {
    Cast::parsed(parse_iso(text, false).map(|time| super::bin(DAY, time, 0)), text, "date")
}

/// Casts text to a time of day.
pub fn parse_time_of_day(text: &str) -> Cast<i64> {
    Cast::parsed(parse_iso(&format!("1970-01-01T{}", text.trim()), false), text, "time")
}

/// Casts UTF-8 to text.
pub fn from_utf8(bytes: &[u8]) -> Cast<String> {
    Cast(String::from_utf8(bytes.to_vec()).map_err(|error| error.to_string()))
}

/// An exact number or a boolean as text.
pub fn text(value: impl Display) -> String {
    value.to_string()
}

/// A floating-point number as text, with an exponent from this many `digits` on.
pub fn float_text(number: impl Display + LowerExp, digits: i32) -> String {
    let scientific = format!("{number:e}");
    let parts =
        scientific.split_once('e').and_then(|(mantissa, exponent)| Some((mantissa, exponent.parse::<i32>().ok()?)));
    match parts {
        Some((_, exponent)) if (-4..digits).contains(&exponent) => number.to_string(),
        Some((mantissa, exponent)) => format!("{mantissa}e{exponent:+03}"),
        None => scientific.replace("inf", "Infinity"),
    }
}

/// A date as text.
pub fn date_text(time: i64) -> String {
    time_field::<Date>(time).to_string()
}

/// A time of day as text.
pub fn time_text(time: i64) -> String {
    Clock(time).to_string()
}

/// A timestamp as text, followed by `offset`.
pub fn timestamp_text(time: i64, offset: &str) -> String {
    format!("{} {}{offset}", time_field::<Date>(time), Clock(time))
}

/// Converts an integer to another type, or fails the record.
#[inline]
pub fn narrow<T: TryFrom<F>, F: Copy + Display>(number: F) -> T {
    number.try_into().unwrap_or_else(|_| fail(format_args!("{number} is out of range")))
}

/// Rounds a decimal to the scale of its field.
#[inline]
pub fn fixed<const SCALE: u32>(number: AnyDecimal) -> Decimal<SCALE> {
    super::or_fail(if number.scale() > SCALE { number.round(SCALE) } else { number }.try_into())
}

/// The enum or the UUID with this text.
pub fn parse<T: FromStr>(text: &str) -> T {
    text.parse().unwrap_or_else(|_| unknown_symbol(text))
}

/// Fails the record, because its field has no value with this text.
pub fn unknown_symbol(text: &str) -> ! {
    fail(format_args!("{text:?} is not a value of its field's type"))
}
