//! Checks compatibility between the versions of a subject, and explains what breaks.
//!
//! * [`level`]: compatibility levels, directions and policies.
//! * [`difference`]: a difference between two schemas, and the rule that classifies it.
//! * `check`: checks a new schema against earlier versions.
//!
//! Each format implements its own comparison, in `avro::compatibility`, `protobuf::compatibility` and
//! `json_schema::compatibility`.

pub mod level;
pub mod difference;
mod check;
#[cfg(test)]
mod tests;

pub use check::{Failure, Older, Report, check, compare, differences, verdict};
pub use difference::{Difference, Effect, Rule, rule, rules};
pub use level::{Direction, Level, Policy};
