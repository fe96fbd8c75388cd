//! Computes a digest of the schemas of a service's topics, so that `up` can restart a service that has a `command` when
//! a schema changes.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use topology::internal::ir::{Service, Side, SubjectVersion, Topology};

/// The digest of each subject, which also covers the subjects that it references.
pub(super) struct SchemaDigests<'t> {
    topology: &'t Topology,
    subjects: BTreeMap<String, u64>,
}

impl<'t> SchemaDigests<'t> {
    pub(super) fn new(topology: &'t Topology) -> Self {
        let mut subjects = BTreeMap::new();
        // Subjects come in dependency order, so the digests of their references are already known.
        for SubjectVersion { subject, pins, .. } in topology.subject_versions() {
            let mut hasher = DefaultHasher::new();
            subject.text.hash(&mut hasher);
            pins.iter().flatten().for_each(|version| version.hash(&mut hasher));
            for (_, referenced) in &subject.references {
                subjects.get(referenced).hash(&mut hasher);
            }
            subjects.insert(subject.name, hasher.finish());
        }
        Self { topology, subjects }
    }

    /// The digest of the schemas of all topics that a service reads or writes.
    pub(super) fn of(&self, service: &Service) -> u64 {
        let mut hasher = DefaultHasher::new();
        for topic in service.reads().chain(service.writes()).map(|topic| &self.topology[topic.value]) {
            for side in [Side::Key, Side::Value] {
                for (schema, _) in self.topology.named(topic, side) {
                    let subject = self.topology.subject_name(topic, side, schema);
                    subject.and_then(|subject| self.subjects.get(&subject)).hash(&mut hasher);
                }
            }
        }
        hasher.finish()
    }
}
