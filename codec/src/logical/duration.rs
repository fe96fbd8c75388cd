//! The logical type `duration`: months, days and milliseconds.

use std::fmt;
use std::str::FromStr;

use crate::{Cursor, Decimal, Decode, DecodeError, Encode};

/// `duration`: three independent amounts, because months and days vary in length.
///
/// It does not implement `Ord`: a month can be longer or shorter than 30 days.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Duration {
    /// The number of months.
    pub months: u32,
    /// The number of days.
    pub days: u32,
    /// The number of milliseconds.
    pub millis: u32,
}

impl Encode for Duration {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        for part in [self.months, self.days, self.millis] {
            out.extend_from_slice(&part.to_le_bytes());
        }
    }
}

impl Decode for Duration {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let mut part = || cursor.fixed().map(u32::from_le_bytes);
        Ok(Self { months: part()?, days: part()?, millis: part()? })
    }
}

impl fmt::Display for Duration {
    /// Formats the duration as ISO 8601, such as `P1M2DT3.500S`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { months, days, millis } = self;
        write!(f, "P{months}M{days}DT{}.{:03}S", millis / 1_000, millis % 1_000)
    }
}

/// A string is not an ISO 8601 duration, or is out of range or too precise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParseDurationError;

impl fmt::Display for ParseDurationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected an ISO 8601 duration such as `P1M2DT3.500S`, with at most millisecond precision")
    }
}

impl std::error::Error for ParseDurationError {}

impl FromStr for Duration {
    type Err = ParseDurationError;

    /// Parses ISO 8601. A year is twelve months, a week is seven days, and an hour is 3,600,000 milliseconds.
    fn from_str(text: &str) -> Result<Self, ParseDurationError> {
        let mut duration = Self::default();
        let mut rest = text.strip_prefix('P').filter(|rest| !rest.is_empty()).ok_or(ParseDurationError)?;
        let mut is_time = false;
        while !rest.is_empty() {
            if let (false, Some(time)) = (is_time, rest.strip_prefix('T')) {
                (is_time, rest) = (true, time);
            }
            let end = rest.find(|c: char| c.is_ascii_uppercase()).ok_or(ParseDurationError)?;
            let (amount, unit) = rest.split_at(end);
            let (part, factor) = match (is_time, &unit[..1]) {
                (false, "Y") => (&mut duration.months, 12),
                (false, "M") => (&mut duration.months, 1),
                (false, "W") => (&mut duration.days, 7),
                (false, "D") => (&mut duration.days, 1),
                (true, "H") => (&mut duration.millis, 3_600_000),
                (true, "M") => (&mut duration.millis, 60_000),
                (true, "S") => (&mut duration.millis, 1_000),
                _ => return Err(ParseDurationError),
            };
            let sum = part.checked_add(units(amount, factor)?);
            *part = sum.ok_or(ParseDurationError)?;
            rest = &unit[1..];
        }
        Ok(duration)
    }
}

/// Multiplies `amount` by `factor`. Only an amount of seconds may have a fraction.
fn units(amount: &str, factor: u32) -> Result<u32, ParseDurationError> {
    let is_number = amount.starts_with(|c: char| c.is_ascii_digit()) && (factor == 1_000 || !amount.contains('.'));
    let thousandths = amount.parse::<Decimal<3>>().ok().filter(|_| is_number).ok_or(ParseDurationError)?.unscaled();
    let units = thousandths.checked_mul(factor.into()).map(|units| units / 1_000);
    units.and_then(|units| units.try_into().ok()).ok_or(ParseDurationError)
}
