//! The service that only produces: a person's function, and the process around it.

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
use crate::service::{self, Service, ServiceError, ShutdownDeadline};

/// A service that produces from its own source: a timer, a socket, a file.
///
/// The function given to [`run`](Self::run) is called once the cluster knows the topics and the registry their
/// schemas. When the service is asked to end it has 10 seconds to notice through its [`Context`]; then it is dropped.
/// What was sent is flushed before the process ends.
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
    /// Begins a service.
    pub fn new(info: ServiceInfo) -> Self {
        Self { info, topics: Vec::new(), extensions: Vec::new() }
    }

    /// Names a topic that the service produces to.
    #[must_use]
    pub fn topic<K: Format, V: Format>(mut self, topic: Topic<K, V>) -> Self {
        self.topics.push(TopicSchemas::of(topic));
        self
    }

    /// Runs the service until its function returns or the process is asked to end.
    ///
    /// Exit code 0 when the function returned `Ok` or the process was asked to end; 1 with a message on stderr
    /// otherwise.
    pub fn run<F, Fut>(self, produce: F) -> ExitCode
    where
        F: FnOnce(Producer, Context) -> Fut,
        Fut: Future<Output = Result<(), HandlerError>> + Send,
    {
        service::run(self.info, async |service| {
            service.look_up(&self.topics).await?;
            let config = config::producer_config(&service, &self.topics);
            let producer = Producer::connect(&config, &self.topics, &service)?;
            let extensions = self.extensions.iter().map(|factory| factory(&service));
            let producer = producer.with_extensions(extensions.collect::<Result<_, _>>()?);
            producer.await_topics(&service).await?;
            if service.ending().is_set() {
                return Ok(());
            }
            service.readiness().started();
            let outcome = drive(&service, produce(producer.clone(), service.context())).await;
            let flushed = tokio::task::block_in_place(|| producer.finish(ShutdownDeadline::FLUSH));
            outcome.and(flushed)
        })
    }
}

/// Runs a person's function until it has ended, or is overdue.
pub(crate) async fn drive(
    service: &Service,
    produce: impl Future<Output = Result<(), HandlerError>> + Send,
) -> Result<(), ServiceError> {
    let overdue = async {
        service.ending().wait().await;
        tokio::time::sleep(ShutdownDeadline::WORK).await;
    };
    tokio::select! {
        outcome = caught(produce) => match outcome {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(ServiceError::Producing { reason: error.to_string() }),
            Err(panic) => Err(ServiceError::Panicked { message: panic }),
        },
        () = overdue => {
            tracing::warn!("the service's function did not end within {:?} and was dropped", ShutdownDeadline::WORK);
            Ok(())
        }
    }
}
