//! Decides what a rebuild of a processor's state covers. The CLI and the service's `admin replay` both use this module.

use std::collections::BTreeSet;

use super::{Service, Start, TopicId, Topology};
use crate::compatibility::internal::source_warnings;

impl Topology {
    /// The compacted output topics that a rebuild covers: those that no other service writes.
    pub fn rebuilt_tables(&self, service: &Service) -> Vec<&str> {
        let own = self.output_tables(service).into_iter().filter(|topic| !self.has_other_writer(service, *topic));
        own.map(|topic| self[topic].name.as_str()).collect()
    }

    /// Warnings about declarations that can make the rebuilt state of a processor differ from its current state.
    pub fn rebuild_warnings(&self, service: &Service) -> BTreeSet<String> {
        let sources = source_warnings(self, service).into_iter();
        let shared = self.output_tables(service).into_iter().filter(|topic| self.has_other_writer(service, *topic));
        let shared = shared
            .map(|topic| format!("`{}` is not rebuilt, because another service also writes it", self[topic].name));
        let late = service.reading().filter(|reading| reading.start == Start::Latest).map(|_| {
            format!("`{}` has `start: latest`: the rebuilt state will also include earlier records", service.name)
        });
        sources.chain(shared).chain(late).collect()
    }

    fn output_tables(&self, service: &Service) -> BTreeSet<TopicId> {
        service.writes().map(|topic| topic.value).filter(|topic| self[*topic].tombstones).collect()
    }

    fn has_other_writer(&self, service: &Service, topic: TopicId) -> bool {
        let others = self.services.iter().filter(|other| other.name != service.name);
        others.flat_map(Service::writes).any(|written| written.value == topic)
    }
}
