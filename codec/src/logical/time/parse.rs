//! Parses dates, times of day and timestamps: the output of `Display`, and the other notations of RFC 3339.
//!
//! A UTC offset is applied to instants, and rejected for local types. Digits beyond the precision of the type are
//! rejected unless they are zeros, so that no value is rounded silently.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use super::{
    Date, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, SECONDS_PER_DAY, TimeMicros, TimeMillis,
    TimestampMicros, TimestampMillis, TimestampNanos,
};

/// A string is not a date, a time or a timestamp, or is out of range or too precise for the type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParseTimeError;

impl fmt::Display for ParseTimeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("it is not in ISO 8601 format, or is more precise than the type")
    }
}

impl std::error::Error for ParseTimeError {}

impl FromStr for Date {
    type Err = ParseTimeError;

    /// Reads `2026-12-24`.
    fn from_str(text: &str) -> Result<Self, ParseTimeError> {
        i32::try_from(day(text)?).map(Self).map_err(|_| ParseTimeError)
    }
}

impl FromStr for TimeMillis {
    type Err = ParseTimeError;

    /// Reads `17:30:00`, with a fraction of up to three digits.
    fn from_str(text: &str) -> Result<Self, ParseTimeError> {
        i32::try_from(units(0, text, 1_000)?).map(Self).map_err(|_| ParseTimeError)
    }
}

impl FromStr for TimeMicros {
    type Err = ParseTimeError;

    /// Reads `17:30:00`, with a fraction of up to six digits.
    fn from_str(text: &str) -> Result<Self, ParseTimeError> {
        units(0, text, 1_000_000).map(Self)
    }
}

macro_rules! timestamps {
    ($parse:ident, $doc:literal, $($name:ident $per_second:literal)*) => {$(
        impl FromStr for $name {
            type Err = ParseTimeError;

            #[doc = $doc]
            fn from_str(text: &str) -> Result<Self, ParseTimeError> {
                $parse(text, $per_second).map(Self)
            }
        }
    )*};
}

timestamps! {
    instant, "Reads `2026-12-24T17:30:00Z`, or with an offset such as `+01:00` or `+0100` instead of the `Z`.",
    TimestampMillis 1_000
    TimestampMicros 1_000_000
    TimestampNanos 1_000_000_000
}
timestamps! {
    local, "Reads `2026-12-24T17:30:00`, without a time zone.",
    LocalTimestampMillis 1_000
    LocalTimestampMicros 1_000_000
    LocalTimestampNanos 1_000_000_000
}

/// Rewrites the other common notations of a UTC offset (`+0100`, `+01`, ` +01:00` and ` UTC`) to RFC 3339.
///
/// Every timestamp parser calls this first, so that all accept the same offsets.
#[doc(hidden)]
pub fn with_rfc_3339_offset(text: &str) -> Cow<'_, str> {
    if let Some(time) = text.strip_suffix("UTC") {
        return format!("{}Z", time.trim_end()).into();
    }
    // The signs before the first colon belong to the date.
    let sign = text.find(':').and_then(|colon| Some(colon + text[colon..].find(['+', '-'])?));
    let Some((spaced, offset)) = sign.map(|sign| text.split_at(sign)) else { return text.into() };
    let time = spaced.trim_end();
    match (offset.len(), offset[1..].bytes().all(|byte| byte.is_ascii_digit())) {
        (3, true) => format!("{time}{offset}:00").into(),
        (5, true) => format!("{time}{}:{}", &offset[..3], &offset[3..]).into(),
        _ if time.len() < spaced.len() => format!("{time}{offset}").into(),
        _ => text.into(),
    }
}

