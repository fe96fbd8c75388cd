//! A client for the REST API of Kafka Connect, on the transport of the registry's client.
//!
//! Requests block the thread. One that a rebalance interrupts is repeated until the timeout, if repeating it is safe.
//! Everything that a worker says is redacted, because its messages and traces quote the configuration. This module makes
//! no decisions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use schema::internal::CollectMap as _;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use super::settings::Lookup;
use super::status::{ConnectorOffset, ConnectorStatus};
use super::written::WrittenConfigs;
use crate::client::connection::{Connection, Timeouts};
use crate::client::poll::Polling;
use crate::client::registry::encode;
use crate::client::registry::transport::{Retry, Transport, joined};
use crate::client::registry::wire::Refusal;
use crate::model::error::{Error, Reason, Server};

/// The maximum number of concurrent requests.
pub(super) const MAX_REQUESTS: usize = 8;

/// The configuration of a connector as a worker has it, which may contain secrets.
pub(super) type RawConfig = BTreeMap<String, String>;

/// A client for a Connect cluster. Cheap to clone; clones share their connections.
#[derive(Clone)]
pub struct ConnectClient {
    pub(super) transport: Transport,
    /// Waits as long as a worker lets a class validate: 90 s with the default timeouts.
    pub(super) validating: Transport,
    /// Whether the manifest declares the URL.
    is_declared: bool,
    has_password: bool,
    pub(super) lookup: Lookup,
    /// The value and the placeholder of each variable of the declared connectors, longest value first.
    pub(super) variables: Arc<[(String, String)]>,
    pub(super) written: WrittenConfigs,
}

/// An entry of an expanded list of connectors.
#[derive(Deserialize)]
struct Expanded {
    info: Option<Info>,
    status: Option<ConnectorStatus>,
}

/// The definition of a connector.
#[derive(Deserialize)]
pub(super) struct Info {
    #[serde(deserialize_with = "without_nulls")]
    pub(super) config: RawConfig,
    #[serde(default, rename = "type")]
    pub(super) kind: String,
    /// The ids of its tasks.
    #[serde(default)]
    pub(super) tasks: Vec<IgnoredAny>,
}

impl ConnectClient {
    /// A client for the Connect cluster of a connection; `None` if it has none. Sends no request.
    ///
    /// # Errors
    ///
    /// If a variable of the URL or the login is not set, or the certificates cannot be read.
    pub fn of(connection: &Connection) -> Result<Option<Self>, Error> {
        let Some(settings) = connection.connect_settings() else { return Ok(None) };
        let (endpoint, credentials) = settings.resolve()?;
        let credentials = credentials.or_ca_file(connection.ca_file());
        let with_timeout = |call| {
            let mut transport =
                Transport::new(&endpoint, Timeouts { call, ..connection.timeouts }, credentials.clone())?;
            transport.content_type = "application/json";
            Ok::<_, Error>(transport)
        };
        let transport = with_timeout(connection.timeouts.call)?;
        let validating = with_timeout(connection.timeouts.call * 9 / 2)?;
        let value = |name: &String| Some(((settings.lookup)(name)?, format!("${{{name}}}")));
        let mut variables: Vec<(String, String)> = settings.variables.iter().filter_map(value).collect();
        variables.sort_by_key(|(value, _)| std::cmp::Reverse(value.len()));
        let (is_declared, lookup) = (settings.is_declared(), connection.connector_variables(settings));
        let has_password = endpoint.credentials.is_some();
        let written = connection.extension::<WrittenConfigs>().cloned().unwrap_or_default();
        Ok(Some(Self {
            transport,
            validating,
            is_declared,
            has_password,
            lookup,
            variables: variables.into(),
            written,
        }))
    }

    /// The base URL, without a login.
    pub fn url(&self) -> &str {
        &self.transport.url
    }

    /// Whether it uses basic authentication.
    pub fn has_password(&self) -> bool {
        self.has_password
    }

    /// The id of the Kafka cluster that the workers use, if they report it.
    pub(super) fn kafka_cluster_id(&self) -> Result<Option<String>, Error> {
        #[derive(Deserialize)]
        struct Root {
            kafka_cluster_id: Option<String>,
        }
        let root: Root = self.request("GET", "/", None).map_err(|refusal| self.error("respond", refusal))?;
        Ok(root.kafka_cluster_id)
    }

