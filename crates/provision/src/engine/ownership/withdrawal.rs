//! Reverts what the manifest once declared, without `--delete`: grants, allowing ACLs, quotas and schema versions.
//!
//! Derived ACLs, denials, users and connectors stay, because a running version may depend on them.

use std::collections::BTreeSet;

use topology::internal::access::Acl;
use topology::internal::ir::RemovedAccess;

use super::Ownership;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::baseline::fingerprint;
use crate::resource::ownership::history::PlannedHistory;
use crate::resource::ownership::{Claim, ClaimRepair};
use crate::resource::state::DesiredAccess;
use crate::resource::step::{Findings, Step, WITHDRAWN};
use crate::resource::subject::model::DeleteVersion;
use crate::resource::{Applied, Claimed};

const VERSION_RISK: &str = "Records of this version stay readable, but later schemas are no longer checked against it, and a \
                            producer that still has it cannot look it up.";

impl Ownership<'_> {
    /// Plans the revocation of removed grants, ACLs and quotas, and returns these resources as text.
    pub(super) fn revoke_removed_access(&self, findings: &mut Findings) -> BTreeSet<String> {
        let steps = self.revocations();
        let revoked: BTreeSet<String> = steps.iter().map(|step| step.change.resource().to_string()).collect();
        findings.notices.retain_mut(|notice| {
            let Notice::SurplusRights { rights } = notice else { return true };
            rights.retain(|acl| !revoked.contains(acl));
            !rights.is_empty()
        });
        // With `--delete`, the plan already has these steps, for another reason.
        let ids: BTreeSet<&str> = steps.iter().map(|step| step.id.as_str()).collect();
        findings.steps.retain(|step| !ids.contains(step.id.as_str()));
        findings.steps.extend(steps);
        revoked
    }

    fn revocations(&self) -> Vec<Step> {
        if self.desired.defaults.removed_access == RemovedAccess::Keep {
            return Vec::new();
        }
        let (declared, existing) = (self.observed.recorded.histories.of(self.desired).acls, self.existing_acls());
        let removed = self.claims.log.removed(self.desired).filter(|(_, claim)| self.is_only_from_here(claim));
        let steps = removed.filter_map(|(claimed, _)| match claimed {
            Claimed::Right(acl) if existing.contains(acl) && declared.contains(&fingerprint(acl)) => {
                Some(Step::new(format!("access/revoke/{acl}"), WITHDRAWN, Change::RevokeRight(acl.clone())))
            }
            Claimed::Quota(_) => Some(Step { reason: WITHDRAWN.to_owned(), ..claimed.removal(self.observed)? }),
            _ => None,
        });
        steps.collect()
    }

    /// Whether no manifest of the same name, and no environment with other access, has applied a resource.
    fn is_only_from_here(&self, claim: &Claim) -> bool {
        let own = self.desired.environment.as_ref().filter(|own| own.has_own_access);
        !self.lineage.is_foreign(claim)
            && !self.lineage.is_ambiguous(claim)
            && own.is_none_or(|own| claim.environments.iter().all(|name| *name == own.name))
    }

    /// Takes ownership of declared ACLs and quotas that exist and have no owner, so that their removal revokes them.
    pub(super) fn adopt_declared_access(&self, findings: &mut Findings) {
        let revokes = self.desired.defaults.removed_access == RemovedAccess::Revoke;
        let Some(access) = self.desired.access.as_ref().filter(|_| revokes) else { return };
        let existing = self.existing_acls();
        let acls = access.allowed().filter(|(acl, is_derived)| !is_derived && existing.contains(acl));
        let quotas = access.quotas.iter().map(|quota| Claimed::Quota(quota.clients.clone()));
        let quotas = quotas.filter(|quota| Applied::seen(quota, self.observed).is_some());
        for claimed in acls.map(|(acl, _)| Claimed::Right(acl)).chain(quotas) {
            let has_record = self.records.contains_key(&claimed) || self.claims.damaged.contains(&claimed);
            if has_record || !self.desired.selects(&claimed) {
                continue;
            }
            let (manifest, origin) = (self.claimant.manifest.clone(), self.lineage.current.clone());
            let claim = self.with_settings(&claimed, Claim { manifest, origin, ..Claim::default() });
            findings.repairs.push(ClaimRepair { after: Some(self.with_environment(&claimed, claim)), claimed });
        }
    }

    /// Plans the deletion of the versions that this manifest has registered after the declared one.
    pub(super) fn delete_newer_versions(&self, findings: &mut Findings) {
        for (subject, newer) in &self.observed.deletable.newer {
            let claimed = Claimed::Subject(subject.to_string());
            if self.other_owner(&claimed).is_some() || self.successor(&claimed).is_some() {
                continue;
            }
            let users = self.claims.external.iter().filter(|used| used.subjects.contains(subject.as_str()));
            let users: BTreeSet<&String> =
                users.map(|used| &used.manifest).filter(|it| **it != self.claimant.manifest).collect();
            let users =
                users.iter().map(|it| format!("Manifest `{it}` uses this subject, and may already have this version."));
            let risks: Vec<String> = [VERSION_RISK.to_owned()].into_iter().chain(users).collect();
            findings.steps.extend(newer.own.iter().rev().map(|&version| Step {
                risks: risks.clone(),
                ..Step::new(
                    format!("subject/{subject}/version/{version}/delete"),
                    format!("{WITHDRAWN}: the manifest has returned to version {}", newer.declared),
                    Change::DeleteVersion(DeleteVersion { subject: subject.clone(), version }),
                )
            }));
            findings.notices.retain_mut(|notice| match notice {
                Notice::NewerVersion { subject: noticed, latest, .. } if noticed == subject => {
                    newer.latest_other.inspect(|other| *latest = *other).is_some()
                }
                _ => true,
            });
        }
    }

    /// The history after this plan. A removed ACL stays in it for as long as the manifest owns that ACL.
    pub(super) fn history(&self, findings: &Findings) -> Option<PlannedHistory> {
        let mut planned = self.observed.recorded.histories.planned(self.desired)?;
        let changed = findings.steps.iter().map(|step| step.change.resource());
        let changed: Vec<Claimed> = changed.chain(findings.repairs.iter().map(|it| it.claimed.clone())).collect();
        let manifest = &self.claimant.manifest;
        let recorded =
            self.records.iter().filter(|(_, it)| it.manifest == *manifest || it.needed_by.contains(manifest));
        let tracked = recorded.map(|(claimed, _)| claimed).chain(&changed).filter_map(|claimed| match claimed {
            Claimed::Right(acl) => Some(acl),
            _ => None,
        });
        let tracked: BTreeSet<&Acl> = tracked.collect();
        let acls = &mut planned.updated.acls;
        if !acls.is_empty() {
            *acls = tracked.iter().map(|acl| fingerprint(acl)).filter(|known| acls.contains(known)).collect();
        }
        for (acl, is_derived) in self.desired.access.iter().flat_map(DesiredAccess::allowed) {
            if is_derived && !acls.is_empty() {
                acls.remove(&fingerprint(&acl));
            } else if !is_derived && tracked.contains(&acl) {
                acls.insert(fingerprint(&acl));
            }
        }
        Some(planned)
    }
}
