//! Computes the ownership record that each step leaves behind.

use super::Ownership;
use crate::resource::change::Change;
use crate::resource::ownership::{Claim, PlannedClaim};
use crate::resource::step::Step;
use crate::resource::subject::model::RegisterSchema;
use crate::resource::topic::model::{DEFAULT_REPLICAS, DesiredTopic};
use crate::resource::{Applied, Claimed};

impl Ownership<'_> {
    /// The ownership changes that accompany these steps.
    pub(crate) fn planned(&self, steps: &[Step]) -> Vec<PlannedClaim> {
        let recorded = |planned: PlannedClaim| {
            let after = planned.after.map(|claim| self.with_environment(&planned.claimed, claim));
            let after = after.map(|claim| self.with_declared_protection(&planned.claimed, claim));
            PlannedClaim { after, ..planned }
        };
        steps.iter().filter_map(|step| self.planned_of(step)).map(recorded).collect()
    }

    fn planned_of(&self, step: &Step) -> Option<PlannedClaim> {
        let claimed = step.change.resource();
        let before = self.records.get(&claimed);
        let ours = self.own_record(&claimed);
        let new = || Claim {
            manifest: self.claimant.manifest.clone(),
            needed_by: ours.map_or_default(|claim| claim.needed_by.clone()),
            protected_by: ours.map_or_default(|claim| claim.protected_by.clone()),
            origin: self.lineage.current.clone(),
            ..Claim::default()
        };
        if let Change::HandOver(change) = &step.change {
            let after = change.after.as_ref().map(|manifest| {
                let others = before.iter().flat_map(|claim| &claim.needed_by).filter(|other| *other != manifest);
                let mut protected_by = before.map_or_default(|claim| claim.protected_by.clone());
                let is_protected = protected_by.remove(manifest);
                let claim =
                    Claim { manifest: manifest.clone(), needed_by: others.cloned().collect(), protected_by, ..new() };
                let Some(ours) = ours else {
                    return self.with_previous_protection(&claimed, self.with_current_settings(&claimed, claim));
                };
                // This manifest no longer declares the resource, so only the ownership record has its settings.
                let origin = claim.origin.filter(|_| *manifest == self.claimant.manifest);
                let Claim { manifest, needed_by, protected_by, .. } = claim;
                Claim {
                    manifest,
                    protected: ours.protected || is_protected,
                    needed_by,
                    protected_by,
                    origin,
                    ..ours.clone()
                }
            });
            return Some(PlannedClaim { step: step.id.clone(), claimed, before: before.cloned(), after });
        }
        let after = match &step.change {
            Change::CreateTopic(change) => {
                Some(Claim { protected: self.claimant.protected.contains(change.topic.as_str()), ..new() })
            }
            Change::GrantRight(_) => Some(before.map_or_else(new, |claim| self.with_needed_by(claim))),
            Change::RegisterSchema(RegisterSchema { before: None, .. }) => Some(new()),
            Change::ProtectTopic(change) => {
                Some(Claim { protected: change.protected, ..self.with_id(&claimed, ours?) })
            }
            Change::AddPartitions(_) | Change::Replicas(_) | Change::AlterConfig(_) => {
                Some(self.with_id(&claimed, ours?))
            }
            Change::DeleteVersion(_) | Change::CopyRecords(_) | Change::SnapshotTables(_) => return None,
            change if change.destroys() => {
                before?;
                None
            }
            // The password revision is stored only in the ownership record.
            Change::SetUser(change) if change.password.is_some() && change.revision.is_some() => Some(new()),
            change if change.adds() => Some(new()),
            Change::RegisterSchema(_)
            | Change::SetCompatibility(_)
            | Change::ConfigureSubject(_)
            | Change::HandOver(_)
            | Change::SetMode(_)
            | Change::DeleteTopic(_)
            | Change::DeleteSubject(_)
            | Change::RevokeRight(_) => return None,
            _ => Some(ours?.clone()),
        };
        let after = after.map(|claim| self.with_settings(&claimed, claim));
        Some(PlannedClaim { step: step.id.clone(), claimed, before: before.cloned(), after })
    }

    /// Records the current settings of an adopted resource. A user gets the declared password revision.
    fn with_current_settings(&self, claimed: &Claimed, claim: Claim) -> Claim {
        let Claimed::Topic(name) = claimed else {
            let applied = match (
                Applied::seen(claimed, self.observed),
                Applied::declared(claimed, self.desired, self.observed),
            ) {
                (Some(Applied::User { credentials, .. }), Some(Applied::User { revision, .. })) => {
                    Some(Applied::User { credentials, revision })
                }
                (seen, _) => seen,
            };
            return Claim { applied, ..claim };
        };
        let Some(seen) = self.observed.topics.get(name) else { return claim };
        let topic = DesiredTopic {
            partitions: seen.partitions,
            keeps_partitions: false,
            replication_factor: seen.replication_factor,
            config: seen.config.clone(),
        };
        let protected = self.claimant.protected.contains(name);
        Claim { protected, topic_id: seen.id.clone(), topic: Some(topic), ..claim }
    }

    /// Adds the id of an existing topic to an ownership record that lacks it.
    pub(super) fn with_id(&self, topic: &Claimed, claim: &Claim) -> Claim {
        let Claimed::Topic(name) = topic else { return claim.clone() };
        let seen = self.observed.topics.get(name).and_then(|seen| seen.id.clone());
        Claim { topic_id: claim.topic_id.clone().or(seen), ..claim.clone() }
    }

    /// Records the declared settings of a resource.
    pub(super) fn with_settings(&self, claimed: &Claimed, claim: Claim) -> Claim {
        let Claimed::Topic(name) = claimed else {
            return Claim { applied: Applied::declared(claimed, self.desired, self.observed), ..claim };
        };
        let mut topic = self.desired.topic(name).cloned();
        // With the actual count, `undo` recreates a deleted topic as it was.
        if let Some((topic, seen)) = topic.as_mut().zip(self.observed.topics.get(name))
            && topic.replication_factor == DEFAULT_REPLICAS
        {
            topic.replication_factor = seen.replication_factor;
        }
        Claim { topic, ..claim }
    }
}
