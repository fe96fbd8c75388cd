//! `GET /state`: queries the state of all instances of a processor through any one of them.
//!
//! The instance that receives a request queries its own tasks, and forwards the request to the owners of the other
//! partitions. It adds the parameter `here`, so that each owner answers only for its own partitions.
//!
//! * [`parameters`]: parses the query string.
//! * [`results`]: merges the results.
//! * [`peers`]: queries the other instances.

pub(crate) mod parameters;
mod peers;
mod results;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde_json::json;

use super::address::InstanceAddress;
use super::dispatch::{PartitionResult, Queries, QueryFailure, StoreCatalog};
use super::{Keys, QueryFilter, QueryableStage, Rows};
use crate::librdkafka::partitions::partition_of;
use crate::service::readiness::Readiness;
use crate::service::settings::{StateAccess, suggest};
use crate::service::token::HttpTokens;
use parameters::Parameters;
use results::{QueryResults, size_line, to_lines};

/// The parameter that restricts a request to the partitions of the receiving instance.
pub(crate) const HERE: &str = "here";

/// The help text of transient errors.
pub(crate) const RETRY_HELP: &str = "retry in a moment";

/// Serves the interactive queries of a processor.
pub(crate) struct QueryServer {
    pub(crate) service: &'static str,
    /// Which clients may query the state.
    pub(crate) access: StateAccess,
    pub(crate) tokens: HttpTokens,
    /// The local address of the HTTP listener.
    pub(crate) bound: SocketAddr,
    pub(crate) queries: Arc<Queries>,
    pub(crate) readiness: Arc<Readiness>,
}

/// An error response: the cause, and what to do about it.
#[derive(Debug)]
pub(crate) struct HttpError {
    pub(crate) status: StatusCode,
    error: String,
    help: String,
}

impl HttpError {
    pub(crate) fn new(status: StatusCode, error: impl Into<String>, help: impl Into<String>) -> Self {
        Self { status, error: error.into(), help: help.into() }
    }

    pub(crate) fn bad_request(error: impl Into<String>, help: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, error, help)
    }

    pub(crate) fn document(&self) -> String {
        json!({ "error": self.error, "help": self.help }).to_string()
    }

    /// 503 Service Unavailable: a transient error.
    pub(crate) fn unavailable(error: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, error, RETRY_HELP)
    }
}

/// A query of one sub-topology.
struct StateRequest<'a> {
    sub_topology: usize,
    catalog: &'a StoreCatalog,
    /// The filter and row types of one stage; `None` to get the sizes of all stages.
    wanted: Option<(QueryFilter, Rows)>,
    /// The path and query string with which the request is forwarded to another instance.
    path: String,
}

pub(crate) fn router(server: Arc<QueryServer>) -> Router {
    Router::new().route("/state", get(stages)).route("/state/{stage}", get(rows)).with_state(server)
}

async fn stages(State(server): State<Arc<QueryServer>>, headers: HeaderMap, uri: Uri) -> Response {
    respond(move || server.check(&headers).and_then(|()| server.stages(&uri))).await
}

async fn rows(
    State(server): State<Arc<QueryServer>>,
    Path(stage): Path<String>,
    headers: HeaderMap,
    uri: Uri,
) -> Response {
    respond(move || server.check(&headers).and_then(|()| server.rows(&stage, &uri))).await
}

/// Runs `handler` on a blocking thread, because it waits for tasks and other instances.
async fn respond(handler: impl FnOnce() -> Result<String, HttpError> + Send + 'static) -> Response {
    let result = tokio::task::spawn_blocking(handler).await.unwrap_or_else(|error| {
        Err(HttpError::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string(), "see the log of the service"))
    });
    let (status, body) = match result {
        Ok(body) => (StatusCode::OK, body),
        Err(refusal) => (refusal.status, refusal.document()),
    };
    (status, [(header::CONTENT_TYPE, "application/json")], body + "\n").into_response()
}

