//! The consumer service, which passes records to application-defined handlers.

use std::future::Future;
use std::num::NonZeroUsize;
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use crate::client::producer::{AckTracker, MAX_RECORDS};
use crate::engine::application::{Application, TaskResources, common_settings};
use crate::engine::failure::bounded;
use crate::engine::failure_router::FailureTopics;
use crate::engine::output::{HeaderInheritance, Output};
use crate::engine::policy::{Assignor, OnError, Start};
use crate::engine::task::SimpleTask;
use crate::engine::{Failure, RawRecord, Task};
use crate::record::error::HandlerError;
use crate::record::message::Message;
use crate::schema::format::{Bytes, Format};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::{Context, ServiceInfo};
use crate::service::embed;
use crate::service::logging::RecordPosition;

/// Consumes topics as a member of a consumer group, and passes each record to its topic's handler.
///
/// Delivery is at least once and in order per partition; partitions are processed in parallel. An offset is committed
/// only after the handler has returned `Ok` and all of its output is acknowledged. Slow handlers do not cause a
/// rebalance, because a separate thread keeps polling.
#[derive(Debug)]
pub struct Consumer {
    pub(crate) application: Application,
}

impl Consumer {
    /// Creates a consumer in the consumer group `group`.
    pub fn new(info: ServiceInfo, group: &'static str) -> Self {
        Self { application: Application::new(info, group) }
    }

    common_settings!();

    /// Sets the partition assignment strategy, which the other members of the group must offer. Default:
    /// [`Assignor::CooperativeSticky`].
    #[must_use]
    pub fn assignor(mut self, assignor: Assignor) -> Self {
        self.application.assignor = assignor;
        self
    }

    /// Gives this instance the records of all partitions. It joins no group and commits nothing, so every run begins
    /// at its [`start`](Self::start). It is ready once it has processed the records that existed then.
    #[must_use]
    pub fn broadcast(mut self) -> Self {
        self.application.is_broadcast = true;
        self
    }

    /// Writes dead letters with the partitioner and the codec of `topic`, which [`Self::failure_topics`] names.
    #[must_use]
    pub fn dead_letter_topic(mut self, topic: Topic<Bytes, Bytes>) -> Self {
        self.application.dead_letter_topic = Some(topic);
        self
    }

    /// Limits the headers that output inherits from its input to the W3C trace context and these. Default: all.
    #[must_use]
    pub fn inherit_headers(mut self, names: &'static [&'static str]) -> Self {
        self.application.inheritance = HeaderInheritance::Listed(names);
        self
    }

    /// Sets the handler's timeout for one record. On timeout the handler's future is dropped, which counts as a
    /// retryable error. Default: no timeout.
    #[must_use]
    pub fn deadline(mut self, deadline: Duration) -> Self {
        self.application.deadline = Some(deadline);
        self
    }

    /// Lets a [batch](Self::batch_handler) wait for more records. It is handled when it is full, this long after its
    /// first record became available, or at a shutdown or revocation. Default: no wait. The limit is one hour.
    #[must_use]
    pub fn batch_wait(mut self, wait: Duration) -> Self {
        self.application.batch_wait = wait.min(Duration::from_hours(1));
        self
    }

    /// Sets how many records are processed concurrently. Records with the same key are still processed in order;
    /// records without a key are processed in any order. Default: one record per partition.
    #[must_use]
    pub fn concurrency(mut self, records: NonZeroUsize) -> Self {
        self.application.concurrency = Some(records);
        self
    }

    /// Subscribes to `topic` and handles its records with a function.
    ///
    /// The function is called for one record of a partition at a time. A panic counts as a retryable error. The future
    /// is cancelled only at its [`deadline`](Self::deadline), or if it is still running 10 seconds after the partition
    /// was revoked or shutdown began. The record is then delivered again.
    #[must_use]
    pub fn topic<K, V, H, Fut>(self, topic: Topic<K, V>, handler: H) -> Self
    where
        K: Format,
        V: Format,
        H: Fn(Message<K::Value, V::Value>, Context) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<(), HandlerError>> + Send + 'static,
    {
        self.handler(topic, Function(handler))
    }

    /// Subscribes to `topic` and handles its records with a [`Handler`]. The guarantees of [`topic`](Self::topic)
    /// apply.
    #[must_use]
    pub fn handler<K: Format, V: Format>(mut self, topic: Topic<K, V>, handler: impl Handler<K, V>) -> Self {
        let schemas = TopicSchemas::of(topic);
        let task_schemas = schemas.clone();
        self.application.source(schemas, move |resources| {
            Arc::new(HandlerTask { topic, schemas: task_schemas, handler, resources })
        });
        self
    }

    /// Subscribes to `topic` and handles its records in batches. A batch has the available records of one partition, up
    /// to `max_records`.
    #[must_use]
    pub fn batch_handler<K: Format, V: Format>(
        mut self,
        topic: Topic<K, V>,
        max_records: NonZeroUsize,
        handler: impl BatchHandler<K, V>,
    ) -> Self {
        let schemas = TopicSchemas::of(topic);
        let task_schemas = schemas.clone();
        let max_records = max_records.get().min(MAX_RECORDS);
        self.application.source(schemas, move |resources| {
            Arc::new(BatchTask { topic, schemas: task_schemas, handler, max_records, resources })
        });
        self
    }

    /// Declares a topic that the handlers write to.
    #[must_use]
    pub fn sink<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.application.sink(topic);
        self
    }

    /// Runs the consumer until the process is asked to stop (exit code 0) or a failed record stops it (exit code 1).
    pub fn run(self) -> ExitCode {
        self.application.run()
    }

    /// Starts the consumer on the current Tokio runtime, inside an application; see [`embed`].
    ///
    /// # Errors
    ///
    /// Fails if the configuration is not valid, or outside a Tokio runtime. The handle reports later errors.
    pub fn spawn(self, config: embed::Config) -> Result<embed::ServiceHandle, embed::Error> {
        self.application.spawn(config)
    }
}

