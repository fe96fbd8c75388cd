//! Diagrams of the system.

use super::ir::{ConnectorId, Environment, FlowTopic, Service, TopicId, Topology};
use crate::facade::view::{Node as _, View as _};
use crate::internal::graph;
pub use crate::internal::graph::{
    Edge, EdgeKind, EdgeOverlay, Entry, Graph, Group, Health, Mark, Node, NodeKind, NodeOverlay, Overlay, SCRIPT, STYLE,
};

/// The diagram of a topology in an environment.
pub fn graph(topology: &Topology, environment: &Environment) -> Graph {
    let model = topology.model();
    graph::graph(&model, &environment.within(&model))
}

/// The diagram of the data flow, without the infrastructure.
pub fn data_flow(topology: &Topology) -> Graph {
    graph::data_flow(&topology.model())
}

/// The diagram of the infrastructure of an environment.
pub fn system(topology: &Topology, environment: &Environment) -> Graph {
    let model = topology.model();
    graph::system(&model, &environment.within(&model))
}

/// The diagram of a processor's flow, in which `about` describes each internal topic; `None` for another service.
pub fn flow(topology: &Topology, service: &Service, about: impl Fn(&FlowTopic) -> String) -> Option<Graph> {
    let model = topology.model();
    graph::flow(&model, &service.within(&model), |topic| about(&FlowTopic::of(topic)))
}

/// The diagram of everything upstream and downstream of a topic.
pub fn lineage(topology: &Topology, topic: TopicId) -> Graph {
    graph::lineage(&topology.model(), topic)
}

/// The diagram of everything that a change of an entry affects.
pub fn impact(topology: &Topology, entry: Entry) -> Graph {
    graph::impact(&topology.model(), entry)
}

/// Like [`impact`], for a connector.
pub fn connector_impact(topology: &Topology, connector: ConnectorId) -> Graph {
    graph::connector_impact(&topology.model(), connector)
}
