//! Names the other manifests that a plan affects: the owners of topics that get an ACL, the readers of a changed schema,
//! and the manifests that declare a changed subject.

use std::collections::{BTreeMap, BTreeSet};

use super::Ownership;
use crate::resource::Claimed;
use crate::resource::acl::index::AclIndex;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::notice::teams::{AffectedReader, ForeignTopicAcls, SharedSubjects, UnaffectedReader};
use crate::resource::ownership::external::{EXTERNAL_SCHEMAS, ExternalUse};
use crate::resource::step::Findings;
use crate::resource::subject::contracts;
use crate::resource::subject::reader::ReaderImpact;

const NOT_RECORDED: &str = "its schema is not recorded: an earlier release applied it, or the schema is too large";
const NOT_EXTERNAL: &str = "it declares the topic without `external: true`, so its schema is not recorded";
const NOT_DECLARED: &str = "it declares the topic without this schema";

impl Ownership<'_> {
    /// Names the owners of the topics that new ACLs match. These are notices, because a new risk of an ACL would
    /// invalidate the saved plans of earlier releases.
    pub(crate) fn name_topic_owners(&self, findings: &mut Findings) {
        let granted = AclIndex::of(
            findings
                .steps
                .iter()
                .filter_map(|step| if let Change::GrantRight(acl) = &step.change { Some(acl) } else { None }),
        );
        let mut owners: BTreeMap<&String, (Vec<String>, BTreeSet<String>)> = BTreeMap::new();
        for (claimed, claim) in self.records.iter().filter(|(_, claim)| claim.manifest != self.claimant.manifest) {
            let Claimed::Topic(topic) = claimed else { continue };
            let matching = granted.on_topic(topic);
            // Another team's topic is often hidden from this principal.
            if !matching.is_empty() && self.observed.topics.get(topic).is_none_or(|seen| claim.is_about(seen)) {
                let (topics, acls) = owners.entry(&claim.manifest).or_default();
                topics.push(topic.clone());
                acls.extend(matching.iter().map(ToString::to_string));
            }
        }
        for (manifest, (topics, acls)) in owners {
            findings.notices.push(Notice::AclsOnTopicsOfOther(ForeignTopicAcls {
                manifest: manifest.clone(),
                topics,
                acls: Vec::from_iter(acls),
            }));
        }
    }

    /// Says for each new schema which other manifests can read it. A reader that cannot is also a risk of the step.
    pub(super) fn check_readers(&self, findings: &mut Findings) {
        let mut checked = BTreeSet::new();
        // If a subject gets several versions, producers write the last.
        for step in findings.steps.iter_mut().rev() {
            let Change::RegisterSchema(change) = &step.change else { continue };
            if !checked.insert(change.subject.clone()) {
                continue;
            }
            for (manifest, topic, impact) in self.impacts(change.subject.as_str()) {
                let subject = change.subject.clone();
                findings.notices.push(match impact {
                    ReaderImpact::Unaffected => Notice::ReaderUnaffected(UnaffectedReader { manifest, topic, subject }),
                    ReaderImpact::Uncertain(why) => Notice::ReaderUncertain(AffectedReader { manifest, topic, subject, why }),
                    ReaderImpact::Broken(why) => {
                        step.risks.push(format!(
                            "This schema breaks manifest `{manifest}`, which reads topic `{topic}`: {why}. That team must \
                             update its schema and deploy before your producers do."
                        ));
                        Notice::ReaderBroken(AffectedReader { manifest, topic, subject, why })
                    }
                });
            }
        }
    }

    /// Each other manifest with a topic of this subject that it may read, and what the declared schema means for it.
    fn impacts(&self, subject: &str) -> Vec<(String, String, ReaderImpact)> {
        let Some((wanted, registry)) = self.desired.subjects.get(subject).zip(self.observed.registry.as_ref()) else {
            return Vec::new();
        };
        let writer = std::cell::LazyCell::new(|| contracts::declared(self.desired, wanted));
        let uncertain = |why: &str| ReaderImpact::Uncertain(why.to_owned());
        let impact = |used: &ExternalUse| match used.readers.get(subject) {
            Some(reader) => {
                Some(reader.as_ref()?.impact(Option::as_ref(&writer), wanted.policy.unwrap_or(registry.policy)))
            }
            None if used.unowned => Some(uncertain(NOT_EXTERNAL)),
            None if used.subjects.contains(subject) => Some(uncertain(NOT_RECORDED)),
            None => Some(uncertain(NOT_DECLARED)),
        };
        let mut impacts = Vec::new();
        for topic in self.topics_of(subject) {
            let external = self.uses_by_others(topic).filter_map(|used| Some((&used.manifest, impact(used)?)));
            let claim = self.own_record(&Claimed::Topic(topic.to_owned()));
            let sharing = claim
                .into_iter()
                .flat_map(|claim| &claim.needed_by)
                .map(|manifest| (manifest, uncertain(NOT_EXTERNAL)));
            impacts
                .extend(external.chain(sharing).map(|(manifest, impact)| (manifest.clone(), topic.to_owned(), impact)));
        }
        impacts
    }

    /// Names the other manifests that declare a subject whose schema or settings change.
    pub(super) fn name_subject_users(&self, findings: &mut Findings) {
        let mut affected: BTreeMap<&String, BTreeSet<String>> = BTreeMap::new();
        for step in findings.steps.iter().filter(|step| !step.change.is_ownership_only()) {
            let claimed = step.change.resource();
            let Claimed::Subject(subject) = &claimed else { continue };
            let sharing = self.own_record(&claimed).into_iter().flat_map(|claim| &claim.needed_by);
            let external = self.uses_by_others(EXTERNAL_SCHEMAS).filter(|used| used.shared_types.contains(subject));
            for manifest in sharing.chain(external.map(|used| &used.manifest)) {
                affected.entry(manifest).or_default().insert(subject.clone());
            }
        }
        for (manifest, subjects) in affected {
            findings.notices.push(Notice::SubjectsDeclaredByOther(SharedSubjects {
                manifest: manifest.clone(),
                subjects: Vec::from_iter(subjects),
            }));
        }
    }
}
