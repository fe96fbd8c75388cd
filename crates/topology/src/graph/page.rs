//! Renders a diagram as one HTML file with search, lineage highlighting and a table view.
//!
//! The page is self-contained, and shows the diagram and the table even without its script. The selection is stored in
//! the URL fragment.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::svg::{self, Direction, Embedding, Escaped};
use super::{Edge, Graph, Group, Node, Overlay};

/// The script for [`Graph::fragment`] and [`Graph::diagram`].
pub const SCRIPT: &str = concat!(include_str!("page/viewport.js"), include_str!("page/lineage.js"));
/// The style sheet for [`Graph::fragment`] and [`Graph::diagram`].
pub const STYLE: &str = concat!(include_str!("svg/drawing.css"), include_str!("page/diagram.css"));

const STANDALONE_STYLE: &str = include_str!("page/standalone.css");

/// The content security policy: the page loads nothing, and runs only inline code.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:";

const CONTROLS: &str = "<span class=\"diagram-zoom\" role=\"group\" aria-label=\"Zoom\">\
    <button type=\"button\" data-zoom=\"0\" title=\"Fit to view (0)\">Fit</button>\
    <button type=\"button\" data-zoom=\"-\" aria-label=\"Zoom out\" title=\"Zoom out (-, or Ctrl and scroll)\">−</button>\
    <button type=\"button\" data-zoom=\"+\" aria-label=\"Zoom in\" title=\"Zoom in (+, or Ctrl and scroll)\">+</button></span>";

/// A diagram with up to this many nodes is also drawn downwards, for the script to show on a narrow screen.
const MAX_NARROW_NODES: usize = 60;

/// The kinds in the legend, in order.
const LEGEND: [&str; 8] =
    ["producer", "topic", "processor", "consumer", "stage", "stateful-stage", "schema", "infrastructure"];

pub(super) fn write(graph: &Graph) -> String {
    let title = Escaped(&graph.title);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<title>{title}</title>\n<link rel=\"icon\" href=\"data:,\">\n\
         <style>\n{STANDALONE_STYLE}{STYLE}</style>\n</head>\n<body>\n<main>\n<h1>{title}</h1>\n{}</main>\n\
         <script>\n{SCRIPT}</script>\n</body>\n</html>\n",
        fragment(graph)
    )
}

pub(super) fn fragment(graph: &Graph) -> String {
    format!(
        "<form class=\"find\"><input type=\"search\" aria-label=\"Find a node\" placeholder=\"Find a node\" \
         autocomplete=\"off\"> <output></output></form>\n{}\
         <h2>Table view</h2>\n<div class=\"wide\" tabindex=\"0\" role=\"region\" aria-label=\"Table\">\n{}</div>\n",
        diagram(graph, &Overlay::default()),
        table(graph)
    )
}

pub(super) fn diagram(graph: &Graph, overlay: &Overlay) -> String {
    let draw = |direction| svg::write(graph, overlay, Embedding::Page, direction);
    let narrow = if graph.nodes().count() <= MAX_NARROW_NODES { draw(Direction::Down) } else { String::new() };
    // The bar comes first, so that its buttons stay in place when zooming makes the picture taller.
    format!(
        "<div class=\"diagram\">\n<div class=\"diagram-bar\"><span class=\"diagram-legend\">{}</span>{CONTROLS}</div>\n\
         <div class=\"picture\" tabindex=\"0\" role=\"region\" aria-label=\"Diagram of {}\">\n{}{narrow}</div>\n</div>\n",
        legend(graph, overlay),
        Escaped(&graph.title),
        draw(Direction::Right)
    )
}

/// Renders the legend, with only the node kinds that the diagram contains.
fn legend(graph: &Graph, overlay: &Overlay) -> String {
    let kinds: BTreeSet<&str> = graph.nodes().map(|node| svg::kind(node, &overlay.of_node(node))).collect();
    let entry = |kind: &str| format!("<span data-kind=\"{kind}\">{}</span>", kind.replace('-', " "));
    LEGEND.into_iter().filter(|kind| kinds.contains(kind)).map(entry).collect()
}

fn table(graph: &Graph) -> String {
    let ends = Ends::of(graph);
    let nodes = graph.groups.iter().flat_map(|group| group.nodes.iter().map(move |node| (group, node)));
    let rows: String = nodes.map(|(group, node)| row(&ends, group, node)).collect();
    format!(
        "<table>\n<thead><tr><th>Name</th><th>Description</th><th>Upstream</th><th>Downstream</th></tr></thead>\n\
         <tbody>\n{rows}</tbody>\n</table>\n"
    )
}

fn row(ends: &Ends<'_>, group: &Group, node: &Node) -> String {
    let cell = |edges: &BTreeMap<&str, Vec<&Edge>>, other: fn(&Edge) -> &str| {
        let own = [node.id.as_str(), group.id].into_iter().filter_map(|id| edges.get(id)).flatten();
        let mut by_text: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for edge in own {
            by_text.entry(edge.text()).or_default().push(ends.names.get(other(edge)).copied().unwrap_or_default());
        }
        let line = |(text, names): (String, Vec<&str>)| {
            let names = names.join(", ");
            let words = if text.is_empty() { names } else { format!("{names} ({text})") };
            format!("<div>{}</div>", Escaped(&words))
        };
        by_text.into_iter().map(line).collect::<String>()
    };
    format!(
        "<tr data-row=\"{0}\"><th scope=\"row\"><a href=\"#{0}\">{1}</a></th><td>{2}</td><td>{3}</td><td>{4}</td></tr>\n",
        node.id,
        Escaped(&node.label[0]),
        Escaped(&node.description()),
        cell(&ends.arriving, |edge| &edge.from),
        cell(&ends.leaving, |edge| &edge.to),
    )
}

/// The edges at each node and group.
struct Ends<'g> {
    /// The names of nodes and groups, by identifier.
    names: BTreeMap<&'g str, &'g str>,
    arriving: BTreeMap<&'g str, Vec<&'g Edge>>,
    leaving: BTreeMap<&'g str, Vec<&'g Edge>>,
}

impl<'g> Ends<'g> {
    fn of(graph: &'g Graph) -> Self {
        let groups = graph.groups.iter().filter_map(|group| Some((group.id, group.title.as_deref()?)));
        let nodes = graph.groups.iter().flat_map(|group| &group.nodes);
        let names = nodes.map(|node| (node.id.as_str(), node.label[0].as_str())).chain(groups).collect_map();
        let mut ends = Self { names, arriving: BTreeMap::new(), leaving: BTreeMap::new() };
        for edge in &graph.edges {
            ends.arriving.entry(&edge.to).or_default().push(edge);
            ends.leaving.entry(&edge.from).or_default().push(edge);
        }
        ends
    }
}
