//! Avro's logical types.
//!
//! * [`time`]: dates, times of day and timestamps, as newtypes of the encoded number.
//! * [`decimal`]: fixed-point numbers; `any_decimal`: results of any scale, and rounding; `arithmetic`: operators.
//! * [`uuid`] and [`duration`].
//!
//! The types are deliberately minimal. For calendars and time zones, convert them to the types of a date library.

pub mod time;
pub mod decimal;
mod any_decimal;
mod arithmetic;
pub mod uuid;
pub mod duration;

pub use any_decimal::{AnyDecimal, DecimalScaleError, Quotient, Rounding};
pub use arithmetic::Integer;
pub use decimal::Decimal;
pub use duration::Duration;
pub use time::{
    Date, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros, TimeMillis, TimestampMicros,
    TimestampMillis, TimestampNanos,
};
pub use uuid::Uuid;
