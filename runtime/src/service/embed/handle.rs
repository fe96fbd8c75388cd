//! The handle through which an application observes and stops a service.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use tokio::sync::watch;
use tokio::time::timeout;

use super::probes::Probed;
use super::{Config, Error, ErrorKind, Outcome};
use crate::service::context::ServiceInfo;
use crate::service::metrics::Metrics;
use crate::service::readiness::{Need, Readiness, Report};
use crate::service::{Routes, Service, Shutdown, http, no_routes};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A service that runs inside an application. It is cheap to clone; dropping the last clone starts a graceful shutdown.
#[derive(Clone)]
#[must_use = "the service stops when its last handle is dropped"]
pub struct ServiceHandle(Arc<RunningService>);

struct RunningService {
    name: &'static str,
    shutdown: Shutdown,
    /// `None` if the service owns the process.
    _stop: Option<StopOnDrop>,
    outcome: watch::Receiver<Outcome>,
    readiness: Arc<Readiness>,
    metrics: Arc<Metrics>,
    router: Router,
}

/// The readiness of a service at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Health {
    /// Why the service is not ready; empty if it is.
    pub reasons: Vec<String>,
    /// The latest error of a record or a Kafka client.
    pub last_error: Option<String>,
    /// The consumer lag of the assigned partitions in records, if known.
    pub lag: Option<i64>,
}

impl Health {
    /// Whether the service is ready.
    pub fn is_ready(&self) -> bool {
        self.reasons.is_empty()
    }
}

impl ServiceHandle {
    pub(super) fn new(service: &Service, routes: Routes, outcome: watch::Receiver<Outcome>) -> Self {
        Self::with_guard(service, routes, outcome, Some(StopOnDrop(service.shutdown.clone())))
    }

    /// The handle of a service that owns the process. Its own function may wait for it, so it counts as stopped when the
    /// shutdown begins, and the exit code reports the rest.
    pub(crate) fn of_process(service: &Service) -> Self {
        Self::with_guard(service, no_routes(), outcome_at_shutdown(service, || {}), None)
    }

    /// A service without a cluster, which is ready until its shutdown. That calls `close`.
    pub(crate) fn in_memory(info: ServiceInfo, close: impl FnOnce() + Send + 'static) -> Self {
        let service = Config::new("unused:9092").into_service(info).expect("the test can start a thread");
        service.readiness.started();
        Self::new(&service, no_routes(), outcome_at_shutdown(&service, close))
    }

    fn with_guard(
        service: &Service,
        routes: Routes,
        outcome: watch::Receiver<Outcome>,
        stop: Option<StopOnDrop>,
    ) -> Self {
        Self(Arc::new(RunningService {
            name: service.context.service().name,
            shutdown: service.shutdown.clone(),
            _stop: stop,
            outcome,
            readiness: Arc::clone(&service.readiness),
            metrics: Arc::clone(&service.metrics),
            router: http::router(service, routes),
        }))
    }

    pub(super) fn probed(&self) -> Probed {
        Probed { name: self.0.name, readiness: Arc::clone(&self.0.readiness), metrics: Arc::clone(&self.0.metrics) }
    }

    /// Waits until the service is ready, however long that takes. Cancel-safe.
    ///
    /// # Errors
    ///
    /// Fails if the service stops first.
    pub async fn ready(&self) -> Result<(), Error> {
        while !self.health().is_ready() {
            if let Ok(error) = timeout(POLL_INTERVAL, self.early_stop()).await {
                return Err(error);
            }
        }
        Ok(())
    }

    /// The current readiness.
    pub fn health(&self) -> Health {
        let Report { reasons, last_error, .. } = self.0.readiness.report();
        Health { reasons, last_error, lag: self.0.metrics.lag() }
    }

    /// The current metrics, in Prometheus's text format.
    pub fn metrics(&self) -> String {
        self.0.metrics.text()
    }

    /// The routes `/health`, `/ready` and `/metrics`, and a processor's `/state` and `/commands`, for an axum 0.8 application.
    /// For several services, use [`embed::router`](super::router).
    pub fn router(&self) -> Router {
        self.0.router.clone()
    }

    /// Finishes the records in flight, flushes the output, commits offsets and leaves the group. It takes at most 20 s.
    ///
    /// # Errors
    ///
    /// Fails if the service had failed, or if queued records could not be delivered.
    pub async fn shutdown(&self) -> Result<(), Error> {
        self.0.shutdown.stop();
        self.stopped().await
    }

    /// Waits until the service has stopped, without asking it to. Cancel-safe.
    ///
    /// # Errors
    ///
    /// Returns the error that stopped the service.
    pub async fn stopped(&self) -> Result<(), Error> {
        let mut outcome = self.0.outcome.clone();
        let outcome = outcome.wait_for(Option::is_some).await.ok().and_then(|outcome| outcome.clone());
        outcome.expect("the watch thread publishes an outcome before it drops the channel")
    }

    /// Waits until a service that was expected to become ready has stopped, and returns the reason.
    pub(crate) async fn early_stop(&self) -> Error {
        self.stopped().await.err().unwrap_or_else(|| self.shut_down())
    }

    /// As [`early_stop`](Self::early_stop), but `None` while the service runs.
    pub(crate) fn stop_reason(&self) -> Option<Error> {
        Some(self.0.outcome.borrow().clone()?.err().unwrap_or_else(|| self.shut_down()))
    }

    fn shut_down(&self) -> Error {
        Error::new(ErrorKind::ShutDown, format!("`{}` has been shut down", self.0.name))
    }

    /// The error for a connection that has taken longer than `limit`, with what it is waiting for.
    pub(crate) fn timed_out(&self, limit: Duration) -> Error {
        let Health { reasons, last_error, .. } = self.health();
        let reasons: Vec<String> = reasons.into_iter().chain(last_error).collect();
        let message = format!("`{}` did not connect within {limit:?}: {}", self.0.name, reasons.join("; "));
        Error::new(ErrorKind::Timeout, message)
    }
}

fn outcome_at_shutdown(service: &Service, close: impl FnOnce() + Send + 'static) -> watch::Receiver<Outcome> {
    let (publish, outcome) = watch::channel(None);
    let (shutdown, readiness) = (service.shutdown.clone(), Arc::clone(&service.readiness));
    service.watch.spawn(async move {
        shutdown.wait().await;
        readiness.set_waiting(Need::Stop, "stopping");
        close();
        publish.send_replace(Some(shutdown.error().map(Error::of).map_or(Ok(()), Err)));
    });
    outcome
}

impl fmt::Debug for ServiceHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ServiceHandle").field(&self.0.name).finish()
    }
}

/// Starts a graceful shutdown when it is dropped.
pub(super) struct StopOnDrop(pub(super) Shutdown);

impl StopOnDrop {
    /// Holds the guard until the shutdown starts, or until the future is dropped.
    pub(super) async fn hold(self) {
        self.0.wait().await;
    }
}

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop();
    }
}
