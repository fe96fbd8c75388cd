//! Adds the principals of grants to a diagram. Like services, they read and write topics.

use std::collections::BTreeSet;

use indexmap::IndexMap;

use super::{Edge, EdgeKind, Node, NodeKind, edge, node, topic_id, values};
use crate::internal::ir::{TopicId, Topology};

/// The topics of the manifest that a principal may read and write.
#[derive(Default)]
struct Client {
    reads: BTreeSet<TopicId>,
    writes: BTreeSet<TopicId>,
}

/// Each principal that a grant gives access to a declared topic, with the id of its node.
fn clients(topology: &Topology) -> impl Iterator<Item = (String, &str, Client)> {
    let mut clients: IndexMap<&str, Client> = IndexMap::new();
    for grant in topology.grants() {
        let client = clients.entry(grant.principal.value.as_str()).or_default();
        client.reads.extend(topology.granted(&grant.read));
        client.writes.extend(topology.granted(&grant.write));
    }
    clients.retain(|_, client| !client.reads.is_empty() || !client.writes.is_empty());
    (1..).zip(clients).map(|(number, (principal, client))| (format!("client_{number}"), principal, client))
}

pub(super) fn nodes(topology: &Topology) -> Vec<Node> {
    let nodes = clients(topology).map(|(id, principal, client)| {
        let kind = if client.reads.is_empty() { NodeKind::Producer } else { NodeKind::Consumer };
        node(id, kind, principal, "client with a grant".to_owned())
    });
    nodes.collect()
}

pub(super) fn edges(topology: &Topology) -> Vec<Edge> {
    let mut edges = Vec::new();
    for (id, _, Client { reads, writes }) in clients(topology) {
        let flow = |from: &str, to: &str, topic: TopicId| edge(from, to, values(topology, topic), EdgeKind::Records);
        edges.extend(reads.into_iter().map(|topic| flow(&topic_id(topic), &id, topic)));
        edges.extend(writes.into_iter().map(|topic| flow(&id, &topic_id(topic), topic)));
    }
    edges
}
