//! Draws a node as a card: its name, a line of detail, an icon for its health, and a footnote.

use std::fmt::Write;

use super::block::Point;
use super::{Embedding, Escaped, line};
use crate::internal::graph::text_width::{self, Line, lines};
use crate::internal::graph::{Health, Mark, Node, NodeKind, NodeOverlay};

const NAME: Font =
    Font { size: 14, line_height: 17, attributes: " class=\"name\" font-size=\"14\" font-weight=\"600\"" };
pub(super) const DETAIL: Font = Font { size: 12, line_height: 15, attributes: "" };

const SIDE_PADDING: i64 = 10;
const TOP_PADDING: i64 = 8;
const MIN_WIDTH: i64 = 100;
/// The width of the detail and footnote lines is rounded up to a multiple of this, so that changing measurements rarely
/// move the layout.
const WIDTH_STEP: i64 = 20;

#[derive(Clone, Copy, Debug)]
pub(super) struct Font {
    pub(super) size: i64,
    line_height: i64,
    attributes: &'static str,
}

/// A node with its text wrapped into lines.
#[derive(Debug)]
pub(super) struct Card<'g> {
    pub(super) node: &'g Node,
    overlay: NodeOverlay,
    name: Vec<Line>,
    detail: Vec<Line>,
    footnote: Vec<Line>,
}

/// The value of `data-kind`, which selects the colour of a node.
pub(in crate::internal::graph) fn kind(node: &Node, overlay: &NodeOverlay) -> &'static str {
    match node.kind {
        NodeKind::Broker | NodeKind::Coordination | NodeKind::Registry | NodeKind::Monitoring => "infrastructure",
        NodeKind::Schema => "schema",
        NodeKind::Topic => "topic",
        NodeKind::Producer => "producer",
        NodeKind::Consumer => "consumer",
        NodeKind::Processor => "processor",
        NodeKind::Stage if overlay.is_stateful => "stateful-stage",
        NodeKind::Stage => "stage",
    }
}

impl<'g> Card<'g> {
    pub(super) fn new(node: &'g Node, overlay: NodeOverlay) -> Self {
        let (name, footnote) = (lines(&node.label[0], NAME.size), lines(&overlay.footnote, DETAIL.size));
        let detail = overlay.detail.clone().unwrap_or_else(|| node.about());
        // The width of a diagram limits its scale, so a detail that would widen its card gets a line for each part.
        let room = (widest(&name) + 2 * SIDE_PADDING).max(widest(&footnote)).max(MIN_WIDTH) - detail_padding(node);
        let detail = if text_width::width(&detail, DETAIL.size) <= room {
            lines(&detail, DETAIL.size)
        } else {
            detail.split(" · ").flat_map(|part| lines(part, DETAIL.size)).collect()
        };
        Self { node, overlay, name, detail, footnote }
    }

    pub(super) fn width(&self) -> i64 {
        let details = (widest(&self.detail) + detail_padding(self.node)).max(widest(&self.footnote));
        let stepped = (details + WIDTH_STEP - 1) / WIDTH_STEP * WIDTH_STEP;
        stepped.max(widest(&self.name) + 2 * SIDE_PADDING).max(MIN_WIDTH)
    }

    pub(super) fn height(&self) -> i64 {
        2 * TOP_PADDING + height(&self.name, NAME) + height(&self.detail, DETAIL)
    }

    pub(super) fn footnote_height(&self) -> i64 {
        height(&self.footnote, DETAIL)
    }

