//! Ties the producer that an application holds to its service, which may still be connecting.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::task::coop::unconstrained;
use tokio::time::sleep;

use super::Producer;
use crate::record::error::SendError;
use crate::service::embed::{Error, ErrorKind, ServiceHandle};
use crate::service::signal::StopSignal;

/// The startup of a producer that was handed out before it had connected. No record can be encoded until it has ended,
/// because the schema ids are unknown.
pub(crate) struct Startup {
    pub(crate) has_succeeded: StopSignal,
    /// How long each record waits for it.
    timeout: Duration,
    /// A fair lock, which keeps the waiting records in order. Each of them holds a clone.
    order: Arc<Mutex<()>>,
}

/// Holds back the records that came later, until the client has accepted this one.
pub(super) type Turn = OwnedMutexGuard<()>;

impl Startup {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { has_succeeded: StopSignal::new(), timeout, order: Arc::default() }
    }
}

impl Producer {
    /// The handle for health, metrics and shutdown.
    ///
    /// Inside [`run`](crate::ProducerService::run), `shutdown` and `stopped` return when the shutdown begins.
    #[expect(clippy::missing_panics_doc, reason = "a producer without a service never leaves this crate")]
    pub fn service(&self) -> &ServiceHandle {
        self.service.as_ref().expect("every producer that user code receives has a service")
    }

    /// The clone for user code, which keeps the service running.
    pub(crate) fn with_service(self, service: ServiceHandle, startup: Option<Startup>) -> Self {
        Self { service: Some(service), startup: startup.map(Arc::new), ..self }
    }

    pub(crate) fn is_starting(&self) -> bool {
        self.startup.as_ref().is_some_and(|startup| !startup.has_succeeded.is_set())
    }

    /// Whether a new record has to wait for the startup, or behind the records that have waited for it.
    #[inline]
    pub(super) fn needs_turn(&self) -> bool {
        self.startup.as_ref().is_some_and(|it| !it.has_succeeded.is_set() || Arc::strong_count(&it.order) > 1)
    }

    /// Waits until a record for `topic` can be encoded, and the earlier ones have been accepted.
    pub(super) async fn await_turn(&self, topic: &'static str) -> Result<Option<Turn>, SendError> {
        let Some(Startup { has_succeeded, timeout, order }) = self.startup.as_deref() else { return Ok(None) };
        let turn = async {
            let turn = Arc::clone(order).lock_owned().await;
            has_succeeded.wait().await;
            turn
        };
        let first = async {
            tokio::select! {
                biased;
                turn = turn => Ok(turn),
                error = self.service().early_stop() => Err(error),
                () = sleep(*timeout) => Err(self.service().timed_out(*timeout)),
            }
        };
        // The record must take its place at its first poll, even if the task has used up its budget.
        unconstrained(first).await.map(Some).map_err(|error| refusal(topic, &error))
    }

    /// The error for a record that cannot wait for the startup.
    pub(crate) fn not_connected(&self, topic: &str) -> SendError {
        match self.service().stop_reason() {
            Some(error) => refusal(topic, &error),
            None => {
                SendError::Unavailable { topic: topic.to_owned(), reason: "the producer has not connected yet".into() }
            }
        }
    }
}

fn refusal(topic: &str, error: &Error) -> SendError {
    let topic = topic.to_owned();
    match error.kind() {
        ErrorKind::ShutDown => SendError::Closed { topic },
        _ => SendError::Unavailable { topic, reason: error.to_string() },
    }
}
