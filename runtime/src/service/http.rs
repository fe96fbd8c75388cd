//! The HTTP port of a service: `/health`, `/ready`, `/metrics`, and the routes that higher layers add.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::metrics::Metrics;
use super::readiness::{Need, Readiness, Report, Stuck};
use super::{HttpPort, Routes, Service, ServiceError};

pub(super) async fn bind(address: &str) -> Result<(TcpListener, SocketAddr), ServiceError> {
    let refused = |cause| ServiceError::Listen { address: address.to_owned(), cause };
    let listener = TcpListener::bind(address).await.map_err(refused)?;
    let bound = listener.local_addr().map_err(refused)?;
    Ok((listener, bound))
}

/// Serves requests until the process exits.
pub(super) async fn serve(listener: TcpListener, router: Router) {
    if let Err(error) = axum::serve(listener, router).await {
        tracing::error!("the HTTP server failed: {error}");
    }
}

/// The standard routes of a service, and `routes`.
pub(super) fn router(service: &Service, routes: Routes) -> Router {
    let (readiness, metrics) = (Arc::clone(&service.readiness), Arc::clone(&service.metrics));
    let (access, tokens) = (service.settings.http_state().clone(), service.settings.http_tokens().clone());
    Router::new()
        .route("/health", get(health).with_state(Arc::clone(&readiness)))
        .route("/ready", get(ready).with_state((Arc::clone(&readiness), Arc::clone(&metrics))))
        .route("/metrics", get(expose).with_state(metrics))
        .merge(routes(HttpPort { bound: service.http, access, tokens, readiness }))
}

/// The liveness probe. It fails after an embedded service has failed, because such a service cannot exit.
async fn health(State(readiness): State<Arc<Readiness>>) -> (StatusCode, String) {
    health_response(readiness.reason(Need::Restart))
}

pub(super) fn health_response(failure: Option<String>) -> (StatusCode, String) {
    match failure {
        Some(reason) => (StatusCode::SERVICE_UNAVAILABLE, reason + "\n"),
        None => (StatusCode::OK, "alive\n".to_owned()),
    }
}

async fn ready(State((readiness, metrics)): State<(Arc<Readiness>, Arc<Metrics>)>) -> Response {
    ready_response(readiness.report(), &[&*metrics])
}

/// The response of `/ready` for the services of a process.
pub(super) fn ready_response(Report { reasons, last_error, stuck }: Report, metrics: &[&Metrics]) -> Response {
    let status = if reasons.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let stuck: Vec<Value> = stuck
        .iter()
        .map(|Stuck { topic, partition, offset, since }| {
            json!({ "topic": topic, "partition": partition, "offset": offset, "seconds": since.elapsed().as_secs() })
        })
        .collect();
    let joined = |list: fn(&Metrics) -> Value| -> Vec<Value> {
        metrics.iter().flat_map(|metrics| list(metrics).as_array().cloned().unwrap_or_default()).collect()
    };
    let watermarks = joined(|metrics| metrics.watermarks.to_json());
    let waits = joined(|metrics| metrics.watermarks.waits_to_json());
    let lag = metrics.iter().filter_map(|metrics| metrics.lag()).reduce(i64::saturating_add);
    let body = json!({
        "ready": reasons.is_empty(),
        "reasons": reasons,
        "last_error": last_error,
        "lag": lag,
        "stuck": stuck,
        "watermarks": watermarks,
        "waits": waits,
    });
    (status, [(header::CONTENT_TYPE, "application/json")], format!("{body}\n")).into_response()
}

async fn expose(State(metrics): State<Arc<Metrics>>) -> Response {
    metrics_response(metrics.text())
}

pub(super) fn metrics_response(text: String) -> Response {
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4")], text).into_response()
}
