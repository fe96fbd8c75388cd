//! The dead letters of services.

use axum::extract::State;
use axum::response::{Html, Response};
use axum::routing::get;

use super::{Routes, Shared, answer};
use crate::pages;
use crate::system::System;
use crate::ui::View;

pub(super) fn router() -> Routes {
    Routes::new().route("/dead-letters", get(letters)).route("/api/dead-letters", get(letters_document))
}

async fn letters(State(console): Shared, view: View) -> Html<String> {
    let letters = console.ask(System::dead_letters).await;
    Html(pages::letters::letters(&view, console.watch.system.topology().as_deref(), &letters).into_string())
}

async fn letters_document(State(console): Shared) -> Response {
    answer("services", console.ask(System::dead_letters).await)
}
