//! The units of layout: a node, a group of nodes, or the label of an edge.

use super::{Escaped, Place, line};
use crate::graph::letters::{Line, lines, width};
use crate::graph::{Group, Mark, Node, NodeKind};

/// The sizes of letters, and of lines of them.
const NAME: (i64, i64) = (13, 16);
const ABOUT: (i64, i64) = (11, 14);
/// Between the sides of a box and what is in it.
const PADDING: i64 = 12;
/// The padding above and below the labels of a node.
const ABOVE: i64 = 6;

/// Texts of edges have at least so much room. They are figures of a system that runs: while they change, the rest stays where
/// it is.
const ROOM: i64 = 75;

/// Something to draw, and how much room it takes at least.
#[derive(Debug)]
pub(super) struct Block<'g> {
    pub(super) what: What<'g>,
    pub(super) width: i64,
    pub(super) height: i64,
}

#[derive(Debug)]
pub(super) enum What<'g> {
    Node {
        node: &'g Node,
        name: Vec<Line>,
        about: Vec<Line>,
    },
    /// The nodes of a group, in so many columns.
    Group {
        id: &'g str,
        title: &'g str,
        nodes: Vec<Block<'g>>,
        columns: usize,
    },
    Text(&'g str),
}

/// The upper left corner of something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Corner {
    pub(super) x: i64,
    pub(super) y: i64,
}

impl<'g> Block<'g> {
    pub(super) fn node(node: &'g Node) -> Self {
        let (name, about) = (lines(&node.label[0], NAME.0), lines(&node.about(), ABOUT.0));
        let count = |lines: &[Line]| i64::try_from(lines.len()).unwrap_or_default();
        let height = 2 * ABOVE + 2 + count(&name) * NAME.1 + count(&about) * ABOUT.1;
        let widest = name.iter().chain(&about).map(|line| line.width).max().unwrap_or_default();
        Self { what: What::Node { node, name, about }, width: widest + 2 * PADDING, height }
    }

    pub(super) fn group(group: &'g Group) -> Self {
        let title = group.title.as_deref().unwrap_or_default();
        let nodes: Vec<Block<'g>> = group.nodes.iter().map(Block::node).collect();
        // Nodes are about three times as wide as high, and a square is easy to place.
        let columns = (1..nodes.len()).find(|columns| columns * columns * 3 >= nodes.len()).unwrap_or(1);
        let widest = nodes.iter().map(|node| node.width).max().unwrap_or_default();
        let inner = i64::try_from(columns).unwrap_or(1) * (widest + PADDING) - PADDING;
        let height: i64 = nodes.chunks(columns).map(|row| highest(row) + PADDING).sum();
        let width = inner.max(width(title, ABOUT.0)) + 2 * PADDING;
        Self { what: What::Group { id: group.id, title, nodes, columns }, width, height: height + PADDING + ABOUT.1 }
    }

    pub(super) fn text(text: &'g str) -> Self {
        let (width, height) = if text.is_empty() { (1, 6) } else { (width(text, ABOUT.0).max(ROOM), 2 * ABOUT.1) };
        Self { what: What::Text(text), width, height }
    }

    pub(super) fn is_text(&self) -> bool {
        matches!(self.what, What::Text(_))
    }

    /// The first layer that it may be in, so that topics are below each other and services are, too.
    pub(super) fn first_layer(&self, unit: usize) -> usize {
        match &self.what {
            What::Node { node, .. } if node.kind == NodeKind::Topic => unit,
            _ => 0,
        }
    }

    pub(super) fn draw(&self, out: &mut String, corner: Corner, width: i64, place: Place) {
        match &self.what {
            What::Node { node, name, about } => {
                let (open, close) = match place {
                    Place::File => ("<g>".to_owned(), "</g>"),
                    Place::Page => {
                        let name = Escaped(&node.label[0]);
                        (format!("<a href=\"#{0}\" data-node=\"{0}\" data-name=\"{name}\">", node.id), "</a>")
                    }
                };
                let texts = texts(name, about, Corner { x: corner.x + width / 2, ..corner });
                let title = format!("{}: {}", node.label[0], node.description());
                let (outline, title) = (self.outline(node, corner, width), Escaped(&title));
                line(out, format_args!("{open}<title>{title}</title>{outline}{texts}{close}"));
            }
            What::Group { id, title, nodes, columns } => {
                let Corner { x, y } = corner;
                let (height, title, baseline) = (self.height, Escaped(title), y + PADDING + 4);
                line(
                    out,
                    format_args!(
                        "<g data-group=\"{id}\"><rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" rx=\"6\" fill=\"none\" \
                         stroke=\"currentColor\" stroke-opacity=\"0.35\"/>\
                         <text x=\"{}\" y=\"{baseline}\" font-size=\"11\">{title}</text>",
                        x + PADDING
                    ),
                );
                let count = i64::try_from(*columns).unwrap_or(1);
                let each = (width - PADDING) / count - PADDING;
                let mut y = y + PADDING + ABOUT.1;
                for row in nodes.chunks(*columns) {
                    for (node, column) in row.iter().zip(0..) {
                        node.draw(out, Corner { x: x + PADDING + column * (each + PADDING), y }, each, place);
                    }
                    y += highest(row) + PADDING;
                }
                line(out, format_args!("</g>"));
            }
            What::Text(text) => {
                let own = crate::graph::letters::width(text, ABOUT.0);
                let (x, y) = (corner.x + width / 2, corner.y + self.height / 2 - 4);
                if !text.is_empty() {
                    line(out, format_args!("{}", written(text, own, Corner { x, y }, " font-size=\"11\"")));
                }
            }
        }
    }

    fn outline(&self, node: &Node, Corner { x, y }: Corner, width: i64) -> String {
        let height = self.height;
        let round = if node.kind == NodeKind::Topic { 20 } else { 3 };
        let stroke = match node.mark {
            None | Some(Mark::Touched) => "stroke-opacity=\"0.5\"",
            Some(Mark::Asked) => "stroke-width=\"3\"",
            Some(Mark::Absent) => "stroke-width=\"2\" stroke-dasharray=\"8 5\"",
            Some(Mark::Undeclared) => "stroke-width=\"2\" stroke-dasharray=\"2 3\"",
        };
        format!(
            "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" rx=\"{round}\" fill-opacity=\"0.07\" \
             stroke=\"currentColor\" {stroke}/>"
        )
    }
}

fn highest(blocks: &[Block<'_>]) -> i64 {
    blocks.iter().map(|block| block.height).max().unwrap_or_default()
}

/// Stacks the labels of a node, centred below the middle of its top edge.
fn texts(name: &[Line], about: &[Line], Corner { x, y }: Corner) -> String {
    let mut baseline = y + ABOVE - 2;
    let mut out = String::new();
    let parts = [(name, NAME.1, " font-weight=\"600\""), (about, ABOUT.1, " font-size=\"11\"")];
    for (lines, height, style) in parts {
        for line in lines {
            baseline += height;
            out += &written(&line.text, line.width, Corner { x, y: baseline }, style);
        }
    }
    out
}

/// Writes a label that has exactly this width in any font.
fn written(text: &str, width: i64, Corner { x, y }: Corner, style: &str) -> String {
    let text = Escaped(text);
    format!(
        "<text x=\"{x}\" y=\"{y}\" text-anchor=\"middle\" textLength=\"{width}\" lengthAdjust=\"spacingAndGlyphs\"{style}>{text}</text>"
    )
}
