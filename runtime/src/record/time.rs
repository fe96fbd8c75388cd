//! The time that a flow goes by: that of a record, or one that its value has.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use topology_codec::{TimestampMicros, TimestampMillis, TimestampNanos};

use super::error::HandlerError;

/// How far ahead of this machine's clock the time of a record can be: where time is that of the records, a later one would end
/// whatever others still belong to. Clocks and time zones differ by less.
const AHEAD: Duration = Duration::from_hours(24);

/// What the `time` of a source can make.
#[diagnostic::on_unimplemented(
    message = "`time` has to make a timestamp, or milliseconds since 1970 as an `i64`, and this makes `{Self}`",
    note = "An `Option` of either will do: a record without one keeps the time that it was written with."
)]
pub trait Moment {
    /// Milliseconds since 1970; none if it does not say.
    fn milliseconds(&self) -> Option<i64>;
}

impl Moment for i64 {
    fn milliseconds(&self) -> Option<i64> {
        Some(*self)
    }
}

impl Moment for TimestampMillis {
    fn milliseconds(&self) -> Option<i64> {
        Some(self.0)
    }
}

impl Moment for TimestampMicros {
    fn milliseconds(&self) -> Option<i64> {
        Some(self.0.div_euclid(1_000))
    }
}

impl Moment for TimestampNanos {
    fn milliseconds(&self) -> Option<i64> {
        Some(self.0.div_euclid(1_000_000))
    }
}

impl<T: Moment> Moment for Option<T> {
    fn milliseconds(&self) -> Option<i64> {
        self.as_ref()?.milliseconds()
    }
}

impl<T: Moment> Moment for &T {
    fn milliseconds(&self) -> Option<i64> {
        (*self).milliseconds()
    }
}

/// The event time of a record whose value has `moment`, and whose Kafka timestamp is `timestamp`.
pub fn event_time(moment: impl Moment, timestamp: i64) -> i64 {
    moment.milliseconds().unwrap_or(timestamp)
}

/// Refuses records that are too far ahead.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MaxClockSkew {
    /// Up to this time, the clock of the machine need not be looked at again.
    known: i64,
}

impl MaxClockSkew {
    /// Where nothing goes by time, and in tests, which have the times that they like.
    pub(crate) const ENDLESS: Self = Self { known: i64::MAX };

    /// A day from now, whenever that is.
    pub(crate) const TOMORROW: Self = Self { known: i64::MIN };

    #[inline]
    pub(crate) fn allows(&mut self, time: i64) -> bool {
        if time > self.known {
            self.known = now().saturating_add(milliseconds(AHEAD));
        }
        time <= self.known
    }

    pub(crate) fn check(&mut self, time: i64) -> Result<(), HandlerError> {
        if self.allows(time) {
            return Ok(());
        }
        let time = TimestampMillis(time);
        Err(HandlerError::reject(format!(
            "its time is {time}, more than a day ahead of this machine's clock: windows, joins and timers would be over, and all \
             records that follow too late"
        )))
    }
}

/// Refuses a time that no record of Kafka can have, which is mostly a field that nobody has set.
pub(crate) fn check_own(time: i64) -> Result<(), HandlerError> {
    if time > 0 {
        return Ok(());
    }
    let time = TimestampMillis(time);
    Err(HandlerError::reject(format!(
        "`time` makes {time} of it, and a record of Kafka has a time after the beginning of 1970"
    )))
}

/// By the clock of this machine, in milliseconds since 1970.
pub(crate) fn now() -> i64 {
    milliseconds(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}

pub(crate) fn milliseconds(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}
