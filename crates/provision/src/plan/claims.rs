//! Finds resources that were removed from the manifest or belong to other manifests, and plans the ownership changes.
//!
//! Only a resource that this manifest owns can be deleted. A topic that is protected or still consumed is never
//! deleted, and a topic with data is deleted only if the user has accepted the loss.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use topology::name::TopicName;

use super::change::{Change, DeleteSubject, DeleteTopic, ProtectTopic, RegisterSchema};
use super::findings::{Findings, Notice, Problem, Step};
use super::handover::records_unavailable;
use super::origin::{Lineage, name_shared};
use super::{protection, quotas, renames, users};
use crate::claims::{Applied, Claim, ClaimLog, Claimant, Claimed, Claims, Deletion, TopicUse};
use crate::desired::{Desired, DesiredAccess, DesiredTopic, Subject};
use crate::observed::{Observed, ObservedAccess, ObservedRename, ObservedRight};

pub(super) const REMOVED: &str = "it was removed from the manifest";
const DESTROYED: &str = "this manifest owns it";

/// The ownership change that accompanies a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedClaim {
    /// The [`id`](Step::id) of the step.
    pub step: String,
    /// The resource.
    pub claimed: Claimed,
    /// The ownership record before the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Claim>,
    /// The ownership record after the step; `None` if the resource then has no owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Claim>,
}

/// The inputs of the ownership rules: the manifest, the cluster, and the cluster's ownership records.
pub(super) struct Ownership<'a> {
    pub(super) desired: &'a Desired,
    pub(super) observed: &'a Observed,
    pub(super) claims: &'a Claims,
    pub(super) claimant: &'a Claimant,
    pub(super) records: &'a BTreeMap<Claimed, Claim>,
    pub(super) lineage: Lineage,
}

/// Applies the ownership rules to the findings of the diff, and returns the ownership changes of the steps.
pub(super) fn compare(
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
    view.handle_removed(findings);
    view.explain_absence(findings);
    if destroys {
        findings.steps.iter_mut().for_each(|step| DESTROYED.clone_into(&mut step.reason));
    }
    view.transfer_shared(findings);
    view.release_external(findings);
    view.warn_of_name_conflict(findings);
    view.warn_of_environments(findings);
    view.warn_of_unowned(findings);
    view.warn_of_foreign_schemas(findings);
    view.keep_declared_subjects(findings);
    view.name_dependents(findings);
    findings.external_uses = view.external_uses();
    view.report_unowned(findings);
    findings.repairs = view.repairs(findings);
    view.record_environment(findings);
    view.planned(&findings.steps)
}

impl<'a> Ownership<'a> {
    /// `None` if ownership is not tracked, or the ownership records could not be read.
    pub(super) fn of(desired: &'a Desired, observed: &'a Observed, claims: &'a Claims) -> Option<Self> {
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
        let is_same = match claimed {
            Claimed::Topic(name) => self.observed.topics.get(name).is_some_and(|topic| claim.is_about(topic)),
            _ => true,
        };
        is_same.then_some(claim.manifest.as_str())
    }

    /// The ACLs of the cluster, if they could be read.
    pub(super) fn existing_acls(&self) -> BTreeSet<&ObservedRight> {
        let acls = if let Some(ObservedAccess::Told(seen)) = &self.observed.access { seen.as_slice() } else { &[] };
        acls.iter().collect()
    }

