//! The live data-flow graph.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;

use super::{Console, Routes, Shared, json};
use crate::live::LiveGraph;
use crate::ui::View;
use crate::{document, pages};

pub(super) fn router() -> Routes {
    Routes::new().route("/graph", get(graph)).route("/api/graph", get(graph_document))
}

async fn graph(State(console): Shared, view: View) -> Html<String> {
    let Some(topology) = console.poller.system.topology() else { return pages::graph::without_manifest(&view) };
    let live = LiveGraph::full(&topology, &console.poller.polled());
    let diagram = console.full_diagram_cache.of(&live.graph, &live.overlay);
    pages::graph::graph(&view, &console.poller.polled(), &live, &diagram)
}

async fn graph_document(State(console): Shared) -> Response {
    let Some(topology) = console.poller.system.topology() else {
        return json(StatusCode::NOT_FOUND, &document::error("the graph needs a manifest"));
    };
    let live = LiveGraph::full(&topology, &console.poller.polled());
    ([(header::CONTENT_TYPE, "application/json")], live.graph.json()).into_response()
}

impl Console {
    /// The diagram that the overview embeds: only the declared topics and services. `None` without a manifest.
    pub(super) fn overview_diagram(&self) -> Option<Arc<str>> {
        let topology = self.poller.system.topology()?;
        let live = LiveGraph::declared(&topology, &self.poller.polled());
        Some(self.overview_diagram_cache.of(&live.graph, &live.overlay))
    }
}
