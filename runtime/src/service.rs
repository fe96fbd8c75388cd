//! The process around a service, the same for all three kinds: settings, logs, HTTP, signals, exit code.
//!
//! * [`look_up`]: the ids of its schemas.
//! * [`shutdown`]: the time limits of a shutdown.
//! * [`watch`]: the thread for HTTP and signals.

mod look_up;
mod shutdown;
mod watch;

use std::fmt;
use std::io::{self, Write as _};
#[cfg(feature = "streams")]
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use tokio::runtime::Handle;

use crate::context::{Context, ServiceInfo};
use crate::error::{Chain, SendError};
use crate::http;
use crate::logging;
use crate::metrics::Metrics;
use crate::native;
use crate::readiness::{Need, Readiness};
use crate::registry::{Registry, RegistryError};
use crate::settings::{Settings, SettingsError};
use crate::stopping::Stopping;
#[cfg(feature = "streams")]
use crate::stream::queries::Queries;

pub(crate) use shutdown::ShutdownDeadline;

/// The exit code after a second signal, as shells count it for SIGINT.
const ABORTED: u8 = 130;

/// Handlers should not block their thread; when one does, the others have these left.
const MIN_THREADS: usize = 4;

/// Why a service ended with exit code 1.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ServiceError {
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error("cannot listen on {address} (TOPOLOGY_HTTP_LISTEN)")]
    Listen {
        address: String,
        #[source]
        cause: io::Error,
    },
    #[error("cannot start threads")]
    Threads(#[source] io::Error),
    #[error("the Kafka client cannot be created: {reason}")]
    Client { reason: String },
    #[error("the Kafka client gave up: {reason}")]
    Fatal { reason: String },
    #[error("schema `{schema}` is not registered under subject `{subject}`\n  help: run `topology apply`")]
    Unregistered { schema: &'static str, subject: String },
    #[error("the schema of subject `{subject}` cannot be looked up")]
    Registry {
        subject: String,
        #[source]
        cause: RegistryError,
    },
    #[cfg(feature = "tls")]
    #[error(transparent)]
    Trust(#[from] crate::registry::TrustError),
    #[error("{records} records were not acknowledged within {waited:?} and may be lost")]
    Unflushed { records: usize, waited: Duration },
    #[error(transparent)]
    Lost(SendError),
    #[error("the service's function failed: {reason}")]
    Producing { reason: String },
    #[error("the service's function {message}")]
    Panicked { message: String },
    #[cfg(feature = "streams")]
    #[error(
        "topic `{topic}` holds the state of another version of this flow\n  help: what the flow keeps has changed. Give the \
         stage another name, so that it begins anew beside the old state; make that anew with `topology replay`; empty \
         everything with `topology processors reset`, or make an aggregate anew from its events with `topology aggregates rebuild`; or go back to the version that \
         wrote it"
    )]
    Foreign { topic: String },
    #[cfg(feature = "streams")]
    #[error(
        "nothing is kept of the aggregates that have their history in {events}[{partition}], so each would begin anew\n  help: their \
         changelog was deleted, or their group is another one. The events are whole: `topology aggregates rebuild` makes it anew \
         from them"
    )]
    Forgotten { events: &'static str, partition: i32 },
    #[cfg(feature = "streams")]
    #[error(
        "TOPOLOGY_STATE_FOLDER is not set, and this flow has its state on disk (`state: disk`)\n  help: name a folder with \
         room for it; what is there can be deleted while the service does not run"
    )]
    NoStateFolder,
    #[cfg(feature = "streams")]
    #[error("what the flow keeps is on disk, which does not do its part")]
    Disk(#[source] io::Error),
    #[cfg(feature = "outbox")]
    #[error("the address of the database is not understood: {reason}")]
    Database { reason: String },
    #[error("{record}\n  help: {help}")]
    Record { record: String, help: String },
}

impl ServiceError {
    pub(crate) fn client(error: impl fmt::Display) -> Self {
        Self::Client { reason: error.to_string() }
    }
}

