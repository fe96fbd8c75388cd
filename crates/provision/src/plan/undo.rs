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
use super::claims::{View, step};
use super::findings::{Findings, Notice, Step};
use super::handover::not_known;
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
#[expect(clippy::large_enum_variant, reason = "there is one at a time")]
enum Since {
    /// The resource is as the run left it. This change reverts it.
    Same(Change),
    /// The resource is already as it was before the run.
    Back,
    /// The resource cannot be reverted, for this reason.
    Other(String),
}

/// Plans the steps that revert a run. Topics that the run created are deleted under the usual rules.
pub fn undo(run: &Run, desired: &Desired, observed: &Observed, claims: &Claims) -> Plan {
    let mut findings = Findings::default();
    let mut planned = Vec::new();
    match View::of(desired, observed, claims) {
        Some(view) => {
            // Any run can be named, so accepting the loss of its topics does not prove that they belong to this
            // manifest.
            let claimant = Claimant { deletion: None, ..view.claimant.clone() };
            let view = View { lineage: Lineage::of(desired, &claimant, view.claimed), ..view };
            Undo { run, view, findings: &mut findings, planned: &mut planned, left: Vec::new() }.plan();
        }
        None => findings.problems.push(not_known(&claims.log)),
    }
    if let Some(view) = View::of(desired, observed, claims) {
        view.warn_of_environments(&mut findings);
    }
    Plan { undoes: Some(run.id.clone()), ..findings.into_plan(desired, observed, claims, planned) }
}

struct Undo<'a> {
    run: &'a Run,
    view: View<'a>,
    findings: &'a mut Findings,
    planned: &'a mut Vec<PlannedClaim>,
    left: Vec<String>,
}

