//! Renders a diagram as SVG. Records flow to the right or downwards, and unconnected nodes are placed below.
//!
//! Colours come from `svg/drawing.css`, through `data-kind` and `data-health`. The colours in attributes are a neutral
//! fallback for viewers without CSS. An overlay changes attributes and text but not the elements, so that a page can
//! update a diagram in place.

mod direction;
mod block;
mod card;
mod arrows;
mod labels;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use block::{Block, Point};
pub(super) use card::kind;
pub(super) use direction::Direction;
use schema::internal::CollectMap as _;

use super::layers::{Item, Layout, layout};
use super::{Edge, EdgeKind, Graph, Group, Overlay, line};

const MARGIN: i64 = 14;
/// The distance between unconnected blocks.
const GAP: i64 = 18;
/// The distance between two layers, which grows with the number of edges between them.
const LAYER_GAP: std::ops::RangeInclusive<i64> = 44..=170;
/// Rows of unconnected blocks wrap at the width of the connected diagram, or at this width if it is larger.
const MIN_ROW_WIDTH: i64 = 900;
/// The same, in a drawing that runs downwards.
const MIN_NARROW_ROW_WIDTH: i64 = 360;
/// The extra distance between the blocks of a layer if edges have labels.
const LABEL_ROOM: i64 = 16;
/// Fonts whose widths `text_width` estimates well.
const FONTS: &str = "-apple-system, BlinkMacSystemFont, 'Segoe UI', Roboto, Helvetica, Arial, sans-serif";

/// Where a diagram is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Embedding {
    /// In a file of its own, with its style sheet and a background.
    File,
    /// In a page, where nodes are links.
    Page,
}

pub(super) fn write(graph: &Graph, overlay: &Overlay, embedding: Embedding, direction: Direction) -> String {
    let Blocks { flowing, apart, edges } = Blocks::of(graph, overlay, direction);
    let chains: Vec<Vec<usize>> = edges.iter().map(|(_, ends)| ends.to_vec()).collect();
    let edges: Vec<&Edge> = edges.into_iter().map(|(edge, _)| edge).collect();
    let label = arrows::label_size(&edges, overlay).map(|size| direction.turn(size));
    let room = if label.is_some() && direction == Direction::Right { LABEL_ROOM } else { 0 };
    let sizes: Vec<Point> =
        flowing.iter().map(|block| direction.turn(Point { x: block.width, y: block.height })).collect();
    let item = |(block, size): (&Block<'_>, &Point)| Item { height: size.y + room, first_layer: block.first_layer() };
    let layout = layout(&flowing.iter().zip(&sizes).map(item).collect::<Vec<_>>(), &chains);
    let columns = columns(&sizes, &layout, label.map_or(0, arrows::label_gap));

    let mut body = String::new();
    let arrows = arrows::Arrows::new(&layout, &columns, &flowing, direction);
    let labels_end = arrows.draw(&mut body, &edges, overlay, label);
    let mut order: Vec<usize> = (0..flowing.len()).collect();
    order.sort_by_key(|index| (layout.slots[*index].layer, layout.slots[*index].y));
    for index in order {
        let (slot, size) = (&layout.slots[index], sizes[index]);
        let corner = Point { x: centred(columns[slot.layer], size.x), y: slot.y + MARGIN - size.y / 2 };
        flowing[index].draw(&mut body, direction.turn(corner), flowing[index].width, embedding);
    }
    let right = columns.last().map_or(0, |(_, right)| *right);
    let bottom = layout.slots.iter().map(|slot| slot.y + slot.height / 2 + MARGIN).fold(labels_end, i64::max);
    let size = rows(&mut body, &apart, direction.turn(Point { x: right, y: bottom }), embedding, direction);
    document(&graph.title, &body, size, embedding)
}

/// Where a block of this width starts, if it is centred in a layer.
fn centred((left, right): (i64, i64), width: i64) -> i64 {
    left + (right - left - width) / 2
}

fn document(title: &str, body: &str, (width, height): (i64, i64), embedding: Embedding) -> String {
    let title = Escaped(title);
    let (role, percent, backdrop) = match embedding {
        Embedding::File => {
            let style = include_str!("svg/drawing.css");
            let backdrop = format!(
                "<style>\n{style}svg.drawing {{ color-scheme: light dark; }}\n</style>\n\
                 <rect class=\"backdrop\" width=\"{width}\" height=\"{height}\" rx=\"8\" fill=\"#fff\"/>\n"
            );
            ("img", 100, backdrop)
        }
        // A page only ever shrinks the diagram to fit, so 120 % is the largest initial zoom.
        Embedding::Page => ("group", 120, String::new()),
    };
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" class=\"drawing\" viewBox=\"0 0 {width} {height}\" width=\"{}\" \
         height=\"{}\" role=\"{role}\" aria-label=\"{title}\" font-family=\"{FONTS}\" font-size=\"12\" \
         text-anchor=\"middle\">\n{backdrop}{body}</svg>\n",
        width * percent / 100,
        height * percent / 100
    )
}

