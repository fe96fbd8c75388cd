//! Draws diagrams of a system: its infrastructure, its services, and the topics and schemas between them.
//!
//! In reading order:
//! * [`graph()`] has everything, and [`data_flow()`] only services and topics. Nodes are in manifest order, so that a
//!   diagram changes only where the manifest did.
//! * `environment`: brokers, controllers and the registry.
//! * `connectors`: sources and sinks; `grants`: the clients that grants name.
//! * [`system()`]: the deployment of an environment.
//! * `trace`: lineage and impact analysis.
//! * [`flow()`]: the stages of one processor.
//! * [`Overlay`]: links, health and measurements of a running system.
//! * `mermaid`, `dot`, `json`, `svg`, `page`: the output formats.
//! * `layers`, `text_width`: layout and text measurement for `svg`.

mod environment;
mod connectors;
mod grants;
mod system;
mod trace;
mod flow;
mod overlay;
mod mermaid;
mod dot;
mod json;
mod svg;
mod page;
mod layers;
mod text_width;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};

use serde::Serialize;

use crate::internal::ir::{Environment, Payload, Service, ServiceKind, StageId, Topic, TopicId, Topology};
use crate::source::Spanned;

use environment::{cluster, control, registry};

pub use flow::flow;
pub use overlay::{EdgeOverlay, Health, NodeOverlay, Overlay};
pub use page::{SCRIPT, STYLE};
pub use system::system;
pub use trace::{Entry, connector_impact, entries, entry_name, impact, lineage};

/// Nodes in groups, and the edges between them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Graph {
    /// The title of the diagram.
    pub title: String,
    /// The nodes.
    pub groups: Vec<Group>,
    /// The edges.
    pub edges: Vec<Edge>,
}

/// Nodes that belong together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// Its identifier, which differs from all node identifiers.
    pub id: &'static str,
    /// The title of the box around the nodes; `None` if there is no box.
    pub title: Option<String>,
    /// Its nodes.
    pub nodes: Vec<Node>,
}

/// A node of a diagram.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// Its identifier, made of letters, digits and underscores; unique in the diagram.
    pub id: String,
    /// Its kind.
    pub kind: NodeKind,
    /// Its name, and a second line with details.
    pub label: [String; 2],
    /// Its highlight, if any.
    pub mark: Option<Mark>,
}

/// A highlight of a node. Every output format also states the highlight in words.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mark {
    /// The node that was selected.
    Asked,
    /// A node that a change of the selected node affects directly.
    Touched,
    /// Declared, but missing from the cluster.
    Absent,
    /// On the cluster, but not declared.
    Undeclared,
}

/// The kind of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeKind {
    /// A broker, or a cluster whose individual brokers are unknown.
    Broker,
    /// The KRaft quorum or the ZooKeeper ensemble.
    Coordination,
    /// A schema registry.
    Registry,
    /// A monitoring component.
    Monitoring,
    /// A schema.
    Schema,
    /// A topic.
    Topic,
    /// A producer, or a source connector.
    Producer,
    /// A consumer, or a sink connector.
    Consumer,
    /// A processor.
    Processor,
    /// A stage of a processor's flow.
    Stage,
}

/// An arrow between two nodes or groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The identifier of its source.
    pub from: String,
    /// The identifier of its target.
    pub to: String,
    /// The schema of the values.
    pub label: String,
    /// The throughput or the lag; empty if unknown.
    pub amount: String,
    /// Its kind.
    pub kind: EdgeKind,
    /// For an edge from a processor to an output topic that depends on only some of the processor's inputs: the node
    /// ids of those inputs. Otherwise empty.
    pub only_from: Vec<String>,
}

/// The kind of an edge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EdgeKind {
    /// Records.
    Records,
    /// Schemas and cluster metadata. Drawn with a thinner line.
    Control,
}

