//! Renders a diagram as JSON. Within one `format_version`, fields are only added.

use serde_json::{Value, json};

use super::{Edge, Graph, Group, Node};

pub(super) fn write(graph: &Graph) -> String {
    let nodes = graph.groups.iter().flat_map(|group| group.nodes.iter().map(|node| node_json(group, node)));
    let boxes = graph.groups.iter().filter_map(|group| Some(json!({ "id": group.id, "title": group.title.as_ref()? })));
    let document = json!({
        "format_version": 1,
        "title": graph.title,
        "groups": boxes.collect::<Vec<_>>(),
        "nodes": nodes.collect::<Vec<_>>(),
        "edges": graph.edges.iter().map(arrow).collect::<Vec<_>>(),
    });
    format!("{document:#}\n")
}

fn node_json(group: &Group, node: &Node) -> Value {
    let [name, about] = &node.label;
    let group = group.title.as_ref().map(|_| group.id);
    json!({ "id": node.id, "kind": node.kind, "name": name, "about": about, "mark": node.mark, "group": group })
}

fn arrow(edge: &Edge) -> Value {
    let Edge { from, to, label, amount, kind, only_from } = edge;
    json!({ "from": from, "to": to, "kind": kind, "label": label, "amount": amount, "only_from": only_from })
}
