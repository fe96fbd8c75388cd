//! Numbers, sizes and times in readable units. All times are UTC.

use std::fmt::Display;
use std::time::Duration;

use provision::lag::Quantity;
pub(crate) use provision::render::size as bytes;

/// The placeholder for an unknown value.
pub(crate) const UNKNOWN: &str = "–";

/// The last millisecond of the year 9999, where RFC 3339 ends.
const LAST_TIME_MS: u64 = 253_402_300_799_999;

/// An integer with thousands separators: `41,260`.
pub(crate) fn count(integer: impl Display) -> String {
    let digits = integer.to_string();
    let mut text = String::new();
    for (index, digit) in digits.char_indices() {
        if (digits.len() - index).is_multiple_of(3) && text.ends_with(|last: char| last.is_ascii_digit()) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A count with its accuracy: `1,200`, `at most 1,200`.
pub(crate) fn measured(quantity: Quantity) -> String {
    format!("{}{}", quantity.accuracy.prefix(), count(quantity.value))
}

/// A time lag in milliseconds, in whole seconds from one second on: `at least 2 min 14 s`.
pub(crate) fn time_lag(Quantity { value, accuracy }: Quantity) -> String {
    format!("{}{}", accuracy.prefix(), duration(if value < 1000 { value } else { value / 1000 * 1000 }))
}

/// A count with its noun: `1 topic`, `1,200 topics`.
pub(crate) fn plural(number: usize, noun: &str) -> String {
    format!("{} {noun}{}", count(number), if number == 1 { "" } else { "s" })
}

/// A measurement, with decimals only if it is small.
pub(crate) fn number(value: f64) -> String {
    if value.abs() >= 10.0 {
        return count(format_args!("{value:.0}"));
    }
    let decimals = if value.abs() >= 1.0 { 1 } else { 2 };
    format!("{value:.decimals$}").trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// A rate: `1,200/s`, or `3/min` if it is below one per second.
pub(crate) fn rate(per_second: f64) -> String {
    if per_second > 0.0 && per_second < 1.0 {
        format!("{}/min", number(per_second * 60.0))
    } else {
        format!("{}/s", number(per_second))
    }
}

/// A size that was measured or estimated: `1.2 MB`.
pub(crate) fn approximate_bytes(bytes: f64) -> String {
    let units = [(1e12, "TB"), (1e9, "GB"), (1e6, "MB"), (1e3, "kB")];
    let (unit, name) = units.into_iter().find(|(unit, _)| bytes >= *unit).unwrap_or((1.0, "B"));
    format!("{} {name}", number(bytes / unit))
}

/// A duration in its two largest units: `250 ms`, `2 min 14 s`, `7 d`.
pub(crate) fn duration(milliseconds: u64) -> String {
    let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s")];
    let Some(index) = units.iter().position(|(unit, _)| milliseconds >= *unit) else {
        return if milliseconds == 0 { "0 s".to_owned() } else { format!("{milliseconds} ms") };
    };
    let (unit, name) = units[index];
    match units.get(index + 1).map(|(next, name)| (milliseconds % unit / next, name)) {
        Some((rest @ 1.., rest_name)) => format!("{} {name} {rest} {rest_name}", milliseconds / unit),
        _ => format!("{} {name}", milliseconds / unit),
    }
}

/// A measured duration: `120 µs`, `41 ms`, `1.5 s`, `2 min 14 s`.
pub(crate) fn seconds(seconds: f64) -> String {
    match Duration::try_from_secs_f64(seconds) {
        Err(_) => UNKNOWN.to_owned(),
        Ok(Duration::ZERO) => "0 s".to_owned(),
        Ok(_) if seconds < 1e-3 => format!("{} µs", number(seconds * 1e6)),
        Ok(_) if seconds < 1.0 => format!("{} ms", number(seconds * 1e3)),
        Ok(_) if seconds < 60.0 => format!("{} s", number(seconds)),
        Ok(whole) => duration(whole.as_secs().saturating_mul(1000)),
    }
}

/// Formats a latency quantile. One minute or more gets `≥`, because the histogram's last bucket starts there.
pub(crate) fn latency(value: f64) -> String {
    format!("{}{}", if value >= 60.0 { "≥ " } else { "" }, seconds(value))
}

/// A time in milliseconds since 1970: `2026-03-01 09:30:00`.
pub(crate) fn timestamp(milliseconds: u64) -> String {
    let time = codec::TimestampMillis(milliseconds.min(LAST_TIME_MS).cast_signed()).to_string();
    time[.."2026-03-01T09:30:00".len()].replace('T', " ")
}

/// The time of day: `09:30:00`.
pub(crate) fn clock(milliseconds: u64) -> String {
    let seconds = milliseconds / 1000;
    format!("{:02}:{:02}:{:02}", seconds / 3600 % 24, seconds / 60 % 60, seconds % 60)
}

/// Converts a count for arithmetic on rates and charts.
#[expect(clippy::cast_precision_loss, reason = "a chart does not show more than 15 digits")]
pub(crate) fn float(count: u64) -> f64 {
    count as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_written_in_readable_units() {
        assert_eq!([count(0), count(999), count(-123_456), count(1_000_000)], ["0", "999", "-123,456", "1,000,000"]);
        assert_eq!([rate(0.0), rate(0.05), rate(9.99), rate(1200.4)], ["0/s", "3/min", "10/s", "1,200/s"]);
        assert_eq!([604_800_000, 134_000, 250, 0].map(duration), ["7 d", "2 min 14 s", "250 ms", "0 s"]);
        assert_eq!(
            [0.00012, 0.041, 1.5, 134.0, f64::NAN].map(seconds),
            ["120 µs", "41 ms", "1.5 s", "2 min 14 s", "–"]
        );
        assert_eq!(timestamp(1_772_357_400_000), "2026-03-01 09:30:00");
        assert_eq!(timestamp(u64::MAX), "9999-12-31 23:59:59");
    }
}
