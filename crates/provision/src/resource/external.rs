//! The topics and subjects that a manifest uses and another team manages.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::ir::{Payload, Service, Side, Topic, Topology};
use topology::name::TopicName;

use super::Claimed;
use super::state::Desired;
use super::subject::model::{DesiredSubject, Subject};

/// What a manifest expects of resources that it never changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct External {
    /// The topics that are declared with `external: true`.
    pub topics: BTreeMap<TopicName, ExternalTopic>,
    /// Their subjects, those that are declared as external, and the subjects that these reference. A type that the
    /// manifest's own topics use too is also in [`Desired::subjects`], and is changed only if the manifest owns it.
    pub subjects: BTreeMap<Subject, ExternalSubject>,
}

/// The expectations of an external topic.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExternalTopic {
    /// The partition count, if declared.
    pub partitions: Option<u32>,
    /// Whether it is declared as compacted, so that services accept tombstones.
    pub compacted: bool,
    /// The declared `max.message.bytes`.
    pub max_message_bytes: Option<i64>,
    /// The aggregate whose events it stores.
    pub aggregate: Option<String>,
    /// The subjects of its declared schemas.
    pub subjects: BTreeSet<String>,
    /// For a key or a value that is declared as a string or a number: the subject that a schema for it would have, and
    /// the manifest key that declares it.
    pub primitives: BTreeMap<Subject, &'static str>,
}

/// The manifest's copy of another team's schema, and how it is used.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExternalSubject {
    /// The schema, without registry settings.
    pub schema: DesiredSubject,
    /// Whether records are decoded with it.
    pub is_read: bool,
    /// If exactly this schema must be registered, a sentence that explains why.
    pub needs_id: Option<String>,
}

impl External {
    pub(crate) fn of(topology: &Topology) -> Self {
        let mut external = Self::default();
        for found in topology.external_subject_versions() {
            let DesiredSubject { format, schema, references, .. } = DesiredSubject::of(topology, &found);
            let schema = DesiredSubject { references, ..DesiredSubject::new(format, schema) };
            let unused = ExternalSubject { schema, is_read: false, needs_id: None };
            external.subjects.insert(Subject::pinned(&found.subject.name, found.version), unused);
        }
        let read: BTreeSet<_> = topology.services.iter().flat_map(Service::reads).map(|topic| topic.value).collect();
        let writes =
            || topology.services.iter().flat_map(|service| service.writes().map(move |to| (to.value, service)));
        let mut writers: BTreeMap<_, _> = writes().collect_map();
        let aggregates: BTreeMap<_, _> = writes().filter(|(_, service)| service.is_aggregate()).collect_map();
        // An aggregate forwards commands to the partitions of their keys.
        for aggregate in topology.services.iter().filter(|service| service.is_aggregate()) {
            writers.extend(aggregate.reads_as_group().map(|commands| (commands.value, aggregate)));
        }
        for (id, topic) in topology.topics().filter(|(_, topic)| topic.external.is_some()) {
            let writer = writers.get(&id).copied();
            let expected = ExternalTopic::of(topology, topic, aggregates.get(&id).copied());
            let is_read = read.contains(&id) || writer.is_none() || expected.aggregate.is_some();
            for name in &expected.subjects {
                let Some(subject) = external.subjects.get_mut(name.as_str()) else { continue };
                subject.is_read |= is_read;
                if let Some(writer) = writer {
                    let why = format!("Service `{}` writes topic `{}` with this schema.", writer.name, topic.name);
                    subject.needs_id = Some(why);
                }
            }
            external.topics.insert(topic.name.clone(), expected);
        }
        external
    }

    /// The subjects that must not have a schema, because the manifest declares a primitive type in its place.
    pub(crate) fn primitive_subjects(&self) -> impl Iterator<Item = &Subject> {
        self.topics.values().flat_map(|topic| topic.primitives.keys())
    }

    /// Whether the topic of this name is external.
    pub fn has_topic(&self, name: &str) -> bool {
        !self.topics.is_empty() && name.parse().is_ok_and(|name: TopicName| self.topics.contains_key(&name))
    }
}

impl ExternalTopic {
    fn of(topology: &Topology, topic: &Topic, aggregate: Option<&Service>) -> Self {
        let is_primitive =
            |side: &Side| matches!(topic.payload(*side).value, Payload::String | Payload::Int | Payload::Long);
        let subject = |side: Side| (Subject(format!("{}-{}", topic.name, side.as_str()).into()), side.as_str());
        Self {
            subjects: subject_names(topology, topic),
            primitives: [Side::Key, Side::Value].into_iter().filter(is_primitive).map(subject).collect_map(),
            partitions: topic.known_partitions().map(|_| topic.partitions.value.get()),
            compacted: topic.tombstones,
            max_message_bytes: topic.config.get("max.message.bytes").and_then(|limit| limit.value.parse().ok()),
            aggregate: aggregate.map(|aggregate| aggregate.name.to_string()),
        }
    }
}

impl Desired {
    /// Notes the external subjects that must have exactly the declared schema for the manifest's own resources.
    pub(super) fn require_external_ids(&mut self, topology: &Topology) {
        if self.external.subjects.is_empty() {
            return;
        }
        let mut external = std::mem::take(&mut self.external.subjects);
        for topic in topology.managed_topics() {
            for name in subject_names(topology, topic) {
                let Some(subject) = external.get_mut(name.as_str()) else { continue };
                subject.needs_id.get_or_insert_with(|| format!("Topic `{}` of this manifest uses it.", topic.name));
            }
        }
        for (name, wanted) in self.subjects.iter().chain(&self.pinned.earlier_versions) {
            for to in &wanted.references {
                let Some(subject) = external.get_mut(&to.subject) else { continue };
                subject.needs_id.get_or_insert_with(|| format!("Subject `{name}` of this manifest references it."));
            }
        }
        self.external.subjects = external;
        for ((service, topic), source) in &self.partitioning.sources {
            for name in &source.subjects {
                let Some(subject) = self.external.subjects.get_mut(name) else { continue };
                subject.needs_id.get_or_insert_with(|| {
                    format!(
                        "The state of `{service}` is partitioned by the keys of `{topic}`, which contain the schema id."
                    )
                });
            }
        }
    }

    /// Whether a resource is an external topic or a subject of one.
    pub(crate) fn is_external(&self, claimed: &Claimed) -> bool {
        match claimed {
            Claimed::Topic(name) => self.external.has_topic(name),
            // The manifest may declare the topic without its schemas, so the name counts too.
            Claimed::Subject(name) => {
                let is_named_after = name.rsplit_once('-').is_some_and(|(topic, _)| self.external.has_topic(topic));
                (self.external.subjects.contains_key(name.as_str()) || is_named_after) && !claimed.is_declared(self)
            }
            _ => false,
        }
    }

    /// The schema of a subject, managed or external, current or pinned.
    pub(crate) fn schema(&self, name: &Subject) -> Option<&DesiredSubject> {
        let managed = self.subjects.get(name).or_else(|| self.pinned.earlier_versions.get(name));
        managed.or_else(|| Some(&self.external.subjects.get(name)?.schema))
    }
}

pub(super) fn subject_names(topology: &Topology, topic: &Topic) -> BTreeSet<String> {
    let of_side = |side| {
        let schemas = topology.named(topic, side).into_iter().filter(move |_| !topic.is_unframed(side));
        schemas.filter_map(move |(schema, _)| topology.subject_name(topic, side, schema))
    };
    [Side::Key, Side::Value].into_iter().flat_map(of_side).collect()
}
