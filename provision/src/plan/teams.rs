//! Protects the manifests that share a cluster from each other.
//!
//! It records the external topics of a manifest, releases what has become external, names the manifests that depend on a
//! topic, and warns of changes to resources that the manifest may not own.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::change::{AlterConfig, Change};
use super::claims::View;
use super::findings::{Findings, Notice, Problem, Step};
use super::handover::hand_over;
use super::risks::lossy_resets;
use crate::claims::{Claimed, ExternalUse};

/// The reason of a step that releases a resource, which unlike other changes of owner needs no `--delete`.
pub(crate) const EXTERNAL: &str = "it is declared as external";

/// The changes to the records of external topics. They accompany a plan and are not steps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ExternalUses {
    /// The records to write.
    pub added: Vec<ExternalUse>,
    /// The records to delete.
    pub removed: Vec<ExternalUse>,
}

impl ExternalUses {
    /// Whether no record changes.
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }
}

impl View<'_> {
    /// The records that differ from the manifest's external topics.
    pub(super) fn external_uses(&self) -> ExternalUses {
        let (manifest, external) = (&self.claimant.manifest, &self.desired.external);
        let recorded = self.claims.external.iter().filter(|used| used.manifest == *manifest);
        let known: BTreeMap<&str, _> = recorded.clone().map(|used| (used.topic.as_str(), used)).collect();
        let added = external.topics.iter().filter(|(name, topic)| {
            let is_current = |used: &&ExternalUse| used.subjects == topic.subjects || !self.is_own(used);
            !self.desired.destroys() && !known.get(name.as_str()).is_some_and(is_current)
        });
        let added = added.map(|(name, topic)| ExternalUse {
            topic: name.to_string(),
            manifest: manifest.clone(),
            origin: self.lineage.current.clone(),
            subjects: topic.subjects.clone(),
        });
        let removed = recorded.filter(|used| self.is_own(used));
        let removed = removed.filter(|used| self.desired.destroys() || !external.has_topic(&used.topic));
        ExternalUses { added: added.collect(), removed: removed.cloned().collect() }
    }

    /// A record from another origin may be that of a namesake, and removing it would expose that manifest's topic.
    fn is_own(&self, used: &ExternalUse) -> bool {
        let is_here = |id: &String| {
            self.lineage.current.as_ref() == Some(id) || self.desired.origin.as_ref().is_none_or(|origin| origin.is(id))
        };
        used.manifest == self.claimant.manifest && used.origin.as_ref().is_none_or(is_here)
    }

    /// The other manifests that declare a topic as external.
    fn external_users<'v>(&'v self, topic: &'v str) -> impl Iterator<Item = &'v String> {
        let first =
            ExternalUse { topic: topic.to_owned(), manifest: String::new(), origin: None, subjects: BTreeSet::new() };
        let uses = self.claims.external.range(first..).take_while(move |used| used.topic == topic);
        uses.filter(|used| !self.is_own(used)).map(|used| &used.manifest)
    }

    /// The topics that a subject belongs to: by its name, or by the declarations of other manifests.
    fn topics_of<'v>(&'v self, subject: &'v str) -> BTreeSet<&'v str> {
        let declared = self.claims.external.iter().filter(|used| used.subjects.contains(subject));
        declared.map(|used| used.topic.as_str()).chain(subject.rsplit_once('-').map(|(topic, _)| topic)).collect()
    }

    /// Releases the owned resources that are now declared as external.
    pub(super) fn release_external(&self, findings: &mut Findings) {
        let manifest = &self.claimant.manifest;
        for (claimed, claim) in self.claimed {
            if claim.manifest == *manifest && self.desired.is_external(claimed) && !self.lineage.is_foreign(claim) {
                let step = hand_over(claimed.clone(), Some(manifest.clone()), self.heir(claimed).cloned());
                findings.steps.push(Step { reason: EXTERNAL.into(), ..step });
            }
        }
    }

    /// Refuses to delete a topic that other manifests declare as external.
    pub(super) fn still_declared(&self, topic: &str) -> Option<Problem> {
        let users: Vec<&String> = self.external_users(topic).collect();
        let first = users.first()?;
        let names: Vec<String> = users.iter().map(|manifest| format!("`{manifest}`")).collect();
        Some(Problem {
            about: format!("topic/{topic}"),
            what: format!("topic `{topic}` cannot be deleted: it is declared as external by {}", names.join(", ")),
            why: "The services of these manifests read or write it.".into(),
            help: format!(
                "have these teams remove the topic from their manifests and apply; to override one, run `topology \
                 release {topic} --declared-by {first}`"
            ),
            details: Vec::new(),
        })
    }

    /// Refuses to delete the subjects of a topic that other manifests declare as external.
    pub(super) fn keep_declared_subjects(&self, findings: &mut Findings) {
        for step in &findings.steps {
            let subject = match &step.change {
                Change::DeleteSubject(change) => &change.subject,
                Change::DeleteVersion(change) if change.version == 1 => &change.subject,
                _ => continue,
            };
            let declared = |topic| Some((topic, self.still_declared(topic)?));
            findings.problems.extend(self.topics_of(subject.as_str()).into_iter().filter_map(declared).map(
                |(topic, problem)| Problem {
                    about: format!("subject/{subject}"),
                    what: format!("subject `{subject}` cannot be deleted: its topic is declared as external elsewhere"),
                    details: self.external_users(topic).map(|manifest| format!("manifest `{manifest}`")).collect(),
                    ..problem
                },
            ));
        }
    }

    /// Names the other manifests that declare a topic whose settings or schemas change.
    pub(super) fn name_dependents(&self, findings: &mut Findings) {
        let mut affected: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for step in findings.steps.iter().filter(|step| modifies(&step.change)) {
            let claimed = step.change.subject_matter();
            let topics = match &claimed {
                Claimed::Topic(name) => BTreeSet::from([name.as_str()]),
                Claimed::Subject(name) => self.topics_of(name),
                _ => continue,
            };
            for topic in topics {
                let sharing =
                    self.ours(&Claimed::Topic(topic.to_owned())).into_iter().flat_map(|claim| &claim.needed_by);
                for manifest in self.external_users(topic).chain(sharing) {
                    affected.entry(manifest.clone()).or_default().insert(topic.to_owned());
                }
            }
        }
        let notice = |(manifest, topics)| Notice::DeclaredByOther { manifest, topics: Vec::from_iter(topics) };
        findings.notices.extend(affected.into_iter().map(notice));
    }

    /// Adds a risk to each step that changes what no manifest owns, or what a manifest of the same name may own.
    pub(super) fn warn_of_ownership(&self, findings: &mut Findings) {
        for step in findings.steps.iter_mut().filter(|step| modifies(&step.change) || step.change.destroys()) {
            let claimed = step.change.subject_matter();
            if self.ours(&claimed).is_some_and(|claim| self.lineage.is_doubtful(claim)) {
                step.risks.push(format!(
                    "Another manifest that is also named `{}` may own this: it was applied from elsewhere, with \
                     different topics. If so, rename this manifest, and declare the other team's topics with \
                     `external: true`.",
                    self.claimant.manifest
                ));
            } else if self.manifest(&claimed).is_none() && self.exists(&claimed) {
                step.risks.push(format!(
                    "This manifest does not own {claimed}. If another team manages it, declare the topic with \
                     `external: true`, and it is left unchanged."
                ));
                findings.problems.extend(self.implicit_loss(&step.change));
            }
        }
    }

    /// Refuses to delete records of a topic without an owner only because the manifest omits one of its settings.
    fn implicit_loss(&self, change: &Change) -> Option<Problem> {
        let Change::AlterConfig(AlterConfig { topic, config }) = change else { return None };
        let details = lossy_resets(self.observed.topics.get(topic.as_str())?, config);
        (!details.is_empty()).then(|| Problem {
            about: format!("topic/{topic}"),
            what: format!(
                "topic `{topic}` is not owned by this manifest, and resetting its settings would delete records"
            ),
            why: "A setting that the manifest does not declare is reset to the broker's default.".into(),
            help: format!(
                "declare the topic with `external: true` if another team manages it; otherwise declare these settings, \
                 or run `topology adopt {topic}` first"
            ),
            details,
        })
    }

    /// Whether a resource is an existing topic or subject.
    fn exists(&self, claimed: &Claimed) -> bool {
        match claimed {
            Claimed::Topic(name) => self.observed.topics.contains_key(name),
            Claimed::Subject(name) => {
                let seen = self.observed.registry.as_ref().and_then(|registry| registry.subjects.get(name.as_str()));
                seen.is_some_and(|seen| seen.latest.is_some())
            }
            _ => false,
        }
    }
}

/// Whether a step changes a resource that stays.
fn modifies(change: &Change) -> bool {
    !change.adds() && !change.destroys() && !change.is_note()
}