    /// The status and the definition of every connector, in one request. A connector that was just created has no status yet.
    pub(super) fn statuses(&self) -> Result<BTreeMap<String, (ConnectorStatus, Info)>, Error> {
        let listed = self.request("GET", "/connectors?expand=status&expand=info", None);
        let listed: BTreeMap<String, Expanded> =
            listed.map_err(|refusal| self.error("list its connectors", refusal))?;
        let redacted = |(name, Expanded { info, status }): (String, Expanded)| {
            let info = info?;
            Some((name, (self.redacted_status(status?, &info.config), info)))
        };
        Ok(listed.into_iter().filter_map(redacted).collect_map())
    }

    /// The status of a connector; `None` if it does not exist, or has no status yet.
    pub fn status(&self, name: &str) -> Result<Option<ConnectorStatus>, Error> {
        let Some(status) = self.get::<ConnectorStatus>(name, "/status", "return the status of")? else {
            return Ok(None);
        };
        if status.instances().all(|instance| instance.trace.is_none()) {
            return Ok(Some(status));
        }
        Ok(self.info(name)?.map(|info| self.redacted_status(status, &info.config)))
    }

    /// Pauses a connector and its tasks. They pause after the call has returned.
    pub fn pause(&self, name: &str) -> Result<(), Error> {
        self.command(("PUT", name, "/pause"), "pause")
    }

    /// Resumes a paused or stopped connector. It runs after the call has returned.
    pub fn resume(&self, name: &str) -> Result<(), Error> {
        self.command(("PUT", name, "/resume"), "resume")
    }

    /// Stops a connector and removes its tasks. Needs Kafka 3.5.
    pub fn stop(&self, name: &str) -> Result<(), Error> {
        self.command(("PUT", name, "/stop"), "stop")
    }

    /// Restarts the connector and the tasks that have failed. They restart after the call has returned.
    pub fn restart_failed(&self, name: &str) -> Result<(), Error> {
        self.command(("POST", name, "/restart?includeTasks=true&onlyFailed=true"), "restart")
    }

    /// Restarts the connector and all its tasks. They restart after the call has returned.
    pub fn restart_all(&self, name: &str) -> Result<(), Error> {
        self.command(("POST", name, "/restart?includeTasks=true"), "restart")
    }

    /// The offsets of a connector. Needs Kafka 3.5.
    pub fn offsets(&self, name: &str) -> Result<Vec<ConnectorOffset>, Error> {
        #[derive(Deserialize)]
        struct Offsets {
            offsets: Vec<ConnectorOffset>,
        }
        let response = self.request::<Offsets>("GET", &path(name, "/offsets"), None);
        response
            .map(|response| response.offsets)
            .map_err(|refusal| self.error_about(name, "return the offsets of", refusal))
    }

    /// Deletes all offsets of a stopped connector. Needs Kafka 3.6.
    pub fn reset_offsets(&self, name: &str) -> Result<(), Error> {
        self.command(("DELETE", name, "/offsets"), "reset the offsets of")
    }

    /// Sets the offsets of a stopped connector in these partitions; `null` deletes one. Needs Kafka 3.6.
    pub fn set_offsets(&self, name: &str, offsets: &[ConnectorOffset]) -> Result<(), Error> {
        let response = self.text("PATCH", &path(name, "/offsets"), Some(&json!({ "offsets": offsets })));
        response.map(drop).map_err(|refusal| self.error_about(name, "set the offsets of", refusal))
    }

    /// The definition of every connector. Statuses are not requested with it, because a worker then omits the connectors
    /// that have none.
    pub(super) fn infos(&self) -> Result<BTreeMap<String, Info>, Error> {
        let listed = self.request("GET", "/connectors?expand=info", None);
        let listed: BTreeMap<String, Expanded> =
            listed.map_err(|refusal| self.error("list its connectors", refusal))?;
        Ok(listed.into_iter().filter_map(|(name, entry)| Some((name, entry.info?))).collect_map())
    }

    /// The definition of a connector. A worker responds only after it has handled all earlier changes.
    pub(super) fn info(&self, name: &str) -> Result<Option<Info>, Error> {
        self.get(name, "", "return")
    }

    /// Reads a part of a connector; `None` if the connector does not exist.
    pub(super) fn get<T: DeserializeOwned>(&self, name: &str, part: &str, action: &str) -> Result<Option<T>, Error> {
        match self.request("GET", &path(name, part), None) {
            Ok(response) => Ok(Some(response)),
            Err(refusal) if refusal.is_absent() => Ok(None),
            Err(refusal) => Err(self.error_about(name, action, refusal)),
        }
    }