impl Undo<'_> {
    fn plan(mut self) {
        let conflict =
            self.run.steps.iter().find_map(|step| self.view.namesake_conflict(&step.change.subject_matter()));
        if let Some(conflict) = conflict {
            return self.findings.problems.push(conflict);
        }
        // The last change is reverted first.
        let steps = replicas::with_settings_apart(&self.run.steps);
        for done in steps.iter().rev().filter(|step| step.may_have_changed()) {
            self.undo(done);
        }
        replicas::settle(&mut self.findings.steps, self.view.observed);
        self.view.warn_of_namesake(self.findings);
        self.view.keep_declared_subjects(self.findings);
        if !self.left.is_empty() {
            self.findings.notices.push(Notice::NotUndone { things: self.left });
        }
    }

    fn undo(&mut self, done: &RunStep) {
        let claimed = done.change.subject_matter();
        let owner = match &done.owner {
            Some(Owner::Manifest(claim)) => Some(claim),
            _ => None,
        };
        let reversal = done.change.reversal(owner);
        let Some(change) = reversal.by else {
            self.left.extend(reversal.lost.map(|lost| format!("{claimed}: {lost}")));
            return;
        };
        if self.view.desired.is_external(&claimed) {
            self.left.push(format!("{claimed}: it is declared as external"));
            return;
        }
        let is_handed_over = matches!(change, Change::HandOver(_));
        if let Some(manifest) = self.view.other(&claimed).filter(|_| !is_handed_over) {
            self.left.push(format!("{claimed}: manifest {manifest} owns it now"));
            return;
        }
        if let Some(manifest) = self.view.heir(&claimed).filter(|_| change.destroys()) {
            self.left.push(format!("{claimed}: manifest {manifest} needs it too"));
            return;
        }
        let is_unowned = matches!(done.owner, Some(Owner::Nobody))
            && done.change.adds()
            && !self.view.claimed.contains_key(&claimed);
        match self.view.since(&done.change, change) {
            Since::Back => {}
            _ if is_unowned => self.left.push(format!("{claimed}: this manifest does not own it")),
            Since::Other(why) => self.left.push(format!("{claimed}: {why}")),
            Since::Same(change) => {
                let id = format!("{}/undo", done.id);
                let planned = self.planned.iter().rfind(|planned| planned.claimed == claimed);
                let now = planned.map_or_else(|| self.view.claimed.get(&claimed), |planned| planned.after.as_ref());
                let after = now.cloned();
                self.planned.extend(self.view.claimed_again(&id, done, &change, after));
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
        let Some(claim) = self.view.claimed.get(claimed) else { return };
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
            && (self.fate != Fate::Planned || self.change.is_note())
    }
}

impl View<'_> {
    /// What has become of what `done` has changed, and what of `change` is left to undo it.
    fn since(&self, done: &Change, change: Change) -> Since {
        match change {
            Change::CreateTopic(ref wanted) => {
                let is_there = self.observed.topics.contains_key(wanted.topic.as_str());
                if is_there { Since::Other("it has been recreated".into()) } else { Since::Same(change) }
            }
            Change::DeleteTopic(ref wanted) => {
                let claimed = Claimed::Topic(wanted.topic.clone());
                match (self.observed.topics.contains_key(&wanted.topic), self.manifest(&claimed)) {
                    (false, _) => Since::Back,
                    (true, None) => Since::Other("it has been deleted and recreated".into()),
                    (true, Some(_)) => Since::Same(change),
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
            Change::GrantRight(ref right) if self.has(right) => Since::Back,
            Change::RevokeRight(ref right) if !self.has(right) => Since::Back,
            Change::ProtectTopic(ref wanted) => {
                let claim = self.claimed.get(&Claimed::Topic(wanted.topic.to_string()));
                match claim {
                    Some(claim) if claim.protected != wanted.protected => Since::Same(change),
                    _ => Since::Back,
                }
            }
            Change::HandOver(HandOver { ref claimed, ref before, ref after }) => {
                let now = self.manifest(claimed).map(str::to_owned);
                compared(&now, &before.clone(), &after.clone(), change)
            }
            Change::SetUser(ref wanted) => match self.observed.clients.users.told() {
                None => untold(),
                Some(users) => {
                    let now = users.get(&wanted.user).cloned().unwrap_or_default();
                    let (before, after) = (wanted.earlier.clone(), wanted.credentials.clone());
                    compared(&now, &before, &after, change)
                }
            },
            Change::SetQuota(ref wanted) if self.observed.clients.quotas.told().is_some() => {
                let now = limits_of(&wanted.clients, self.observed);
                let side = |side: fn(&LimitChange) -> Option<Limit>| {
                    let limits = wanted.limits.iter();
                    limits.map(|(usage, limit)| (*usage, side(limit))).collect::<BTreeMap<_, _>>()
                };
                let now = wanted.limits.keys().map(|usage| (*usage, now.get(usage).copied())).collect();
                compared(&now, &side(|limit| limit.before), &side(|limit| limit.after), change)
            }
            Change::SetQuota(_) => untold(),
            Change::Replicas(ReplicaChange::Reassign(back)) => replicas::since(back, self.observed),
            // A right that is as the run has left it; nothing is undone by the others.
            Change::Replicas(_)
            | Change::GrantRight(_)
            | Change::RevokeRight(_)
            | Change::AddPartitions(_)
            | Change::CopyRecords(_)
            | Change::RegisterSchema(_) => Since::Same(change),
        }
    }

    fn subject(&self, name: &Subject) -> Option<&ObservedSubject> {
        self.observed.registry.as_ref()?.subjects.get(name)
    }

    fn has(&self, right: &ObservedRight) -> bool {
        matches!(&self.observed.access, Some(ObservedAccess::Told(rights)) if rights.contains(right))
    }

    /// Checks whether the latest version of a subject is the version that the run registered.
    fn registered(&self, done: &Change, subject: &Subject, change: impl FnOnce(u32) -> Change) -> Since {
        let Change::RegisterSchema(done) = done else { return Since::Back };
        let before = done.before.as_ref().map_or(0, |before| before.version);
        let latest = self.subject(subject).and_then(|seen| seen.latest.as_ref());
        match latest.filter(|latest| latest.version > before) {
            None => Since::Back,
            Some(latest) if is_same(&latest.schema, done) => Since::Same(change(latest.version)),
            Some(latest) => Since::Other(format!("version {} was registered after it", latest.version)),
        }
    }

    /// The ownership change that accompanies `change`, which reverts the step `done`. `now` is the record before it.
    fn claimed_again(&self, id: &str, done: &RunStep, change: &Change, now: Option<Claim>) -> Option<PlannedClaim> {
        let claimed = done.change.subject_matter();
        let before = self.claimed.get(&claimed).cloned();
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

fn gone() -> Since {
    Since::Other("it no longer exists".into())
}

fn untold() -> Since {
    Since::Other("its current state cannot be read".into())
}

fn compared<T: PartialEq>(now: &T, before: &T, after: &T, change: Change) -> Since {
    if now == after {
        Since::Back
    } else if now == before {
        Since::Same(change)
    } else {
        Since::Other("it has been changed since".into())
    }
}

/// Reverts the settings that are still as the run left them. If any setting was changed since, none is reverted.
fn settings(
    config: BTreeMap<String, Override>,
    now: impl Fn(&str) -> Option<String>,
    change: impl FnOnce(BTreeMap<String, Override>) -> Change,
) -> Since {
    let is = |key: &str, wanted: Option<&String>| match (now(key), wanted) {
        (Some(now), Some(wanted)) => same_value(key, &now, wanted),
        (now, wanted) => now.is_none() && wanted.is_none(),
    };
    let open: BTreeMap<String, Override> =
        config.into_iter().filter(|(key, value)| !is(key, value.after.as_ref())).collect();
    let changed: Vec<&str> =
        open.iter().filter(|(key, value)| !is(key, value.before.as_ref())).map(|(key, _)| key.as_str()).collect();
    if !changed.is_empty() {
        Since::Other(format!("{} has been changed since", changed.join(", ")))
    } else if open.is_empty() {
        Since::Back
    } else {
        // Uses the cluster's spelling of the current value.
        let as_it_is = |(key, value): (String, Override)| {
            let before = now(&key);
            (key, Override { before, ..value })
        };
        Since::Same(change(open.into_iter().map(as_it_is).collect()))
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
