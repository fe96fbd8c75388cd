//! Ties the producer that an application holds to its service, which may still be connecting.

use std::time::Duration;

use tokio::time::sleep;

use super::Producer;
use crate::record::error::SendError;
use crate::service::embed::{ErrorKind, ServiceHandle};
use crate::service::signal::StopSignal;

/// The startup of a producer that was handed out before it had connected. No record can be encoded until it has ended,
/// because the schema ids are unknown.
#[derive(Clone)]
pub(crate) struct Startup {
    pub(crate) has_succeeded: StopSignal,
    /// How long each record waits for it.
    pub(crate) timeout: Duration,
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
        Self { service: Some(service), startup, ..self }
    }

    #[inline]
    pub(crate) fn is_starting(&self) -> bool {
        self.startup.as_ref().is_some_and(|startup| !startup.has_succeeded.is_set())
    }

    /// Waits until a record for `topic` can be encoded.
    pub(super) async fn await_startup(&self, topic: &'static str) -> Result<(), SendError> {
        let Some(Startup { has_succeeded, timeout }) = &self.startup else { return Ok(()) };
        let error = tokio::select! {
            biased;
            () = has_succeeded.wait() => return Ok(()),
            error = self.service().early_stop() => error,
            () = sleep(*timeout) => self.service().timed_out(*timeout),
        };
        let topic = topic.to_owned();
        Err(match error.kind() {
            ErrorKind::ShutDown => SendError::Closed { topic },
            _ => SendError::Unavailable { topic, reason: error.to_string() },
        })
    }
}
