//! Renders a diagram as SVG. Records flow from left to right, and nodes without records are placed below.
//!
//! Everything is drawn in the surrounding text colour, so that a diagram suits light and dark pages without a style
//! sheet.

mod block;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use block::{Block, Corner};

use super::layers::{Item, Layout, layout};
use super::{Edge, EdgeKind, Graph, Group};

const MARGIN: i64 = 12;
/// Between two things in a row.
const GAP: i64 = 18;
/// Between two layers: room for curves, and for more of them up to a limit.
const BETWEEN: std::ops::RangeInclusive<i64> = 50..=170;
/// Rows of what nothing flows through may be as wide as the rest, and at least so wide.
const ROW: i64 = 900;

/// Where a picture is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// In a file of its own.
    File,
    /// Embedded in a page whose script highlights the lineage of the selected node.
    Page,
}

pub(super) fn write(graph: &Graph, place: Place) -> String {
    let Blocks { flowing, apart, edges } = Blocks::of(graph);
    let unit = if edges.iter().any(|(_, chain)| chain.len() > 2) { 2 } else { 1 };
    let item = |block: &Block<'_>| Item { height: block.height, first_layer: block.first_layer(unit) };
    let items: Vec<Item> = flowing.iter().map(item).collect();
    let chains: Vec<Vec<usize>> = edges.iter().map(|(_, chain)| chain.clone()).collect();
    let layout = layout(&items, &chains);
    let columns = columns(&flowing, &layout);

    let mut body = String::new();
    let ports = ports(&layout, &flowing);
    for ((edge, _), route) in edges.iter().zip(&layout.routes) {
        arrow(&mut body, edge, route, &Places { layout: &layout, columns: &columns, ports: &ports });
    }
    let mut order: Vec<usize> = (0..flowing.len()).collect();
    order.sort_by_key(|index| (layout.slots[*index].layer, layout.slots[*index].y));
    let (mut right, mut bottom) = (0, 0);
    for (block, slot) in order.into_iter().map(|index| (&flowing[index], &layout.slots[index])) {
        let (x, end) = columns[slot.layer];
        let y = slot.y + MARGIN - block.height / 2;
        block.draw(&mut body, Corner { x, y }, end - x, place);
        (right, bottom) = (right.max(end), bottom.max(y + block.height));
    }
    let (width, height) = rows(&mut body, &apart, (right, bottom), place);
    let title = Escaped(&graph.title);
    let role = if place == Place::File { "img" } else { "group" };
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" height=\"{height}\" \
         role=\"{role}\" aria-label=\"{title}\" font-family=\"Helvetica, Arial, sans-serif\" font-size=\"13\" \
         fill=\"currentColor\">\n<title>{title}</title>\n{body}</svg>\n"
    )
}

/// What is drawn.
struct Blocks<'g> {
    /// What edges connect.
    flowing: Vec<Block<'g>>,
    /// The rest.
    apart: Vec<Block<'g>>,
    /// Each edge with the blocks that it connects, including its label between them if it has one.
    edges: Vec<(&'g Edge, Vec<usize>)>,
}

impl<'g> Blocks<'g> {
    fn of(graph: &'g Graph) -> Self {
        let flow: BTreeSet<&str> = graph
            .edges
            .iter()
            .filter(|edge| edge.kind == EdgeKind::Records)
            .flat_map(|edge| [edge.from.as_str(), edge.to.as_str()])
            .collect();
        // A group is one thing where no records flow through its single nodes.
        let is_whole =
            |group: &Group| group.title.is_some() && !group.nodes.iter().any(|node| flow.contains(node.id.as_str()));
        let mut blocks = Vec::new();
        let mut places = BTreeMap::new();
        for group in &graph.groups {
            if is_whole(group) {
                places.insert(group.id, blocks.len());
                places.extend(group.nodes.iter().map(|node| (node.id.as_str(), blocks.len())));
                blocks.push(Block::group(group));
            } else {
                places.extend(group.nodes.iter().zip(blocks.len()..).map(|(node, place)| (node.id.as_str(), place)));
                blocks.extend(group.nodes.iter().map(Block::node));
            }
        }
        let ends = |edge: &Edge| Some([*places.get(edge.from.as_str())?, *places.get(edge.to.as_str())?]);
        let edges: Vec<(&Edge, [usize; 2])> = graph.edges.iter().filter_map(|edge| Some((edge, ends(edge)?))).collect();
        let edges: Vec<_> = edges.into_iter().filter(|(_, [from, to])| from != to).collect();

        let connected: BTreeSet<usize> = edges.iter().flat_map(|(_, ends)| *ends).collect();
        let numbers: BTreeMap<usize, usize> = connected.iter().copied().zip(0..).collect();
        let (flowing, apart): (Vec<_>, Vec<_>) =
            blocks.into_iter().enumerate().partition(|(place, _)| connected.contains(place));
        let [mut flowing, apart] =
            [flowing, apart].map(|blocks| blocks.into_iter().map(|(_, block)| block).collect::<Vec<_>>());
        let has_texts = edges.iter().any(|(edge, _)| !edge.amount.is_empty());
        let edges = edges.into_iter().map(|(edge, [from, to])| {
            let (from, to) = (numbers[&from], numbers[&to]);
            if !has_texts {
                return (edge, vec![from, to]);
            }
            flowing.push(Block::text(&edge.amount));
            (edge, vec![from, flowing.len() - 1, to])
        });
        let edges = edges.collect();
        Self { flowing, apart, edges }
    }
}

/// The left and the right side of each layer.
type Columns = Vec<(i64, i64)>;

