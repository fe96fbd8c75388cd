//! Sends one request to a registry or another REST API, with authentication, timeouts, and a retry where that is safe.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use auth::{Credentials, HttpClient, Url};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::task::{JoinError, JoinSet};
use ureq::Agent;
use ureq::http::{Response, Uri};

use super::concurrency::{ConcurrencyLimit, MAX_CONCURRENCY, pace};
use super::wire::Refusal;
use crate::client::connection::{RegistryEndpoint, Timeouts};
use crate::model::error::{Error, Reason};

/// The maximum size of a response, which must fit a page of a thousand large schemas.
const MAX_RESPONSE_BYTES: u64 = 256 * 1024 * 1024;

/// The maximum number of attempts for a request that fails transiently.
const MAX_ATTEMPTS: u32 = 4;

/// The delay before the first retry. It doubles with each further retry.
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// The delay after HTTP 429 without a `Retry-After` header.
const DEFAULT_RETRY_AFTER: Duration = Duration::from_secs(1);

/// The size of each of the two buffers of a connection, which must fit the headers of a message.
const BUFFER_BYTES: usize = 64 * 1024;

#[derive(Clone)]
pub(crate) struct Transport {
    http: Arc<HttpClient>,
    pub(crate) url: Arc<str>,
    authorization: Option<Arc<str>>,
    pub(crate) timeout: Duration,
    /// The media type of request bodies.
    pub(crate) content_type: &'static str,
    pub(super) limit: Arc<ConcurrencyLimit>,
    /// Whether this clone sends more concurrent reads than every server is expected to accept.
    pub(super) is_burst: bool,
    /// Whether the server has a quota that other clients share.
    pub(super) is_paced: bool,
}

impl std::fmt::Debug for Transport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Transport").field("url", &self.url).finish_non_exhaustive()
    }
}

/// Whether a request may be retried when its outcome is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Retry {
    /// Sending the request twice has the same effect as sending it once.
    Idempotent,
    /// A repeated request would get a different response.
    Never,
}

#[derive(Deserialize)]
struct ErrorBody {
    #[serde(default)]
    error_code: u32,
    #[serde(default)]
    message: String,
}

impl Transport {
    pub(crate) fn new(
        endpoint: &RegistryEndpoint,
        timeouts: Timeouts,
        credentials: Credentials,
    ) -> Result<Self, Error> {
        let Timeouts { request, call } = timeouts;
        let config = move || {
            Agent::config_builder()
                .http_status_as_error(false)
                // A redirected request would lose its credentials, and a write would become a read.
                .max_redirects(0)
                .timeout_connect(Some(request))
                // A registry responds to a write only after Kafka acknowledges it, which takes seconds after startup.
                .timeout_recv_response(Some(call))
                .timeout_global(Some(call))
                .max_idle_connections(MAX_CONCURRENCY)
                .max_idle_connections_per_host(MAX_CONCURRENCY)
                .input_buffer_size(BUFFER_BYTES)
                .output_buffer_size(BUFFER_BYTES)
                .user_agent("topology-provision")
        };
        let http = Arc::new(HttpClient::new(&endpoint.url, credentials, config));
        http.agent()?;
        let authorization = match (&endpoint.token, &endpoint.credentials) {
            (Some(token), _) => Some(format!("Bearer {token}").into()),
            (None, Some((username, password))) => Some(basic(username, password).into()),
            (None, None) => None,
        };
        let content_type = "application/vnd.schemaregistry.v1+json";
        Ok(Self {
            http,
            url: endpoint.url.as_str().into(),
            authorization,
            timeout: call,
            content_type,
            limit: Arc::default(),
            is_burst: false,
            is_paced: is_confluent_cloud(&endpoint.url),
        })
    }

