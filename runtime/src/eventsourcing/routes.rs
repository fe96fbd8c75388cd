//! `POST /commands`: sends a command to an aggregate, and returns the outcome.
//!
//! Any instance accepts a command. The owner of the aggregate writes it to the command topic, and responds after the
//! outcome is committed. Other instances forward it as the bytes of its record, with its key in the parameter `here`.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::body::Bytes;
use axum::extract::State;
use axum::extract::rejection::BytesRejection;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::{Router, routing};
use serde_json::Value;

use super::forward::{self, FENCING_TOKEN, RECORD_CONTENT_TYPE, post};
use super::gateway::{CONTENDED, CallError, Command, CommandGateway};
use crate::engine::reply::{AttemptOutcome, CommandRefusal as Refused, CommandReply};
use crate::record::error::{Chain, SendError};
use crate::streams::query::address::InstanceAddress;
use crate::streams::query::routes::parameters::Parameters;
use crate::streams::query::routes::{HERE, HttpError, QueryServer, RETRY_HELP};

/// How long a command is retried while no instance accepts it.
const RETRY_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// Requiring JSON blocks cross-site requests: browsers do not send it across origins without a CORS preflight.
const JSON: &str = "application/json";

/// An answer is the status and the body of a response.
type HttpOutcome = AttemptOutcome<(StatusCode, String)>;

/// Serves `/commands`. It finds the owner of a partition as interactive queries do.
pub(crate) struct CommandServer {
    pub(crate) server: Arc<QueryServer>,
    /// Set during startup if the service is an aggregate.
    pub(crate) gateway: Arc<OnceLock<CommandGateway>>,
}

pub(crate) fn router(commands: CommandServer) -> Router {
    Router::new().route("/commands", routing::post(post_command)).with_state(Arc::new(commands))
}

async fn post_command(
    State(this): State<Arc<CommandServer>>,
    headers: HeaderMap,
    uri: Uri,
    body: Result<Bytes, BytesRejection>,
) -> Response {
    let response = match body {
        Ok(body) => this.command(&headers, &uri, &body).await,
        Err(rejection) => Err(body_error(&rejection)),
    };
    let (status, document) = match response {
        Ok(AttemptOutcome::Answered(response)) => response,
        Ok(AttemptOutcome::Fenced(token)) => {
            return (StatusCode::PRECONDITION_FAILED, [(FENCING_TOKEN, token.to_string())]).into_response();
        }
        Err(refusal) => (refusal.status, refusal.document()),
    };
    (status, [(header::CONTENT_TYPE, JSON)], document + "\n").into_response()
}

impl CommandServer {
    async fn command(self: &Arc<Self>, headers: &HeaderMap, uri: &Uri, body: &Bytes) -> Result<HttpOutcome, HttpError> {
        self.server.check(headers)?;
        let parameters = Parameters::of(uri, &["key", "id", "version", HERE])?;
        let gateway = self.gateway()?;
        let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
        let request = request(gateway, &parameters, kind, body)?;
        #[cfg(feature = "opentelemetry")]
        let request = Command {
            trace: crate::service::telemetry::propagation::extract(|name| Some(headers.get(name)?.as_bytes())),
            ..request
        };
        let (is_forwarded, started_at) = (parameters.get(HERE).is_some(), Instant::now());
        let senders_token = forward::fencing_token(headers).filter(|_| is_forwarded);
        let mut request = Command { fencing_token: senders_token.unwrap_or_default(), ..request };
        let mut in_doubt: Option<HttpError> = None;
        loop {
            match self.dispatch(gateway, &request, is_forwarded).await {
                // Only the first sender repeats a fenced attempt, because only it knows that the caller is still waiting:
                // the server drops this future when the caller disconnects.
                Ok(AttemptOutcome::Fenced(token)) if senders_token.is_none() => {
                    if started_at.elapsed() >= RETRY_TIMEOUT {
                        return Err(unknown_outcome(CONTENDED.to_owned()));
                    }
                    request.fencing_token = token;
                }
                // Partitions move during a rebalance. The command has an id, so retrying is idempotent.
                Err(refusal)
                    if refusal.status.is_server_error() && !is_forwarded && started_at.elapsed() < RETRY_TIMEOUT =>
                {
                    in_doubt = Some(refusal).filter(|error| error.status == StatusCode::GATEWAY_TIMEOUT).or(in_doubt);
                    tokio::time::sleep(RETRY_BACKOFF).await;
                }
                // An earlier attempt may have been processed.
                Err(refusal) => return Err(in_doubt.unwrap_or(refusal)),
                outcome => return outcome,
            }
        }
    }

    /// Passes a command to the task that owns the aggregate, in this instance or another.
    async fn dispatch(
        self: &Arc<Self>,
        gateway: &CommandGateway,
        request: &Command,
        is_forwarded: bool,
    ) -> Result<HttpOutcome, HttpError> {
        let count = self.count(gateway).await?;
        let (partition, is_here) = gateway.partition(&self.server.queries, &request.key, count);
        if is_here {
            return match gateway.call(&self.server.queries, partition, request).await {
                Ok(AttemptOutcome::Answered(reply)) => Ok(AttemptOutcome::Answered(response(&reply))),
                Ok(AttemptOutcome::Fenced(token)) => Ok(AttemptOutcome::Fenced(token)),
                Err(error) => Err(call_error(&error)),
            };
        }
        if is_forwarded {
            return Err(HttpError::unavailable("the aggregate has moved to another instance"));
        }
        let (this, request) = (Arc::clone(self), request.clone());
        let forwarded = tokio::task::spawn_blocking(move || this.forward_to_owner(partition, &request)).await;
        forwarded.unwrap_or_else(|error| Err(HttpError::unavailable(error.to_string())))
    }

