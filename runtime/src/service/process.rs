//! Runs a service as a whole process, which owns the async runtime, the logs, the HTTP port, the signals and the exit code.

use std::process::ExitCode;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use tokio::runtime::{Builder, Runtime};

use super::context::ServiceInfo;
use super::settings::{Settings, SettingsError};
use super::{Routes, Service, ServiceError, http, logging, no_routes, shutdown, telemetry, watch};
use crate::librdkafka;
use crate::record::error::Chain;

/// The exit code after a second signal, by the shell convention for SIGINT.
const ABORT_EXIT_CODE: u8 = 130;

/// The minimum number of worker threads, so that one blocking handler does not stall the others.
const MIN_THREADS: usize = 4;

/// How long to wait for Kafka clients to close. A client held by a stuck handler never closes.
const CLIENT_CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// Runs `body` as a service, with the startup and shutdown that all kinds of service share.
pub(crate) fn run(info: ServiceInfo, body: impl AsyncFnOnce(Service) -> Result<(), ServiceError>) -> ExitCode {
    run_with_routes(info, no_routes(), body)
}

pub(crate) type ReadSettings = fn() -> Result<Settings, SettingsError>;

/// Reports a fatal error, and returns the exit code.
pub(crate) type ErrorReporter = fn(&ServiceError) -> ExitCode;

/// Like [`run`], but with other settings, and a fatal error goes to `report` instead of stderr.
pub(crate) fn run_reporting<F>(info: ServiceInfo, settings: ReadSettings, report: ErrorReporter, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    run_process(info, settings, no_routes(), report, body)
}

/// Like [`run`], with additional HTTP routes.
pub(crate) fn run_with_routes<F>(info: ServiceInfo, routes: Routes, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    if let Err(error) = super::admin_arguments::refuse(info) {
        return failed(&error);
    }
    run_process(info, Settings::from_env, routes, failed, body)
}

fn run_process<F>(info: ServiceInfo, settings: ReadSettings, routes: Routes, report: ErrorReporter, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    librdkafka::share_arenas();
    librdkafka::raise_open_files_limit();
    let (runtime, service) = match open(info, settings, routes) {
        Ok(opened) => opened,
        Err(error) => return report(&error),
    };
    #[cfg(feature = "opentelemetry")]
    let (export, service) = match telemetry::export::SpanExport::start(service) {
        Ok(started) => started,
        Err(error) => return report(&error),
    };
    #[cfg(not(feature = "opentelemetry"))]
    telemetry::report_missing_feature();
    let watchdog = service.watch.spawn(shutdown::watchdog(service.shutdown.clone()));
    let code = runtime.block_on(run_until_shutdown(service, report, body));
    // A handler that blocks its thread must not prevent the process from exiting.
    runtime.shutdown_timeout(Duration::from_millis(200));
    librdkafka::wait_for_clients(CLIENT_CLOSE_TIMEOUT);
    #[cfg(feature = "opentelemetry")]
    if let Some(export) = export.filter(|_| code != ExitCode::from(ABORT_EXIT_CODE)) {
        export.flush();
    }
    watchdog.abort();
    code
}

async fn run_until_shutdown<F>(service: Service, report: ErrorReporter, body: F) -> ExitCode
where
    F: AsyncFnOnce(Service) -> Result<(), ServiceError>,
{
    let (watch, shutdown) = (service.watch.clone(), service.shutdown.clone());
    let second_signal = watch.spawn(watch::second_signal(shutdown.clone(), Arc::clone(&service.readiness)));
    let outcome = tokio::select! {
        outcome = body(service) => outcome,
        _ = second_signal => return aborted(),
    };
    match (shutdown.error(), outcome) {
        (Some(error), _) => report(error),
        // Store the error, so that the watchdog exits with code 1 if the rest of the shutdown times out.
        (None, Err(error)) => report(shutdown.error.get_or_init(|| error)),
        (None, Ok(())) => {
            tracing::info!("shutdown complete");
            ExitCode::SUCCESS
        }
    }
}

fn open(info: ServiceInfo, settings: ReadSettings, routes: Routes) -> Result<(Runtime, Service), ServiceError> {
    let settings = settings()?;
    logging::begin(settings.log_filter(), settings.log_format());
    let threads = thread::available_parallelism().map_or(MIN_THREADS, |cores| cores.get().max(MIN_THREADS));
    let runtime = Builder::new_multi_thread().worker_threads(threads).enable_all().build();
    let runtime = runtime.map_err(ServiceError::Threads)?;
    let watch = watch::handle().map_err(ServiceError::Threads)?;
    let (listener, address) = watch.block_on(http::bind(settings.http_listen()))?;
    let service = Service::new(info, settings, address)?;
    watch.spawn(http::serve(listener, http::router(&service, routes)));
    let instance = service.settings.instance();
    tracing::info!(topology = info.topology, service = info.name, instance, "listening on http://{address}");
    Ok((runtime, service))
}

fn aborted() -> ExitCode {
    tracing::warn!("aborted by a second signal; in-flight records were not committed");
    ExitCode::from(ABORT_EXIT_CODE)
}

/// Reports a fatal error, regardless of `TOPOLOGY_LOG`.
pub(crate) fn failed(error: &ServiceError) -> ExitCode {
    logging::fatal_error(&Chain(error).to_string());
    ExitCode::FAILURE
}
