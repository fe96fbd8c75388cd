//! Assesses the risks of steps, whichever command planned them.
//!
//! A risk follows from a change and the state of the cluster, never from the command. [`Assessor`] therefore serves twice:
//! when a plan is made, and on fresh observations immediately before a step runs. `stakes` compares the two results.
//! ACLs are assessed as a whole and not step by step; see `lockout`.
//!
//! * `settings`: changed topic settings.
//! * `replicas`: reassignments and their cancellation.
//! * `topics`: renames and deletions.

use std::collections::BTreeMap;

use topology::ir::Mode;

use super::stakes::{Scope, Stake};
use super::{Change, ReplicaChange, SetMode, SetUser, Step};
use crate::claims::TopicUse;
use crate::observed::Observed;

mod settings;
mod replicas;
mod topics;

pub(super) use replicas::UNTHROTTLED;
pub(super) use settings::destructive_resets;
pub(super) use topics::{TOPIC_DELETED, shorter_retention};

use settings::ConfigTransition;

/// Something that can go wrong because of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Risk {
    pub(super) kind: RiskKind,
    /// The sentences that the plan shows; empty if another risk of the step covers this one.
    pub(super) text: String,
}

/// The kind of damage. A `cause` identifies the risk, so it contains no figure that changes with traffic.
///
/// Saved plans store causes and `apply` compares them as strings, so a released cause must never be reworded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum RiskKind {
    /// Records or committed offsets can be deleted.
    DataLoss { cause: String, scope: Scope },
    /// The cluster can refuse a client that it serves now.
    Lockout { cause: String },
    /// Anything else. It is shown, and never stops a step.
    Disruption,
}

/// Assesses the risks of changes against the state of a cluster and the topic configs that the plan leads to.
pub(crate) struct Assessor<'a> {
    observed: &'a Observed,
    uses: &'a BTreeMap<String, TopicUse>,
    /// The step that creates each topic or changes its settings.
    configured: BTreeMap<&'a str, &'a Change>,
}

/// Adds its risks to each step, and returns the [`Stake`] of each step that has one.
pub(super) fn assess(steps: &mut [Step], observed: &Observed, uses: &BTreeMap<String, TopicUse>) -> Vec<Stake> {
    let assessor = Assessor::new(steps, observed, uses);
    let assessed: Vec<_> = steps.iter().map(|step| (assessor.risks(&step.change), assessor.stake(step))).collect();
    let mut stakes = Vec::new();
    for (step, (risks, stake)) in steps.iter_mut().zip(assessed) {
        for Risk { text, .. } in risks {
            if !text.is_empty() && !step.risks.contains(&text) {
                step.risks.push(text);
            }
        }
        stakes.extend(stake);
    }
    stakes
}

impl Risk {
    fn data_loss(cause: String, scope: Scope, text: impl Into<String>) -> Self {
        Self { kind: RiskKind::DataLoss { cause, scope }, text: text.into() }
    }

    fn lockout(cause: String, text: impl Into<String>) -> Self {
        Self { kind: RiskKind::Lockout { cause }, text: text.into() }
    }

    fn disruption(text: impl Into<String>) -> Self {
        Self { kind: RiskKind::Disruption, text: text.into() }
    }
}

impl<'a> Assessor<'a> {
    /// `steps` are all steps of the plan, done or not.
    pub(crate) fn new(steps: &'a [Step], observed: &'a Observed, uses: &'a BTreeMap<String, TopicUse>) -> Self {
        let configured = steps.iter().filter_map(|step| match &step.change {
            Change::CreateTopic(change) => Some((change.topic.as_str(), &step.change)),
            Change::AlterConfig(change) => Some((change.topic.as_str(), &step.change)),
            _ => None,
        });
        Self { observed, uses, configured: configured.collect() }
    }

    /// The data loss and lockout that a step can cause; `None` if it can cause neither.
    pub(crate) fn stake(&self, step: &Step) -> Option<Stake> {
        let mut stake = Stake::of(&step.id, self.risks(&step.change))?;
        if let Change::DeleteTopic(change) = &step.change {
            stake.renamed_to = self.rename_of(&change.topic).map(|(new, _)| new.clone());
        }
        Some(stake)
    }

    /// A new kind of change does not compile before it is listed here.
    fn risks(&self, change: &Change) -> Vec<Risk> {
        match change {
            Change::AddPartitions(_) => vec![
                Risk::disruption("New records of a key may go to a different partition than its old ones."),
                Risk::disruption(
                    "Per-key ordering breaks at that point, and the partitioned state of services no longer matches \
                     the keys.",
                ),
            ],
            Change::AlterConfig(change) => {
                let topic = self.observed.topics.get(change.topic.as_str());
                topic.map(|topic| ConfigTransition { topic, changed: &change.config }.risks()).unwrap_or_default()
            }
            Change::Replicas(ReplicaChange::Reassign(change)) => self.reassignment(change),
            Change::Replicas(ReplicaChange::Cancel(change)) => self.cancellation(change),
            Change::CopyRecords(change) => self.copy(change),
            Change::DeleteTopic(change) => self.deletion(&change.topic),
            Change::SetUser(change) => self.user(change).into_iter().collect(),
            Change::SetMode(SetMode { after: Mode::Import, .. }) => {
                vec![Risk::disruption("Versions of a subject in mode IMPORT are not checked against each other.")]
            }
            Change::CreateTopic(_)
            | Change::Replicas(ReplicaChange::LiftThrottle(_) | ReplicaChange::ElectLeaders(_))
            | Change::SetCompatibility(_)
            | Change::ConfigureSubject(_)
            | Change::SetMode(_)
            | Change::RegisterSchema(_)
            | Change::GrantRight(_)
            | Change::RevokeRight(_)
            | Change::SetQuota(_)
            | Change::ProtectTopic(_)
            | Change::HandOver(_)
            | Change::DeleteSubject(_)
            | Change::DeleteVersion(_) => Vec::new(),
        }
    }

    fn user(&self, change: &SetUser) -> Option<Risk> {
        let name = &change.user;
        self.observed.clients.users.available()?.get(name)?;
        if change.destroys() {
            let text = format!("Clients can no longer authenticate as `{name}`.");
            return Some(Risk::lockout(format!("user `{name}` is deleted"), text));
        }
        let text = format!("Clients that authenticate as `{name}` with its current password are rejected.");
        change.adds().then(|| Risk::lockout(format!("user `{name}` exists, and its password would be replaced"), text))
    }

    /// The overrides of a topic once the plan is applied.
    fn config_after(&self, topic: &str) -> BTreeMap<String, String> {
        let (seen, planned) = (self.observed.topics.get(topic), self.configured.get(topic));
        let mut config = match (seen, planned) {
            (None, Some(Change::CreateTopic(change))) => change.config.clone(),
            (seen, _) => seen.map(|seen| seen.config.clone()).unwrap_or_default(),
        };
        if let Some(Change::AlterConfig(change)) = planned {
            config.retain(|key, _| !change.config.contains_key(key));
            config.extend(change.config.iter().filter_map(|(key, value)| Some((key.clone(), value.after.clone()?))));
        }
        config
    }
}
