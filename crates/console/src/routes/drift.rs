//! The routes for the plan, drift and run history, which read the cluster on every request.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Html;
use axum::routing::get;
use provision::{Drift, Plan};

use super::{Console, Routes, Shared, json_result};
use crate::internal::system::System;
use crate::pages;
use crate::ui::View;

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/drift", get(drift))
        .route("/drift/runs/{id}", get(run))
        .route("/api/plan", get(async |State(console): Shared| json_result("plan", plan(&console).await)))
        .route("/api/drift", get(async |State(console): Shared| json_result("drift", changes(&console).await)))
        .route(
            "/api/runs",
            get(async |State(console): Shared| json_result("history", query(&console, <dyn System>::runs).await)),
        )
}

async fn drift(State(console): Shared, view: View) -> Html<String> {
    let runs = query(&console, <dyn System>::runs);
    if console.poller.system.topology().is_none() {
        return pages::drift::without_manifest(&view, &runs.await);
    }
    let (plan, drift, runs) = tokio::join!(plan(&console), changes(&console), runs);
    let last_comparison = console.poller.polled().comparison.clone().ok();
    pages::drift::drift(&view, &pages::drift::Changes { plan, drift, runs }, last_comparison.as_deref())
}

async fn run(State(console): Shared, view: View, Path(id): Path<String>) -> (StatusCode, Html<String>) {
    pages::drift::runs::run(&view, &query(&console, <dyn System>::runs).await, &id)
}

async fn plan(console: &Console) -> Result<Plan, String> {
    query(console, <dyn System>::plan).await
}

async fn changes(console: &Console) -> Result<Drift, String> {
    query(console, <dyn System>::drift).await
}

/// Fails at once if no broker responds, instead of waiting for a timeout.
async fn query<T: Send + 'static>(
    console: &Console,
    read: impl FnOnce(&(dyn System + 'static)) -> Result<T, String> + Send + 'static,
) -> Result<T, String> {
    if console.poller.polled().is_cluster_down() {
        return Err("no broker responds".to_owned());
    }
    console.query(read).await
}
