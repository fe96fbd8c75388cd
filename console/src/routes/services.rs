//! Services and their processes.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use launch::status::ProcessStatus;
use serde::Deserialize;
use serde_json::Value;
use topology::Topology;

use super::{Console, Routes, Shared, json, not_found};
use crate::system::{Question, System, Told};
use crate::ui::View;
use crate::{document, pages};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Typed {
    stage: String,
    key: String,
    prefix: String,
}

impl Typed {
    fn question(self) -> Question {
        Question { stage: self.stage.trim().to_owned(), key: self.key, prefix: self.prefix }
    }
}

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/services", get(services))
        .route("/services/{name}", get(process))
        .route("/api/services/{name}", get(process_document))
}

async fn services(State(console): Shared, view: View) -> Html<String> {
    let page = pages::services::services(&view, console.watch.system.topology().as_deref(), &console.watch.seen());
    Html(page.into_string())
}

async fn process(State(console): Shared, view: View, Path(name): Path<String>, Query(typed): Query<Typed>) -> Response {
    let question = typed.question();
    let Some((process, told, kept)) = console.process(&name, &question).await else {
        return not_found(&view);
    };
    let kept = kept.as_ref().map(|kept| (&question, kept));
    Html(pages::process::process(&view, &process, &told, kept).into_string()).into_response()
}

async fn process_document(State(console): Shared, Path(name): Path<String>, Query(typed): Query<Typed>) -> Response {
    match console.process(&name, &typed.question()).await {
        Some((process, told, kept)) => json(StatusCode::OK, &document::process(&process, &told, kept.as_ref())),
        None => json(StatusCode::NOT_FOUND, &document::error("`topology up` runs no process of this name")),
    }
}

impl Console {
    /// A process, what it says of itself, and what it keeps if it is a processor; none if there is no such process.
    async fn process(
        &self,
        name: &str,
        question: &Question,
    ) -> Option<(ProcessStatus, Told, Option<Result<Value, String>>)> {
        let process = self.watch.seen().process(name).cloned()?;
        let (name, question) = (name.to_owned(), question.clone());
        let service = process.record.service.clone();
        let asked = move |system: &dyn System| {
            let topology = system.topology();
            let mut processors = topology.as_deref().into_iter().flat_map(Topology::processors);
            let mut keeps = |name: &String| {
                processors.any(|(service, processor)| service.name.as_str() == name && processor.has_state())
            };
            let kept = service.filter(|name| keeps(name)).map(|service| system.kept(&service, &question));
            (system.told(&name), kept)
        };
        let (told, kept) = self.ask(asked).await;
        Some((process, told, kept))
    }
}
