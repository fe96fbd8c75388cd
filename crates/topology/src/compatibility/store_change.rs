//! Describes what an accepted edit does to a state store: a verb for each field, and how the edit must be deployed.
//!
//! `lint --against`, `plan`, `apply`, `up` and `migrate` all print this description. Whether an edit is accepted is
//! decided by [`verdict`], not here.

use std::collections::BTreeSet;
use std::time::Duration;

use codec::internal::migration::{Effect, FieldChange, Migration, Verb, WindowChange, field_changes, verdict};
use codec::internal::reported::{PARTIALS, TTL, UPSTREAM, UPSTREAM_CODE, steps};
use codec::internal::wanted_flow::deployment_steps;
use codec::state_identity::{DependencyKind, StateIdentity};

use super::STATE_LEFT_BEHIND;
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Processor, Query, Service, Stage, format_duration};
use crate::rule::STATE_CHANGED;

/// What an accepted edit does to one state store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreChange {
    /// A line for each field, such as `cents: keep`, and for each other effect.
    pub verbs: Vec<String>,
    /// What `topology migrate` does to the store.
    pub migration: Option<Migration>,
    /// Whether the old flow must stop at a savepoint. Every migration needs that.
    pub needs_savepoint: bool,
    /// Whether its stage was removed, and its pending results are discarded.
    pub drops_stage: bool,
}

impl StoreChange {
    /// Compares the identity of a store with the recorded one; `None` if the edit has no effect, or is refused.
    pub fn between(own: &StateIdentity, recorded: &StateIdentity) -> Option<Self> {
        let migration = verdict(own, recorded).ok()?;
        let derived: Vec<String> = migration.iter().flat_map(Migration::effects).collect();
        if migration.as_ref().is_some_and(|migration| migration.is_derived() || migration.is_emptied) {
            return migration.map(Self::of);
        }
        let mut fields = field_changes(own, recorded);
        let needs_savepoint = migration.is_some() || breaks_partial_aggregates(own, recorded, &fields);
        let edited = if recorded.is_empty { Vec::new() } else { edited_stages(own, recorded) };
        let is_unchanged = fields.iter().all(|field| field.verb == Verb::Keep && field.was.is_none());
        let ttl = edited_ttl(own, recorded);
        if !needs_savepoint && edited.is_empty() && ttl.is_none() && (is_unchanged || recorded.is_empty) {
            return None;
        }
        if fields.is_empty() {
            fields.push(FieldChange { name: String::new(), verb: Verb::Keep, was: None });
        }
        for field in fields.iter_mut().filter(|field| field.verb == Verb::Keep && !edited.is_empty()) {
            field.verb = Verb::Continue;
        }
        let mut verbs = Self::lines(&fields, migration.as_ref().and_then(|migration| migration.longer_grace));
        verbs.extend(migration.iter().filter(|it| it.window.is_some()).map(|_| WindowChange::LINE.to_owned()));
        verbs.extend(derived.into_iter().chain(ttl));
        if !edited.is_empty() {
            let stages = edited.join("`, `");
            verbs.push(format!(
                "the edit of `{stages}` applies to new records; existing state keeps its keys and values"
            ));
        }
        Some(Self { verbs, migration, needs_savepoint, drops_stage: false })
    }

    /// The change of a migration, without the edits upstream of its store.
    pub fn of(migration: Migration) -> Self {
        let verbs =
            Self::lines(&migration.fields, migration.longer_grace).into_iter().chain(migration.effects()).collect();
        Self { verbs, migration: Some(migration), needs_savepoint: true, drops_stage: false }
    }

    /// Whether the new flow does not start until the store is migrated.
    pub fn needs_migration(&self) -> bool {
        self.migration.as_ref().is_some_and(|migration| !migration.is_optional)
    }

    /// Whether a rollout migrates the store, with consent to its [deleted values](Self::deleted_values). Only the service
    /// can tell whether a derivation replaces rows, so that needs `topology migrate`.
    pub fn migrates_in_rollout(&self) -> bool {
        let is_enough = |migration: &Migration| migration.derivation.is_none() && !migration.has_other_losses();
        !self.drops_stage && self.migration.as_ref().is_some_and(is_enough)
    }

    /// The fields whose stored values are deleted, as `STAGE.FIELD` or `STAGE`.
    pub fn deleted_values(&self) -> Vec<String> {
        self.migration.iter().flat_map(Migration::deleted_values).collect()
    }

    /// The change of a [dropped](codec::internal::dropped) stage, with a hint if `processor` may have renamed it.
    pub fn dropping(stage: &str, lines: BTreeSet<String>, processor: &Processor) -> Self {
        let is_of = |query: &Query| stage.strip_prefix(&query.stage).is_some_and(|job| job.starts_with('-'));
        let may_be_renamed =
            processor.flow.iter().all(|own| own.origin().as_str() != stage) && !processor.queries.iter().any(is_of);
        let stores = processor.flow.iter().filter(|own| may_be_renamed && own.operation.has_state());
        // The shortest name is that of a query which has such a stage.
        let was = stores.filter_map(|own| Some(processor.was_for(own, stage)?.0)).min_by_key(|was| was.len());
        let hint = was.map(|was| format!("if the stage was renamed, write `was: {was}` to keep its state"));
        let verbs = lines.into_iter().chain(hint).collect();
        Self { verbs, migration: Some(Migration::default()), needs_savepoint: true, drops_stage: true }
    }

