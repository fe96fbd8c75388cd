//! The subjects of the schema registry.

use axum::extract::{Path, Query, State};
use axum::response::{Html, Response};
use axum::routing::get;
use monitoring::SchemaFields;
use serde::Deserialize;

use super::{Console, Routes, Shared, json_result};
use crate::internal::system::System;
use crate::pages::schemas::{self, Tab};
use crate::ui::View;
use monitoring::Versions;

/// The versions that a request selects. The defaults are the latest version and the one before it.
#[derive(Clone, Copy, Debug, Deserialize)]
struct Selection {
    old: Option<u32>,
    #[serde(alias = "version")]
    new: Option<u32>,
}

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/schemas", get(subjects))
        .route("/schemas/{name}", get(subject))
        .route("/api/schemas", get(subjects_document))
        .route("/api/schemas/{name}", get(subject_document))
        .route("/api/schemas/{name}/fields", get(fields_document))
}

async fn subjects(State(console): Shared, view: View) -> Html<String> {
    let subjects = console.query(System::subjects).await;
    let topology = console.poller.system.topology();
    let comparison = console.poller.polled().comparison.clone().ok();
    schemas::subjects(&view, topology.as_deref(), comparison.as_deref(), &subjects)
}

async fn subject(State(console): Shared, view: View, Path(name): Path<String>) -> Html<String> {
    let tab = Tab::of(&view);
    let versions = match selection(&view, tab) {
        Ok(selection) => console.versions(&name, selection).await,
        Err(why) => Err(why),
    };
    let content = match (&versions, tab) {
        (Err(why), _) => schemas::unavailable(&view, why),
        (Ok(versions), Tab::Fields) => {
            schemas::fields(&view, versions, &console.fields(&name, versions.new.version).await)
        }
        (Ok(versions), Tab::Diff) => schemas::diff(&view, versions, &console.both_fields(&name, versions).await),
        (Ok(versions), Tab::Source) => schemas::source(&versions.new),
    };
    schemas::subject(&view, console.poller.system.topology().as_deref(), (&name, versions.as_ref().ok()), &content)
}

fn selection(view: &View, tab: Tab) -> Result<Selection, String> {
    let number = |name: &str| match view.get(name) {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|_| format!("`{text}` is not a version number")),
    };
    Ok(Selection { old: number("old")?, new: number(if tab == Tab::Diff { "new" } else { "version" })? })
}

async fn subjects_document(State(console): Shared) -> Response {
    json_result("subjects", console.query(System::subjects).await)
}

async fn subject_document(
    State(console): Shared,
    Path(name): Path<String>,
    Query(selection): Query<Selection>,
) -> Response {
    json_result("subject", console.versions(&name, selection).await)
}

async fn fields_document(
    State(console): Shared,
    Path(name): Path<String>,
    Query(selection): Query<Selection>,
) -> Response {
    let fields = match console.versions(&name, selection).await {
        Ok(versions) => console.fields(&name, versions.new.version).await,
        Err(why) => Err(why),
    };
    json_result("schema", fields)
}

impl Console {
    async fn versions(&self, subject: &str, Selection { old, new }: Selection) -> Result<Versions, String> {
        let subject = subject.to_owned();
        self.query(move |system| system.versions(&subject, old, new)).await
    }

    async fn both_fields(
        &self,
        subject: &str,
        Versions { old, new, .. }: &Versions,
    ) -> Result<[SchemaFields; 2], String> {
        let old = old.as_ref().unwrap_or(new);
        Ok([self.fields(subject, old.version).await?, self.fields(subject, new.version).await?])
    }

    async fn fields(&self, subject: &str, version: u32) -> Result<SchemaFields, String> {
        let subject = subject.to_owned();
        self.query(move |system| system.schema_fields(&subject, version)).await
    }
}
