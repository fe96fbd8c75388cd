//! Renders a diagram as a Mermaid flowchart.

use std::fmt::Write;

use super::{Edge, EdgeKind, Graph, Mark, Node, NodeKind, line};

pub(super) fn write(graph: &Graph) -> String {
    let mut out = format!("---\ntitle: {}\n---\nflowchart LR\n", Quoted(&graph.title));
    for group in &graph.groups {
        let nodes: String = group.nodes.iter().map(node).collect();
        match &group.title {
            Some(title) => line(&mut out, format_args!("  subgraph {}[{}]\n{nodes}  end", group.id, Quoted(title))),
            None => out += &nodes,
        }
    }
    for edge in &graph.edges {
        line(&mut out, format_args!("  {}", arrow(edge)));
    }
    for (class, style, kinds) in CLASSES {
        classify(&mut out, graph, class, style, |node| kinds.contains(&node.kind));
    }
    classify(&mut out, graph, "asked", "stroke-width:4px", |node| node.mark == Some(Mark::Asked));
    out
}

/// Applies a style class to the nodes that match a predicate.
fn classify(out: &mut String, graph: &Graph, class: &str, style: &str, is_member: impl Fn(&Node) -> bool) {
    let nodes = graph.groups.iter().flat_map(|group| &group.nodes);
    let ids: Vec<&str> = nodes.filter(|node| is_member(node)).map(|node| node.id.as_str()).collect();
    if !ids.is_empty() {
        line(out, format_args!("  classDef {class} {style}\n  class {} {class}", ids.join(",")));
    }
}

const CLASSES: [(&str, &str, &[NodeKind]); 5] = [
    (
        "infrastructure",
        "fill:#eceff1,stroke:#607d8b,color:#000",
        &[NodeKind::Broker, NodeKind::Coordination, NodeKind::Registry, NodeKind::Monitoring],
    ),
    ("schema", "fill:#f3e5f5,stroke:#6a1b9a,color:#000", &[NodeKind::Schema]),
    ("topic", "fill:#fff3e0,stroke:#ef6c00,color:#000", &[NodeKind::Topic]),
    (
        "service",
        "fill:#e3f2fd,stroke:#1565c0,color:#000",
        &[NodeKind::Producer, NodeKind::Processor, NodeKind::Consumer],
    ),
    ("stage", "fill:#e8f5e9,stroke:#2e7d32,color:#000", &[NodeKind::Stage]),
];

fn node(node: &Node) -> String {
    let (open, close) = match node.kind {
        NodeKind::Broker | NodeKind::Monitoring | NodeKind::Producer | NodeKind::Consumer => ("[", "]"),
        NodeKind::Coordination => ("{{", "}}"),
        NodeKind::Registry | NodeKind::Topic => ("[(", ")]"),
        NodeKind::Processor => ("[[", "]]"),
        NodeKind::Stage => ("(", ")"),
        NodeKind::Schema => (">", "]"),
    };
    format!("    {}{open}\"{}<br/>{}\"{close}\n", node.id, Escaped(&node.label[0]), Escaped(&node.about()))
}

fn arrow(edge: &Edge) -> String {
    let line = match edge.kind {
        EdgeKind::Records => "-->",
        EdgeKind::Control => "-.-",
    };
    let text = edge.text();
    if text.is_empty() {
        return format!("{} {line} {}", edge.from, edge.to);
    }
    format!("{} {line}|{}| {}", edge.from, Quoted(&text), edge.to)
}

struct Quoted<'a>(&'a str);

/// A string with special characters escaped as entity codes, because Mermaid interprets HTML and Markdown in labels.
struct Escaped<'a>(&'a str);

impl std::fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "\"{}\"", Escaped(self.0))
    }
}

impl std::fmt::Display for Escaped<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for character in self.0.chars() {
            match character {
                '"' | '#' | '&' | '<' | '>' | '`' | '\\' | '*' | '{' | '}' | '[' | ']' | '|' => {
                    write!(f, "#{};", u32::from(character))?;
                }
                control if control.is_control() => f.write_char(' ')?,
                other => f.write_char(other)?,
            }
        }
        Ok(())
    }
}
