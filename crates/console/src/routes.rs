//! The routes, with one module for each feature, and the state that their handlers share.

mod acls;
mod actions;
mod brokers;
mod cost;
mod dead_letters;
mod drift;
mod graph;
mod groups;
mod messages;
mod metrics;
mod overview;
mod produce;
mod schemas;
mod services;
mod topics;

use std::sync::Arc;

use axum::Router;
use axum::extract::rejection::QueryRejection;
use axum::extract::{FromRequestParts, Query, State};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use tokio::sync::Semaphore;

use crate::confirmations::Confirmations;
use crate::layouts::Layouts;
use crate::picture::Picture;
use crate::scans::Scans;
use crate::system::System;
use crate::tail::Tails;
use crate::ui::{self, Alerts, Site, View};
use crate::watch::{Watch, apart};
use crate::{attention, document};

/// The number of requests that may query the system at once.
const READERS: usize = 4;

/// The state of a running console.
struct Console {
    watch: Arc<Watch>,
    site: Arc<Site>,
    /// The CSRF token of this console's forms.
    token: String,
    confirmations: Confirmations,
    readers: Semaphore,
    tails: Tails,
    scans: Scans,
    layouts: Arc<Layouts>,
    small_picture: Picture,
    whole_picture: Picture,
}

type Shared = State<Arc<Console>>;
type Routes = Router<Arc<Console>>;

/// Every route that requires access. `token` protects its forms against cross-site requests.
pub(crate) fn router(watch: Arc<Watch>, token: String) -> Router {
    let site = Arc::new(Site { name: watch.system.place(), allows_writes: watch.system.actor().is_some() });
    let routes = Routes::new()
        .merge(acls::router())
        .merge(actions::router(&site))
        .merge(brokers::router())
        .merge(cost::router())
        .merge(dead_letters::router())
        .merge(drift::router())
        .merge(graph::router())
        .merge(groups::router())
        .merge(messages::router())
        .merge(metrics::router())
        .merge(overview::router())
        .merge(produce::router(&site))
        .merge(schemas::router())
        .merge(services::router())
        .merge(topics::router())
        .fallback(async |view: View| not_found(&view));
    routes.with_state(Arc::new(Console {
        site,
        token,
        layouts: Layouts::start(&watch),
        watch,
        confirmations: Confirmations::default(),
        readers: Semaphore::new(READERS),
        tails: Tails::default(),
        scans: Scans::default(),
        small_picture: Picture::default(),
        whole_picture: Picture::default(),
    }))
}

impl Console {
    /// Runs a blocking query on its own thread.
    async fn ask<T: Send + 'static>(&self, query: impl FnOnce(&(dyn System + 'static)) -> T + Send + 'static) -> T {
        let _permit = self.readers.acquire().await.expect("the semaphore is never closed");
        let watch = Arc::clone(&self.watch);
        apart(move || query(&*watch.system)).await
    }
}

impl FromRequestParts<Arc<Console>> for View {
    type Rejection = QueryRejection;

    async fn from_request_parts(parts: &mut Parts, console: &Arc<Console>) -> Result<Self, Self::Rejection> {
        let Query(query) = Query::try_from_uri(&parts.uri)?;
        let seen = console.watch.seen();
        let alerts = Alerts {
            problems: attention::reasons(&seen).len(),
            dead_letters: seen.dead_letters.unwrap_or(0),
            is_manifest_stale: seen.comparison.as_ref().is_ok_and(|found| found.manifest_problem.is_some()),
        };
        // Links start with this path, and two leading slashes would make it a host name.
        let path = format!("/{}", parts.uri.path().trim_start_matches(['/', '\\']));
        Ok(Self { site: Arc::clone(&console.site), alerts, path, query })
    }
}

fn not_found(view: &View) -> Response {
    (StatusCode::NOT_FOUND, ui::not_found(view)).into_response()
}

/// A JSON document with the result as its member, or with the error.
fn answer(member: &str, answer: Result<impl Serialize, String>) -> Response {
    match answer {
        Ok(answer) => json(StatusCode::OK, &document::answer(member, answer)),
        Err(why) => json(StatusCode::BAD_GATEWAY, &document::error(&why)),
    }
}

fn json(status: StatusCode, document: &impl Serialize) -> Response {
    let document = serde_json::to_string(document).expect("documents have texts as keys");
    (status, [(header::CONTENT_TYPE, "application/json")], document + "\n").into_response()
}