fn columns(blocks: &[Block<'_>], layout: &Layout) -> Columns {
    let count = layout.slots.iter().map(|slot| slot.layer + 1).max().unwrap_or_default();
    let (mut widths, mut arrivals) = (vec![0; count], vec![0; count]);
    for (block, slot) in blocks.iter().zip(&layout.slots) {
        widths[slot.layer] = block.width.max(widths[slot.layer]);
    }
    for slot in &layout.slots {
        arrivals[slot.layer] += slot.neighbours[0].len();
    }
    let mut right = 0;
    let column = |(width, arrivals): (i64, usize)| {
        let between = i64::try_from(arrivals).unwrap_or(i64::MAX / 8) * 3;
        let left = if right == 0 { MARGIN } else { right + between.clamp(*BETWEEN.start(), *BETWEEN.end()) };
        // Nothing is in a layer that only a part of the picture begins behind.
        if width > 0 || right > 0 {
            right = left + width;
        }
        (left, left + width)
    };
    widths.into_iter().zip(arrivals).map(column).collect()
}

/// How far above or below its middle a block is left for another, and reached from it: side by side, in their order.
fn ports(layout: &Layout, blocks: &[Block<'_>]) -> BTreeMap<(usize, usize), i64> {
    let mut ports = BTreeMap::new();
    for (index, block) in blocks.iter().enumerate().filter(|(_, block)| !block.is_text()) {
        for side in &layout.slots[index].neighbours {
            let mut side = side.clone();
            side.sort_by_key(|neighbour| layout.slots[*neighbour].y);
            side.dedup();
            let last = i64::try_from(side.len()).unwrap_or(i64::MAX) - 1;
            let room = (block.height - 20).min(last * 7);
            let port = |place: i64| if last == 0 { 0 } else { place * room / last - room / 2 };
            ports.extend((0..).zip(side).map(|(place, neighbour)| ((index, neighbour), port(place))));
        }
    }
    ports
}

/// Where everything is that an arrow connects.
struct Places<'a> {
    layout: &'a Layout,
    columns: &'a Columns,
    ports: &'a BTreeMap<(usize, usize), i64>,
}

impl Places<'_> {
    /// Where an edge is between a slot and the next one that it connects.
    fn port(&self, slot: usize, next: usize) -> i64 {
        self.layout.slots[slot].y + MARGIN + self.ports.get(&(slot, next)).copied().unwrap_or_default()
    }
}

/// A curve through the passages of an edge, straight within each layer.
fn arrow(out: &mut String, edge: &Edge, route: &[usize], places: &Places<'_>) {
    let layer = |slot: usize| places.layout.slots[slot].layer;
    let side = |slot: usize, is_right: bool| {
        let (left, right) = places.columns[layer(slot)];
        if is_right { right } else { left }
    };
    let mut path = String::new();
    let mut end = (0, 0, 0);
    for pair in route.windows(2) {
        let is_forward = layer(pair[0]) < layer(pair[1]);
        let (x, next_x) = (side(pair[0], is_forward), side(pair[1], !is_forward));
        let (y, next_y) = (places.port(pair[0], pair[1]), places.port(pair[1], pair[0]));
        path += &if path.is_empty() { format!("M{x} {y}") } else { format!("H{x}") };
        let middle = i64::midpoint(x, next_x);
        path += &if y == next_y {
            format!("H{next_x}")
        } else {
            format!("C{middle} {y} {middle} {next_y} {next_x} {next_y}")
        };
        end = (next_x, next_y, if is_forward { next_x - 7 } else { next_x + 7 });
    }
    let (x, y, back) = end;
    let dashes = if edge.kind == EdgeKind::Control { " stroke-dasharray=\"4 3\"" } else { "" };
    let only =
        if edge.only_from.is_empty() { String::new() } else { format!(" data-only=\"{}\"", edge.only_from.join(" ")) };
    line(
        out,
        format_args!(
            "<g opacity=\"0.6\" data-from=\"{}\" data-to=\"{}\"{only}><title>{}</title>\
             <path d=\"{path}\" fill=\"none\" stroke=\"currentColor\"{dashes}/>\
             <path d=\"M{back} {}L{x} {y}L{back} {}z\"/></g>",
            edge.from,
            edge.to,
            Escaped(&edge.text()),
            y - 4,
            y + 4
        ),
    );
}

/// Draws what nothing flows through in rows below the rest, and says how large the picture is then.
fn rows(out: &mut String, blocks: &[Block<'_>], (right, bottom): (i64, i64), place: Place) -> (i64, i64) {
    let most = right.max(ROW);
    let (mut widest, mut x, mut y, mut next_y) = (right, MARGIN, bottom + MARGIN, bottom);
    for block in blocks {
        if x > MARGIN && x + block.width > most {
            (x, y) = (MARGIN, next_y + GAP);
        }
        block.draw(out, Corner { x, y }, block.width, place);
        next_y = next_y.max(y + block.height);
        widest = widest.max(x + block.width);
        x += block.width + GAP;
    }
    (widest + MARGIN, next_y + MARGIN)
}

fn line(out: &mut String, text: std::fmt::Arguments<'_>) {
    writeln!(out, "{text}").expect("writing to a string cannot fail");
}

/// A string that is escaped for XML content or attributes.
pub(super) struct Escaped<'a>(pub(super) &'a str);

impl std::fmt::Display for Escaped<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for character in self.0.chars() {
            match character {
                '&' => f.write_str("&amp;")?,
                '<' => f.write_str("&lt;")?,
                '>' => f.write_str("&gt;")?,
                '"' => f.write_str("&quot;")?,
                // What XML does not know is not drawn either.
                other if other.is_control() && !other.is_whitespace() => {}
                other => f.write_char(other)?,
            }
        }
        Ok(())
    }
}