/// The diagram of a topology in one of its environments.
pub fn graph(topology: &Topology, environment: &Environment) -> Graph {
    let mut groups = vec![cluster(environment)];
    groups.extend(registry(environment));
    groups.push(boxed("topics", "topics", topology.topics().map(topic).collect()));
    groups.push(boxed("services", "services", services(topology)));
    groups.push(boxed("connectors", "Kafka Connect", connectors::nodes(topology)));
    groups.push(boxed("clients", "other clients", grants::nodes(topology)));
    groups.retain(|group| !group.nodes.is_empty());
    let mut edges = control(environment);
    edges.extend(records(topology));
    connectors::without_helpers(
        topology,
        Graph { title: format!("{} on {}", topology.name, environment.name), groups, edges },
    )
}

/// The diagram of services and topics only, without infrastructure.
pub fn data_flow(topology: &Topology) -> Graph {
    connectors::without_helpers(topology, full_data_flow(topology))
}

/// Like [`data_flow`], with the helper topics of sources.
fn full_data_flow(topology: &Topology) -> Graph {
    let clients = [services(topology), connectors::nodes(topology), grants::nodes(topology)].concat();
    let nodes = topology.topics().map(topic).chain(clients).collect();
    let groups = vec![Group { id: "flow", title: None, nodes }];
    Graph { title: format!("{}: producers and consumers", topology.name), groups, edges: records(topology) }
}

impl Graph {
    /// The nodes of all groups.
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.groups.iter().flat_map(|group| &group.nodes)
    }

    /// Renders the diagram as SVG.
    pub fn svg(&self) -> String {
        svg::write(self, &Overlay::default(), svg::Embedding::File, svg::Direction::Right)
    }

    /// Renders the diagram as a self-contained HTML page, with search, lineage highlighting and a table view.
    pub fn html(&self) -> String {
        page::write(self)
    }

    /// Renders the body of the [`Self::html`] page, for embedding in a page that includes [`STYLE`] and [`SCRIPT`].
    pub fn fragment(&self) -> String {
        page::fragment(self)
    }

    /// Renders the diagram with an overlay, a legend and zoom controls, as HTML for a page that includes [`STYLE`] and
    /// [`SCRIPT`]. The CSS variable `--diagram-height` limits its height.
    pub fn diagram(&self, overlay: &Overlay) -> String {
        page::diagram(self, overlay)
    }

    /// Renders the diagram as JSON.
    pub fn json(&self) -> String {
        json::write(self)
    }

    /// Renders the diagram as a Mermaid flowchart.
    pub fn mermaid(&self) -> String {
        mermaid::write(self)
    }

    /// Renders a diagram in Graphviz's DOT language.
    pub fn dot(&self) -> String {
        dot::write(self)
    }
}

impl Node {
    /// The second line of the label, including the node's highlight.
    fn about(&self) -> String {
        let mark = match self.mark {
            None | Some(Mark::Asked) => return self.label[1].clone(),
            Some(Mark::Touched) => "directly affected",
            Some(Mark::Absent) => "declared, but missing",
            Some(Mark::Undeclared) => "not in the manifest",
        };
        format!("{}, {mark}", self.label[1])
    }

    /// Like `about`, but with the prefix "topic" for a topic. Used by formats that do not show the kind of a node.
    fn description(&self) -> String {
        let about = self.about();
        if self.kind == NodeKind::Topic { format!("topic, {about}") } else { about }
    }
}

impl Edge {
    fn text(&self) -> String {
        let parts = [self.label.as_str(), self.amount.as_str()];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
    }
}

fn node(id: String, kind: NodeKind, name: impl Into<String>, about: String) -> Node {
    Node { id, kind, label: [name.into(), about], mark: None }
}

fn boxed(id: &'static str, title: impl Into<String>, nodes: Vec<Node>) -> Group {
    Group { id, title: Some(title.into()), nodes }
}

fn edge(from: impl Into<String>, to: impl Into<String>, label: impl Into<String>, kind: EdgeKind) -> Edge {
    let (from, to, label) = (from.into(), to.into(), label.into());
    Edge { from, to, label, amount: String::new(), kind, only_from: Vec::new() }
}

fn topic((id, topic): (TopicId, &Topic)) -> Node {
    let plural = |count: u32, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    let partitions = plural(topic.partitions.value.get(), "partition");
    let replicas = topic
        .replication_factor
        .value
        .count()
        .map_or_else(|| "default replicas".to_owned(), |count| plural(count.get(), "replica"));
    let about = match (topic.external, topic.known_partitions()) {
        (None, _) => format!("{partitions}, {replicas}"),
        (Some(_), Some(_)) => format!("external, {partitions}"),
        (Some(_), None) => "external".to_owned(),
    };
    node(topic_id(id), NodeKind::Topic, topic.name.as_str(), about)
}

