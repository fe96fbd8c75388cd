//! The brokers of the cluster, and the configuration of each.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use provision::Layout;
use provision::observed::{BrokerLiveness, EffectiveSetting};
use serde::Serialize;

use super::{Console, Routes, Shared, json, json_result};
use crate::ui::View;
use crate::{document, pages};

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/brokers", get(brokers))
        .route("/brokers/{id}", get(broker))
        .route("/api/brokers", get(brokers_document))
        .route("/api/brokers/{id}/config", get(config_document))
}

/// The layout, with every broker that should exist.
#[derive(Serialize)]
struct ClusterDocument<'a> {
    #[serde(flatten)]
    layout: &'a Layout,
    expected_brokers: &'a [BrokerLiveness],
}

async fn brokers(State(console): Shared, view: View) -> Html<String> {
    pages::brokers::brokers(&view, &console.poller.polled())
}

async fn broker(State(console): Shared, view: View, Path(id): Path<String>) -> Response {
    match settings(&console, &id).await {
        Some((id, settings)) => pages::broker::broker(&view, &console.poller.polled(), id, &settings).into_response(),
        None => (StatusCode::NOT_FOUND, pages::broker::not_found(&view, &id)).into_response(),
    }
}

async fn brokers_document(State(console): Shared) -> Response {
    let (layout, liveness) = {
        let polled = console.poller.polled();
        (Arc::clone(&polled.layout), polled.liveness.clone())
    };
    let cluster =
        layout.as_ref().as_ref().map(|layout| ClusterDocument { layout, expected_brokers: &liveness.brokers });
    json_result("cluster", cluster.map_err(String::clone))
}

async fn config_document(State(console): Shared, Path(id): Path<String>) -> Response {
    match settings(&console, &id).await {
        Some((_, settings)) => json_result("settings", settings),
        None => json(StatusCode::NOT_FOUND, &document::error("the cluster has no broker with this id")),
    }
}

/// The id and the settings of a broker; `None` if there is no such broker.
async fn settings(console: &Console, id: &str) -> Option<(i32, Result<Vec<EffectiveSetting>, String>)> {
    let id = id.parse().ok()?;
    let is_up = {
        let polled = console.poller.polled();
        polled.broker_counts().is_some() && polled.broker(id)?.problem.is_none()
    };
    if !is_up {
        return Some((id, Err("only the broker itself reports its configuration, and it is not available".to_owned())));
    }
    Some((id, console.query(move |system| system.broker_settings(id)).await))
}