    /// Keeps the plan from changing resources that another manifest owns.
    fn respect_other_owners(&self, findings: &mut Findings) {
        let is_foreign_acl = |acl: &ObservedRight| self.other_owner(&Claimed::Right(acl.clone())).is_some();
        findings.steps.retain(|step| !matches!(&step.change, Change::RevokeRight(acl) if is_foreign_acl(acl)));
        let foreign_acls: BTreeSet<String> = self
            .records
            .iter()
            .filter(|(_, claim)| claim.manifest != self.claimant.manifest || !claim.needed_by.is_empty())
            .filter(|(claimed, _)| matches!(claimed, Claimed::Right(_)))
            .map(|(claimed, _)| claimed.to_string())
            .collect();
        for notice in &mut findings.notices {
            if let Notice::SurplusRights { rights } = notice {
                rights.retain(|acl| !foreign_acls.contains(acl));
            }
        }
        findings.notices.retain(|notice| !matches!(notice, Notice::SurplusRights { rights } if rights.is_empty()));
        let changed: BTreeSet<Claimed> =
            findings.steps.iter().filter(|step| !step.change.adds()).map(|step| step.change.resource()).collect();
        for claimed in &changed {
            if let Some(manifest) = self.other_owner(claimed) {
                let problem = owned_by_other(claimed, manifest);
                let help = self.help_for_shared(claimed).unwrap_or(problem.help);
                findings.problems.push(Problem { help, ..problem });
            }
            findings.problems.extend(self.name_conflict(claimed).filter(|_| claimed.is_declared(self.desired)));
            findings.problems.extend(self.claims.damaged.get(claimed).map(damaged));
        }
        let topics = self.desired.topics.keys().map(|name| Claimed::Topic(name.to_string()));
        let mut shared: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for topic in topics.filter(|topic| !changed.contains(topic)) {
            if let Some(manifest) = self.other_owner(&topic) {
                shared.entry(manifest).or_default().push(topic.to_string());
            }
        }
        let shared = shared.into_iter();
        findings
            .notices
            .extend(shared.map(|(manifest, things)| Notice::MadeByOther { manifest: manifest.to_owned(), things }));
    }

    /// Adds notices for changed topics that have no owner, and for damaged ownership records.
    fn report_unowned(&self, findings: &mut Findings) {
        let changed = findings.steps.iter().filter(|step| step.change.alters_topic());
        let unclaimed = changed.map(|step| step.change.resource()).filter(|topic| self.owner(topic).is_none());
        let topics: BTreeSet<String> = unclaimed.filter_map(|topic| topic.name().cloned()).collect();
        findings.notices.extend((!topics.is_empty()).then(|| Notice::NotMadeHere { topics: Vec::from_iter(topics) }));
        let things: Vec<String> = self.claims.damaged.iter().map(ToString::to_string).collect();
        findings.notices.extend((!things.is_empty()).then_some(Notice::ClaimsDamaged { things }));
    }

    /// The ownership record of a resource, if this manifest owns it.
    pub(super) fn own_record(&self, claimed: &Claimed) -> Option<&Claim> {
        self.records.get(claimed).filter(|_| self.owner(claimed) == Some(&self.claimant.manifest))
    }

    /// The undeclared resources that another manifest owns under this manifest's name.
    pub(super) fn owned_under_same_name(&self) -> impl Iterator<Item = &Claimed> {
        let removed = self.claims.log.removed(self.desired).map(|(claimed, _)| claimed);
        removed.filter(|claimed| self.own_record(claimed).is_some_and(|claim| self.lineage.is_foreign(claim)))
    }

    fn protect(&self, findings: &mut Findings) {
        let present = self.desired.topics.keys().filter(|name| self.observed.topics.contains_key(name.as_str()));
        for name in present {
            let Some(claim) = self.own_record(&Claimed::Topic(name.to_string())) else { continue };
            let protected = self.claimant.protected.contains(name.as_str()) || self.is_protected_by_peer(claim);
            if claim.protected != protected {
                findings.steps.push(protect_topic(name, protected));
            }
        }
    }

