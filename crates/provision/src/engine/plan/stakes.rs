//! Records the data loss and lockout that each step can cause, and detects risks that have grown since the review.
//!
//! The risk sentences of a step are for its reviewer. A [`Stake`] is the same assessment as data, saved with the plan.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};

use super::Plan;
use crate::model::risk::{Measurement, Risk, RiskKind, Scope};
use crate::resource::change::Change;
use crate::resource::risk::Assessor;
use crate::resource::state::Observed;
use crate::resource::step::Step;
use crate::resource::topic::model::TopicUse;
use crate::resource::topic::risk::TOPIC_DELETED;

/// The number of records that retention or compaction affects grows with ordinary traffic and with time. A step is
/// stopped only if the number has grown by more than this factor.
const TOLERATED_GROWTH: u64 = 2;

/// The data that a step can delete and the clients that it can lock out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Stake {
    /// The [`id`](Step::id) of the step.
    pub step: String,
    /// Each reason why data can be deleted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub data_loss: BTreeSet<String>,
    /// Each reason why a client can be rejected.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub lockout: BTreeSet<String>,
    #[serde(default)]
    pub(crate) scope: Scope,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) measured: Option<Measurement>,
    /// The new name of a topic that is deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) renamed_to: Option<String>,
}

/// A step that risks more than its reviewer saw.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unreviewed {
    /// The [`id`](Step::id) of the step.
    pub step: String,
    /// The new risk.
    pub why: String,
}

/// The steps that delete records whose loss `saved` has not shown. Records that cannot be counted may exist.
pub fn unreviewed_losses(plan: &Plan, saved: Option<&Plan>) -> Vec<Unreviewed> {
    let shown = saved.into_iter().flat_map(|saved| saved.stakes.iter().flatten());
    let shown: BTreeMap<&str, &Stake> = shown.map(|stake| (stake.step.as_str(), stake)).collect_map();
    let count = |stake: &Stake| stake.measured.as_ref().map(|measured| measured.records);
    let unreviewed = |stake: &Stake| {
        let why = match (count(stake), shown.get(stake.step.as_str()).copied().map(count)) {
            (Some(0), _) | (None, Some(_)) => return None,
            (Some(now), Some(Some(before))) if now <= before.saturating_mul(TOLERATED_GROWTH) => return None,
            (Some(1), _) => "1 record".to_owned(),
            (Some(now), _) => format!("about {now} records"),
            (None, None) => "records that could not be counted".to_owned(),
        };
        Some(Unreviewed { step: stake.step.clone(), why })
    };
    let is_saved = |step: &Step| saved.is_some_and(|saved| saved.steps.iter().any(|other| other.id == step.id));
    let purges = plan.steps.iter().filter(|step| step.purges() && !is_saved(step));
    let purges = purges.map(|step| Unreviewed { step: step.id.clone(), why: "schemas that records need".to_owned() });
    let measured = plan.stakes.iter().flatten().filter(|stake| stake.scope != Scope::Unmeasured);
    measured.filter_map(unreviewed).chain(purges).collect()
}

/// Adds its risks to each step, and returns the [`Stake`] of each step that has one.
pub(super) fn assess(steps: &mut [Step], observed: &Observed, uses: &BTreeMap<String, TopicUse>) -> Vec<Stake> {
    let assessor = Assessor::new(steps, observed, uses);
    let assessed: Vec<_> = steps.iter().map(|step| (step.change.risks(&assessor), assessor.stake(step))).collect();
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

impl Assessor<'_> {
    /// The data loss and lockout that a step can cause; `None` if it can cause neither.
    pub(crate) fn stake(&self, step: &Step) -> Option<Stake> {
        let mut stake = Stake::of(&step.id, step.change.risks(self))?;
        if let Change::DeleteTopic(change) = &step.change {
            stake.renamed_to = self.rename_of(&change.topic).map(|(new, _)| new.clone());
        }
        Some(stake)
    }
}

impl Stake {
    pub(crate) fn of(step: &str, risks: Vec<Risk>) -> Option<Self> {
        let (mut data_loss, mut lockout, mut widest) = (BTreeSet::new(), BTreeSet::new(), Scope::Unmeasured);
        for risk in risks {
            match risk.kind {
                RiskKind::DataLoss { cause, scope } => {
                    data_loss.insert(cause);
                    widest = widest.max(scope);
                }
                RiskKind::Lockout { cause } => drop(lockout.insert(cause)),
                RiskKind::Disruption => {}
            }
        }
        let is_at_stake = !data_loss.is_empty() || !lockout.is_empty();
        let step = step.to_owned();
        is_at_stake.then_some(Self { step, data_loss, lockout, scope: widest, measured: None, renamed_to: None })
    }

