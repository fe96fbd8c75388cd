//! The process around every service: settings, logs, metrics, readiness, the HTTP port, signals and the exit code.
//!
//! * [`settings`], [`own_settings`]: environment variables. [`context`]: the process context passed to handlers.
//! * [`logging`], [`metrics`], [`stage_counts`], [`readiness`], [`http`]: observability.
//! * [`look_up`]: schema id lookup at startup. [`error`]: fatal errors.
//! * [`signal`], [`shutdown`]: graceful shutdown. [`watch`]: the thread for HTTP and signals.
//! * [`backoff`], [`panics`]: retry delays, and panics in user code.

pub(crate) mod backoff;
pub mod context;
mod error;
mod http;
pub(crate) mod logging;
mod look_up;
pub(crate) mod metrics;
pub mod own_settings;
pub(crate) mod panics;
pub(crate) mod readiness;
pub(crate) mod settings;
mod shutdown;
pub(crate) mod signal;
pub(crate) mod stage_counts;
mod watch;

use std::io;
use std::io::Write as _;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use axum::Router;
use tokio::runtime::Handle;

use crate::librdkafka;
use crate::record::error::Chain;
use crate::schema::registry::Registry;
use context::{Context, ServiceInfo};
use metrics::Metrics;
use readiness::{Need, Readiness};
use settings::{Settings, StateAccess};
use signal::StopSignal;

pub(crate) use error::ServiceError;
pub(crate) use shutdown::ShutdownDeadline;

/// The exit code after a second signal, by the shell convention for SIGINT.
const ABORT_EXIT_CODE: u8 = 130;

/// The minimum number of worker threads, so that one blocking handler does not stall the others.
const MIN_THREADS: usize = 4;

/// The shared shutdown state: the stop signal, and the first error that caused it.
#[derive(Clone, Debug)]
pub(crate) struct Shutdown {
    stop_signal: StopSignal,
    error: Arc<OnceLock<ServiceError>>,
}

impl Shutdown {
    pub(crate) fn new() -> Self {
        Self { stop_signal: StopSignal::new(), error: Arc::default() }
    }

    /// Stops the service with exit code 1. Only the first error is retained.
    pub(crate) fn fail(&self, error: ServiceError) {
        let text = Chain(&error).to_string();
        // The full error, including its help, is printed when the process exits.
        tracing::error!("{}", text.lines().next().unwrap_or_default());
        self.error.set(error).ok();
        self.stop_signal.set();
    }

    /// Starts a graceful shutdown, as a signal does.
    pub(crate) fn stop(&self) {
        self.stop_signal.set();
    }

    /// The error that caused the shutdown, if any.
    pub(crate) fn error(&self) -> Option<&ServiceError> {
        self.error.get()
    }

    pub(crate) fn is_set(&self) -> bool {
        self.stop_signal.is_set()
    }

    pub(crate) async fn wait(&self) {
        self.stop_signal.wait().await;
    }
}

/// The resources shared by the components of a running service.
#[derive(Debug)]
pub(crate) struct Service {
    settings: Settings,
    context: Context,
    ending: Shutdown,
    readiness: Arc<Readiness>,
    metrics: Arc<Metrics>,
    registry: Registry,
    watch: Handle,
    /// Where the HTTP port is bound.
    http: SocketAddr,
}

impl Service {
    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    pub(crate) fn context(&self) -> Context {
        self.context.clone()
    }

    pub(crate) fn ending(&self) -> &Shutdown {
        &self.ending
    }

    pub(crate) fn readiness(&self) -> &Arc<Readiness> {
        &self.readiness
    }

    pub(crate) fn metrics(&self) -> &Arc<Metrics> {
        &self.metrics
    }

    pub(crate) fn registry(&self) -> &Registry {
        &self.registry
    }

    pub(crate) fn http(&self) -> SocketAddr {
        self.http
    }

    /// The runtime of the watch thread, whose timers fire even when handlers block all other threads.
    pub(crate) fn watch(&self) -> &Handle {
        &self.watch
    }

    /// Reports a reason in `/ready`, and logs it if it has changed.
    pub(crate) fn waits(&self, need: Need, reason: &str) {
        if self.readiness.waits(need, reason) {
            tracing::warn!("{reason}");
        }
    }

    /// Reports a reason in `/ready` without logging it, for the normal phases of startup.
    pub(crate) fn waits_quietly(&self, need: Need, reason: &str) {
        self.readiness.waits(need, reason);
    }

    /// Sleeps until the pause elapses or shutdown starts.
    pub(crate) async fn pause(&self, pause: Duration) {
        tokio::time::timeout(pause, self.ending.wait()).await.ok();
    }
}