    /// Lists the owned resources that were removed from the manifest, or plans their deletion if that is requested.
    fn handle_removed(&self, findings: &mut Findings) {
        let topics: Vec<(&str, &Claim)> =
            self.claims.removed_topics(self.desired, self.observed).map(|(name, claim, _)| (name, claim)).collect();
        let names: BTreeSet<&str> = topics.iter().map(|(name, _)| *name).collect();
        for notice in &mut findings.notices {
            if let Notice::TopicsNotInManifest { topics: others } = notice {
                others.retain(|name| !names.contains(name.as_str()));
            }
        }
        let everything = self.claimant.deletion.as_ref().is_some_and(|deletion| deletion.everything);
        let is_omitted = |topics: &[String]| everything || topics.is_empty();
        findings
            .notices
            .retain(|notice| !matches!(notice, Notice::TopicsNotInManifest { topics } if is_omitted(topics)));
        findings.notices.extend(self.withheld_subjects());
        let (manifest, foreign) = (&self.claimant.manifest, self.owned_under_same_name().map(ToString::to_string));
        let foreign: Vec<String> = foreign.collect();
        let Some(deletion) = &self.claimant.deletion else {
            let topics = topics.iter().map(|(name, _)| format!("topic {name}"));
            let subjects = self.removed_subjects().map(|name| format!("subject {name}"));
            let rights = self.removed_acls().filter(|acl| self.successor(&Claimed::Right((*acl).clone())).is_none());
            let things: Vec<String> = topics.chain(subjects).chain(rights.map(ToString::to_string)).collect();
            let clients = self.other_removals().map(|step| step.change.resource().to_string());
            let removed = self.claims.log.removed(self.desired).map(|(claimed, _)| claimed);
            let shared = removed.filter(|claimed| self.successor(claimed).is_some()).map(ToString::to_string);
            let staying: BTreeSet<String> = shared.chain(foreign.iter().cloned()).collect();
            let things: Vec<String> =
                things.into_iter().chain(clients).filter(|resource| !staying.contains(resource)).collect();
            if !foreign.is_empty() {
                findings.notices.push(Notice::NameShared { manifest: manifest.clone(), things: foreign });
            }
            findings.notices.extend((!things.is_empty()).then_some(Notice::LeftManifest { things }));
            return;
        };
        if !foreign.is_empty() {
            findings.problems.push(name_shared(manifest, foreign));
            return;
        }
        let (copied, topics): (Vec<_>, Vec<_>) = topics.into_iter().partition(|(name, _)| self.is_to_be_copied(name));
        let things: Vec<String> =
            copied.iter().map(|(name, _)| format!("topic {name}, once it has been copied")).collect();
        findings.notices.extend((!things.is_empty()).then_some(Notice::LeftManifest { things }));
        self.delete_topics(&topics, deletion, findings);
        findings.steps.extend(self.other_removals());
        findings
            .steps
            .extend(self.removed_subjects().filter_map(|name| Some(delete_subject(name.to_owned().try_into().ok()?))));
        findings.steps.extend(
            self.removed_acls()
                .map(|acl| Step { id: format!("access/revoke/{acl}"), ..step(Change::RevokeRight(acl.clone())) }),
        );
    }

    /// Whether a topic is the old topic of a rename whose records still have to be copied.
    fn is_to_be_copied(&self, topic: &str) -> bool {
        let renames = self.desired.renamed.iter().filter(|(_, from)| from.as_str() == topic);
        renames.filter_map(|(successor, _)| self.observed.renames.get(successor.as_str())).any(ObservedRename::is_due)
    }

    /// The owned subjects that were removed from the manifest, whether or not they still exist.
    fn undeclared_subjects(&self) -> impl Iterator<Item = &String> {
        let removed = self.claims.log.removed(self.desired);
        removed.filter_map(|(claimed, _)| if let Claimed::Subject(name) = claimed { Some(name) } else { None })
    }

    fn removed_subjects(&self) -> impl Iterator<Item = &str> {
        self.undeclared_subjects().filter(|name| self.claims.subjects.contains(*name)).map(String::as_str)
    }

    fn withheld_subjects(&self) -> Option<Notice> {
        let why = self.claims.subjects_withheld.clone()?;
        Some(Notice::SubjectsNotCompared { subjects: self.undeclared_subjects().cloned().collect(), why })
    }

