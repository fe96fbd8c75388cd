//! Keeps keys with their state when a key schema gets a new id, and warns where that is impossible.
//!
//! A key's partition is a hash of its bytes, which begin with the schema id. Declared topics follow the id that their
//! producers use. For internal topics, the plan that first changes the key schema pins the old id in a subject, which
//! the runtime reads. Until then the runtime partitions by the current id, so state that was written before pins
//! existed stays reachable.

use std::collections::{BTreeMap, BTreeSet};

use schema::Format;
use schema::internal::CollectMap as _;
use serde_json::json;
use topology::internal::ir::{FlowRole, FlowTopic, Service, Side, Topic, Topology};
use topology::name::TopicName;

use super::model::{Contract, RegisterSchema, Subject};
use super::sharing::is_left_to_others;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::ownership::Claims;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::{Findings, Step};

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

    pub(crate) fn of(topology: &Topology) -> Self {
        let mut partitioning = Self::default();
        for (service, processor) in topology.processors().filter(|(_, processor)| processor.has_state()) {
            let internal = topology.flow_topics(service);
            for topic in &internal {
                let pins: BTreeMap<_, _> = topology.partitioning_subjects(service, topic).into_iter().collect_map();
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
        if topic.key_version().is_some() || topic.is_unframed(Side::Key) {
            return;
        }
        let source = self.sources.entry((service.name.to_string(), topic.name.clone())).or_default();
        let schemas = topology.schemas_of(topic.key.value).into_iter();
        let subjects = schemas.filter_map(|schema| topology.subject_name(topic, Side::Key, schema));
        source.subjects.extend(subjects.map(|name| Subject(name.into())));
        source.changelogs.insert(store.name.clone());
    }
}

/// Adds the pins and notices that changed key schemas need. Runs after the subjects have been compared.
pub(crate) fn compare(desired: &Desired, observed: &Observed, claims: &Claims, findings: &mut Findings) {
    let Some(registry) = &observed.registry else { return };
    let outgoing = |subject: &Subject| {
        registry
            .subjects
            .get(subject)
            .filter(|_| desired.subjects.contains_key(subject) && !is_left_to_others(subject, desired, claims))?
            .outgoing()
    };
    for (pin, subjects) in &desired.partitioning.pins {
        let is_pinned = registry.subjects.get(pin).is_some_and(|seen| seen.latest.is_some());
        if let Some(current) = subjects.iter().find_map(outgoing).filter(|_| !is_pinned) {
            insert_pin(pin, current.id, subjects, &mut findings.steps);
        }
    }
    for ((service, topic), source) in &desired.partitioning.sources {
        let has_state = source.changelogs.iter().any(|changelog| observed.topics.contains_key(changelog.as_str()));
        if has_state && source.subjects.iter().any(|subject| outgoing(subject).is_some()) {
            let is_aggregate = desired.aggregates.values().any(|aggregate| aggregate == service);
            findings.notices.push(Notice::KeysMove {
                service: service.clone(),
                topic: topic.to_string(),
                is_aggregate,
            });
        }
    }
}

/// Registers the pin before the new versions, after which no plan can tell which id partitioned the state.
fn insert_pin(pin: &Subject, id: u32, subjects: &BTreeSet<Subject>, steps: &mut Vec<Step>) {
    let mut first = steps.len();
    for (index, step) in steps.iter_mut().enumerate() {
        if let Change::RegisterSchema(change) = &mut step.change
            && subjects.contains(&change.subject)
        {
            change.pinned_by = Some(pin.clone());
            first = first.min(index);
        }
    }
    let contract =
        Contract { format: Format::Avro, references: Vec::new(), metadata: None, rules: None, normalize: None };
    let schema = Partitioning::pin_schema(id);
    let change = RegisterSchema { subject: pin.clone(), before: None, schema, contract, pinned_by: None };
    let step = Step {
        irreversible: true,
        risks: vec![format!(
            "It pins schema id {id}, by which state is partitioned. Deleting it later moves keys away from their state."
        )],
        ..Step::new(
            format!("subject/{pin}/schema"),
            format!("keys of internal topics stay in the partitions that they have with schema id {id}"),
            Change::RegisterSchema(change),
        )
    };
    steps.insert(first, step);
}
