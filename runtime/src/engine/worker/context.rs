//! The context that the workers of one topic share.

use std::sync::Arc;
use std::time::Duration;

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::Semaphore;

use crate::engine::failure_router::FailureRouter;
use crate::engine::offset_metadata::skips::RequestedSkips;
use crate::engine::partition_state::PartitionState;
use crate::engine::policy::OnError;
use crate::engine::savepoint::SavepointExchange;
use crate::engine::transactions::Transactions;
use crate::schema::registry::Registry;
use crate::service::Shutdown;
use crate::service::context::Context;
use crate::service::metrics::ConsumedTopic;
use crate::service::readiness::Readiness;

/// The configuration and services that all tasks of one topic share.
#[derive(Clone, Debug)]
pub(crate) struct TaskContext {
    pub(crate) on_error: OnError,
    /// Whether the service has no offsets, so that an error must not suggest moving them.
    pub(crate) is_broadcast: bool,
    /// The records that are skipped if they fail, regardless of `on_error`.
    pub(crate) requested_skips: Arc<RequestedSkips>,
    pub(crate) failure_router: Option<FailureRouter>,
    /// The delay between a record's timestamp and its processing.
    pub(crate) delay: Duration,
    /// The number of records per partition that are processed concurrently.
    pub(crate) width: usize,
    /// Limits concurrency across partitions, with one permit per record in flight.
    pub(crate) permits: Option<Arc<Semaphore>>,
    /// Commits the offsets, if the service uses transactions instead of the consumer's auto-commit.
    pub(crate) transactions: Option<Arc<Transactions>>,
    /// Set for a stateful processor with internal topics.
    pub(crate) savepoint: Option<Arc<SavepointExchange>>,
    /// How long the input has been idle when a task starts. Only tests set it.
    pub(crate) idle_time: Option<Duration>,
    /// Receives the reason for each skipped record. Only tests set it.
    pub(crate) skip_reasons: Option<std::sync::mpsc::Sender<String>>,
    /// The factor by which the time limits of batches are extended. Only benchmarks change it from 1.
    pub(crate) slowdown: u32,
    /// Whether the task yields after each fetch, so that a backlog does not starve an embedding application.
    pub(crate) yields: bool,
    pub(crate) context: Context,
    pub(crate) shutdown: Shutdown,
    pub(crate) registry: Registry,
    pub(crate) readiness: Arc<Readiness>,
    pub(crate) metrics: Arc<ConsumedTopic>,
    /// The tracer and the consumer group, if records are traced.
    #[cfg(feature = "opentelemetry")]
    pub(crate) tracer: Option<(crate::service::telemetry::tracer::Tracer, &'static str)>,
}

impl TaskContext {
    /// A context for sequential processing with default settings, which tests start from.
    pub(crate) fn with_defaults(context: Context, metrics: Arc<ConsumedTopic>) -> Self {
        Self {
            on_error: OnError::default(),
            is_broadcast: false,
            requested_skips: Arc::default(),
            failure_router: None,
            delay: Duration::ZERO,
            width: 1,
            permits: None,
            transactions: None,
            savepoint: None,
            idle_time: None,
            skip_reasons: None,
            slowdown: 1,
            yields: false,
            context,
            shutdown: Shutdown::new(),
            registry: Registry::new(None),
            readiness: Arc::new(Readiness::new()),
            metrics,
            #[cfg(feature = "opentelemetry")]
            tracer: None,
        }
    }

    /// Moves a partition to the beginning of its topic if that was recreated. No record may be in flight.
    pub(in crate::engine) fn start_over_if_recreated(&self, topic: &str, partition_state: &PartitionState) {
        const RECREATED: &str = "the topic was deleted and recreated; reading it from the beginning";
        if partition_state.topic.is_outdated() {
            let (partition, old_offset) = (partition_state.partition(), partition_state.next());
            partition_state.rewind();
            tracing::warn!(topic, partition, old_offset, "{RECREATED}");
            self.readiness.note_error(format!("{topic}: {RECREATED}"));
        }
    }

    pub(in crate::engine) fn report(&self, topic: &str, code: RDKafkaErrorCode) {
        if code == RDKafkaErrorCode::PartitionEOF {
            return;
        }
        self.readiness.note_error(format!("{topic}: {code}"));
        tracing::warn!(topic, "{code}");
    }
}
