//! A schema registry that implements Confluent's REST API and stores its data in the `_schemas` topic, called the log.
//!
//! [`serve`] runs the registry. The modules, in reading order:
//! * `core`: the in-memory state, and pure functions that read and change it.
//! * [`properties`]: parses a Kafka client properties file.
//! * `log`: creates, reads and writes the topic.
//! * `limiter`: limits concurrent CPU-bound work.
//! * `auth` and `tls`: authentication and encryption.
//! * `forward`: forwards writes to the leader.
//! * `service`: reads, writes and leader election, for the HTTP layer.
//! * `http`: the REST API.
//!
//! The state depends only on the log, so schema ids survive a restart.
//!
//! The feature `tls` adds TLS and SCRAM to the Kafka client, and needs OpenSSL's headers. It is off by default in this
//! crate, and on in the `topology` program. The REST API supports HTTPS without this feature.

mod core;
pub mod properties;
mod log;
mod limiter;
mod auth;
mod tls;
mod forward;
mod service;
mod http;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rdkafka::error::KafkaError;
use thiserror::Error;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::{JoinError, JoinHandle, JoinSet};

pub use crate::auth::{AuthError, Role, user_line};
pub use crate::http::settings::{ApiLevel, HttpSettings};
pub use crate::tls::{Tls, TlsError, TlsFiles};

use crate::auth::Users;
use crate::http::Status;
use crate::http::api::Api;
use crate::http::middleware::Middleware;
use crate::http::server::Server;
use crate::log::reader::Reader;
use crate::log::topic;
use crate::service::Service;

/// How long shutdown waits for the requests in flight.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// The configuration of a registry.
#[derive(Clone)]
pub struct Config {
    /// The Kafka bootstrap servers: a comma-separated list of `host:port`.
    pub bootstrap_servers: String,
    /// The address of the REST API. Port 0 selects a free port, which is logged. Default: 127.0.0.1:8081.
    pub listen: SocketAddr,
    /// The topic that holds the schemas. Default: `_schemas`.
    pub topic: String,
    /// The replication factor, if the topic must be created. Default: 3, or the number of brokers if that is less.
    pub replication_factor: Option<u16>,
    /// How long to wait for the cluster at startup. Default: 1 min.
    pub startup_timeout: Duration,
    /// How long a write waits for the cluster before it fails with error 50002. Default: 10 s.
    pub write_timeout: Duration,
    /// The settings of the HTTP server.
    pub http: HttpSettings,
    /// Additional librdkafka properties, for clusters that require TLS or SASL. Default: none.
    pub client_properties: BTreeMap<String, String>,
    /// The URL to which other registries on the same topic forward their writes. Default: derived from `listen`, with
    /// the host name in place of a wildcard address.
    pub advertise: Option<String>,
    /// A PEM file with the CA certificates of the other registries on the same topic. They are trusted in addition to
    /// the system's CA certificates. Default: none.
    pub authorities: Option<PathBuf>,
    /// Whether this registry may become the leader. An ineligible registry forwards all writes. Default: true.
    pub leader_eligible: bool,
}

/// Omits the values of client properties, which may be secrets.
impl std::fmt::Debug for Config {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Config")
            .field("bootstrap_servers", &self.bootstrap_servers)
            .field("listen", &self.listen)
            .field("topic", &self.topic)
            .field("http", &self.http)
            .field("client_properties", &self.client_properties.keys())
            .finish_non_exhaustive()
    }
}

/// A [`Config`] with the credentials for the brokers. Callers construct `Config`, so it cannot gain a field.
#[derive(Clone, Debug)]
pub(crate) struct ServerConfig {
    config: Config,
    credentials: ::auth::Credentials,
}

impl std::ops::Deref for ServerConfig {
    type Target = Config;

    fn deref(&self) -> &Config {
        &self.config
    }
}

#[cfg(test)]
impl From<Config> for ServerConfig {
    fn from(config: Config) -> Self {
        Self { config, credentials: ::auth::Credentials::default() }
    }
}

impl Config {
    /// Creates the default configuration for the cluster at `bootstrap_servers`.
    pub fn new(bootstrap_servers: impl Into<String>) -> Self {
        Self {
            bootstrap_servers: bootstrap_servers.into(),
            listen: SocketAddr::from(([127, 0, 0, 1], 8081)),
            topic: "_schemas".to_owned(),
            replication_factor: None,
            startup_timeout: Duration::from_mins(1),
            write_timeout: Duration::from_secs(10),
            http: HttpSettings::default(),
            client_properties: BTreeMap::new(),
            advertise: None,
            authorities: None,
            leader_eligible: true,
        }
    }
}

