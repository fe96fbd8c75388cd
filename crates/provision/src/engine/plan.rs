//! Compares the desired state with the current state, and computes the steps between them.
//!
//! [`plan`] is a pure function of two values. All decisions are made here and in the `diff` of each kind of resource,
//! so that `apply` has no choices left and runs exactly the reviewed plan. The public module [`plan`](mod@crate::plan)
//! states the rules.

mod visibility;
pub(crate) mod stakes;
pub(crate) mod replicas;
pub(crate) mod measure;
pub(crate) mod validate;
pub(crate) mod left_out;
mod risk_codes;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use self::stakes::Stake;
use super::{order, ownership};
use crate::client::target::Target;
use crate::model::error::Error;
use crate::model::problem::Problem;
use crate::model::run::RunId;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::external::ExternalUses;
use crate::resource::ownership::{ClaimRepair, Claims, Deletion, PlannedClaim};
use crate::resource::run::{Run, RunState};
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{EXTERNAL, Findings, Step};
use crate::resource::{Claimed, acl};

/// The version of a plan's JSON format. It is incremented when an older reader would misinterpret the format.
pub const FORMAT_VERSION: u32 = 1;

/// The steps from the current state to the desired state.
///
/// Its JSON format is stable: within one [`FORMAT_VERSION`], fields are added but never renamed or removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// [`FORMAT_VERSION`].
    pub format_version: u32,
    /// The cluster that was observed. `apply` refuses to run on another.
    pub cluster_id: String,
    /// The base URL of the registry that was observed. `apply` refuses to run on another.
    #[serde(default, deserialize_with = "crate::client::connection::stored_url")]
    pub registry: Option<String>,
    /// The [`Desired::digest`] of the declarations.
    pub desired_sha256: String,
    /// The steps, in execution order.
    pub steps: Vec<Step>,
    /// The changes that cannot be made; see [`Plan::is_blocked`].
    pub problems: Vec<Problem>,
    /// Information that needs no step.
    pub notices: Vec<Notice>,
    /// The number of declared topics and subjects that are unchanged.
    pub unchanged: usize,
    /// The number of needed ACLs that already exist.
    #[serde(default, skip_serializing_if = "is_none")]
    pub unchanged_rights: usize,
    /// The number of declared users and quotas that are unchanged.
    #[serde(default, skip_serializing_if = "is_none")]
    pub unchanged_clients: usize,
    /// The ownership changes that accompany the steps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub claims: Vec<PlannedClaim>,
    /// Repairs of the ownership records of resources that no step changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mended: Vec<ClaimRepair>,
    /// The changes to the records of which manifest declares which topic as external.
    #[serde(default, skip_serializing_if = "ExternalUses::is_empty")]
    pub external_uses: ExternalUses,
    /// Whether the plan deletes all resources that the manifest owns.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub destroys: bool,
    /// The run that this plan undoes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<RunId>,
    /// The last run that changed the cluster. If another run follows it, the plan may be out of date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_run: Option<RunId>,
    /// The data that each step can delete and the clients that it can lock out. Absent in the plans of releases that
    /// did not record this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stakes: Option<Vec<Stake>>,
    /// How the cluster was selected, if the caller has set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_none(count: &usize) -> bool {
    *count == 0
}

/// Computes the steps from `observed` to `desired`, without ownership records.
pub fn plan(desired: &Desired, observed: &Observed) -> Plan {
    plan_with_claims(desired, observed, &Claims::default())
}

/// Computes the steps from `observed` to `desired`, taking ownership into account.
pub fn plan_with_claims(desired: &Desired, observed: &Observed, claims: &Claims) -> Plan {
    let mut findings = Findings::default();
    order::diff(desired, observed, claims, &mut findings);
    findings.retain_selected(desired);
    let planned = ownership::compare(desired, observed, claims, &mut findings);
    findings.into_plan(desired, observed, claims, planned)
}

