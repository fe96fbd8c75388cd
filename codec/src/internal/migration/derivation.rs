//! Decides whether an edit affects only results that can be recomputed from the rows of an upstream store.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Effect, Migration};
use crate::internal::description;
use crate::internal::reported::{DERIVABLE, DERIVED_FROM, READS_VALUES, steps};
use crate::state_identity::StateIdentity;

/// The results that a migration recomputes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Derivation {
    /// The stage whose rows are read.
    pub from: String,
    /// The aggregations and sinks that the edit affects.
    pub stages: BTreeSet<String>,
    /// The settings that have other values than the state was computed with.
    pub settings: BTreeSet<String>,
    /// Whether the store was computed in another way, so that it may have a history that those rows lack.
    #[serde(default)]
    pub may_lose_history: bool,
}

/// What the derivations of a processor write to its output topics.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SinkChanges {
    /// The row counts of each topic, and the processors that count those rows again.
    pub lines: Vec<String>,
    /// Whether an existing row is replaced or deleted, or a row is counted again.
    pub needs_consent: bool,
}

/// The migration of a store that is a function of the rows of another; `None` for any other store.
pub(super) fn of_store(own: &StateIdentity, recorded: &StateIdentity) -> Option<Migration> {
    let [(from, origin)] = steps(own, DERIVED_FROM)? else { return None };
    let has_same_base = matches!(steps(recorded, DERIVED_FROM), Some([(_, earlier)]) if earlier == origin);
    let derivation = Derivation {
        from: from.clone(),
        stages: BTreeSet::from([own.stage.clone()]),
        settings: changed_settings(own, recorded),
        may_lose_history: !has_same_base && !recorded.is_empty,
    };
    Some(Migration { stage: own.stage.clone(), derivation: Some(derivation), ..Migration::default() })
}

/// Whether a migration can recompute the results of the dependency with this name.
pub(super) fn covers(own: &StateIdentity, name: &str) -> bool {
    steps(own, DERIVED_FROM).is_some() || steps(own, DERIVABLE).unwrap_or_default().iter().any(|step| step.0 == name)
}

impl Derivation {
    /// The results that must follow the rows of a store after its `migration`; `None` if all are still right.
    pub(super) fn downstream(own: &StateIdentity, recorded: &StateIdentity, migration: &Migration) -> Option<Self> {
        let stages = steps(own, DERIVABLE)?.iter().filter_map(|(name, need)| {
            let dependency = own.dependencies.get(name)?;
            let is_affected = migration.is_emptied
                || (migration.rewrites_values() && need == READS_VALUES)
                || dependency.difference(recorded.dependencies.get(name)).is_some()
                || is_new(&dependency.stage, own, recorded);
            is_affected.then(|| dependency.stage.clone())
        });
        let stages: BTreeSet<String> = stages.collect();
        let settings = changed_settings(own, recorded);
        (!stages.is_empty()).then(|| Self { from: own.stage.clone(), stages, settings, may_lose_history: false })
    }

    /// A line of a report for each stage and setting.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let stages = self.stages.iter().map(|stage| Effect::Derive { stage, from: &self.from });
        let history = self.may_lose_history.then_some(Effect::DropsUnproduced);
        let settings = self.settings.iter().map(|name| Effect::SettingChanged(name));
        stages.chain(history).chain(settings).map(|effect| effect.to_string())
    }
}

/// Whether a store has a sink that lacks its existing rows, and a migration can write them.
pub(super) fn has_new_sink(own: &StateIdentity, recorded: &StateIdentity) -> bool {
    let mut sinks = own.dependencies.iter().filter(|(name, _)| description::is_sink_rows(name) && covers(own, name));
    !recorded.is_empty && sinks.any(|(_, sink)| is_new(&sink.stage, own, recorded))
}

/// Whether no dependency of a stage is recorded. The sink of a renamed topic has one for each name.
fn is_new(stage: &str, own: &StateIdentity, recorded: &StateIdentity) -> bool {
    !own.dependencies.iter().any(|(name, one)| one.stage == stage && recorded.dependencies.contains_key(name))
}

pub(super) fn changed_settings(own: &StateIdentity, recorded: &StateIdentity) -> BTreeSet<String> {
    let earlier = || recorded.dependencies.values().flat_map(|dependency| &dependency.properties);
    let current = own.dependencies.values().flat_map(|dependency| &dependency.properties);
    let changed = current.filter(|(what, value)| earlier().any(|(other, old)| other == *what && old != *value));
    changed.filter_map(|(what, _)| description::setting(what)).map(str::to_owned).collect()
}
