//! The schema registry client: looks up the id of a local schema, and the writer schema for an id.
//!
//! No function retries; that is left to the caller. Requests run on tokio's blocking threads, so a slow registry delays
//! only the caller.

mod key_version;
mod writer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use auth::HttpClient;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use topology_codec::{Contract, SchemaFormat};
use ureq::Agent;
use ureq::config::ConfigBuilder;
use ureq::typestate::AgentScope;

use crate::record::secret::Secret;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The versioned name of the Avro record in a partitioning subject. The default of its field is the pinned id.
const PIN_FORMAT: &str = "TopologyPartitioning1";

/// A client of the registry; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Registry {
    server: Option<Server>,
}

#[derive(Clone)]
struct Server {
    url: String,
    authorization: Option<String>,
    http: Arc<HttpClient>,
}

/// A writer schema as stored in the registry.
#[derive(Debug)]
pub(crate) struct WriterSchema {
    /// The referenced schemas, dependencies first.
    pub(crate) references: Vec<String>,
    pub(crate) text: String,
    /// `AVRO`, `PROTOBUF` or `JSON`.
    pub(crate) kind: String,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum RegistryError {
    #[error("TOPOLOGY_SCHEMA_REGISTRY_URL is not set, but a topic of this service uses a schema")]
    NotConfigured,
    #[error("{}", route.explain(format_args!("no response from {url}")))]
    Unreachable {
        url: String,
        route: auth::Route,
        #[source]
        cause: Box<ureq::Error>,
    },
    #[error(transparent)]
    Credentials(#[from] auth::Error),
    #[error("{what} was not found")]
    NotFound { what: String },
    #[error("{url} responded with status {status}: {message}")]
    Refused { url: String, status: u16, message: String },
    /// Redirects are not followed, because the request would lose its body and credentials.
    #[error(
        "{url} has moved: status {status} redirects to {location}; set TOPOLOGY_SCHEMA_REGISTRY_URL to the new address"
    )]
    Moved { url: String, status: u16, location: String },
    #[error("{url} did not return {expected}")]
    Unexpected { url: String, expected: &'static str },
    #[error(
        "subject `{subject}` does not hold a `{PIN_FORMAT}` record, so the partitions of keys are unknown; \
         restore the version that `topology apply` registered"
    )]
    UnknownPin { subject: &'static str },
    #[error("`key_version` names version {version} of subject `{subject}`, which {problem}")]
    KeyVersion { subject: String, version: u32, problem: &'static str },
    #[error("the request was not sent: {reason}")]
    NotAsked { reason: String },
}

impl RegistryError {
    /// Whether retrying cannot succeed without a change by the operator.
    pub(crate) fn is_permanent(&self) -> bool {
        match self {
            Self::NotConfigured
            | Self::NotFound { .. }
            | Self::Moved { .. }
            | Self::UnknownPin { .. }
            | Self::KeyVersion { .. } => true,
            Self::Refused { status, .. } => (400..500).contains(status) && !matches!(status, 408 | 425 | 429),
            Self::Credentials(_) | Self::Unreachable { .. } | Self::Unexpected { .. } | Self::NotAsked { .. } => false,
        }
    }
}

impl Registry {
    pub(crate) fn new(settings: Option<&RegistrySettings>) -> Self {
        let server = settings.map(|settings| Server {
            url: settings.url.clone(),
            http: Arc::new(HttpClient::new(&settings.url, settings.authentication.clone(), agent_config)),
            authorization: settings.credentials.as_ref().map(|(username, password)| {
                format!("Basic {}", BASE64_STANDARD.encode(format!("{username}:{}", password.reveal())))
            }),
        });
        Self { server }
    }

    /// Checks that the certificate files can be used.
    pub(crate) fn check_certificates(&self) -> Result<(), auth::Error> {
        self.server.iter().try_for_each(|server| server.http.agent().map(drop))
    }

    /// The id under which a schema is registered as a version of `subject`.
    pub(crate) async fn look_up(&self, subject: &str, contract: &'static Contract) -> Result<u32, RegistryError> {
        let subject = subject.to_owned();
        self.on_blocking_thread(move |this| match this.by_text(&subject, contract) {
            // Compilers and registries print one Protobuf file in different notations.
            Err(missing @ RegistryError::NotFound { .. }) if contract.format == SchemaFormat::Protobuf => {
                match this.newest_identical(&subject, contract) {
                    Err(error) if error.is_permanent() => Err(missing),
                    found => found?.ok_or(missing),
                }
            }
            found => found,
        })
        .await
    }

    fn by_text(&self, subject: &str, contract: &Contract) -> Result<u32, RegistryError> {
        let (mut versions, prefix) = (BTreeMap::new(), super::prefix::of_references(subject));
        for reference in contract.references {
            let lookup_body = lookup_body(contract.format, reference.text, reference.refers_to, &versions, prefix);
            let path = format!("/subjects/{}", encoded(&super::reference::subject(reference.name, prefix)));
            let body = self.request(&path, Some(lookup_body))?;
            let version = body["version"].as_i64().ok_or_else(|| self.unexpected("a version"))?;
            versions.insert(reference.name, version);
        }
        let lookup_body = lookup_body(contract.format, contract.text, contract.refers_to, &versions, prefix);
        let body = self.request(&format!("/subjects/{}", encoded(subject)), Some(lookup_body))?;
        id_of(&body).ok_or_else(|| self.unexpected("an id"))
    }

    /// The schema id that a partitioning subject pins; `None` if the subject does not exist.
    pub(crate) async fn pinned_id(&self, subject: &'static str) -> Result<Option<u32>, RegistryError> {
        self.on_blocking_thread(move |this| {
            let body = match this.request(&format!("/subjects/{}/versions/latest", encoded(subject)), None) {
                Err(RegistryError::NotFound { .. }) => return Ok(None),
                response => response?,
            };
            let pin: Value = serde_json::from_str(&this.text(&body)?).unwrap_or_default();
            let id = pin["fields"][0]["default"].as_u64().filter(|_| pin["name"] == PIN_FORMAT);
            let id = id.and_then(|id| u32::try_from(id).ok());
            id.map(Some).ok_or_else(|| RegistryError::UnknownPin { subject })
        })
        .await
    }

    fn text(&self, body: &Value) -> Result<String, RegistryError> {
        body["schema"].as_str().map(str::to_owned).ok_or_else(|| self.unexpected("a schema"))
    }

    /// Sends a request and parses its JSON response. Uses POST if there is a body.
    fn request(&self, path: &str, body: Option<Value>) -> Result<Value, RegistryError> {
        let server = self.server.as_ref().ok_or(RegistryError::NotConfigured)?;
        let url = format!("{}{path}", server.url);
        let request = server.http.request(server.authorization.as_deref())?.uri(&url).header("Accept", ACCEPT);
        let agent = server.http.agent()?;
        let sent = match body {
            Some(body) => {
                let request = request.method("POST").header("Content-Type", CONTENT_TYPE).body(body.to_string());
                request.map_err(ureq::Error::from).and_then(|request| agent.run(request))
            }
            None => request.body(()).map_err(ureq::Error::from).and_then(|request| agent.run(request)),
        };
        let unreachable = |cause| RegistryError::Unreachable {
            url: server.url.clone(),
            route: server.http.route(),
            cause: Box::new(cause),
        };
        let mut response = sent.map_err(unreachable)?;
        let status = response.status().as_u16();
        if (300..400).contains(&status) {
            let location = response
                .headers()
                .get("location")
                .and_then(|location| location.to_str().ok())
                .unwrap_or("an unspecified location");
            // Strip the request path, to report the base URL that the user must configure.
            let (location, path) = (auth::Url::from(location), path.split('?').next().unwrap_or(path));
            let location = server.http.redact(location.address().strip_suffix(path).unwrap_or(location.address()));
            return Err(RegistryError::Moved { url: server.url.clone(), status, location });
        }
        let text = response.body_mut().read_to_string().map_err(unreachable)?;
        let text = if status >= 400 { server.http.redact(&text) } else { text };
        let body = serde_json::from_str(&text).unwrap_or(Value::Null);
        self.check_status(status, path, body)
    }

    fn check_status(&self, status: u16, path: &str, body: Value) -> Result<Value, RegistryError> {
        match status {
            200..300 if body.is_null() => Err(self.unexpected("JSON")),
            200..300 => Ok(body),
            // A registry reports a missing resource with a code such as 40403; a plain 404 means a wrong URL.
            404 if body["error_code"].as_i64().is_some_and(|code| code != 404) => {
                Err(RegistryError::NotFound { what: path.to_owned() })
            }
            _ => Err(RegistryError::Refused {
                url: self.url(),
                status,
                message: body["message"].as_str().unwrap_or("no message").to_owned(),
            }),
        }
    }

    fn unexpected(&self, expected: &'static str) -> RegistryError {
        RegistryError::Unexpected { url: self.url(), expected }
    }

    fn url(&self) -> String {
        self.server.as_ref().map(|server| server.url.clone()).unwrap_or_default()
    }

    async fn on_blocking_thread<T: Send + 'static>(
        &self,
        request: impl FnOnce(&Self) -> Result<T, RegistryError> + Send + 'static,
    ) -> Result<T, RegistryError> {
        let this = self.clone();
        tokio::task::spawn_blocking(move || request(&this))
            .await
            .unwrap_or_else(|error| Err(RegistryError::NotAsked { reason: error.to_string() }))
    }
}

