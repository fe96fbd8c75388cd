//! The data flow as it is now: how much is written and handled, what waits, what is declared and absent, and what is there
//! and not declared.
//!
//! Kafka does not know who writes a topic. So what several services write is told for all of them together.

use std::collections::{BTreeMap, BTreeSet};

use provision::GroupStatus;
use provision::observed::ObservedTopic;
use topology::Topology;
use topology::graph::{Edge, EdgeKind, Graph, Group, Mark, Node, NodeKind, data_flow};
use topology::ir::Service;
use topology::name::{GroupId, TopicName};

use crate::watch::Seen;

/// So many brokers are drawn, and so many topics and groups that nobody declared; their pages have all.
const MOST: usize = 40;

pub(crate) fn graph(topology: &Topology, seen: &Seen) -> Graph {
    let mut graph = data_flow(topology);
    graph.title = format!("{}: live view", topology.name);
    let services: BTreeMap<&str, &Service> =
        topology.services.iter().map(|service| (service.name.as_str(), service)).collect();
    for node in graph.groups.iter_mut().flat_map(|group| &mut group.nodes) {
        let is_absent = match services.get(node.label[0].as_str()).filter(|_| node.kind != NodeKind::Topic) {
            Some(service) => is_down(seen, service),
            None => seen.comparison.as_ref().is_ok_and(|found| !found.observed.topics.contains_key(&node.label[0])),
        };
        node.mark = is_absent.then_some(Mark::Absent);
    }
    let nodes: BTreeMap<String, Node> =
        graph.groups.iter().flat_map(|group| &group.nodes).map(|node| (node.id.clone(), node.clone())).collect();
    let mut writers: BTreeMap<String, usize> = BTreeMap::new();
    for edge in &graph.edges {
        *writers.entry(edge.to.clone()).or_default() += 1;
    }
    for edge in &mut graph.edges {
        let (from, to) = (&nodes[&edge.from], &nodes[&edge.to]);
        edge.amount = if from.kind == NodeKind::Topic {
            let group = services.get(to.label[0].as_str()).and_then(|service| service.group());
            group.map(|group| handled(seen, group.as_str(), &from.label[0])).unwrap_or_default()
        } else {
            written(seen, &to.label[0], writers[&edge.to])
        };
    }
    add_undeclared(&mut graph, topology, seen);
    add_cluster(&mut graph, seen);
    graph
}

/// Adds the brokers, and the registry if schemas are compared with one.
fn add_cluster(graph: &mut Graph, seen: &Seen) {
    let node = |id: String, kind, name: String, about: &str, problem: Option<&String>| Node {
        id,
        kind,
        label: [name, about.to_owned()],
        mark: problem.map(|_| Mark::Absent),
    };
    let brokers = seen.pulse.brokers.iter().take(MOST).map(|broker| {
        let (id, name) = (format!("broker_{}", broker.id), format!("broker {}", broker.id));
        node(id, NodeKind::Broker, name, &broker.address, broker.problem.as_ref())
    });
    let mut nodes: Vec<Node> = brokers.collect();
    if let Ok(comparison) = &seen.comparison {
        let problem = comparison.registry_problem.as_ref();
        let url = comparison.observed.registry.as_ref().map(|registry| registry.url.as_str());
        if url.is_some() || problem.is_some() {
            let about = url.unwrap_or("not responding");
            nodes.push(node("registry".to_owned(), NodeKind::Registry, "schema registry".to_owned(), about, problem));
        }
    }
    if !nodes.is_empty() {
        graph.groups.push(Group { id: "cluster", title: Some("cluster".to_owned()), nodes });
    }
}

/// Whether no process of a service runs, as far as that is known: of a producer, only where `topology up` runs it.
fn is_down(seen: &Seen, service: &Service) -> bool {
    // An external service has no local process; only its group shows whether it runs.
    if let Some(status) = seen.now.processes.as_ref().filter(|_| !service.is_external()) {
        let mut own =
            status.processes.iter().filter(|process| process.record.service.as_deref() == Some(service.name.as_str()));
        return !own.any(|process| process.record.identity.is_some());
    }
    let Some(group) = service.group() else { return false };
    let status = seen.status(group.as_str());
    status.is_some_and(|status| status.members == 0 && status.problem.is_none())
}

