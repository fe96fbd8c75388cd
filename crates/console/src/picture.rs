//! Caches the last rendered diagram.
//!
//! Layout is the slowest part of a page, and every open page requests it each second, but its input changes only with
//! a poll.

use std::sync::{Arc, Mutex, PoisonError};

use topology::graph::{Graph, Overlay};

/// The last diagram, with the input that it was rendered from.
#[derive(Debug, Default)]
pub(crate) struct Picture(Mutex<Option<(Graph, Overlay, Arc<str>)>>);

impl Picture {
    /// The markup of [`Graph::diagram`].
    pub(crate) fn of(&self, graph: &Graph, overlay: &Overlay) -> Arc<str> {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, _, markup)) = last.as_ref().filter(|last| last.0 == *graph && last.1 == *overlay) {
            return Arc::clone(markup);
        }
        let markup: Arc<str> = graph.diagram(overlay).into();
        *last = Some((graph.clone(), overlay.clone(), Arc::clone(&markup)));
        markup
    }
}
