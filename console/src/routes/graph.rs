//! The live data-flow graph.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use topology::graph::Graph;

use super::{Console, Routes, Shared, json};
use crate::ui::View;
use crate::{document, live, pages};

pub(super) fn router() -> Routes {
    Routes::new().route("/graph", get(graph)).route("/api/graph", get(graph_document))
}

async fn graph(State(console): Shared, view: View) -> Html<String> {
    let picture = console.graph().map(|graph| console.whole_picture.of(graph));
    Html(pages::graph::graph(&view, &console.watch.seen(), picture.as_deref()).into_string())
}

async fn graph_document(State(console): Shared) -> Response {
    match console.graph() {
        Some(graph) => ([(header::CONTENT_TYPE, "application/json")], graph.json()).into_response(),
        None => json(StatusCode::NOT_FOUND, &document::error(pages::graph::NOTHING)),
    }
}

impl Console {
    /// The diagram that the overview embeds; `None` without a manifest.
    pub(super) fn overview_diagram(&self) -> Option<Arc<str>> {
        self.graph().map(|graph| self.small_picture.of(graph))
    }

    /// The data flow as it is now; `None` without a manifest.
    fn graph(&self) -> Option<Graph> {
        Some(live::graph(&*self.watch.system.topology()?, &self.watch.seen()))
    }
}