    /// The removed DENY ACLs, and the ACLs of principals that the manifest no longer names. The ACL diff covers all
    /// others.
    fn removed_acls(&self) -> impl Iterator<Item = &ObservedRight> {
        let seen = self.existing_acls();
        let named = self.desired.access.as_ref().map(DesiredAccess::principals).unwrap_or_default();
        let removed = self.claims.log.removed(self.desired);
        let rights =
            removed.filter_map(|(claimed, _)| if let Claimed::Right(acl) = claimed { Some(acl) } else { None });
        rights.filter(move |acl| seen.contains(acl) && (acl.is_denial || !named.contains(acl.principal.as_str())))
    }

    /// The steps that delete removed resources other than topics, subjects and ACLs.
    fn other_removals(&self) -> impl Iterator<Item = Step> {
        self.claims.log.removed(self.desired).filter_map(|(claimed, _)| match claimed {
            Claimed::User(name) => users::removal(name, self.observed),
            Claimed::Quota(clients) => quotas::removal(clients, self.observed),
            _ => None,
        })
    }

    pub(super) fn delete_topics(&self, topics: &[(&str, &Claim)], deletion: &Deletion, findings: &mut Findings) {
        let mut losses: BTreeMap<&str, String> = BTreeMap::new();
        let (mut unknown, mut groups) = (Vec::new(), Vec::new());
        for (name, claim) in topics {
            let seen = self.claims.uses.get(*name).cloned().unwrap_or_default();
            let loss = seen.loss();
            // A topic that is handed over keeps its protections, so they do not block the handover.
            let is_protected_by_other = claim.needed_by.is_empty() && !claim.protected_by.is_empty();
            if claim.protected || is_protected_by_other || self.claimant.protected.contains(*name) {
                findings.problems.push(protection::refusal(name, claim));
            } else if !claim.needed_by.is_empty() {
                // `transfer_shared` turns this step into a change of owner, so no record of the topic is deleted.
                findings.steps.push(delete_topic(name, 0, None));
            } else if let Some(problem) = self.still_declared(name) {
                findings.problems.push(problem);
            } else if seen.reading().next().is_some() {
                findings.problems.push(has_active_consumers(name, "deleted", &seen));
            } else if !seen.hidden_groups.is_empty() {
                unknown.push((*name).to_owned());
                groups = seen.hidden_groups;
            } else if let Some(problem) = renames::only_copy(name, self.observed) {
                findings.problems.push(problem);
            } else if let Some(loss) = loss.as_ref().filter(|_| !deletion.accepted.contains(*name)) {
                losses.insert(name, loss.clone());
            } else {
                findings.steps.push(delete_topic(name, seen.records, loss.as_ref()));
            }
        }
        findings.problems.extend((!losses.is_empty()).then(|| not_accepted(&losses)));
        findings.notices.extend((!unknown.is_empty()).then_some(Notice::ReadersNotKnown { topics: unknown, groups }));
    }

    /// The ownership changes that accompany these steps.
    pub(super) fn planned(&self, steps: &[Step]) -> Vec<PlannedClaim> {
        let recorded = |planned: PlannedClaim| {
            let after = planned.after.map(|claim| self.with_environment(&planned.claimed, claim));
            let after = after.map(|claim| self.with_declared_protection(&planned.claimed, claim));
            PlannedClaim { after, ..planned }
        };
        steps.iter().filter_map(|step| self.planned_of(step)).map(recorded).collect()
    }

