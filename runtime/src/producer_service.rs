//! Runs a service that only produces records: the user's function, with startup and shutdown around it.

use std::fmt;
use std::future::Future;
use std::process::ExitCode;

use crate::client::config;
use crate::client::producer::startup::Startup;
use crate::client::producer::{Extension, Producer};
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::context::{Context, ServiceInfo};
use crate::service::embed::ServiceHandle;
use crate::service::panics::caught;
use crate::service::{self, Service, ServiceError, ShutdownDeadline, embed, no_routes};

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
            let work = async |producer: Producer| {
                let producer = producer.with_service(ServiceHandle::of_process(&service), None);
                drive(&service, produce(producer, service.context())).await
            };
            self.serve(&service, None, work).await
        })
    }

    /// Connects a producer for use inside an application, and waits for its topics and schemas; see [`embed`].
    ///
    /// # Errors
    ///
    /// Fails if the configuration is not valid, if a schema is not registered, or at the connect timeout.
    pub async fn connect_now(self, config: embed::Config) -> Result<Producer, embed::Error> {
        Ok(Producer::clone(&*self.connect(config).await?))
    }

    /// Returns a producer at once, and connects it in the background. Until then, each record waits for up to the connect
    /// timeout, and the service is not ready.
    ///
    /// # Errors
    ///
    /// Fails if the configuration is not valid, or outside a Tokio runtime. The handle and the records report later errors.
    pub fn connect_lazy(self, config: embed::Config) -> Result<Producer, embed::Error> {
        let startup = Startup::new(config.connect_timeout);
        let service = embed::create(self.info, config)?;
        let producer = self.create(&service).map_err(|error| embed::Error::of(&error))?;
        let (created, has_succeeded) = (producer.clone(), startup.has_succeeded.clone());
        let service = embed::start(service, no_routes(), async move |service| {
            self.share(&service, Some(created), |_| has_succeeded.set()).await
        })?;
        Ok(producer.with_service(service, Some(startup)))
    }

    /// As [`connect_now`](Self::connect_now), with the producer in a wrapper.
    #[doc(hidden)]
    pub async fn connect(self, config: embed::Config) -> Result<embed::Connected<Producer>, embed::Error> {
        let connected = embed::connect(self.info, config, async move |service, connected| {
            self.share(&service, None, |producer| drop(connected.send(producer.clone()))).await
        })
        .await?;
        let service = connected.service().clone();
        Ok(connected.map(|producer| producer.with_service(service, None)))
    }

    /// Announces the connected producer to an application, and keeps it open until the shutdown.
    async fn share(
        &self,
        service: &Service,
        created: Option<Producer>,
        announce: impl FnOnce(&Producer),
    ) -> Result<(), ServiceError> {
        let work = async |producer: Producer| {
            announce(&producer);
            service.shutdown().wait().await;
            producer.close();
            Ok(())
        };
        self.serve(service, created, work).await
    }

    fn create(&self, service: &Service) -> Result<Producer, ServiceError> {
        let config = config::producer_config(service, &self.topics);
        let producer = Producer::connect(&config, &self.topics, service)?;
        let extensions = self.extensions.iter().map(|factory| factory(service));
        Ok(producer.with_extensions(extensions.collect::<Result<_, _>>()?))
    }

    /// Connects a producer, passes it to `work`, and flushes it afterwards.
    async fn serve<F>(&self, service: &Service, created: Option<Producer>, work: F) -> Result<(), ServiceError>
    where
        F: AsyncFnOnce(Producer) -> Result<(), ServiceError>,
    {
        service.look_up(&self.topics).await?;
        let producer = created.map_or_else(|| self.create(service), Ok)?;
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
