//! Compares what is declared with what is there, and says which steps lead from one to the other.
//!
//! [`plan`] is pure: it sees two values. Everything that could be decided is decided here, so that `apply` has no
//! choices left and a reviewed plan is what runs. The rules:
//!
//! * **The manifest is the truth for the topics and subjects that it names, and silent about all others.** A dynamic
//!   override on a declared topic that the manifest does not name goes back to the broker's default; a compatibility
//!   level that it does not name goes back to the registry's. What other tools own is left alone: see [`KEPT_CONFIG`].
//! * **Nothing is deleted unasked.** What this manifest has made and does not declare any more is told by the
//!   [claims](crate::claims) of the cluster. It is listed as a [`Notice`], and so are rights that a principal of the manifest
//!   has and does not need. These go if that is [asked for](crate::Desired::deleting).
//! * **What another manifest has made is left to that one**: to change it is a problem.
//! * **What cannot be done is a [`Problem`]**: fewer partitions, more replicas than brokers. The rest of the plan is shown, but does not run while there are problems.
//! * **A contract that would break is a problem**: a changed schema must fit the registered versions by the engine's
//!   judgement and by the registry's, so that nothing is written before it is known that everything can be.
//! * **Order**: topics, partitions, configuration, then for each subject modes that open, levels that get looser, other
//!   settings, schemas, levels that get stricter, modes that close. A schema comes after those that it refers to. Rights are
//!   granted after topics are there, and revoked last.
//!
//! In reading order:
//! * `change`: what a step does, a type for each kind.
//! * `findings`: steps, problems and notices; `differences`: what changes in a schema.
//! * `topics`, `partitions`, `configs`: what is compared of a topic.
//! * `risks`: what can go wrong with a step; `stakes`: whether more is at stake than was reviewed.
//! * `renames`: what is copied from an earlier name.
//! * `replicas`: how many a topic has; `placement`: which brokers get them; `leaders`, `reassign`, `cancel`: what
//!   is asked for by hand.
//! * `subjects`, `schemas`, `settings`: what is compared of a subject; `partitioning`: what a new id does to keys.
//! * `access`: what principals may do; `users`: who can log in; `quotas`: how much clients may use.
//! * `lockout`: who gains or loses access by changed ACLs; `visibility`: what could not be read.
//! * `claims`: what left the manifest, and what others have made; `handover`: what it takes over, and gives up.
//! * `sharing`: what several manifests declare; `origin`: manifests that share a name.
//! * `mending`: what is remembered wrongly, after a run that was cut off.
//! * `progress`: services that would begin anew; `interrupted`: runs that have not come to their end.
//! * `reversal`: what undoes each kind of change; `undo`: the steps that undo a run.

use serde::{Deserialize, Serialize};

use crate::claims::{Claims, Deletion};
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
mod sharing;
mod origin;
mod mending;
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
pub use findings::{Notice, Problem, Step};
pub use handover::{Adoption, adopt, release};
pub use leaders::{ElectLeaders, ElectedLeader, elect};
pub(crate) use lockout::{AclIndex, AclTransition};
pub use mending::MendedClaim;
pub use origin::Origin;
pub use reassign::reassign;
pub use replicas::{LiftThrottle, Reassign, ReassignedPartition, ReplicaChange};
pub(crate) use replicas::{MIN_IN_SYNC, held_back};
pub(crate) use risks::Assessor;
pub(crate) use stakes::{Measurement, Scope};
pub use stakes::{Stake, Unreviewed};
pub use topics::is_internal;
pub use undo::undo;

use findings::Findings;

/// The version of a plan's JSON form. It grows when a reader of the old form would misunderstand the new one.
pub const FORMAT_VERSION: u32 = 1;