/// The shared end of a service: the signal, and the first error that caused it.
#[derive(Clone, Debug)]
pub(crate) struct Ending {
    stopping: Stopping,
    error: Arc<OnceLock<ServiceError>>,
}

impl Ending {
    pub(crate) fn new() -> Self {
        Self { stopping: Stopping::new(), error: Arc::default() }
    }

    /// Ends the service with exit code 1. The first error counts.
    pub(crate) fn fail(&self, error: ServiceError) {
        let text = Chain(&error).to_string();
        // The whole of it, with what helps, is written when the process ends.
        tracing::error!("{}", text.lines().next().unwrap_or_default());
        self.error.set(error).ok();
        self.stopping.set();
    }

    /// Ends the service as a signal does.
    #[cfg(feature = "streams")]
    pub(crate) fn stop(&self) {
        self.stopping.set();
    }

    /// Why the service ends, if it is not because it was asked to.
    pub(crate) fn error(&self) -> Option<&ServiceError> {
        self.error.get()
    }

    pub(crate) fn is_set(&self) -> bool {
        self.stopping.is_set()
    }

    pub(crate) async fn wait(&self) {
        self.stopping.wait().await;
    }
}

/// What the parts of a running service share.
#[derive(Debug)]
pub(crate) struct Service {
    settings: Settings,
    context: Context,
    ending: Ending,
    readiness: Arc<Readiness>,
    metrics: Arc<Metrics>,
    registry: Registry,
    watch: Handle,
    /// Where the HTTP port is bound.
    #[cfg(feature = "streams")]
    http: SocketAddr,
    #[cfg(feature = "streams")]
    queries: Arc<Queries>,
}

impl Service {
    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    pub(crate) fn context(&self) -> Context {
        self.context.clone()
    }

    pub(crate) fn ending(&self) -> &Ending {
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

    #[cfg(feature = "streams")]
    pub(crate) fn http(&self) -> SocketAddr {
        self.http
    }

    /// What is asked from outside.
    #[cfg(feature = "streams")]
    pub(crate) fn queries(&self) -> &Arc<Queries> {
        &self.queries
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

/// Runs a service of any kind: everything before and after `body`.
pub(crate) fn run<F>(info: ServiceInfo, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    native::share_arenas();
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
    let ending = Ending::new();
    let watchdog = watch.spawn(shutdown::watchdog(ending.clone()));
    let code = runtime.block_on(run_until_ended(info, settings, watch, ending, body));
    // A handler that blocks its thread must not keep the process.
    runtime.shutdown_timeout(Duration::from_millis(200));
    native::wait_for_clients(CLIENTS);
    watchdog.abort();
    code
}

async fn run_until_ended<F>(info: ServiceInfo, settings: Settings, watch: Handle, ending: Ending, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    let service = match open(info, settings, watch.clone(), ending.clone()).await {
        Ok(service) => service,
        Err(error) => return failed(&error),
    };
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

async fn open(info: ServiceInfo, settings: Settings, watch: Handle, ending: Ending) -> Result<Service, ServiceError> {
    let readiness = Arc::new(Readiness::new());
    let metrics = Arc::new(Metrics::new());
    #[cfg(feature = "streams")]
    let queries = Arc::new(Queries::default());
    #[cfg(feature = "streams")]
    let routes = {
        let (sharing, queries, readiness) =
            (settings.http_state().clone(), Arc::clone(&queries), Arc::clone(&readiness));
        move |bound| http::state::router(http::state::Front { service: info.name, sharing, bound, queries, readiness })
    };
    #[cfg(not(feature = "streams"))]
    let routes = |_| axum::Router::new();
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
    let context = Context::new(info, settings.instance().to_owned(), ending.stopping.clone());
    Ok(Service {
        settings,
        context,
        ending,
        readiness,
        metrics,
        registry,
        watch,
        #[cfg(feature = "streams")]
        http: address,
        #[cfg(feature = "streams")]
        queries,
    })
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
