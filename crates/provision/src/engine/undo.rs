//! Plans the steps that revert a run.
//!
//! Each kind of resource defines the inverse of its changes in `revert`, and this module adds the ownership rules. Only
//! resources that are unchanged since the run are reverted; the others are listed.

use std::collections::BTreeMap;

use super::ownership::lineage::Lineage;
use super::ownership::{Ownership, records_unavailable};
use super::plan::Plan;
use crate::model::config::Override;
use crate::resource::change::{Change, HandOver};
use crate::resource::notice::Notice;
use crate::resource::ownership::{Claim, Claimant, Claims, PlannedClaim};
use crate::resource::replica::model::{Reassign, ReplicaChange};
use crate::resource::revert::{RevertState, compared};
use crate::resource::run::{Owner, Run, RunStep};
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, Step};
use crate::resource::{Claimed, replica, subject};

/// Plans the steps that revert a run. Topics that the run created are deleted under the usual rules.
pub fn undo(run: &Run, desired: &Desired, observed: &Observed, claims: &Claims) -> Plan {
    let mut findings = Findings::default();
    let mut planned = Vec::new();
    match Ownership::of(desired, observed, claims) {
        Some(view) => {
            // Any run can be named, so accepting the loss of its topics does not prove that this manifest owns them.
            let claimant = Claimant { deletion: None, ..view.claimant.clone() };
            let view = Ownership { lineage: Lineage::of(desired, &claimant, view.records), ..view };
            Undo { run, view, findings: &mut findings, planned: &mut planned, not_reverted: Vec::new() }.plan();
        }
        None => findings.problems.push(records_unavailable(&claims.log)),
    }
    if let Some(view) = Ownership::of(desired, observed, claims) {
        view.warn_of_environments(&mut findings);
    }
    Plan { undoes: Some(run.id.clone()), ..findings.into_plan(desired, observed, claims, planned) }
}

struct Undo<'a> {
    run: &'a Run,
    view: Ownership<'a>,
    findings: &'a mut Findings,
    planned: &'a mut Vec<PlannedClaim>,
    not_reverted: Vec<String>,
}

impl Undo<'_> {
    fn plan(mut self) {
        let conflict = self.run.steps.iter().find_map(|step| self.view.name_conflict(&step.change.resource()));
        if let Some(conflict) = conflict {
            return self.findings.problems.push(conflict);
        }
        // The last change is reverted first.
        let steps = subject::revert::merge_creations(replica::revert::split_min_isr(&self.run.steps));
        for done in steps.iter().rev().filter(|step| step.may_have_changed()) {
            self.undo(done);
        }
        replica::revert::defer_min_isr(&mut self.findings.steps, self.view.observed);
        let kept = subject::deletion::keep_referenced(self.view.observed, self.findings);
        self.planned.retain(|claim| !kept.contains(&claim.step));
        self.view.warn_of_name_conflict(self.findings);
        self.view.keep_declared_subjects(self.findings);
        if !self.not_reverted.is_empty() {
            self.findings.notices.push(Notice::NotUndone { things: self.not_reverted });
        }
    }

    fn undo(&mut self, done: &RunStep) {
        let claimed = done.change.resource();
        let owner = match &done.owner {
            Some(Owner::Manifest(claim)) => Some(claim),
            _ => None,
        };
        let reversal = done.change.reversal(owner);
        let Some(change) = reversal.by else {
            self.not_reverted.extend(reversal.lost.map(|lost| format!("{claimed}: {lost}")));
            return;
        };
        if self.view.desired.is_external(&claimed) {
            self.not_reverted.push(format!("{claimed}: it is declared as external"));
            return;
        }
        let is_handed_over = matches!(change, Change::HandOver(_));
        if let Some(manifest) = self.view.other_owner(&claimed).filter(|_| !is_handed_over) {
            self.not_reverted.push(format!("{claimed}: manifest {manifest} owns it now"));
            return;
        }
        if let Some(manifest) = self.view.successor(&claimed).filter(|_| change.destroys()) {
            self.not_reverted.push(format!("{claimed}: manifest {manifest} needs it too"));
            return;
        }
        let is_unowned = matches!(done.owner, Some(Owner::Nobody))
            && done.change.adds()
            && !self.view.records.contains_key(&claimed);
        match self.view.revert_state(&done.change, change) {
            RevertState::Reverted => {}
            _ if is_unowned => self.not_reverted.push(format!("{claimed}: this manifest does not own it")),
            RevertState::Blocked(why) => self.not_reverted.push(format!("{claimed}: {why}")),
            RevertState::Pending(change) => {
                let id = format!("{}/undo", done.id);
                let planned = self.planned.iter().rfind(|planned| planned.claimed == claimed);
                let now = planned.map_or_else(|| self.view.records.get(&claimed), |planned| planned.after.as_ref());
                let after = now.cloned();
                self.planned.extend(self.view.reverted_claim(&id, done, &change, after));
                if let Change::DeleteTopic(change) = &change {
                    self.delete(&change.topic, &claimed, &id);
                    return;
                }
                self.findings.steps.push(Step {
                    risks: reversal.lost.into_iter().chain(change.risk_as_undo()).map(str::to_owned).collect(),
                    ..Step::new(id, format!("run {} changed it", self.run.id), change)
                });
            }
        }
    }

    /// Deletes a topic under the same rules as a topic that was removed from the manifest.
    fn delete(&mut self, topic: &str, claimed: &Claimed, id: &str) {
        let Some(claim) = self.view.records.get(claimed) else { return };
        let deletion = self.view.claimant.deletion.clone().unwrap_or_default();
        let before = self.findings.steps.len();
        self.view.delete_topics(&[(topic, claim)], &deletion, self.findings);
        for step in &mut self.findings.steps[before..] {
            id.clone_into(&mut step.id);
            step.reason = format!("run {} created it", self.run.id);
        }
    }
}

