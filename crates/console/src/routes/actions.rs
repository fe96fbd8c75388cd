//! The action routes: GET previews an action, and POST confirms and performs it.

use std::sync::Arc;
use std::time::Duration;

use axum::Form;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};

use super::{Console, Routes, Shared, not_found};
use crate::access::constant_time_eq;
use crate::action::{Action, ActionForm, Actor, Request};
use crate::freshness::Source;
use crate::pages::action::Proposal;
use crate::poller::run_detached;
use crate::ui::{Site, View};
use crate::{confirmations, pages};

/// The response to an action in a read-only console.
pub(super) const READ_ONLY: &str = "This console is read-only. Start `topology console` or `topology up` with `--allow-writes` to reset offsets, \
     reassign partitions, restart services, operate connectors, produce records and replay dead letters.\n";

pub(super) fn router(site: &Site) -> Routes {
    let handler =
        if site.allows_writes { get(proposed).post(done) } else { any(async || (StatusCode::FORBIDDEN, READ_ONLY)) };
    Routes::new().route("/actions/{what}", handler)
}

async fn proposed(
    State(console): Shared,
    view: View,
    Path(what): Path<String>,
    Query(form): Query<ActionForm>,
) -> Response {
    preview(&console, &view, &what, form).await
}

/// The preview of the action `/actions/{what}`, with the form that confirms it.
pub(super) async fn preview(console: &Console, view: &View, what: &str, mut form: ActionForm) -> Response {
    let Some(action) = form.request(what) else { return not_found(view) };
    form.token.clone_from(&console.token);
    form.preview = confirmations::new_id();
    let is_complete = !matches!(&action, Request::Action(Action::Move { to, .. }) if to.is_empty());
    let proposal = if is_complete {
        let action = action.clone();
        Some(console.act(move |actor| Proposal { command: action.command(actor), plan: action.plan(actor) }).await)
    } else {
        None
    };
    pages::action::proposed(view, &action, &form, proposal.as_ref()).into_response()
}

/// Performs a confirmed action.
async fn done(
    State(console): Shared,
    view: View,
    Path(what): Path<String>,
    headers: HeaderMap,
    Form(form): Form<ActionForm>,
) -> Response {
    if let Some(refusal) = refusal(&console, &headers, &form.token) {
        return refusal;
    }
    let Some(action) = form.request(&what) else { return not_found(&view) };
    let writer = Arc::clone(&console);
    let write = async move {
        let confirmed = action.clone();
        let done = writer.act(move |actor| confirmed.act(actor)).await;
        if matches!(action, Request::Connector(_)) {
            writer.poller.request(Source::Connectors, Duration::ZERO);
        }
        let status = if done.is_ok() { StatusCode::OK } else { StatusCode::CONFLICT };
        (status, pages::action::done(&view, &action, &done))
    };
    console.confirmations.once(&form.preview, write).await.into_response()
}

/// The CSRF check: returns a 403 response unless the POST comes from a form of this console.
pub(super) fn refusal(console: &Console, headers: &HeaderMap, token: &str) -> Option<Response> {
    let why = "Nothing was done: the request did not come from a page of this console, or the page was opened before \
               the console restarted. Reload the page and confirm again. Behind a reverse proxy, start the console with \
               `--external-url` and the whole URL that you have opened.\n";
    let is_own = console.guard.is_same_origin(headers) && constant_time_eq(token, &console.token);
    (!is_own).then(|| (StatusCode::FORBIDDEN, why).into_response())
}

impl Console {
    /// Runs a blocking action on its own thread.
    pub(crate) async fn act<T: Send + 'static>(&self, work: impl FnOnce(&dyn Actor) -> T + Send + 'static) -> T {
        let poller = Arc::clone(&self.poller);
        run_detached(move || work(poller.system.actor().expect("actions are routed only if there is an actor"))).await
    }
}
