//! `/state`: what a processor keeps, asked of all its instances through any of them.
//!
//! The instance that is asked first asks its own tasks, and hands the question on to those that have the other partitions, with
//! the parameter `here`: they answer for themselves alone.
//!
//! * [`parameters`]: the question as it is written.
//! * [`results`]: answers on their way together.
//! * [`peers`]: the other instances.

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
use super::dispatch::{PartitionAnswer, Queries, StoreCatalog};
use super::{Keys, QueryFilter, QueryableStage, Rows};
use crate::librdkafka::partitions::partition_of;
use crate::service::readiness::Readiness;
use crate::service::settings::{StateAccess, near};
use parameters::Parameters;
use results::{QueryResults, shown, sized};

/// The parameter with which an instance is asked for what it has itself.
pub(crate) const HERE: &str = "here";

/// What helps against what passes.
pub(crate) const SOON: &str = "ask again in a moment";

/// Whoever answers for a processor.
pub(crate) struct QueryServer {
    pub(crate) service: &'static str,
    /// Who may ask.
    pub(crate) sharing: StateAccess,
    /// Where the port is bound.
    pub(crate) bound: SocketAddr,
    pub(crate) queries: Arc<Queries>,
    pub(crate) readiness: Arc<Readiness>,
}

/// Why there is no answer, and what to do.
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

    /// The question makes no sense.
    pub(crate) fn wrong(error: impl Into<String>, help: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, error, help)
    }

    pub(crate) fn document(&self) -> String {
        json!({ "error": self.error, "help": self.help }).to_string()
    }

    /// There will be an answer, but not now.
    pub(crate) fn not_now(error: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, error, SOON)
    }
}

/// What is asked of one part of the flow.
struct StateRequest<'a> {
    part: usize,
    kept: &'a StoreCatalog,
    /// The stage, with what its rows are; none if all stages are asked how much they keep.
    wanted: Option<(QueryFilter, Rows)>,
    /// The path that asks another instance the same.
    path: String,
}

/// The routes.
pub(crate) fn router(front: Arc<QueryServer>) -> Router {
    Router::new().route("/state", get(stages)).route("/state/{stage}", get(rows)).with_state(front)
}

async fn stages(State(front): State<Arc<QueryServer>>, headers: HeaderMap, uri: Uri) -> Response {
    answered(move || front.check(&headers).and_then(|()| front.stages(&uri))).await
}

async fn rows(
    State(front): State<Arc<QueryServer>>,
    Path(stage): Path<String>,
    headers: HeaderMap,
    uri: Uri,
) -> Response {
    answered(move || front.check(&headers).and_then(|()| front.rows(&stage, &uri))).await
}

/// Tasks and other instances are waited for, which this thread must not.
async fn answered(answer: impl FnOnce() -> Result<String, HttpError> + Send + 'static) -> Response {
    let answer = tokio::task::spawn_blocking(answer).await.unwrap_or_else(|error| {
        Err(HttpError::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string(), "the log says more"))
    });
    let (status, body) = match answer {
        Ok(body) => (StatusCode::OK, body),
        Err(refusal) => (refusal.status, refusal.document()),
    };
    (status, [(header::CONTENT_TYPE, "application/json")], body + "\n").into_response()
}