impl QueryServer {
    /// Reports the size of each stage in each partition. In a forwarded request, `here` names a stage, which selects
    /// that stage's sub-topology.
    fn stages(&self, uri: &Uri) -> Result<String, HttpError> {
        let parameters = Parameters::of(uri, &[HERE])?;
        if let Some(stage) = parameters.get(HERE) {
            let (sub_topology, catalog, _) = self.stage(stage)?;
            return self.peer_response(&StateRequest { sub_topology, catalog, wanted: None, path: String::new() });
        }
        let mut items = Vec::new();
        for (sub_topology, catalog) in self.started()?.0.iter().enumerate() {
            let Some(stage) = catalog.stages.first() else { continue };
            let request =
                StateRequest { sub_topology, catalog, wanted: None, path: format!("/state?{HERE}={}", stage.name) };
            let all: Vec<i32> = (0..self.partitions(catalog)?).collect();
            items.push(self.query_all(&request, &all)?.items(usize::MAX).0);
        }
        items.retain(|items| !items.is_empty());
        Ok(format!(r#"{{"service":{},"stages":[{}]}}"#, json!(self.service), items.join(",")))
    }

    /// The rows of a stage for one key, or for its first keys.
    fn rows(&self, stage: &str, uri: &Uri) -> Result<String, HttpError> {
        let parameters = Parameters::of(uri, &["key", "prefix", "limit", "since", "until", HERE])?;
        let (sub_topology, catalog, stage) = self.stage(stage)?;
        let shapes = stage.rows.ok_or_else(|| {
            let error = format!("stage `{}` only buffers records, and has no rows to query", stage.name);
            HttpError::bad_request(
                error,
                "`/state` shows the size of its buffer; query a downstream stage for the results",
            )
        })?;
        let wanted = parameters.wanted(stage.name, shapes, catalog)?;
        let keys = wanted.keys.clone();
        let path = format!("{}?{}&{HERE}", uri.path(), uri.query().unwrap_or_default());
        let request = StateRequest { sub_topology, catalog, wanted: Some((wanted, shapes)), path };
        if parameters.get(HERE).is_some() {
            return self.peer_response(&request);
        }
        let count = self.partitions(catalog)?;
        let all: Vec<i32> = (0..count).collect();
        let (found, limit) = match keys {
            Keys::One(key) => (self.find(&request, partition_of(&key, count), &all)?, usize::MAX),
            Keys::Like(..) => (self.query_all(&request, &all)?, usize::MAX),
            // The limit includes one extra key, which shows whether there are more.
            Keys::First { limit, .. } => (self.query_all(&request, &all)?, limit - 1),
        };
        let partitions = json!(found.partitions);
        let (items, has_more) = found.items(limit);
        let (service, stage) = (json!(self.service), json!(stage.name));
        Ok(format!(
            r#"{{"service":{service},"stage":{stage},"rows":[{items}],"more":{has_more},"partitions":{partitions}}}"#
        ))
    }

    /// Answers a request that another instance has forwarded.
    fn peer_response(&self, request: &StateRequest<'_>) -> Result<String, HttpError> {
        let found = self.query_local(request, &self.queries.open_partitions(request.sub_topology))?;
        Ok(found.peer_response(self.service, &self.readiness.report().reasons))
    }

    /// Checks that the client may access the state.
    pub(crate) fn check(&self, headers: &HeaderMap) -> Result<(), HttpError> {
        let help = "set TOPOLOGY_HTTP_STATE=on to allow every client that can reach the port";
        if !self.access.is_open(self.bound) {
            let error = "state queries are disabled: the port is open to other machines, or `/state` is turned off";
            return Err(HttpError::new(StatusCode::FORBIDDEN, error, help));
        }
        let value =
            |name: header::HeaderName| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
        if !self.tokens.accept(value(header::AUTHORIZATION)) {
            let error = format!("the bearer token for `{}` is missing or wrong", self.service);
            let help = "set TOPOLOGY_HTTP_TOKEN to the service's token, or send `Authorization: Bearer TOKEN`";
            return Err(HttpError::new(StatusCode::UNAUTHORIZED, error, help));
        }
        let host = value(header::HOST);
        if self.access == StateAccess::Local && !is_local_host(host) {
            let error =
                format!("state queries are allowed only from this machine, but the request is for host `{host}`");
            return Err(HttpError::new(StatusCode::FORBIDDEN, error, help));
        }
        Ok(())
    }

    /// The stores of each sub-topology, and the address of this instance.
    pub(crate) fn started(&self) -> Result<(&[StoreCatalog], &InstanceAddress), HttpError> {
        self.queries.started().ok_or_else(|| {
            HttpError::unavailable(format!(
                "the service is still starting: {}",
                self.readiness.report().reasons.join("; ")
            ))
        })
    }

    /// Finds a stateful stage and its sub-topology.
    fn stage(&self, name: &str) -> Result<(usize, &StoreCatalog, &QueryableStage), HttpError> {
        let catalogs = self.started()?.0.iter().enumerate();
        let mut stages = catalogs
            .flat_map(|(sub_topology, catalog)| catalog.stages.iter().map(move |stage| (sub_topology, catalog, stage)));
        let names: Vec<&str> = stages.clone().map(|(.., stage)| stage.name).collect();
        stages.find(|(.., stage)| stage.name == name).ok_or_else(|| {
            let help = match suggest::nearest(name, &names) {
                Some(similar) => format!("did you mean `{similar}`?"),
                None if names.is_empty() => "the service has no queryable state".to_owned(),
                None => format!("its stateful stages are: {}", names.join(", ")),
            };
            HttpError::new(StatusCode::NOT_FOUND, format!("`{}` has no stateful stage `{name}`", self.service), help)
        })
    }

    /// Looks up a key in the partition that the default partitioner selects. If the key is not there, searches all
    /// partitions, because a producer may use another partitioner.
    fn find(&self, request: &StateRequest<'_>, expected: i32, all: &[i32]) -> Result<QueryResults, HttpError> {
        let found = self.query_all(request, &[expected])?;
        if found.lines.is_empty() { self.query_all(request, all) } else { Ok(found) }
    }

    /// Queries the tasks of this instance.
    fn query_local(&self, request: &StateRequest<'_>, partitions: &[i32]) -> Result<QueryResults, HttpError> {
        let (_, instance) = self.started()?;
        let mut found = QueryResults::default();
        let wanted = request.wanted.as_ref().map(|(wanted, _)| wanted);
        for PartitionResult { partition, found: result } in
            self.queries.query_tasks(request.sub_topology, partitions, wanted)
        {
            let (stages, rows) = result.map_err(|failure| match failure {
                QueryFailure::Panic(panic) => HttpError::new(
                    StatusCode::INTERNAL_SERVER_ERROR,
                    format!("the expression that computes the value of the stage {panic}"),
                    "check the expressions of this stage in the manifest",
                ),
                QueryFailure::Disk(error) => HttpError::new(
                    StatusCode::SERVICE_UNAVAILABLE,
                    format!("cannot read the state store of partition {partition}: {error}"),
                    "try again when the store is rebuilt from its changelog",
                ),
            })?;
            found.partitions.insert(partition);
            match &request.wanted {
                Some((_, shapes)) => found.lines.extend(to_lines(&rows, *shapes, request.catalog, partition)),
                None => {
                    let stages = stages.iter().enumerate();
                    found.lines.extend(stages.map(|(number, stage)| size_line(stage, number, partition, instance)));
                }
            }
        }
        Ok(found)
    }
}

/// Guards against DNS rebinding: a web page could point its own host name at this machine, and read the responses.
fn is_local_host(host: &str) -> bool {
    let name = host.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')).map_or(host, |(name, _)| name);
    name == "localhost" || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_foreign_host_name_is_not_local() {
        let hosts = [
            "localhost:80",
            "127.0.0.1:80",
            "[::1]:80",
            "[::1]",
            "10.0.0.1",
            "evil.example:80",
            "localhost.example",
            "",
        ];
        assert_eq!(hosts.map(is_local_host), [true, true, true, true, true, false, false, false]);
    }
}