    /// The lines for these fields, and for a grace period that grows from the first number of milliseconds to the second.
    pub fn lines(fields: &[FieldChange], longer_grace: Option<(u64, u64)>) -> Vec<String> {
        let line = |FieldChange { name, verb, was }: &FieldChange| {
            Effect::Field { name, was: was.as_deref(), verb: *verb }.to_string()
        };
        let grace = longer_grace.map(|(_, new)| {
            format!("grace of {}: from now (closed windows stay closed)", format_duration(Duration::from_millis(new)))
        });
        fields.iter().map(line).chain(grace).collect()
    }

    /// Whether the stored values get another format, so that their current one says nothing about the new flow.
    pub fn rewrites_values(&self) -> bool {
        self.migration.as_ref().is_some_and(|migration| migration.rewrites_values() || migration.is_derived())
    }

    /// The verbs as the note of a finding.
    pub(super) fn note(&self) -> String {
        format!("The effect on its state is:\n    {}", self.verbs.join("\n    "))
    }

    pub(super) fn finding(&self, Service { name: service, .. }: &Service, stage: &Stage) -> Diagnostic {
        let subject = format!("stage `{}` of `{service}`", stage.name);
        let finding = if self.needs_savepoint {
            let need = if self.needs_migration() { "migration" } else { "savepoint" };
            let rollout = self.migrates_in_rollout().then(|| self.deleted_values());
            Diagnostic::warning(STATE_CHANGED, format!("{subject} needs a {need}"))
                .help(deployment_steps(service.as_str(), rollout.as_deref()))
        } else {
            Diagnostic::advice(STATE_CHANGED, format!("{subject} continues with its existing state")).help(format!(
                "to apply the edit to earlier records too, run `topology migrate {service} --backfill {}`",
                stage.name
            ))
        };
        finding.label(stage.declared, "this stage is stateful").note(self.note())
    }
}

/// The finding for a new store in an existing processor.
pub(super) fn new_store(service: &Service, stage: &Stage) -> Diagnostic {
    Diagnostic::advice(STATE_LEFT_BEHIND, format!("stage `{}` of `{}` is new: {}", stage.name, service.name, Verb::Add))
        .label(stage.declared, "this stage is stateful")
        .note("Its state will not include the records that the processor has already consumed.")
        .help("if the stage was renamed, write `was: OLD-NAME` to keep its state")
}

/// The line for a `ttl` that was added, changed or removed.
fn edited_ttl(own: &StateIdentity, recorded: &StateIdentity) -> Option<String> {
    let [now, before] = [own, recorded].map(|identity| Some(&steps(identity, TTL)?.first()?.0));
    (now != before && !recorded.is_empty).then(|| match now {
        Some(ttl) => format!("ttl of {ttl}: applies to existing rows, and deletes those that are older"),
        None => "no ttl: existing rows no longer expire".to_owned(),
    })
}

/// The upstream stages that were added, edited or removed, and their edited functions. A renamed stage has the same digest.
fn edited_stages<'i>(own: &'i StateIdentity, recorded: &'i StateIdentity) -> Vec<&'i str> {
    let Some((now, before)) = steps(own, UPSTREAM).zip(steps(recorded, UPSTREAM)) else { return Vec::new() };
    let count = |steps: &[(String, String)], digest: &str| steps.iter().filter(|(_, other)| other == digest).count();
    let edited = now
        .iter()
        .chain(before)
        .filter(|step| count(now, &step.1) != count(before, &step.1) && !(now.contains(step) && before.contains(step)));
    let [code, old_code] = [own, recorded].map(|identity| steps(identity, UPSTREAM_CODE).unwrap_or_default());
    let functions = code.iter().filter(|new| old_code.iter().any(|old| old.0 == new.0 && old.1 != new.1));
    let mut names: Vec<&str> = edited.chain(functions).map(|(name, _)| name.as_str()).collect();
    names.sort_unstable();
    names.dedup();
    names
}

/// Whether the new flow may be unable to read the partial aggregates of the old one. They identify a function by its
/// field name and its exact type, and they can be in flight while the store is empty.
fn breaks_partial_aggregates(own: &StateIdentity, recorded: &StateIdentity, fields: &[FieldChange]) -> bool {
    let Some(details) = steps(own, PARTIALS) else { return false };
    let has_alias = |was: &String| own.fields.iter().any(|field| field.aliases.contains(was));
    let is_found =
        |field: &FieldChange| matches!(field.verb, Verb::Keep | Verb::Continue) && field.was.iter().all(has_alias);
    let compared = |identity: &StateIdentity| {
        let dependency = identity.dependencies.values().find(|one| one.kind == DependencyKind::Comparisons);
        dependency.and_then(|dependency| dependency.digests.first().cloned())
    };
    let has_changed = |(name, value): &(String, String)| {
        let name = fields.iter().find(|field| field.name == *name).and_then(|field| field.was.as_ref()).unwrap_or(name);
        steps(recorded, PARTIALS).unwrap_or_default().iter().any(|(other, old)| other == name && old != value)
    };
    !fields.iter().all(is_found) || compared(own) != compared(recorded) || details.iter().any(has_changed)
}
