//! Finds the producers and consumers of each topic.

use crate::ir::{ServiceId, TopicId, Topology};
use crate::source::Location;

/// The services around each topic, each with the place where it names the topic.
pub(super) struct Flows {
    /// For each topic those that write it.
    pub(super) writers: Vec<Vec<(ServiceId, Location)>>,
    /// For each topic those that read it.
    pub(super) readers: Vec<Vec<(ServiceId, Location)>>,
}

impl Flows {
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
