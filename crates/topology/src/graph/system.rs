//! The deployment diagram of an environment: its components and their connections.
//!
//! Edges connect groups rather than single processes, so that a system of two hundred services is as readable as one of
//! five. Topics are shown in the other diagrams.

use std::collections::BTreeSet;

use super::environment::{cluster, registry};
use super::{Edge, EdgeKind, Graph, Group, NodeKind, boxed, connectors, edge, kind, node, services};
use crate::internal::ir::{Cluster, Connector, Coordination, Environment, Registry, Service, TopicId, Topology};

/// The deployment diagram: brokers, controllers, the registry, monitoring, and every service.
pub fn system(topology: &Topology, environment: &Environment) -> Graph {
    let all = services(topology);
    let of = |kind| all.iter().filter(|node| node.kind == kind).cloned().collect();
    let mut cluster = cluster(environment);
    let mut groups = vec![boxed("producers", "producers", of(NodeKind::Producer))];
    if has_zookeeper(environment) {
        cluster.nodes.retain(|node| node.kind == NodeKind::Broker);
        let member = |number| {
            let (id, name) = (format!("zookeeper_{number}"), format!("ZooKeeper {number}"));
            node(id, NodeKind::Coordination, name, "one of three".to_owned())
        };
        groups.push(boxed("coordination", "coordination", (1..=3).map(member).collect()));
    }
    groups.push(cluster);
    groups.extend(registry(environment));
    groups.push(monitoring());
    groups.push(boxed("processors", "processors", of(NodeKind::Processor)));
    groups.push(boxed("consumers", "consumers", of(NodeKind::Consumer)));
    groups.push(boxed("connectors", "Kafka Connect", connectors::nodes(topology)));
    groups.retain(|group| !group.nodes.is_empty());
    let mut edges = control(environment);
    edges.extend(records(topology));
    Graph { title: format!("{} on {}: deployment", topology.name, environment.name), groups, edges }
}

fn has_zookeeper(environment: &Environment) -> bool {
    matches!(&environment.cluster, Cluster::Kafka(cluster) if cluster.coordination.value == Coordination::Zookeeper)
}

fn monitoring() -> Group {
    let node = |id: &str, name: &str, about: &str| node(id.to_owned(), NodeKind::Monitoring, name, about.to_owned());
    let console = node("console", "topology console", "lag, records, and differences from the manifest");
    let metrics = node("metrics", "/metrics", "of each service and the registry, for Prometheus");
    boxed("monitoring", "monitoring", vec![console, metrics])
}

fn control(environment: &Environment) -> Vec<Edge> {
    let edge = |from: &str, label: &str| edge(from, "cluster", label, EdgeKind::Control);
    let zookeeper = has_zookeeper(environment).then(|| edge("coordination", "broker membership and leaders"));
    let registry = matches!(environment.registry, Registry::Local).then(|| edge("contracts", "_schemas"));
    zookeeper.into_iter().chain(registry).chain([edge("monitoring", "offsets and configuration")]).collect()
}

/// The edges for the topics that each kind of service, and Kafka Connect, reads and writes.
fn records(topology: &Topology) -> Vec<Edge> {
    let kinds =
        [("producers", NodeKind::Producer), ("processors", NodeKind::Processor), ("consumers", NodeKind::Consumer)];
    let services = kinds.map(|(group, of)| {
        let members = || topology.services.iter().filter(|service| kind(service) == of);
        let read: BTreeSet<TopicId> = members().flat_map(Service::reads).map(|topic| topic.value).collect();
        let written: BTreeSet<TopicId> = members().flat_map(Service::writes).map(|topic| topic.value).collect();
        (group, read, written)
    });
    let read = topology.existing_connectors().flat_map(Connector::reads).map(|topic| topic.value).collect();
    let written = topology.existing_connectors().flat_map(Connector::writes).map(|topic| topic.value).collect();
    let mut edges = Vec::new();
    for (group, read, written) in services.into_iter().chain([("connectors", read, written)]) {
        for (from, to, topics) in [("cluster", group, read), (group, "cluster", written)] {
            let amount = match topics.len() {
                0 => continue,
                1 => "1 topic".to_owned(),
                count => format!("{count} topics"),
            };
            edges.push(Edge { amount, ..edge(from, to, "", EdgeKind::Records) });
        }
    }
    edges
}
