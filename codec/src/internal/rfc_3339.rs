//! Parses the timestamps that users write in manifests, arguments and filters.
//!
//! Unlike `FromStr` of the timestamp types, which must not change a value, it accepts leap seconds and any number of
//! fractional digits.

use crate::Date;

const NANOS_PER_SECOND: i128 = 1_000_000_000;
const SECONDS_PER_DAY: i128 = 86_400;

/// Parses an RFC 3339 timestamp to epoch milliseconds, rounding down.
pub fn millis(text: &str) -> Option<i64> {
    i64::try_from(nanos(text)?.div_euclid(1_000_000)).ok()
}

/// Parses an RFC 3339 timestamp to epoch nanoseconds. Any ASCII character may separate the date from the time.
pub fn nanos(text: &str) -> Option<i128> {
    let date: Date = text.get(..10)?.parse().ok()?;
    let second = two_digits(text.get(16..19)?.strip_prefix(':')?, 60)?;
    let (fraction, offset) = split_fraction(text.get(19..)?)?;
    let offset = match offset.split_at_checked(1)? {
        ("Z" | "z", "") => 0,
        ("+", offset) => minutes(offset)?,
        ("-", offset) => -minutes(offset)?,
        _ => return None,
    };
    let seconds = i128::from(date.0) * SECONDS_PER_DAY + (minutes(text.get(11..16)?)? - offset) * 60 + second;
    if second < 60 {
        return Some(seconds * NANOS_PER_SECOND + fraction);
    }
    // A leap second can only end a month in UTC, and counts as its last nanosecond.
    let next_day = Date(i32::try_from(seconds / SECONDS_PER_DAY).ok()?);
    (seconds % SECONDS_PER_DAY == 0 && next_day.to_string().ends_with("-01")).then_some(seconds * NANOS_PER_SECOND - 1)
}

/// The nanoseconds of an optional leading fraction such as `.25`, and the text after it.
fn split_fraction(text: &str) -> Option<(i128, &str)> {
    let Some(text) = text.strip_prefix('.') else { return Some((0, text)) };
    let (digits, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).filter(|end| *end > 0)?);
    let padded = digits.bytes().chain([b'0'; 9]).take(9);
    Some((padded.fold(0, |nanos, digit| nanos * 10 + i128::from(digit - b'0')), rest))
}

/// Parses `01:30` to 90.
fn minutes(text: &str) -> Option<i128> {
    let (hours, minutes) = text.split_once(':')?;
    Some(two_digits(hours, 23)? * 60 + two_digits(minutes, 59)?)
}

fn two_digits(text: &str, highest: u8) -> Option<i128> {
    let [tens @ b'0'..=b'9', ones @ b'0'..=b'9'] = *text.as_bytes() else { return None };
    let number = (tens - b'0') * 10 + (ones - b'0');
    (number <= highest).then_some(number.into())
}
