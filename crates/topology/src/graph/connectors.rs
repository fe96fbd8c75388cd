//! Adds connectors to a diagram. A source is drawn as a producer and a sink as a consumer, because that is what they are
//! to Kafka.

use std::collections::BTreeSet;

use super::{Edge, EdgeKind, Graph, Node, NodeKind, edge, node, topic_id, values};
use crate::internal::ir::{ConnectorId, ConnectorKind, TopicId, Topology};

pub(super) fn id(connector: ConnectorId) -> String {
    format!("connector_{}", connector.index() + 1)
}

pub(super) fn nodes(topology: &Topology) -> Vec<Node> {
    let nodes = topology.connectors().map(|(own, connector)| {
        let about = match connector.tasks.value.get() {
            1 => connector.noun().to_owned(),
            tasks => format!("{}, {tasks} tasks", connector.noun()),
        };
        let kind = match connector.kind {
            ConnectorKind::Source => NodeKind::Producer,
            ConnectorKind::Sink => NodeKind::Consumer,
        };
        node(id(own), kind, connector.name.as_str(), about)
    });
    nodes.collect()
}

/// Removes the helper topics of sources, except those that another client uses.
pub(super) fn without_helpers(topology: &Topology, mut graph: Graph) -> Graph {
    let mut hidden: BTreeSet<String> = topology.all_source_helpers().into_iter().map(topic_id).collect();
    let connectors: BTreeSet<String> = topology.connectors().map(|(own, _)| id(own)).collect();
    for edge in graph.edges.iter().filter(|edge| !connectors.contains(&edge.from)) {
        hidden.remove(&edge.from);
        hidden.remove(&edge.to);
    }
    graph.edges.retain(|edge| !hidden.contains(&edge.to));
    for group in &mut graph.groups {
        group.nodes.retain(|node| !hidden.contains(&node.id));
    }
    graph
}

pub(super) fn edges(topology: &Topology) -> Vec<Edge> {
    let mut edges = Vec::new();
    for (own, connector) in topology.connectors() {
        let flow =
            |from: String, to: String, topic: TopicId| edge(from, to, values(topology, topic), EdgeKind::Records);
        edges.extend(connector.reads().map(|topic| flow(topic_id(topic.value), id(own), topic.value)));
        edges.extend(connector.writes().map(|topic| flow(id(own), topic_id(topic.value), topic.value)));
    }
    edges
}
