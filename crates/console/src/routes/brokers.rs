//! The brokers of the cluster.

use axum::extract::State;
use axum::response::{Html, Response};
use axum::routing::get;

use super::{Routes, Shared, json_result};
use crate::pages;
use crate::ui::View;

pub(super) fn router() -> Routes {
    Routes::new().route("/brokers", get(brokers)).route("/api/brokers", get(brokers_document))
}

async fn brokers(State(console): Shared, view: View) -> Html<String> {
    let layout = console.layouts.fresh().await;
    let liveness = console.poller.polled().liveness.clone();
    pages::brokers::brokers(&view, &liveness, &layout)
}

async fn brokers_document(State(console): Shared) -> Response {
    json_result("cluster", console.layouts.fresh().await.as_ref().as_ref().map_err(String::clone))
}
