//! Conversions to and from the dates and times of `chrono`.

use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime, NaiveTime, TimeZone, Timelike, Utc};

use super::OutOfRangeError;
use crate::{
    Date, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros, TimeMillis, TimestampMicros,
    TimestampMillis, TimestampNanos,
};

/// The day number of 1970-01-01, where 0001-01-01 is day 1.
const EPOCH: i32 = 719_163;

impl TryFrom<Date> for NaiveDate {
    type Error = OutOfRangeError;

    fn try_from(date: Date) -> Result<Self, OutOfRangeError> {
        date.0.checked_add(EPOCH).and_then(Self::from_num_days_from_ce_opt).ok_or(OutOfRangeError)
    }
}

impl From<NaiveDate> for Date {
    fn from(date: NaiveDate) -> Self {
        Self(date.num_days_from_ce() - EPOCH)
    }
}

macro_rules! times {
    ($($name:ident($number:ty) $per_second:literal)*) => {$(
        impl TryFrom<$name> for NaiveTime {
            type Error = OutOfRangeError;

            fn try_from(time: $name) -> Result<Self, OutOfRangeError> {
                let units = u64::try_from(time.0).map_err(|_| OutOfRangeError)?;
                let second = u32::try_from(units / $per_second).map_err(|_| OutOfRangeError)?;
                let nanos = (units % $per_second) as u32 * (1_000_000_000 / $per_second);
                Self::from_num_seconds_from_midnight_opt(second, nanos).ok_or(OutOfRangeError)
            }
        }

        impl From<NaiveTime> for $name {
            /// Clamps a leap second to the end of the preceding second.
            fn from(time: NaiveTime) -> Self {
                let fraction = time.nanosecond().min(999_999_999) / (1_000_000_000 / $per_second);
                let second = <$number>::try_from(time.num_seconds_from_midnight()).expect("a day has 86,400 seconds");
                Self(second * $per_second + <$number>::try_from(fraction).expect("the fraction is less than a second"))
            }
        }
    )*};
}

times! {
    TimeMillis(i32) 1_000
    TimeMicros(i64) 1_000_000
}

macro_rules! timestamps {
    ($($instant:ident $local:ident $from:ident $to:ident)*) => {$(
        impl TryFrom<$instant> for DateTime<Utc> {
            type Error = OutOfRangeError;

            fn try_from(timestamp: $instant) -> Result<Self, OutOfRangeError> {
                Self::$from(timestamp.0).ok_or(OutOfRangeError)
            }
        }

        impl<Tz: TimeZone> From<DateTime<Tz>> for $instant {
            fn from(time: DateTime<Tz>) -> Self {
                Self(time.$to())
            }
        }

        impl TryFrom<$local> for NaiveDateTime {
            type Error = OutOfRangeError;

            fn try_from(timestamp: $local) -> Result<Self, OutOfRangeError> {
                DateTime::$from(timestamp.0).map(|time| time.naive_utc()).ok_or(OutOfRangeError)
            }
        }

        impl From<NaiveDateTime> for $local {
            fn from(time: NaiveDateTime) -> Self {
                Self(time.and_utc().$to())
            }
        }
    )*};
}

timestamps! {
    TimestampMillis LocalTimestampMillis from_timestamp_millis timestamp_millis
    TimestampMicros LocalTimestampMicros from_timestamp_micros timestamp_micros
}

impl From<TimestampNanos> for DateTime<Utc> {
    fn from(timestamp: TimestampNanos) -> Self {
        Self::from_timestamp_nanos(timestamp.0)
    }
}

impl<Tz: TimeZone> TryFrom<DateTime<Tz>> for TimestampNanos {
    type Error = OutOfRangeError;

    fn try_from(time: DateTime<Tz>) -> Result<Self, OutOfRangeError> {
        time.timestamp_nanos_opt().map(Self).ok_or(OutOfRangeError)
    }
}

impl From<LocalTimestampNanos> for NaiveDateTime {
    fn from(timestamp: LocalTimestampNanos) -> Self {
        DateTime::from_timestamp_nanos(timestamp.0).naive_utc()
    }
}

impl TryFrom<NaiveDateTime> for LocalTimestampNanos {
    type Error = OutOfRangeError;

    fn try_from(time: NaiveDateTime) -> Result<Self, OutOfRangeError> {
        time.and_utc().timestamp_nanos_opt().map(Self).ok_or(OutOfRangeError)
    }
}
