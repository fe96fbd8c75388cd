//! The registered versions that the keys of topics are pinned to.
//!
//! The schema id is part of a key's bytes, and so decides its partition. With `key_version`, that id no longer follows
//! the schema file. Generated code has the version that the topic declares, and a variable passes an override.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use super::{FlowTopic, Namespace, Payload, Service, Side, Topic, Topology};
use crate::source::Spanned;

/// The values of `key_version`, by the declared name of the topic.
pub(crate) type KeyVersions = BTreeMap<String, Spanned<NonZeroU32>>;

impl Namespace {
    /// The environment variable with the overrides of `key_version`, such as `guests=2,rooms=1`.
    pub const KEY_VERSIONS_VARIABLE: &str = "TOPOLOGY_KEY_VERSIONS";
}

impl Topology {
    /// The `key_version` of a topic in the selected environment.
    pub fn key_version(&self, topic: &Topic) -> Option<u32> {
        let name = topic.name.as_str().strip_prefix(self.prefix_of(topic))?;
        let overridden = self.selected_extension().and_then(|environment| environment.key_versions.get(name));
        overridden.or_else(|| self.extensions.key_versions.get(name)).map(|version| version.value.get())
    }

    /// The subject of a topic's keys, if they have exactly one schema.
    pub fn key_subject(&self, topic: &Topic) -> Option<String> {
        let Payload::Schema(schema) = topic.key.value else { return None };
        self.subject_name(topic, Side::Key, schema)
    }

    /// The subjects that only keys with a `key_version` use. No writer needs the id of their schema file, so it is
    /// registered only if the subject has no version.
    pub fn pinned_key_subjects(&self) -> BTreeSet<String> {
        let pinned = self.existing_topics().filter(|topic| self.key_version(topic).is_some());
        let mut subjects: BTreeSet<String> = pinned.filter_map(|topic| self.key_subject(topic)).collect();
        if subjects.is_empty() {
            return subjects;
        }
        for (topic, side) in self.existing_topics().flat_map(|topic| [(topic, Side::Key), (topic, Side::Value)]) {
            if side == Side::Value || self.key_version(topic).is_none() {
                let schemas = self.schemas_of(topic.payload(side).value).into_iter();
                for subject in schemas.filter_map(|schema| self.subject_name(topic, side, schema)) {
                    subjects.remove(&subject);
                }
            }
        }
        for (_, referenced) in self.subjects().iter().flat_map(|subject| &subject.references) {
            subjects.remove(referenced);
        }
        subjects
    }

    /// The declared topic that an internal topic is co-partitioned with, if it has a `key_version` in any environment.
    /// No environment may be selected.
    pub fn pinned_source(&self, service: &Service, topic: &FlowTopic) -> Option<&Topic> {
        let processor = service.processor()?;
        let parts = processor.parts().into_iter().filter(|part| part.has(topic.role, processor));
        let mut sources = parts.flat_map(|part| self.sources_keyed_by(&part, topic.key));
        sources.find(|source| source.key.value == topic.key && self.has_key_version_anywhere(source))
    }

    /// Whether a topic has a `key_version` in any environment. No environment may be selected.
    pub(crate) fn has_key_version_anywhere(&self, topic: &Topic) -> bool {
        let mut environments = self.extensions.environments.values();
        self.key_version(topic).is_some()
            || environments.any(|environment| environment.key_versions.contains_key(topic.name.as_str()))
    }

    /// The variable that passes the selected environment's overrides of `key_version` to a service, if there are any.
    pub fn key_versions_variable(&self) -> Option<(&'static str, String)> {
        let versions = self.selected_extension()?.key_versions.iter();
        let pairs: Vec<String> = versions.map(|(topic, version)| format!("{topic}={}", version.value)).collect();
        (!pairs.is_empty()).then(|| (Namespace::KEY_VERSIONS_VARIABLE, pairs.join(",")))
    }
}
