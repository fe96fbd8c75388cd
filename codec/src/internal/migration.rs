//! Decides whether a migration can convert a state store for an edited flow, and what happens to each stored field.
//!
//! `lint --against`, `plan`, `up` and the service all call [`verdict`]. It describes the state as it would be after the
//! migration, and lets [`StateIdentity::adopt`] check that, so every other edit is still refused.
//!
//! * `fields`: matches the fields of two versions of an aggregation.
//! * `derivation`: the edits whose results are recomputed from stored rows.
//! * `emptying`: the stores that start empty, by themselves or under `--force`.
//! * `returning`: the stores of removed stages that come back.
//! * `window`: the edits of tumbling and hopping windows.
//! * `effect`: the lines of a report.

mod fields;
mod derivation;
mod emptying;
mod returning;
mod window;
mod effect;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::description;
use crate::admin::Operation;
use crate::state_identity::{CLOSED_UNTIL, Dependency, DependencyKind, IncompatibleEdit, StateIdentity};
pub use derivation::{Derivation, SinkChanges};
pub use effect::Effect;
pub use emptying::{Force, shared_retractions};
pub use fields::{FieldChange, Verb, compares, field_changes, field_sources};
pub use returning::Returning;
pub use window::{EarlierWindows, WindowChange, WindowDefinition, earlier_windows};

/// The property of an aggregation that has fields, retracts nothing, and whose old rows only derived stages compute again.
pub const MIGRATABLE: &str = "its fields can be migrated";
/// Precedes the name of a field in the property which says that the field has no value before its first record.
pub const NEEDS_A_RECORD: &str = "needs a record: ";
/// Precedes a primitive input type in a property of [`DependencyKind::Comparisons`].
pub const COMPARED_TYPE: &str = "compares: ";
/// Precedes the name of a field in the property which says that the field stores hashes or ranks.
pub const COMPARED_FIELD: &str = "compared: ";
/// Precedes the name of a field in the property which says that it is a sum, and null before its first record.
pub const NULLABLE_SUM: &str = "nullable sum: ";
/// The name of the dependency of the kind [`DependencyKind::Comparisons`].
pub const COMPARISONS: &str = "comparisons";
/// The property in which a migration describes the partial aggregates that were in flight. The number is the format version.
pub const EARLIER_PARTIALS: &str = "earlier partial aggregates 1";

/// What a migration does to one store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Migration {
    /// The name of its stage.
    pub stage: String,
    /// Whether all entries are deleted.
    #[serde(default)]
    pub is_emptied: bool,
    /// Whether the new flow also starts without it.
    #[serde(default)]
    pub is_optional: bool,
    /// The sinks and stores downstream that keep rows which the new flow may never replace or delete.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub stale: BTreeSet<String>,
    /// A line for each kind of entry or record that is lost. Only the service can count them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub discarded: Vec<String>,
    /// The fields of the new version, followed by the dropped ones.
    pub fields: Vec<FieldChange>,
    /// The old and the new grace period in milliseconds, if the new one is longer.
    pub longer_grace: Option<(u64, u64)>,
    /// What is recomputed: this store, or results downstream of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub derivation: Option<Derivation>,
    /// The edit of its windows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<WindowChange>,
}

/// Converts the stores of a processor for the flow of the binary that receives the request.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MigrateRequest {
    /// What it may discard instead of refusing.
    pub force: Force,
    /// Whether to only validate and count. Otherwise no instance may run.
    pub dry_run: bool,
}

impl Operation for MigrateRequest {
    const VARIABLE: &'static str = "TOPOLOGY_MIGRATE";
    type Output = MigratedStore;
}

/// The partitions of a changelog that had the same migration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MigratedStore {
    /// The changelog.
    pub topic: String,
    /// What has changed.
    pub migration: Migration,
    /// The number of rewritten accumulators.
    pub entries: u64,
    /// What the whole migration writes to output topics. Only the last store has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sinks: Option<SinkChanges>,
}

impl Migration {
    /// The conversion of the fields and the windows, which has yet to be checked.
    fn converting(own: &StateIdentity, recorded: &StateIdentity) -> Self {
        Self {
            stage: own.stage.clone(),
            fields: if recorded.is_empty { Vec::new() } else { field_changes(own, recorded) },
            longer_grace: (own.grace > recorded.grace).then_some((recorded.grace, own.grace)),
            window: WindowChange::between(own, recorded),
            ..Self::default()
        }
    }

