//! A consumer that reads assigned partitions and queries offsets without joining a group.

use auth::kafka::{Authenticated, ClientConfig};
use rdkafka::Statistics;
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, ConsumerContext};
use rdkafka::error::KafkaError;

use super::config;

/// A client context that only forwards librdkafka's log.
pub(crate) struct QuietContext;

impl ClientContext for QuietContext {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, line: &str) {
        config::log_line(level, facility, line);
    }

    fn error(&self, _: KafkaError, reason: &str) {
        tracing::debug!(target: "kafka", "{reason}");
    }

    /// The default implementation would log the statistics.
    fn stats(&self, _: Statistics) {}
}

impl ConsumerContext for QuietContext {}

pub(crate) type StandaloneConsumer = Authenticated<BaseConsumer<QuietContext>>;

impl QuietContext {
    pub(crate) fn consumer(config: &ClientConfig) -> Result<StandaloneConsumer, KafkaError> {
        config.create_with_context(Self)
    }
}

/// Configures a consumer to read existing records as fast as possible.
pub(crate) fn for_bulk_reads(mut config: ClientConfig) -> ClientConfig {
    config
        .set("enable.auto.commit", "false")
        .set("enable.partition.eof", "true")
        .set("statistics.interval.ms", "0")
        // The end of a partition is signalled by an empty fetch response, which should not take the default 500 ms.
        .set("fetch.wait.max.ms", "10")
        // No records are processed meanwhile, so the memory is available for larger fetch queues.
        .set("queued.min.messages", "100000")
        .set("queued.max.messages.kbytes", "16384")
        .set("fetch.message.max.bytes", "1048576");
    config
}