struct Blocks<'g> {
    /// The blocks that edges connect.
    flowing: Vec<Block<'g>>,
    /// The unconnected blocks.
    apart: Vec<Block<'g>>,
    /// Each edge, with the indexes of its source and target in `flowing`.
    edges: Vec<(&'g Edge, [usize; 2])>,
}

impl<'g> Blocks<'g> {
    fn of(graph: &'g Graph, overlay: &Overlay, direction: Direction) -> Self {
        let flow: BTreeSet<&str> = graph
            .edges
            .iter()
            .filter(|edge| edge.kind == EdgeKind::Records)
            .flat_map(|edge| [edge.from.as_str(), edge.to.as_str()])
            .collect();
        // A group is laid out as one block, unless a record edge starts or ends at one of its nodes.
        let is_whole =
            |group: &Group| group.title.is_some() && !group.nodes.iter().any(|node| flow.contains(node.id.as_str()));
        let mut blocks = Vec::new();
        let mut places = BTreeMap::new();
        for group in &graph.groups {
            if is_whole(group) {
                places.insert(group.id, blocks.len());
                places.extend(group.nodes.iter().map(|node| (node.id.as_str(), blocks.len())));
                blocks.push(Block::group(group, overlay, direction));
            } else {
                places.extend(group.nodes.iter().zip(blocks.len()..).map(|(node, index)| (node.id.as_str(), index)));
                blocks.extend(group.nodes.iter().map(|node| Block::node(node, overlay)));
            }
        }
        let ends = |edge: &Edge| Some([*places.get(edge.from.as_str())?, *places.get(edge.to.as_str())?]);
        let edges: Vec<(&Edge, [usize; 2])> = graph.edges.iter().filter_map(|edge| Some((edge, ends(edge)?))).collect();
        let edges: Vec<_> = edges.into_iter().filter(|(_, [from, to])| from != to).collect();

        let connected: BTreeSet<usize> = edges.iter().flat_map(|(_, ends)| *ends).collect();
        let numbers: BTreeMap<usize, usize> = connected.iter().copied().zip(0..).collect_map();
        let (flowing, apart): (Vec<_>, Vec<_>) =
            blocks.into_iter().enumerate().partition(|(index, _)| connected.contains(index));
        let [flowing, apart] =
            [flowing, apart].map(|blocks| blocks.into_iter().map(|(_, block)| block).collect::<Vec<_>>());
        let edges = edges.into_iter().map(|(edge, ends)| (edge, ends.map(|end| numbers[&end]))).collect();
        Self { flowing, apart, edges }
    }
}

/// The left and right x coordinates of each layer in the layout, for blocks of these sizes.
fn columns(sizes: &[Point], layout: &Layout, min_gap: i64) -> Vec<(i64, i64)> {
    let count = layout.slots.iter().map(|slot| slot.layer + 1).max().unwrap_or_default();
    let (mut widths, mut arrivals) = (vec![0; count], vec![0; count]);
    for (size, slot) in sizes.iter().zip(&layout.slots) {
        widths[slot.layer] = size.x.max(widths[slot.layer]);
    }
    for slot in &layout.slots {
        arrivals[slot.layer] += slot.neighbours[0].len();
    }
    let mut right = 0;
    let column = |(width, arrivals): (i64, usize)| {
        let gap = i64::try_from(arrivals).unwrap_or(i64::MAX / 8) * 4;
        let gap = gap.clamp(*LAYER_GAP.start(), *LAYER_GAP.end()).max(min_gap);
        let left = if right == 0 { MARGIN } else { right + gap };
        // The first layer is empty if the diagram starts with topics.
        if width > 0 || right > 0 {
            right = left + width;
        }
        (left, left + width)
    };
    widths.into_iter().zip(arrivals).map(column).collect()
}

/// Draws the unconnected blocks in rows below the others, and returns the size of the whole diagram.
fn rows(out: &mut String, blocks: &[Block<'_>], end: Point, embedding: Embedding, direction: Direction) -> (i64, i64) {
    let Point { x: right, y: bottom } = end;
    let max_width = right.max(if direction == Direction::Right { MIN_ROW_WIDTH } else { MIN_NARROW_ROW_WIDTH });
    let (mut widest, mut x, mut y, mut next_y) = (right, MARGIN, bottom + GAP, bottom);
    for block in blocks {
        if x > MARGIN && x + block.width > max_width {
            (x, y) = (MARGIN, next_y + GAP);
        }
        block.draw(out, Point { x, y }, block.width, embedding);
        next_y = next_y.max(y + block.height);
        widest = widest.max(x + block.width);
        x += block.width + GAP;
    }
    (widest + MARGIN, next_y + MARGIN)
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
                // XML cannot represent these characters.
                other if other.is_control() && !other.is_whitespace() => {}
                other => f.write_char(other)?,
            }
        }
        Ok(())
    }
}
