//! Validated identifiers: contexts, subjects, scopes, versions and ids.
//!
//! A value of these types is always valid. Client input is validated by `FromStr`.
//!
//! * [`context`]: a namespace for subjects and ids.
//! * [`subject`]: a subject name with its context.
//! * [`prefix`]: a filter on subject names.
//! * [`scope`]: the target of a configuration or mode.
//! * [`number`]: versions and ids.

mod context;
mod subject;
mod prefix;
mod scope;
mod number;
#[cfg(test)]
mod tests;

pub(crate) use context::Context;
pub(crate) use number::{SchemaId, Version, VersionSelector};
pub(crate) use prefix::SubjectPrefix;
pub(crate) use scope::Scope;
pub(crate) use subject::Subject;
