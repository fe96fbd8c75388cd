//! Renders a diagram in Graphviz's DOT language.

use std::fmt::Write;

use super::{Edge, EdgeKind, Graph, Mark, Node, NodeKind, line};

pub(super) fn write(graph: &Graph) -> String {
    let mut out = format!("digraph {} {{\n", Quoted(&graph.title));
    out += "  rankdir=LR;\n  compound=true;\n  node [fontname=\"sans-serif\" style=filled];\n";
    out += "  edge [fontname=\"sans-serif\" fontsize=10];\n";
    for group in &graph.groups {
        let nodes: String = group.nodes.iter().map(node).collect();
        // Graphviz draws a box around a subgraph whose name begins with `cluster`.
        match &group.title {
            Some(title) => {
                let title = Quoted(title);
                line(&mut out, format_args!("  subgraph cluster_{} {{\n    label={title};\n{nodes}  }}", group.id));
            }
            None => out += &nodes,
        }
    }
    for edge in &graph.edges {
        line(&mut out, format_args!("  {}", arrow(graph, edge)));
    }
    out + "}\n"
}

fn node(node: &Node) -> String {
    let (shape, colour) = match node.kind {
        NodeKind::Broker => ("box3d", "#eceff1"),
        NodeKind::Monitoring => ("box", "#eceff1"),
        NodeKind::Coordination => ("hexagon", "#eceff1"),
        NodeKind::Registry => ("cylinder", "#eceff1"),
        NodeKind::Topic => ("cylinder", "#fff3e0"),
        NodeKind::Producer | NodeKind::Consumer => ("box", "#e3f2fd"),
        NodeKind::Processor => ("component", "#e3f2fd"),
        NodeKind::Stage => ("ellipse", "#e8f5e9"),
        NodeKind::Schema => ("note", "#f3e5f5"),
    };
    let label = format!("{}\n{}", node.label[0], node.about());
    let mark = if node.mark == Some(Mark::Asked) { " penwidth=4" } else { "" };
    format!("    {} [label={} shape={shape} fillcolor=\"{colour}\"{mark}];\n", node.id, Quoted(&label))
}

fn arrow(graph: &Graph, edge: &Edge) -> String {
    let style = match edge.kind {
        EdgeKind::Records => "",
        EdgeKind::Control => " style=dashed arrowhead=none",
    };
    let ([from, tail], [to, head]) = (end(graph, &edge.from, "ltail"), end(graph, &edge.to, "lhead"));
    format!("{from} -> {to} [label={}{style}{tail}{head}];", Quoted(&edge.text()))
}

/// Graphviz connects only nodes, so an edge to a group ends at the group's first node and is clipped at its box.
fn end(graph: &Graph, id: &str, cut: &str) -> [String; 2] {
    match graph.groups.iter().find(|group| group.id == id) {
        Some(group) => [group.nodes[0].id.clone(), format!(" {cut}=cluster_{id}")],
        None => [id.to_owned(), String::new()],
    }
}

/// A quoted string. In labels a backslash starts an escape, and `\n` is a line break.
struct Quoted<'a>(&'a str);

impl std::fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_char('"')?;
        for character in self.0.chars() {
            match character {
                '"' => f.write_str("\\\"")?,
                '\\' => f.write_str("\\\\")?,
                '\n' => f.write_str("\\n")?,
                other => f.write_char(other)?,
            }
        }
        f.write_char('"')
    }
}