/// The steps from what is there to what is declared.
///
/// Its JSON form is stable: fields are added, never renamed or removed, within one [`FORMAT_VERSION`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// [`FORMAT_VERSION`].
    pub format_version: u32,
    /// The cluster that was observed. `apply` refuses to run on another.
    pub cluster_id: String,
    /// The base URL of the registry that was observed. `apply` refuses to run on another.
    pub registry: Option<String>,
    /// [`Desired::digest`] of what was declared.
    pub desired_sha256: String,
    /// What `apply` does, in this order.
    pub steps: Vec<Step>,
    /// What cannot be done. `apply` refuses to run while there are any.
    pub problems: Vec<Problem>,
    /// What one should know.
    pub notices: Vec<Notice>,
    /// How many declared topics and subjects need nothing.
    pub unchanged: usize,
    /// How many rights are as the manifest needs them.
    #[serde(default, skip_serializing_if = "is_none")]
    pub unchanged_rights: usize,
    /// How many users and quotas are as declared.
    #[serde(default, skip_serializing_if = "is_none")]
    pub unchanged_clients: usize,
    /// What the cluster is to remember of the steps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub claims: Vec<PlannedClaim>,
    /// What the cluster is to remember anew of things that no step changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mended: Vec<MendedClaim>,
    /// Whether everything goes that the manifest has made.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub destroys: bool,
    /// The run that it undoes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<RunId>,
    /// The run that has changed the cluster last. If another one follows, `apply_as` refuses the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_run: Option<RunId>,
    /// What the steps put at stake. Absent in the plans of releases that did not record it.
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

/// The steps from `observed` to `desired`, where nobody remembers who has made what.
pub fn plan(desired: &Desired, observed: &Observed) -> Plan {
    plan_with_claims(desired, observed, &Claims::default())
}

/// The steps from `observed` to `desired`, with what manifests have made.
pub fn plan_with_claims(desired: &Desired, observed: &Observed, claims: &Claims) -> Plan {
    let mut findings = Findings::default();
    topics::compare(desired, observed, &mut findings);
    renames::compare(desired, observed, &mut findings);
    subjects::compare(desired, observed, &mut findings);
    partitioning::compare(desired, observed, &mut findings);
    access::compare(desired, observed, &claims.log, &mut findings);
    users::compare(desired, observed, claims, &mut findings);
    quotas::compare(desired, observed, &mut findings);
    progress::compare(desired, observed, &mut findings);
    let planned = claims::compare(desired, observed, claims, &mut findings);
    findings.into_plan(desired, observed, claims, planned)
}

impl Plan {
    /// Whether there is nothing to do and nothing in the way.
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty() && self.problems.is_empty()
    }

    /// Whether there is something to do or to remember, or a run to come to its end.
    pub(crate) fn has_work(&self) -> bool {
        let is_open = |notice: &Notice| matches!(notice, Notice::RunInterrupted { .. } | Notice::RunUnderWay { .. });
        !self.steps.is_empty() || !self.mended.is_empty() || self.notices.iter().any(is_open)
    }

    /// Whether something declared cannot be done, so that `apply` refuses the plan.
    pub fn is_blocked(&self) -> bool {
        !self.problems.is_empty()
    }

    /// How many things are added, changed and taken away.
    pub fn counts(&self) -> Counts {
        let count = |is_one: fn(&Change) -> bool| self.steps.iter().filter(|step| is_one(&step.change)).count();
        let (add, destroy) = (count(Change::adds), count(Change::destroys));
        Counts { add, change: self.steps.len() - add - destroy, destroy }
    }

    /// What was allowed to go when this was planned; none where nothing goes.
    pub fn deletion(&self) -> Option<Deletion> {
        let accepted = |step: &Step| match &step.change {
            Change::DeleteTopic(change) if change.accepted => Some(change.topic.clone()),
            _ => None,
        };
        let accepted = self.steps.iter().filter_map(accepted).collect();
        // What another manifest declares is handed to it instead of being deleted.
        let deletes =
            self.steps.iter().any(|step| step.change.destroys() || matches!(step.change, Change::HandOver(_)));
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

    /// A plan that [`Plan::to_json`] wrote.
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

/// How much a plan does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Counts {
    /// Topics, users and quotas created, subjects that get their first schema, and rights granted.
    pub add: usize,
    /// Everything else.
    pub change: usize,
    /// Topics, subjects, users and quotas deleted, and rights revoked.
    pub destroy: usize,
}