impl QueryServer {
    /// How much each stage keeps in each partition. Another instance asks for one part, by a stage of it.
    fn stages(&self, uri: &Uri) -> Result<String, HttpError> {
        let parameters = Parameters::of(uri, &[HERE])?;
        if let Some(stage) = parameters.get(HERE) {
            let (part, kept, _) = self.stage(stage)?;
            return self.told(&StateRequest { part, kept, wanted: None, path: String::new() });
        }
        let mut items = Vec::new();
        for (part, kept) in self.begun()?.0.iter().enumerate() {
            let Some(stage) = kept.stages.first() else { continue };
            let question = StateRequest { part, kept, wanted: None, path: format!("/state?{HERE}={}", stage.name) };
            let all: Vec<i32> = (0..self.partitions(kept)?).collect();
            items.push(self.everywhere(&question, &all)?.items(usize::MAX).0);
        }
        items.retain(|items| !items.is_empty());
        Ok(format!(r#"{{"service":{},"stages":[{}]}}"#, json!(self.service), items.join(",")))
    }

    /// What a stage has for a key, or for the first ones.
    fn rows(&self, stage: &str, uri: &Uri) -> Result<String, HttpError> {
        let parameters = Parameters::of(uri, &["key", "prefix", "limit", "since", "until", HERE])?;
        let (part, kept, stage) = self.stage(stage)?;
        let shapes = stage.rows.ok_or_else(|| {
            let error = format!("stage `{}` only holds records that are on their way", stage.name);
            HttpError::wrong(error, "it says how many; the stages behind it have what becomes of them")
        })?;
        let wanted = parameters.wanted(stage.name, shapes, kept)?;
        let keys = wanted.keys.clone();
        let path = format!("{}?{}&{HERE}", uri.path(), uri.query().unwrap_or_default());
        let question = StateRequest { part, kept, wanted: Some((wanted, shapes)), path };
        if parameters.get(HERE).is_some() {
            return self.told(&question);
        }
        let count = self.partitions(kept)?;
        let all: Vec<i32> = (0..count).collect();
        let (found, limit) = match keys {
            Keys::One(key) => (self.find(&question, partition_of(&key, count), &all)?, usize::MAX),
            Keys::Like(..) => (self.everywhere(&question, &all)?, usize::MAX),
            // One more was asked for, to know whether there is one.
            Keys::First { limit, .. } => (self.everywhere(&question, &all)?, limit - 1),
        };
        let partitions = json!(found.partitions);
        let (items, has_more) = found.items(limit);
        let (service, stage) = (json!(self.service), json!(stage.name));
        Ok(format!(
            r#"{{"service":{service},"stage":{stage},"rows":[{items}],"more":{has_more},"partitions":{partitions}}}"#
        ))
    }

    /// What another instance is told.
    fn told(&self, question: &StateRequest<'_>) -> Result<String, HttpError> {
        let found = self.here(question, &self.queries.open_partitions(question.part))?;
        Ok(found.told(self.service, &self.readiness.report().reasons))
    }

    /// Whether whoever asks may know.
    pub(crate) fn check(&self, headers: &HeaderMap) -> Result<(), HttpError> {
        let help = "TOPOLOGY_HTTP_STATE=on tells it to everybody who reaches the port";
        if !self.sharing.is_open(self.bound) {
            let error = "what the service keeps is not told: its port is open to other machines, or `/state` is off";
            return Err(HttpError::new(StatusCode::FORBIDDEN, error, help));
        }
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
        if self.sharing == StateAccess::Local && !is_of_this_machine(host) {
            let error = format!("what the service keeps is told on this machine only, which is not called `{host}`");
            return Err(HttpError::new(StatusCode::FORBIDDEN, error, help));
        }
        Ok(())
    }

    /// What the parts keep, and where this instance is.
    pub(crate) fn begun(&self) -> Result<(&[StoreCatalog], &InstanceAddress), HttpError> {
        self.queries.begun().ok_or_else(|| {
            HttpError::not_now(format!("the service has not begun: {}", self.readiness.report().reasons.join("; ")))
        })
    }

    /// A stage that keeps something, and the part that it belongs to.
    fn stage(&self, name: &str) -> Result<(usize, &StoreCatalog, &QueryableStage), HttpError> {
        let parts = self.begun()?.0.iter().enumerate();
        let mut stages = parts.flat_map(|(part, kept)| kept.stages.iter().map(move |stage| (part, kept, stage)));
        let names: Vec<&str> = stages.clone().map(|(.., stage)| stage.name).collect();
        stages.find(|(.., stage)| stage.name == name).ok_or_else(|| {
            let help = match near::nearest(name, &names) {
                Some(near) => format!("is `{near}` meant?"),
                None if names.is_empty() => "it keeps nothing that can be asked for".to_owned(),
                None => format!("these keep something: {}", names.join(", ")),
            };
            HttpError::new(
                StatusCode::NOT_FOUND,
                format!("`{}` has no stage `{name}` that keeps something", self.service),
                help,
            )
        })
    }

    /// What there is for a key: in the partition where producers put it, or else wherever another one has.
    fn find(&self, question: &StateRequest<'_>, expected: i32, all: &[i32]) -> Result<QueryResults, HttpError> {
        let found = self.everywhere(question, &[expected])?;
        if found.lines.is_empty() { self.everywhere(question, all) } else { Ok(found) }
    }

    /// What the tasks of this instance have.
    fn here(&self, question: &StateRequest<'_>, partitions: &[i32]) -> Result<QueryResults, HttpError> {
        let (_, place) = self.begun()?;
        let mut found = QueryResults::default();
        let wanted = question.wanted.as_ref().map(|(wanted, _)| wanted);
        for PartitionAnswer { partition, found: answer } in self.queries.ask(question.part, partitions, wanted) {
            let (stages, rows) = answer.map_err(|panic| {
                let error = format!("what makes the value of the stage {panic}");
                HttpError::new(StatusCode::INTERNAL_SERVER_ERROR, error, "it is an expression of the manifest")
            })?;
            found.partitions.insert(partition);
            match &question.wanted {
                Some((_, shapes)) => found.lines.extend(shown(&rows, *shapes, question.kept, partition)),
                None => {
                    let stages = stages.iter().enumerate();
                    found.lines.extend(stages.map(|(number, stage)| sized(stage, number, partition, place)));
                }
            }
        }
        Ok(found)
    }
}

/// A page in a browser can lead a name of its own here, and would read what is told to that.
fn is_of_this_machine(host: &str) -> bool {
    let name = host.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')).map_or(host, |(name, _)| name);
    name == "localhost" || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_of_somebody_else_is_none_of_this_machine() {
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
        assert_eq!(hosts.map(is_of_this_machine), [true, true, true, true, true, false, false, false]);
    }
}
