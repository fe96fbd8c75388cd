//! Services, processors, aggregates and the processes of `topology up`.
//!
//! `{name}` in a path is a service name or a process name. The two differ only for replicas and infrastructure.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use monitoring::StateRequest;
use serde_json::{Value, json};
use topology::internal::ir::{Processor, Service, Topology};

use super::{Console, Routes, Shared, json, json_result, not_found};
use crate::internal::system::System;
use crate::pages::service::{Fetched, Log, Snapshot, Tab};
use crate::ui::{Tone, View};
use crate::{document, pages};

pub(super) fn router() -> Routes {
    Routes::new()
        .route("/services", get(services))
        .route("/processors", get(processors))
        .route("/services/{name}", get(service))
        .route("/api/services", get(services_document))
        .route("/api/services/{name}", get(service_document))
        .route("/api/services/{name}/events", get(events_document))
}

async fn services(State(console): Shared, view: View) -> Html<String> {
    pages::services::services(&view, console.poller.system.topology().as_deref(), &console.poller.polled())
}

async fn processors(State(console): Shared, view: View) -> Html<String> {
    pages::services::processors(&view, console.poller.system.topology().as_deref(), &console.poller.polled())
}

async fn service(State(console): Shared, mut view: View, Path(name): Path<String>) -> Response {
    let (topology, process) = (console.poller.system.topology(), console.poller.polled().process(&name).cloned());
    let owner = process.as_ref().and_then(|process| process.record.service.as_deref());
    let Some((topology, service)) = find(topology.as_deref(), &name).or_else(|| find(topology.as_deref(), owner?))
    else {
        let Some(process) = process else { return not_found(&view) };
        let log = console.query(move |system| log(system, name)).await;
        return pages::process::process(&view, &process, &log).into_response();
    };
    if service.name.as_str() != name {
        view.query.push(("instance".to_owned(), name));
    }
    let fetched = fetch(&console, &view, topology, service).await;
    let polled = console.poller.polled();
    pages::service::service(&view, &Snapshot::new(topology, service, &polled), &fetched).into_response()
}

/// Reads what the selected tab needs beyond the polled data.
async fn fetch(console: &Arc<Console>, view: &View, topology: &Topology, service: &Service) -> Fetched {
    let (tab, name, request) = (Tab::selected(view, service), service.name.to_string(), state_request(view));
    let (processes, has_problem) = {
        let polled = console.poller.polled();
        let snapshot = Snapshot::new(topology, service, &polled);
        let processes: Vec<String> = snapshot.processes.iter().map(|process| process.record.name.clone()).collect();
        (processes, snapshot.status().0 >= Tone::Warning)
    };
    match tab {
        Tab::Overview if !has_problem => Fetched::default(),
        Tab::Overview | Tab::Logs => {
            let logs =
                console.query(|system| processes.into_iter().map(|process| log(system, process)).collect()).await;
            Fetched { logs, ..Fetched::default() }
        }
        Tab::State => console.query(move |system| stores(system, &name, request)).await,
        Tab::Entity => {
            let stage = service.processor().and_then(Processor::aggregate).map(|(stage, _)| stage.name.to_string());
            let key = view.get("id").to_owned();
            let request = StateRequest { stage: stage.unwrap_or_default(), key, prefix: String::new() };
            let read = move |system: &dyn System| Fetched {
                history: (!request.key.is_empty()).then(|| system.entity_history(&name, &request.key)),
                rows: Some(system.kept(&name, &request)),
                ..Fetched::default()
            };
            console.query(read).await
        }
        Tab::Instances | Tab::Metrics => Fetched::default(),
    }
}

/// Reads a processor's state stores, and the rows of the requested store or, by default, of the first queryable one.
fn stores(system: &dyn System, service: &str, mut request: StateRequest) -> Fetched {
    let stores = system.kept(service, &StateRequest::default());
    if request.stage.is_empty() {
        let mut stages = stores.iter().filter_map(|stores| stores["stages"].as_array()).flatten();
        let first = stages.find(|stage| stage["readable"] == true).and_then(|stage| stage["stage"].as_str());
        first.unwrap_or_default().clone_into(&mut request.stage);
    }
    let rows = (stores.is_ok() && !request.stage.is_empty()).then(|| system.kept(service, &request));
    Fetched { stores: Some(stores), rows, ..Fetched::default() }
}

fn log(system: &dyn System, process: String) -> Log {
    Log { lines: system.log(&process), process }
}

fn state_request(view: &View) -> StateRequest {
    let [stage, key, prefix] = [view.get("stage").trim(), view.get("key"), view.get("prefix")].map(str::to_owned);
    StateRequest { stage, key, prefix }
}

fn find<'t>(topology: Option<&'t Topology>, name: &str) -> Option<(&'t Topology, &'t Service)> {
    topology.zip(topology?.services.iter().find(|service| service.name.as_str() == name))
}

async fn services_document(State(console): Shared) -> Response {
    let (topology, polled) = (console.poller.system.topology(), console.poller.polled());
    let services = topology.iter().flat_map(|topology| {
        topology.services.iter().map(|service| Snapshot::new(topology, service, &polled).document())
    });
    json_result("services", Ok(services.collect::<Value>()))
}

async fn service_document(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let (topology, process) = (console.poller.system.topology(), console.poller.polled().process(&name).cloned());
    let owner = process.as_ref().map_or(Some(name.as_str()), |process| process.record.service.as_deref());
    let service = owner.and_then(|owner| find(topology.as_deref(), owner));
    if process.is_none() && service.is_none() {
        return json(StatusCode::NOT_FOUND, &document::error("there is no service or process of this name"));
    }
    let stateful = service.filter(|(_, service)| service.processor().is_some_and(Processor::has_state));
    let (stateful, request) = (stateful.map(|(_, service)| service.name.to_string()), state_request(&view));
    let read = move |system: &dyn System| {
        let state = stateful.map(|service| system.kept(&service, &request));
        match (process, state) {
            (Some(process), state) => document::process(&process, &system.told(&process.record.name), state.as_ref()),
            (None, Some(Err(why))) => json!({ "format_version": 1, "state": null, "state_problem": why }),
            (None, state) => json!({ "format_version": 1, "state": state.and_then(Result::ok), "state_problem": null }),
        }
    };
    let mut document = console.query(read).await;
    let polled = console.poller.polled();
    document["service"] =
        service.map(|(topology, service)| Snapshot::new(topology, service, &polled).document()).into();
    json(StatusCode::OK, &document)
}

async fn events_document(State(console): Shared, view: View, Path(name): Path<String>) -> Response {
    let (topology, id) = (console.poller.system.topology(), view.get("id").to_owned());
    if !find(topology.as_deref(), &name).is_some_and(|(_, service)| service.is_aggregate()) {
        return json(StatusCode::NOT_FOUND, &document::error("there is no aggregate of this name"));
    }
    if id.is_empty() {
        return json(StatusCode::BAD_REQUEST, &document::error("the parameter `id` is required"));
    }
    json_result("history", console.query(move |system| system.entity_history(&name, &id)).await)
}