    /// The migration that changes no value of a store.
    pub fn keeping(own: &StateIdentity) -> Self {
        Self::converting(own, own)
    }

    /// The lines of a report that follow those of the fields.
    pub fn effects(&self) -> impl Iterator<Item = String> {
        let stale =
            self.stale.iter().map(|stage| format!("stage `{stage}`: its existing rows stay until they are updated"));
        self.derivation.iter().flat_map(Derivation::lines).chain(stale).chain(self.discarded.iter().cloned())
    }

    /// Whether stored values are deleted, or rows become stale.
    pub fn loses_values(&self) -> bool {
        self.deleted_values().next().is_some() || self.has_other_losses()
    }

    /// The fields whose stored values are deleted, as `STAGE.FIELD`, or as `STAGE` if that has only one value.
    pub fn deleted_values(&self) -> impl Iterator<Item = String> {
        let deleted = self.fields.iter().filter(|field| matches!(field.verb, Verb::Restart | Verb::Drop));
        deleted.map(
            |field| if field.name.is_empty() { self.stage.clone() } else { format!("{}.{}", self.stage, field.name) },
        )
    }

    /// Whether something is lost that no field names.
    pub fn has_other_losses(&self) -> bool {
        self.derivation.as_ref().is_some_and(|derivation| derivation.may_lose_history)
            || !self.stale.is_empty()
            || !self.discarded.is_empty()
    }

    /// Whether every accumulator is written again. Its fingerprint covers the windows too.
    pub fn rewrites_values(&self) -> bool {
        self.changes_fields() || self.window.is_some()
    }

    fn changes_fields(&self) -> bool {
        self.fields.iter().any(|field| !matches!(field.verb, Verb::Keep | Verb::Continue))
    }

    /// Whether the store is recomputed from the rows of another.
    pub fn is_derived(&self) -> bool {
        self.derivation.as_ref().is_some_and(|derivation| derivation.from != self.stage)
    }

    /// The identity to record after this migration, in a partition whose store has reached `watermark`.
    ///
    /// # Errors
    ///
    /// Returns the first reason why results would be wrong despite the migration.
    pub fn identity(
        &self,
        own: &StateIdentity,
        recorded: &StateIdentity,
        watermark: i64,
    ) -> Result<StateIdentity, IncompatibleEdit> {
        if self.is_derived() {
            return Ok(own.clone());
        }
        // A shorter grace period is recorded only once the new flow has run with it.
        let grace = own.grace.max(recorded.grace);
        let mut migrated = StateIdentity { grace, ..recorded.clone() };
        if self.longer_grace.is_some() {
            let closed = watermark.saturating_sub_unsigned(recorded.grace).max(closed_until(recorded));
            migrated.properties.insert(CLOSED_UNTIL.to_owned(), closed.to_string());
        }
        self.window.iter().for_each(|window| window.apply(own, &mut migrated, watermark));
        if self.is_emptied {
            let adopted = own.adopt(&StateIdentity { is_empty: true, ..migrated })?;
            return Ok(StateIdentity { fields: own.fields.clone(), grace, ..adopted });
        }
        // The service checks that no record of another type is in flight.
        migrated.properties.retain(|what, _| !description::is_repartitioned_type(what));
        let settled: Vec<&String> = self.derivation.iter().flat_map(|it| &it.stages).chain(&self.stale).collect();
        let settled = own.dependencies.iter().filter(|(_, dependency)| settled.contains(&&dependency.stage));
        migrated.dependencies.extend(settled.map(|(name, dependency)| (name.clone(), dependency.clone())));
        if self.changes_fields() && own.properties.contains_key(MIGRATABLE) && is_convertible(recorded) {
            migrated.fields.clone_from(&own.fields);
            self.accept_comparisons(own, &mut migrated);
        } else if self.changes_fields() {
            return Err(own.adopt(&migrated).err().unwrap_or_else(|| self.refuse("its fields cannot be migrated")));
        } else if self.fields.iter().any(|field| field.was.is_some()) && is_convertible(recorded) {
            self.accept_comparisons(own, &mut migrated);
        }
        let mut adopted = own.adopt(&migrated)?;
        if self.rewrites_values() {
            adopted.fields.clone_from(&own.fields);
        }
        self.check_empty_fields(own)?;
        Ok(StateIdentity { grace, is_empty: recorded.is_empty, ..adopted })
    }