    pub(super) fn draw(&self, out: &mut String, Point { x, y }: Point, width: i64, embedding: Embedding) {
        let (node, height, centre) = (self.node, self.height(), x + width / 2);
        let radius = if node.kind == NodeKind::Topic { 24 } else { 8 };
        let stroke = match node.mark {
            None => "",
            Some(Mark::Touched) => " stroke-width=\"2.25\"",
            Some(Mark::Asked) => " stroke-width=\"3.5\"",
            Some(Mark::Absent) => " stroke-dasharray=\"7 4\"",
            Some(Mark::Undeclared) => " stroke-dasharray=\"2 3\"",
        };
        let below_name = y + TOP_PADDING + self::height(&self.name, NAME);
        let content = [
            text(&self.name, NAME, Point { x: centre, y: y + TOP_PADDING }, width - SIDE_PADDING),
            text(&self.detail, DETAIL, Point { x: centre, y: below_name }, width - detail_padding(node)),
            text(&self.footnote, DETAIL, Point { x: centre, y: y + height + 4 }, width),
            icon(self.overlay.health, Point { x: x + width - radius / 3, y: y + radius / 4 }),
        ];
        let (element, attributes) = match embedding {
            Embedding::File => ("g", String::new()),
            Embedding::Page => {
                let link = self.overlay.link.clone().unwrap_or_else(|| format!("#{}", node.id));
                let (link, id, name) = (Escaped(&link), Escaped(&node.id), Escaped(&node.label[0]));
                ("a", format!(" href=\"{link}\" data-node=\"{id}\" data-name=\"{name}\""))
            }
        };
        line(
            out,
            format_args!(
                "<{element}{attributes} data-kind=\"{}\"{}><title>{}</title><rect x=\"{x}\" y=\"{y}\" width=\"{width}\" \
                 height=\"{height}\" rx=\"{radius}\" fill=\"#fff\" stroke=\"#888\"{stroke}/>{}</{element}>",
                kind(node, &self.overlay),
                health_attribute(self.overlay.health),
                Escaped(&self.tooltip()),
                content.concat()
            ),
        );
    }

    fn tooltip(&self) -> String {
        let NodeOverlay { health, status, detail, footnote, .. } = &self.overlay;
        let status = if status.is_empty() { health.word() } else { status };
        let description = self.node.description();
        let detail = detail.as_deref().filter(|detail| !description.contains(detail)).unwrap_or_default();
        let parts: Vec<&str> =
            [status, &description, detail, footnote].into_iter().filter(|part| !part.is_empty()).collect();
        format!("{}: {}", self.node.label[0], parts.join("; "))
    }
}

pub(super) fn health_attribute(health: Health) -> String {
    if health == Health::Unknown { String::new() } else { format!(" data-health=\"{}\"", health.word()) }
}

/// The padding of the detail line, on both sides together. The round ends of a topic need more.
fn detail_padding(node: &Node) -> i64 {
    if node.kind == NodeKind::Topic { 22 } else { 8 }
}

fn widest(lines: &[Line]) -> i64 {
    lines.iter().map(|line| line.width).max().unwrap_or_default()
}

fn height(lines: &[Line], font: Font) -> i64 {
    i64::try_from(lines.len()).unwrap_or_default() * font.line_height
}

/// Lines of text, centred below a point. No line gets wider than `room`.
fn text(lines: &[Line], font: Font, Point { x, y }: Point, room: i64) -> String {
    let mut out = String::new();
    for (line, number) in lines.iter().zip(1..) {
        let (baseline, text) = (y + number * font.line_height - 4, Escaped(&line.text));
        // The width estimate is unreliable beyond Latin-1, and a fallback font can be a fifth wider. In both cases the
        // viewer must scale the text to the estimated width.
        let is_latin = line.text.chars().all(|character| character <= 'ÿ');
        let fit = if is_latin && line.width * 6 / 5 <= room {
            String::new()
        } else {
            format!(" textLength=\"{}\" lengthAdjust=\"spacingAndGlyphs\"", line.width)
        };
        write!(out, "<text x=\"{x}\" y=\"{baseline}\"{}{fit}>{text}</text>", font.attributes)
            .expect("writing to a string cannot fail");
    }
    out
}

/// The health icon: a tick in a circle, an exclamation mark in a triangle, or a cross in an octagon. The shapes differ
/// so that health is readable without colour.
fn icon(health: Health, Point { x, y }: Point) -> String {
    let (shape, symbol) = match health {
        Health::Unknown => return String::new(),
        Health::Healthy => ("m-6 0a6 6 0 1 0 12 0a6 6 0 1 0-12 0", "m-2.5 0l2 2l3-3.7"),
        Health::Warning => ("m0-10l10 17h-20z", "m0-3.5v4m0 3v.1"),
        Health::Critical => ("m-4-9h8l5 5v8l-5 5h-8l-5-5v-8z", "m-3-3l6 6m0-6l-6 6"),
    };
    format!(
        "<path class=\"health-shape\" d=\"M{x} {y}{shape}\"/><path class=\"health-symbol\" d=\"M{x} {y}{symbol}\"/>"
    )
}
