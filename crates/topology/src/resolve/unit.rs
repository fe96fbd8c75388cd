//! Parses durations, sizes, rates and timestamps: `7d`, `1h30m`, `10MiB`, `500/s`, `2026-01-01T00:01:30Z`.

use std::time::Duration;

use codec::duration::ParseDurationError;
use codec::internal::rfc_3339;
use codec::logical::time::with_rfc_3339_offset;
use thiserror::Error;

/// Why a string is not a quantity. The message completes the sentence "it ...".
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(super) enum UnitError {
    #[error("does not begin with a number")]
    NoNumber,
    #[error("has no unit")]
    NoUnit,
    /// The value is not a whole number of the smallest unit, such as `1.5ms`. The field is the name of that unit.
    #[error("is not a whole number of {0}")]
    Fraction(&'static str),
    #[error("has the unknown unit `{0}`")]
    UnknownUnit(String),
    /// The number does not fit 64 bits.
    #[error("is too large")]
    TooLarge,
}

impl From<ParseDurationError> for UnitError {
    fn from(error: ParseDurationError) -> Self {
        match error {
            ParseDurationError::NoNumber => Self::NoNumber,
            ParseDurationError::NoUnit => Self::NoUnit,
            ParseDurationError::Fraction => Self::Fraction("milliseconds"),
            ParseDurationError::UnknownUnit(unit) => Self::UnknownUnit(unit),
            ParseDurationError::TooLarge => Self::TooLarge,
        }
    }
}

const BYTES: &[(&str, u64)] = &[
    ("B", 1),
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("TiB", 1 << 40),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("TB", 1_000_000_000_000),
];

/// A duration such as `1h30m`.
pub(super) fn duration(text: &str) -> Result<Duration, UnitError> {
    Ok(codec::duration::parse(text).and_then(codec::duration::fit_long)?)
}

/// A number of bytes such as `10MiB`; several parts add up. The result fits Kafka's `long`.
pub(super) fn bytes(text: &str) -> Result<u64, UnitError> {
    let factor = |unit: &str| BYTES.iter().find(|(name, _)| *name == unit).map(|(_, factor)| *factor);
    match codec::duration::sum_of_parts(text, factor) {
        Ok(total) if i64::try_from(total).is_ok() => Ok(total),
        Ok(_) => Err(UnitError::TooLarge),
        Err(ParseDurationError::Fraction) => Err(UnitError::Fraction("bytes")),
        Err(error) => Err(error.into()),
    }
}

/// The digits of an integer that is written in floating-point notation, such as `2.0` or `2.592e+09`, as JSON tools
/// print it.
pub(super) fn whole(text: &str) -> Option<String> {
    /// Above this value, an `f64` cannot represent every integer.
    const EXACT: f64 = 9_007_199_254_740_992.0;
    let number: f64 = text.parse().ok().filter(|_| text.contains(['.', 'e', 'E']))?;
    (number.fract() == 0.0 && number.abs() < EXACT).then(|| number.to_string())
}

/// Parses a rate such as `500/s` or `20/m`, in events per second.
pub(super) fn rate(text: &str) -> Result<f64, UnitError> {
    let (number, unit) = leading(text.trim(), |c| c.is_ascii_digit() || c == '.');
    let number: f64 = number.parse().map_err(|_| UnitError::NoNumber)?;
    let seconds = match unit.trim_start() {
        "" => return Err(UnitError::NoUnit),
        "/s" => 1.0,
        "/m" => 60.0,
        "/h" => 3600.0,
        "/d" => 86400.0,
        other => return Err(UnitError::UnknownUnit(other.to_owned())),
    };
    if number > f64::from(u32::MAX) { Err(UnitError::TooLarge) } else { Ok(number / seconds) }
}

/// Parses a timestamp such as `2026-01-01T00:01:30Z`, in epoch milliseconds.
pub(super) fn timestamp(text: &str) -> Option<i64> {
    rfc_3339::millis(&with_rfc_3339_offset(text))
}

fn leading(text: &str, belongs: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(|c| !belongs(c)).unwrap_or(text.len()))
}
