//! Pure functions for read requests: every `GET`, and each `POST` that changes nothing.
//!
//! * [`subjects`]: subjects, versions and listings.
//! * [`ids`]: schemas by id and by GUID.
//! * [`settings`]: configurations and modes.
//! * [`lookup`]: finds the version that has a given schema.
//! * [`compatibility`]: compatibility checks.
//!
//! As in Confluent's registry, an unqualified subject is looked up in the default context first, and then in all other
//! contexts.

pub(crate) mod subjects;
pub(crate) mod ids;
pub(crate) mod settings;
pub(crate) mod lookup;
pub(crate) mod compatibility;

use crate::core::names::Subject;
use crate::core::state::State;

/// The subjects to search for a request, in order: `subject` or the target of its alias, and, if that is unqualified,
/// the same name in every other context.
pub(crate) fn candidates(state: &State, subject: &Subject) -> Vec<Subject> {
    let target = state.target(subject);
    if !target.is_unqualified() {
        return vec![target];
    }
    let elsewhere = state.contexts().into_iter().filter(|context| !context.is_default());
    let elsewhere: Vec<_> = elsewhere.map(|context| target.moved_to(&context)).collect();
    std::iter::once(target).chain(elsewhere).collect()
}