    /// Runs blocking requests on `limit` threads at most, and returns their results in order.
    pub(crate) async fn concurrently<R: Send + 'static>(
        limit: usize,
        requests: impl IntoIterator<Item = impl FnOnce() -> R + Send + 'static>,
    ) -> Vec<R> {
        let mut running = JoinSet::new();
        let mut responses = Vec::new();
        for (index, request) in requests.into_iter().enumerate() {
            if running.len() >= limit {
                responses.extend(running.join_next().await.map(joined));
            }
            running.spawn_blocking(move || (index, request()));
        }
        while let Some(done) = running.join_next().await {
            responses.push(joined(done));
        }
        responses.sort_by_key(|(index, _)| *index);
        responses.into_iter().map(|(_, response)| response).collect()
    }

    pub(super) fn send<T: DeserializeOwned>(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
        retry: Retry,
    ) -> Result<T, Refusal> {
        let text = self.text(method, path, body, retry)?;
        // Apicurio responds without a body where it supports no modes.
        serde_json::from_str(if text.is_empty() { "null" } else { &text }).map_err(|error| Refusal {
            status: 200,
            code: 0,
            message: String::new(),
            reason: if is_html(&text) {
                Reason::OtherProtocol("the Schema Registry API: it returned a web page")
            } else {
                Reason::Other(format!("the response is not a Schema Registry response ({error})"))
            },
        })
    }

    /// Returns the response body. Transient failures are retried with exponential backoff. Retries that the registry
    /// requests with a delay continue until the timeout.
    pub(crate) fn text(&self, method: &str, path: &str, body: Option<&Value>, retry: Retry) -> Result<String, Refusal> {
        let body = body.map(Value::to_string);
        if self.is_burst && !self.limit.is_overloaded() {
            match self.once(method, path, body.as_deref()) {
                (Err(refusal), delay) if self.limit.backs_off(&refusal) => {
                    thread::sleep(delay.unwrap_or(RETRY_BACKOFF).min(self.timeout));
                }
                (response, _) => return response,
            }
        }
        let _permit = self.is_burst.then(|| self.limit.acquire());
        let deadline = Instant::now() + self.timeout;
        let mut attempt = 1;
        loop {
            let (response, requested_delay) = self.once(method, path, body.as_deref());
            let Err(refusal) = &response else { return response };
            let is_last = attempt == MAX_ATTEMPTS && requested_delay.is_none();
            let delay = requested_delay.unwrap_or(RETRY_BACKOFF * 2_u32.pow(attempt - 1));
            if is_last || !is_retriable(refusal, retry) || delay > deadline.saturating_duration_since(Instant::now()) {
                return response;
            }
            thread::sleep(delay);
            attempt += u32::from(requested_delay.is_none());
        }
    }

    /// Sends a request once. Also returns the retry delay that the registry requests, if any.
    fn once(&self, method: &str, path: &str, body: Option<&str>) -> (Result<String, Refusal>, Option<Duration>) {
        let prepared =
            self.http.agent().and_then(|agent| Ok((agent, self.http.request(self.authorization.as_deref())?)));
        let (agent, request) = match prepared {
            Ok(prepared) => prepared,
            Err(error) => {
                let reason = Reason::Authentication(error.to_string());
                return (Err(Refusal { status: 0, code: 0, message: String::new(), reason }), None);
            }
        };
        let mut request = request
            .method(method)
            .uri(format!("{}{path}", self.url))
            .header("Accept", "application/vnd.schemaregistry.v1+json, application/json");
        if body.is_some() {
            request = request.header("Content-Type", self.content_type);
        }
        let request = match request.body(body.unwrap_or_default().to_owned()) {
            Ok(request) => request,
            Err(error) => return (Err(unsendable(&error.to_string())), None),
        };
        if self.is_paced {
            pace();
        }
        let sent_at = Instant::now();
        match agent.run(request) {
            Ok(response) => {
                self.limit.record_response(sent_at.elapsed());
                let delay = retry_after(&response);
                (read(response, &self.http), delay)
            }
            Err(error) => {
                let (mut refusal, route) = (transport_error(&error), self.http.route());
                let (plain, explained) = (refusal.reason.to_string(), route.explain(&refusal.reason));
                if explained != plain {
                    let (cause, is_direct) = (Box::new(refusal.reason), route.is_direct());
                    refusal.reason = Reason::Proxy { explained, cause, is_direct };
                }
                (Err(refusal), None)
            }
        }
    }
}

fn is_confluent_cloud(url: &str) -> bool {
    url.parse::<Uri>().is_ok_and(|url| url.host().is_some_and(|host| host.ends_with(".confluent.cloud")))
}

/// The result of a blocking task. Propagates the task's panic.
pub(crate) fn joined<R>(done: Result<R, JoinError>) -> R {
    done.unwrap_or_else(|stopped| std::panic::resume_unwind(stopped.into_panic()))
}

/// The retry delay that a rate-limiting or unavailable registry requests.
fn retry_after(response: &Response<ureq::Body>) -> Option<Duration> {
    let seconds = response.headers().get("retry-after").and_then(|value| value.to_str().ok()?.trim().parse().ok());
    let is_busy = matches!(response.status().as_u16(), 429 | 503);
    let default = (response.status().as_u16() == 429).then_some(DEFAULT_RETRY_AFTER);
    seconds.map(|seconds| Duration::from_secs(seconds).max(RETRY_BACKOFF)).filter(|_| is_busy).or(default)
}

fn is_retriable(refusal: &Refusal, retry: Retry) -> bool {
    let reason = if let Reason::Proxy { cause, .. } = &refusal.reason { &**cause } else { &refusal.reason };
    match (refusal.status, reason) {
        // The whole timeout has already been used.
        (0, Reason::Timeout) => false,
        // The outcome is unknown.
        (0, Reason::Closed) | (500 | 502 | 504, _) => retry == Retry::Idempotent,
        // Nothing was sent.
        (0, reason) => *reason == Reason::Refused,
        (429 | 503, _) => true,
        _ => false,
    }
}

