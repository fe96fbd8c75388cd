//! The infrastructure of every service: settings, logs, metrics, readiness, HTTP routes and shutdown.
//!
//! * [`process`] runs a service as a whole process; [`embed`] runs it inside an application.
//! * [`settings`], [`own_settings`]: environment variables. [`context`]: the process context passed to handlers.
//! * [`logging`], [`metrics`], [`stage_counts`], [`readiness`], [`http`], [`telemetry`]: observability.
//! * [`token`]: HTTP authentication.
//! * [`look_up`]: schema id lookup at startup. [`error`]: fatal errors. [`group_protocol`]: KIP-848.
//! * [`memory_limit`]: a warning before the process runs out of memory.
//! * [`signal`], [`shutdown`], [`closing`]: graceful shutdown. [`watch`]: the thread for HTTP and signals.
//! * [`backoff`], [`panics`]: retry delays, and panics in user code. [`admin_arguments`]: the command line.

pub(crate) mod admin_arguments;
pub(crate) mod backoff;
pub(crate) mod closing;
pub mod context;
pub(crate) mod drops;
pub mod embed;
mod error;
pub(crate) mod group_protocol;
mod http;
pub(crate) mod logging;
mod look_up;
pub(crate) mod memory_limit;
pub(crate) mod metrics;
pub mod own_settings;
pub(crate) mod panics;
mod process;
pub(crate) mod readiness;
pub(crate) mod settings;
mod shutdown;
pub(crate) mod signal;
pub(crate) mod stage_counts;
pub(crate) mod telemetry;
pub(crate) mod token;
mod watch;

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use tokio::runtime::Handle;

use crate::record::error::Chain;
use crate::schema::registry::Registry;
use context::{Context, ServiceInfo};
use metrics::Metrics;
use readiness::{Need, Readiness};
use settings::{Settings, StateAccess};
use signal::StopSignal;
use token::HttpTokens;

pub(crate) use error::ServiceError;
pub(crate) use process::{failed, run, run_reporting, run_with_routes};
pub(crate) use shutdown::ShutdownDeadline;

/// The shared shutdown state: the stop signal, and the first error that caused it.
#[derive(Clone, Debug)]
pub(crate) struct Shutdown {
    stop_signal: StopSignal,
    error: Arc<OnceLock<ServiceError>>,
    /// Receives the first SIGTERM or SIGINT, if a component has to prepare the shutdown.
    interceptor: Arc<OnceLock<StopSignal>>,
}

impl Shutdown {
    pub(crate) fn new() -> Self {
        Self { stop_signal: StopSignal::new(), error: Arc::default(), interceptor: Arc::default() }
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

    /// Waits for the first SIGTERM or SIGINT. The shutdown then starts only with [`stop`](Self::stop), or at a deadline.
    pub(crate) async fn intercept_signal(&self) {
        self.interceptor.get_or_init(StopSignal::new).wait().await;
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
    shutdown: Shutdown,
    readiness: Arc<Readiness>,
    metrics: Arc<Metrics>,
    registry: Registry,
    watch: Handle,
    http: SocketAddr,
    /// Whether the tasks share their runtime with an application.
    pub(crate) is_embedded: bool,
    /// `None` if records are not traced.
    #[cfg(feature = "opentelemetry")]
    pub(crate) tracer: Option<telemetry::tracer::Tracer>,
}

impl Service {
    /// Creates the resources of a service whose routes are served at `http`.
    pub(crate) fn new(info: ServiceInfo, settings: Settings, http: SocketAddr) -> Result<Self, ServiceError> {
        let registry = Registry::new(settings.registry());
        registry.check_certificates()?;
        settings.security().credentials.certificate()?;
        let (shutdown, readiness) = (Shutdown::new(), Arc::new(Readiness::new()));
        let watch = watch::handle().map_err(ServiceError::Threads)?;
        watch.spawn(watch::report_stopping(shutdown.clone(), Arc::clone(&readiness)));
        let context = Context::new(info, settings.instance().to_owned(), shutdown.stop_signal.clone());
        let metrics = Metrics::new();
        metrics.service.get_or_init(|| (info, Arc::clone(&readiness)));
        Ok(Self {
            settings,
            context,
            shutdown,
            readiness,
            metrics,
            registry,
            watch,
            http,
            is_embedded: false,
            #[cfg(feature = "opentelemetry")]
            tracer: None,
        })
    }

    /// Separate resources for an admin operation in the same process, which ends with this service.
    pub(crate) fn duplicate(&self) -> Result<Self, ServiceError> {
        let service = Self::new(self.context.service(), Settings::from_env()?, self.http)?;
        Ok(Self { shutdown: self.shutdown.clone(), ..service })
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    pub(crate) fn context(&self) -> Context {
        self.context.clone()
    }

    pub(crate) fn shutdown(&self) -> &Shutdown {
        &self.shutdown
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
    pub(crate) fn set_waiting(&self, need: Need, reason: &str) {
        if self.readiness.set_waiting(need, reason) {
            tracing::warn!("{reason}");
        }
    }

    /// Reports a reason in `/ready` without logging it, for the normal phases of startup.
    pub(crate) fn set_waiting_quietly(&self, need: Need, reason: &str) {
        self.readiness.set_waiting(need, reason);
    }

    pub(crate) async fn pause(&self, pause: Duration) {
        tokio::select! { () = self.sleep(pause) => {}, _ = self.shutdown.wait() => {} }
    }

    /// A timer on the watch thread. A timer on an application's runtime would panic when that runtime shuts down.
    pub(crate) fn sleep(&self, duration: Duration) -> tokio::time::Sleep {
        let _entered = self.watch.enter();
        tokio::time::sleep(duration)
    }
}

/// The properties of the HTTP port that additional routes need.
pub(crate) struct HttpPort {
    pub(crate) bound: SocketAddr,
    /// Which clients may query state through the port.
    pub(crate) access: StateAccess,
    pub(crate) tokens: HttpTokens,
    pub(crate) readiness: Arc<Readiness>,
}

/// Builds the routes that a service has besides `/health`, `/ready` and `/metrics`.
pub(crate) type Routes = Box<dyn FnOnce(HttpPort) -> Router + Send>;

pub(crate) fn no_routes() -> Routes {
    Box::new(|_| Router::new())
}
