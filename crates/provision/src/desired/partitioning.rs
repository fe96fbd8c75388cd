//! The key schemas on whose ids the placement of state depends.
//!
//! A key's partition is a hash of its bytes, which begin with the schema id. For internal topics the id can be pinned in a subject
//! of the registry, which the runtime reads. Declared topics follow the id that their producers use.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use topology::Topology;
use topology::ir::{FlowRole, FlowTopic, Service, Side, Topic};
use topology::name::TopicName;

use super::Subject;

/// The subjects of keys by which state is partitioned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Partitioning {
    /// Each partitioning subject, with the key subjects of the internal topics whose schema id it pins.
    pub pins: BTreeMap<Subject, BTreeSet<Subject>>,
    /// The declared topics with key schemas that stateful stages read without repartitioning, by service and topic.
    pub sources: BTreeMap<(String, TopicName), KeyedSource>,
}

/// A declared topic whose partitions are those of a state store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyedSource {
    /// The subjects of its keys.
    pub subjects: BTreeSet<Subject>,
    /// The changelogs of the state.
    pub changelogs: BTreeSet<TopicName>,
}

impl Partitioning {
    /// The Avro schema that a partitioning subject holds. The name of its record has the version of this format.
    ///
    /// `id` is a number, or a placeholder for one.
    pub fn pin_schema(id: impl Into<serde_json::Value>) -> String {
        let field = json!({ "name": "schema_id", "type": "long", "default": id.into() });
        json!({ "type": "record", "name": "TopologyPartitioning1", "fields": [field] }).to_string()
    }

    pub(super) fn of(topology: &Topology) -> Self {
        let mut partitioning = Self::default();
        for (service, processor) in topology.processors().filter(|(_, processor)| processor.has_state()) {
            let internal = topology.flow_topics(service);
            for topic in &internal {
                let pins: BTreeMap<_, _> = topology.partitioning_subjects(service, topic).into_iter().collect();
                for (schema, subject) in topic.subjects(topology, Side::Key) {
                    let Some(pin) = pins.get(&schema) else { continue };
                    partitioning.pins.entry(Subject(pin.as_str().into())).or_default().insert(Subject(subject.into()));
                }
            }
            for part in processor.parts() {
                let stores = internal.iter().filter(|topic| matches!(topic.role, FlowRole::Changelog(_)));
                for store in stores.filter(|store| part.has(store.role, processor)) {
                    for topic in topology.sources_keyed_by(&part, processor.stage(store.role.stage()).key) {
                        partitioning.add_source(topology, service, topic, store);
                    }
                }
            }
        }
        partitioning
    }

    fn add_source(&mut self, topology: &Topology, service: &Service, topic: &Topic, store: &FlowTopic) {
        let source = self.sources.entry((service.name.to_string(), topic.name.clone())).or_default();
        let schemas = topology.schemas_of(topic.key.value).into_iter();
        let subjects = schemas.filter_map(|schema| topology.subject_name(topic, Side::Key, schema));
        source.subjects.extend(subjects.map(|name| Subject(name.into())));
        source.changelogs.insert(store.name.clone());
    }
}
