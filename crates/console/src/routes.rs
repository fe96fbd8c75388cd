//! The routes, with one module for each feature, and the state that their handlers share.

mod acls;
mod actions;
mod brokers;
mod connectors;
mod cost;
mod dead_letters;
mod drift;
mod freshness;
mod graph;
mod groups;
mod messages;
mod metrics;
mod muting;
mod overview;
mod produce;
mod schemas;
mod services;
mod streamed;
mod topics;

use std::convert::Infallible;
use std::io;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::rejection::QueryRejection;
use axum::extract::{FromRequestParts, Query, State};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::{Router, middleware};
use futures_util::{StreamExt as _, stream};
use serde::Serialize;
use tokio::sync::Semaphore;

use crate::access::Guard;
use crate::confirmations::Confirmations;
use crate::diagram_cache::DiagramCache;
use crate::freshness::Source;
use crate::internal::system::System;
use crate::poller::{Poller, run_detached};
use crate::scans::Scans;
use crate::subject_names::SubjectNames;
use crate::tail::Tails;
use crate::ui::{self, Alerts, Site, View};
use crate::{attention, document};

/// The number of requests that may query the system at once.
const READERS: usize = 4;

/// The size of the pieces of a JSON response.
const CHUNK_BYTES: usize = 64 * 1024;

/// The state of a running console.
struct Console {
    poller: Arc<Poller>,
    site: Arc<Site>,
    /// The CSRF token of this console's forms.
    token: String,
    guard: Guard,
    confirmations: Confirmations,
    readers: Semaphore,
    tails: Tails,
    scans: Scans,
    subject_names: SubjectNames,
    overview_diagram_cache: DiagramCache,
    full_diagram_cache: DiagramCache,
}

type Shared = State<Arc<Console>>;
type Routes = Router<Arc<Console>>;

/// The routes that require authorization. `token` is the CSRF token for their forms.
pub(crate) fn router(poller: Arc<Poller>, token: String, guard: Guard) -> Router {
    let site = Arc::new(Site {
        name: poller.system.place(),
        title: poller.system.title(),
        has_registry: poller.system.has_registry(),
        allows_writes: poller.system.actor().is_some(),
        has_manifest: poller.system.topology().is_some(),
    });
    let routes = Routes::new()
        .merge(acls::router())
        .merge(actions::router(&site))
        .merge(brokers::router())
        .merge(connectors::router())
        .merge(cost::router())
        .merge(dead_letters::router())
        .merge(drift::router())
        .merge(graph::router())
        .merge(groups::router())
        .merge(messages::router())
        .merge(metrics::router())
        .merge(muting::router())
        .merge(overview::router())
        .merge(produce::router(&site))
        .merge(schemas::router())
        .merge(services::router())
        .merge(topics::router())
        .fallback(async |view: View| not_found(&view));
    let console = Arc::new(Console {
        site,
        token,
        guard,
        poller,
        subject_names: SubjectNames::default(),
        confirmations: Confirmations::default(),
        readers: Semaphore::new(READERS),
        tails: Tails::default(),
        scans: Scans::default(),
        overview_diagram_cache: DiagramCache::default(),
        full_diagram_cache: DiagramCache::default(),
    });
    routes.layer(middleware::from_fn_with_state(Arc::clone(&console), freshness::track)).with_state(console)
}

impl Console {
    /// Runs a blocking query on its own thread.
    async fn query<T: Send + 'static>(&self, query: impl FnOnce(&(dyn System + 'static)) -> T + Send + 'static) -> T {
        let _permit = self.readers.acquire().await.expect("the semaphore is never closed");
        let poller = Arc::clone(&self.poller);
        run_detached(move || query(&*poller.system)).await
    }
}

impl FromRequestParts<Arc<Console>> for View {
    type Rejection = QueryRejection;

    async fn from_request_parts(parts: &mut Parts, console: &Arc<Console>) -> Result<Self, Self::Rejection> {
        let Query(query) = Query::try_from_uri(&parts.uri)?;
        let polled = console.poller.polled();
        let problems = attention::problems(&polled);
        let alerts = Alerts {
            problems: problems.len(),
            problem_tone: problems.first().map_or_default(|reason| reason.severity.tone()),
            // A badge has no room for an age.
            dead_letters: polled
                .dead_letters
                .clone()
                .ok()
                .filter(|_| !polled.freshness.of(Source::DeadLetters).stale)
                .unwrap_or(0),
            stale: polled.freshness.stale(freshness::sources(parts.uri.path())),
            is_manifest_stale: polled.comparison.as_ref().is_ok_and(|found| found.manifest_problem.is_some()),
        };
        let path = ui::link_path(parts.uri.path());
        Ok(Self {
            site: Arc::clone(&console.site),
            form_token: console.token.clone(),
            alerts,
            has_connectors: polled.has_connectors(),
            path,
            query,
        })
    }
}

fn not_found(view: &View) -> Response {
    (StatusCode::NOT_FOUND, ui::not_found(view)).into_response()
}

/// Responds with the result in the JSON field `member`, or with the error and status 502.
fn json_result(member: &str, result: Result<impl Serialize, String>) -> Response {
    match result {
        Ok(result) => json(StatusCode::OK, &document::envelope(member, result)),
        Err(why) => json(StatusCode::BAD_GATEWAY, &document::error(&why)),
    }
}

fn json(status: StatusCode, document: &impl Serialize) -> Response {
    let mut chunks = Chunks(Vec::new());
    serde_json::to_writer(&mut chunks, document).expect("documents have string keys");
    chunks.push(b"\n");
    let body = match <[_; 1]>::try_from(chunks.0) {
        Ok([only]) => Body::from(only),
        Err(chunks) => Body::from_stream(stream::iter(chunks).map(Ok::<_, Infallible>)),
    };
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}

/// A response in pieces. A single buffer that grows to megabytes would need up to three times its content.
struct Chunks(Vec<Vec<u8>>);

impl Chunks {
    fn push(&mut self, bytes: &[u8]) {
        if self.0.last().is_none_or(|last| last.len() + bytes.len() > CHUNK_BYTES) {
            self.0.push(Vec::with_capacity(CHUNK_BYTES.max(bytes.len())));
        }
        self.0.last_mut().expect("there is a chunk with room").extend_from_slice(bytes);
    }
}

impl io::Write for Chunks {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.push(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
