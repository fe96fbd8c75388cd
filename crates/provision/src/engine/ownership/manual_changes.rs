//! Marks the steps that revert drift, so that an unrelated merge does not undo a manual repair unnoticed.

use super::Ownership;
use crate::engine::drift::applied_state_drift;
use crate::model::drift::Fate;
use crate::resource::change::Change;
use crate::resource::replica::model::ReplicaChange;
use crate::resource::step::{Findings, MANUAL_CHANGE};
use crate::resource::subject::baseline::COMPATIBILITY;
use crate::resource::{Applied, Claimed, topic};

impl Ownership<'_> {
    pub(super) fn mark_manual_changes(&self, findings: &mut Findings) {
        // The ownership records of an unfinished run do not say what it has applied.
        if !self.claims.unfinished.is_empty() {
            return;
        }
        for step in &mut findings.steps {
            step.risks.extend(
                self.drift(&step.change).map(|drift| format!("{MANUAL_CHANGE}: {drift} since the last apply.")),
            );
        }
    }

    /// Describes the drift that a change overwrites.
    fn drift(&self, change: &Change) -> Option<String> {
        let claimed = change.resource();
        let claim = self.records.get(&claimed).filter(|claim| claim.manifest == self.claimant.manifest)?;
        let fate = match (&claimed, change) {
            (Claimed::Topic(_), Change::CreateTopic(_)) => claim.topic_id.as_ref().map(|_| Fate::Gone),
            (Claimed::Topic(name), _) => {
                let seen = self.observed.topics.get(name).filter(|seen| claim.is_about(seen))?;
                topic::drift::changed(claim.topic.as_ref(), self.desired.topic(name), seen)
            }
            (Claimed::Subject(_), Change::SetCompatibility(change)) => {
                let applied = self.observed.recorded.baselines.get(&claimed)?.settings.remove(COMPATIBILITY);
                let has_drifted = change.before.is_some_and(|level| applied.as_deref() != Some(level.as_str()));
                return has_drifted.then(|| "`compatibility` was changed".to_owned());
            }
            (Claimed::Subject(_), _) => None,
            (Claimed::Right(_), _) => change.adds().then_some(Fate::Gone),
            _ => {
                let declared = Applied::declared(&claimed, self.desired, self.observed);
                applied_state_drift(&claimed, claim.applied.as_ref(), declared.as_ref(), self.observed)
            }
        };
        let Fate::Changed { settings } = fate? else { return Some("it was deleted".to_owned()) };
        let failure = claimed.failure(self.observed).map(|(key, _)| key);
        let is_reverted = |key: &&String| match change {
            Change::AlterConfig(change) => change.config.contains_key(*key),
            Change::Replicas(ReplicaChange::Reassign(_)) => *key == "replication_factor",
            Change::SetQuota(_) | Change::SetUser(_) | Change::SetConnector(_) => failure.as_ref() != Some(*key),
            _ => false,
        };
        let keys: Vec<String> = settings.keys().filter(is_reverted).map(|key| format!("`{key}`")).collect();
        let verb = if keys.len() == 1 { "was" } else { "were" };
        (!keys.is_empty()).then(|| format!("{} {verb} changed", keys.join(", ")))
    }
}
