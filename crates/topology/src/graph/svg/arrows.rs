//! Draws edges as curves, and places their labels between the layers.
//!
//! The position of a label depends on the layout but not on its text, so labels do not move when measurements change.

use std::collections::BTreeMap;

use super::block::{Block, Point};
use super::card::{DETAIL, health_attribute};
use super::{Escaped, MARGIN, line};
use crate::graph::layers::Layout;
use crate::graph::text_width::width;
use crate::graph::{Edge, EdgeKind, EdgeOverlay, Overlay};

const HEAD_LENGTH: i64 = 7;
/// The distance between the edges at one side of a block.
const PORT_GAP: i64 = 8;
const MIN_LABEL_WIDTH: i64 = 52;
/// The height of two lines of text.
const LABEL_HEIGHT: i64 = 26;
/// The positions along a curve that are tried for a label, in percent.
const LABEL_POSITIONS: [i64; 5] = [50, 64, 36, 75, 25];

/// The distance between layers that the labels of these edges need.
pub(super) fn label_gap(edges: &[&Edge], overlay: &Overlay) -> i64 {
    if !overlay.has_edges() && edges.iter().all(|edge| edge.amount.is_empty()) {
        return 0;
    }
    let labels = edges.iter().map(|edge| overlay.of_edge(edge)).flat_map(|label| [label.amount, label.footnote]);
    let excess = labels.map(|label| width(&label, DETAIL.size) - MIN_LABEL_WIDTH).max().unwrap_or_default().max(0);
    MIN_LABEL_WIDTH + HEAD_LENGTH + (excess + 15) / 16 * 16
}

/// The geometry of all edges.
pub(super) struct Arrows<'a> {
    layout: &'a Layout,
    columns: &'a [(i64, i64)],
    /// For a block and a neighbouring slot, the vertical offset of their edge from the middle of the block.
    ports: BTreeMap<(usize, usize), i64>,
    /// The number of edges that go from one slot to another.
    usage: BTreeMap<(usize, usize), usize>,
}

