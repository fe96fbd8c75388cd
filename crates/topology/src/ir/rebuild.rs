//! Decides what a rebuild of a processor's state covers. The CLI and the service's `admin replay` both use this module.

use std::collections::BTreeSet;

use super::{Operation, Service, Start, TopicId, Topology};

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

/// Warnings about the inputs that do not return the same records when a processor reads them again.
pub fn source_warnings(topology: &Topology, service: &Service) -> Vec<String> {
    let stages = service.processor().into_iter().flat_map(|processor| &processor.flow);
    let sources = stages.filter_map(|stage| {
        let topic = &topology[stage.operation.source()?.value];
        let reason = match stage.operation {
            Operation::Global { .. } => "is a global table: lookups use its current rows, not the historical ones",
            Operation::Source { .. } if topic.tombstones => {
                "is compacted: records removed by compaction are not replayed"
            }
            _ => return None,
        };
        Some(format!("`{}` {reason}", topic.name))
    });
    sources.collect()
}