    /// One digest covers all functions that store hashes or ranks. It may change if those that remain are unchanged.
    fn accept_comparisons(&self, own: &StateIdentity, migrated: &mut StateIdentity) {
        fn types(dependency: &Dependency) -> impl Iterator<Item = &String> {
            dependency.properties.keys().filter(|what| what.starts_with(COMPARED_TYPE))
        }
        let mut kept = self.fields.iter().filter(|field| matches!(field.verb, Verb::Keep | Verb::Continue));
        if !kept.any(|field| fields::compares(own, &field.name)) {
            migrated.dependencies.remove(COMPARISONS);
        }
        for (name, new) in own.dependencies.iter().filter(|(_, new)| new.kind == DependencyKind::Comparisons) {
            if let Some(old) = migrated.dependencies.get_mut(name).filter(|old| types(old).eq(types(new))) {
                old.digests.clone_from(&new.digests);
            }
        }
    }

    /// An existing row can be read before its next record: by a query or a join, or when its window closes.
    fn check_empty_fields(&self, own: &StateIdentity) -> Result<(), IncompatibleEdit> {
        let mut empty = self.fields.iter().filter(|field| matches!(field.verb, Verb::Add | Verb::Restart));
        match empty.find(|field| own.properties.contains_key(&format!("{NEEDS_A_RECORD}{}", field.name))) {
            Some(FieldChange { name, .. }) => Err(self.refuse(&format!(
                "existing rows would have no value for `{name}`; make that field nullable to migrate them instead"
            ))),
            None => Ok(()),
        }
    }

    fn refuse(&self, reason: &str) -> IncompatibleEdit {
        IncompatibleEdit { stage: self.stage.clone(), reason: reason.to_owned() }
    }
}

/// The migration after which a store with the identity `own` can continue with `recorded` state; `None` if it needs none.
///
/// # Errors
///
/// Returns the first reason why no migration covers the edit.
pub fn verdict(own: &StateIdentity, recorded: &StateIdentity) -> Result<Option<Migration>, IncompatibleEdit> {
    // Even in an empty store, a new window could overlap those that have closed.
    let is_optional = WindowChange::between(own, recorded).is_none() && own.adopt(recorded).is_ok();
    if is_optional && !derivation::has_new_sink(own, recorded) {
        return Ok(None);
    }
    if let Some(derived) = derivation::of_store(own, recorded) {
        return Ok(Some(Migration { is_optional, ..derived }));
    }
    let mut migration = Migration { is_optional, ..Migration::converting(own, recorded) };
    migration.derivation = Derivation::downstream(own, recorded, &migration);
    match migration.identity(own, recorded, i64::MIN) {
        Ok(_) => Ok(Some(migration)),
        Err(_) if emptying::starts_empty(own, recorded) => Ok(Some(Migration::discarding(own, recorded))),
        Err(edit) => Err(edit),
    }
}

/// Like [`verdict`], but takes an encoded record value.
///
/// # Errors
///
/// Fails as `verdict` does, and if the record cannot be decoded.
pub fn verdict_of_record(own: &StateIdentity, record: &[u8]) -> Result<Option<Migration>, IncompatibleEdit> {
    match StateIdentity::read(record) {
        Some(recorded) => verdict(own, &recorded),
        None => own.adopt_record(record, None).map(|_| None),
    }
}

/// What to do about an edit of `service` that no migration covers.
pub fn remedy(service: &str) -> String {
    format!(
        "revert the edit; or run `topology migrate {service} --backfill STAGE`, which reads that stage from the sources again; \
         or `topology migrate {service} --force`, which discards what it cannot convert; or rebuild all state with \
         `topology apply` and `topology replay {service}`. Under `topology up`, add `--restart`"
    )
}

/// Whether a store is an aggregation that applies retractions.
pub fn retracts(identity: &StateIdentity) -> bool {
    identity.dependencies.values().any(|one| one.kind == DependencyKind::Retractions && one.stage == identity.stage)
}

/// The event time up to which windows had closed when their grace period was last extended; `i64::MIN` if it never was.
pub fn closed_until(identity: &StateIdentity) -> i64 {
    identity.properties.get(CLOSED_UNTIL).and_then(|time| time.parse().ok()).unwrap_or(i64::MIN)
}

/// Whether stored accumulators have fields and no retractions. Release 0.2.0 does not record [`MIGRATABLE`].
fn is_convertible(recorded: &StateIdentity) -> bool {
    recorded.fields.first().is_some_and(|field| !field.name.is_empty()) && !retracts(recorded)
}
