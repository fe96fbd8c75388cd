//! Avro's logical types.
//!
//! * [`time`]: dates, times of day and timestamps, as newtypes of the encoded number.
//! * [`decimal`]: fixed-point numbers.
//! * [`uuid`] and [`duration`].
//!
//! The types are deliberately minimal. For calendars and time zones, convert them to the types of a date library.

pub mod time;
pub mod decimal;
pub mod uuid;
pub mod duration;

pub use decimal::Decimal;
pub use duration::Duration;
pub use time::{
    Date, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros, TimeMillis, TimestampMicros,
    TimestampMillis, TimestampNanos,
};
pub use uuid::Uuid;
