//! Draws the flow of a processor with the rate, watermark, late records and state of each stage.
//!
//! Topics are not drawn as nodes, so that the stages fit the page: a source or a sink names its topic and links to it.

use maud::{Html as Markup, html};
use topology::internal::graph::{self, Edge, EdgeKind, Group, Health, NodeKind, Overlay};
use topology::internal::ir::{Processor, Stage, StageId};

use super::{Snapshot, Tab};
use crate::clock::now;
use crate::history::DAY_MS;
use crate::scrape::StageSummary;
use crate::ui::{self, units};

/// The diagram in a card; empty unless the service is a processor.
pub(super) fn diagram(snapshot: &Snapshot<'_>) -> Markup {
    let graph = graph::flow(snapshot.topology, snapshot.service, |_| String::new());
    let Some((mut graph, processor)) = graph.zip(snapshot.service.processor()) else { return html! {} };
    let nodes: Vec<_> = graph.nodes().filter(|node| node.kind == NodeKind::Stage).cloned().collect();
    let mut overlay = Overlay::default();
    graph.edges.clear();
    for (index, (stage, figures)) in processor.flow.iter().zip(&snapshot.summary.stages).enumerate() {
        let to = &nodes[index].id;
        let node = overlay.node(to);
        node.detail = Some(detail(snapshot, processor, StageId(index)));
        node.link = link(snapshot, stage);
        node.footnote = footnote(snapshot, figures);
        node.is_stateful = stage.operation.has_state();
        if figures.late_rate.is_some_and(|rate| rate > 0.0) {
            (node.health, node.status) = (Health::Warning, "receives late records".to_owned());
        }
        for input in &stage.inputs {
            let from = &nodes[input.value.0].id;
            // A stage reports one rate for all its inputs, so an edge gets a rate only if it is the sole input.
            let rate = snapshot.figure(figures.rate.filter(|_| stage.inputs.len() == 1), units::rate);
            overlay.edge(from, to).amount = rate.unwrap_or_default();
            let (from, to, kind) = (from.clone(), to.clone(), EdgeKind::Records);
            graph.edges.push(Edge {
                from,
                to,
                label: String::new(),
                amount: String::new(),
                kind,
                only_from: Vec::new(),
            });
        }
    }
    graph.groups = vec![Group { id: "flow", title: None, nodes }];
    ui::card("Flow", Markup::from_already_escaped(graph.diagram(&overlay)))
}

/// The operation of a stage, followed by its state size, its topic or its combined input rate.
fn detail(snapshot: &Snapshot<'_>, processor: &Processor, id: StageId) -> String {
    let (stage, figures) = (processor.stage(id), &snapshot.summary.stages[id.0]);
    let keys = snapshot.figure(figures.keys, units::number).map(|keys| format!("{keys} keys"));
    let topic = topic(snapshot, stage).map(str::to_owned);
    let repartition = processor.repartitions().contains_key(&id).then(|| "repartition".to_owned());
    let rate = snapshot.figure(figures.rate.filter(|_| stage.inputs.len() > 1), units::rate);
    let parts = [Some(figures.operation.to_owned()), keys.or(topic).or(repartition), rate];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" · ")
}

fn footnote(snapshot: &Snapshot<'_>, figures: &StageSummary) -> String {
    let time =
        |at_ms: u64| if at_ms / DAY_MS == now() / DAY_MS { units::clock(at_ms) } else { units::timestamp(at_ms) };
    let watermark = figures.watermark_ms().map(|at_ms| format!("watermark {}", time(at_ms)));
    let late = snapshot.figure(figures.late_records, units::number).map(|late| format!("{late} late"));
    watermark.into_iter().chain(late).collect::<Vec<_>>().join(" · ")
}

fn link(snapshot: &Snapshot<'_>, stage: &Stage) -> Option<String> {
    if stage.operation.has_state() {
        return Some(format!("{}&stage={}", Tab::State.href(snapshot.name()), ui::encode(stage.name.as_str())));
    }
    topic(snapshot, stage).map(|topic| ui::path("/topics", topic))
}

/// The topic of a source, or of a sink that has only one.
fn topic<'a>(snapshot: &Snapshot<'a>, stage: &Stage) -> Option<&'a str> {
    let sinks = stage.operation.sinks();
    let topic = stage.operation.source().or(sinks.first().filter(|_| sinks.len() == 1))?;
    Some(snapshot.topology[topic.value].name.as_str())
}
