//! Connects requests with the polls whose data they show.
//!
//! One table says which sources each path shows. From it, a request briefly waits for polls that it has triggered, a page
//! reports its stale sources, and a JSON document gets the field `freshness`.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::header;
use axum::middleware::Next;
use axum::response::Response;
use futures_util::{StreamExt as _, stream};
use schema::internal::CollectMap as _;

use super::Shared;
use crate::freshness::{Measurement, Source};

/// How long a request waits for the polls that an idle period or a broker change has made due. `topology status` waits
/// for the console for one second.
const BRIEF_WAIT: Duration = Duration::from_millis(700);

/// Requests that are about partitions get a layout that is at most this old, unless reading it takes longer than this.
pub(super) const LAYOUT_PAUSE: Duration = Duration::from_secs(5);

/// The sources whose data a path shows.
pub(super) fn sources(path: &str) -> &'static [Source] {
    use Source::{Comparison, Connectors, Groups, Layout, Liveness, Services};
    match segments(path)[..] {
        [] | ["system"] => &crate::attention::SOURCES,
        ["graph" | "metrics"] => &[Liveness, Comparison, Layout, Groups, Connectors],
        ["connectors", ..] => &[Groups, Connectors],
        ["brokers", ..] => &[Liveness, Layout],
        ["groups", ..] => &[Groups],
        ["services" | "processors"] | ["services", _] => &[Groups, Services],
        ["topics"] | ["topics", _, "overview" | "partitions" | "count"] => &[Comparison, Layout, Groups],
        ["topics", _, "config"] => &[Comparison],
        ["search" | "follow"] => &[Comparison, Groups],
        _ => &[],
    }
}

/// The middleware around all routes.
pub(super) async fn track(State(console): Shared, request: Request, next: Next) -> Response {
    let (poller, path) = (&console.poller, request.uri().path());
    let sources = sources(path);
    poller.note_request();
    if matches!(segments(path)[..], ["metrics"] | ["brokers", ..] | ["topics", _, "partitions" | "count"]) {
        poller.request(Source::Layout, LAYOUT_PAUSE);
        poller.wait_for(sources, LAYOUT_PAUSE).await;
    } else {
        poller.wait_for(sources, BRIEF_WAIT).await;
    }
    // The handler sees these results or newer ones, so no age is understated.
    let measurements: BTreeMap<&str, Measurement> = {
        let polled = poller.polled();
        sources.iter().map(|source| (source.as_str(), polled.freshness.of(*source))).collect_map()
    };
    let response = next.run(request).await;
    let is_json = response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    if is_json && !sources.is_empty() { with_field(response, &measurements) } else { response }
}

/// The segments of a path, without `api`: a document has the sources of its page.
fn segments(path: &str) -> Vec<&str> {
    path.strip_prefix("/api/").unwrap_or(path).split('/').filter(|segment| !segment.is_empty()).collect()
}

/// Inserts `freshness` as the first field of a document, which is an object with at least one field. The document can
/// have megabytes, so it is neither parsed nor copied.
fn with_field(response: Response, measurements: &BTreeMap<&str, Measurement>) -> Response {
    let field = serde_json::to_string(measurements).expect("the keys are strings");
    let opening = stream::iter([Ok(Bytes::from(format!("{{\"freshness\":{field},")))]);
    let (mut parts, body) = response.into_parts();
    parts.headers.remove(header::CONTENT_LENGTH);
    let chunks = body.into_data_stream().enumerate();
    let rest = chunks.map(|(index, chunk)| chunk.map(|chunk| chunk.slice(usize::from(index == 0)..)));
    Response::from_parts(parts, Body::from_stream(opening.chain(rest)))
}
