//! Runs a service that only produces records: the user's function, with startup and shutdown around it.

use std::fmt;
use std::future::Future;
use std::process::ExitCode;

use crate::client::config;
use crate::client::producer::{Extension, Producer};
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::{Context, ServiceInfo};
use crate::service::panics::caught;
use crate::service::{self, Service, ServiceError, ShutdownDeadline, embed};

/// A service that produces records from its own source, such as a timer, a socket or a file.
///
/// The function passed to [`run`](Self::run) is called once the topics exist and their schemas are registered. When
/// shutdown is requested, the function has 10 seconds to notice through its [`Context`] and return; then it is dropped.
/// Sent records are flushed before the process exits.
pub struct ProducerService {
    pub(crate) info: ServiceInfo,
    pub(crate) topics: Vec<TopicSchemas>,
    pub(crate) extensions: Vec<ExtensionFactory>,
}

/// Creates an extension of the producer when the service starts.
type ExtensionFactory = Box<dyn Fn(&Service) -> Result<Extension, ServiceError> + Send + Sync>;

impl fmt::Debug for ProducerService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProducerService")
            .field("info", &self.info)
            .field("topics", &self.topics)
            .finish_non_exhaustive()
    }
}

impl ProducerService {
    /// Creates a service without topics.
    pub fn new(info: ServiceInfo) -> Self {
        Self { info, topics: Vec::new(), extensions: Vec::new() }
    }

    /// Declares a topic that the service produces to.
    #[must_use]
    pub fn topic<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.topics.push(TopicSchemas::of(topic));
        self
    }

    /// Runs the service until its function returns or shutdown is requested.
    ///
    /// The exit code is 0 if the function returned `Ok` or shutdown was requested. Otherwise it is 1, with a message on
    /// stderr.
    pub fn run<F, Fut>(self, produce: F) -> ExitCode
    where
        F: FnOnce(Producer, Context) -> Fut,
        Fut: Future<Output = Result<(), HandlerError>> + Send,
    {
        service::run(self.info, async |service| {
            self.serve(&service, async |producer| drive(&service, produce(producer, service.context())).await).await
        })
    }

    /// Connects a producer for use inside an application; see [`embed`].
    ///
    /// # Errors
    ///
    /// Fails if the configuration is not valid, if a schema is not registered, or at the connect timeout.
    pub async fn connect(self, config: embed::Config) -> Result<embed::Connected<Producer>, embed::Error> {
        embed::connect(self.info, config, async move |service, connected| {
            let share = async |producer: Producer| {
                connected.send(producer.clone()).ok();
                service.shutdown().wait().await;
                producer.close();
                Ok(())
            };
            self.serve(&service, share).await
        })
        .await
    }

    /// Connects a producer, passes it to `work`, and flushes it afterwards.
    async fn serve<F>(&self, service: &Service, work: F) -> Result<(), ServiceError>
    where
        F: AsyncFnOnce(Producer) -> Result<(), ServiceError>,
    {
        service.look_up(&self.topics).await?;
        let config = config::producer_config(service, &self.topics);
        let producer = Producer::connect(&config, &self.topics, service)?;
        let extensions = self.extensions.iter().map(|factory| factory(service));
        let producer = producer.with_extensions(extensions.collect::<Result<_, _>>()?);
        producer.await_topics(service).await?;
        if service.shutdown().is_set() {
            return Ok(());
        }
        service.readiness().started();
        let outcome = work(producer.clone()).await;
        outcome.and(tokio::task::block_in_place(|| producer.finish(ShutdownDeadline::FLUSH)))
    }
}

/// Runs the user's function until it returns or the shutdown deadline passes.
pub(crate) async fn drive(
    service: &Service,
    produce: impl Future<Output = Result<(), HandlerError>> + Send,
) -> Result<(), ServiceError> {
    let overdue = async {
        service.shutdown().wait().await;
        tokio::time::sleep(ShutdownDeadline::WORK).await;
    };
    tokio::select! {
        outcome = caught(produce) => match outcome {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(ServiceError::Producing { reason: error.to_string() }),
            Err(panic) => Err(ServiceError::Panicked { message: panic }),
        },
        () = overdue => {
            tracing::warn!("the service's function did not return within {:?} and was dropped", ShutdownDeadline::WORK);
            Ok(())
        }
    }
}
