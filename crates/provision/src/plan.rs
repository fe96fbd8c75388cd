//! Compares the desired state with the current state, and computes the steps between them.
//!
//! [`plan`] is a pure function of two values. All decisions are made here, so that `apply` has no choices left and runs
//! exactly the reviewed plan. The rules:
//!
//! * **The manifest is authoritative for the topics and subjects that it declares, and ignores all others.** An
//!   undeclared override on a declared topic is reset to the broker's default, and an undeclared compatibility level to
//!   the registry's. Configs that other tools own are left alone: see [`KEPT_CONFIG`].
//! * **Nothing is deleted implicitly.** The [claims](crate::claims) identify resources that this manifest owns and no
//!   longer declares. They are listed in a [`Notice`], as are unneeded ACLs of the manifest's principals. They are
//!   deleted only [on request](crate::Desired::deleting).
//! * **Resources of another manifest are left alone**: changing one is a problem.
//! * **An impossible change is a [`Problem`]**, such as fewer partitions, or more replicas than brokers. The rest of
//!   the plan is shown, but does not run while there are problems.
//! * **An incompatible schema is a problem**: a changed schema must pass both the built-in check and the registry's, so
//!   that nothing is written unless everything can be.
//! * **Order**: topics, partitions, configs; then for each subject, modes that allow writes, looser compatibility
//!   levels, other settings, schemas, stricter levels, and modes that forbid writes. A schema follows its references.
//!   ACLs are created after topics, and deleted last.
//!
//! In reading order:
//! * `change`: one type for each kind of change.
//! * `findings`: steps, problems and notices; `differences`: schema diffs.
//! * `topics`, `partitions`, `configs`: compares topics.
//! * `risks`: the risks of a step; `stakes`: whether they have grown since the review.
//! * `renames`: copies for renamed topics.
//! * `replicas`: replication factors; `placement`: replica assignment; `leaders`, `reassign`, `cancel`: manual
//!   operations.
//! * `subjects`, `schemas`, `settings`: compares subjects; `partitioning`: the effect of a new schema id on keys.
//! * `access`: ACLs; `users`: SCRAM users; `quotas`: client quotas.
//! * `lockout`: the risks of ACL changes; `visibility`: resources that could not be read.
//! * `claims`: removed resources, and those of other manifests; `handover`: adopting and releasing resources.
//! * `external`: verifies the topics of other teams; `teams`: who depends on which topic.
//! * `sharing`: resources that several manifests declare; `origin`: manifests that share a name.
//! * `environments`: environments that share a cluster; `protection`: who protects a topic.
//! * `repairs`: repairs ownership records after an interrupted run.
//! * `progress`: services that would lose their committed offsets; `interrupted`: unfinished runs.
//! * `reversal`: the inverse of each kind of change; `undo`: the steps that revert a run.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::claims::{Claimed, Claims, Deletion};
use crate::desired::Desired;
use crate::error::Error;
use crate::observed::Observed;
use crate::runs::RunId;
use crate::target::Target;

mod change;
mod findings;
mod differences;
mod topics;
mod partitions;
mod replicas;
mod placement;
mod leaders;
mod reassign;
mod cancel;
mod configs;
mod risks;
mod stakes;
mod renames;
mod subjects;
mod schemas;
mod settings;
mod partitioning;
mod access;
mod lockout;
mod visibility;
mod users;
mod quotas;
mod claims;
mod external;
mod teams;
mod sharing;
mod origin;
mod environments;
mod protection;
mod repairs;
mod handover;
mod progress;
mod interrupted;
mod reversal;
mod undo;

#[cfg(test)]
mod tests;

pub use cancel::{CancelReassignment, cancel};
pub use change::{
    AddPartitions, AlterConfig, Change, CompatibilityOrder, ConfigureSubject, Contract, CopyRecords, CreateTopic,
    DeleteSubject, DeleteTopic, DeleteVersion, HandOver, LimitChange, Override, PlannedReference, ProtectTopic,
    RegisterSchema, SetCompatibility, SetMode, SetQuota, SetUser,
};
pub use claims::PlannedClaim;
pub use configs::KEPT_CONFIG;
pub(crate) use configs::overrides;
pub use differences::Difference;
pub(crate) use differences::title;
pub use external::check_external_schemas;
pub use findings::{Notice, Problem, Step};
pub use handover::{Adoption, adopt, release, release_external};
pub use leaders::{ElectLeaders, ElectedLeader, elect};
pub(crate) use lockout::{AclIndex, AclTransition};
pub use origin::Origin;
pub use reassign::reassign;
#[doc(hidden)]
pub use repairs::ClaimRepair as MendedClaim;
pub use repairs::ClaimRepair;
pub use replicas::{LiftThrottle, Reassign, ReassignedPartition, ReplicaChange};
pub(crate) use replicas::{MIN_ISR, listed_brokers};
pub(crate) use risks::Assessor;
pub(crate) use stakes::{Measurement, Scope};
pub use stakes::{Stake, Unreviewed};
pub(crate) use teams::EXTERNAL;
pub use teams::ExternalUses;
pub use topics::is_internal;
pub use undo::undo;

use findings::Findings;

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
    #[serde(default, deserialize_with = "crate::connection::stored_url")]
    pub registry: Option<String>,
    /// The [`Desired::digest`] of the declarations.
    pub desired_sha256: String,
    /// The steps, in execution order.
    pub steps: Vec<Step>,
    /// The changes that cannot be made. `apply` refuses to run while there are any.
    pub problems: Vec<Problem>,
    /// Information that needs no step.
    pub notices: Vec<Notice>,
    /// The number of declared topics and subjects that are unchanged.
    pub unchanged: usize,
    /// The number of needed ACLs that already exist.
    #[serde(default, skip_serializing_if = "is_none")]
    pub unchanged_rights: usize,
    /// How many users and quotas are as declared.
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
    topics::compare(desired, observed, &mut findings);
    renames::compare(desired, observed, &mut findings);
    subjects::compare(desired, observed, &mut findings);
    external::compare(desired, observed, &mut findings);
    partitioning::compare(desired, observed, &mut findings);
    access::compare(desired, observed, &claims.log, &mut findings);
    users::compare(desired, observed, claims, &mut findings);
    quotas::compare(desired, observed, &mut findings);
    progress::compare(desired, observed, &mut findings);
    let planned = claims::compare(desired, observed, claims, &mut findings);
    findings.into_plan(desired, observed, claims, planned)
}

impl Plan {
    /// Whether the plan has no steps and no problems.
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty() && self.problems.is_empty()
    }

    /// Whether applying the plan would run a step, write an ownership record, or close an unfinished run.
    pub(crate) fn has_work(&self) -> bool {
        let is_open = |notice: &Notice| matches!(notice, Notice::RunInterrupted { .. } | Notice::RunUnderWay { .. });
        !self.steps.is_empty()
            || !self.mended.is_empty()
            || !self.external_uses.is_empty()
            || self.notices.iter().any(is_open)
    }

    /// Whether the plan has problems, so that `apply` refuses it.
    pub fn is_blocked(&self) -> bool {
        !self.problems.is_empty()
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
        let deletes = self.steps.iter().any(|step| step.change.destroys() || is_handed_on(step));
        (self.destroys || deletes).then_some(Deletion { accepted, everything: self.destroys })
    }

    /// The plan as JSON, for `--format json` and for saving.
    ///
    /// # Panics
    ///
    /// Never: a plan always has a JSON form.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a plan has a JSON form")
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
