//! Reads the dates and times in records and filters, and compares them as points in time.

use std::cmp::Ordering;

use codec::Date;
use codec::dynamic::Time;
use codec::logical::time::with_rfc_3339_offset;

const MILLISECOND: i128 = 1_000_000;
const SECOND: i128 = 1_000 * MILLISECOND;
const DAY: i128 = 86_400 * SECOND;

/// A time zone: converts milliseconds since 1970 on its clocks to epoch milliseconds.
pub(super) type Zone<'a> = &'a dyn Fn(i64) -> i64;

/// A date and a time.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    /// Nanoseconds since 1970: in UTC if the offset is known, and otherwise on a local clock.
    nanos: i128,
    pub(super) has_offset: bool,
}

impl Moment {
    pub(super) fn of(time: Time, units: i64) -> Self {
        let unit = match time {
            Time::Date => DAY,
            Time::TimeMillis | Time::TimestampMillis | Time::LocalTimestampMillis => MILLISECOND,
            Time::TimeMicros | Time::TimestampMicros | Time::LocalTimestampMicros => 1_000,
            Time::TimestampNanos | Time::LocalTimestampNanos => 1,
        };
        let has_offset = matches!(time, Time::TimestampMillis | Time::TimestampMicros | Time::TimestampNanos);
        Self { nanos: i128::from(units) * unit, has_offset }
    }

    /// Parses text that is compared with a value of this type.
    pub(super) fn parse_as(time: Time, text: &str) -> Option<Self> {
        match time {
            Time::TimeMillis | Time::TimeMicros => Some(Self { nanos: time_of_day(text)?, has_offset: false }),
            _ if text.len() == "2026".len() => Self::parse(&format!("{text}-01")),
            _ => Self::parse(text),
        }
    }

    /// Parses `2026-03-01T09:30:00.000+01:00`. A space can replace the `T`, and the text can end after the month or any
    /// later component.
    pub(super) fn parse(text: &str) -> Option<Self> {
        if text.as_bytes().get(4) != Some(&b'-') && !text.starts_with(['+', '-']) {
            return None;
        }
        let text = with_rfc_3339_offset(text);
        let (date, time) = text.split_once(['T', 't', ' ']).unwrap_or((&text, "00"));
        let day: Date = if date.len() == "2026-03".len() { format!("{date}-01").parse() } else { date.parse() }.ok()?;
        let (time, offset) = time.split_at(time.find(['Z', 'z', '+', '-']).unwrap_or(time.len()));
        let shift = match offset.split_at_checked(1) {
            None | Some(("Z" | "z", "")) => 0,
            Some(("+", distance)) => time_of_day(distance)?,
            Some(("-", distance)) => -time_of_day(distance)?,
            Some(_) => return None,
        };
        Some(Self { nanos: i128::from(day.0) * DAY + time_of_day(time)? - shift, has_offset: !offset.is_empty() })
    }

    /// The order of two moments. If only one has an offset, the other is a time in `zone`.
    pub(super) fn order(self, other: Self, zone: Zone<'_>) -> Ordering {
        let nanos = |moment: Self| match i64::try_from(moment.nanos.div_euclid(MILLISECOND)) {
            Ok(millis) if !moment.has_offset && self.has_offset != other.has_offset => {
                i128::from(zone(millis)) * MILLISECOND + moment.nanos.rem_euclid(MILLISECOND)
            }
            _ => moment.nanos,
        };
        nanos(self).cmp(&nanos(other))
    }
}

/// Parses `09`, `09:30`, `09:30:00` or `09:30:00.123` to nanoseconds.
fn time_of_day(text: &str) -> Option<i128> {
    let (clock, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let number = |digits: &str| digits.parse::<u32>().ok().filter(|_| !digits.starts_with('+')).map(i128::from);
    let (mut components, mut seconds) = (clock.split(':'), 0);
    for limit in [24, 60, 60] {
        let digits = components.next().unwrap_or("00");
        seconds = seconds * 60 + number(digits).filter(|value| digits.len() == 2 && *value < limit)?;
    }
    let nanos = number(fraction)? * 10_i128.pow(9_u32.checked_sub(fraction.len().try_into().ok()?)?);
    components.next().is_none().then_some(seconds * SECOND + nanos)
}
