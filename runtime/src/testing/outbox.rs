//! Runs the function of a service with an outbox without a cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use super::executor::Executor;
use super::{Written, register};
use crate::outbox::{Outbox, OutboxService, Storage};
use crate::record::error::HandlerError;
use crate::service::context::Context;

impl<D: Storage> OutboxService<D> {
    /// Runs the service's function in a test, without Kafka, and returns the records that it inserted and committed.
    ///
    /// Shutdown is requested after `limit`, and the function then has 10 seconds to return. Missing outbox tables are
    /// created.
    ///
    /// # Errors
    ///
    /// If the function or a database operation fails.
    pub fn run_in_memory<F, Fut>(self, url: &str, limit: Duration, produce: F) -> Result<Written, HandlerError>
    where
        F: FnOnce(Outbox<D>, Context) -> Fut,
        Fut: Future<Output = Result<(), HandlerError>> + Send,
    {
        register(&self.topics, &BTreeMap::new());
        Executor::new().block_on(self.run_without_relay(url, limit, produce)).map(Written::new)
    }
}