    fn planned_of(&self, step: &Step) -> Option<PlannedClaim> {
        let claimed = step.change.resource();
        let before = self.records.get(&claimed);
        let ours = self.own_record(&claimed);
        let new = || Claim {
            manifest: self.claimant.manifest.clone(),
            needed_by: ours.map(|claim| claim.needed_by.clone()).unwrap_or_default(),
            protected_by: ours.map(|claim| claim.protected_by.clone()).unwrap_or_default(),
            origin: self.lineage.current.clone(),
            ..Claim::default()
        };
        if let Change::HandOver(change) = &step.change {
            let after = change.after.as_ref().map(|manifest| {
                let others = before.iter().flat_map(|claim| &claim.needed_by).filter(|other| *other != manifest);
                let mut protected_by = before.map(|claim| claim.protected_by.clone()).unwrap_or_default();
                let is_protected = protected_by.remove(manifest);
                let claim =
                    Claim { manifest: manifest.clone(), needed_by: others.cloned().collect(), protected_by, ..new() };
                let Some(ours) = ours else {
                    return self.with_previous_protection(&claimed, self.with_current_settings(&claimed, claim));
                };
                // This manifest no longer declares the resource, so only the ownership record has its settings.
                let origin = claim.origin.filter(|_| *manifest == self.claimant.manifest);
                let Claim { manifest, needed_by, protected_by, .. } = claim;
                Claim {
                    manifest,
                    protected: ours.protected || is_protected,
                    needed_by,
                    protected_by,
                    origin,
                    ..ours.clone()
                }
            });
            return Some(PlannedClaim { step: step.id.clone(), claimed, before: before.cloned(), after });
        }
        let after = match &step.change {
            Change::CreateTopic(change) => {
                Some(Claim { protected: self.claimant.protected.contains(change.topic.as_str()), ..new() })
            }
            Change::GrantRight(_) => Some(before.map_or_else(new, |claim| self.with_needed_by(claim))),
            Change::RegisterSchema(RegisterSchema { before: None, .. }) => Some(new()),
            Change::ProtectTopic(change) => {
                Some(Claim { protected: change.protected, ..self.with_id(&claimed, ours?) })
            }
            Change::AddPartitions(_) | Change::Replicas(_) | Change::AlterConfig(_) => {
                Some(self.with_id(&claimed, ours?))
            }
            Change::DeleteVersion(_) | Change::CopyRecords(_) => return None,
            change if change.destroys() => {
                before?;
                None
            }
            // The password revision is stored only in the ownership record.
            Change::SetUser(change) if change.password.is_some() && change.revision.is_some() => Some(new()),
            change @ (Change::SetUser(_) | Change::SetQuota(_)) if change.adds() => Some(new()),
            Change::SetUser(_) | Change::SetQuota(_) => Some(ours?.clone()),
            Change::RegisterSchema(_)
            | Change::SetCompatibility(_)
            | Change::ConfigureSubject(_)
            | Change::HandOver(_)
            | Change::SetMode(_)
            | Change::DeleteTopic(_)
            | Change::DeleteSubject(_)
            | Change::RevokeRight(_) => return None,
        };
        let after = after.map(|claim| self.with_settings(&claimed, claim));
        Some(PlannedClaim { step: step.id.clone(), claimed, before: before.cloned(), after })
    }

    /// Records the current settings of an adopted resource. A user gets the declared password revision.
    fn with_current_settings(&self, claimed: &Claimed, claim: Claim) -> Claim {
        let Claimed::Topic(name) = claimed else {
            let applied = match (Applied::seen(claimed, self.observed), Applied::declared(claimed, self.desired)) {
                (Some(Applied::User { credentials, .. }), Some(Applied::User { revision, .. })) => {
                    Some(Applied::User { credentials, revision })
                }
                (seen, _) => seen,
            };
            return Claim { applied, ..claim };
        };
        let Some(seen) = self.observed.topics.get(name) else { return claim };
        let topic = DesiredTopic {
            partitions: seen.partitions,
            keeps_partitions: false,
            replication_factor: seen.replication_factor,
            config: seen.config.clone(),
        };
        let protected = self.claimant.protected.contains(name);
        Claim { protected, topic_id: seen.id.clone(), topic: Some(topic), ..claim }
    }

    /// Adds the id of an existing topic to an ownership record that lacks it.
    pub(super) fn with_id(&self, topic: &Claimed, claim: &Claim) -> Claim {
        let seen = topic.name().and_then(|name| self.observed.topics.get(name)?.id.clone());
        Claim { topic_id: claim.topic_id.clone().or(seen), ..claim.clone() }
    }

    /// Records the declared settings of a resource.
    pub(super) fn with_settings(&self, claimed: &Claimed, claim: Claim) -> Claim {
        let Claimed::Topic(name) = claimed else {
            return Claim { applied: Applied::declared(claimed, self.desired), ..claim };
        };
        Claim { topic: self.desired.topic(name).cloned(), ..claim }
    }
}

