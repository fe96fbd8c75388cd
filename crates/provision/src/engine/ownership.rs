//! Applies the ownership rules to the findings of a diff, and plans the changes to ownership records.
//!
//! A manifest deletes only resources that it owns, and changes none that another manifest owns. Each child module adds
//! its rules as methods of [`Ownership`]. Only `store` sends requests.

mod conflicts;
mod removal;
mod withdrawal;
mod manual_changes;
mod purge;
mod records;
pub(crate) mod handover;
mod sharing;
mod teams;
mod affected;
mod baselines;
pub(super) mod lineage;
mod environments;
mod protection;
mod repairs;
mod store;
pub(crate) mod wanted_flows;

use std::collections::BTreeSet;

use topology::internal::access::Acl;
use topology::internal::ir::OnProblem;

use self::lineage::Lineage;
use crate::model::packing::SharedMap;
use crate::model::problem::Problem;
use crate::resource::Claimed;
use crate::resource::acl::model::ObservedAccess;
use crate::resource::notice::Notice;
use crate::resource::ownership::{Claim, ClaimLog, Claimant, Claims, PlannedClaim};
use crate::resource::state::{Desired, Observed};
use crate::resource::step::Findings;
use crate::resource::subject::deletion::keep_referenced;

const DESTROYED: &str = "this manifest owns it";

/// The inputs of the ownership rules: the manifest, the cluster, and the cluster's ownership records.
pub(super) struct Ownership<'a> {
    pub(crate) desired: &'a Desired,
    pub(crate) observed: &'a Observed,
    pub(crate) claims: &'a Claims,
    pub(crate) claimant: &'a Claimant,
    pub(crate) records: &'a SharedMap<Claimed, Claim>,
    pub(super) lineage: Lineage,
}

/// Applies the ownership rules to the findings of the diff, and returns the ownership changes of the steps.
pub(crate) fn compare(
    desired: &Desired,
    observed: &Observed,
    claims: &Claims,
    findings: &mut Findings,
) -> Vec<PlannedClaim> {
    let deletion = desired.claimant.as_ref().and_then(|claimant| claimant.deletion.as_ref());
    let destroys = deletion.is_some_and(|deletion| deletion.everything);
    match &claims.log {
        ClaimLog::Later => findings.problems.push(records_unavailable(&claims.log)),
        ClaimLog::Withheld(_) if destroys => findings.problems.push(records_unavailable(&claims.log)),
        ClaimLog::Withheld(why) => findings.notices.push(Notice::ClaimsNotKnown { why: why.clone() }),
        _ => {}
    }
    let Some(view) = Ownership::of(desired, observed, claims) else { return Vec::new() };
    view.respect_other_owners(findings);
    view.protect(findings);
    view.mark_manual_changes(findings);
    view.handle_removed(findings);
    view.delete_newer_versions(findings);
    view.explain_absence(findings);
    if destroys {
        findings.steps.iter_mut().for_each(|step| DESTROYED.clone_into(&mut step.reason));
    }
    view.transfer_shared(findings);
    view.report_shared_acls(findings);
    view.purge(findings);
    view.release_external(findings);
    findings.retain_selected(desired);
    keep_referenced(observed, findings);
    view.warn_of_name_conflict(findings);
    view.warn_of_environments(findings);
    view.warn_of_unowned(findings);
    view.warn_of_foreign_schemas(findings);
    view.keep_declared_subjects(findings);
    view.name_dependents(findings);
    view.name_subject_users(findings);
    view.check_readers(findings);
    findings.external_uses = view.external_uses();
    view.report_unowned(findings);
    findings.repairs = view.repairs(findings);
    view.record_environment(findings);
    view.adopt_declared_access(findings);
    view.planned(&findings.steps)
}

/// Applies the rules that hold for the final steps of every plan, including those of `undo` and `adopt`.
pub(crate) fn finish(desired: &Desired, observed: &Observed, claims: &Claims, findings: &mut Findings) {
    let Some((claimant, records)) = desired.claimant.as_ref().zip(claims.log.available()) else { return };
    // These rules do not need the lineage, which takes a pass over all records.
    let view = Ownership { desired, observed, claims, claimant, records, lineage: Lineage::default() };
    view.name_topic_owners(findings);
    findings.external_uses.baselines = view.baselines(&findings.steps);
    findings.external_uses.baselines.history = view.history(findings);
}

impl<'a> Ownership<'a> {
    /// `None` if ownership is not tracked, or the ownership records could not be read.
    pub(crate) fn of(desired: &'a Desired, observed: &'a Observed, claims: &'a Claims) -> Option<Self> {
        let ClaimLog::Told(claimed) = &claims.log else { return None };
        let claimant = desired.claimant.as_ref()?;
        Some(Self {
            desired,
            observed,
            claims,
            claimant,
            records: claimed,
            lineage: Lineage::of(desired, claimant, claimed),
        })
    }
}

impl Ownership<'_> {
    /// The owner of a resource, if that is another manifest.
    pub(super) fn other_owner(&self, claimed: &Claimed) -> Option<&str> {
        self.owner(claimed).filter(|manifest| *manifest != self.claimant.manifest)
    }

    /// The manifest that owns a resource. A topic that was deleted or recreated has no owner.
    pub(super) fn owner(&self, claimed: &Claimed) -> Option<&str> {
        let claim = self.records.get(claimed)?;
        claimed.is_recorded_in(claim, self.observed).then_some(claim.manifest.as_str())
    }

    /// The ownership record of a resource, if this manifest owns it.
    fn own_record(&self, claimed: &Claimed) -> Option<&Claim> {
        self.records.get(claimed).filter(|_| self.owner(claimed) == Some(&self.claimant.manifest))
    }

    /// The resources that this manifest does not declare, and that belong to a different manifest with the same name.
    fn owned_under_same_name(&self) -> impl Iterator<Item = &Claimed> {
        let removed = self.claims.log.removed(self.desired).map(|(claimed, _)| claimed);
        removed.filter(|claimed| self.own_record(claimed).is_some_and(|claim| self.lineage.is_foreign(claim)))
    }

    /// Whether any part of a plan with these findings can be applied.
    fn can_apply(&self, findings: &Findings) -> bool {
        findings.problems.is_empty() || self.desired.defaults.on_problem == OnProblem::Continue
    }

    /// The ACLs of the cluster, if they could be read.
    fn existing_acls(&self) -> BTreeSet<&Acl> {
        let acls = if let Some(ObservedAccess::Told(seen)) = &self.observed.access { seen.as_slice() } else { &[] };
        acls.iter().collect()
    }
}

pub(super) fn records_unavailable(log: &ClaimLog) -> Problem {
    let why = log.why_unknown().unwrap_or("they were not requested");
    Problem {
        about: "claims".into(),
        what: format!("cannot read the ownership records of this cluster: {why}"),
        why: "Without them, this command could take a resource from another manifest.".into(),
        help: "grant this principal Read on topic `__topology_claims`, or upgrade topology".into(),
        details: Vec::new(),
    }
}
