//! Connectors. Their status is polled, and their offsets are read for each request.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{Html, Response};
use axum::routing::get;

use super::{Routes, Shared, json, json_result};
use crate::ui::View;
use crate::{document, pages};

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/connectors", get(connectors))
        .route("/connectors/{name}", get(connector))
        .route("/connectors/{name}/offsets", get(offsets))
        .route("/api/connectors", get(connectors_document))
        .route("/api/connectors/{name}", get(connector_document))
        .route("/api/connectors/{name}/offsets", get(offsets_document))
}

async fn connectors(State(console): Shared, view: View) -> Html<String> {
    pages::connectors::connectors(&view, &console.poller.polled())
}

async fn connector(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    pages::connectors::connector(&view, &console.poller.polled(), &name)
}

async fn offsets(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    let connector = name.clone();
    let offsets = console.query(move |system| system.connector_offsets(&connector)).await;
    pages::connectors::offsets(&view, &console.poller.polled(), &name, &offsets)
}

async fn connectors_document(State(console): Shared) -> Response {
    let connectors = console.poller.polled().connectors.clone();
    json_result("connectors", connectors.as_deref().map_err(String::clone))
}

async fn connector_document(State(console): Shared, Path(name): Path<String>) -> Response {
    let polled = console.poller.polled();
    match (&polled.connectors, polled.connector(&name)) {
        (Err(why), _) => json(StatusCode::BAD_GATEWAY, &document::error(why)),
        (_, None) => json(StatusCode::NOT_FOUND, &document::error("connector not found")),
        (_, Some(connector)) => json_result("connector", Ok(connector)),
    }
}

async fn offsets_document(State(console): Shared, Path(name): Path<String>) -> Response {
    json_result("offsets", console.query(move |system| system.connector_offsets(&name)).await)
}
