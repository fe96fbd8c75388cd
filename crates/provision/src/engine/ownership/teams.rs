//! Protects the manifests that share a cluster from each other.
//!
//! It records the external topics of a manifest, releases resources that have become external, names the manifests that
//! depend on a topic, and warns of changes to resources that the manifest may not own.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::Ownership;
use super::handover::hand_over;
use crate::model::problem::Problem;
use crate::resource::Claimed;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::external::{EXTERNAL_SCHEMAS, ExternalUse, ExternalUses};
use crate::resource::step::{EXTERNAL, Findings, Step};
use crate::resource::subject::reader::ReaderSchema;
use crate::resource::topic::model::{AlterConfig, CreateTopic};
use crate::resource::topic::rename::CopyRecords;
use crate::resource::topic::risk::configs::destructive_resets;

impl Ownership<'_> {
    /// The records that differ from the manifest's external and unowned topics.
    pub(crate) fn external_uses(&self) -> ExternalUses {
        let recorded = self.claims.external.iter().filter(|used| used.manifest == self.claimant.manifest);
        let mut recorded: BTreeMap<&str, &ExternalUse> = recorded.map(|used| (used.topic.as_str(), used)).collect_map();
        let is_new = |wanted: &ExternalUse| {
            let differs = |used: &ExternalUse| *wanted != ExternalUse { origin: wanted.origin.clone(), ..used.clone() };
            recorded.remove(wanted.topic.as_str()).is_none_or(|used| differs(used) && self.is_own(used))
        };
        let added = self.dependencies().filter(|_| !self.desired.destroys()).filter(is_new).collect();
        ExternalUses {
            added,
            removed: recorded.into_values().filter(|used| self.is_own(used)).cloned().collect(),
            ..ExternalUses::default()
        }
    }

    /// The records that the manifest should have.
    fn dependencies(&self) -> impl Iterator<Item = ExternalUse> {
        let external = self.desired.external.topics.iter().map(|(name, topic)| ExternalUse {
            topic: name.to_string(),
            manifest: self.claimant.manifest.clone(),
            origin: self.lineage.current.clone(),
            subjects: topic.subjects.clone(),
            readers: ReaderSchema::all(self.desired, &topic.subjects),
            ..ExternalUse::default()
        });
        let unowned = self.desired.topics.keys().filter(|name| self.is_unowned(&Claimed::Topic(name.to_string())));
        external.chain(self.external_schemas()).chain(unowned.map(|name| ExternalUse {
            origin: self.lineage.current.clone(),
            ..ExternalUse::of_unowned(name.as_str(), &self.claimant.manifest)
        }))
    }

    /// The record that lets the owner of a shared type name this manifest.
    fn external_schemas(&self) -> Option<ExternalUse> {
        let external = &self.desired.external;
        let of_topics: BTreeSet<&String> = external.topics.values().flat_map(|topic| &topic.subjects).collect();
        let names = external.subjects.keys().map(ToString::to_string);
        let shared_types: BTreeSet<String> = names.filter(|name| !of_topics.contains(name)).collect();
        (!shared_types.is_empty()).then(|| ExternalUse {
            origin: self.lineage.current.clone(),
            shared_types,
            ..ExternalUse::of_unowned(EXTERNAL_SCHEMAS, &self.claimant.manifest)
        })
    }

    /// Whether a record belongs to this manifest. A record from another origin may belong to a manifest of the same
    /// name, and removing it would leave that manifest's topic unprotected.
    fn is_own(&self, used: &ExternalUse) -> bool {
        let is_here = |id: &String| {
            self.lineage.current.as_ref() == Some(id) || self.desired.origin.as_ref().is_none_or(|origin| origin.is(id))
        };
        used.manifest == self.claimant.manifest && used.origin.as_ref().is_none_or(is_here)
    }

    /// The other manifests that declare a topic as external.
    fn external_users<'v>(&'v self, topic: &'v str) -> impl Iterator<Item = &'v String> {
        self.uses_by_others(topic).map(|used| &used.manifest)
    }

    pub(super) fn uses_by_others<'v>(&'v self, topic: &'v str) -> impl Iterator<Item = &'v ExternalUse> {
        let first = ExternalUse { topic: topic.to_owned(), ..ExternalUse::default() };
        let uses = self.claims.external.range(first..).take_while(move |used| used.topic == topic);
        // A manifest may have adopted the topic from another directory, and must not be stopped by its own record.
        let is_adopted = |used: &ExternalUse| used.unowned && used.manifest == self.claimant.manifest;
        uses.filter(move |used| !self.is_own(used) && !is_adopted(used))
    }

    /// All other manifests that declare a topic, apart from its owner.
    fn dependents<'v>(&'v self, topic: &'v str) -> impl Iterator<Item = &'v String> {
        let sharing = self.own_record(&Claimed::Topic(topic.to_owned())).into_iter().flat_map(|claim| &claim.needed_by);
        self.external_users(topic).chain(sharing)
    }

    /// The topics that a subject belongs to: by its name, or by the declarations of other manifests.
    pub(super) fn topics_of<'v>(&'v self, subject: &'v str) -> BTreeSet<&'v str> {
        let declared = self.claims.external.iter().filter(|used| used.subjects.contains(subject));
        declared.map(|used| used.topic.as_str()).chain(subject.rsplit_once('-').map(|(topic, _)| topic)).collect()
    }

    /// Releases the owned resources that are now declared as external.
    pub(super) fn release_external(&self, findings: &mut Findings) {
        let manifest = &self.claimant.manifest;
        for (claimed, claim) in self.records {
            if claim.manifest == *manifest && self.desired.is_external(claimed) && !self.lineage.is_foreign(claim) {
                let step = hand_over(claimed.clone(), Some(manifest.clone()), self.successor(claimed).cloned());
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
            what: format!("topic `{topic}` cannot be deleted: it is also declared by {}", names.join(", ")),
            why: "The services of these manifests read or write it.".into(),
            help: format!(
                "have these teams remove the topic from their manifests and apply; to override one, run `topology \
                 release {topic} --declared-by {first}`"
            ),
            details: Vec::new(),
        })
    }

    /// Refuses to delete the subjects of a topic that other manifests declare as external.
    pub(crate) fn keep_declared_subjects(&self, findings: &mut Findings) {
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
                    what: format!("subject `{subject}` cannot be deleted: another manifest declares its topic"),
                    details: self.external_users(topic).map(|manifest| format!("manifest `{manifest}`")).collect(),
                    ..problem
                },
            ));
        }
    }

    /// Names the other manifests that declare a topic whose name, settings or schemas change.
    pub(super) fn name_dependents(&self, findings: &mut Findings) {
        let mut affected: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for step in &mut findings.steps {
            let (claimed, replaced) = (step.change.resource(), self.replaced_topic(&step.change));
            let mut topics = match &claimed {
                Claimed::Topic(name) if modifies(&step.change) => BTreeSet::from([name.as_str()]),
                Claimed::Subject(name) if modifies(&step.change) || step.change.adds() => self.topics_of(name),
                _ => BTreeSet::new(),
            };
            topics.extend(replaced);
            for topic in topics {
                for manifest in self.dependents(topic) {
                    let is_first = affected.entry(manifest.clone()).or_default().insert(topic.to_owned());
                    step.risks.extend((is_first && replaced == Some(topic)).then(|| {
                        format!(
                            "Manifest `{manifest}` still declares the old name `{topic}`. Its services exchange no records \
                             with yours until that team changes it."
                        )
                    }));
                }
            }
        }
        let notice = |(manifest, topics)| Notice::DeclaredByOther { manifest, topics: Vec::from_iter(topics) };
        findings.notices.extend(affected.into_iter().map(notice));
    }

    /// The old name of the topic that a step of a rename creates or fills.
    fn replaced_topic(&self, change: &Change) -> Option<&str> {
        let (Change::CreateTopic(CreateTopic { topic, .. }) | Change::CopyRecords(CopyRecords { topic, .. })) = change
        else {
            return None;
        };
        Some(self.desired.renamed.get(topic)?.as_str())
    }

    /// Adds a risk to each step that registers the first schema for a topic of another manifest.
    pub(super) fn warn_of_foreign_schemas(&self, findings: &mut Findings) {
        for step in findings.steps.iter_mut().filter(|step| step.change.adds()) {
            let Claimed::Subject(subject) = step.change.resource() else { continue };
            for topic in self.topics_of(&subject).into_iter().filter(|topic| self.desired.topic(topic).is_some()) {
                step.risks.extend(self.other_owner(&Claimed::Topic(topic.to_owned())).map(|owner| {
                    format!(
                        "Manifest `{owner}` owns topic `{topic}` and has not registered this schema, so its consumers may \
                         be unable to read these records. Declare the topic with `external: true` to verify its format."
                    )
                }));
            }
        }
    }

    /// Adds a risk to each step that changes a resource which a manifest of the same name may own.
    pub(crate) fn warn_of_name_conflict(&self, findings: &mut Findings) {
        for step in findings.steps.iter_mut().filter(|step| modifies(&step.change) || step.change.destroys()) {
            let claimed = step.change.resource();
            if self.own_record(&claimed).is_some_and(|claim| self.lineage.is_ambiguous(claim)) {
                step.risks.push(format!(
                    "Another manifest that is also named `{}` may own this: it was applied from elsewhere, with \
                     different topics. If so, rename this manifest, and declare the other team's topics with \
                     `external: true`.",
                    self.claimant.manifest
                ));
            }
        }
    }

    /// Adds a risk to each step that changes a resource without an owner.
    pub(super) fn warn_of_unowned(&self, findings: &mut Findings) {
        for step in findings.steps.iter_mut().filter(|step| modifies(&step.change) || step.change.destroys()) {
            let claimed = step.change.resource();
            if self.is_unowned(&claimed) {
                step.risks.push(format!(
                    "This manifest does not own it. If another team manages it, {}, and it is left unchanged. Otherwise \
                     run `topology adopt`.",
                    self.external_declaration(&claimed).unwrap_or_default()
                ));
                findings.problems.extend(self.implicit_loss(&step.change));
            }
        }
    }

    /// Refuses a config reset that would delete records of an unowned topic only because the manifest omits the config.
    fn implicit_loss(&self, change: &Change) -> Option<Problem> {
        let Change::AlterConfig(AlterConfig { topic, config }) = change else { return None };
        let details = destructive_resets(self.observed.topics.get(topic.as_str())?, config);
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

    fn is_unowned(&self, claimed: &Claimed) -> bool {
        self.owner(claimed).is_none() && self.exists(claimed)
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

/// Whether a change modifies a resource without creating or deleting it.
fn modifies(change: &Change) -> bool {
    !change.adds() && !change.destroys() && !change.is_ownership_only()
}