fn instant(text: &str, per_second: i64) -> Result<i64, ParseTimeError> {
    let text = &*with_rfc_3339_offset(text);
    if let Some(utc) = text.strip_suffix(['Z', 'z']) {
        return local(utc, per_second);
    }
    let (time, offset) = text.split_at_checked(text.len().wrapping_sub(6)).ok_or(ParseTimeError)?;
    let (sign, offset) = offset.split_at_checked(1).ok_or(ParseTimeError)?;
    let (hours, minutes) = offset.split_once(':').ok_or(ParseTimeError)?;
    let seconds = number(hours, 2, 23)? * 3_600 + number(minutes, 2, 59)? * 60;
    let seconds = match sign {
        "+" => -seconds,
        "-" => seconds,
        _ => return Err(ParseTimeError),
    };
    local(time, per_second)?.checked_add(seconds * per_second).ok_or(ParseTimeError)
}

fn local(text: &str, per_second: i64) -> Result<i64, ParseTimeError> {
    let (date, time) = text.split_once(['T', 't', ' ']).ok_or(ParseTimeError)?;
    units(day(date)?, time, per_second)
}

/// Parses a date into days since 1970-01-01. This is the inverse of `write_date`.
fn day(text: &str) -> Result<i64, ParseTimeError> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (year, month_and_day) = unsigned.split_once('-').ok_or(ParseTimeError)?;
    let (month, day) = month_and_day.split_once('-').ok_or(ParseTimeError)?;
    let (digits, highest) = if unsigned.len() == text.len() { (4, 9_999) } else { (year.len().max(4), 999_999_999) };
    let year = number(year, digits, highest)? * if text.starts_with('-') { -1 } else { 1 };
    let (month, day) = (number(month, 2, 12)?, number(day, 2, 31)?);
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let days = match month {
        2 => 28 + i64::from(is_leap),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    };
    if month == 0 || day == 0 || day > days {
        return Err(ParseTimeError);
    }
    let year = year - i64::from(month <= 2);
    let shifted_month = (month + 9) % 12;
    let day_of_year = (153 * shifted_month + 2) / 5 + day - 1;
    let year_of_era = year.rem_euclid(400);
    let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    Ok(year.div_euclid(400) * 146_097 + day_of_era - 719_468)
}

/// Parses a time of day, and returns the units from 1970-01-01 to that time on `day`.
fn units(day: i64, time: &str, per_second: i64) -> Result<i64, ParseTimeError> {
    let (time, fraction) = time.split_once('.').map_or((time, None), |(time, fraction)| (time, Some(fraction)));
    let mut parts = time.split(':');
    let mut part = |highest| number(parts.next().unwrap_or_default(), 2, highest);
    let second = part(23)? * 3_600 + part(59)? * 60 + part(59)?;
    if parts.next().is_some() {
        return Err(ParseTimeError);
    }
    let fraction = fraction.map_or(Ok(0), |fraction| units_of_fraction(fraction, per_second))?;
    // This needs 128 bits: before 1970, the start of the day can overflow although the time itself does not.
    let second = i128::from(day) * i128::from(SECONDS_PER_DAY) + i128::from(second);
    i64::try_from(second * i128::from(per_second) + i128::from(fraction)).map_err(|_| ParseTimeError)
}

fn units_of_fraction(digits: &str, per_second: i64) -> Result<i64, ParseTimeError> {
    let (mut units, mut unit) = (0, per_second);
    for digit in digits.chars() {
        let digit = i64::from(digit.to_digit(10).ok_or(ParseTimeError)?);
        unit /= 10;
        units += digit * unit;
        if unit == 0 && digit != 0 {
            return Err(ParseTimeError);
        }
    }
    if digits.is_empty() { Err(ParseTimeError) } else { Ok(units) }
}

/// Parses a number that has exactly `digits` digits and is at most `highest`.
fn number(text: &str, digits: usize, highest: i64) -> Result<i64, ParseTimeError> {
    let is_number = text.len() == digits && text.bytes().all(|byte| byte.is_ascii_digit());
    let number = text.parse().ok().filter(|number| is_number && *number <= highest);
    number.ok_or(ParseTimeError)
}
