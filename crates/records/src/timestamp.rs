//! Parses and formats timestamps in epoch milliseconds.

use std::time::Duration;

use codec::TimestampMillis;
use codec::logical::time::with_rfc_3339_offset;

/// Parses an RFC 3339 timestamp such as `2026-03-01T09:30:00Z`, or a date, which means midnight UTC.
pub fn parse(text: &str) -> Option<i64> {
    let nanos = nanos(text).or_else(|| nanos(&format!("{text}T00:00:00Z")))?;
    i64::try_from(nanos.div_euclid(1_000_000)).ok()
}

/// Parses an RFC 3339 timestamp to epoch nanoseconds. Unlike [`parse`], does not accept a date alone.
pub(crate) fn nanos(text: &str) -> Option<i128> {
    codec::internal::rfc_3339::nanos(&rfc_3339(text))
}

/// Rewrites a timestamp as strict RFC 3339, with a `T` separator and a colon in its UTC offset.
pub(crate) fn rfc_3339(text: &str) -> String {
    with_rfc_3339_offset(text).replacen(' ', "T", 1)
}

/// The current time minus `distance`.
pub fn ago(distance: Duration) -> i64 {
    let now = TimestampMillis::now().0;
    now.saturating_sub(i64::try_from(distance.as_millis()).unwrap_or(i64::MAX))
}

/// Formats a timestamp as RFC 3339, in UTC.
pub fn text(millis: i64) -> String {
    TimestampMillis(millis).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_and_formats_timestamps() {
        assert_eq!(parse("1970-01-01T00:00:01.500Z"), Some(1500));
        assert_eq!(parse("1970-01-01 02:00:00+02:00"), Some(0));
        assert_eq!(parse("1970-01-01 01:00:00 +0100"), Some(0));
        assert_eq!(parse("1970-01-02"), Some(86_400_000));
        assert_eq!(parse("1969-12-31t23:59:59.9999999999z"), Some(-1));
        assert_eq!(parse("1970-01-01T00:59:60+01:00"), Some(-1));
        assert_eq!(parse("9999-12-31T23:59:59-00:01"), Some(253_402_300_859_000));
        for other in ["yesterday", "1970-01-01T23:59:60Z", "1970-01-01T00:00:00.Z", "1970-01-01T00:00:00", "1970-02-30"]
        {
            assert_eq!(parse(other), None, "{other}");
        }
        assert_eq!(text(1500), "1970-01-01T00:00:01.500Z");
    }
}
