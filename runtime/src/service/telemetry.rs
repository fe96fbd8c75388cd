//! Traces records with OpenTelemetry, if the feature `opentelemetry` is enabled.
//!
//! * `tracer`: starts spans that follow the messaging semantic conventions.
//! * `propagation`: reads and writes W3C trace context in headers.
//! * `export`: sets up the SDK of a standalone service. `collector`: sends its spans over HTTP.
//!
//! Without the feature only `traced!` remains, and it expands to a plain `.await`.

#[cfg(feature = "opentelemetry")]
pub(crate) mod tracer;
#[cfg(feature = "opentelemetry")]
pub(crate) mod propagation;
#[cfg(feature = "opentelemetry")]
pub(super) mod export;
#[cfg(feature = "opentelemetry")]
mod collector;

/// Awaits a future inside a span, if there is one.
#[cfg(feature = "opentelemetry")]
macro_rules! traced {
    ($span:expr, $future:expr) => {
        match $span {
            Some(span) => $crate::service::telemetry::tracer::in_span(span, Box::pin($future)).await,
            None => $future.await,
        }
    };
}

/// Awaits a future, and discards the span expression without compiling it.
#[cfg(not(feature = "opentelemetry"))]
macro_rules! traced {
    ($span:expr, $future:expr) => {
        $future.await
    };
}

pub(crate) use traced;

/// A variable's name and value. OpenTelemetry treats an empty variable as unset.
fn variable(name: &str) -> Option<(String, String)> {
    let value = std::env::var_os(name)?.to_string_lossy().trim().to_owned();
    (!value.is_empty()).then(|| (name.to_owned(), value))
}

/// An option of the OTLP exporter. The variable for traces takes precedence over the one for all signals.
fn exporter_option(option: &str) -> Option<(String, String)> {
    variable(&format!("OTEL_EXPORTER_OTLP_TRACES_{option}"))
        .or_else(|| variable(&format!("OTEL_EXPORTER_OTLP_{option}")))
}

/// Logs a hint if an OTLP endpoint is set but the feature `opentelemetry` is not enabled.
#[cfg(not(feature = "opentelemetry"))]
pub(super) fn report_missing_feature() {
    if let Some((name, _)) = exporter_option("ENDPOINT") {
        tracing::info!("{name} is set, but records are not traced: enable the Cargo feature `opentelemetry`");
    }
}
