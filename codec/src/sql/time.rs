//! Timestamps, intervals and calendars. Every timestamp is a number of microseconds since 1970, and the time zone is UTC.

use std::cmp::Ordering;
use std::fmt::{self, Display};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jiff::civil::DateTime;
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::{Offset, TimeZone};
use jiff::{Span, Timestamp};

use super::number::{add, mul, neg, sub};
use crate::internal::failure::fail;
use crate::{
    AnyDecimal, Date, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros, TimeMillis,
    TimestampMicros, TimestampMillis, TimestampNanos,
};

/// The microseconds of a second.
pub const SECOND: i64 = 1_000_000;
/// The microseconds of a day.
pub const DAY: i64 = 86_400 * SECOND;

/// A length of time. In comparisons, a month has 30 days.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Interval {
    /// The part that depends on the calendar.
    pub months: i32,
    /// The rest.
    pub micros: i64,
}

/// The type of a field that holds a point in time, or a time of day.
pub trait TimeField {
    /// The value in microseconds.
    fn to_micros(self) -> i64;
    /// The latest value that is not after this one.
    fn from_micros(micros: i64) -> Self;
}

macro_rules! time_fields {
    ($($($name:ident)+: $to_micros:expr, $from_micros:expr;)*) => {$($(
        impl TimeField for $name {
            #[inline]
            fn to_micros(self) -> i64 {
                $to_micros(i64::from(self.0))
            }

            #[inline]
            fn from_micros(micros: i64) -> Self {
                Self(super::narrow($from_micros(micros)))
            }
        }
    )+)*};
}

time_fields! {
    Date: |days| mul(days, DAY), |micros: i64| micros.div_euclid(DAY);
    TimestampMillis LocalTimestampMillis TimeMillis: |millis| mul(millis, 1000), |micros: i64| micros.div_euclid(1000);
    TimestampMicros LocalTimestampMicros TimeMicros: std::convert::identity, std::convert::identity;
    TimestampNanos LocalTimestampNanos: |nanos: i64| nanos.div_euclid(1000), |micros| mul(micros, 1000_i64);
}

/// Reads a field.
#[inline]
pub fn micros(field: impl TimeField) -> i64 {
    field.to_micros()
}

/// Writes a field.
#[inline]
pub fn time_field<T: TimeField>(micros: i64) -> T {
    T::from_micros(micros)
}

/// Reads a `google.protobuf.Timestamp`.
pub fn from_seconds_and_nanos(seconds: i64, nanos: i32) -> i64 {
    add(mul(seconds, SECOND), (nanos / 1000).into())
}

/// A value that converts to a `google.protobuf.Timestamp`.
pub fn system_time(micros: i64) -> SystemTime {
    let distance = Duration::from_micros(micros.unsigned_abs());
    if micros < 0 { UNIX_EPOCH - distance } else { UNIX_EPOCH + distance }
}

/// Creates an interval.
#[inline]
pub fn interval(months: i32, micros: i64) -> Interval {
    Interval { months, micros }
}

impl Interval {
    /// The length in microseconds, for comparisons.
    fn length(self) -> i128 {
        i128::from(self.months) * i128::from(30 * DAY) + i128::from(self.micros)
    }

    /// The sum of two intervals.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        interval(add(self.months, other.months), add(self.micros, other.micros))
    }

    /// The interval in the other direction.
    #[must_use]
    pub fn negated(self) -> Self {
        interval(neg(self.months), neg(self.micros))
    }

    /// A multiple of the interval. A fraction of a month becomes days.
    #[must_use]
    pub fn times(self, factor: AnyDecimal) -> Self {
        let months = factor * self.months;
        let whole = super::trunc(months, 0);
        let micros = factor * self.micros + (months - whole) * (30 * DAY);
        interval(super::narrow(whole.unscaled()), super::narrow(micros.round(0).unscaled()))
    }

    /// The length in seconds. A year has 365.25 days.
    pub fn seconds(self) -> AnyDecimal {
        let years = i128::from(self.months / 12) * i128::from(365 * DAY + DAY / 4);
        AnyDecimal::new(years + interval(self.months % 12, self.micros).length(), 6)
    }
}

impl PartialEq for Interval {
    fn eq(&self, other: &Self) -> bool {
        self.length() == other.length()
    }
}

impl PartialOrd for Interval {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.length().partial_cmp(&other.length())
    }
}

fn in_range<T>(result: Result<T, jiff::Error>) -> T {
    result.unwrap_or_else(|_| fail("timestamp out of range"))
}

fn civil(micros: i64) -> DateTime {
    Offset::UTC.to_datetime(in_range(Timestamp::from_microsecond(micros)))
}

