//! Parses durations such as `30s`, `1h30m`, `1.5d` and `90 days`.
//!
//! Manifests, service settings, environment variables and command-line options all use this grammar. It lives here because
//! this is the only crate that both the compiler and the runtime link. Avro's `duration` type is [`crate::Duration`].

use std::fmt;
use std::time::Duration;

/// The names of each unit, in lower case, with its length in milliseconds. Months and years have no fixed length.
const UNITS: [(&[&str], u64); 6] = [
    (&["ms", "msec", "millis", "millisecond", "milliseconds"], 1),
    (&["s", "sec", "secs", "second", "seconds"], 1000),
    (&["m", "min", "mins", "minute", "minutes"], 60_000),
    (&["h", "hr", "hrs", "hour", "hours"], 3_600_000),
    (&["d", "day", "days"], 86_400_000),
    (&["w", "week", "weeks"], 604_800_000),
];

/// Why a string is not a duration. The message is written to follow the value: "`7` has no unit".
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ParseDurationError {
    /// The string does not start with a digit.
    NoNumber,
    /// A number has no unit.
    NoUnit,
    /// A part is not a whole number of milliseconds, as in `1.5ms`.
    Fraction,
    /// A unit is not `ms`, `s`, `m`, `h`, `d` or `w`, or a word for one of them.
    UnknownUnit(String),
    /// The number of milliseconds does not fit in 64 bits.
    TooLarge,
}

impl fmt::Display for ParseDurationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoNumber => f.write_str("does not begin with a number"),
            Self::NoUnit => f.write_str("has no unit"),
            Self::Fraction => f.write_str("is not a whole number of milliseconds"),
            Self::UnknownUnit(unit) => write!(f, "has the unknown unit `{unit}`"),
            Self::TooLarge => f.write_str("is too large"),
        }
    }
}

impl std::error::Error for ParseDurationError {}

/// Parses one or more numbers, each followed by a unit such as `h` or `hours`, and returns their sum.
///
/// Spaces are allowed between numbers and units. Zero is a valid duration.
pub fn parse(text: &str) -> Result<Duration, ParseDurationError> {
    // `M` often means months.
    let millis = |unit: &str| {
        let is_named = |names: &[&str]| unit != "M" && names.iter().any(|name| name.eq_ignore_ascii_case(unit));
        UNITS.iter().find(|(names, _)| is_named(names)).map(|(_, millis)| *millis)
    };
    sum_of_parts(text, millis).map(Duration::from_millis)
}

/// Adds up numbers with units, exactly. `factor` gives the size of a unit. The manifest's sizes share this grammar.
#[doc(hidden)]
pub fn sum_of_parts(text: &str, factor: impl Fn(&str) -> Option<u64>) -> Result<u64, ParseDurationError> {
    let is_digit = |c: char| c.is_ascii_digit();
    let mut rest = text.trim();
    let mut total = 0_u64;
    loop {
        let (whole, after) = split_while(rest, is_digit);
        if whole.is_empty() {
            return Err(ParseDurationError::NoNumber);
        }
        let decimals = after.strip_prefix('.').filter(|decimals| decimals.starts_with(is_digit));
        let (fraction, after) = decimals.map_or(("", after), |decimals| split_while(decimals, is_digit));
        let (unit, after) = split_while(after.trim_start_matches(' '), |c| !is_digit(c));
        if unit.is_empty() {
            return Err(ParseDurationError::NoUnit);
        }
        let unit = unit.trim_end();
        let factor = factor(unit).ok_or_else(|| ParseDurationError::UnknownUnit(unit.to_owned()))?;
        let fraction = fraction_of(factor, fraction).ok_or(ParseDurationError::Fraction)?;
        let sum = || whole.parse::<u64>().ok()?.checked_mul(factor)?.checked_add(fraction)?.checked_add(total);
        total = sum().ok_or(ParseDurationError::TooLarge)?;
        if after.is_empty() {
            return Ok(total);
        }
        rest = after;
    }
}

/// Multiplies `factor` by the fraction `0.digits`; `None` unless the result is an integer.
fn fraction_of(factor: u64, digits: &str) -> Option<u64> {
    digits.bytes().rev().try_fold(0, |part: u64, digit| {
        let tenfold = factor.checked_mul(u64::from(digit - b'0'))?.checked_add(part)?;
        tenfold.is_multiple_of(10).then_some(tenfold / 10)
    })
}

/// Rejects a duration whose milliseconds do not fit a signed 64-bit integer, as Kafka's configs and timestamps require.
pub fn fit_long(duration: Duration) -> Result<Duration, ParseDurationError> {
    i64::try_from(duration.as_millis()).map(|_| duration).map_err(|_| ParseDurationError::TooLarge)
}

fn split_while(text: &str, matches: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(|c| !matches(c)).unwrap_or(text.len()))
}
