//! Lineage and impact analysis: what is upstream and downstream of a topic, schema, service or connector.
//!
//! A processor can have several disconnected flows. Records are therefore traced from edge to edge rather than from
//! node to node, so that unrelated flows are not shown.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Edge, EdgeKind, Graph, Mark, NodeKind, connectors, data_flow, edge, full_data_flow, node, service_ids, topic_id,
};
use crate::internal::ir::{ConnectorId, Payload, Schema, SchemaId, Service, ServiceId, TopicId, Topology};

/// A declaration whose impact can be analyzed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry {
    /// A topic.
    Topic(TopicId),
    /// A schema.
    Schema(SchemaId),
    /// A service.
    Service(ServiceId),
}

impl Entry {
    /// Its kind, as a noun.
    pub fn noun(self) -> &'static str {
        match self {
            Self::Topic(_) => "topic",
            Self::Schema(_) => "schema",
            Self::Service(_) => "service",
        }
    }
}

/// All topics, schemas and services.
pub fn entries(topology: &Topology) -> impl Iterator<Item = Entry> {
    let topics = topology.topics().map(|(id, _)| Entry::Topic(id));
    let schemas = topology.schemas().map(|(id, _)| Entry::Schema(id));
    topics.chain(schemas).chain(topology.services().map(|(id, _)| Entry::Service(id)))
}

/// The name of an entry, which is unique only within its kind.
pub fn entry_name(topology: &Topology, entry: Entry) -> &str {
    match entry {
        Entry::Topic(id) => topology[id].name.as_str(),
        Entry::Schema(id) => topology[id].name.as_str(),
        Entry::Service(id) => topology[id].name.as_str(),
    }
}

/// The diagram of everything upstream and downstream of a topic.
pub fn lineage(topology: &Topology, topic: TopicId) -> Graph {
    let mut graph = full_data_flow(topology);
    let id = topic_id(topic);
    let before = follow(&graph.edges, |edge| edge.to == id, Direction::Back);
    let after = follow(&graph.edges, |edge| edge.from == id, Direction::Forth);
    graph.title = format!("{} of {}: lineage", topology[topic].name, topology.name);
    graph.keep(&id, &before.union(&after).copied().collect());
    graph
}

/// The diagram of what a change affects: the writers and readers of the entry, and everything downstream.
pub fn impact(topology: &Topology, entry: Entry) -> Graph {
    let mut graph = full_data_flow(topology);
    let (id, topics) = match entry {
        Entry::Topic(id) => (topic_id(id), vec![id]),
        Entry::Service(id) => (service_ids(topology).swap_remove(id.index()), Vec::new()),
        Entry::Schema(id) => (schema_id(id), add_schema(&mut graph, topology, id)),
    };
    affected(graph, topology, (&id, entry_name(topology, entry)), topics)
}

/// Like [`impact`], for a connector.
pub fn connector_impact(topology: &Topology, connector: ConnectorId) -> Graph {
    affected(data_flow(topology), topology, (&connectors::id(connector), topology[connector].name.as_str()), Vec::new())
}

/// Reduces a diagram to what is downstream of a node, and to the writers of `topics`.
fn affected(mut graph: Graph, topology: &Topology, (id, name): (&str, &str), topics: Vec<TopicId>) -> Graph {
    let topics: BTreeSet<String> = topics.into_iter().map(topic_id).collect();
    let mut touched = follow(&graph.edges, |edge| edge.from == id, Direction::Forth);
    touched.extend((0..graph.edges.len()).filter(|index| topics.contains(&graph.edges[*index].to)));
    let ends = graph.edges.iter().map(|edge| [&edge.from, &edge.to]);
    let ends = ends.filter(|ends| ends.iter().any(|end| **end == id || topics.contains(*end)));
    let directly: BTreeSet<String> = ends.flatten().cloned().collect();
    for node in graph.groups.iter_mut().flat_map(|group| &mut group.nodes) {
        node.mark = directly.contains(&node.id).then_some(Mark::Touched);
    }
    graph.title = format!("{name} of {}: impact of a change", topology.name);
    graph.keep(id, &touched);
    graph
}

