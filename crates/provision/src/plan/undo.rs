//! Plans the steps that revert a run.
//!
//! `reversal` defines the inverse of each kind of change, and this module checks it against the current state. Only
//! resources that are unchanged since the run are reverted; the others are listed.

use std::collections::BTreeMap;

use schema::{Document, Source, Strictness};
use topology::ir::Limit;

use super::change::{
    AlterConfig, Change, ConfigureSubject, DeleteSubject, DeleteVersion, HandOver, LimitChange, Override,
    RegisterSchema, SetCompatibility, SetMode,
};
use super::claims::{Ownership, step};
use super::findings::{Findings, Notice, Step};
use super::handover::records_unavailable;
use super::origin::Lineage;
use super::quotas::limits_of;
use super::{Plan, PlannedClaim, Reassign, ReplicaChange};
use crate::claims::{Claim, Claimant, Claimed, Claims};
use crate::desired::{Desired, Subject};
use crate::observed::{Observed, ObservedAccess, ObservedRight, ObservedSubject};
use crate::runs::{Fate, Outcome, Owner, Run, RunStep};
use crate::setting::same_value;

mod replicas;

/// The current state of a resource, relative to a change that is to be reverted.
#[expect(clippy::large_enum_variant, reason = "only one value exists at a time")]
enum RevertState {
    /// The resource is as the run left it. This change reverts it.
    Pending(Change),
    /// The resource is already as it was before the run.
    Reverted,
    /// The resource cannot be reverted, for this reason.
    Blocked(String),
}