/// How long to wait for Kafka clients to close. A client held by a stuck handler never closes.
const CLIENT_CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// The properties of the HTTP port that additional routes need.
pub(crate) struct HttpPort {
    pub(crate) bound: SocketAddr,
    /// Who may read state through it.
    pub(crate) access: StateAccess,
    pub(crate) readiness: Arc<Readiness>,
}

/// Builds the routes that a service has besides `/health`, `/ready` and `/metrics`.
pub(crate) type Routes = Box<dyn FnOnce(HttpPort) -> Router + Send>;

/// Runs `body` as a service, with the startup and shutdown that all kinds of service share.
pub(crate) fn run(info: ServiceInfo, body: impl AsyncFnOnce(Service) -> Result<(), ServiceError>) -> ExitCode {
    run_reporting(info, failed, body)
}

/// Reports a fatal error, and returns the exit code.
pub(crate) type ErrorReporter = fn(&ServiceError) -> ExitCode;

/// Like [`run`], but a fatal error goes to `report` instead of stderr.
pub(crate) fn run_reporting<F>(info: ServiceInfo, report: ErrorReporter, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    run_process(info, Box::new(|_| Router::new()), report, body)
}

/// Like [`run`], with additional HTTP routes.
pub(crate) fn run_with_routes<F>(info: ServiceInfo, routes: Routes, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    run_process(info, routes, failed, body)
}

fn run_process<F>(info: ServiceInfo, routes: Routes, report: ErrorReporter, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    librdkafka::share_arenas();
    let settings = match Settings::from_env() {
        Ok(settings) => settings,
        Err(error) => return report(&error.into()),
    };
    logging::begin(settings.log_filter(), settings.log_format());
    let threads = thread::available_parallelism().map_or(MIN_THREADS, |cores| cores.get().max(MIN_THREADS));
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return report(&ServiceError::Threads(error)),
    };
    let watch = match watch::begin() {
        Ok(watch) => watch,
        Err(error) => return report(&ServiceError::Threads(error)),
    };
    let ending = Shutdown::new();
    let watchdog = watch.spawn(shutdown::watchdog(ending.clone()));
    let code = runtime.block_on(async {
        match open(info, settings, routes, watch, ending).await {
            Ok(service) => run_until_ended(service, report, body).await,
            Err(error) => report(&error),
        }
    });
    // A handler that blocks its thread must not prevent the process from exiting.
    runtime.shutdown_timeout(Duration::from_millis(200));
    librdkafka::wait_for_clients(CLIENT_CLOSE_TIMEOUT);
    watchdog.abort();
    code
}

async fn run_until_ended<F>(service: Service, report: ErrorReporter, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    let (watch, ending) = (service.watch.clone(), service.ending.clone());
    watch.spawn(watch::report_stopping(ending.clone(), Arc::clone(&service.readiness)));
    let second_signal = watch.spawn(watch::second_signal(ending.clone(), Arc::clone(&service.readiness)));
    let outcome = tokio::select! {
        outcome = body(service) => outcome,
        _ = second_signal => return aborted(),
    };
    match (ending.error(), outcome) {
        (Some(error), _) => report(error),
        (None, Err(error)) => report(&error),
        (None, Ok(())) => {
            tracing::info!("ended");
            ExitCode::SUCCESS
        }
    }
}

async fn open(
    info: ServiceInfo,
    settings: Settings,
    routes: Routes,
    watch: Handle,
    ending: Shutdown,
) -> Result<Service, ServiceError> {
    let readiness = Arc::new(Readiness::new());
    let metrics = Metrics::new();
    let (access, ready) = (settings.http_state().clone(), Arc::clone(&readiness));
    let routes = move |bound| routes(HttpPort { bound, access, readiness: ready });
    let serving = http::serve(settings.http_listen().to_owned(), Arc::clone(&readiness), Arc::clone(&metrics), routes);
    let serving = watch.spawn(serving).await;
    let address = serving.map_err(|error| ServiceError::Threads(error.into()))??;
    tracing::info!(
        topology = info.topology,
        service = info.name,
        instance = settings.instance(),
        "listening on http://{address}"
    );
    let registry = Registry::new(settings.registry());
    #[cfg(feature = "tls")]
    let registry = registry.trusting(settings.security().ca_file.as_deref())?;
    let context = Context::new(info, settings.instance().to_owned(), ending.stop_signal.clone());
    Ok(Service { settings, context, ending, readiness, metrics, registry, watch, http: address })
}

fn aborted() -> ExitCode {
    tracing::warn!("aborted by a second signal; in-flight records were not committed");
    ExitCode::from(ABORT_EXIT_CODE)
}

/// Prints a fatal error directly to stderr, so that it is visible regardless of `TOPOLOGY_LOG`.
pub(crate) fn failed(error: &ServiceError) -> ExitCode {
    // A failed write to stderr cannot be reported anywhere.
    writeln!(io::stderr(), "error: {}", Chain(error)).ok();
    ExitCode::FAILURE
}
