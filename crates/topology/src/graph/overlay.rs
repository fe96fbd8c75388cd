//! Adds runtime information to a diagram: links, health and measurements.
//!
//! An overlay is separate from its [`Graph`](super::Graph), so the same graph can be drawn with or without one. It
//! holds formatted text only; the caller chooses the units.

use std::collections::BTreeMap;

use super::{Edge, Node};

/// Runtime information for [`Graph::diagram`](super::Graph::diagram). Entries for unknown identifiers are ignored.
///
/// ```
/// use topology::graph::{Health, Overlay};
///
/// let mut overlay = Overlay::default();
/// let billing = overlay.node("consumer_1");
/// billing.link = Some("/services/billing".to_owned());
/// (billing.health, billing.status) = (Health::Warning, "falling behind".to_owned());
/// overlay.edge("topic_2", "consumer_1").amount = "306/s".to_owned();
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overlay {
    nodes: BTreeMap<String, NodeOverlay>,
    edges: BTreeMap<(String, String), EdgeOverlay>,
}

/// Runtime information about a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeOverlay {
    /// The URL that the node links to. Without a link, a click highlights the node's lineage.
    pub link: Option<String>,
    /// Its health, shown as a colour and an icon.
    pub health: Health,
    /// Its health in words, such as "falling behind", for the tooltip and for screen readers.
    pub status: String,
    /// Replaces the line below the name.
    pub detail: Option<String>,
    /// A line below the card, such as a watermark; empty for none.
    pub footnote: String,
    /// Whether a stage has a state store. Stateful stages have the colour of a processor.
    pub is_stateful: bool,
}

/// Runtime information about an edge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EdgeOverlay {
    /// Replaces [`Edge::amount`]. Up to eight characters fit without moving any node.
    pub amount: String,
    /// A second line, such as the lag; empty for none.
    pub footnote: String,
    /// Its health, shown as a colour and a thicker line.
    pub health: Health,
}

/// The health of a node or an edge, from best to worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Health {
    /// Not measured.
    #[default]
    Unknown,
    /// Working as declared.
    Healthy,
    /// Working, but degraded.
    Warning,
    /// Not working.
    Critical,
}

impl Overlay {
    /// The entry for the node with this [`Node::id`], which is created if necessary.
    pub fn node(&mut self, id: &str) -> &mut NodeOverlay {
        self.nodes.entry(id.to_owned()).or_default()
    }

    /// The entry for the edge between two nodes, which is created if necessary.
    pub fn edge(&mut self, from: &str, to: &str) -> &mut EdgeOverlay {
        self.edges.entry((from.to_owned(), to.to_owned())).or_default()
    }

    /// The entry for a node, or an empty entry if the node has none.
    pub fn of_node(&self, node: &Node) -> NodeOverlay {
        self.nodes.get(&node.id).cloned().unwrap_or_default()
    }

    /// The entry for an edge. If the edge has none, an entry with only its [`Edge::amount`].
    pub fn of_edge(&self, edge: &Edge) -> EdgeOverlay {
        let entry = self.edges.get(&(edge.from.clone(), edge.to.clone())).cloned();
        entry.unwrap_or_else(|| EdgeOverlay { amount: edge.amount.clone(), ..EdgeOverlay::default() })
    }

    /// Whether any edge has an entry, even an empty one.
    pub(super) fn has_edges(&self) -> bool {
        !self.edges.is_empty()
    }
}

impl Health {
    /// The CSS class, which is also the default status.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Unknown => "",
            Self::Healthy => "healthy",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}
