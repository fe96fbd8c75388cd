//! A service that handles records with functions that a person wrote.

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
use crate::engine::output::Output;
use crate::engine::policy::{OnError, Start};
use crate::engine::task::SimpleTask;
use crate::engine::{Failure, RawRecord, Task};
use crate::record::error::HandlerError;
use crate::record::message::Message;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::{Context, ServiceInfo};

/// Consumes topics as a member of a group and hands each record to its topic's handler.
///
/// At least once, in order per partition, partitions in parallel; an offset is committed only after its handler
/// returned `Ok`, and after all that the handler has written is acknowledged. Handlers may take as long as they need: the
/// group is kept alive meanwhile.
#[derive(Debug)]
pub struct Consumer {
    pub(crate) application: Application,
}

impl Consumer {
    /// Begins a consumer of the group `group`.
    pub fn new(info: ServiceInfo, group: &'static str) -> Self {
        Self { application: Application::new(info, group) }
    }

    common_settings!();

    /// How long a handler may be at one record; after that it is dropped, which counts as an error that may pass.
    /// Default: as long as it needs.
    #[must_use]
    pub fn deadline(mut self, deadline: Duration) -> Self {
        self.application.deadline = Some(deadline);
        self
    }

    /// How many records are handled at a time. Those of one key come one after the other all the same; those without a key
    /// in any order. Default: one of each partition.
    #[must_use]
    pub fn concurrency(mut self, records: NonZeroUsize) -> Self {
        self.application.concurrency = Some(records);
        self
    }

    /// Subscribes to `topic` and handles its records with a function.
    ///
    /// The function is called for one record of a partition at a time. A panic in it counts as an error that may pass.
    /// It is dropped in the middle only at its [`deadline`](Self::deadline), or if it does not end within 10 seconds after
    /// the partition moved away or the service was asked to end; that record comes again.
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

    /// Subscribes to `topic` and handles its records with a [`Handler`], which is called as the function of
    /// [`topic`](Self::topic) is.
    #[must_use]
    pub fn handler<K: Format, V: Format>(mut self, topic: Topic<K, V>, handler: impl Handler<K, V>) -> Self {
        let schemas = TopicSchemas::of(topic);
        let own = schemas.clone();
        self.application
            .source(schemas, move |resources| Arc::new(HandlerTask { topic, schemas: own, handler, resources }));
        self
    }

    /// Subscribes to `topic` and handles its records many at a time: as many of a partition as are there, up to `most`.
    #[must_use]
    pub fn batch_handler<K: Format, V: Format>(
        mut self,
        topic: Topic<K, V>,
        most: NonZeroUsize,
        handler: impl BatchHandler<K, V>,
    ) -> Self {
        let schemas = TopicSchemas::of(topic);
        let own = schemas.clone();
        let most = most.get().min(MAX_RECORDS);
        self.application
            .source(schemas, move |resources| Arc::new(BatchTask { topic, schemas: own, handler, most, resources }));
        self
    }

    /// Names a topic that the handlers write to.
    #[must_use]
    pub fn sink<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.application.sink(topic);
        self
    }

    /// Runs the consumer until the process is asked to end (exit code 0) or a record stops it (exit code 1).
    pub fn run(self) -> ExitCode {
        self.application.run()
    }
}

/// Handles the records of a topic. Generated code implements it with the person's.
pub trait Handler<K: Format, V: Format>: Send + Sync + 'static {
    /// Handles one record. What it writes to `output` leaves when it has returned `Ok`.
    fn handle(
        &self,
        message: Message<K::Value, V::Value>,
        context: &Context,
        output: &mut Output,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send;
}

/// Handles the records of a topic many at a time. Generated code implements it with the person's.
pub trait BatchHandler<K: Format, V: Format>: Send + Sync + 'static {
    /// Handles records of one partition, in their order; at least one. If it fails, they come again one by one.
    fn handle(
        &self,
        messages: Vec<Message<K::Value, V::Value>>,
        context: &Context,
        output: &mut Output,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send;
}

/// A handler that is a function, and writes nothing.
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

/// A topic and the handler of its records.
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
        let message = raw.decode(&self.topic, &self.schemas)?;
        {
            let handling = pin!(async { self.handler.handle(message, context, output).await });
            bounded(handling, self.resources.deadline).await?;
        }
        output.write(Some(raw), acks).await
    }
}

/// A topic and the handler that takes many of its records at a time.
struct BatchTask<K: Format, V: Format, H> {
    topic: Topic<K, V>,
    schemas: TopicSchemas,
    handler: H,
    most: usize,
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
        self.most
    }

    async fn process_batch(
        &self,
        raws: &[RawRecord<'_>],
        context: &Context,
        output: &mut Output,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        output.clear();
        // Collecting results would not know how many there are, and move the messages whenever they need more room.
        let mut messages = Vec::with_capacity(raws.len());
        for raw in raws {
            messages.push(raw.decode(&self.topic, &self.schemas)?);
        }
        {
            let handling = pin!(async { self.handler.handle(messages, context, output).await });
            bounded(handling, self.resources.deadline).await?;
        }
        output.write(None, acks).await
    }

    async fn process(
        &self,
        raw: &RawRecord<'_>,
        context: &Context,
        output: &mut Output,
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        self.process_batch(std::slice::from_ref(raw), context, output, acks).await
    }
}
