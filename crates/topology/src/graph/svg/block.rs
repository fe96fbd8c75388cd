//! The units of layout: the card of a node, or a box around the cards of a group.

use super::card::{Card, DETAIL};
use super::{Direction, Embedding, Escaped, line};
use crate::internal::graph::text_width::width;
use crate::internal::graph::{Group, Node, NodeKind, Overlay};

/// The distance between a box and its cards, and between the cards.
const PADDING: i64 = 12;
/// The height of the title of a box.
const TITLE: i64 = 18;

/// A node or a group, with its minimum size.
#[derive(Debug)]
pub(super) struct Block<'g> {
    content: Content<'g>,
    pub(super) width: i64,
    pub(super) height: i64,
}

#[derive(Debug)]
enum Content<'g> {
    Node(Card<'g>),
    Group { id: &'g str, title: &'g str, nodes: Vec<Block<'g>>, columns: usize },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Point {
    pub(super) x: i64,
    pub(super) y: i64,
}

impl<'g> Block<'g> {
    pub(super) fn node(node: &'g Node, overlay: &Overlay) -> Self {
        let card = Card::new(node, overlay.of_node(node));
        // Reserve the footnote's height above the card too, so that the card stays centred and edges meet its middle.
        Self { width: card.width(), height: card.height() + 2 * card.footnote_height(), content: Content::Node(card) }
    }

    pub(super) fn group(group: &'g Group, overlay: &Overlay, direction: Direction) -> Self {
        let title = group.title.as_deref().unwrap_or_default();
        let nodes: Vec<Block<'g>> = group.nodes.iter().map(|node| Block::node(node, overlay)).collect();
        let columns = if direction == Direction::Down {
            nodes.len().clamp(1, 2)
        } else if nodes.len() <= 4 {
            nodes.len().max(1)
        } else {
            // Make the grid roughly square, which is easy to place. A card is about three times as wide as it is high.
            (1..nodes.len()).find(|columns| columns * columns * 3 >= nodes.len()).unwrap_or(1)
        };
        let widest = nodes.iter().map(|node| node.width).max().unwrap_or_default();
        let inner = i64::try_from(columns).unwrap_or(1) * (widest + PADDING) - PADDING;
        let height: i64 = nodes.chunks(columns).map(|row| highest(row) + PADDING).sum();
        let width = inner.max(width(title, DETAIL.size)) + 2 * PADDING;
        Self {
            content: Content::Group { id: group.id, title, nodes, columns },
            width,
            height: height + PADDING + TITLE,
        }
    }

    /// The leftmost layer that the block may be in. A topic is never in the first layer, so that topics without a
    /// producer line up with the other topics.
    pub(super) fn first_layer(&self) -> usize {
        usize::from(matches!(&self.content, Content::Node(card) if card.node.kind == NodeKind::Topic))
    }

    /// The distance between the bounds of the block and the sides where edges arrive and leave. An edge that leaves
    /// downwards starts below the footnote.
    pub(super) fn insets(&self, direction: Direction) -> [i64; 2] {
        match &self.content {
            Content::Node(card) if direction == Direction::Down && card.footnote_height() > 0 => {
                [card.footnote_height(), -4]
            }
            _ => [0, 0],
        }
    }

    /// The length of the part of each side where edges may attach.
    pub(super) fn port_range(&self, direction: Direction) -> i64 {
        match &self.content {
            _ if direction == Direction::Down => self.width - 50,
            Content::Node(card) if card.node.kind == NodeKind::Topic => 12,
            Content::Node(card) => card.height() - 20,
            Content::Group { .. } => self.height - 20,
        }
    }

    /// Draws the block with its upper left corner at `x` and `y`.
    pub(super) fn draw(&self, out: &mut String, Point { x, y }: Point, width: i64, embedding: Embedding) {
        let (id, title, nodes, columns) = match &self.content {
            Content::Node(card) => return card.draw(out, Point { x, y: y + card.footnote_height() }, width, embedding),
            Content::Group { id, title, nodes, columns } => (id, Escaped(title), nodes, *columns),
        };
        line(
            out,
            format_args!(
                "<g data-group=\"{id}\"><rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{}\" rx=\"12\" fill=\"none\" \
                 stroke=\"#ccc\"/><text x=\"{}\" y=\"{}\" text-anchor=\"start\">{title}</text>",
                self.height,
                x + PADDING,
                y + TITLE + 1
            ),
        );
        let each = (width - PADDING) / i64::try_from(columns).unwrap_or(1) - PADDING;
        let mut y = y + PADDING + TITLE;
        for row in nodes.chunks(columns) {
            for (node, column) in row.iter().zip(0..) {
                node.draw(out, Point { x: x + PADDING + column * (each + PADDING), y }, each, embedding);
            }
            y += highest(row) + PADDING;
        }
        line(out, format_args!("</g>"));
    }
}

fn highest(blocks: &[Block<'_>]) -> i64 {
    blocks.iter().map(|block| block.height).max().unwrap_or_default()
}
