//! Pure functions that turn a write request and the state into a response and the records to write.
//!
//! The log writer calls these functions on a state that includes the whole log and all earlier decisions (see
//! [`crate::core::state`]), and writes exactly the records that they return. They may also be called in advance, any
//! number of times and on any state. Such a dry run fills the engine's caches, so that the writer's call is fast.
//!
//! * [`register`]: registers a schema under a subject.
//! * [`delete`]: deletes versions and subjects.
//! * [`settings`]: sets and deletes configurations and modes.
//! * [`context`]: deletes contexts.

pub(crate) mod register;
pub(crate) mod delete;
pub(crate) mod settings;
pub(crate) mod context;

use crate::core::error::ApiError;
use crate::core::mode::Mode;
use crate::core::names::Scope;
use crate::core::record::Record;
use crate::core::state::State;

pub(crate) use delete::Deletion;

/// A response, and the records that must be committed in one transaction before the response is sent.
#[derive(Debug)]
pub(crate) struct Decision<T> {
    pub(crate) response: T,
    pub(crate) records: Vec<Record>,
}

/// A decision, or the error with which the request is rejected.
pub(crate) type Outcome<T> = Result<Decision<T>, ApiError>;

impl<T> Decision<T> {
    pub(crate) fn without_records(response: T) -> Self {
        Self { response, records: Vec::new() }
    }
}

/// Appends a `HighestIds` record if `records` remove a version whose id could otherwise be reused.
fn with_highest_ids(state: &State, mut records: Vec<Record>) -> Vec<Record> {
    records.extend(state.highest_ids_without(&records));
    records
}

/// Fails if the scope is read-only.
fn ensure_writable(state: &State, scope: &Scope) -> Result<(), ApiError> {
    let mode = Mode::effective(state, scope);
    if mode.is_read_only() { Err(not_permitted(scope, "in read-only mode")) } else { Ok(()) }
}

fn not_permitted(scope: &Scope, reason: &str) -> ApiError {
    ApiError::OperationNotPermitted(match scope {
        Scope::Subject(subject) => format!("Subject {subject} is {reason}"),
        Scope::Context(context) => format!("Context {context} is {reason}"),
        Scope::Global => format!("Subject null is {reason}"),
    })
}
