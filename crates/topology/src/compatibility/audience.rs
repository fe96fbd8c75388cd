//! Finds the services that use each subject, to name them in findings.

use std::collections::BTreeMap;

use crate::internal::ir::{Side, TopicId, Topology};

/// The services that use a schema.
#[derive(Clone, Debug, Default)]
pub struct Audience {
    /// The description of the compared schema, such as "subject `orders-value`"; empty if two files are compared.
    pub subject: String,
    /// The services that write records with the schema.
    pub writers: Vec<String>,
    /// The services that read those records.
    pub readers: Vec<String>,
}

impl Audience {
    /// Whether the subject is that of a repartition topic, which only its own flow writes and reads.
    pub(super) fn is_one_flow(&self) -> bool {
        self.subject.contains("-repartition-") && self.writers.len() == 1 && self.writers == self.readers
    }

    /// The suffix " of SUBJECT" for a message; empty if two files are compared.
    pub(super) fn of_subject(&self) -> String {
        if self.subject.is_empty() { String::new() } else { format!(" of {}", self.subject) }
    }
}

/// The writers and readers of each subject, by subject name, including subjects that are only referenced.
pub fn audiences(topology: &Topology) -> BTreeMap<String, Audience> {
    let users = Users::of(topology);
    let mut audiences: BTreeMap<String, Audience> = BTreeMap::new();
    for (id, topic) in topology.topics() {
        for side in [Side::Key, Side::Value] {
            for (schema, _) in topology.named(topic, side) {
                let Some(name) = topology.subject_name(topic, side, schema) else { continue };
                let subject = format!("subject `{name}`");
                let audience = audiences.entry(name).or_insert(Audience { subject, ..Audience::default() });
                audience.writers.extend(users.writers.get(&id).cloned().unwrap_or_default());
                audience.readers.extend(users.readers.get(&id).cloned().unwrap_or_default());
            }
        }
    }
    for service in &topology.services {
        for topic in topology.flow_topics(service) {
            for (_, name) in [Side::Key, Side::Value].into_iter().flat_map(|side| topic.subjects(topology, side)) {
                let (subject, own) = (format!("subject `{name}`"), vec![service.name.to_string()]);
                audiences.insert(name, Audience { subject, writers: own.clone(), readers: own });
            }
        }
    }
    // A service that uses a schema also uses its references.
    for subject in topology.subjects().iter().rev() {
        let Some(users) = audiences.get(&subject.name).cloned() else { continue };
        for (_, target) in &subject.references {
            let subject = format!("subject `{target}`");
            let audience = audiences.entry(target.clone()).or_insert(Audience { subject, ..Audience::default() });
            audience.writers.extend_from_slice(&users.writers);
            audience.readers.extend_from_slice(&users.readers);
        }
    }
    for audience in audiences.values_mut() {
        for names in [&mut audience.writers, &mut audience.readers] {
            names.sort_unstable();
            names.dedup();
        }
    }
    audiences
}

#[derive(Default)]
struct Users {
    writers: BTreeMap<TopicId, Vec<String>>,
    readers: BTreeMap<TopicId, Vec<String>>,
}

impl Users {
    fn of(topology: &Topology) -> Self {
        let mut users = Self::default();
        for service in &topology.services {
            for topic in service.writes() {
                users.writers.entry(topic.value).or_default().push(service.name.to_string());
            }
            for topic in service.reads() {
                users.readers.entry(topic.value).or_default().push(service.name.to_string());
            }
        }
        for connector in topology.existing_connectors() {
            for topic in connector.writes() {
                users.writers.entry(topic.value).or_default().push(connector.name.to_string());
            }
            for topic in connector.reads() {
                users.readers.entry(topic.value).or_default().push(connector.name.to_string());
            }
        }
        users
    }
}
