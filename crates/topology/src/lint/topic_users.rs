//! Finds the producers and consumers of each topic.

use crate::internal::ir::{ServiceId, TopicId, Topology};
use crate::source::Location;

/// The writers and readers of each topic, each with the location of its reference to the topic.
pub(super) struct TopicUsers {
    pub(super) writers: Vec<Vec<(ServiceId, Location)>>,
    pub(super) readers: Vec<Vec<(ServiceId, Location)>>,
}

impl TopicUsers {
    pub(super) fn of(topology: &Topology) -> Self {
        let count = topology.topics.len();
        let mut flows = Self { writers: vec![Vec::new(); count], readers: vec![Vec::new(); count] };
        for (id, service) in topology.services() {
            for topic in service.writes() {
                flows.writers[topic.value.index()].push((id, topic.location));
            }
            for topic in service.reads() {
                flows.readers[topic.value.index()].push((id, topic.location));
            }
        }
        flows
    }

    pub(super) fn is_written(&self, topic: TopicId) -> bool {
        !self.writers[topic.index()].is_empty()
    }

    pub(super) fn is_read(&self, topic: TopicId) -> bool {
        !self.readers[topic.index()].is_empty()
    }
}
