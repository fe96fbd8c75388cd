//! Logs on stderr, as text for people or JSON for machines.

use std::io;

use tracing_subscriber::EnvFilter;

/// How a log line looks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LogFormat {
    #[default]
    Text,
    Json,
}

/// Begins logging in a test of a processor: what expressions say, without times that differ from run to run.
pub(crate) fn begin_test() {
    let filter = EnvFilter::new("info,topology_runtime=off");
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(io::stderr).without_time();
    builder.with_ansi(false).with_target(false).try_init().ok();
}

/// Begins logging. A second call in one process changes nothing.
pub(crate) fn begin(filter: EnvFilter, format: LogFormat) {
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(io::stderr);
    let begun = match format {
        LogFormat::Text => builder.with_ansi(false).with_target(false).try_init(),
        LogFormat::Json => builder.json().flatten_event(true).with_current_span(false).try_init(),
    };
    // Only a test or a person's own `main` can have begun logging before us; theirs stays.
    begun.ok();
}
