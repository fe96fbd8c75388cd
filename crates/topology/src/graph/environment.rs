//! The nodes of an environment: brokers, controllers and the registry.

use super::{Edge, EdgeKind, Group, Node, NodeKind, boxed, edge, node};
use crate::internal::ir::{
    Cluster, Coordination, EmbeddedCluster, Environment, ExternalCluster, KafkaCluster, Registry,
};

pub(super) fn cluster(environment: &Environment) -> Group {
    let (title, nodes) = match &environment.cluster {
        Cluster::Embedded(cluster) => embedded(cluster),
        Cluster::Kafka(cluster) => local(cluster),
        Cluster::External(cluster) => external(cluster),
    };
    boxed("cluster", title, nodes)
}

fn embedded(cluster: &EmbeddedCluster) -> (String, Vec<Node>) {
    let nodes = brokers(cluster.brokers.value.get(), |number| format!("rack az-{number}"));
    ("embedded Kafka cluster, one process".to_owned(), nodes)
}

/// One node for each broker, up to `MAX_DRAWN`. A single further node summarizes the rest.
fn brokers(count: u32, about: impl Fn(u32) -> String) -> Vec<Node> {
    const MAX_DRAWN: u32 = 16;
    let broker = |number| node(format!("broker_{number}"), NodeKind::Broker, format!("broker {number}"), about(number));
    let mut nodes: Vec<Node> = (1..=count.min(MAX_DRAWN)).map(broker).collect();
    if count > MAX_DRAWN {
        let more = format!("{} more brokers", count - MAX_DRAWN);
        nodes.push(node("more_brokers".to_owned(), NodeKind::Broker, more, "not drawn".to_owned()));
    }
    nodes
}

fn local(cluster: &KafkaCluster) -> (String, Vec<Node>) {
    let is_kraft = cluster.coordination.value == Coordination::Kraft;
    let role = if is_kraft { "broker and controller" } else { "broker" };
    let mut nodes = brokers(cluster.brokers.value.get(), |_| role.to_owned());
    let (name, about) = if is_kraft { ("KRaft", "quorum on the brokers") } else { ("ZooKeeper", "ensemble of 3") };
    nodes.push(node("coordination".to_owned(), NodeKind::Coordination, name, about.to_owned()));
    (format!("Apache Kafka {}", cluster.version), nodes)
}

fn external(cluster: &ExternalCluster) -> (String, Vec<Node>) {
    let nodes = cluster.bootstrap_servers.value.iter().enumerate().map(|(index, server)| {
        node(format!("broker_{}", index + 1), NodeKind::Broker, server, "bootstrap server".to_owned())
    });
    let title = match &cluster.brokers {
        Some(brokers) => format!("Kafka, {brokers} brokers"),
        None => "Kafka".to_owned(),
    };
    (title, nodes.collect())
}

pub(super) fn registry(environment: &Environment) -> Option<Group> {
    let about = match &environment.registry {
        Registry::Local => "on topic _schemas".to_owned(),
        Registry::External { url, .. } => url.value.clone(),
        Registry::Absent => return None,
    };
    let node = node("registry".to_owned(), NodeKind::Registry, "schema registry", about);
    Some(boxed("contracts", "contracts", vec![node]))
}

/// The edges to the controllers, and from the registry to the cluster that stores its log.
pub(super) fn control(environment: &Environment) -> Vec<Edge> {
    let mut edges = Vec::new();
    if let Cluster::Kafka(_) = &environment.cluster {
        let brokers = cluster(environment).nodes;
        let brokers = brokers.iter().filter(|node| node.kind == NodeKind::Broker);
        edges.extend(brokers.map(|broker| edge("coordination", &broker.id, "", EdgeKind::Control)));
    }
    if let Registry::Local = environment.registry {
        edges.push(edge("registry", "broker_1", "_schemas", EdgeKind::Control));
    }
    edges
}
