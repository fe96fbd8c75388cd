//! The picture that was drawn last.
//!
//! Laying a graph out takes long beside the rest of a page, and every open page asks for it each second. It changes only with a look.

use std::sync::{Arc, Mutex, PoisonError};

use topology::graph::Graph;

/// A way to draw graphs, and what it came to last.
#[derive(Debug)]
pub(crate) struct Picture {
    draw: fn(&Graph) -> String,
    last: Mutex<Option<(Graph, Arc<str>)>>,
}

impl Picture {
    pub(crate) fn new(draw: fn(&Graph) -> String) -> Self {
        Self { draw, last: Mutex::default() }
    }

    /// The markup of a graph.
    pub(crate) fn of(&self, graph: Graph) -> Arc<str> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let known = last.take().filter(|(known, _)| *known == graph);
        let markup = known.map_or_else(|| (self.draw)(&graph).into(), |(_, markup)| markup);
        *last = Some((graph, Arc::clone(&markup)));
        markup
    }
}
