//! Decides whether a store that cannot be converted may start empty, and what that means for the stages around it.

use serde::{Deserialize, Serialize};

use super::derivation::{self, Derivation};
use super::{FieldChange, Migration, Verb, field_changes, field_sources, verdict};
use crate::internal::description::{StoreKind, Windows, changes_entries, emits_final, is_sink};
use crate::state_identity::{Dependency, DependencyKind, StateIdentity};

/// What a migration may discard instead of refusing an edit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Force {
    /// Nothing.
    #[default]
    No,
    /// The stores that cannot be converted.
    Stores,
    /// Those stores, and the unread records of internal topics if the new flow cannot read them.
    StoresAndRecords,
}

impl Migration {
    /// The migration that uses no stored value: the store is derived if it can be, and otherwise starts empty.
    pub fn discarding(own: &StateIdentity, recorded: &StateIdentity) -> Self {
        if let Some(derived) = derivation::of_store(own, recorded) {
            return derived;
        }
        let mut fields = field_changes(own, recorded);
        fields.retain(|field| field.verb == Verb::Drop);
        let names = own.fields.iter().map(|field| field.name.clone()).chain(own.fields.is_empty().then(String::new));
        fields.splice(..0, names.map(|name| FieldChange { name, verb: Verb::Restart, was: None }));
        let mut migration = Self { fields, is_emptied: true, ..Self::converting(own, recorded) };
        if StoreKind::of(own).is_table() {
            let line = "the table does not read its topic again, so every join with it misses a row until that is \
                        written again; `topology replay` keeps the rows";
            migration.discarded.push(line.to_owned());
        }
        migration.derivation = Derivation::downstream(own, recorded, &migration);
        let stale = underived(own, DependencyKind::Deletions).filter(|(_, one)| one.stage != own.stage);
        migration.note_stale_rows(stale.map(|(_, dependency)| dependency));
        migration
    }

    /// The migration of a store whose [`verdict`] is a refusal. The store is kept if only its sinks are affected,
    /// because emptying it would not correct them.
    pub fn forced(own: &StateIdentity, recorded: &StateIdentity) -> Self {
        let stale: Vec<_> = underived(own, DependencyKind::Deletions)
            .filter(|(name, one)| is_sink(name) && one.difference(recorded.dependencies.get(*name)).is_some())
            .collect();
        let mut rest = recorded.clone();
        rest.dependencies.retain(|name, _| stale.iter().all(|(other, _)| *other != name));
        let Ok(migration) = verdict(own, &rest) else { return Self::discarding(own, recorded) };
        let mut migration = migration.unwrap_or_else(|| Self::converting(own, recorded));
        migration.note_stale_rows(stale.into_iter().map(|(_, dependency)| dependency));
        migration
    }

    fn note_stale_rows<'d>(&mut self, dependencies: impl Iterator<Item = &'d Dependency>) {
        self.stale.extend(dependencies.map(|dependency| dependency.stage.clone()));
    }
}

/// Whether a store over a stream has no value that the new flow could keep. Open windows must keep their bounds, and
/// other operations hold results back.
pub(super) fn starts_empty(own: &StateIdentity, recorded: &StateIdentity) -> bool {
    let was_aggregated = !recorded.fields.is_empty();
    let keeps_nothing =
        changes_entries(own, recorded) || (was_aggregated && field_sources(own, recorded).iter().all(Option::is_none));
    let moves_windows = Windows::of(recorded)
        .is_some_and(|old| Windows::of(own) != Some(old) || emits_final(own) != emits_final(recorded));
    (was_aggregated || StoreKind::of(recorded) == StoreKind::Dedupe)
        && keeps_nothing
        && !moves_windows
        && is_independent(own)
}

/// Whether the results of later records are right although the store lacks earlier ones. A table would lack rows, and
/// an aggregation that retracts must agree with the stores upstream.
pub(super) fn is_independent(own: &StateIdentity) -> bool {
    let kind = StoreKind::of(own);
    !kind.is_table() && kind != StoreKind::ForeignKeyJoin && shared_retractions(own).next().is_none()
}

/// The names of the retractions that a store takes part in, and that cannot be derived. The stores that share one must
/// be emptied together.
pub fn shared_retractions(own: &StateIdentity) -> impl Iterator<Item = &String> {
    underived(own, DependencyKind::Retractions).map(|(name, _)| name)
}

fn underived(own: &StateIdentity, kind: DependencyKind) -> impl Iterator<Item = (&String, &Dependency)> {
    own.dependencies.iter().filter(move |(name, one)| one.kind == kind && !derivation::covers(own, name))
}
