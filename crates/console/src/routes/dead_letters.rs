//! The dead letters of services, and the preview of replaying a selection of them.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use monitoring::messages::{DlqErrors, DlqQuery};
use monitoring::omission::Omission;

use super::{Console, Routes, Shared, actions, json_result};
use crate::action::{Action, ActionForm};
use crate::internal::system::System;
use crate::pages::dead_letters::{self, Queue};
use crate::ui::View;

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/dead-letters", get(page))
        .route("/dead-letters/replay", get(replay))
        .route("/api/dead-letters", get(summary_document))
        .route("/api/dead-letters/errors", get(errors_document))
}

async fn page(State(console): Shared, view: View) -> Html<String> {
    let queues = console.dead_letters(&view).await;
    dead_letters::page(&view, console.poller.system.topology().as_deref(), &queues)
}

/// The preview of a replay, or its command if the console is read-only.
async fn replay(State(console): Shared, view: View) -> Response {
    let service = view.get("service").to_owned();
    let letter = match selection(&console, &view).await {
        Ok(letter) => letter,
        Err(why) => return (StatusCode::BAD_REQUEST, dead_letters::no_selection(&view, &why)).into_response(),
    };
    if view.site.allows_writes {
        let form = ActionForm { name: service, letter: letter.unwrap_or_default(), ..ActionForm::default() };
        return actions::preview(&console, &view, "replay", form).await;
    }
    let command = console.poller.system.command_line(&Action::Replay { service: service.clone(), letter });
    dead_letters::command(&view, &service, &command.unwrap_or_default()).into_response()
}

/// The original locations of the selected dead letters, separated by spaces; `None` for the whole queue. An error group
/// is expanded here, so that the replay excludes dead letters that arrive after the preview.
async fn selection(console: &Console, view: &View) -> Result<Option<String>, String> {
    if view.get("service").is_empty() {
        return Err("No service is selected.".to_owned());
    }
    if !view.get("all").is_empty() {
        return Ok(None);
    }
    let places: Vec<String> = if view.get("error").is_empty() {
        view.query.iter().filter(|(name, _)| name == "letter").map(|(_, place)| place.clone()).collect()
    } else {
        let queues = console.dead_letters(view).await?;
        if queues.iter().any(|queue| queue.has_timed_out) {
            return Err(
                "The queue is too large to find the whole group. Select dead letters, or replay all.".to_owned()
            );
        }
        let groups = queues.into_iter().flat_map(|queue| queue.errors.groups);
        groups.filter(|group| group.id == view.get("error")).flat_map(|group| group.replayable).collect()
    };
    let places = places.join(" ");
    if places.trim().is_empty() {
        return Err("The selection has no dead letter that is waiting for a replay.".to_owned());
    }
    Ok(Some(places))
}

async fn summary_document(State(console): Shared) -> Response {
    json_result("services", console.query(System::dead_letters).await)
}

async fn errors_document(State(console): Shared, view: View) -> Response {
    json_result("services", console.dead_letters(&view).await)
}

impl Console {
    async fn dead_letters(&self, view: &View) -> Result<Vec<Queue>, String> {
        self.require_brokers()?;
        let query = DlqQuery { service: view.get("service").to_owned(), error: view.get("error").to_owned() };
        self.query(move |system| {
            let omissions = system.unreadable_dead_letters(&query)?;
            Ok(system.dead_letters_by_error(&query)?.into_iter().map(|errors| queue(errors, &omissions)).collect())
        })
        .await
    }
}

fn queue(errors: DlqErrors, omissions: &[Omission]) -> Queue {
    let omissions: Vec<_> = omissions.iter().filter(|omission| omission.topic == errors.topic).cloned().collect();
    let has_timed_out = !errors.is_complete;
    let is_complete = !has_timed_out && !omissions.iter().any(|omission| omission.may_hide_matches);
    Queue { errors: DlqErrors { is_complete, ..errors }, has_timed_out, omissions }
}
