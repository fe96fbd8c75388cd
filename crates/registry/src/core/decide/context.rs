//! Deletes contexts.

use super::{Decision, Outcome, ensure_writable};
use crate::core::error::ApiError;
use crate::core::names::{Context, Scope, SubjectPrefix};
use crate::core::record::Record;
use crate::core::state::{State, Visibility};

/// `DELETE /contexts/{context}`: deletes an empty context and its settings.
///
/// # Errors
///
/// 42211 if the context has subjects, including soft-deleted subjects; 42205 for the default context.
pub(crate) fn delete_context(state: &State, context: &Context) -> Outcome<()> {
    if context.is_default() {
        return Err(ApiError::OperationNotPermitted("The default context cannot be deleted".to_owned()));
    }
    let scope = Scope::Context(context.clone());
    ensure_writable(state, &scope)?;
    if !state.subjects(&SubjectPrefix::of_context(context.clone()), Visibility::All).is_empty() {
        return Err(ApiError::ContextNotEmpty(context.to_string()));
    }
    let own = state.is_declared(context).then(|| Record::Context { context: context.clone(), exists: false });
    let config = state.config(&scope).map(|_| Record::Config { scope: scope.clone(), value: None });
    let mode = state.mode(&scope).map(|_| Record::Mode { scope: scope.clone(), mode: None });
    Ok(Decision { response: (), records: own.into_iter().chain(config).chain(mode).collect() })
}