fn topic_id(id: TopicId) -> String {
    format!("topic_{}", id.index() + 1)
}

fn services(topology: &Topology) -> Vec<Node> {
    let ids = service_ids(topology);
    let node = |(service, id): (&Service, String)| {
        let noun = if service.is_broadcast() { "broadcast consumer" } else { service.noun() };
        let about = match service.instances.get() {
            _ if let Some(host) = topology.host(service) => format!("{noun} in {}", host.name),
            _ if service.is_external() => format!("external {noun}"),
            1 => noun.to_owned(),
            instances => format!("{noun}, {instances} instances"),
        };
        node(id, kind(service), service.name.as_str(), about)
    };
    topology.services.iter().zip(ids).map(node).collect()
}

fn kind(service: &Service) -> NodeKind {
    match service.kind {
        ServiceKind::Producer(_) => NodeKind::Producer,
        ServiceKind::Processor(_) => NodeKind::Processor,
        ServiceKind::Consumer(_) => NodeKind::Consumer,
    }
}

/// Assigns ids such as `producer_1` and `consumer_1`. Each kind is numbered separately, so that adding a service does
/// not change the ids of other kinds.
fn service_ids(topology: &Topology) -> Vec<String> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    let id = |service: &Service| {
        let count = counts.entry(service.noun()).or_default();
        *count += 1;
        format!("{}_{count}", service.noun())
    };
    topology.services.iter().map(id).collect()
}

fn records(topology: &Topology) -> Vec<Edge> {
    let mut edges = Vec::new();
    for (service, id) in topology.services.iter().zip(service_ids(topology)) {
        let flow = |from: &str, to: &str, topic| edge(from, to, values(topology, topic), EdgeKind::Records);
        edges.extend(distinct(service.reads()).map(|topic| flow(&topic_id(topic), &id, topic)));
        edges.extend(distinct(service.writes_with_dead_letters()).map(|topic| Edge {
            only_from: only_from(service, topic).into_iter().map(topic_id).collect(),
            ..flow(&id, &topic_id(topic), topic)
        }));
    }
    edges.extend(connectors::edges(topology));
    edges.extend(grants::edges(topology));
    edges
}

/// The input topics from which a processor derives an output topic; empty if it uses all its inputs.
fn only_from(service: &Service, topic: TopicId) -> BTreeSet<TopicId> {
    let Some(processor) = service.processor() else { return BTreeSet::new() };
    let writes = |stage: &StageId| processor.stage(*stage).operation.sinks().iter().any(|sink| sink.value == topic);
    let sinks = (0..processor.flow.len()).map(StageId).filter(writes);
    let sources: BTreeSet<TopicId> = sinks.flat_map(|sink| processor.sources(sink)).collect();
    if distinct(service.reads()).all(|read| sources.contains(&read)) { BTreeSet::new() } else { sources }
}

/// Removes duplicate topics, so that two stages of one processor give one edge.
fn distinct<'t>(topics: impl Iterator<Item = &'t Spanned<TopicId>>) -> impl Iterator<Item = TopicId> {
    let mut seen = BTreeSet::new();
    topics.map(|topic| topic.value).filter(move |topic| seen.insert(*topic))
}

fn values(topology: &Topology, topic: TopicId) -> String {
    match topology[topic].value.value {
        Payload::Nothing => "null".to_owned(),
        Payload::Bytes => "bytes".to_owned(),
        Payload::String => "string".to_owned(),
        Payload::Int => "int".to_owned(),
        Payload::Long => "long".to_owned(),
        Payload::Schema(schema) => topology[schema].name.to_string(),
        Payload::OneOf(choice) => {
            let names = topology[choice].schemas.iter().map(|schema| topology[schema.value].name.as_str());
            names.collect::<Vec<_>>().join(", ")
        }
    }
}

fn line(out: &mut String, text: fmt::Arguments<'_>) {
    writeln!(out, "{text}").expect("writing to a string cannot fail");
}