fn agent_config() -> ConfigBuilder<AgentScope> {
    Agent::config_builder().timeout_global(Some(REQUEST_TIMEOUT)).http_status_as_error(false).max_redirects(0)
}

const ACCEPT: &str = "application/vnd.schemaregistry.v1+json, application/json";
const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";

impl std::fmt::Debug for Server {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Server").field("url", &self.url).finish_non_exhaustive()
    }
}

/// The request body of a schema lookup. The registry finds a schema only if its references and their versions match.
fn lookup_body(
    format: SchemaFormat,
    text: &str,
    refers_to: &[&str],
    versions: &BTreeMap<&str, i64>,
    prefix: &str,
) -> Value {
    let mut lookup_body = json!({ "schema": text });
    if format != SchemaFormat::Avro {
        lookup_body["schemaType"] = format.as_str().into();
    }
    if !refers_to.is_empty() {
        let references = refers_to.iter().map(|name| {
            let version = versions.get(name).copied().unwrap_or(1);
            let subject = super::reference::relative_subject(name, prefix);
            json!({ "name": super::reference::name(name), "subject": subject, "version": version })
        });
        lookup_body["references"] = references.collect();
    }
    lookup_body
}

impl WriterSchema {
    /// The record name: the full name for Avro, the title for JSON Schema.
    pub(crate) fn record_name(&self) -> Option<String> {
        let schema: Value = serde_json::from_str(&self.text).ok()?;
        if self.kind == SchemaFormat::Json.as_str() {
            return schema["title"].as_str().map(str::to_owned);
        }
        let name = schema["name"].as_str()?;
        match schema["namespace"].as_str() {
            Some(namespace) if !name.contains('.') && !namespace.is_empty() => Some(format!("{namespace}.{name}")),
            _ => Some(name.to_owned()),
        }
    }
}

fn id_of(body: &Value) -> Option<u32> {
    body["id"].as_u64().and_then(|id| u32::try_from(id).ok())
}

/// Percent-encodes a path segment.
fn encoded(segment: &str) -> String {
    segment.bytes().fold(String::new(), |mut path, byte| {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            path.push(char::from(byte));
        } else {
            path.extend(['%', hex(byte >> 4), hex(byte & 0xf)]);
        }
        path
    })
}

fn hex(nibble: u8) -> char {
    char::from_digit(nibble.into(), 16).unwrap_or('0').to_ascii_uppercase()
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RegistrySettings {
    pub(crate) url: String,
    pub(crate) credentials: Option<(String, Secret)>,
    pub(crate) authentication: auth::Credentials,
}

#[cfg(test)]
mod tests;
