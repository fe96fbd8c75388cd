//! Decides whether an edit affects only results that can be recomputed from the rows of an upstream store.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::internal::reported::{DERIVABLE, DERIVED_FROM, steps};
use crate::state_identity::StateIdentity;

/// The results that a migration recomputes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Derivation {
    /// The stage whose rows are read. Its state is kept.
    pub from: String,
    /// The aggregations and sinks that the edit affects.
    pub stages: BTreeSet<String>,
    /// The settings that have other values than the state was computed with.
    pub settings: BTreeSet<String>,
}

/// What the derivations of a processor write to its output topics.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SinkChanges {
    /// The row counts of each topic, and the processors that count those rows again.
    pub lines: Vec<String>,
    /// Whether an existing row is replaced or deleted, or a row is counted again.
    pub needs_consent: bool,
}

impl Derivation {
    /// The derivation that makes `recorded` state right for `own`, and the identity to record after it.
    pub(super) fn between(own: &StateIdentity, recorded: &StateIdentity) -> Option<(Self, StateIdentity)> {
        let settings = changed_settings(own, recorded);
        if let Some([(from, origin)]) = steps(own, DERIVED_FROM) {
            // State that was computed in any other way may have a history that those rows lack.
            let has_same_base = matches!(steps(recorded, DERIVED_FROM), Some([(_, earlier)]) if earlier == origin);
            let derivation = Self { from: from.clone(), stages: BTreeSet::from([own.stage.clone()]), settings };
            return has_same_base.then(|| (derivation, own.clone()));
        }
        let mut migrated = recorded.clone();
        let mut stages = BTreeSet::new();
        for (name, _) in steps(own, DERIVABLE)? {
            let dependency = own.dependencies.get(name)?;
            if dependency.difference(recorded.dependencies.get(name)).is_some() {
                stages.insert(dependency.stage.clone());
                migrated.dependencies.insert(name.clone(), dependency.clone());
            }
        }
        Some((Self { from: own.stage.clone(), stages, settings }, own.adopt(&migrated).ok()?))
    }

    /// A line of a report for each stage and setting.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let stages =
            self.stages.iter().map(|stage| format!("stage `{stage}`: derive (from the rows of `{}`)", self.from));
        stages.chain(self.settings.iter().map(|name| Self::setting_line(name)))
    }

    /// The line for a changed setting.
    pub fn setting_line(name: &str) -> String {
        format!("the setting `{name}` has another value")
    }
}

fn changed_settings(own: &StateIdentity, recorded: &StateIdentity) -> BTreeSet<String> {
    let earlier = || recorded.dependencies.values().flat_map(|dependency| &dependency.properties);
    let current = own.dependencies.values().flat_map(|dependency| &dependency.properties);
    let changed = current.filter(|(what, value)| earlier().any(|(other, old)| other == *what && old != *value));
    changed.filter_map(|(what, _)| Some(what.split_once("the setting `")?.1.trim_end_matches('`').to_owned())).collect()
}