/// Plans the steps that revert a run. Topics that the run created are deleted under the usual rules.
pub fn undo(run: &Run, desired: &Desired, observed: &Observed, claims: &Claims) -> Plan {
    let mut findings = Findings::default();
    let mut planned = Vec::new();
    match Ownership::of(desired, observed, claims) {
        Some(view) => {
            // Any run can be named, so accepting the loss of its topics does not prove that they belong to this
            // manifest.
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
        let steps = replicas::split_min_isr(&self.run.steps);
        for done in steps.iter().rev().filter(|step| step.may_have_changed()) {
            self.undo(done);
        }
        replicas::settle(&mut self.findings.steps, self.view.observed);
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
        match self.view.since(&done.change, change) {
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
                    id,
                    reason: format!("run {} changed it", self.run.id),
                    risks: reversal.lost.into_iter().map(str::to_owned).collect(),
                    ..step(change)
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

impl RunStep {
    /// Whether the step may have taken effect: it was sent, and not skipped.
    fn may_have_changed(&self) -> bool {
        // Ownership changes are never marked as sent. They are always compared with the current records.
        !matches!(&self.fate, Fate::Answered { outcome: Outcome::NotAttempted { .. } })
            && (self.fate != Fate::Planned || self.change.is_ownership_only())
    }
}

impl Ownership<'_> {
    /// What has become of what `done` has changed, and what of `change` is left to undo it.
    fn since(&self, done: &Change, change: Change) -> RevertState {
        match change {
            Change::CreateTopic(ref wanted) => {
                let exists = self.observed.topics.contains_key(wanted.topic.as_str());
                if exists { RevertState::Blocked("it has been recreated".into()) } else { RevertState::Pending(change) }
            }
            Change::DeleteTopic(ref wanted) => {
                let claimed = Claimed::Topic(wanted.topic.clone());
                match (self.observed.topics.contains_key(&wanted.topic), self.owner(&claimed)) {
                    (false, _) => RevertState::Reverted,
                    (true, None) => RevertState::Blocked("it has been deleted and recreated".into()),
                    (true, Some(_)) => RevertState::Pending(change),
                }
            }
            Change::AlterConfig(AlterConfig { topic, config }) => {
                let Some(seen) = self.observed.topics.get(topic.as_str()) else { return gone() };
                let now = |key: &str| seen.config.get(key).cloned();
                settings(config, now, |config| Change::AlterConfig(AlterConfig { topic, config }))
            }
            Change::ConfigureSubject(ConfigureSubject { subject, config }) => {
                let Some(seen) = self.subject(&subject) else { return gone() };
                let now = |key: &str| seen.setting(key);
                settings(config, now, |config| Change::ConfigureSubject(ConfigureSubject { subject, config }))
            }
            Change::SetCompatibility(SetCompatibility { ref subject, before, after, .. }) => {
                let now = self.subject(subject).and_then(|seen| seen.compatibility);
                compared(&now, &before, &after, change)
            }
            Change::SetMode(SetMode { ref subject, ref before, after }) => {
                let now = self.subject(subject).and_then(|seen| seen.mode.clone());
                let (before, after) = (before.clone(), Some(after.as_str().to_owned()));
                compared(&now, &before, &after, change)
            }
            Change::DeleteSubject(DeleteSubject { subject }) => {
                self.registered(done, &subject, |_| Change::DeleteSubject(DeleteSubject { subject: subject.clone() }))
            }
            Change::DeleteVersion(DeleteVersion { subject, .. }) => self.registered(done, &subject, |version| {
                Change::DeleteVersion(DeleteVersion { subject: subject.clone(), version })
            }),
            Change::GrantRight(ref acl) if self.has(acl) => RevertState::Reverted,
            Change::RevokeRight(ref acl) if !self.has(acl) => RevertState::Reverted,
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
            Change::SetUser(ref wanted) => match self.observed.clients.users.available() {
                None => unreadable(),
                Some(users) => {
                    let now = users.get(&wanted.user).cloned().unwrap_or_default();
                    let (before, after) = (wanted.earlier.clone(), wanted.credentials.clone());
                    compared(&now, &before, &after, change)
                }
            },
            Change::SetQuota(ref wanted) if self.observed.clients.quotas.available().is_some() => {
                let now = limits_of(&wanted.clients, self.observed);
                let side = |side: fn(&LimitChange) -> Option<Limit>| {
                    let limits = wanted.limits.iter();
                    limits.map(|(usage, limit)| (*usage, side(limit))).collect::<BTreeMap<_, _>>()
                };
                let now = wanted.limits.keys().map(|usage| (*usage, now.get(usage).copied())).collect();
                compared(&now, &side(|limit| limit.before), &side(|limit| limit.after), change)
            }
            Change::SetQuota(_) => unreadable(),
            Change::Replicas(ReplicaChange::Reassign(back)) => replicas::since(back, self.observed),
            // A right that is as the run has left it; nothing is undone by the others.
            Change::Replicas(_)
            | Change::GrantRight(_)
            | Change::RevokeRight(_)
            | Change::AddPartitions(_)
            | Change::CopyRecords(_)
            | Change::RegisterSchema(_) => RevertState::Pending(change),
        }
    }

    fn subject(&self, name: &Subject) -> Option<&ObservedSubject> {
        self.observed.registry.as_ref()?.subjects.get(name)
    }

    fn has(&self, acl: &ObservedRight) -> bool {
        matches!(&self.observed.access, Some(ObservedAccess::Told(acls)) if acls.contains(acl))
    }

    /// Checks whether the latest version of a subject is the version that the run registered.
    fn registered(&self, done: &Change, subject: &Subject, change: impl FnOnce(u32) -> Change) -> RevertState {
        let Change::RegisterSchema(done) = done else { return RevertState::Reverted };
        let before = done.before.as_ref().map_or(0, |before| before.version);
        let latest = self.subject(subject).and_then(|seen| seen.latest.as_ref());
        match latest.filter(|latest| latest.version > before) {
            None => RevertState::Reverted,
            Some(latest) if is_same(&latest.schema, done) => RevertState::Pending(change(latest.version)),
            Some(latest) => RevertState::Blocked(format!("version {} was registered after it", latest.version)),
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

impl ObservedSubject {
    /// A setting by its Confluent name, formatted as in a plan.
    fn setting(&self, key: &str) -> Option<String> {
        match key {
            "compatibilityPolicy" => self.policy.map(super::settings::policy),
            "compatibilityGroup" => self.group.clone(),
            "normalize" => self.normalize.map(|flag| flag.to_string()),
            _ => None,
        }
    }
}

fn gone() -> RevertState {
    RevertState::Blocked("it no longer exists".into())
}

fn unreadable() -> RevertState {
    RevertState::Blocked("its current state cannot be read".into())
}

fn compared<T: PartialEq>(now: &T, before: &T, after: &T, change: Change) -> RevertState {
    if now == after {
        RevertState::Reverted
    } else if now == before {
        RevertState::Pending(change)
    } else {
        RevertState::Blocked("it has been changed since".into())
    }
}

/// Reverts the settings that are still as the run left them. If any setting was changed since, none is reverted.
fn settings(
    config: BTreeMap<String, Override>,
    now: impl Fn(&str) -> Option<String>,
    change: impl FnOnce(BTreeMap<String, Override>) -> Change,
) -> RevertState {
    let is = |key: &str, wanted: Option<&String>| match (now(key), wanted) {
        (Some(now), Some(wanted)) => same_value(key, &now, wanted),
        (now, wanted) => now.is_none() && wanted.is_none(),
    };
    let open: BTreeMap<String, Override> =
        config.into_iter().filter(|(key, value)| !is(key, value.after.as_ref())).collect();
    let changed: Vec<&str> =
        open.iter().filter(|(key, value)| !is(key, value.before.as_ref())).map(|(key, _)| key.as_str()).collect();
    if !changed.is_empty() {
        RevertState::Blocked(format!("{} has been changed since", changed.join(", ")))
    } else if open.is_empty() {
        RevertState::Reverted
    } else {
        // Uses the cluster's spelling of the current value.
        let with_current_settings = |(key, value): (String, Override)| {
            let before = now(&key);
            (key, Override { before, ..value })
        };
        RevertState::Pending(change(open.into_iter().map(with_current_settings).collect()))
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

/// Whether a registered schema is the one that was sent. Registries reformat schemas, so canonical forms are compared.
fn is_same(registered: &str, sent: &RegisterSchema) -> bool {
    let canonical = |text: &str| {
        let source = Source { format: sent.contract.format, text: text.into(), references: Vec::new() };
        Document::parse(&source, Strictness::Lenient).document.map(|document| document.canonical())
    };
    registered == sent.schema || canonical(registered).is_some_and(|text| canonical(&sent.schema) == Some(text))
}
