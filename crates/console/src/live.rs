//! Combines the manifest's data flow with the state of the running system.
//!
//! * `health`: the link, status and detail line of each node.
//! * `traffic`: the rate and the lag of each edge.

mod health;
mod traffic;

use std::collections::{BTreeMap, BTreeSet};

use provision::GroupStatus;
use schema::internal::CollectMap as _;
use topology::internal::graph::{Edge, EdgeKind, Graph, Group, Mark, Node, NodeKind, Overlay, data_flow};
use topology::internal::ir::{Connector, Service, Topology};
use topology::name::{GroupId, TopicName};

use crate::poller::PolledState;
use crate::ui::{self, units};

/// The maximum number of nodes drawn for each of these kinds: brokers, undeclared topics and undeclared groups.
const MAX_NODES: usize = 40;

/// The data-flow graph with node marks and edge amounts, and its overlay. `/api/graph` returns the graph.
#[derive(Debug)]
pub(crate) struct LiveGraph {
    pub(crate) graph: Graph,
    pub(crate) overlay: Overlay,
    /// The nodes omitted because of [`MAX_NODES`], such as `12 brokers`, with the page that lists them.
    pub(crate) omitted: Vec<(String, &'static str)>,
}

impl LiveGraph {
    /// Builds the graph of the declared topics and services.
    pub(crate) fn declared(topology: &Topology, polled: &PolledState) -> Self {
        let (mut graph, mut overlay) = (data_flow(topology), Overlay::default());
        graph.title = format!("{}: live view", topology.name);
        let services: BTreeMap<&str, &Service> =
            topology.services.iter().map(|service| (service.name.as_str(), service)).collect_map();
        let connectors: BTreeMap<&str, &Connector> =
            topology.existing_connectors().map(|connector| (connector.name.as_str(), connector)).collect_map();
        let (mut topics, mut groups) = (BTreeMap::new(), BTreeMap::new());
        for node in graph.groups.iter_mut().flat_map(|group| &mut group.nodes) {
            let (name, entry) = (node.label[0].as_str(), overlay.node(&node.id));
            if node.kind == NodeKind::Topic {
                node.mark = health::topic(entry, name, polled);
                topics.insert(node.id.clone(), name.to_owned());
            } else if let Some(service) = services.get(name) {
                node.mark = health::service(entry, topology, service, polled);
                groups.extend(service.group().map(|group| (node.id.clone(), group.clone())));
            } else if let Some(connector) = connectors.get(name) {
                node.mark = health::connector(entry, connector, polled);
                groups.extend(connector.consumer_group().map(|group| (node.id.clone(), group)));
            } else {
                entry.link = Some(format!("/acls?search={}", ui::encode(name)));
            }
        }
        let mut producers: BTreeMap<String, usize> = BTreeMap::new();
        for edge in &graph.edges {
            *producers.entry(edge.to.clone()).or_default() += 1;
        }
        for edge in &mut graph.edges {
            let entry = overlay.edge(&edge.from, &edge.to);
            if let Some(topic) = topics.get(&edge.to) {
                edge.amount = traffic::produced(entry, polled, topic, producers[&edge.to]);
            } else if let Some((topic, group)) = topics.get(&edge.from).zip(groups.get(&edge.to)) {
                edge.amount = traffic::consumed(entry, polled, topic, group.as_str());
            }
        }
        Self { graph, overlay, omitted: Vec::new() }
    }

    /// Like `declared`, but adds undeclared topics and groups, the brokers and the registry.
    pub(crate) fn full(topology: &Topology, polled: &PolledState) -> Self {
        let mut live = Self::declared(topology, polled);
        let mut undeclared = live.undeclared_topics(polled);
        let groups = live.undeclared_groups(topology, polled, &undeclared);
        undeclared.extend(groups);
        let cluster = live.cluster(polled);
        for (id, title, nodes) in [("undeclared", "not in the manifest", undeclared), ("cluster", "cluster", cluster)] {
            if !nodes.is_empty() {
                live.graph.groups.push(Group { id, title: Some(title.to_owned()), nodes });
            }
        }
        live
    }

    fn undeclared_topics(&mut self, polled: &PolledState) -> Vec<Node> {
        let Ok(found) = &polled.comparison else { return Vec::new() };
        let declared: BTreeSet<&str> =
            found.desired.topics.keys().chain(found.desired.external.topics.keys()).map(TopicName::as_str).collect();
        let others = found.observed.topics.iter().filter(|(name, topic)| {
            !topic.internal && !provision::plan::is_internal(name) && !declared.contains(name.as_str())
        });
        let mut nodes = Vec::new();
        for ((name, topic), number) in self.limit(others, "undeclared topic", "/topics") {
            let (id, about) = (format!("other_topic_{number}"), format!("partitions: {}", topic.partitions));
            health::topic(self.overlay.node(&id), name, polled);
            nodes.push(Node { id, kind: NodeKind::Topic, label: [name.clone(), about], mark: Some(Mark::Undeclared) });
        }
        nodes
    }