impl<'a> Arrows<'a> {
    pub(super) fn new(layout: &'a Layout, columns: &'a [(i64, i64)], blocks: &[Block<'_>]) -> Self {
        let mut ports = BTreeMap::new();
        for (index, block) in blocks.iter().enumerate() {
            for side in &layout.slots[index].neighbours {
                let mut side = side.clone();
                side.sort_by_key(|neighbour| layout.slots[*neighbour].y);
                side.dedup();
                let last = i64::try_from(side.len()).unwrap_or(i64::MAX) - 1;
                let range = block.port_range().min(last * PORT_GAP);
                let port = |rank: i64| if last == 0 { 0 } else { rank * range / last - range / 2 };
                ports.extend((0..).zip(side).map(|(rank, neighbour)| ((index, neighbour), port(rank))));
            }
        }
        let mut usage = BTreeMap::new();
        for step in layout.routes.iter().flat_map(|route| route.windows(2)) {
            *usage.entry((step[0], step[1])).or_default() += 1;
        }
        Self { layout, columns, ports, usage }
    }

    /// Draws the edges, which are in the order of the layout's routes, and then their labels on top.
    pub(super) fn draw(&self, out: &mut String, edges: &[&Edge], overlay: &Overlay) {
        let mut labels = String::new();
        let mut taken = Vec::new();
        for (edge, route) in edges.iter().zip(&self.layout.routes) {
            let values = overlay.of_edge(edge);
            self.arrow(out, edge, &values, route);
            if edge.kind == EdgeKind::Records && (overlay.has_edges() || !values.amount.is_empty()) {
                let candidates = self.label_positions(route);
                let is_apart = |one: &Point, other: &Point| {
                    (one.x - other.x).abs() >= MIN_LABEL_WIDTH || (one.y - other.y).abs() >= LABEL_HEIGHT
                };
                let free = candidates.iter().find(|candidate| taken.iter().all(|other| is_apart(candidate, other)));
                taken.extend(free.copied());
                // A label without a free position is hidden until one of its nodes is hovered or focused.
                let class = if free.is_some() { "amount" } else { "amount crowded" };
                if let Some(position) = free.or(candidates.first()) {
                    label(&mut labels, edge, &values, *position, class);
                }
            }
        }
        out.push_str(&labels);
    }

    /// The start and the end of the curve between two slots in adjacent layers.
    fn curve(&self, from: usize, to: usize) -> [Point; 2] {
        let end = |own: usize, other: usize| {
            let (slot, port) = (&self.layout.slots[own], self.ports.get(&(own, other)));
            let (left, right) = self.columns[slot.layer];
            let x = if slot.layer < self.layout.slots[other].layer { right } else { left };
            Point { x, y: slot.y + MARGIN + port.copied().unwrap_or_default() }
        };
        [end(from, to), end(to, from)]
    }

    fn arrow(&self, out: &mut String, edge: &Edge, values: &EdgeOverlay, route: &[usize]) {
        let mut curves: Vec<[Point; 2]> = route.windows(2).map(|step| self.curve(step[0], step[1])).collect();
        let Some([start, end]) = curves.last_mut() else { return };
        let Point { x, y } = *end;
        end.x -= HEAD_LENGTH * (end.x - start.x).signum();
        let base = end.x;
        let segment = |(index, [start, Point { x, y }]): (usize, [Point; 2])| {
            let lead = if index == 0 { format!("M{} {}", start.x, start.y) } else { format!("H{}", start.x) };
            let middle = i64::midpoint(start.x, x);
            if start.y == y {
                format!("{lead}H{x}")
            } else {
                format!("{lead}C{middle} {} {middle} {y} {x} {y}", start.y)
            }
        };
        let path: String = curves.into_iter().enumerate().map(segment).collect();
        let dashes = if edge.kind == EdgeKind::Control { " stroke-dasharray=\"4 3\"" } else { "" };
        let parts = [&edge.label, &values.amount, &values.footnote].map(String::as_str);
        let tooltip = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ");
        line(
            out,
            format_args!(
                "<g class=\"edge\"{}><title>{}</title><path d=\"{path}\" fill=\"none\" stroke=\"#888\"{dashes}/>\
                 <path d=\"M{base} {}L{x} {y}L{base} {}z\" fill=\"#888\"/></g>",
                attributes(edge, values),
                Escaped(&tooltip),
                y - 4,
                y + 4
            ),
        );
    }

    /// The candidate positions for the label of an edge, best first. They lie on the segments that it shares with the
    /// fewest other edges.
    fn label_positions(&self, route: &[usize]) -> Vec<Point> {
        let usage = |step: &[usize]| self.usage[&(step[0], step[1])];
        let least = route.windows(2).map(usage).min();
        let steps = route.windows(2).rev().filter(|step| Some(usage(step)) == least);
        let curves: Vec<[Point; 2]> = steps.map(|step| self.curve(step[0], step[1])).collect();
        LABEL_POSITIONS
            .into_iter()
            .flat_map(|percent| curves.iter().map(move |curve| point_on(*curve, percent)))
            .collect()
    }
}

/// Evaluates the cubic Bézier curve of an edge, whose control points are halfway between its ends.
fn point_on([start, end]: [Point; 2], percent: i64) -> Point {
    let (rest, cube) = (100 - percent, percent.pow(3));
    let (across, down) = (150 * rest * percent + cube, 3 * rest * percent.pow(2) + cube);
    let span = end.x - start.x - HEAD_LENGTH / 2 * (end.x - start.x).signum();
    Point { x: start.x + span * across / 1_000_000, y: start.y + (end.y - start.y) * down / 1_000_000 }
}

/// Writes the amount above a point of an edge, and the footnote below it.
fn label(out: &mut String, edge: &Edge, values: &EdgeOverlay, Point { x, y }: Point, class: &str) {
    line(
        out,
        format_args!(
            "<g class=\"{class}\"{}><text x=\"{x}\" y=\"{}\">{}</text><text x=\"{x}\" y=\"{}\">{}</text></g>",
            attributes(edge, values),
            y - 5,
            Escaped(&values.amount),
            y + 12,
            Escaped(&values.footnote)
        ),
    );
}

/// The `data-` attributes of an edge. The script uses them to compute lineage, and the style sheet to pick a colour.
fn attributes(edge: &Edge, values: &EdgeOverlay) -> String {
    let inputs = edge.only_from.join(" ");
    let only = if inputs.is_empty() { inputs } else { format!(" data-only=\"{}\"", Escaped(&inputs)) };
    let (from, to) = (Escaped(&edge.from), Escaped(&edge.to));
    format!(" data-from=\"{from}\" data-to=\"{to}\"{only}{}", health_attribute(values.health))
}
