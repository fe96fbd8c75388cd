//! Draws edges as curves, and places their labels between the layers.
//!
//! The position of a label depends on the layout but not on its text, so labels do not move when measurements change.

use std::collections::BTreeMap;

use super::block::{Block, Point};
use super::card::health_attribute;
use super::{Direction, Escaped, MARGIN, centred, labels, line};
use crate::internal::graph::layers::Layout;
use crate::internal::graph::text_width::width;
use crate::internal::graph::{Edge, EdgeKind, EdgeOverlay, Overlay};

const HEAD_LENGTH: i64 = 7;
/// The distance between the edges at one side of a block.
const PORT_GAP: i64 = 8;
const LABEL_FONT_SIZE: i64 = 13;
const MIN_LABEL_WIDTH: i64 = 60;
/// The height of two lines of text.
const LABEL_HEIGHT: i64 = 36;

/// The size that fits the label of each of these edges; `None` if they have no labels.
pub(super) fn label_size(edges: &[&Edge], overlay: &Overlay) -> Option<Point> {
    if !overlay.has_edges() && edges.iter().all(|edge| edge.amount.is_empty()) {
        return None;
    }
    let labels = edges.iter().map(|edge| overlay.of_edge(edge)).flat_map(|label| [label.amount, label.footnote]);
    let excess = labels.map(|label| width(&label, LABEL_FONT_SIZE) - MIN_LABEL_WIDTH).fold(0, i64::max);
    Some(Point { x: MIN_LABEL_WIDTH + (excess + 15) / 16 * 16, y: LABEL_HEIGHT })
}

/// The distance between layers that a label needs, if it has this size in the layout.
pub(super) fn label_gap(size: Point) -> i64 {
    (size.x + HEAD_LENGTH).max(MIN_LABEL_WIDTH)
}

/// The geometry of all edges, in the axes of the layout.
pub(super) struct Arrows<'a> {
    layout: &'a Layout,
    columns: &'a [(i64, i64)],
    direction: Direction,
    /// The x coordinates of the left and the right side of each block, which can be narrower than its layer.
    sides: Vec<(i64, i64)>,
    /// For a block and a neighbouring slot, the vertical offset of their edge from the middle of the block.
    ports: BTreeMap<(usize, usize), i64>,
    /// The number of edges that go from one slot to another.
    usage: BTreeMap<(usize, usize), usize>,
    /// The number of curves to the right of each layer.
    curves: Vec<usize>,
}

