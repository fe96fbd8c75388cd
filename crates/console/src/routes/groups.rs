//! Consumer groups.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{Html, Response};
use axum::routing::get;
use serde::Serialize;

use super::{Routes, Shared, json, json_result};
use crate::ui::View;
use crate::{document, pages};

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/groups", get(groups))
        .route("/groups/{name}", get(group))
        .route("/api/groups", get(groups_document))
        .route("/api/groups/{name}", get(group_document))
}

async fn groups(State(console): Shared, view: View) -> Html<String> {
    pages::groups::groups(&view, console.poller.system.topology().as_deref(), &console.poller.polled())
}

async fn group(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    pages::group::group(&view, console.poller.system.topology().as_deref(), &console.poller.polled(), &name)
}

/// A document that lacks some of its data, with the reason.
#[derive(Serialize)]
struct Incomplete<'a, T> {
    #[serde(flatten)]
    document: T,
    error: &'a str,
}

async fn groups_document(State(console): Shared) -> Response {
    let polled = console.poller.polled();
    match (document::groups(&polled), &polled.report.listing_problem) {
        (Ok(groups), Some(error)) => {
            json(StatusCode::OK, &Incomplete { document: document::envelope("groups", groups), error })
        }
        (groups, _) => json_result("groups", groups),
    }
}

async fn group_document(State(console): Shared, Path(name): Path<String>) -> Response {
    let polled = console.poller.polled();
    match (&polled.sample.groups, polled.status(&name).zip(polled.backlog(&name))) {
        (Err(why), _) => json(StatusCode::BAD_GATEWAY, &document::error(why)),
        (_, None) => match &polled.report.listing_problem {
            Some(why) => json(StatusCode::BAD_GATEWAY, &document::error(why)),
            None => json(StatusCode::NOT_FOUND, &document::error(pages::group::NOT_FOUND)),
        },
        (_, Some((status, backlog))) => {
            json_result("group", Ok(document::group_with_history(&polled, status, backlog)))
        }
    }
}