pub(super) fn step(change: Change) -> Step {
    Step {
        id: String::new(),
        reason: REMOVED.to_owned(),
        irreversible: false,
        risks: Vec::new(),
        differences: Vec::new(),
        change,
    }
}

fn protect_topic(topic: &TopicName, protected: bool) -> Step {
    Step {
        id: format!("topic/{topic}/protection"),
        reason: if protected { "it is declared `protected`" } else { "it is no longer declared `protected`" }.into(),
        ..step(Change::ProtectTopic(ProtectTopic { topic: topic.clone(), protected }))
    }
}

fn delete_topic(name: &str, records: u64, loss: Option<&String>) -> Step {
    Step {
        id: format!("topic/{name}/delete"),
        irreversible: true,
        ..step(Change::DeleteTopic(DeleteTopic { topic: name.to_owned(), records, accepted: loss.is_some() }))
    }
}

fn delete_subject(subject: Subject) -> Step {
    Step { id: format!("subject/{subject}/delete"), ..step(Change::DeleteSubject(DeleteSubject { subject })) }
}

fn owned_by_other(claimed: &Claimed, manifest: &str) -> Problem {
    let external =
        if claimed.name().is_some() { "declare the topic with `external: true` to only use it, " } else { "" };
    Problem {
        about: about(claimed),
        what: format!("{} is owned by manifest `{manifest}`, and this manifest would change it", quoted(claimed)),
        why: "Two manifests with different declarations would keep overwriting each other's changes.".into(),
        help: format!(
            "{external}declare it here as `{manifest}` does, or take it over with `topology adopt --from {manifest}`"
        ),
        details: Vec::new(),
    }
}

fn damaged(claimed: &Claimed) -> Problem {
    Problem {
        about: about(claimed),
        what: format!("this manifest would change {}, whose ownership record cannot be read", quoted(claimed)),
        why: "Another manifest may own it.".into(),
        help: "run `topology adopt` with the manifest that owns it".into(),
        details: Vec::new(),
    }
}

pub(super) fn about(claimed: &Claimed) -> String {
    match claimed {
        Claimed::Topic(name) => format!("topic/{name}"),
        Claimed::Subject(name) => format!("subject/{name}"),
        Claimed::Right(acl) => format!("access/{acl}"),
        Claimed::User(name) => format!("user/{name}"),
        Claimed::Quota(clients) => format!("quota/{clients}"),
    }
}

fn quoted(claimed: &Claimed) -> String {
    match claimed {
        Claimed::Topic(name) => format!("topic `{name}`"),
        Claimed::Subject(name) => format!("subject `{name}`"),
        Claimed::Right(acl) => format!("`{acl}`"),
        Claimed::User(name) => format!("user `{name}`"),
        Claimed::Quota(clients) => format!("the quota of {clients}"),
    }
}

/// The problem that a topic has active consumers. `action` is a participle, such as `deleted`.
pub(super) fn has_active_consumers(name: &str, action: &str, seen: &TopicUse) -> Problem {
    let readers = seen.reading();
    Problem {
        about: format!("topic/{name}"),
        what: format!("topic `{name}` cannot be {action}: it still has active consumers"),
        why: "Its consumers would fail or wait indefinitely.".into(),
        help: "stop these consumers or move them to another topic, and plan again".into(),
        details: readers.map(|reader| format!("group `{}`, consumers: {}", reader.group, reader.members)).collect(),
    }
}

fn not_accepted(losses: &BTreeMap<&str, String>) -> Problem {
    let names: Vec<&str> = losses.keys().copied().collect();
    Problem {
        about: "topics".into(),
        what: format!("deleting these topics would lose data ({})", losses.len()),
        why: "The records of a deleted topic cannot be recovered.".into(),
        help: format!(
            "accept the loss with `--accept-loss {}`, or keep the topics with `topology release {}`",
            names.join(","),
            names.join(" ")
        ),
        details: losses.iter().map(|(name, loss)| format!("topic `{name}`: {loss}")).collect(),
    }
}