    /// Describes the increase if far more records are beyond the new retention by now than at the review.
    pub(crate) fn ageing(&self, now: &Measurement) -> Option<String> {
        let (before, after) = (self.measured.as_ref()?.records, now.records);
        (after > before.saturating_mul(TOLERATED_GROWTH)).then(|| {
            format!("about {after} records are now beyond the new retention, and the reviewed plan counted {before}")
        })
    }

    /// Describes how a new measurement exceeds the reviewed one. Both take record ages at the time of the review.
    pub(crate) fn growth(&self, now: &Measurement) -> Option<String> {
        let reviewed = self.measured.as_ref()?;
        let (before, after) = (reviewed.records, now.records);
        match self.scope {
            Scope::Topic if reviewed.topic_id != now.topic_id => Some("the topic was recreated".to_owned()),
            Scope::Topic if now.written > reviewed.written => Some(format!(
                "records were produced to it after the plan ({} new offsets)",
                now.written - reviewed.written
            )),
            Scope::OlderThan(_) if after > before => Some(format!(
                "about {after} records are beyond the new retention, and the reviewed plan counted {before}"
            )),
            Scope::Any if after > before.saturating_mul(TOLERATED_GROWTH) => {
                Some(format!("the topic has about {after} records, and had {before} when it was reviewed"))
            }
            _ => None,
        }
    }
}

impl Plan {
    /// The steps that delete something or can lead to the deletion of records.
    pub fn destructive_steps(&self) -> impl Iterator<Item = &Step> {
        let loses_data = |step: &Step| self.stake(step).is_some_and(|stake| !stake.data_loss.is_empty());
        self.steps.iter().filter(move |step| step.change.destroys() || loses_data(step))
    }

    /// This plan with the stakes of a saved one, so that `apply` checks each step against what was reviewed.
    ///
    /// # Errors
    ///
    /// If a step already has a risk of data loss or lockout that `saved` does not have.
    pub fn limited_to(mut self, saved: &Self) -> Result<Self, Unreviewed> {
        for now in self.stakes.iter().flatten() {
            let find = |plan: &Self| plan.steps.iter().position(|step| step.id == now.step);
            let Some((fresh, reviewed)) = find(&self).zip(find(saved)) else { continue };
            let (fresh, reviewed) = (&self.steps[fresh], &saved.steps[reviewed]);
            let records = if let Change::DeleteTopic(change) = &fresh.change { change.records } else { 0 };
            if let Some(why) = saved.unreviewed(reviewed, now, records) {
                return Err(Unreviewed { step: now.step.clone(), why });
            }
        }
        if saved.stakes.is_some() {
            self.stakes.clone_from(&saved.stakes);
        }
        Ok(self)
    }

    pub(crate) fn stake(&self, step: &Step) -> Option<&Stake> {
        self.stakes.iter().flatten().find(|stake| stake.step == step.id)
    }

    /// Whether a step deletes the heartbeat topic of a source that this plan deletes. Heartbeats arrive until then, and
    /// are no loss.
    pub(crate) fn deletes_heartbeats(&self, step: &Step) -> bool {
        let Change::DeleteTopic(change) = &step.change else { return false };
        self.steps.iter().any(|other| {
            matches!(&other.change, Change::SetConnector(source) if source.abandoned_heartbeats().as_ref() == Some(&change.topic))
        })
    }

    /// Describes a risk in a new assessment of a step that this plan did not show. `records` is the current size of a
    /// topic to delete.
    pub(crate) fn unreviewed(&self, step: &Step, now: &Stake, records: u64) -> Option<String> {
        if let Change::DeleteTopic(change) = &step.change
            && records > change.records
            && !self.deletes_heartbeats(step)
        {
            let count = if records == 1 { "1 record".to_owned() } else { format!("about {records} records") };
            return Some(format!("it has {count}, and the plan counted {}", change.records));
        }
        let mut causes = now.data_loss.iter().chain(&now.lockout);
        if self.stakes.is_some() {
            let known = self.stake(step);
            let is_known =
                |cause| known.is_some_and(|known| known.data_loss.contains(cause) || known.lockout.contains(cause));
            return causes.find(|cause| !is_known(*cause)).cloned();
        }
        // Earlier releases saved risks only as differently worded sentences, and did not compare a rename's settings.
        match &step.change {
            Change::DeleteTopic(change) if change.accepted => None,
            Change::DeleteTopic(_) => causes.find(|cause| *cause != TOPIC_DELETED).cloned(),
            Change::CopyRecords(_) => causes.next().cloned(),
            _ => causes.next().filter(|_| step.risks.is_empty()).cloned(),
        }
    }
}