impl Graph {
    /// Keeps only the given edges and their nodes, and highlights the selected node.
    fn keep(&mut self, selected: &str, edges: &BTreeSet<usize>) {
        self.edges = edges.iter().map(|index| self.edges[*index].clone()).collect();
        let ends = self.edges.iter().flat_map(|edge| [edge.from.as_str(), edge.to.as_str()]);
        let retained: BTreeSet<&str> = ends.chain([selected]).collect();
        for group in &mut self.groups {
            group.nodes.retain(|node| retained.contains(node.id.as_str()));
            for node in group.nodes.iter_mut().filter(|node| node.id == selected) {
                node.mark = Some(Mark::Asked);
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Direction {
    Back,
    Forth,
}

impl Direction {
    /// The two ends of an edge, in the order in which this direction visits them.
    fn ends(self, edge: &Edge) -> [&str; 2] {
        match self {
            Self::Back => [&edge.to, &edge.from],
            Self::Forth => [&edge.from, &edge.to],
        }
    }
}

/// The edges that match `is_first`, and all edges upstream or downstream of them.
fn follow(edges: &[Edge], is_first: impl Fn(&Edge) -> bool, direction: Direction) -> BTreeSet<usize> {
    let mut next: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, edge) in edges.iter().enumerate() {
        next.entry(direction.ends(edge)[0]).or_default().push(index);
    }
    let mut open: Vec<usize> = (0..edges.len()).filter(|index| is_first(&edges[*index])).collect();
    let mut found = BTreeSet::new();
    while let Some(index) = open.pop() {
        if !found.insert(index) {
            continue;
        }
        let edge = &edges[index];
        let next = next.get(direction.ends(edge)[1]).into_iter().flatten().copied();
        open.extend(next.filter(|next| match direction {
            Direction::Back => continues(&edges[*next], edge),
            Direction::Forth => continues(edge, &edges[*next]),
        }));
    }
    found
}

/// Whether the records of one edge continue along the following edge.
fn continues(before: &Edge, after: &Edge) -> bool {
    before.kind == EdgeKind::Control || after.only_from.is_empty() || after.only_from.contains(&before.from)
}

fn schema_id(id: SchemaId) -> String {
    format!("schema_{}", id.index() + 1)
}

/// Adds a schema and the schemas that reference it, with edges to the topics and processors that use them. Returns
/// those topics.
fn add_schema(graph: &mut Graph, topology: &Topology, changed: SchemaId) -> Vec<TopicId> {
    let source = topology[changed].source;
    let refers = |schema: &Schema| schema.document_files.iter().skip(1).any(|file| *file == source);
    let referring = topology.schemas().filter(|(id, schema)| *id != changed && refers(schema)).map(|(id, _)| id);
    let mut topics = Vec::new();
    for schema in [changed].into_iter().chain(referring) {
        let id = schema_id(schema);
        if schema != changed {
            graph.edges.push(edge(schema_id(changed), &id, "is referenced by", EdgeKind::Control));
        }
        for (topic, part) in topics_using(topology, schema) {
            graph.edges.push(edge(&id, topic_id(topic), part, EdgeKind::Control));
            topics.push(topic);
        }
        let inside = topology.services.iter().zip(service_ids(topology));
        let inside = inside.filter(|(service, _)| uses_internally(topology, service, schema));
        graph.edges.extend(inside.map(|(_, service)| edge(&id, service, "inside its flow", EdgeKind::Control)));
        graph.groups[0].nodes.push(node(id, NodeKind::Schema, topology[schema].name.as_str(), "schema".to_owned()));
    }
    topics
}

/// The topics that use a schema, each with the side that uses it.
fn topics_using(topology: &Topology, schema: SchemaId) -> impl Iterator<Item = (TopicId, &'static str)> {
    let parts =
        topology.topics().flat_map(|(id, topic)| [(id, "keys", topic.key.value), (id, "values", topic.value.value)]);
    parts.filter(move |(.., payload)| is_of(topology, *payload, schema)).map(|(id, part, _)| (id, part))
}

/// Whether a processor uses a schema only inside its flow, and in none of its topics.
fn uses_internally(topology: &Topology, service: &Service, schema: SchemaId) -> bool {
    let stages = service.processor().into_iter().flat_map(|processor| &processor.flow);
    let mut topics = service.reads().chain(service.writes());
    stages.flat_map(|stage| [stage.key, stage.value]).any(|payload| is_of(topology, payload, schema))
        && !topics.any(|topic| topics_using(topology, schema).any(|(carrier, _)| carrier == topic.value))
}

fn is_of(topology: &Topology, payload: Payload, schema: SchemaId) -> bool {
    match payload {
        Payload::Schema(own) => own == schema,
        Payload::OneOf(choice) => topology[choice].schemas.iter().any(|own| own.value == schema),
        _ => false,
    }
}