impl Ownership<'_> {
    /// Checks `change`, which reverts `done`, against the cluster and its ownership records.
    fn revert_state(&self, done: &Change, change: Change) -> RevertState {
        match change {
            Change::DeleteTopic(ref wanted) => {
                let claimed = Claimed::Topic(wanted.topic.clone());
                match (self.observed.topics.contains_key(&wanted.topic), self.owner(&claimed)) {
                    (false, _) => RevertState::Reverted,
                    (true, None) => RevertState::Blocked("it has been deleted and recreated".into()),
                    (true, Some(_)) => RevertState::Pending(change),
                }
            }
            Change::ProtectTopic(ref wanted) => {
                let claim = self.records.get(&Claimed::Topic(wanted.topic.to_string()));
                match claim {
                    Some(claim) if claim.protected != wanted.protected => RevertState::Pending(change),
                    _ => RevertState::Reverted,
                }
            }
            Change::HandOver(HandOver { ref claimed, ref before, ref after }) => {
                let now = self.owner(claimed).map(str::to_owned);
                compared(&now, &before.clone(), &after.clone(), change)
            }
            change => change.revert_state(done, self.observed),
        }
    }

    /// The ownership change that accompanies `change`, which reverts the step `done`. `now` is the record before it.
    fn reverted_claim(&self, id: &str, done: &RunStep, change: &Change, now: Option<Claim>) -> Option<PlannedClaim> {
        let claimed = done.change.resource();
        let before = self.records.get(&claimed).cloned();
        let after = match (change, done.owner.as_ref()?) {
            // Other settings of the topic may have changed since the run.
            (Change::AlterConfig(change), _) => now.map(|claim| with_settings(claim, &change.config)),
            (Change::ProtectTopic(change), _) => {
                now.map(|claim| self.with_protection(Claim { protected: change.protected, ..claim }, change.protected))
            }
            (Change::Replicas(ReplicaChange::Reassign(change)), _) => now.map(|claim| with_replicas(claim, change)),
            (_, Owner::Nobody) => None,
            (Change::CreateTopic(_), Owner::Manifest(claim)) => Some(Claim { topic_id: None, ..claim.clone() }),
            (_, Owner::Manifest(claim)) => Some(claim.clone()),
        };
        Some(PlannedClaim { step: id.to_owned(), claimed, before, after })
    }
}

fn with_settings(mut claim: Claim, config: &BTreeMap<String, Override>) -> Claim {
    if let Some(topic) = &mut claim.topic {
        for (key, value) in config {
            match &value.after {
                Some(after) => drop(topic.config.insert(key.clone(), after.clone())),
                None => drop(topic.config.remove(key)),
            }
        }
    }
    claim
}

fn with_replicas(mut claim: Claim, change: &Reassign) -> Claim {
    if let Some(topic) = &mut claim.topic {
        topic.replication_factor = change.after;
    }
    claim
}
