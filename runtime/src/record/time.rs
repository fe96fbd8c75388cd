//! Event time: the Kafka timestamp of a record, or a time extracted from its value.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use topology_codec::{TimestampMicros, TimestampMillis, TimestampNanos};

use super::error::HandlerError;

/// A record fails if its event time is further than this ahead of the wall clock. Clock skew and time zone errors are
/// smaller.
const MAX_LEAD: Duration = Duration::from_hours(24);

/// A type that the `time` expression of a source can return.
#[diagnostic::on_unimplemented(
    message = "`time` must return a timestamp or Unix milliseconds as an `i64`, but returns `{Self}`",
    note = "An `Option` of either is also accepted: for `None`, the record's Kafka timestamp is used."
)]
pub trait Moment {
    /// The time in Unix milliseconds; `None` if the value is null.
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

/// The event time of a record: `moment`, as extracted from its value, or its Kafka `timestamp` if `moment` is null.
pub fn event_time(moment: impl Moment, timestamp: i64) -> i64 {
    moment.milliseconds().unwrap_or(timestamp)
}

/// Rejects records whose event time is too far in the future. A record that only exceeds `max_clock_skew` is accepted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EventTimeLimit {
    /// Event times up to this limit are accepted without reading the wall clock again.
    known: i64,
}

impl EventTimeLimit {
    /// No limit: for flows that do not use event time, and for tests, which use arbitrary times.
    pub(crate) const UNLIMITED: Self = Self { known: i64::MAX };

    /// A limit of one day ahead of the wall clock.
    pub(crate) const ONE_DAY: Self = Self { known: i64::MIN };

    pub(crate) fn is_unlimited(self) -> bool {
        self.known == i64::MAX
    }

    #[inline]
    pub(crate) fn allows(&mut self, time: i64) -> bool {
        if time > self.known {
            self.known = now().saturating_add(milliseconds(MAX_LEAD));
        }
        time <= self.known
    }

    #[inline]
    pub(crate) fn check(&mut self, time: i64) -> Result<(), HandlerError> {
        if self.allows(time) {
            return Ok(());
        }
        let time = TimestampMillis(time);
        Err(HandlerError::reject(format!(
            "its time is {time}, more than a day ahead of this machine's clock: it would close windows and joins, \
             fire timers, and make all following records late"
        )))
    }
}

/// Rejects a time that is not after the Unix epoch, which usually comes from an unset field.
pub(crate) fn check_own(time: i64) -> Result<(), HandlerError> {
    if time > 0 {
        return Ok(());
    }
    let time = TimestampMillis(time);
    Err(HandlerError::reject(format!("`time` returned {time}, but a Kafka timestamp must be after the start of 1970")))
}

/// The wall-clock time in Unix milliseconds.
pub(crate) fn now() -> i64 {
    milliseconds(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}

pub(crate) fn milliseconds(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}
