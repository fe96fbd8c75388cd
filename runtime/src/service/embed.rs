//! Runs services inside an application that has its own `main`.
//!
//! [`Consumer::spawn`](crate::Consumer::spawn), [`Processor::spawn`](crate::Processor::spawn) and
//! [`Producer::service`](crate::Producer::service) return a [`ServiceHandle`]. Handlers run on the application's Tokio
//! runtime. Nothing here installs a signal handler or a tracing subscriber, opens a port, reads the command line or exits
//! the process.
//!
//! Await [`ServiceHandle::shutdown`] before `main` returns: it reports whether queued records were delivered.

mod config;
mod error;
mod handle;
mod probes;

use std::ops::Deref;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread;

use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tokio::time::{sleep, timeout};

use super::context::ServiceInfo;
use super::readiness::{Need, Readiness};
use super::{Routes, Service, ServiceError, Shutdown, ShutdownDeadline, logging, no_routes, panics};
use handle::StopOnDrop;

pub use axum::Router;
pub use config::Config;
pub use error::{Error, ErrorKind};
pub use handle::{Health, ServiceHandle};
pub use probes::router;

/// What `connect`, the earlier form of `connect_now`, returns. It dereferences to the client, and is cheap to clone.
#[derive(Clone, Debug)]
pub struct Connected<C> {
    client: C,
    service: ServiceHandle,
}

impl<C> Connected<C> {
    /// The handle for health, metrics and shutdown.
    pub fn service(&self) -> &ServiceHandle {
        &self.service
    }

    /// Wraps the client in another type.
    pub fn map<D>(self, wrap: impl FnOnce(C) -> D) -> Connected<D> {
        Connected { client: wrap(self.client), service: self.service }
    }
}

impl<C> Deref for Connected<C> {
    type Target = C;

    fn deref(&self) -> &C {
        &self.client
    }
}

/// How a service ended; `None` while it runs.
type Outcome = Option<Result<(), Error>>;

/// Starts `body` as a service of the current Tokio runtime.
///
/// `body` gets a thread, because it calls librdkafka functions that block. The tasks that it spawns run on the runtime.
pub(crate) fn spawn<F>(info: ServiceInfo, config: Config, routes: Routes, body: F) -> Result<ServiceHandle, Error>
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError> + Send + 'static,
{
    start(create(info, config)?, routes, body)
}

/// Validates the configuration of a service that will run on the current Tokio runtime.
pub(crate) fn create(info: ServiceInfo, config: Config) -> Result<Service, Error> {
    if Handle::try_current().is_err() {
        let message = format!("cannot start `{}` outside a Tokio runtime; use `run` instead", info.name);
        return Err(Error::new(ErrorKind::Config, message));
    }
    config.into_service(info).map_err(|error| Error::of(&error))
}

/// As [`spawn`], for the result of [`create`].
pub(crate) fn start<F>(service: Service, routes: Routes, body: F) -> Result<ServiceHandle, Error>
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError> + Send + 'static,
{
    let (runtime, info) = (Handle::current(), service.context.service());
    let (publish, outcome) = watch::channel(None);
    let (finish, finished) = oneshot::channel();
    let handle = ServiceHandle::new(&service, routes, outcome.clone());
    service.watch.spawn(supervise(
        info.name,
        finished,
        service.shutdown.clone(),
        Arc::clone(&service.readiness),
        publish,
    ));
    stop_with_runtime(&runtime, &service, outcome);
    let run = move || {
        let outcome = catch_unwind(AssertUnwindSafe(|| runtime.block_on(body(service))));
        super::closing::wait();
        let panicked = |panic: Box<_>| Err(ServiceError::Panicked { message: panics::message(&*panic) });
        finish.send(outcome.unwrap_or_else(panicked)).ok();
    };
    let thread = thread::Builder::new().name("service".to_owned()).spawn(run);
    thread.map(|_| handle).map_err(|error| Error::of(&ServiceError::Threads(error)))
}

/// Starts `body` as a service, and waits until `body` has connected and sent its client.
pub(crate) async fn connect<C, F>(info: ServiceInfo, config: Config, body: F) -> Result<Connected<C>, Error>
where
    C: Send + 'static,
    F: AsyncFnOnce(Service, oneshot::Sender<C>) -> Result<(), ServiceError> + Send + 'static,
{
    let (limit, (sender, client)) = (config.connect_timeout, oneshot::channel());
    let service = spawn(info, config, no_routes(), async move |service| body(service, sender).await)?;
    match timeout(limit, client).await {
        Ok(Ok(client)) => Ok(Connected { client, service }),
        Ok(Err(_)) => Err(service.early_stop().await),
        Err(_) => Err(service.timed_out(limit)),
    }
}

/// Publishes the outcome of a service, at the latest when its shutdown runs out of time. Runs on the watch thread.
async fn supervise(
    name: &'static str,
    finished: oneshot::Receiver<Result<(), ServiceError>>,
    shutdown: Shutdown,
    readiness: Arc<Readiness>,
    publish: watch::Sender<Outcome>,
) {
    let overdue = async {
        shutdown.wait().await;
        readiness.set_waiting(Need::Stop, "stopping");
        report_failure(name, &shutdown, &readiness);
        sleep(ShutdownDeadline::PROCESS).await;
    };
    let outcome = tokio::select! {
        outcome = finished => outcome.unwrap_or(Ok(())),
        () = overdue => Err(ServiceError::ShutdownTimeout),
    };
    // Set the stop signal in either case, which ends the service's other threads and tasks.
    match outcome {
        Ok(()) => shutdown.stop(),
        Err(error) => shutdown.fail(error),
    }
    readiness.set_waiting(Need::Stop, "stopping");
    report_failure(name, &shutdown, &readiness);
    publish.send_replace(Some(shutdown.error().map(Error::of).map_or(Ok(()), Err)));
}

/// Fails `/health` and logs the error once, if the service has failed. The application may never ask for the outcome.
fn report_failure(name: &str, shutdown: &Shutdown, readiness: &Readiness) {
    let Some(error) = shutdown.error().map(Error::of) else { return };
    if readiness.set_waiting(Need::Restart, format!("failed: {error}")) {
        logging::error(&format!("`{name}` has failed: {error}"));
    }
}

/// Stops the service when its runtime shuts down, and makes the runtime wait until the service has stopped. Otherwise
/// queued records would be lost when `main` returns, and a consumer would hold partitions that no task processes.
fn stop_with_runtime(runtime: &Handle, service: &Service, mut outcome: watch::Receiver<Outcome>) {
    let (guard, watch) = (StopOnDrop(service.shutdown.clone()), service.watch.clone());
    runtime.spawn(guard.hold());
    runtime.spawn_blocking(move || watch.block_on(outcome.wait_for(Option::is_some)).is_ok());
}
