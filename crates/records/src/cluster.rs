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

/// The timeout of one request to the cluster.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// The librdkafka properties for connecting to a cluster, including `bootstrap.servers`.
#[derive(Clone)]
pub struct Cluster {
    properties: BTreeMap<String, String>,
    credentials: auth::Credentials,
}

impl std::fmt::Debug for Cluster {
    /// Prints only the property names, because values may be secrets.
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

/// A Kafka error, with the last connection error that preceded it.
#[derive(Debug, Error)]
#[error("{error}{}", .connection_error.as_ref().map_or_default(|connection_error| format!(" ({connection_error})")))]
struct Cause {
    error: KafkaError,
    connection_error: Option<String>,
}

/// Records librdkafka's last connection error, because the error of a failed request does not include the cause.
#[derive(Clone, Debug, Default)]
pub(crate) struct ErrorCollector {
    last: Arc<Mutex<Option<String>>>,
}

impl ClientContext for ErrorCollector {
    fn log(&self, _: RDKafkaLogLevel, _: &str, _: &str) {}

    fn error(&self, _: KafkaError, reason: &str) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(reason.to_owned());
    }
}

impl ConsumerContext for ErrorCollector {}

impl ErrorCollector {
    pub(crate) fn error(&self, action: impl Into<String>, error: KafkaError) -> Error {
        let connection_error = self.last.lock().unwrap_or_else(PoisonError::into_inner).take();
        Error { action: action.into(), source: Box::new(Cause { error, connection_error }) }
    }
}

impl Error {
    /// Whether the offset metadata exceeds the broker's `offset.metadata.max.bytes`.
    pub(crate) fn is_metadata_too_large(&self) -> bool {
        self.source.error.rdkafka_error_code() == Some(RDKafkaErrorCode::OffsetMetadataTooLarge)
    }

    pub(crate) fn is_group_unauthorized(&self) -> bool {
        self.source.error.rdkafka_error_code() == Some(RDKafkaErrorCode::GroupAuthorizationFailed)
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

    pub(crate) fn config(&self) -> ClientConfig {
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

    /// The configuration of a consumer. It uses `group` for committed offsets, but never joins the group.
    pub(crate) fn consumer_config(&self, group: &str) -> ClientConfig {
        let mut config = self.config();
        config
            .set("group.id", group)
            .set("enable.auto.commit", "false")
            .set("enable.auto.offset.store", "false")
            .set("enable.partition.eof", "true")
            .set("auto.offset.reset", "earliest")
            .set("fetch.wait.max.ms", "100")
            .set("fetch.error.backoff.ms", "50")
            // By default, a full queue stops fetching for a second, although a scan empties it in milliseconds.
            .set("fetch.queue.backoff.ms", "5")
            .set("queued.min.messages", "30000")
            .set("queued.max.messages.kbytes", "16384");
        config
    }

    /// The configuration of an idempotent producer with the Java client's partitioner, as services use.
    pub(crate) fn producer_config(&self) -> ClientConfig {
        let mut config = self.config();
        config
            .set("enable.idempotence", "true")
            // With more, a new partition can refuse the first batch and accept the second, and both count as delivered.
            .set("max.in.flight.requests.per.connection", "1")
            .set("partitioner", "murmur2_random")
            // Leave the size limit to the broker, and keep batches small enough not to exceed it.
            .set("message.max.bytes", "1000000000")
            .set("batch.size", "65536")
            .set("message.timeout.ms", "30000")
            .set("linger.ms", "5");
        config
    }
}