/// Handles the records of a topic. Generated code implements this trait by calling your handler.
pub trait Handler<K: Format, V: Format>: Send + Sync + 'static {
    /// Handles one record. Records written to `output` are sent only if it returns `Ok`.
    fn handle(
        &self,
        message: Message<K::Value, V::Value>,
        context: &Context,
        output: &mut Output,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send;
}

/// Handles the records of a topic in batches. Generated code implements this trait by calling your handler.
pub trait BatchHandler<K: Format, V: Format>: Send + Sync + 'static {
    /// Handles a non-empty batch of records from one partition, in offset order. If it fails, the records are retried
    /// one at a time.
    fn handle(
        &self,
        messages: Vec<Message<K::Value, V::Value>>,
        context: &Context,
        output: &mut Output,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send;
}

/// Adapts a function without output to [`Handler`].
struct Function<H>(H);

impl<K, V, H, Fut> Handler<K, V> for Function<H>
where
    K: Format,
    V: Format,
    H: Fn(Message<K::Value, V::Value>, Context) -> Fut + Send + Sync + 'static,
    Fut: Future<Output = Result<(), HandlerError>> + Send + 'static,
{
    fn handle(
        &self,
        message: Message<K::Value, V::Value>,
        context: &Context,
        _: &mut Output,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send {
        (self.0)(message, context.clone())
    }
}

struct HandlerTask<K: Format, V: Format, H> {
    topic: Topic<K, V>,
    schemas: TopicSchemas,
    handler: H,
    resources: TaskResources,
}

impl<K: Format, V: Format, H: Handler<K, V>> SimpleTask for HandlerTask<K, V, H> {}

impl<K: Format, V: Format, H: Handler<K, V>> Task for HandlerTask<K, V, H> {
    type State = Output;

    fn new_state(&self) -> Output {
        self.resources.output()
    }

    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    async fn process(
        &self,
        raw: &RawRecord<'_>,
        context: &Context,
        output: &mut Output,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        output.clear();
        raw.require_declared_type(&self.schemas)?;
        let message = raw.decode(&self.topic, &self.schemas)?;
        {
            let position = RecordPosition { topic: message.topic, partition: raw.partition, offset: raw.offset };
            let handling = pin!(async { self.handler.handle(message, context, output).await });
            bounded(pin!(position.scope(handling)), self.resources.deadline).await?;
        }
        Ok(output.write(Some(raw), acks).await?)
    }
}

struct BatchTask<K: Format, V: Format, H> {
    topic: Topic<K, V>,
    schemas: TopicSchemas,
    handler: H,
    max_records: usize,
    resources: TaskResources,
}

impl<K: Format, V: Format, H: BatchHandler<K, V>> SimpleTask for BatchTask<K, V, H> {}

impl<K: Format, V: Format, H: BatchHandler<K, V>> Task for BatchTask<K, V, H> {
    type State = Output;

    fn new_state(&self) -> Output {
        self.resources.output()
    }

    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    fn batch_size(&self) -> usize {
        self.max_records
    }

    fn batch_wait(&self) -> Duration {
        self.resources.batch_wait
    }

    async fn process_batch(
        &self,
        raws: &[RawRecord<'_>],
        context: &Context,
        output: &mut Output,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        output.clear();
        // Collecting into a `Result` loses the size hint, and would move the messages on every reallocation.
        let mut messages = Vec::with_capacity(raws.len());
        for raw in raws {
            messages.push(raw.decode(&self.topic, &self.schemas)?);
        }
        {
            let Some(&Message { topic, partition, offset, .. }) = messages.first() else { return Ok(()) };
            let handling = pin!(async { self.handler.handle(messages, context, output).await });
            bounded(pin!(RecordPosition { topic, partition, offset }.scope(handling)), self.resources.deadline).await?;
        }
        Ok(output.write(None, acks).await?)
    }

    async fn process(
        &self,
        raw: &RawRecord<'_>,
        context: &Context,
        output: &mut Output,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        raw.require_declared_type(&self.schemas)?;
        self.process_batch(std::slice::from_ref(raw), context, output, acks).await
    }
}
