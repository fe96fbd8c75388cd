//! Records which environments have applied a resource, and warns when the plan of another environment changes it.
//!
//! Environments with different prefixes own their resources under different names, as two manifests do. Environments
//! with the same prefix, or with none, are one owner, and only this record shows that they share a cluster.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::access::{Pattern, Resource, Right};

use super::Ownership;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::{Claim, ClaimRepair};
use crate::resource::step::{Findings, REMOVED};

impl Ownership<'_> {
    /// Adds a risk to each step that changes what another environment has applied, or replaces a topic with another prefix.
    pub(crate) fn warn_of_environments(&self, findings: &mut Findings) {
        let Some(own) = &self.desired.environment else { return };
        let earlier = self.under_other_prefixes();
        for step in &mut findings.steps {
            let claimed = step.change.resource();
            let others = self.own_record(&claimed).into_iter().flat_map(|claim| &claim.environments);
            let others: Vec<String> =
                others.filter(|name| **name != own.name).map(|name| format!("`{name}`")).collect();
            if !others.is_empty() {
                step.risks.push(format!(
                    "This was applied from environment {} on the same cluster, and changes there too. To separate `{}`, give it \
                     a `prefix` of its own.",
                    others.join(" and "),
                    own.name
                ));
            }
            // A resource such as a user, or a topic with `prefixed: false`, has the same name under all prefixes.
            let claim = self.own_record(&claimed).filter(|_| !matches!(step.change, Change::HandOver(_)));
            let sharing = own.others.iter().filter(|(owner, _)| claim.is_some_and(|it| it.needed_by.contains(owner)));
            let sharing: Vec<String> = sharing.map(|(_, name)| format!("`{name}`")).collect();
            if !sharing.is_empty() {
                let names = sharing.join(" or ");
                step.risks
                    .push(format!("This has no prefix, and also changes for environment {names} on the same cluster."));
            }
            if let Change::GrantRight(acl) = &step.change {
                step.risks.extend(self.shared_topic_risk(&acl.right));
            }
            let Change::CreateTopic(created) = &step.change else { continue };
            let Some((old, claim)) =
                created.topic.as_str().strip_prefix(&own.prefix).and_then(|name| earlier.get(name))
            else {
                continue;
            };
            let used = if claim.environments.is_empty() { "may have used" } else { "has used" };
            step.risks.push(format!(
                "Environment `{}` {used} topic `{old}` before its prefix changed. Records, committed offsets and state do not \
                 move to the new name, and the old topic is not deleted.",
                own.name
            ));
        }
    }

    /// The risk of a new ACL, which may be meant for this environment alone, on a topic that another one has applied.
    fn shared_topic_risk(&self, right: &Right) -> Option<String> {
        let own =
            self.desired.environment.as_ref().filter(|own| own.has_own_access && right.resource == Resource::Topic)?;
        let start = if right.name == "*" { "" } else { right.name.as_str() };
        let is_exact = right.pattern == Pattern::Literal && !start.is_empty();
        let is_covered = |name: &str| if is_exact { name == start } else { name.starts_with(start) };
        let records = self.records.range(Claimed::Topic(start.to_owned())..).map(|(claimed, _)| claimed);
        let topics = records.take_while(|claimed| matches!(claimed, Claimed::Topic(name) if is_covered(name)));
        let mut environments = topics.filter_map(|topic| self.own_record(topic)).flat_map(|claim| &claim.environments);
        let other = environments.find(|name| own.has_other(name))?;
        Some(format!(
            "Environment `{other}` has the same topic on this cluster, so the ACL applies there too. To separate `{}`, give it \
             a `prefix` of its own.",
            own.name
        ))
    }

    /// Rewords deletions where the manifest may still declare the resource, for other environments.
    pub(super) fn explain_absence(&self, findings: &mut Findings) {
        let Some(own) = self.desired.environment.as_ref().filter(|own| own.is_partial) else { return };
        for step in findings.steps.iter_mut().filter(|step| step.reason == REMOVED) {
            step.reason = format!("the manifest does not declare it for environment `{}`", own.name);
        }
        for notice in &mut findings.notices {
            if let Notice::LeftManifest { things } = notice {
                let things = std::mem::take(things);
                *notice = Notice::NotInEnvironment { environment: own.name.clone(), things };
            }
        }
    }

    /// The help text for a change to a resource that another environment of this manifest owns.
    pub(super) fn help_for_shared(&self, claimed: &Claimed) -> Option<String> {
        let (own, claim) = (self.desired.environment.as_ref()?, self.records.get(claimed)?);
        let (_, name) = own.others.iter().find(|(owner, name)| {
            *owner == claim.manifest && (claim.environments.is_empty() || claim.environments.contains(name))
        })?;
        Some(format!(
            "it has no prefix, and environment `{name}` owns it: give it the same values in both environments, and apply \
             `{name}` first"
        ))
    }

    /// The topics that this environment may have applied with another prefix, by their declared names.
    fn under_other_prefixes(&self) -> BTreeMap<&str, (&str, &Claim)> {
        let topics = self.records.iter().filter_map(|(claimed, claim)| {
            let (Claimed::Topic(name), own) = (claimed, self.desired.environment.as_ref()?) else { return None };
            let prefix = claim.manifest.strip_suffix(&own.topology).filter(|prefix| *prefix != own.prefix)?;
            // Earlier releases have recorded no environment, and had no prefixes.
            let is_own = claim.environments.contains(&own.name) || (claim.environments.is_empty() && prefix.is_empty());
            self.other_owner(claimed).filter(|_| is_own)?;
            Some((name.strip_prefix(prefix)?, (name.as_str(), claim)))
        });
        topics.collect_map()
    }

    /// Adds this environment to an ownership record. Environments that no longer share its prefix are removed; the plan
    /// has warned about them.
    pub(crate) fn with_environment(&self, claimed: &Claimed, claim: Claim) -> Claim {
        let Some(own) = &self.desired.environment else { return claim };
        if claim.manifest != self.claimant.manifest {
            // The new owner of a resource that is handed over has environments of its own.
            let is_handed_over = self.own_record(claimed).is_some();
            return if is_handed_over { Claim { environments: BTreeSet::new(), ..claim } } else { claim };
        }
        let recorded =
            self.own_record(claimed).into_iter().flat_map(|claim| claim.environments.intersection(&own.peers));
        Claim { environments: recorded.chain([&own.name]).cloned().collect(), ..claim }
    }

    /// Adds this environment and its protection to the ownership records of declared resources that need no step.
    pub(super) fn record_environment(&self, findings: &mut Findings) {
        let Some(own) = self.desired.environment.as_ref().filter(|_| self.can_apply(findings)) else { return };
        let changed: BTreeSet<Claimed> = findings.steps.iter().map(|step| step.change.resource()).collect();
        let repairs = std::mem::take(&mut findings.repairs).into_iter();
        let mut repairs: BTreeMap<Claimed, Option<Claim>> = repairs.map(|it| (it.claimed, it.after)).collect_map();
        for (claimed, stored) in self.records {
            let is_tracked = own.may_share || !stored.environments.is_empty();
            if (is_tracked || !stored.protected_by.is_empty())
                && self.own_record(claimed).is_some()
                && claimed.is_declared(self.desired)
                && !changed.contains(claimed)
            {
                let mut claim = repairs.get(claimed).and_then(Option::as_ref).unwrap_or(stored).clone();
                claim.environments.insert(own.name.clone());
                let claim = self.with_declared_protection(claimed, claim);
                if claim != *stored {
                    repairs.insert(claimed.clone(), Some(claim));
                }
            }
        }
        findings.repairs = repairs.into_iter().map(|(claimed, after)| ClaimRepair { claimed, after }).collect();
    }
}
