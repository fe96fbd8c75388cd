//! The librdkafka settings of a cluster, and the errors of its clients.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::ConsumerContext;
use rdkafka::error::KafkaError;
use rdkafka::types::RDKafkaErrorCode;
use thiserror::Error;

/// How long one question to the cluster may take.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// The librdkafka properties for connecting to a cluster, including `bootstrap.servers`.
#[derive(Clone)]
pub struct Cluster {
    properties: BTreeMap<String, String>,
    credentials: auth::Credentials,
}

impl std::fmt::Debug for Cluster {
    /// The names alone: values may be secrets.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.properties.keys()).finish()
    }
}

/// A failure to read or write records or offsets.
#[derive(Debug, Error)]
#[error("the cluster did not {action}")]
pub struct Error {
    /// The failed operation; completes the phrase "did not ...".
    action: String,
    /// The error from the client or the cluster.
    #[source]
    source: Box<Cause>,
}

/// What the client said, with what it had said of its connections before.
#[derive(Debug, Error)]
#[error("{error}{}", .said.as_ref().map(|said| format!(" ({said})")).unwrap_or_default())]
struct Cause {
    error: KafkaError,
    said: Option<String>,
}

/// Keeps the last thing that librdkafka says about its connections: its errors alone do not tell why.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listener {
    last: Arc<Mutex<Option<String>>>,
}

impl ClientContext for Listener {
    fn log(&self, _: RDKafkaLogLevel, _: &str, _: &str) {}

    fn error(&self, _: KafkaError, reason: &str) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(reason.to_owned());
    }
}

impl ConsumerContext for Listener {}

impl Listener {
    pub(crate) fn error(&self, action: impl Into<String>, error: KafkaError) -> Error {
        let said = self.last.lock().unwrap_or_else(PoisonError::into_inner).take();
        Error { action: action.into(), source: Box::new(Cause { error, said }) }
    }
}

impl Error {
    /// Whether the metadata of a position is longer than brokers take.
    pub(crate) fn is_too_much_metadata(&self) -> bool {
        self.source.error.rdkafka_error_code() == Some(RDKafkaErrorCode::OffsetMetadataTooLarge)
    }

    /// Whether the principal lacks an ACL on a topic.
    pub fn is_unauthorized(&self) -> bool {
        self.source.error.rdkafka_error_code() == Some(RDKafkaErrorCode::TopicAuthorizationFailed)
    }

    /// Whether the broker rejected a record as invalid.
    pub fn is_invalid_record(&self) -> bool {
        self.source.error.rdkafka_error_code() == Some(RDKafkaErrorCode::InvalidRecord)
    }
}

impl Cluster {
    /// Creates a cluster from librdkafka properties.
    pub fn new(properties: BTreeMap<String, String>) -> Self {
        Self { properties, credentials: auth::Credentials::default() }
    }

    /// Sets the client certificate and the token source.
    pub fn with_credentials(self, credentials: auth::Credentials) -> Self {
        Self { credentials, ..self }
    }

    fn config(&self) -> ClientConfig {
        let mut config = ClientConfig::with_credentials(self.credentials.clone());
        config
            .set("client.id", "topology")
            .set("reconnect.backoff.ms", "50")
            .set("reconnect.backoff.max.ms", "1000")
            .set("socket.connection.setup.timeout.ms", "5000")
            .set("topic.metadata.refresh.fast.interval.ms", "100")
            .set("topic.metadata.propagation.max.ms", "2000")
            .set("allow.auto.create.topics", "false");
        for (name, value) in &self.properties {
            config.set(name, value);
        }
        config
    }

    /// The settings of a client that reads, for a group that it never joins.
    pub(crate) fn reading(&self, group: &str) -> ClientConfig {
        let mut config = self.config();
        config
            .set("group.id", group)
            .set("enable.auto.commit", "false")
            .set("enable.auto.offset.store", "false")
            .set("enable.partition.eof", "true")
            .set("auto.offset.reset", "earliest")
            .set("fetch.wait.max.ms", "100")
            .set("fetch.error.backoff.ms", "50")
            .set("queued.max.messages.kbytes", "16384");
        config
    }

    /// The settings of a client that writes as services do: each record once, and keys where Java puts them.
    pub(crate) fn writing(&self) -> ClientConfig {
        let mut config = self.config();
        config
            .set("enable.idempotence", "true")
            .set("partitioner", "murmur2_random")
            // Brokers say what is too large; a batch of many records shall not be it.
            .set("message.max.bytes", "1000000000")
            .set("batch.size", "65536")
            .set("message.timeout.ms", "30000")
            .set("linger.ms", "5");
        config
    }
}
