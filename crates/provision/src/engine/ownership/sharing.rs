//! Retains a resource for as long as any manifest declares it.
//!
//! A resource has one ownership record, which names the manifest that created it. Other manifests that declare the
//! resource add their names to that record, and one of them becomes the owner when the first releases it.

use std::collections::BTreeMap;

use super::Ownership;
use super::handover::hand_over;
use crate::resource::Claimed;
use crate::resource::notice::Notice;
use crate::resource::ownership::Claim;
use crate::resource::step::{Findings, Step, WITHDRAWN};

impl Ownership<'_> {
    /// The manifest that becomes the owner of a resource when this manifest removes it.
    pub(crate) fn successor(&self, claimed: &Claimed) -> Option<&String> {
        self.own_record(claimed)?.needed_by.first()
    }

    /// Replaces the deletion of a resource by a handover if another manifest declares the resource.
    pub(super) fn transfer_shared(&self, findings: &mut Findings) {
        for step in findings.steps.iter_mut().filter(|step| step.change.destroys()) {
            let claimed = step.change.resource();
            let Some(successor) = self.successor(&claimed).cloned() else { continue };
            let start = if step.withdraws() { format!("{WITHDRAWN} here, but ") } else { String::new() };
            let reason = format!("{start}manifest `{successor}` still needs it");
            *step = Step { reason, ..hand_over(claimed, Some(self.claimant.manifest.clone()), Some(successor)) };
        }
    }

    /// Reports the ACLs that this manifest no longer declares, and that stay because of another manifest.
    pub(super) fn report_shared_acls(&self, findings: &mut Findings) {
        let (own, mut shared) = (&self.claimant.manifest, BTreeMap::<&String, Vec<String>>::new());
        for (claimed, claim) in self.records.iter().filter(|(claimed, _)| matches!(claimed, Claimed::Right(_))) {
            let keeper = match claim.needed_by.first() {
                Some(successor) if claim.manifest == *own => successor,
                _ if claim.needed_by.contains(own) => &claim.manifest,
                _ => continue,
            };
            if !claimed.is_declared(self.desired) && self.desired.selects(claimed) && !self.desired.destroys() {
                shared.entry(keeper).or_default().push(claimed.to_string());
            }
        }
        let notices =
            shared.into_iter().map(|(manifest, acls)| Notice::AclsOfOther { manifest: manifest.clone(), acls });
        findings.notices.extend(notices);
    }

    /// Adds this manifest to `needed_by`, unless it is the owner.
    pub(super) fn with_needed_by(&self, claim: &Claim) -> Claim {
        let mut claim = claim.clone();
        if claim.manifest != self.claimant.manifest {
            claim.needed_by.insert(self.claimant.manifest.clone());
        }
        claim
    }

    /// The corrected record of another manifest's resource, if the record is wrong about whether this manifest declares
    /// or protects the resource.
    pub(super) fn shared(&self, claimed: &Claimed, claim: &Claim) -> Option<Claim> {
        let is_declared = claimed.is_declared(self.desired);
        let was_protected = claim.protected_by.contains(&self.claimant.manifest);
        let is_protected = self.declared_protection(claimed).unwrap_or(was_protected);
        let mut updated = self.with_declared_protection(claimed, claim.clone());
        for (manifests, is_listed) in [(&mut updated.needed_by, is_declared), (&mut updated.protected_by, is_protected)]
        {
            manifests.remove(&self.claimant.manifest);
            manifests.extend(is_listed.then(|| self.claimant.manifest.clone()));
        }
        (updated != *claim).then_some(updated)
    }
}
