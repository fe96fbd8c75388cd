//! Decides which records a processor can reprocess through its retry topic, which delivers them out of order.

use std::collections::BTreeSet;

use topology::internal::ir::{Input, Service, StageId};

use super::{ClusterContext, Owner};

impl ClusterContext {
    /// The input topics of a stateful processor's stateless sub-topologies. Only their dead letters can be replayed.
    /// `None` if the service is not a stateful processor.
    pub(crate) fn stateless_inputs(&self, owner: &Owner) -> Option<BTreeSet<String>> {
        let (topology, service) = self.manifest().zip(self.service_of(owner))?;
        let processor = service.processor().filter(|processor| processor.has_state())?;
        let internal = topology.flow_topics(service);
        let name = |input: Input| match input {
            Input::Topic(topic, _) => Some(topology[topic].name.to_string()),
            Input::Own(role) => internal.iter().find(|topic| topic.role == role).map(|topic| topic.name.to_string()),
        };
        let stateless = processor.parts().into_iter().filter(|part| !part.has_state(processor));
        Some(stateless.flat_map(|part| part.inputs).filter_map(name).collect())
    }

    /// Whether processing a record of `topic` a second time would change state, or be refused by a stateful task.
    pub(crate) fn reaches_state(&self, owner: &Owner, topic: &str) -> bool {
        let Some(stateless) = self.stateless_inputs(owner) else { return false };
        let processor = self.service_of(owner).and_then(Service::processor);
        let is_upstream = self.manifest().zip(processor).is_some_and(|(topology, processor)| {
            let stateful =
                (0..processor.flow.len()).map(StageId).filter(|id| processor.stage(*id).operation.has_state());
            stateful.flat_map(|id| processor.sources(id)).any(|source| topology[source].name.as_str() == topic)
        });
        is_upstream || !stateless.contains(topic)
    }

    /// The service that uses a group, if the manifest declares it.
    pub(crate) fn service_of(&self, owner: &Owner) -> Option<&Service> {
        self.manifest()?.services.iter().find(|service| Some(service.name.as_str()) == owner.service.as_deref())
    }
}
