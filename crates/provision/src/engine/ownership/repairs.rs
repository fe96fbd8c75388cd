//! Finds incorrect ownership records of resources that need no step.
//!
//! A run that is killed or loses a response can change the cluster without recording the outcome. The next plan detects
//! this, and `apply` corrects the records. The resources themselves do not change.

use std::collections::BTreeSet;

use topology::internal::access::Acl;

use super::Ownership;
use crate::model::config::same_config;
use crate::resource::acl::model::ObservedAccess;
use crate::resource::ownership::{Claim, ClaimRepair};
use crate::resource::step::Findings;
use crate::resource::topic::model::has_replicas;
use crate::resource::{Applied, Claimed};

impl Ownership<'_> {
    pub(crate) fn repairs(&self, findings: &Findings) -> Vec<ClaimRepair> {
        if !self.can_apply(findings) {
            return Vec::new();
        }
        let changed: BTreeSet<Claimed> = findings.steps.iter().map(|step| step.change.resource()).collect();
        let existing_acls = self.existing_acls();
        let untouched = self.records.iter().filter(|(claimed, _)| !changed.contains(claimed));
        let repairs = untouched.filter_map(|(claimed, claim)| {
            let after = if claim.manifest != self.claimant.manifest {
                Some(self.shared(claimed, claim)?)
            } else if claimed.is_declared(self.desired) {
                Some(self.as_declared(claimed, claim)?)
            } else if self.is_obsolete(claimed, claim, &existing_acls) {
                None
            } else {
                return None;
            };
            Some(ClaimRepair { claimed: claimed.clone(), after })
        });
        repairs.collect()
    }

    /// The corrected ownership record of a resource that matches the manifest; `None` if the record is up to date.
    fn as_declared(&self, claimed: &Claimed, claim: &Claim) -> Option<Claim> {
        let is_current = match claimed {
            Claimed::Topic(name) => {
                let seen = self.observed.topics.get(name).filter(|seen| claim.is_about(seen) && !seen.withheld)?;
                let (applied, declared) = (claim.topic.as_ref()?, self.desired.topic(name)?);
                (claim.topic_id.is_some() || seen.id.is_none())
                    && (applied.partitions == declared.partitions || declared.keeps_partitions)
                    && has_replicas(applied.replication_factor, declared.replication_factor)
                    && same_config(&applied.config, &declared.config)
            }

            // A password change cannot be observed, so that step is planned again instead.
            Claimed::User(_) => true,
            // Subjects and ACLs have no applied state, so their records are never out of date.
            _ => {
                claim.applied.as_ref() == Some(&Applied::seen(claimed, self.observed)?) || self.owner(claimed).is_none()
            }
        };
        (!is_current).then(|| self.with_settings(claimed, self.with_id(claimed, claim)))
    }

    /// Whether the record of an undeclared resource can be deleted: the resource is known to be absent, and either
    /// deletion is requested or it was never created.
    fn is_obsolete(&self, claimed: &Claimed, claim: &Claim, existing_acls: &BTreeSet<&Acl>) -> bool {
        let deletes = self.claimant.deletion.is_some();
        match claimed {
            Claimed::Topic(name) if self.observed.hidden_topics.contains(name) => false,
            Claimed::Topic(name) if claim.topic_id.is_none() => !self.observed.topics.contains_key(name),
            _ if !deletes => false,
            Claimed::Topic(name) => !self.observed.topics.contains_key(name),
            Claimed::Subject(name) => self.claims.registry.is_some() && !self.claims.subjects.contains(name),
            Claimed::Right(acl) => {
                matches!(self.observed.access, Some(ObservedAccess::Told(_))) && !existing_acls.contains(acl)
            }
            _ => {
                claimed.listing(self.observed).available().is_some() && Applied::seen(claimed, self.observed).is_none()
            }
        }
    }
}