fn of_civil(time: DateTime) -> i64 {
    in_range(Offset::UTC.to_timestamp(time)).as_microsecond()
}

/// Adds an interval. If the day does not exist in the new month, the result is in its last day.
#[inline]
pub fn shift(time: i64, by: Interval) -> i64 {
    if by.months == 0 {
        return add(time, by.micros);
    }
    let months = in_range(Span::new().try_months(by.months));
    add(of_civil(in_range(civil(time).checked_add(months))), by.micros)
}

/// The start of the period that contains a time, if periods of this `length` follow each other from `origin` on.
#[inline]
pub fn bin(length: i64, time: i64, origin: i64) -> i64 {
    sub(time, sub(time, origin).rem_euclid(length))
}

/// The start of the period of this many months, counted from January, that contains a time.
pub fn first_of_months(time: i64, months: i8) -> i64 {
    let date = civil(time).date();
    of_civil(in_range(jiff::civil::Date::new(date.year(), (date.month() - 1) / months * months + 1, 1)).into())
}

/// A field of the calendar or of the clock, by its name in `EXTRACT`.
#[inline]
pub fn extract(field: &str, time: i64) -> i64 {
    let time = civil(time);
    match field {
        "year" => time.year().into(),
        "isoyear" => time.date().iso_week_date().year().into(),
        "quarter" => (i64::from(time.month()) + 2) / 3,
        "month" => time.month().into(),
        "week" => time.date().iso_week_date().week().into(),
        "day" => time.day().into(),
        "doy" => time.day_of_year().into(),
        "dow" => time.weekday().to_sunday_zero_offset().into(),
        "isodow" => time.weekday().to_monday_one_offset().into(),
        "hour" => time.hour().into(),
        "minute" => time.minute().into(),
        _ => fail(format_args!("a timestamp has no field `{field}`")),
    }
}

/// A number of microseconds as seconds.
#[inline]
pub fn seconds(micros: i64) -> AnyDecimal {
    AnyDecimal::new(micros.into(), 6)
}

/// The time that is this many seconds after 1970.
pub fn from_seconds(seconds: AnyDecimal) -> i64 {
    super::narrow(seconds.round(6).unscaled())
}

/// Whether the IANA database has a zone of this name.
pub fn is_time_zone(name: &str) -> bool {
    TimeZone::get(name).is_ok()
}

fn time_zone(name: &str) -> TimeZone {
    TimeZone::get(name).unwrap_or_else(|_| fail(format_args!("time zone {name:?} does not exist")))
}

/// The time that the clocks of a zone show at an instant.
pub fn to_local(instant: i64, zone: &str) -> i64 {
    of_civil(time_zone(zone).to_datetime(in_range(Timestamp::from_microsecond(instant))))
}

/// The instant at which the clocks of a zone show a time. Where they are changed, it is the later candidate.
pub fn to_instant(local: i64, zone: &str) -> i64 {
    in_range(time_zone(zone).to_ambiguous_timestamp(civil(local)).later()).as_microsecond()
}

/// Formats a time with a pattern of `strftime`.
pub fn format_time(time: i64, pattern: &str) -> String {
    let time = in_range(Timestamp::from_microsecond(time));
    super::or_fail(jiff::fmt::strtime::format(pattern, time))
}

/// Parses a time with a pattern of `strptime`. A missing field has its lowest value.
pub fn parse_time(text: &str, pattern: &str) -> i64 {
    let parse = || {
        let mut time = BrokenDownTime::parse(pattern, text.trim())?;
        time.set_month(time.month().or(Some(1)))?;
        time.set_day(time.day().or(Some(1)))?;
        time.offset().unwrap_or(Offset::UTC).to_timestamp(time.to_datetime()?)
    };
    parse().unwrap_or_else(|error| fail(format_args!("{text:?} does not match its format: {error}"))).as_microsecond()
}

/// Parses ISO 8601. An offset counts only for an instant.
pub(super) fn parse_iso(text: &str, is_instant: bool) -> Option<i64> {
    let text = text.trim().trim_end_matches(" UTC");
    let instant = text.parse::<Timestamp>().ok().filter(|_| is_instant);
    let local = || Offset::UTC.to_timestamp(text.trim_end_matches(['Z', 'z']).parse().ok()?).ok();
    instant.or_else(local).map(Timestamp::as_microsecond)
}

/// Writes a time of day without the zeros at the end of its fraction.
pub(super) struct Clock(pub(super) i64);

impl Display for Clock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(TimeMicros(self.0.rem_euclid(DAY)).to_string().trim_end_matches('0').trim_end_matches('.'))
    }
}
