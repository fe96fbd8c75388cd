//! The process around every service: settings, logs, metrics, readiness, the HTTP port, signals and the exit code.
//!
//! * [`settings`], [`own_settings`]: environment variables. [`context`]: what a handler can ask about its process.
//! * [`logging`], [`metrics`], [`stage_counts`], [`readiness`], [`http`]: what the service reports.
//! * [`look_up`]: the ids of its schemas. [`error`]: why it can fail.
//! * [`signal`], [`shutdown`]: how it stops. [`watch`]: the thread for HTTP and signals.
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

/// The exit code after a second signal, as shells count it for SIGINT.
const ABORTED: u8 = 130;

/// Handlers should not block their thread; when one does, the others have these left.
const MIN_THREADS: usize = 4;

/// The shared end of a service: the signal, and the first error that caused it.
#[derive(Clone, Debug)]
pub(crate) struct Shutdown {
    stop_signal: StopSignal,
    error: Arc<OnceLock<ServiceError>>,
}

impl Shutdown {
    pub(crate) fn new() -> Self {
        Self { stop_signal: StopSignal::new(), error: Arc::default() }
    }

    /// Ends the service with exit code 1. The first error counts.
    pub(crate) fn fail(&self, error: ServiceError) {
        let text = Chain(&error).to_string();
        // The whole of it, with what helps, is written when the process ends.
        tracing::error!("{}", text.lines().next().unwrap_or_default());
        self.error.set(error).ok();
        self.stop_signal.set();
    }

    /// Ends the service as a signal does.
    pub(crate) fn stop(&self) {
        self.stop_signal.set();
    }

    /// Why the service ends, if it is not because it was asked to.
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

/// What the parts of a running service share.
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

    /// The thread whose clock runs even when handlers block all others.
    pub(crate) fn watch(&self) -> &Handle {
        &self.watch
    }

    /// Makes a reason visible in `/ready`, and in the log when it is news.
    pub(crate) fn waits(&self, need: Need, reason: &str) {
        if self.readiness.waits(need, reason) {
            tracing::warn!("{reason}");
        }
    }

    /// Makes a reason visible in `/ready` that every start passes through.
    pub(crate) fn waits_quietly(&self, need: Need, reason: &str) {
        self.readiness.waits(need, reason);
    }

    /// Sleeps, but not beyond the end of the service.
    pub(crate) async fn pause(&self, pause: Duration) {
        tokio::time::timeout(pause, self.ending.wait()).await.ok();
    }
}

/// How long clients may take to end after the service. One that a hanging handler holds never does.
const CLIENTS: Duration = Duration::from_millis(500);

/// What additional routes know about the HTTP port.
pub(crate) struct HttpPort {
    pub(crate) bound: SocketAddr,
    /// Who may read state through it.
    pub(crate) access: StateAccess,
    pub(crate) readiness: Arc<Readiness>,
}

/// Builds the routes that a service has besides `/health`, `/ready` and `/metrics`.
pub(crate) type Routes = Box<dyn FnOnce(HttpPort) -> Router + Send>;

/// Runs a service of any kind: everything before and after `body`.
pub(crate) fn run(info: ServiceInfo, body: impl AsyncFnOnce(Service) -> Result<(), ServiceError>) -> ExitCode {
    run_with_routes(info, Box::new(|_| Router::new()), body)
}

/// Like [`run`], with additional HTTP routes.
pub(crate) fn run_with_routes<F>(info: ServiceInfo, routes: Routes, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    librdkafka::share_arenas();
    let settings = match Settings::from_env() {
        Ok(settings) => settings,
        Err(error) => return failed(&error.into()),
    };
    logging::begin(settings.log_filter(), settings.log_format());
    let threads = thread::available_parallelism().map_or(MIN_THREADS, |cores| cores.get().max(MIN_THREADS));
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return failed(&ServiceError::Threads(error)),
    };
    let watch = match watch::begin() {
        Ok(watch) => watch,
        Err(error) => return failed(&ServiceError::Threads(error)),
    };
    let ending = Shutdown::new();
    let watchdog = watch.spawn(shutdown::watchdog(ending.clone()));
    let code = runtime.block_on(async {
        match open(info, settings, routes, watch, ending).await {
            Ok(service) => run_until_ended(service, body).await,
            Err(error) => failed(&error),
        }
    });
    // A handler that blocks its thread must not keep the process.
    runtime.shutdown_timeout(Duration::from_millis(200));
    librdkafka::wait_for_clients(CLIENTS);
    watchdog.abort();
    code
}

async fn run_until_ended<F>(service: Service, body: F) -> ExitCode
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
        (Some(error), _) => failed(error),
        (None, Err(error)) => failed(&error),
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
    let metrics = Arc::new(Metrics::new());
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
    tracing::warn!("aborted by a second signal; records in work were not committed");
    ExitCode::from(ABORTED)
}

/// The one place that writes to stderr besides the log: the reason must be seen whatever `TOPOLOGY_LOG` says.
pub(crate) fn failed(error: &ServiceError) -> ExitCode {
    // Nothing is left to tell about a stderr that cannot be written.
    writeln!(io::stderr(), "error: {}", Chain(error)).ok();
    ExitCode::FAILURE
}
