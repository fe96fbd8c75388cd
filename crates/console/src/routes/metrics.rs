//! The Prometheus metrics of the whole system.

use std::fmt;
use std::io::{self, Write as _};

use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::Response;
use axum::routing::get;

use super::{Routes, Shared, streamed};
use crate::metrics::Metrics;

pub(super) fn router() -> Routes {
    Routes::new().route("/metrics", get(metrics))
}

async fn metrics(State(console): Shared, headers: HeaderMap) -> Response {
    let metrics = Metrics::of(&console.poller.polled());
    let accepted = headers.get(header::ACCEPT).and_then(|kinds| kinds.to_str().ok()).unwrap_or_default();
    let kind = if accepted.contains("application/openmetrics-text") {
        "application/openmetrics-text; version=1.0.0; charset=utf-8"
    } else {
        "text/plain; version=0.0.4; charset=utf-8"
    };
    streamed::response(kind, move |body| {
        metrics.write(|text| body.write_all(text.as_bytes()).map_err(|_| fmt::Error)).map_err(io::Error::other)
    })
}
