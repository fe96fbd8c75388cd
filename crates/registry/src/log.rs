//! The log: a compacted topic with one partition, which one thread reads and another writes, one transaction at a time.
//!
//! In reading order:
//! * [`diagnosis`] explains connection, authentication and authorization failures.
//! * [`topic`] creates the topic, or verifies that the existing topic cannot lose schemas.
//! * [`claim`] is the record by which a registry announces that it is the leader.
//! * [`reader`] applies every record to the state, in order, and publishes its progress.
//! * [`writer`] is the transactional producer, which fences the previous leader.
//! * [`commit`] decides write requests and commits them in batches.

mod diagnosis;
pub(crate) mod topic;
pub(crate) mod claim;
pub(crate) mod reader;
pub(crate) mod writer;
pub(crate) mod commit;

use auth::kafka::ClientConfig;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::ConsumerContext;
use rdkafka::error::KafkaError;

use crate::ServerConfig;

/// The only partition of the log.
pub(crate) const PARTITION: i32 = 0;

/// Logs librdkafka's messages and errors at debug level. Errors that matter are logged where they are handled.
#[derive(Clone, Debug, Default)]
pub(crate) struct QuietContext;

impl ClientContext for QuietContext {
    fn log(&self, _: RDKafkaLogLevel, facility: &str, message: &str) {
        tracing::debug!(facility, "librdkafka: {message}");
    }

    fn error(&self, error: KafkaError, reason: &str) {
        tracing::debug!("librdkafka: {error}: {reason}");
    }
}

impl ConsumerContext for QuietContext {}

/// The transactional id that all registries on the topic share, so that a new leader fences the previous leader.
fn transactional_id(config: &ServerConfig) -> String {
    format!("{}-writer", config.topic)
}

/// The base configuration of the registry's Kafka clients. The user's client properties take precedence.
pub(crate) fn client_config(config: &ServerConfig) -> ClientConfig {
    let mut client = ClientConfig::with_credentials(config.credentials.clone());
    client
        .set("bootstrap.servers", &config.bootstrap_servers)
        .set("client.id", "topology-registry")
        .set("reconnect.backoff.ms", "50")
        .set("reconnect.backoff.max.ms", "1000")
        .set("socket.connection.setup.timeout.ms", "5000")
        // Requests are small and latency-sensitive.
        .set("socket.nagle.disable", "true")
        .set("topic.metadata.refresh.fast.interval.ms", "100")
        // Detect a deleted topic within seconds. The topic exists before it is read, so there is no need to wait for
        // metadata to propagate.
        .set("topic.metadata.propagation.max.ms", "2000")
        .set("log_level", "6");
    for (name, value) in &config.client_properties {
        client.set(name, value);
    }
    client
}
