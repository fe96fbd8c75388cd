//! A proxy that makes the built-in registry respond as another registry does.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use serde_json::Value;
use topology_tests::mock_server::{self, MockServer};

use crate::client::Request;

/// No dialect marks soft-deleted versions, or has GUIDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dialect {
    /// Confluent's registry, with a limit of two entries for each page.
    Confluent,
    /// Ignores pages and prefixes, and inverts `deleted` of `GET /schemas`.
    Karapace,
    /// Version 3.2: lists only the texts of schemas, and returns those of a soft-deleted subject only by id.
    Apicurio,
    /// Has neither pages nor `GET /schemas`, and cuts its lists of subjects and of versions at these lengths.
    Cut { subjects: usize, versions: usize },
    /// Responds with 429 to the first request for each path, and to all that contain this text.
    Busy(&'static str),
}

pub(super) struct StandIn {
    pub(super) url: String,
    /// The time and the path of each request.
    pub(super) requests: Arc<Mutex<Vec<(Instant, String)>>>,
}

impl StandIn {
    pub(super) fn start(registry: SocketAddr, dialect: Dialect) -> Self {
        let requests: Arc<Mutex<Vec<(Instant, String)>>> = Arc::default();
        let log = Arc::clone(&requests);
        let server = MockServer::start(move |request| {
            let mut words = request.head.split(' ');
            let (method, target) = (words.next()?, words.next()?);
            let is_first = {
                let mut log = log.lock().expect("the lock is not poisoned");
                log.push((Instant::now(), target.to_owned()));
                log.iter().filter(|(_, earlier)| earlier == target).count() == 1
            };
            if let Dialect::Busy(blocked) = dialect
                && (is_first || target.contains(blocked))
            {
                let delay = if is_first { 0 } else { u64::MAX };
                return Some(mock_server::Response::new(429, "").header("Retry-After", &delay.to_string()));
            }
            let (status, mut body) = match method {
                "GET" => dialect.get(registry, target),
                _ => send(registry, &Request::new(method, target).json(request.body.clone())),
            };
            let entries =
                if let Value::Array(entries) = &mut body { entries.iter_mut().collect() } else { vec![&mut body] };
            for entry in entries.into_iter().filter_map(Value::as_object_mut) {
                entry.retain(|key, _| !["deleted", "guid", "ts"].contains(&key.as_str()));
            }
            Some(mock_server::Response::new(status, body.to_string()))
        });
        Self { url: server.url, requests }
    }
}

impl Dialect {
    fn get(self, registry: SocketAddr, target: &str) -> (u16, Value) {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let mut query: BTreeMap<&str, &str> = query.split('&').filter_map(|pair| pair.split_once('=')).collect();
        let get = |path: &str| send(registry, &Request::new("GET", path));
        match (self, &path.split('/').collect::<Vec<_>>()[1..]) {
            (Self::Karapace, ["schemas"]) => return (200, karapace_listing(get("/schemas?deleted=true").1, &query)),
            (Self::Cut { .. }, ["schemas"]) | (Self::Karapace, ["contexts"]) => return (404, Value::Null),
            (Self::Apicurio, ["subjects", name, "versions", _])
                if get(&format!("/subjects/{name}/versions")).0 == 404 =>
            {
                return (404, Value::Null);
            }
            (Self::Confluent, _) => query.extend([("limit", "2")]),
            (Self::Karapace | Self::Cut { .. }, _) => {
                query.retain(|key, _| !["offset", "limit", "subjectPrefix"].contains(key));
            }
            _ => {}
        }
        let query: Vec<String> = query.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let (status, mut body) = get(&format!("{path}?{}", query.join("&")));
        match (self, body.as_array_mut()) {
            (Self::Cut { subjects, .. }, Some(list)) if path == "/subjects" => list.truncate(subjects),
            (Self::Cut { versions, .. }, Some(list)) if path.starts_with("/subjects/") => list.truncate(versions),
            (Self::Apicurio, Some(list)) if path == "/schemas" => {
                list.iter_mut().filter_map(Value::as_object_mut).for_each(|it| it.retain(|key, _| key == "schema"));
            }
            _ => {}
        }
        (status, body)
    }
}

fn karapace_listing(all: Value, query: &BTreeMap<&str, &str>) -> Value {
    let mut versions: Vec<Value> = serde_json::from_value(all).expect("the listing is an array");
    if query.get("latestOnly") == Some(&"true") {
        let latest: BTreeMap<_, _> = versions.into_iter().map(|it| (it["subject"].to_string(), it)).collect();
        versions = latest.into_values().collect();
    }
    versions.retain(|version| query.get("deleted") != Some(&"true") || version["deleted"] != true);
    versions.into()
}

fn send(registry: SocketAddr, request: &Request) -> (u16, Value) {
    let response = request.send(registry);
    (response.status, response.json())
}
