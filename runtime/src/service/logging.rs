//! Writes logs to stderr, as text or JSON.

mod record_span;

use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};

use tracing_subscriber::EnvFilter;

pub(crate) use record_span::RecordPosition;
use record_span::WithRecord;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LogFormat {
    #[default]
    Text,
    Json,
}

static IS_JSON: AtomicBool = AtomicBool::new(false);

/// Logs an error that must be seen. It goes to stderr if the log is off, or an application has none.
pub(crate) fn error(text: &str) {
    if tracing::enabled!(tracing::Level::ERROR) { tracing::error!("{text}") } else { print_error(text) }
}

/// Reports the error that ends the process. It stands out from a log in text, and is a line of a log in JSON.
pub(super) fn fatal_error(text: &str) {
    if IS_JSON.load(Ordering::Relaxed) { error(text) } else { print_error(text) }
}

fn print_error(text: &str) {
    // A failed write to stderr cannot be reported anywhere.
    writeln!(io::stderr(), "error: {text}").ok();
}

/// Initialises logging for a processor test. Omits timestamps and the runtime's own logs, for reproducible output.
pub(crate) fn begin_test() {
    let filter = EnvFilter::new("info,topology_runtime=off");
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(io::stderr).without_time();
    builder.with_ansi(false).with_target(false).try_init().ok();
}

/// Initialises logging. A second call in the same process has no effect.
pub(crate) fn begin(filter: EnvFilter, format: LogFormat) {
    // At the level `trace`, the HTTP client logs the bytes of requests, including their credentials.
    let filter = filter.add_directive("ureq_proto=off".parse().expect("it is a directive"));
    // `ureq` logs the query strings of URLs if this target is enabled.
    let filter = filter.add_directive("ureq::util=off".parse().expect("it is a directive"));
    // Stores on disk report the errors of `lsm_tree` themselves, with the path and the consequences.
    let filter = filter.add_directive("lsm_tree=off".parse().expect("it is a directive"));
    let filter = filter.add_directive(format!("{}=off", record_span::TARGET).parse().expect("it is a directive"));
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(io::stderr);
    let installed = match format {
        LogFormat::Text => {
            builder.with_ansi(false).with_target(false).map_event_format(|it| WithRecord(it, format)).try_init()
        }
        LogFormat::Json => builder
            .json()
            .flatten_event(true)
            .with_current_span(false)
            .map_event_format(|it| WithRecord(it, format))
            .try_init(),
    };
    // A subscriber that a test or the user's `main` has already installed stays in place.
    IS_JSON.fetch_or(installed.is_ok() && format == LogFormat::Json, Ordering::Relaxed);
}