    /// Returns nodes for the groups that have members but belong to no service or connector, and adds their edges to the graph.
    fn undeclared_groups(
        &mut self,
        topology: &Topology,
        polled: &PolledState,
        undeclared_topics: &[Node],
    ) -> Vec<Node> {
        let topics = self.graph.nodes().chain(undeclared_topics).filter(|node| node.kind == NodeKind::Topic);
        let topics: BTreeMap<String, String> =
            topics.map(|node| (node.label[0].clone(), node.id.clone())).collect_map();
        let declared: BTreeSet<&str> =
            topology.services.iter().filter_map(|service| service.group().map(GroupId::as_str)).collect();
        let is_undeclared = |status: &&GroupStatus| {
            status.members > 0
                && !declared.contains(status.group.as_str())
                && topology.sink_of_group(&status.group).is_none()
        };
        let mut nodes = Vec::new();
        for (status, number) in
            self.limit(polled.sample.groups.iter().flatten().filter(is_undeclared), "undeclared group", "/groups")
        {
            let id = format!("other_group_{number}");
            let consumed: BTreeSet<&str> = status.partitions.iter().map(|partition| partition.topic.as_str()).collect();
            for (topic, from) in consumed.into_iter().filter_map(|topic| topics.get_key_value(topic)) {
                let amount = traffic::consumed(self.overlay.edge(from, &id), polled, topic, &status.group);
                let (from, to, kind) = (from.clone(), id.clone(), EdgeKind::Records);
                self.graph.edges.push(Edge { from, to, label: String::new(), amount, kind, only_from: Vec::new() });
            }
            health::group(self.overlay.node(&id), status, polled);
            let label = [crate::ui::name(&status.group), format!("group, {}", units::plural(status.members, "member"))];
            nodes.push(Node { id, kind: NodeKind::Consumer, label, mark: Some(Mark::Undeclared) });
        }
        nodes
    }

    /// The brokers, and the registry if the manifest has schemas.
    fn cluster(&mut self, polled: &PolledState) -> Vec<Node> {
        let mut nodes = Vec::new();
        for (broker, _) in self.limit(polled.liveness.brokers.iter(), "broker", "/brokers") {
            let (id, label) =
                (format!("broker_{}", broker.id), [format!("broker {}", broker.id), broker.address.clone()]);
            let mark =
                health::server(self.overlay.node(&id), &format!("/brokers/{}", broker.id), broker.problem.as_deref());
            nodes.push(Node { id, kind: NodeKind::Broker, label, mark });
        }
        if let Ok(comparison) = &polled.comparison {
            let problem = comparison.registry_problem.as_deref();
            let url = comparison.observed.registry.as_ref().map(|registry| registry.url.as_str());
            if url.is_some() || problem.is_some() {
                let mark = health::server(self.overlay.node("registry"), "/schemas", problem);
                let label = ["schema registry", url.unwrap_or("not responding")].map(str::to_owned);
                nodes.push(Node { id: "registry".to_owned(), kind: NodeKind::Registry, label, mark });
            }
        }
        nodes
    }

    /// Numbers the first [`MAX_NODES`] items from 1, and records how many are omitted.
    fn limit<T>(&mut self, mut items: impl Iterator<Item = T>, noun: &str, page: &'static str) -> Vec<(T, usize)> {
        let drawn = items.by_ref().take(MAX_NODES).zip(1..).collect();
        match items.count() {
            0 => {}
            count => self.omitted.push((units::plural(count, noun), page)),
        }
        drawn
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use monitoring::Sample;
    use provision::internal::{Desired, Observed};
    use provision::observed::{ObservedTopic, PartitionLag};
    use topology::internal::graph::Health;

    use super::*;
    use crate::internal::system::Comparison;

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
    fn differences_from_the_manifest_are_marked() {
        let loaded = topology::internal::load::load("topology.yaml", MANIFEST, &|_| {
            Err(io::Error::from(io::ErrorKind::NotFound))
        });
        let topology = loaded.topology.unwrap();
        let desired = Desired::for_environment(&topology, &topology.environments[0]);
        let names = ["orders", "stray", "_schemas"].map(|name| (name.to_owned(), ObservedTopic::default()));
        let topics = BTreeMap::from(names);
        let observed = Observed { brokers: 3, topics, ..Observed::default() };
        let plan = provision::internal::plan(&desired, &observed);
        let groups =
            vec![group("shop-billing", 1, "orders"), group("shop-board", 0, "notes"), group("spy", 1, "orders")];
        let mut polled = PolledState::new(Ok(Comparison {
            desired,
            observed,
            plan,
            registry_problem: None,
            manifest_problem: None,
            controllers: None,
        }));
        polled.record_sample(Sample::of(groups));
        let LiveGraph { graph, overlay, .. } = LiveGraph::full(&topology, &polled);

        let nodes = graph.groups.iter().flat_map(|group| &group.nodes);
        let marked: Vec<_> = nodes.filter_map(|node| Some((node.label[0].as_str(), node.mark?))).collect();
        let (absent, undeclared) = (Mark::Absent, Mark::Undeclared);
        assert_eq!(marked, [("notes", absent), ("board", absent), ("stray", undeclared), ("spy", undeclared)]);
        let waiting: Vec<_> = graph.edges.iter().map(|edge| edge.amount.as_str()).collect();
        assert_eq!(waiting, ["", "", "lag 4", "lag 4", "lag 4"]);
        let of = |name: &str| overlay.of_node(graph.nodes().find(|node| node.label[0] == name).unwrap());
        assert_eq!(
            ["notes", "board", "web"].map(|name| of(name).health),
            [Health::Critical, Health::Critical, Health::Unknown]
        );
        let links = ["stray", "billing", "spy"].map(|name| of(name).link.unwrap());
        assert_eq!(links, ["/topics/stray", "/services/billing", "/groups/spy"]);
    }
}
