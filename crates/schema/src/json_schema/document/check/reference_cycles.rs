//! Finds reference cycles that never descend into the instance.
//!
//! Recursion is how schemas describe trees, and is harmless if each iteration validates a smaller value. A cycle
//! through only `$ref`, `allOf` and other in-place applicators validates the same value forever.

use std::collections::BTreeMap;

use super::super::Node;
use crate::json::{Json, JsonKind};
use crate::span::Place;
use crate::{Finding, Severity};

/// The in-place applicators: keywords whose subschemas apply to the same instance.
const IN_PLACE: [&str; 7] = ["allOf", "anyOf", "oneOf", "not", "if", "then", "else"];

/// The maximum number of further references to label in one cycle.
const MAX_LABELS: usize = 10;

/// The maximum number of cycles to report for each of the two kinds. A schema can have one cycle for each reference.
const MAX_FINDINGS: usize = 100;

/// An edge from a schema to another schema that applies to the same instance.
#[derive(Clone, Copy)]
struct Edge<'a> {
    to: Node<'a>,
    /// The location of the reference or subschema.
    place: Place,
    is_reference: bool,
}

/// A frame of the depth-first search.
struct Frame<'a> {
    node: Place,
    edges: Vec<Edge<'a>>,
    /// The edge that was followed last.
    last_edge: Option<Edge<'a>>,
    /// The number of edges on the path to this schema that are not references.
    steps: usize,
}

enum State {
    /// The schema is on the stack, at this index.
    Open(usize),
    Done,
}

/// Collects the findings. Cycles that consist only of references are counted separately, because they are errors.
struct Reporter<'f> {
    findings: &'f mut Vec<Finding>,
    references: usize,
    others: usize,
}

/// Finds every cycle with a depth-first search that uses an explicit stack.
pub(super) fn check(schemas: &[Node<'_>], findings: &mut Vec<Finding>) {
    let mut states: BTreeMap<Place, State> = BTreeMap::new();
    let mut reporter = Reporter { findings, references: 0, others: 0 };
    for &start in schemas {
        if states.contains_key(&start.own_place()) {
            continue;
        }
        states.insert(start.own_place(), State::Open(0));
        let mut stack = vec![visit(start, 0)];
        while let Some(top) = stack.last_mut() {
            let Some(edge) = top.edges.pop() else {
                states.insert(top.node, State::Done);
                stack.pop();
                continue;
            };
            top.last_edge = Some(edge);
            let steps = top.steps + usize::from(!edge.is_reference);
            match states.get(&edge.to.own_place()) {
                None => {
                    states.insert(edge.to.own_place(), State::Open(stack.len()));
                    stack.push(visit(edge.to, steps));
                }
                Some(State::Done) => {}
                Some(State::Open(from)) => reporter.add(&stack[*from..], steps),
            }
        }
    }
}

fn visit(node: Node<'_>, steps: usize) -> Frame<'_> {
    let mut edges = in_place(node);
    edges.reverse();
    Frame { node: node.own_place(), edges, last_edge: None, steps }
}

impl Reporter<'_> {
    /// Reports a cycle, unless the limit for its kind is reached. `steps` includes the edge that closes the cycle.
    fn add(&mut self, cycle: &[Frame<'_>], steps: usize) {
        let is_all_references = cycle.first().is_some_and(|first| first.steps == steps);
        let count = if is_all_references { &mut self.references } else { &mut self.others };
        *count += 1;
        if *count <= MAX_FINDINGS {
            self.findings.push(finding(cycle, is_all_references));
        }
    }
}

fn in_place(node: Node<'_>) -> Vec<Edge<'_>> {
    let mut edges = Vec::new();
    for member in node.references() {
        if let Some(to) = member.value.as_str().and_then(|reference| node.resolve(reference))
            && !to.is_built_in()
        {
            edges.push(Edge { to, place: node.place_of(&member.value), is_reference: true });
        }
    }
    if node.ref_overrides_siblings() {
        return edges;
    }
    for keyword in IN_PLACE {
        for json in schemas_of(node.get(keyword)) {
            edges.push(Edge { to: node.child(json), place: node.place_of(json), is_reference: false });
        }
    }
    edges
}

fn schemas_of(value: Option<&Json>) -> &[Json] {
    match value.map(|json| (&json.kind, json)) {
        Some((JsonKind::Array(items), _)) => items,
        Some((JsonKind::Object(_), json)) => std::slice::from_ref(json),
        _ => &[],
    }
}

fn finding(cycle: &[Frame<'_>], is_all_references: bool) -> Finding {
    let edges = cycle.iter().filter_map(|visit| visit.last_edge);
    let mut references: Vec<Place> = edges.filter(|edge| edge.is_reference).map(|edge| edge.place).collect();
    let earliest = (0..references.len()).min_by_key(|&position| references[position]).unwrap_or_default();
    references.rotate_left(earliest);
    let first = *references.first().expect("JSON is a tree, so every cycle contains a reference");
    let mut finding = if is_all_references {
        let severity = if first.file == 0 { Severity::Error } else { Severity::Warning };
        let message = "references form a cycle that contains no schema";
        Finding::new(severity, "schema::endless-reference", first, message)
    } else {
        Finding::warning(
            "schema::endless-schema",
            first,
            "a schema applies itself to the same value recursively \
            without end",
        )
    };
    for place in references.iter().skip(1).take(MAX_LABELS) {
        finding = finding.also(*place, "the cycle continues here");
    }
    finding
        .label(if references.len() == 1 { "this refers back to the enclosing schema" } else { "the cycle starts here" })
        .note("A validator loops forever here, or overflows its stack.")
        .help("point one of the references to a concrete schema, or move it under `properties` or `items`")
}