/// An error that stops the registry.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum Error {
    /// The listen address is in use, or does not belong to this machine.
    #[error("the registry cannot listen on {listen}")]
    Listen {
        /// The address.
        listen: SocketAddr,
        /// The I/O error.
        #[source]
        source: std::io::Error,
    },
    /// The users file cannot be loaded.
    #[error("the registry cannot load its users")]
    Users(#[source] AuthError),
    /// A certificate or private key cannot be loaded.
    #[error("the registry cannot set up TLS")]
    Tls(#[source] TlsError),
    /// The HTTP server failed.
    #[error("the HTTP server stopped")]
    Http(#[source] std::io::Error),
    /// A thread could not be started.
    #[error("cannot start a thread for the schemas topic")]
    Thread(#[source] std::io::Error),
    /// The Kafka client rejects its configuration.
    #[error("the Kafka client rejects its configuration")]
    Settings(#[source] KafkaError),
    /// The Kafka client was built without a feature that its configuration requires.
    #[error(
        "the Kafka client in this build does not support {setting} ({reason}); supported features: {features}. {}",
        Self::MISSING_FEATURE_ADVICE
    )]
    MissingFeature {
        /// The setting that requires the feature.
        setting: String,
        /// The features that the client was built with.
        features: String,
        /// The client's error message.
        reason: String,
    },
    /// The advertised URL is invalid.
    #[error("`{url}` is not the URL of a registry: write http://HOST:PORT or https://HOST:PORT")]
    Advertise {
        /// The URL.
        url: String,
    },
    /// The HTTP client for forwarding could not be created.
    #[error("cannot create the HTTP client that forwards requests to other registries")]
    Forwarding(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The cluster did not become available within the startup timeout.
    #[error(
        "the Kafka cluster at {bootstrap_servers} was not usable within {} s: {reason}; start it, or set its address \
         with --bootstrap-servers", waited.as_secs()
    )]
    ClusterUnavailable {
        /// The configured bootstrap servers.
        bootstrap_servers: String,
        /// How long the registry waited.
        waited: Duration,
        /// The error of the last attempt.
        reason: String,
    },
    /// SASL authentication to the cluster failed.
    #[error(
        "cannot authenticate to the Kafka cluster as user {user}: {reason}; check the SASL mechanism, user name and \
         password in the --command-config file"
    )]
    Login {
        /// The user name that the registry sent.
        user: String,
        /// The cluster's error message.
        reason: String,
    },
    /// The registry or the broker rejected the other side's TLS certificate.
    #[error(
        "cannot establish a TLS connection to the Kafka cluster: {reason}; in the --command-config file, set \
         ssl.truststore.location to the PEM file of the CA that issued the brokers' certificates, and, if the \
         brokers require client authentication, ssl.keystore.location to the registry's certificate and key"
    )]
    Untrusted {
        /// The TLS error message.
        reason: String,
    },
    /// The registry's Kafka user lacks a required ACL.
    #[error("{0}")]
    Denied(String),
    /// The topic could not be created.
    #[error("topic {topic} cannot be created; create it with 1 partition and cleanup.policy=compact")]
    CreateTopic {
        /// The topic.
        topic: String,
        /// The Kafka error.
        #[source]
        source: KafkaError,
    },
    /// The topic has more than one partition, so its records are not totally ordered.
    #[error(
        "topic {topic} has {partitions} partitions and a registry needs exactly 1, because its records must be \
         totally ordered; use another topic (--topic), or delete this one if nothing in it is needed"
    )]
    WrongPartitions {
        /// The topic.
        topic: String,
        /// The topic's partition count.
        partitions: usize,
    },
    /// The topic's `cleanup.policy` would delete schemas.
    #[error(
        "topic {topic} has cleanup.policy={policy} and would lose schemas; set it to compact: \
         kafka-configs --alter --topic {topic} --add-config cleanup.policy=compact"
    )]
    WrongCleanupPolicy {
        /// The topic.
        topic: String,
        /// The topic's `cleanup.policy`.
        policy: String,
    },
    /// The log reader thread panicked, which is a bug in this crate.
    #[error("the thread that reads the log ended unexpectedly")]
    ReaderEnded,
    /// The log writer thread panicked, which is a bug in this crate.
    #[error("the thread that writes the log ended unexpectedly")]
    WriterEnded,
    /// The topic was deleted, recreated or truncated while it was being read.
    #[error("topic {topic} was deleted, recreated or truncated while it was being read; start the registry again")]
    LogLost {
        /// The topic.
        topic: String,
        /// The Kafka error.
        #[source]
        source: KafkaError,
    },
}

impl Error {
    /// The advice in the message of [`Error::MissingFeature`].
    const MISSING_FEATURE_ADVICE: &str = if cfg!(feature = "tls") {
        "Set sasl.mechanism to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, which the cluster has to allow for this user"
    } else {
        "This build has no TLS or SCRAM support: build it with its default features (cargo build --release -p \
         topology-cli), which needs OpenSSL's headers (Debian: libssl-dev), or connect to a listener that uses \
         neither"
    };

