//! The Prometheus metrics of the whole system.

use std::convert::Infallible;
use std::thread;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use futures_util::stream;
use tokio::sync::mpsc;

use super::{Routes, Shared};
use crate::metrics::Metrics;

/// The maximum number of response chunks buffered for a slow client.
const MAX_PENDING_CHUNKS: usize = 16;

pub(super) fn router() -> Routes {
    Routes::new().route("/metrics", get(metrics))
}

async fn metrics(State(console): Shared, headers: HeaderMap) -> Response {
    let metrics = Metrics::of(&console.poller.polled());
    // A large cluster has megabytes of metrics, so they are streamed.
    let (chunks, mut written) = mpsc::channel(MAX_PENDING_CHUNKS);
    thread::spawn(move || {
        metrics.write(|piece| chunks.blocking_send(Ok::<_, Infallible>(piece)).map_err(|_| std::fmt::Error))
    });
    let text = Body::from_stream(stream::poll_fn(move |context| written.poll_recv(context)));
    let accepted = headers.get(header::ACCEPT).and_then(|kinds| kinds.to_str().ok()).unwrap_or_default();
    let kind = if accepted.contains("application/openmetrics-text") {
        "application/openmetrics-text; version=1.0.0; charset=utf-8"
    } else {
        "text/plain; version=0.0.4; charset=utf-8"
    };
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}