impl<'a> Arrows<'a> {
    pub(super) fn new(
        layout: &'a Layout,
        columns: &'a [(i64, i64)],
        blocks: &[Block<'_>],
        direction: Direction,
    ) -> Self {
        let (mut ports, mut sides) = (BTreeMap::new(), Vec::new());
        for (index, block) in blocks.iter().enumerate() {
            let width = direction.turn(Point { x: block.width, y: block.height }).x;
            let (left, [before, after]) = (centred(columns[layout.slots[index].layer], width), block.insets(direction));
            sides.push((left + before, left + width - after));
            for side in &layout.slots[index].neighbours {
                let mut side = side.clone();
                side.sort_by_key(|neighbour| layout.slots[*neighbour].y);
                side.dedup();
                let last = i64::try_from(side.len()).unwrap_or(i64::MAX) - 1;
                let range = block.port_range(direction).min(last * PORT_GAP);
                let port = |rank: i64| if last == 0 { 0 } else { rank * range / last - range / 2 };
                ports.extend((0..).zip(side).map(|(rank, neighbour)| ((index, neighbour), port(rank))));
            }
        }
        let mut usage = BTreeMap::new();
        for step in layout.routes.iter().flat_map(|route| route.windows(2)) {
            *usage.entry((step[0], step[1])).or_default() += 1;
        }
        let mut curves = vec![0; columns.len()];
        for slot in &layout.slots {
            curves[slot.layer] += slot.neighbours[1].len();
        }
        Self { layout, columns, direction, sides, ports, usage, curves }
    }

    /// Draws the edges, which are in the order of the layout's routes, and then their labels on top. Returns the
    /// largest y coordinate that a label reaches.
    pub(super) fn draw(&self, out: &mut String, edges: &[&Edge], overlay: &Overlay, label_size: Option<Point>) -> i64 {
        let mut gaps: BTreeMap<usize, Vec<([Point; 2], usize)>> = BTreeMap::new();
        for (index, (edge, route)) in edges.iter().zip(&self.layout.routes).enumerate() {
            let values = overlay.of_edge(edge);
            self.arrow(out, edge, &values, route);
            let has_label = edge.kind == EdgeKind::Records && (overlay.has_edges() || !values.amount.is_empty());
            if let Some(step) = self.labelled_step(route).filter(|_| has_label) {
                gaps.entry(self.gap(step)).or_default().push((self.curve(step[0], step[1]), index));
            }
        }
        let Some(size) = label_size else { return 0 };
        let (mut placed, mut bottom) = (BTreeMap::new(), 0);
        for mut gap in gaps.into_values() {
            gap.sort_by_key(|([start, end], _)| (start.y + end.y, end.y));
            let wanted: Vec<i64> = gap.iter().map(|([start, end], _)| i64::midpoint(start.y, end.y)).collect();
            for (([start, end], index), y) in gap.into_iter().zip(labels::spread(&wanted, size.y, size.y / 2)) {
                let x = i64::midpoint(start.x, end.x - HEAD_LENGTH * (end.x - start.x).signum());
                // A label without room is hidden until one of its nodes is hovered or focused.
                let class = if y.is_some() { "amount" } else { "amount crowded" };
                let y = y.unwrap_or(i64::midpoint(start.y, end.y));
                bottom = bottom.max(y + size.y / 2 - MARGIN);
                placed.insert(index, (self.direction.turn(Point { x, y }), class));
            }
        }
        for (index, (centre, class)) in placed {
            label(out, edges[index], &overlay.of_edge(edges[index]), centre, class);
        }
        bottom
    }

    /// The start and the end of the curve between two slots in adjacent layers.
    fn curve(&self, from: usize, to: usize) -> [Point; 2] {
        let end = |own: usize, other: usize| {
            let (slot, port) = (&self.layout.slots[own], self.ports.get(&(own, other)));
            let x = self.facing(own, other, self.columns[slot.layer]);
            Point { x, y: slot.y + MARGIN + port.copied().unwrap_or_default() }
        };
        [end(from, to), end(to, from)]
    }

    /// Of a left and a right x coordinate of a slot, the one that faces another slot.
    fn facing(&self, own: usize, other: usize, (left, right): (i64, i64)) -> i64 {
        if self.layout.slots[own].layer < self.layout.slots[other].layer { right } else { left }
    }

    fn arrow(&self, out: &mut String, edge: &Edge, values: &EdgeOverlay, route: &[usize]) {
        let (&[first, second, ..], &[.., before, last]) = (route, route) else { return };
        let at = |x, y| {
            let Point { x, y } = self.direction.turn(Point { x, y });
            format!("{x} {y}")
        };
        let mut curves: Vec<[Point; 2]> = route.windows(2).map(|step| self.curve(step[0], step[1])).collect();
        let Some([start, end]) = curves.last_mut() else { return };
        let (tip, y) = (self.facing(last, before, self.sides[last]), end.y);
        let head = HEAD_LENGTH * (end.x - start.x).signum();
        end.x -= head;
        let origin = at(self.facing(first, second, self.sides[first]), curves[0][0].y);
        let bend = |[start, end]: [Point; 2]| {
            let middle = i64::midpoint(start.x, end.x);
            format!("L{}C{} {} {}", at(start.x, start.y), at(middle, start.y), at(middle, end.y), at(end.x, end.y))
        };
        let bends: String = curves.into_iter().filter(|[start, end]| start.y != end.y).map(bend).collect();
        let dashes = if edge.kind == EdgeKind::Control { " stroke-dasharray=\"4 3\"" } else { "" };
        let parts = [&edge.label, &values.amount, &values.footnote].map(String::as_str);
        let tooltip = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ");
        line(
            out,
            format_args!(
                "<g class=\"edge\"{}><title>{}</title><path d=\"M{origin}{bends}L{}\" fill=\"none\" stroke=\"#888\"{dashes}/>\
                 <path d=\"M{}L{}L{}z\" fill=\"#888\"/></g>",
                attributes(edge, values),
                Escaped(&tooltip),
                at(tip - head, y),
                at(tip - head, y - 4),
                at(tip, y),
                at(tip - head, y + 4)
            ),
        );
    }

    /// The step of a route that gets its label: the one that it shares with the fewest other edges, and then the one
    /// with the fewest curves beside it.
    fn labelled_step<'r>(&self, route: &'r [usize]) -> Option<&'r [usize]> {
        route.windows(2).rev().min_by_key(|step| (self.usage[&(step[0], step[1])], self.curves[self.gap(step)]))
    }

    /// The layer to the left of a step.
    fn gap(&self, step: &[usize]) -> usize {
        self.layout.slots[step[0]].layer.min(self.layout.slots[step[1]].layer)
    }
}

/// Writes the amount above a point of an edge, and the footnote below it.
fn label(out: &mut String, edge: &Edge, values: &EdgeOverlay, Point { x, y }: Point, class: &str) {
    line(
        out,
        format_args!(
            "<g class=\"{class}\"{} font-size=\"{LABEL_FONT_SIZE}\"><text x=\"{x}\" y=\"{}\">{}</text>\
             <text x=\"{x}\" y=\"{}\">{}</text></g>",
            attributes(edge, values),
            y - 5,
            Escaped(&values.amount),
            y + 14,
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
