//! The routes that produce a record: GET shows the form, and POST previews or produces the record.

use std::sync::Arc;

use axum::Form;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::{any, get};
use serde_json::Value;

use super::actions::{READ_ONLY, refusal};
use super::{Console, Routes, Shared};
use crate::pages::messages::produce::{self, ProduceForm, Step};
use crate::ui::{Site, View};

pub(super) fn router(site: &Site) -> Routes {
    let handler =
        if site.allows_writes { get(form).post(submit) } else { any(async || (StatusCode::FORBIDDEN, READ_ONLY)) };
    Routes::new().route("/topics/{name}/produce", handler)
}

/// The form, filled with a sample record.
async fn form(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    let topic = name.clone();
    let (sample, step) = match console.act(move |actor| actor.sample_record(&topic)).await {
        Ok(sample) => (sample, Step::Editing),
        Err(why) => (Value::Null, Step::Rejected(why)),
    };
    let text = |value: &Value| match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        value => format!("{value:#}"),
    };
    let (key, value, token) = (text(&sample["key"]), text(&sample["value"]), console.token.clone());
    produce::page(&view, &name, &ProduceForm { key, value, token, ..ProduceForm::default() }, &step)
}

async fn submit(
    State(console): Shared,
    view: View,
    Path(name): Path<String>,
    headers: HeaderMap,
    Form(form): Form<ProduceForm>,
) -> Response {
    if let Some(refusal) = refusal(&console, &headers, &form.token) {
        return refusal;
    }
    let id = form.preview.clone();
    console.confirmations.once(&id, respond(Arc::clone(&console), view, name, form)).await.into_response()
}

/// Previews the record, or produces it if the form confirms a preview.
async fn respond(console: Arc<Console>, view: View, name: String, form: ProduceForm) -> (StatusCode, Html<String>) {
    let (request, is_confirmed) = (form.request(&name), !form.confirm.is_empty());
    let step = console.act(move |actor| {
        if is_confirmed {
            actor.produce(&request?).map(|(partition, offset)| Step::Produced { partition, offset })
        } else {
            actor.preview_record(&request?).map(Step::Preview)
        }
    });
    let step = step.await;
    let status = if step.is_ok() { StatusCode::OK } else { StatusCode::CONFLICT };
    (status, produce::page(&view, &name, &form, &step.unwrap_or_else(Step::Rejected)))
}