impl Plan {
    /// Whether the plan has no steps and no problems.
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty() && self.problems.is_empty()
    }

    /// Whether applying the plan would run a step, write an ownership record, or close an unfinished run.
    pub(super) fn has_work(&self) -> bool {
        let is_open = |notice: &Notice| matches!(notice, Notice::RunInterrupted { .. } | Notice::RunUnderWay { .. });
        !self.steps.is_empty()
            || !self.mended.is_empty()
            || !self.external_uses.is_empty()
            || self.notices.iter().any(is_open)
    }

    /// Whether the plan is limited to some resources.
    pub fn is_partial(&self) -> bool {
        self.notices.iter().any(|notice| matches!(notice, Notice::Partial { .. }))
    }

    /// Whether the plan has problems, so that `apply` refuses it. A plan that has [left out](Notice::LeftOut) the steps
    /// that depend on its problems is not blocked.
    pub fn is_blocked(&self) -> bool {
        !self.problems.is_empty() && left_out::left_out_steps(self).is_none()
    }

    /// The resources that the steps create, change or delete, apart from changes to their ownership records.
    pub fn changed_resources(&self) -> BTreeSet<Claimed> {
        self.steps.iter().filter(|step| !step.change.is_ownership_only()).map(|step| step.change.resource()).collect()
    }

    /// Counts the additions, changes and deletions.
    pub fn counts(&self) -> Counts {
        let count = |is_one: fn(&Change) -> bool| self.steps.iter().filter(|step| is_one(&step.change)).count();
        let (add, destroy) = (count(Change::adds), count(Change::destroys));
        Counts { add, change: self.steps.len() - add - destroy, destroy }
    }

    /// The deletions that were permitted when the plan was created; `None` if it deletes nothing.
    pub fn deletion(&self) -> Option<Deletion> {
        let accepted = |step: &Step| match &step.change {
            Change::DeleteTopic(change) if change.accepted => Some(change.topic.clone()),
            _ => None,
        };
        let accepted = self.steps.iter().filter_map(accepted).collect();
        // A resource that another manifest declares is handed over to that manifest instead of being deleted.
        let is_handed_on = |step: &Step| matches!(step.change, Change::HandOver(_)) && step.reason != EXTERNAL;
        let deletes = self.steps.iter().any(|step| (step.change.destroys() || is_handed_on(step)) && !step.withdraws());
        (self.destroys || deletes).then_some(Deletion { accepted, everything: self.destroys })
    }

    /// The plan as JSON, for `--format json` and for saving.
    ///
    /// # Panics
    ///
    /// Never: a plan always has a JSON form.
    pub fn to_json(&self) -> String {
        #[derive(Serialize)]
        struct Document<'a> {
            #[serde(flatten)]
            plan: &'a Plan,
            #[serde(skip_serializing_if = "BTreeMap::is_empty")]
            risk_codes: BTreeMap<&'a str, Vec<&'static str>>,
        }
        let document = Document { plan: self, risk_codes: risk_codes::of(self) };
        serde_json::to_string_pretty(&document).expect("a plan has a JSON form")
    }

    /// Parses the output of [`Plan::to_json`].
    pub fn from_json(text: &str) -> Result<Self, Error> {
        #[derive(Deserialize)]
        struct Head {
            format_version: u32,
        }
        let damaged = |error: serde_json::Error| Error::SavedPlan { detail: error.to_string() };
        let head: Head = serde_json::from_str(text).map_err(damaged)?;
        if head.format_version != FORMAT_VERSION {
            let detail =
                format!("it has format {} and this version reads format {FORMAT_VERSION}", head.format_version);
            return Err(Error::SavedPlan { detail });
        }
        serde_json::from_str(text).map_err(damaged)
    }
}

/// The number of steps of a plan, by effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Counts {
    /// The steps that create a resource, including the first schema of a subject.
    pub add: usize,
    /// All other steps.
    pub change: usize,
    /// The steps that delete a resource.
    pub destroy: usize,
}

impl Findings {
    /// Adds the risks, orders the steps, and builds the plan.
    pub(super) fn into_plan(
        mut self,
        desired: &Desired,
        observed: &Observed,
        claims: &Claims,
        mut planned: Vec<PlannedClaim>,
    ) -> Plan {
        visibility::report(desired, observed, claims, &mut self);
        self.retain_selected(desired);
        let dropped = acl::risk::assess(desired, observed, &mut self);
        planned.retain(|claim| !dropped.contains(&claim.step));
        self.steps.sort_by_key(|step| step.change.phase());
        ownership::finish(desired, observed, claims, &mut self);
        let stakes = stakes::assess(&mut self.steps, observed, &claims.uses);
        self.notices.extend(unfinished_run_notices(&claims.unfinished));
        let registry = observed.registry.as_ref().map(|registry| registry.url.clone());
        let deletion = desired.claimant.as_ref().and_then(|claimant| claimant.deletion.as_ref());
        Plan {
            format_version: FORMAT_VERSION,
            cluster_id: observed.cluster_id.clone(),
            registry: registry.or_else(|| claims.registry.clone()),
            desired_sha256: desired.digest(),
            steps: self.steps,
            problems: self.problems,
            notices: self.notices,
            unchanged: self.unchanged,
            unchanged_rights: self.unchanged_acls,
            unchanged_clients: self.unchanged_clients,
            claims: planned,
            mended: self.repairs,
            external_uses: self.external_uses,
            destroys: deletion.is_some_and(|deletion| deletion.everything),
            undoes: None,
            after_run: claims.last_run.clone(),
            stakes: Some(stakes),
            target: None,
        }
    }
}

fn unfinished_run_notices(unfinished: &[Run]) -> impl Iterator<Item = Notice> {
    unfinished.iter().map(|run| {
        let (id, errand) = (run.id.clone(), run.errand.clone());
        match run.state {
            RunState::UnderWay => Notice::RunUnderWay { run: id, errand },
            RunState::Interrupted | RunState::Ended => {
                Notice::RunInterrupted { run: id, errand, done: run.done(), steps: run.steps.len() }
            }
        }
    })
}
