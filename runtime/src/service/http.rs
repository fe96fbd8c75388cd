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

use super::ServiceError;
use super::metrics::Metrics;
use super::readiness::{Readiness, Report, Stuck};

/// Binds the port, serves requests in the background until the process exits, and returns the bound address. `routes`
/// are added to the standard routes.
pub(crate) async fn serve(
    address: String,
    readiness: Arc<Readiness>,
    metrics: Arc<Metrics>,
    routes: impl FnOnce(SocketAddr) -> Router,
) -> Result<SocketAddr, ServiceError> {
    let refused = |cause| ServiceError::Listen { address: address.clone(), cause };
    let listener = TcpListener::bind(&address).await.map_err(refused)?;
    let bound = listener.local_addr().map_err(refused)?;
    let router = Router::new()
        .route("/health", get(async || "alive\n"))
        .route("/ready", get(ready).with_state((readiness, Arc::clone(&metrics))))
        .route("/metrics", get(expose).with_state(metrics))
        .merge(routes(bound));
    tokio::spawn(async move {
        if let Err(error) = axum::serve(listener, router).await {
            tracing::error!("the HTTP server failed: {error}");
        }
    });
    Ok(bound)
}

async fn ready(State((readiness, metrics)): State<(Arc<Readiness>, Arc<Metrics>)>) -> Response {
    let Report { reasons, last_error, stuck } = readiness.report();
    let status = if reasons.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let stuck: Vec<Value> = stuck
        .iter()
        .map(|Stuck { topic, partition, offset, since }| {
            json!({ "topic": topic, "partition": partition, "offset": offset, "seconds": since.elapsed().as_secs() })
        })
        .collect();
    let watermarks = metrics.watermarks.to_json();
    let body = json!({
        "ready": reasons.is_empty(),
        "reasons": reasons,
        "last_error": last_error,
        "lag": metrics.lag(),
        "stuck": stuck,
        "watermarks": watermarks,
    });
    (status, [(header::CONTENT_TYPE, "application/json")], format!("{body}\n")).into_response()
}

async fn expose(State(metrics): State<Arc<Metrics>>) -> Response {
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4")], metrics.text()).into_response()
}
