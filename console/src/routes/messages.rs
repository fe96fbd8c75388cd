//! The records of a topic.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{Html, Response};
use axum::routing::get;
use serde::Deserialize;

use super::{Console, Routes, Shared, json};
use crate::system::{Records, Wanted};
use crate::ui::View;
use crate::{document, pages};

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Typed {
    from: String,
    filter: String,
    live: String,
}

impl Typed {
    fn wanted(self) -> Wanted {
        Wanted { from: self.from, filter: self.filter }
    }
}

pub(super) fn router() -> Routes {
    Routes::new().route("/topics/{name}", get(messages)).route("/api/topics/{name}/records", get(records_document))
}

async fn messages(
    State(console): Shared,
    view: View,
    Path(name): Path<String>,
    Query(typed): Query<Typed>,
) -> Html<String> {
    let (is_live, wanted) = (!typed.live.is_empty(), typed.wanted());
    let records = console.records(&name, &wanted, is_live).await;
    let topology = console.watch.system.topology();
    let page =
        pages::topic::page(&view, topology.as_deref(), &console.watch.seen(), &name, pages::topic::Tab::Messages);
    let content = pages::messages::messages(&wanted, &records, is_live);
    if is_live { page.live() } else { page }.render(content)
}

async fn records_document(State(console): Shared, Path(name): Path<String>, Query(typed): Query<Typed>) -> Response {
    let (is_live, wanted) = (!typed.live.is_empty(), typed.wanted());
    match console.records(&name, &wanted, is_live).await {
        Ok(records) => json(StatusCode::OK, &document::records(&records)),
        Err(why) => json(StatusCode::BAD_REQUEST, &document::error(&why)),
    }
}

impl Console {
    async fn records(&self, topic: &str, wanted: &Wanted, is_live: bool) -> Result<Records, String> {
        if self.watch.seen().is_silent() {
            // The client that reads records would look for a broker for long.
            return Err("no broker responds".to_owned());
        }
        if is_live {
            return self.tails.records(&self.watch, topic, wanted).await;
        }
        let (topic, wanted) = (topic.to_owned(), wanted.clone());
        self.ask(move |system| system.records(&topic, &wanted)).await
    }
}