    fn command(&self, (method, name, part): (&str, &str, &str), action: &str) -> Result<(), Error> {
        self.text(method, &path(name, part), None).map(drop).map_err(|refusal| self.error_about(name, action, refusal))
    }

    /// Sends a request that may be repeated, and parses its response.
    pub(super) fn request<T: DeserializeOwned>(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<T, Refusal> {
        // The parser's message is dropped, because it can quote a secret.
        serde_json::from_str(&self.text(method, path, body)?).map_err(|_| Refusal {
            status: 200,
            code: 0,
            message: String::new(),
            reason: Reason::OtherProtocol("the REST API of Kafka Connect"),
        })
    }

    fn text(&self, method: &str, path: &str, body: Option<&Value>) -> Result<String, Refusal> {
        let mut polling = self.retries();
        loop {
            match self.transport_for(body).text(method, path, body, Retry::Idempotent) {
                Err(refusal) if is_rebalancing(&refusal) && polling.wait_blocking() => {}
                response => return response,
            }
        }
    }

    /// The class validates the body of every request, and may connect to its database for that.
    pub(super) fn transport_for(&self, body: Option<&Value>) -> &Transport {
        if body.is_some() { &self.validating } else { &self.transport }
    }

    /// Runs requests on a thread that may block.
    pub(super) async fn blocking<R: Send + 'static>(&self, requests: impl FnOnce(&Self) -> R + Send + 'static) -> R {
        let client = self.clone();
        joined(tokio::task::spawn_blocking(move || requests(&client)).await)
    }

    /// The URL that plans and ownership records store.
    pub(super) fn recorded_url(&self) -> Option<String> {
        self.is_declared.then(|| self.url().to_owned())
    }

    /// Paces the attempts of a request until its timeout.
    pub(super) fn retries(&self) -> Polling {
        Polling::backoff(Duration::from_millis(100), Duration::from_secs(1)).timeout(self.transport.timeout)
    }

    /// Converts a refusal to an error. `action` completes the phrase "did not ...".
    pub(super) fn error(&self, action: &str, refusal: Refusal) -> Error {
        let is_transient = is_rebalancing(&refusal);
        let reason = match self.redacted(refusal, &RawConfig::new()).reason {
            Reason::Other(text) if is_transient => Reason::NotReady(text),
            other => other,
        };
        Error::Server {
            server: "Kafka Connect",
            url: self.url().to_owned(),
            action: action.to_owned(),
            help: help(&reason),
            reason,
        }
    }

    /// Like [`Self::error`], for an action whose object is a connector.
    pub(super) fn error_about(&self, name: &str, action: &str, refusal: Refusal) -> Error {
        self.error(&format!("{action} connector `{name}`"), refusal)
    }
}

impl std::fmt::Debug for ConnectClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ConnectClient").field("url", &self.url()).finish_non_exhaustive()
    }
}

/// What to do about a failure. Most advice is that for a registry, which has the same keys.
fn help(reason: &Reason) -> &'static str {
    match reason {
        Reason::Refused | Reason::Timeout => {
            "check that the workers run, and `url` under `connect`; with `--skip-connectors`, `apply` and `destroy` do \
             everything else"
        }
        Reason::Authentication(_) => {
            "check `username` and `password`, or `token`, under `connect` of the environment; with `--connect-url` they are \
             `TOPOLOGY_CONNECT_USERNAME` and `TOPOLOGY_CONNECT_PASSWORD`"
        }
        Reason::OtherProtocol(_) => "check host, port and scheme of `url` under `connect`",
        Reason::NotReady(_) => "wait until the workers have started and rebalanced, and try again",
        Reason::Proxy { cause, is_direct: true, .. } => help(cause),
        _ => reason.help(Server::Registry),
    }
}

/// Whether a worker has refused a request because it is rebalancing, or cannot reach the leader.
pub(super) fn is_rebalancing(refusal: &Refusal) -> bool {
    let message = refusal.message.to_ascii_lowercase();
    let is_transient = ["rebalance", "request timed out", "forward"].iter().any(|words| message.contains(words));
    refusal.status == 409 || (refusal.status == 500 && is_transient)
}

pub(super) fn path(name: &str, part: &str) -> String {
    format!("/connectors/{}{part}", encode(name))
}

/// Reads a configuration. Old workers accept `null` values, which mean that a key is not set.
fn without_nulls<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<RawConfig, D::Error> {
    let config = BTreeMap::<String, Option<String>>::deserialize(deserializer)?;
    Ok(config.into_iter().filter_map(|(key, value)| Some((key, value?))).collect_map())
}
