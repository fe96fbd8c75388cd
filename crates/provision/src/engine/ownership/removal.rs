//! Lists or deletes the owned resources that were removed from the manifest.
//!
//! A topic that is protected or still consumed is never deleted, and a topic with data is deleted only if the user has
//! accepted the loss.

use std::collections::{BTreeMap, BTreeSet};

use topology::internal::access::Acl;

use super::lineage::name_shared;
use super::{Ownership, protection};
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::{Claim, Deletion};
use crate::resource::state::DesiredAccess;
use crate::resource::step::{Findings, REMOVED, Step};
use crate::resource::subject::model::{DeleteSubject, Subject};
use crate::resource::topic::diff::has_active_consumers;
use crate::resource::topic::model::DeleteTopic;
use crate::resource::topic::rename::ObservedRename;
use crate::resource::{Claimed, topic};

impl Ownership<'_> {
    /// Lists the owned resources that were removed from the manifest, or plans their deletion if that is requested.
    pub(super) fn handle_removed(&self, findings: &mut Findings) {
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
            let revoked = self.revoke_removed_access(findings);
            let topics = topics.iter().map(|(name, _)| format!("topic {name}"));
            let subjects = self.removed_subjects().map(|name| format!("subject {name}"));
            let rights = self.removed_acls().filter(|acl| self.successor(&Claimed::Right((*acl).clone())).is_none());
            let things: Vec<String> = topics.chain(subjects).chain(rights.map(ToString::to_string)).collect();
            let clients = self.other_removals().filter(|step| findings.steps.iter().all(|it| it.id != step.id));
            let clients = clients.map(|step| step.change.resource().to_string());
            let removed = self.claims.log.removed(self.desired).map(|(claimed, _)| claimed);
            let shared = removed.filter(|claimed| self.successor(claimed).is_some()).map(ToString::to_string);
            let staying: BTreeSet<String> = shared.chain(foreign.iter().cloned()).chain(revoked).collect();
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
        self.delete_subjects(findings);
        findings.steps.extend(
            self.removed_acls()
                .map(|acl| Step::new(format!("access/revoke/{acl}"), REMOVED, Change::RevokeRight(acl.clone()))),
        );
        self.revoke_removed_access(findings);
    }

    fn delete_subjects(&self, findings: &mut Findings) {
        let deleted = findings.steps.iter().filter(|step| matches!(step.change, Change::DeleteTopic(_)));
        let deleted: BTreeSet<String> = deleted.filter_map(|step| step.change.resource().name().cloned()).collect();
        let remains = |topic: &&str| self.observed.topics.contains_key(*topic) && !deleted.contains(*topic);
        for name in self.removed_subjects() {
            let Ok(subject) = name.to_owned().try_into() else { continue };
            let mut step = delete_subject(subject);
            step.risks.extend(topic_of(name).filter(remains).map(|topic| {
                format!(
                    "Topic `{topic}` remains, and its producers can no longer look up this schema. To keep the subject, \
                     run `topology release {name}`."
                )
            }));
            findings.steps.push(step);
        }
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

    /// The removed DENY ACLs, and the ACLs of principals that the manifest no longer names. The ACL diff has the rest.
    fn removed_acls(&self) -> impl Iterator<Item = &Acl> {
        let seen = self.existing_acls();
        let named = self.desired.access.as_ref().map_or_default(DesiredAccess::principals);
        let removed = self.claims.log.removed(self.desired);
        let rights =
            removed.filter_map(|(claimed, _)| if let Claimed::Right(acl) = claimed { Some(acl) } else { None });
        rights.filter(move |acl| seen.contains(acl) && (acl.is_denial || !named.contains(acl.principal.as_str())))
    }

    /// The steps that delete removed resources other than topics, subjects and ACLs.
    fn other_removals(&self) -> impl Iterator<Item = Step> {
        let owned = self.claims.log.removed(self.desired).filter(|(claimed, _)| self.owner(claimed).is_some());
        owned.filter_map(|(claimed, _)| claimed.removal(self.observed))
    }

    pub(crate) fn delete_topics(&self, topics: &[(&str, &Claim)], deletion: &Deletion, findings: &mut Findings) {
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
            } else if let Some(problem) = topic::rename::diff::only_copy(name, self.observed) {
                findings.problems.push(problem);
            } else if let Some(loss) = loss.as_ref().filter(|_| !deletion.accepted.contains(*name)) {
                losses.insert(name, loss.clone());
            } else {
                findings.steps.push(delete_topic(name, seen.records, loss.as_ref()));
            }
        }
        let subjects = self.removed_subjects().filter(|name| topic_of(name).is_some_and(|it| losses.contains_key(it)));
        findings.problems.extend((!losses.is_empty()).then(|| not_accepted(&losses, &subjects.collect::<Vec<_>>())));
        findings.notices.extend((!unknown.is_empty()).then_some(Notice::ReadersNotKnown { topics: unknown, groups }));
    }
}

fn delete_topic(name: &str, records: u64, loss: Option<&String>) -> Step {
    Step {
        irreversible: true,
        ..Step::new(
            format!("topic/{name}/delete"),
            REMOVED,
            Change::DeleteTopic(DeleteTopic { topic: name.to_owned(), records, accepted: loss.is_some() }),
        )
    }
}

pub(super) fn delete_subject(subject: Subject) -> Step {
    Step::new(format!("subject/{subject}/delete"), REMOVED, Change::DeleteSubject(DeleteSubject { subject }))
}

/// The topic that a subject would be named after, with the strategies `topic` and `topic-record`.
fn topic_of(subject: &str) -> Option<&str> {
    subject.rsplit_once('-').map(|(topic, _)| topic)
}

fn not_accepted(losses: &BTreeMap<&str, String>, subjects: &[&str]) -> Problem {
    let names: Vec<&str> = losses.keys().copied().collect();
    Problem {
        about: "topics".into(),
        what: format!("deleting these topics would lose data ({})", losses.len()),
        why: "The records of a deleted topic cannot be recovered.".into(),
        help: format!(
            "accept the loss with `--accept-loss {}`, or keep the topics with `topology release {}`",
            names.join(","),
            [names.as_slice(), subjects].concat().join(" ")
        ),
        details: losses.iter().map(|(name, loss)| format!("topic `{name}`: {loss}")).collect(),
    }
}
