//! The overview and the global search.

use std::io::Write as _;

use axum::extract::State;
use axum::response::{Html, Response};
use axum::routing::get;

use super::{Routes, Shared, streamed};
use crate::document::SystemSnapshot;
use crate::pages;
use crate::ui::View;

pub(super) fn router() -> Routes {
    Routes::new().route("/", get(overview)).route("/search", get(search)).route("/api/system", get(system_document))
}

async fn overview(State(console): Shared, view: View) -> Html<String> {
    let topology = console.poller.system.topology();
    let is_small = topology.as_deref().is_some_and(pages::overview::fits_on_overview);
    let diagram = is_small.then(|| console.overview_diagram()).flatten();
    pages::overview::overview(&view, topology.as_deref(), &console.poller.polled(), diagram.as_deref())
}

async fn search(State(console): Shared, view: View) -> Html<String> {
    let subjects =
        if view.site.has_registry { console.subject_names.get(&console.poller).await } else { Ok([].into()) };
    pages::search::search(&view, console.poller.system.topology().as_deref(), &console.poller.polled(), &subjects)
}

async fn system_document(State(console): Shared) -> Response {
    let snapshot = SystemSnapshot::of(&console.site.name, &console.poller.polled());
    streamed::response("application/json", move |body| {
        serde_json::to_writer(&mut *body, &snapshot.document())?;
        body.write_all(b"\n")
    })
}
