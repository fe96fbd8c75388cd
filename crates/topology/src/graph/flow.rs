//! The diagram of a processor's flow: its stages, the records between them, and its input and output topics.

use super::{Edge, EdgeKind, Graph, NodeKind, boxed, distinct, edge, node, topic, topic_id, values};
use crate::internal::ir::{FlowRole, FlowTopic, Processor, Service, StageId, Topology};

/// The diagram of a processor's flow; `None` for other services. `about` returns details for each internal topic, such
/// as its size.
pub fn flow(topology: &Topology, service: &Service, about: impl Fn(&FlowTopic) -> String) -> Option<Graph> {
    let processor = service.processor()?;
    let own = topology.flow_topics(service);
    let shared = distinct(service.reads().chain(service.writes())).map(|id| topic((id, &topology[id])));
    let internal = own.iter().enumerate();
    let internal = internal
        .map(|(index, topic)| node(internal_topic_id(index), NodeKind::Topic, topic.name.as_str(), about(topic)));
    let stages = processor.flow.iter().enumerate().map(|(index, stage)| {
        node(stage_id(StageId(index)), NodeKind::Stage, stage.name.as_str(), stage.operation.word().to_owned())
    });
    let mut groups = vec![
        boxed("topics", "topics", shared.collect()),
        boxed("stages", service.name.to_string(), stages.collect()),
        boxed("own", format!("internal topics of {}", service.name), internal.collect()),
    ];
    groups.retain(|group| !group.nodes.is_empty());
    let mut edges = stage_edges(topology, processor);
    edges.extend(internal_edges(processor, &own));
    Some(Graph { title: format!("{} of {}", service.name, topology.name), groups, edges })
}

fn stage_id(stage: StageId) -> String {
    format!("stage_{}", stage.0 + 1)
}

fn internal_topic_id(index: usize) -> String {
    format!("own_{}", index + 1)
}

/// The edges between stages, and to their declared topics.
fn stage_edges(topology: &Topology, processor: &Processor) -> Vec<Edge> {
    let repartitions = processor.repartitions();
    let mut edges = Vec::new();
    for (index, stage) in processor.flow.iter().enumerate() {
        let id = StageId(index);
        if let Some(topic) = stage.operation.source() {
            edges.push(edge(topic_id(topic.value), stage_id(id), values(topology, topic.value), EdgeKind::Records));
        }
        let is_repartitioned = |input: StageId| repartitions.get(&input).is_some_and(|readers| readers.contains(&id));
        let inputs = stage.inputs.iter().map(|input| input.value).filter(|input| !is_repartitioned(*input));
        edges.extend(inputs.map(|input| edge(stage_id(input), stage_id(id), String::new(), EdgeKind::Records)));
        for topic in stage.operation.sinks() {
            edges.push(edge(stage_id(id), topic_id(topic.value), values(topology, topic.value), EdgeKind::Records));
        }
    }
    edges
}

/// The edges to repartition and changelog topics.
fn internal_edges(processor: &Processor, own: &[FlowTopic]) -> Vec<Edge> {
    let repartitions = processor.repartitions();
    let mut edges = Vec::new();
    for (index, topic) in own.iter().enumerate() {
        let (stage, topic_id) = (topic.role.stage(), internal_topic_id(index));
        let FlowRole::Repartition(_) = topic.role else {
            edges.push(edge(stage_id(stage), topic_id, String::new(), EdgeKind::Control));
            continue;
        };
        edges.push(edge(stage_id(stage), topic_id.clone(), String::new(), EdgeKind::Records));
        let readers = repartitions.get(&stage).into_iter().flatten();
        edges.extend(readers.map(|reader| edge(topic_id.clone(), stage_id(*reader), String::new(), EdgeKind::Records)));
    }
    edges
}
