//! Sets and deletes configurations and modes.

use super::{Decision, Outcome, changeable, keeping_ids};
use crate::core::answer::ModeAnswer;
use crate::core::config::{Config, ConfigUpdate};
use crate::core::mode::Mode;
use crate::core::names::{Context, Scope, SubjectPrefix};
use crate::core::record::Record;
use crate::core::refusal::Refusal;
use crate::core::state::{State, Visibility};

/// `PUT /config` and `PUT /config/{subject}`: applies the update, and returns the scope's whole new configuration.
///
/// # Errors
///
/// 42205 if the scope is read-only.
pub(crate) fn set_config(state: &State, scope: &Scope, update: &ConfigUpdate) -> Outcome<ConfigUpdate> {
    changeable(state, scope)?;
    let config = update.apply(&state.config(scope).cloned().unwrap_or_default());
    let answer = ConfigUpdate::to(&config);
    let record = Record::Config { scope: scope.clone(), value: Some(Box::new(config)) };
    Ok(Decision { answer, records: vec![record] })
}

/// `DELETE /config` and `DELETE /config/{subject}`: returns the deleted configuration.
///
/// # Errors
///
/// 40401 if a subject or context has no configuration; 42205 if the scope is read-only.
pub(crate) fn delete_config(state: &State, scope: &Scope) -> Outcome<Config> {
    changeable(state, scope)?;
    let Some(config) = state.config(scope) else {
        return match scope {
            Scope::Global => Ok(Decision::known(Config::effective(state, scope))),
            _ => Err(Refusal::NothingSet(scope.to_string(), "configuration")),
        };
    };
    Ok(Decision { answer: config.clone(), records: vec![Record::Config { scope: scope.clone(), value: None }] })
}

/// The parameter `force` of `PUT /mode`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Insistence {
    #[default]
    Ask,
    /// Enters import mode even if the scope has subjects.
    Force,
}

/// `PUT /mode` and `PUT /mode/{subject}`
///
/// # Errors
///
/// 42205 for import mode in a scope with live subjects, unless forced; 42204 for `FORWARD` outside the global scope.
pub(crate) fn set_mode(state: &State, scope: &Scope, mode: Mode, insistence: Insistence) -> Outcome<ModeAnswer> {
    let is_global = match scope {
        Scope::Global => true,
        Scope::Context(context) => context.is_global(),
        Scope::Subject(_) => false,
    };
    if mode == Mode::Forward && !is_global {
        return Err(Refusal::ModeOutOfPlace { mode: mode.as_str(), scope: scope.to_string() });
    }
    let mut records = Vec::new();
    let begins_import = mode == Mode::Import && Mode::effective(state, scope) != Mode::Import;
    if begins_import && insistence == Insistence::Ask {
        records = cleared(state, scope)?;
    }
    records.push(Record::Mode { scope: scope.clone(), mode: Some(mode) });
    Ok(Decision { answer: ModeAnswer { mode: Some(mode) }, records })
}

/// The records that remove the scope's soft-deleted versions, whose ids and version numbers would collide with an
/// import.
fn cleared(state: &State, scope: &Scope) -> Result<Vec<Record>, Refusal> {
    let subjects: Vec<_> = match scope {
        Scope::Subject(subject) => state.subject(subject).map(|_| subject).into_iter().collect(),
        Scope::Global => state.subjects(&SubjectPrefix::of_context(Context::DEFAULT), Visibility::All),
        Scope::Context(context) if context.is_global() => state.subjects(&SubjectPrefix::all(), Visibility::All),
        Scope::Context(context) => state.subjects(&SubjectPrefix::of_context(context.clone()), Visibility::All),
    };
    let live: Vec<_> = subjects.iter().filter(|subject| state.has(subject, Visibility::Live)).collect();
    if let Some(first) = live.first() {
        return Err(Refusal::OperationNotPermitted(format!(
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
    Ok(keeping_ids(state, records))
}

/// The parameter `recursive` of `DELETE /mode`: whether the modes of a context's subjects are deleted too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Reach {
    #[default]
    Own,
    Recursive,
}

/// `DELETE /mode` and `DELETE /mode/{subject}`: returns the scope's deleted mode, which is absent if only its subjects
/// had modes.
///
/// # Errors
///
/// 40401 if a subject or context has no mode, unless the delete is recursive.
pub(crate) fn delete_mode(state: &State, scope: &Scope, reach: Reach) -> Outcome<ModeAnswer> {
    let own = state.mode(scope);
    let below: Vec<_> = match reach {
        Reach::Own => Vec::new(),
        Reach::Recursive => state.modes_within(scope).filter(|one| *one != scope).cloned().collect(),
    };
    let is_global = *scope == Scope::Global;
    if own.is_none() && reach == Reach::Own && !is_global {
        return Err(Refusal::NothingSet(scope.to_string(), "mode"));
    }
    // The global scope has a mode even if none was set.
    let answer = ModeAnswer { mode: own.or_else(|| is_global.then(|| Mode::effective(state, scope))) };
    let scopes = own.map(|_| scope.clone()).into_iter().chain(below);
    Ok(Decision { answer, records: scopes.map(|scope| Record::Mode { scope, mode: None }).collect() })
}
