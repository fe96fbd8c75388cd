//! The registered versions that the keys of topics are pinned to.
//!
//! The schema id is part of a key's bytes, and so decides its partition. With `key_version`, that id no longer follows
//! the schema file. Generated code has the version that the topic declares, and a variable passes an override.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::{FlowTopic, Namespace, Overrides, Payload, Service, Side, Topic, Topology};

impl Namespace {
    /// The environment variable with the overrides of `key_version`, such as `guests=2,rooms=1`.
    pub const KEY_VERSIONS_VARIABLE: &str = "TOPOLOGY_KEY_VERSIONS";
}

impl Topic {
    /// Its `key_version` in the selected environment.
    pub fn key_version(&self) -> Option<u32> {
        self.key_version.as_ref().map(|version| version.value.get())
    }
}

impl Topology {
    /// The subject of a topic's keys, if they have exactly one schema.
    pub fn key_subject(&self, topic: &Topic) -> Option<String> {
        let Payload::Schema(schema) = topic.key.value else { return None };
        self.subject_name(topic, Side::Key, schema)
    }

    /// The subjects that only keys with a `key_version` use. No writer needs the id of their schema file, so it is
    /// registered only if the subject has no version.
    pub fn pinned_key_subjects(&self) -> BTreeSet<String> {
        let pinned = self.existing_topics().filter(|topic| topic.key_version().is_some());
        let mut subjects: BTreeSet<String> = pinned.filter_map(|topic| self.key_subject(topic)).collect();
        if subjects.is_empty() {
            return subjects;
        }
        for (topic, side) in self.existing_topics().flat_map(|topic| [(topic, Side::Key), (topic, Side::Value)]) {
            if side == Side::Value || topic.key_version().is_none() {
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
        let processor = service.processor().filter(|_| !self.schemas_of(topic.key).is_empty())?;
        let parts = processor.parts().into_iter().filter(|part| part.has(topic.role, processor));
        let mut sources = parts.flat_map(|part| self.sources_keyed_by(&part, topic.key));
        sources.find(|source| source.key.value == topic.key && self.has_key_version_anywhere(source))
    }

    /// Whether a topic has a `key_version` in any environment. No environment may be selected.
    pub(crate) fn has_key_version_anywhere(&self, topic: &Topic) -> bool {
        topic.key_version().is_some()
            || self
                .environments
                .iter()
                .any(|it| self.overridden_key_versions(&it.overrides).contains_key(topic.name.as_str()))
    }

    /// The variable that passes the selected environment's overrides of `key_version` to a service, if there are any.
    pub fn key_versions_variable(&self) -> Option<(&'static str, String)> {
        let versions = self.overridden_key_versions(self.selected_overrides()?).into_iter();
        let pairs: Vec<String> = versions.map(|(topic, version)| format!("{topic}={version}")).collect();
        (!pairs.is_empty()).then(|| (Namespace::KEY_VERSIONS_VARIABLE, pairs.join(",")))
    }

    /// The values of `key_version` that an environment sets, by the declared name of the topic.
    fn overridden_key_versions(&self, overrides: &Overrides) -> BTreeMap<&str, u32> {
        let versions = overrides.topics.iter().filter_map(|(id, entry)| {
            Some((self.as_declared()[*id].name.as_str(), entry.value.key_version.as_ref()?.value.get()))
        });
        versions.collect_map()
    }
}