    /// Classifies an error from creating a Kafka client as an invalid configuration or a missing build feature.
    fn settings(config: &Config, source: KafkaError) -> Self {
        let text = source.to_string().to_lowercase();
        let is_missing = ["not supported in this build", "recompile", "current build options", "not available"];
        if !is_missing.iter().any(|phrase| text.contains(phrase)) {
            return Self::Settings(source);
        }
        let given = |name: &str| config.client_properties.get(name).map(|value| format!("{name}={value}"));
        let (setting, reason) = match source {
            // Omit the value, which may be a secret.
            KafkaError::ClientConfig(_, reason, name, _) => (name, reason),
            other if text.contains("mechanism") => {
                let mechanism = given("sasl.mechanism").or_else(|| given("sasl.mechanisms"));
                let none = || "the default sasl.mechanism (GSSAPI)".to_owned();
                (mechanism.unwrap_or_else(none), other.to_string())
            }
            other => (given("security.protocol").unwrap_or_else(|| "security.protocol".to_owned()), other.to_string()),
        };
        Self::MissingFeature { setting, features: features(), reason }
    }
}

/// The features that librdkafka was built with.
fn features() -> String {
    let native = rdkafka::ClientConfig::new().create_native_config();
    native.and_then(|native| native.get("builtin.features")).unwrap_or_else(|_| "unknown".to_owned())
}

/// Runs a registry until `shutdown` completes, and then finishes the requests in flight.
///
/// The REST API listens immediately, but responds with status 503, also at `/health/ready`, until the log has been
/// read.
///
/// # Errors
///
/// Fails if the address is in use, the cluster stays unavailable, or the topic's configuration could lose schemas.
pub async fn serve(config: Config, shutdown: impl Future<Output = ()>) -> Result<(), Error> {
    serve_with_credentials(config, ::auth::Credentials::default(), shutdown).await
}

/// Like [`serve`], with a client certificate or tokens for the brokers.
pub async fn serve_with_credentials(
    config: Config,
    credentials: ::auth::Credentials,
    shutdown: impl Future<Output = ()>,
) -> Result<(), Error> {
    let config = ServerConfig { config, credentials };
    let users = config.http.users.as_deref().map(Users::load).transpose().map_err(Error::Users)?;
    let tls = config.http.tls.clone().map(Tls::load).transpose().map_err(Error::Tls)?.map(Arc::new);
    let listen = |source| Error::Listen { listen: config.listen, source };
    host::current().check_wildcard_listener(config.listen.port()).map_err(listen)?;
    let listener = TcpListener::bind(config.listen).await.map_err(listen)?;
    let address = listener.local_addr().map_err(listen)?;
    let url = advertised_url(&config, address)?;
    let service = Arc::new(Service::new(&config, &url)?);
    let status = Status::default();
    status.set("waiting for the Kafka cluster");
    let (stop, stopped) = watch::channel(false);
    log_listening(&config, address, users.as_ref());
    let api = Api::new(&config, &service, status.clone());
    let middleware = Arc::new(Middleware::new(config.http.clone(), users, api));
    let server = spawn_server(Server { listener, middleware, tls }, stopped);
    // This task outlives the server, because requests in flight depend on the log reader and on leader election.
    let mut log_task = spawn_log_task(config, Arc::clone(&service), status);
    let outcome = tokio::select! {
        () = shutdown => Ok(()),
        Some(outcome) = log_task.join_next() => outcome.unwrap_or_else(|error| Err(propagate_panic(error))),
    };
    stop.send_replace(true);
    let finished = finish(server).await;
    log_task.shutdown().await;
    tracing::info!("registry stopped");
    outcome.and(finished)
}

/// A future is compiled in the crate that spawns it. This function and the next are neither generic nor `async`, so
/// their tasks get the optimization level of this crate rather than that of the caller.
fn spawn_server(server: Server, stopped: watch::Receiver<bool>) -> JoinHandle<std::io::Result<()>> {
    tokio::spawn(server.run(stopped))
}

fn spawn_log_task(config: ServerConfig, service: Arc<Service>, status: Status) -> JoinSet<Result<(), Error>> {
    let mut log_task = JoinSet::new();
    log_task.spawn(run_log(config, service, status));
    log_task
}

/// The log task is never cancelled, so a join error is a panic, which is propagated.
fn propagate_panic(error: JoinError) -> Error {
    error.try_into_panic().map_or(Error::ReaderEnded, |panic| std::panic::resume_unwind(panic))
}

