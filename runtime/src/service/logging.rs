//! Writes logs to stderr, as text or JSON.

use std::io;

use tracing_subscriber::EnvFilter;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LogFormat {
    #[default]
    Text,
    Json,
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
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(io::stderr);
    let installed = match format {
        LogFormat::Text => builder.with_ansi(false).with_target(false).try_init(),
        LogFormat::Json => builder.json().flatten_event(true).with_current_span(false).try_init(),
    };
    // A subscriber that a test or the user's `main` has already installed stays in place.
    installed.ok();
}