/// How much a group handles of a topic, and how much waits for it.
fn handled(seen: &Seen, group: &str, topic: &str) -> String {
    let rates = seen.history(group).rates(topic);
    let status = seen.status(group);
    let partitions =
        status.into_iter().flat_map(|status| &status.partitions).filter(|partition| partition.topic == topic);
    // What ends a transaction takes an offset too, and nobody commits it.
    let waiting: u64 = partitions.filter_map(|partition| partition.lag).filter(|lag| *lag > 1).sum();
    let parts = [rates.map(|rates| rates.handled), (waiting > 0).then(|| format!("lag {waiting}"))];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// How much is written to a topic, by so many services.
fn written(seen: &Seen, topic: &str, writers: usize) -> String {
    let groups = seen.now.groups.iter().flatten();
    let rate = groups.filter_map(|status| seen.history(&status.group).rates(topic)).map(|rates| rates.written).next();
    match rate.or_else(|| seen.unread_rate(topic)) {
        Some(rate) if writers > 1 => format!("{rate} total"),
        rate => rate.unwrap_or_default(),
    }
}

/// Adds the topics that are not in the manifest, and the groups with members that belong to none of its services.
fn add_undeclared(graph: &mut Graph, topology: &Topology, seen: &Seen) {
    let mut nodes = other_topics(seen);
    let all = graph.groups.iter().flat_map(|group| &group.nodes).chain(&nodes);
    let topics: BTreeMap<String, String> =
        all.filter(|node| node.kind == NodeKind::Topic).map(|node| (node.label[0].clone(), node.id.clone())).collect();
    for (status, number) in other_groups(topology, seen).take(MOST).zip(1..) {
        let id = format!("other_group_{number}");
        let read: BTreeSet<&str> = status.partitions.iter().map(|partition| partition.topic.as_str()).collect();
        graph.edges.extend(read.into_iter().filter_map(|topic| {
            let (from, to, amount) = (topics.get(topic)?.clone(), id.clone(), handled(seen, &status.group, topic));
            Some(Edge { from, to, label: String::new(), amount, kind: EdgeKind::Records, only_from: Vec::new() })
        }));
        let members = if status.members == 1 { "1 member".to_owned() } else { format!("{} members", status.members) };
        nodes.push(undeclared(id, NodeKind::Consumer, &status.group, format!("group, {members}")));
    }
    if !nodes.is_empty() {
        graph.groups.push(Group { id: "undeclared", title: Some("not in the manifest".to_owned()), nodes });
    }
}

fn other_topics(seen: &Seen) -> Vec<Node> {
    let Ok(found) = &seen.comparison else { return Vec::new() };
    let declared: BTreeSet<&str> =
        found.desired.topics.keys().chain(found.desired.external.topics.keys()).map(TopicName::as_str).collect();
    let others = found.observed.topics.iter().filter(|(name, topic)| {
        !topic.internal && !provision::plan::is_internal(name) && !declared.contains(name.as_str())
    });
    let topic = |((name, topic), number): ((&String, &ObservedTopic), usize)| {
        let about = format!("partitions: {}", topic.partitions);
        undeclared(format!("other_topic_{number}"), NodeKind::Topic, name, about)
    };
    others.take(MOST).zip(1..).map(topic).collect()
}

/// The groups with members that no service has.
fn other_groups<'s>(topology: &Topology, seen: &'s Seen) -> impl Iterator<Item = &'s GroupStatus> {
    let own: BTreeSet<&str> =
        topology.services.iter().filter_map(|service| service.group().map(GroupId::as_str)).collect();
    let groups = seen.now.groups.iter().flatten();
    groups.filter(move |status| status.members > 0 && !own.contains(status.group.as_str()))
}

fn undeclared(id: String, kind: NodeKind, name: &str, about: String) -> Node {
    Node { id, kind, label: [name.to_owned(), about], mark: Some(Mark::Undeclared) }
}

#[cfg(test)]
mod tests {
    use std::io;

    use provision::observed::PartitionLag;
    use provision::{Desired, Observed};

    use super::*;
    use crate::system::{Comparison, Now};

    const MANIFEST: &str = "\
topology: shop
version: 1
topics: { orders: { value: string }, notes: { value: string } }
producers: { web: { topics: [orders, notes] } }
consumers: { billing: { topics: [orders] }, board: { topics: [notes] } }
";

    fn group(group: &str, members: usize, topic: &str) -> GroupStatus {
        let partition =
            PartitionLag { topic: topic.to_owned(), partition: 0, committed: Some(5), end: Some(9), lag: Some(4) };
        let (group, state) = (group.to_owned(), "Stable".to_owned());
        GroupStatus {
            group,
            state,
            members,
            consumers: Vec::new(),
            partitions: vec![partition],
            lag: Some(4),
            problem: None,
        }
    }

    #[test]
    fn what_differs_from_the_manifest_is_marked() {
        let loaded = topology::load("topology.yaml", MANIFEST, &|_| Err(io::Error::from(io::ErrorKind::NotFound)));
        let topology = loaded.topology.unwrap();
        let desired = Desired::for_environment(&topology, &topology.environments[0]);
        let names = ["orders", "stray", "_schemas"].map(|name| (name.to_owned(), ObservedTopic::default()));
        let topics = BTreeMap::from(names);
        let observed = Observed { brokers: 3, topics, ..Observed::default() };
        let plan = provision::plan(&desired, &observed);
        let groups =
            vec![group("shop-billing", 1, "orders"), group("shop-board", 0, "notes"), group("spy", 1, "orders")];
        let mut seen = Seen::new(Ok(Comparison {
            desired,
            observed,
            plan,
            registry_problem: None,
            manifest_problem: None,
            controllers: None,
        }));
        seen.see(Now::of(groups));
        let graph = graph(&topology, &seen);

        let nodes = graph.groups.iter().flat_map(|group| &group.nodes);
        let marked: Vec<_> = nodes.filter_map(|node| Some((node.label[0].as_str(), node.mark?))).collect();
        let (absent, undeclared) = (Mark::Absent, Mark::Undeclared);
        assert_eq!(marked, [("notes", absent), ("board", absent), ("stray", undeclared), ("spy", undeclared)]);
        let waiting: Vec<_> = graph.edges.iter().map(|edge| edge.amount.as_str()).collect();
        assert_eq!(waiting, ["", "", "lag 4", "lag 4", "lag 4"]);
    }
}
