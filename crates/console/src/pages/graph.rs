//! The live data flow, as a diagram and as a table.

use std::collections::BTreeMap;

use axum::response::Html;
use maud::{Html as Markup, html};
use schema::internal::CollectMap as _;
use topology::internal::graph::{Edge, Health, Mark, Node, NodeKind, NodeOverlay};

use crate::live::LiveGraph;
use crate::poller::PolledState;
use crate::ui::{self, Page, Section, Table, Tone, View};

const TITLE: &str = "Data flow";

pub(crate) fn without_manifest(view: &View) -> Html<String> {
    let hint = html! {
        "Kafka does not record which service produces to which topic. " code { "topology import" }
        " writes a first manifest from this cluster."
    };
    Page::new(view, Section::Graph, TITLE).render(ui::empty("The graph needs a manifest.", hint))
}

pub(crate) fn graph(view: &View, polled: &PolledState, live: &LiveGraph, diagram: &str) -> Html<String> {
    let mut page = Page::new(view, Section::Graph, TITLE).live();
    for (health, label) in [(Health::Critical, "failing"), (Health::Warning, "degraded")] {
        let count = live.graph.nodes().filter(|node| live.overlay.of_node(node).health == health).count();
        if count > 0 {
            page = page.badge(ui::badge(tone(health), format!("{count} {label}")));
        }
    }
    page.render(html! {
        @if let Err(why) = &polled.comparison { (ui::unavailable("Topic status", why)) }
        @if let Err(why) = &polled.sample.groups { (ui::unavailable("Rates and lag", why)) }
        @for (what, href) in &live.omitted {
            (ui::notice(Tone::Info, html! { "The diagram omits " a href=(href) { (what) } "." }))
        }
        section #data-flow .card aria-label="Diagram and search" {
            form .find {
                input type="search" aria-label="Find a node" placeholder="Find a node" autocomplete="off";
                output .muted {}
            }
            (Markup::from_already_escaped(diagram.to_owned()))
            p .muted {
                "Edges show the produce or consume rate over the last minute, and the lag. "
                "A dashed outline marks a node that is missing or down; a dotted one, a node that is not in the manifest."
            }
        }
        (ui::card("Nodes", table(view, live)))
    })
}

/// The diagram's content as a table, with the least healthy nodes first.
fn table(view: &View, live: &LiveGraph) -> Markup {
    let nodes: BTreeMap<&str, &Node> = live.graph.nodes().map(|node| (node.id.as_str(), node)).collect_map();
    let mut inputs: BTreeMap<&str, Vec<(&Node, &Edge)>> = BTreeMap::new();
    let mut outputs = inputs.clone();
    for edge in &live.graph.edges {
        inputs.entry(&edge.to).or_default().push((nodes[edge.from.as_str()], edge));
        outputs.entry(&edge.from).or_default().push((nodes[edge.to.as_str()], edge));
    }
    let link = |node: &Node| html! { a href=[live.overlay.of_node(node).link] { (node.label[0]) } };
    let neighbours = |edges: Option<&Vec<(&Node, &Edge)>>| {
        html! {
            @for (node, edge) in edges.into_iter().flatten() {
                @let values = live.overlay.of_edge(edge);
                div { (link(node)) " " small { (values.amount) " " (values.footnote) } }
            }
        }
    };
    let mut rows: Vec<(&Node, NodeOverlay)> =
        live.graph.nodes().map(|node| (node, live.overlay.of_node(node))).collect();
    rows.sort_by_key(|(_, entry)| std::cmp::Reverse(entry.health.max(Health::Healthy)));
    Table::<(&Node, NodeOverlay)>::new("Nodes of the data flow", "node")
        .text("Name", |(node, _)| link(node))
        .sorted_by(|(node, _)| node.label[0].clone())
        .text(
            "Kind",
            |(node, _)| html! { (kind(node)) @if node.mark == Some(Mark::Undeclared) { ", not in the manifest" } },
        )
        .sorted_by(|(node, _)| kind(node))
        .text("Status", |(_, entry)| status(entry))
        .sorted_by(|(_, entry)| std::cmp::Reverse(entry.health))
        .text("Upstream", |(node, _)| neighbours(inputs.get(node.id.as_str())))
        .text("Downstream", |(node, _)| neighbours(outputs.get(node.id.as_str())))
        .render(view, rows)
}

fn status(entry: &NodeOverlay) -> Markup {
    let fallback = if entry.health == Health::Healthy { "healthy" } else { "unknown" };
    let mut label = if entry.status.is_empty() { fallback } else { &entry.status }.to_owned();
    if let Some(initial) = label.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    html! { (ui::badge(tone(entry.health), label)) " " small { (entry.footnote) } }
}

fn tone(health: Health) -> Tone {
    match health {
        Health::Healthy => Tone::Good,
        Health::Warning => Tone::Warning,
        Health::Critical => Tone::Bad,
        _ => Tone::Neutral,
    }
}

fn kind(node: &Node) -> &'static str {
    match node.kind {
        NodeKind::Topic => "topic",
        NodeKind::Producer => "producer",
        NodeKind::Consumer => "consumer",
        NodeKind::Processor | NodeKind::Stage => "processor",
        NodeKind::Broker => "broker",
        NodeKind::Registry | NodeKind::Schema | NodeKind::Coordination | NodeKind::Monitoring => "infrastructure",
    }
}
