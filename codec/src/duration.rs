//! Parses durations such as `30s` and `1h30m`.
//!
//! Manifests, service settings, environment variables and command-line options all use this grammar. It lives here because
//! this is the only crate that both the compiler and the runtime link. Avro's `duration` type is [`crate::Duration`].

use std::fmt;
use std::time::Duration;

/// Each unit with its length in milliseconds.
const UNITS: [(&str, u64); 6] =
    [("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000), ("w", 604_800_000)];

/// Why a string is not a duration. The message is a predicate that follows the value: "`7` has no unit".
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ParseDurationError {
    /// The string does not start with a digit.
    NoNumber,
    /// A number has no unit.
    NoUnit,
    /// A number has a decimal point, as in `1.5h`.
    Fraction,
    /// A unit is not `ms`, `s`, `m`, `h`, `d` or `w`.
    UnknownUnit(String),
    /// The number of milliseconds does not fit in 64 bits.
    TooLarge,
}

impl fmt::Display for ParseDurationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoNumber => f.write_str("does not begin with a number"),
            Self::NoUnit => f.write_str("has no unit"),
            Self::Fraction => f.write_str("has a fraction; only whole numbers are allowed, as in `1h30m`"),
            Self::UnknownUnit(unit) => write!(f, "has the unknown unit `{unit}`"),
            Self::TooLarge => f.write_str("is too large"),
        }
    }
}

impl std::error::Error for ParseDurationError {}

/// Parses one or more whole numbers, each followed by `ms`, `s`, `m`, `h`, `d` or `w`, and returns their sum.
///
/// Spaces are allowed between numbers and units. Zero is a valid duration.
pub fn parse(text: &str) -> Result<Duration, ParseDurationError> {
    let mut rest = text.trim();
    let mut total = 0_u64;
    loop {
        let (number, after) = split_while(rest, |c| c.is_ascii_digit());
        if number.is_empty() {
            return Err(ParseDurationError::NoNumber);
        }
        let (unit, after) = split_while(after.trim_start_matches(' '), |c| !c.is_ascii_digit());
        let factor = match UNITS.iter().find(|(name, _)| *name == unit.trim_end()) {
            Some((_, factor)) => *factor,
            None if unit.is_empty() => return Err(ParseDurationError::NoUnit),
            None if unit == "." && !after.is_empty() => return Err(ParseDurationError::Fraction),
            None => return Err(ParseDurationError::UnknownUnit(unit.trim_end().to_owned())),
        };
        let millis = number.parse::<u64>().ok().and_then(|number| number.checked_mul(factor));
        total = millis.and_then(|millis| total.checked_add(millis)).ok_or(ParseDurationError::TooLarge)?;
        if after.is_empty() {
            return Ok(Duration::from_millis(total));
        }
        rest = after;
    }
}

/// Rejects a duration whose milliseconds do not fit a signed 64-bit integer, as Kafka's configs and timestamps require.
pub fn fit_long(duration: Duration) -> Result<Duration, ParseDurationError> {
    i64::try_from(duration.as_millis()).map(|_| duration).map_err(|_| ParseDurationError::TooLarge)
}

fn split_while(text: &str, matches: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(|c| !matches(c)).unwrap_or(text.len()))
}