fn read(mut response: Response<ureq::Body>, http: &HttpClient) -> Result<String, Refusal> {
    let status = response.status();
    if status.is_redirection() {
        let location =
            response.headers().get("location").and_then(|location| location.to_str().ok()).unwrap_or("nowhere");
        let reason = Reason::Elsewhere(http.redact(Url::from(location).address()));
        return Err(Refusal { status: status.as_u16(), code: 0, message: String::new(), reason });
    }
    let text = response
        .body_mut()
        .with_config()
        .limit(MAX_RESPONSE_BYTES)
        .read_to_string()
        .map_err(|error| transport_error(&error))?;
    if status.is_success() { Ok(text) } else { Err(refusal(status.as_u16(), &http.redact(&text))) }
}

fn refusal(status: u16, text: &str) -> Refusal {
    let failure = serde_json::from_str(text).unwrap_or(ErrorBody { error_code: 0, message: String::new() });
    let detail = if failure.message.is_empty() { excerpt(text) } else { failure.message.clone() };
    let detail = if detail.is_empty() { format!("HTTP {status}") } else { format!("{detail} (HTTP {status})") };
    let reason = match status {
        401 => Reason::Authentication(detail),
        403 => Reason::Authorization(detail),
        429 => Reason::Other(format!("{detail}; it limits the rate of requests, so try again when it is less busy")),
        503 => Reason::NotReady(detail),
        _ => Reason::Other(detail),
    };
    Refusal { status, code: failure.error_code, message: failure.message, reason }
}

/// Whether a response is an HTML page, as a proxy or a login portal sends it.
fn is_html(text: &str) -> bool {
    text.trim_start().starts_with('<')
}

/// An excerpt of a response that is not a registry's, for an error message.
fn excerpt(text: &str) -> String {
    const MAX_CHARACTERS: usize = 120;
    if is_html(text) {
        return "a web page".to_owned();
    }
    let line = text.trim().lines().next().unwrap_or_default();
    line.chars().filter(|letter| !letter.is_control()).take(MAX_CHARACTERS).collect()
}

fn unsendable(text: &str) -> Refusal {
    Refusal {
        status: 0,
        code: 0,
        message: String::new(),
        reason: Reason::Other(format!("its `url` cannot be used ({text})")),
    }
}

fn transport_error(error: &ureq::Error) -> Refusal {
    use std::io::ErrorKind;
    let reason = match error {
        ureq::Error::Timeout(_) => Reason::Timeout,
        ureq::Error::HostNotFound => Reason::UnknownHost,
        ureq::Error::ConnectionFailed => Reason::Refused,
        ureq::Error::Io(error) => match error.kind() {
            ErrorKind::ConnectionRefused => Reason::Refused,
            ErrorKind::TimedOut | ErrorKind::WouldBlock => Reason::Timeout,
            ErrorKind::ConnectionReset | ErrorKind::ConnectionAborted | ErrorKind::UnexpectedEof => Reason::Closed,
            // A failed TLS handshake, with the message of the TLS library.
            ErrorKind::InvalidData => Reason::Tls(error.to_string()),
            // The standard library has no `ErrorKind` for DNS failures.
            _ if error.to_string().contains("failed to lookup address") => Reason::UnknownHost,
            _ => Reason::Other(error.to_string()),
        },
        ureq::Error::Tls(_) | ureq::Error::Rustls(_) | ureq::Error::Pem(_) => Reason::Tls(error.to_string()),
        ureq::Error::Protocol(_) => Reason::OtherProtocol("plain HTTP; it may require TLS (`https://`)"),
        other => Reason::Other(other.to_string()),
    };
    Refusal { status: 0, code: 0, message: String::new(), reason }
}

fn basic(username: &str, password: &str) -> String {
    format!("Basic {}", BASE64.encode(format!("{username}:{password}")))
}

#[cfg(test)]
mod tests {
    use super::{Reason, is_confluent_cloud, transport_error};

    #[test]
    fn confluent_cloud_is_recognized_by_its_host() {
        assert!(is_confluent_cloud("https://psrc-1.us-east-2.aws.confluent.cloud:443/contexts/.sales"));
        assert!(!is_confluent_cloud("https://example.com/psrc-1.confluent.cloud"));
    }

    #[test]
    fn a_failed_lookup_is_an_unknown_host() {
        let error = std::io::Error::other("failed to lookup address information: Name or service not known");
        assert_eq!(transport_error(&ureq::Error::Io(error)).reason, Reason::UnknownHost);
    }
}
