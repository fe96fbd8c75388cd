//! A producer that writes to memory instead of a cluster.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use tokio::time::timeout;

use super::executor::Executor;
use super::{Written, register};
use crate::client::producer::Producer;
use crate::client::producer::target::Target;
use crate::producer_service::ProducerService;
use crate::record::error::HandlerError;
use crate::record::message::Message;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::service::ShutdownDeadline;
use crate::service::context::Context;
use crate::service::embed::ServiceHandle;
use crate::service::signal::StopSignal;

impl ProducerService {
    /// Returns a producer for a test, which needs no cluster. [`Producer::written`] returns its records.
    ///
    /// It acknowledges every record at once, until its [service](Producer::service) is shut down.
    pub fn in_memory(self) -> Producer {
        register(&self.topics, &BTreeMap::new());
        let producer = Producer::in_memory(&self.topics);
        let closing = producer.clone();
        producer.with_service(ServiceHandle::in_memory(self.info, move || closing.close()), None)
    }

    /// Runs the service's function in a test, without a cluster, and returns the records that it produced.
    ///
    /// Shutdown is requested after `limit`, and the function then has 10 seconds to return.
    ///
    /// # Errors
    ///
    /// If the function fails.
    pub fn run_in_memory<F, Fut>(self, limit: Duration, produce: F) -> Result<Written, HandlerError>
    where
        F: FnOnce(Producer, Context) -> Fut,
        Fut: Future<Output = Result<(), HandlerError>> + Send,
    {
        let stop_signal = StopSignal::new();
        let context = Context::new(self.info, "0".to_owned(), stop_signal.clone());
        let producer = self.in_memory();
        Executor::new().block_on(async {
            let mut producing = pin!(produce(producer.clone(), context));
            if let Ok(outcome) = timeout(limit, &mut producing).await {
                return outcome;
            }
            stop_signal.set();
            timeout(ShutdownDeadline::WORK, producing).await.unwrap_or(Ok(()))
        })?;
        Ok(Written::new(producer.take_written()))
    }
}

impl Producer {
    /// Takes the records that a producer [in memory](ProducerService::in_memory) has written to `topic` since the last
    /// call, in order.
    ///
    /// # Panics
    ///
    /// If the producer writes to a cluster, or a record cannot be decoded with the formats of `topic`.
    #[track_caller]
    pub fn written<K: Format, V: Format>(&self, topic: &Topic<K, V>) -> Vec<Message<K::Value, V::Value>> {
        let Target::Memory(memory) = &self.shared.client else {
            panic!("this producer writes to a cluster, and keeps no records; create it with `in_memory`");
        };
        let name = topic.cluster_name();
        Written::new(memory.take_of(name).into_iter().map(|record| (name, record)).collect()).take(topic)
    }
}
