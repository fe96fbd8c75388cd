//! The inverse of each change to a subject.

use std::collections::BTreeMap;

use schema::{Document, Source, Strictness};
use topology::internal::ir::Mode;

use super::model::{
    CompatibilityOrder, ConfigureSubject, DeleteSubject, DeleteVersion, Earlier, ObservedSubject, RegisterSchema,
    SetCompatibility, SetMode, Subject,
};
use super::{contracts, diff};
use crate::model::config::swapped;
use crate::resource::change::Change;
use crate::resource::revert::{Reversal, RevertState, compared, compared_settings, missing};
use crate::resource::run::RunStep;
use crate::resource::state::Observed;

pub(crate) fn compatibility(SetCompatibility { subject, before, after, order }: &SetCompatibility) -> Reversal {
    let order = match order {
        CompatibilityOrder::BeforeSchema => CompatibilityOrder::AfterSchema,
        CompatibilityOrder::AfterSchema => CompatibilityOrder::BeforeSchema,
    };
    let (subject, before, after) = (subject.clone(), *after, *before);
    Reversal::by(Change::SetCompatibility(SetCompatibility { subject, before, after, order }))
}

pub(crate) fn config(ConfigureSubject { subject, config }: &ConfigureSubject) -> Reversal {
    Reversal::by(Change::ConfigureSubject(ConfigureSubject { subject: subject.clone(), config: swapped(config) }))
}

pub(crate) fn mode(SetMode { subject, before, after }: &SetMode) -> Reversal {
    let Some(mode) = before.as_deref().and_then(parse_mode) else {
        return Reversal::never("The subject inherited its mode before, and keeps the mode that is set now.");
    };
    let (subject, before) = (subject.clone(), Some(after.as_str().to_owned()));
    Reversal::by(Change::SetMode(SetMode { subject, before, after: mode }))
}

pub(crate) fn registration(change: &RegisterSchema) -> Reversal {
    let subject = change.subject.clone();
    Reversal::by(match &change.before {
        None => Change::DeleteSubject(DeleteSubject { subject }),
        Some(before) => Change::DeleteVersion(DeleteVersion { subject, version: before.version + 1 }),
    })
}

/// Treats all versions that a run gave to a new subject as one registration, which deleting the subject reverts.
pub(crate) fn merge_creations(steps: Vec<RunStep>) -> Vec<RunStep> {
    let mut created: BTreeMap<Subject, usize> = BTreeMap::new();
    let mut merged: Vec<RunStep> = Vec::with_capacity(steps.len());
    for step in steps {
        if let Change::RegisterSchema(change) = &step.change
            && step.may_have_changed()
        {
            if let Some(first) = created.get(&change.subject) {
                merged[*first].change = Change::RegisterSchema(RegisterSchema { before: None, ..change.clone() });
                continue;
            }
            created.extend(change.before.is_none().then(|| (change.subject.clone(), merged.len())));
        }
        merged.push(step);
    }
    merged
}

pub(crate) fn deletion() -> Reversal {
    Reversal::never("Deleted versions cannot be restored: a schema that is registered again gets a new version.")
}

pub(crate) fn check_compatibility(change: &SetCompatibility, observed: &Observed) -> RevertState {
    let now = find(&change.subject, observed).and_then(|seen| seen.compatibility);
    compared(&now, &change.before, &change.after, Change::SetCompatibility(change.clone()))
}

pub(crate) fn check_config(ConfigureSubject { subject, config }: ConfigureSubject, observed: &Observed) -> RevertState {
    let Some(seen) = find(&subject, observed) else { return missing() };
    let now = |key: &str| seen.setting(key);
    compared_settings(config, now, |config| Change::ConfigureSubject(ConfigureSubject { subject, config }))
}

pub(crate) fn check_mode(change: &SetMode, observed: &Observed) -> RevertState {
    let now = find(&change.subject, observed).and_then(|seen| seen.mode.clone());
    compared(&now, &change.before, &Some(change.after.as_str().to_owned()), Change::SetMode(change.clone()))
}

/// Reverts the registration `done` only if its schema is still the latest version.
pub(crate) fn check_deletion(subject: Subject, done: &Change, observed: &Observed) -> RevertState {
    let Change::RegisterSchema(done) = done else { return RevertState::Reverted };
    let before = done.before.as_ref().map_or(0, |before| before.version);
    let stored = find(&subject, observed).and_then(|seen| seen.earlier.last());
    let latest = find(&subject, observed).and_then(|seen| seen.latest.as_ref());
    match latest.filter(|latest| latest.version > before) {
        None => RevertState::Reverted,
        Some(latest) if is_same(&latest.schema, done, stored) => RevertState::Pending(match done.before {
            None => Change::DeleteSubject(DeleteSubject { subject }),
            Some(_) => Change::DeleteVersion(DeleteVersion { subject, version: latest.version }),
        }),
        Some(latest) => RevertState::Blocked(format!("version {} was registered after it", latest.version)),
    }
}

fn find<'o>(name: &Subject, observed: &'o Observed) -> Option<&'o ObservedSubject> {
    observed.registry.as_ref()?.subjects.get(name)
}

impl ObservedSubject {
    /// A setting by its Confluent name, formatted as in a plan.
    fn setting(&self, key: &str) -> Option<String> {
        match key {
            "compatibilityPolicy" => self.policy.map(diff::policy),
            "compatibilityGroup" => self.group.clone(),
            "normalize" => self.normalize.map(|flag| flag.to_string()),
            _ => None,
        }
    }
}

/// Whether a registered schema is the one that was sent. Registries reformat schemas, so canonical forms are compared.
/// `stored` supplies the references of both.
fn is_same(registered: &str, sent: &RegisterSchema, stored: Option<&Earlier>) -> bool {
    let canonical = |text: &str| {
        if let Some(stored) = stored {
            return Some(
                contracts::registered(&Earlier { schema: text.to_owned(), ..stored.clone() }).ok()?.canonical(),
            );
        }
        let source = Source { format: sent.contract.format, text: text.into(), references: Vec::new() };
        Document::parse(&source, Strictness::Lenient).document.map(|document| document.canonical())
    };
    registered == sent.schema || canonical(registered).is_some_and(|text| canonical(&sent.schema) == Some(text))
}

fn parse_mode(name: &str) -> Option<Mode> {
    [Mode::ReadWrite, Mode::ReadOnly, Mode::Import].into_iter().find(|mode| mode.as_str() == name)
}
