//! Runs the function of a producer service without a cluster.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use tokio::time::timeout;

use super::{Written, register, runtime};
use crate::client::producer::Producer;
use crate::producer_service::ProducerService;
use crate::record::error::HandlerError;
use crate::service::ShutdownDeadline;
use crate::service::context::Context;
use crate::service::signal::StopSignal;

impl ProducerService {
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
        register(&self.topics, &BTreeMap::new());
        let (producer, stop_signal) = (Producer::in_memory(&self.topics), StopSignal::new());
        let context = Context::new(self.info, "0".to_owned(), stop_signal.clone());
        runtime().block_on(async {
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
