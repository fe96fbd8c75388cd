//! The subjects of the schema registry.

use axum::extract::{Path, Query, State};
use axum::response::{Html, Response};
use axum::routing::get;
use serde::Deserialize;

use super::{Console, Routes, Shared, answer};
use crate::pages;
use crate::system::{System, Versions};
use crate::ui::View;

#[derive(Debug, Deserialize)]
struct Typed {
    old: Option<u32>,
    new: Option<u32>,
}

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/schemas", get(schemas))
        .route("/schemas/{name}", get(subject))
        .route("/api/schemas", get(schemas_document))
        .route("/api/schemas/{name}", get(subject_document))
}

async fn schemas(State(console): Shared, view: View) -> Html<String> {
    let subjects = console.ask(System::subjects).await;
    let topology = console.watch.system.topology();
    Html(pages::schemas::schemas(&view, topology.as_deref(), &console.watch.seen(), &subjects).into_string())
}

async fn subject(
    State(console): Shared,
    view: View,
    Path(name): Path<String>,
    Query(typed): Query<Typed>,
) -> Html<String> {
    let versions = console.versions(&name, &typed).await;
    let topology = console.watch.system.topology();
    Html(pages::schemas::subject(&view, topology.as_deref(), &name, &versions).into_string())
}

async fn schemas_document(State(console): Shared) -> Response {
    answer("subjects", console.ask(System::subjects).await)
}

async fn subject_document(State(console): Shared, Path(name): Path<String>, Query(typed): Query<Typed>) -> Response {
    answer("subject", console.versions(&name, &typed).await)
}

impl Console {
    async fn versions(&self, subject: &str, Typed { old, new, .. }: &Typed) -> Result<Versions, String> {
        let (subject, old, new) = (subject.to_owned(), *old, *new);
        self.ask(move |system| system.versions(&subject, old, new)).await
    }
}