/// Prepares the topic, and then runs the log reader and leader election until the reader or the writer fails.
async fn run_log(config: ServerConfig, service: Arc<Service>, status: Status) -> Result<(), Error> {
    topic::prepare(&config).await?;
    status.set("reading the log");
    let mut reader = Reader::start(&config, &service.replica)?;
    tokio::select! {
        error = reader.failure() => Err(error),
        () = service.writer_failure() => Err(Error::WriterEnded),
        () = service.maintain_leader() => Ok(()),
    }
}

/// The URL at which other registries reach this registry.
fn advertised_url(config: &Config, listening: SocketAddr) -> Result<String, Error> {
    let Some(url) = &config.advertise else {
        let host = if listening.ip().is_unspecified() { host::name() } else { None };
        let host = host.unwrap_or_else(|| match listening.ip() {
            IpAddr::V4(address) => address.to_string(),
            IpAddr::V6(address) => format!("[{address}]"),
        });
        let scheme = if config.http.tls.is_some() { "https" } else { "http" };
        return Ok(format!("{scheme}://{host}:{}", listening.port()));
    };
    let parsed = reqwest::Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https") && url.has_host());
    parsed.map(|_| url.clone()).ok_or_else(|| Error::Advertise { url: url.clone() })
}

/// Logs the listen address, and warns if a non-loopback address lacks authentication or TLS.
fn log_listening(config: &Config, address: SocketAddr, users: Option<&Users>) {
    let encrypted = config.http.tls.is_some();
    let users_count = users.map_or(0, Users::count);
    tracing::info!(
        %address, encrypted, users = users_count, read_only = config.http.read_only,
        bootstrap_servers = %config.bootstrap_servers, topic = %config.topic, "the schema registry is listening"
    );
    if address.ip().is_loopback() {
        return;
    }
    if users.is_none() {
        tracing::warn!(
            %address,
            "authentication is off: ANY client that can reach this address can read, change and delete every schema; \
             configure users (--auth), or listen on 127.0.0.1"
        );
    } else if !encrypted {
        tracing::warn!(%address, "passwords cross the network as clear text: configure a TLS certificate (--tls-cert)");
    }
}

async fn finish(mut server: JoinHandle<Result<(), std::io::Error>>) -> Result<(), Error> {
    if let Ok(Ok(ended)) = tokio::time::timeout(SHUTDOWN_TIMEOUT, &mut server).await {
        return ended.map_err(Error::Http);
    }
    tracing::warn!("aborted the requests that were still in flight");
    server.abort();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_has_no_secret() {
        let mut config = Config::new("localhost:9092");
        config.client_properties.insert("sasl.password".to_owned(), "hunter2".to_owned());
        assert!(!format!("{config:?}").contains("hunter2"));
    }

    #[test]
    fn the_advertised_url_defaults_to_the_listen_address() {
        let url = |address: &str| advertised_url(&Config::new("localhost:9092"), address.parse().unwrap()).unwrap();
        assert_eq!(url("127.0.0.1:8081"), "http://127.0.0.1:8081");
        assert_eq!(url("[::1]:8081"), "http://[::1]:8081");
        assert_eq!(url("[2001:db8:0:1:0:1:0:1]:80"), "http://[2001:db8:0:1:0:1:0:1]:80");
        assert_eq!(url("[2001:0:0:1:0:0:0:1]:80"), "http://[2001:0:0:1::1]:80");
    }

    /// The error message from creating a Kafka client with these properties.
    fn creation_error(properties: &[(&str, &str)]) -> String {
        let mut config = Config::new("localhost:9092");
        config.client_properties =
            properties.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let created = log::client_config(&config.clone().into())
            .create_with(rdkafka::ClientConfig::create::<rdkafka::consumer::BaseConsumer>);
        Error::settings(&config, created.map(drop).unwrap_err()).to_string()
    }

    #[test]
    fn a_missing_client_feature_is_reported_with_advice() {
        let kerberos = creation_error(&[("security.protocol", "sasl_plaintext"), ("sasl.mechanism", "GSSAPI")]);
        assert!(kerberos.contains("does not support sasl.mechanism=GSSAPI"), "{kerberos}");
        let default_mechanism = creation_error(&[("security.protocol", "sasl_plaintext")]);
        assert!(
            default_mechanism.contains("does not support the default sasl.mechanism (GSSAPI)"),
            "{default_mechanism}"
        );
        for text in [kerberos, default_mechanism] {
            let advice = if cfg!(feature = "tls") { "Set sasl.mechanism to PLAIN" } else { "libssl-dev" };
            assert!(text.contains("supported features: ") && text.contains(advice), "{text}");
        }
        let invalid = creation_error(&[("security.protocol", "nonsense")]);
        assert_eq!(invalid, "the Kafka client rejects its configuration");
    }
}
