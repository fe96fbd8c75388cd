//! Sets and deletes configurations and modes.

use super::{Decision, Outcome, ensure_writable, with_highest_ids};
use crate::core::config::{Config, ConfigUpdate};
use crate::core::error::ApiError;
use crate::core::mode::Mode;
use crate::core::names::{Context, Scope, SubjectPrefix};
use crate::core::record::Record;
use crate::core::response::ModeResponse;
use crate::core::state::{State, Visibility};

/// `PUT /config` and `PUT /config/{subject}`: applies the update, and returns the scope's whole new configuration.
///
/// # Errors
///
/// 42205 if the scope is read-only.
pub(crate) fn set_config(state: &State, scope: &Scope, update: &ConfigUpdate) -> Outcome<ConfigUpdate> {
    ensure_writable(state, scope)?;
    let config = update.apply(&state.config(scope).cloned().unwrap_or_default());
    let response = ConfigUpdate::from_config(&config);
    let record = Record::Config { scope: scope.clone(), value: Some(Box::new(config)) };
    Ok(Decision { response, records: vec![record] })
}

/// `DELETE /config` and `DELETE /config/{subject}`: returns the deleted configuration.
///
/// # Errors
///
/// 40401 if a subject or context has no configuration; 42205 if the scope is read-only.
pub(crate) fn delete_config(state: &State, scope: &Scope) -> Outcome<Config> {
    ensure_writable(state, scope)?;
    let Some(config) = state.config(scope) else {
        return match scope {
            Scope::Global => Ok(Decision::without_records(Config::effective(state, scope))),
            _ => Err(ApiError::SettingNotFound(scope.to_string(), "configuration")),
        };
    };
    Ok(Decision { response: config.clone(), records: vec![Record::Config { scope: scope.clone(), value: None }] })
}

/// The parameter `force` of `PUT /mode`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Force {
    #[default]
    No,
    /// Enters import mode even if the scope has subjects.
    Yes,
}

/// `PUT /mode` and `PUT /mode/{subject}`
///
/// # Errors
///
/// 42205 for import mode in a scope with live subjects, unless forced; 42204 for `FORWARD` outside the global scope.
pub(crate) fn set_mode(state: &State, scope: &Scope, mode: Mode, force: Force) -> Outcome<ModeResponse> {
    let is_global = match scope {
        Scope::Global => true,
        Scope::Context(context) => context.is_global(),
        Scope::Subject(_) => false,
    };
    if mode == Mode::Forward && !is_global {
        return Err(ApiError::GlobalOnlyMode { mode: mode.as_str(), scope: scope.to_string() });
    }
    let mut records = Vec::new();
    let enters_import = mode == Mode::Import && Mode::effective(state, scope) != Mode::Import;
    if enters_import && force == Force::No {
        records = clear_for_import(state, scope)?;
    }
    records.push(Record::Mode { scope: scope.clone(), mode: Some(mode) });
    Ok(Decision { response: ModeResponse { mode: Some(mode) }, records })
}

/// Removes the scope's soft-deleted versions, whose ids and version numbers would collide with an import.
fn clear_for_import(state: &State, scope: &Scope) -> Result<Vec<Record>, ApiError> {
    let subjects: Vec<_> = match scope {
        Scope::Subject(subject) => state.subject(subject).map(|_| subject).into_iter().collect(),
        Scope::Global => state.subjects(&SubjectPrefix::of_context(Context::DEFAULT), Visibility::All),
        Scope::Context(context) if context.is_global() => state.subjects(&SubjectPrefix::all(), Visibility::All),
        Scope::Context(context) => state.subjects(&SubjectPrefix::of_context(context.clone()), Visibility::All),
    };
    let live: Vec<_> = subjects.iter().filter(|subject| state.has(subject, Visibility::Live)).collect();
    if let Some(first) = live.first() {
        return Err(ApiError::OperationNotPermitted(format!(
            "Cannot import since found existing subjects: {} of them, such as '{first}'. Delete them, or set \
             force=true if the imported schemas share no id or version with them",
            live.len()
        )));
    }
    let removals = subjects.iter().flat_map(|subject| {
        let versions = state.versions(subject, Visibility::All).rev();
        versions.map(|entry| Record::Schema { subject: (*subject).clone(), version: entry.version, value: None })
    });
    let mut records: Vec<_> = removals.collect();
    records.push(Record::ClearSubject { scope: scope.clone() });
    Ok(with_highest_ids(state, records))
}

/// The parameter `recursive` of `DELETE /mode`: whether the modes of a context's subjects are deleted too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Recursive {
    #[default]
    No,
    Yes,
}

/// `DELETE /mode` and `DELETE /mode/{subject}`: returns the scope's deleted mode, which is absent if only its subjects
/// had modes.
///
/// # Errors
///
/// 40401 if a subject or context has no mode, unless the delete is recursive.
pub(crate) fn delete_mode(state: &State, scope: &Scope, recursive: Recursive) -> Outcome<ModeResponse> {
    let own = state.mode(scope);
    let below: Vec<_> = match recursive {
        Recursive::No => Vec::new(),
        Recursive::Yes => {
            state.modes_within(scope).filter(|scope_with_mode| *scope_with_mode != scope).cloned().collect()
        }
    };
    let is_global = *scope == Scope::Global;
    if own.is_none() && recursive == Recursive::No && !is_global {
        return Err(ApiError::SettingNotFound(scope.to_string(), "mode"));
    }
    // The global scope has a mode even if none was set.
    let response = ModeResponse { mode: own.or_else(|| is_global.then(|| Mode::effective(state, scope))) };
    let scopes = own.map(|_| scope.clone()).into_iter().chain(below);
    Ok(Decision { response, records: scopes.map(|scope| Record::Mode { scope, mode: None }).collect() })
}
