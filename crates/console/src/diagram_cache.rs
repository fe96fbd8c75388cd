//! Caches the last rendered diagram.
//!
//! Layout is the slowest part of a page, and every open page requests it each second, but its input changes only with
//! a poll.

use std::sync::{Arc, Mutex};

use topology::internal::graph::{Graph, Overlay};

use crate::poller::lock;

/// The last diagram, with the graph and the overlay that produced it.
#[derive(Debug, Default)]
pub(crate) struct DiagramCache(Mutex<Option<(Graph, Overlay, Arc<str>)>>);

impl DiagramCache {
    /// The markup of [`Graph::diagram`].
    pub(crate) fn of(&self, graph: &Graph, overlay: &Overlay) -> Arc<str> {
        let mut last = lock(&self.0);
        if let Some((_, _, markup)) = last.as_ref().filter(|last| last.0 == *graph && last.1 == *overlay) {
            return Arc::clone(markup);
        }
        let markup: Arc<str> = graph.diagram(overlay).into();
        *last = Some((graph.clone(), overlay.clone(), Arc::clone(&markup)));
        markup
    }
}