    /// Returns the gateway. Fails if the service has not started or is not an aggregate.
    fn gateway(&self) -> Result<&CommandGateway, HttpError> {
        self.server.started()?;
        self.gateway.get().ok_or_else(|| {
            let error = format!("`{}` is not an aggregate", self.server.service);
            HttpError::new(StatusCode::NOT_FOUND, error, "only services declared under `aggregates` accept commands")
        })
    }

    /// Fetches the partition count of the command topic.
    async fn count(self: &Arc<Self>, gateway: &CommandGateway) -> Result<i32, HttpError> {
        let (this, topic) = (Arc::clone(self), gateway.commands.schemas.topic);
        let count = tokio::task::spawn_blocking(move || this.server.partitions_of(topic)).await;
        count.unwrap_or_else(|error| Err(HttpError::unavailable(error.to_string())))
    }

    fn forward_to_owner(&self, partition: i32, request: &Command) -> Result<HttpOutcome, HttpError> {
        let (catalogs, own) = self.server.started()?;
        let rebalancing =
            || HttpError::unavailable(format!("partition {partition} has no owner while the group rebalances"));
        let owners = self.server.owners(catalogs.first().ok_or_else(rebalancing)?, &[partition].into())?;
        let owner: InstanceAddress =
            owners.into_keys().next().and_then(|metadata| metadata.parse().ok()).ok_or_else(rebalancing)?;
        if owner == *own {
            return Err(rebalancing());
        }
        let address = owner.from(&own.host).map_err(HttpError::unavailable)?;
        let (status, text) = match post(address, request, &self.server.tokens).map_err(unknown_outcome)? {
            AttemptOutcome::Answered(response) => response,
            AttemptOutcome::Fenced(token) => return Ok(AttemptOutcome::Fenced(token)),
        };
        match StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_GATEWAY) {
            StatusCode::SERVICE_UNAVAILABLE => Err(rebalancing()),
            status => Ok(AttemptOutcome::Answered((status, text))),
        }
    }
}

fn request(gateway: &CommandGateway, parameters: &Parameters, kind: &str, body: &[u8]) -> Result<Command, HttpError> {
    let here = parameters.get(HERE).and_then(forward::key);
    let key = match (parameters.get("key"), &here) {
        (Some(key), _) => {
            gateway.commands.key(key).map_err(|why| HttpError::bad_request(format!("cannot parse key `{key}`"), why))?
        }
        (None, Some(key)) => key.clone(),
        (None, None) => {
            let error = "the request has no aggregate key";
            return Err(HttpError::bad_request(error, "add `?key=...` to the URL"));
        }
    };
    let version = parameters.get("version").map(|version| {
        let bad_request = || {
            HttpError::bad_request(format!("cannot parse version `{version}`"), "pass the expected number of events")
        };
        version.parse().map_err(|_| bad_request())
    });
    let value = match kind.split(';').next().unwrap_or_default().trim() {
        RECORD_CONTENT_TYPE if here.is_some() => body.to_vec(),
        JSON => {
            let json: Value = serde_json::from_slice(body).map_err(|error| {
                HttpError::bad_request(format!("the command is not valid JSON: {error}"), "send one JSON value")
            })?;
            let help = "send a command that matches the schema of the command topic";
            gateway.value(&json).map_err(|why| HttpError::bad_request(why, help))?
        }
        _ => {
            let help = "send JSON, with the header `Content-Type: application/json`";
            let error = format!("unsupported content type `{kind}`");
            return Err(HttpError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, error, help));
        }
    };
    if parameters.get("id") == Some("") {
        return Err(HttpError::bad_request(
            "the id of the command is empty",
            "give each command a unique id, or omit `id`",
        ));
    }
    let request = Command::new(key, value);
    let id = parameters.get("id").map_or(request.id, str::to_owned);
    Ok(Command { id, version: version.transpose()?, ..request })
}

fn body_error(rejection: &BytesRejection) -> HttpError {
    let help = "a command must fit into a Kafka record: about 1 MB, unless the topic sets another limit";
    HttpError::new(rejection.status(), format!("cannot read the request body: {}", rejection.body_text()), help)
}

fn response(reply: &CommandReply) -> (StatusCode, String) {
    let status = match reply.refusal {
        None => StatusCode::OK,
        Some(Refused::Outdated) => StatusCode::CONFLICT,
        Some(Refused::Rejected(_)) => StatusCode::UNPROCESSABLE_ENTITY,
        Some(Refused::Failed(_)) => StatusCode::INTERNAL_SERVER_ERROR,
    };
    (status, reply.document().to_string())
}

fn call_error(error: &CallError) -> HttpError {
    match error {
        CallError::Unwritten(SendError::Refused { .. }) => {
            HttpError::bad_request(Chain(error).to_string(), "the command topic rejects this record")
        }
        CallError::Unwritten(_) | CallError::Unknown => unknown_outcome(Chain(error).to_string()),
    }
}

/// The error for a command that may or may not have been processed.
fn unknown_outcome(error: String) -> HttpError {
    let help = format!("{RETRY_HELP}; retrying is idempotent if the command has an `id`");
    HttpError::new(StatusCode::GATEWAY_TIMEOUT, error, help)
}
