//! Sets up the OpenTelemetry SDK of a standalone service from the standard `OTEL_*` variables.
//!
//! The SDK exports on its own thread, from a bounded queue that drops spans when it is full. An embedded service uses
//! the provider of its application instead.

use std::time::Duration;

use opentelemetry::{KeyValue, global};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::resource::{EnvResourceDetector, TelemetryResourceDetector};
use opentelemetry_sdk::trace::SdkTracerProvider;

use super::collector::Collector;
use super::tracer::Tracer;
use super::{exporter_option, variable};
use crate::service::context::Context;
use crate::service::{Service, ServiceError};

/// How long a stopping service waits for the collector.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(crate) struct SpanExport(SdkTracerProvider);

impl SpanExport {
    /// Installs the global provider and gives `service` a tracer, if the environment asks for traces.
    pub(crate) fn start(service: Service) -> Result<(Option<Self>, Service), ServiceError> {
        if !is_requested().map_err(|reason| ServiceError::Telemetry { reason })? {
            return Ok((None, service));
        }
        let collector = Collector::from_env().map_err(|reason| ServiceError::Telemetry { reason })?;
        let builder = SdkTracerProvider::builder().with_resource(resource(&service.context));
        let provider = builder.with_batch_exporter(collector).build();
        global::set_tracer_provider(provider.clone());
        global::set_text_map_propagator(TraceContextPropagator::new());
        Ok((Some(Self(provider)), Service { tracer: Some(Tracer::global()), ..service }))
    }

    /// Exports the remaining spans. Blocks.
    pub(crate) fn flush(self) {
        if self.0.shutdown_with_timeout(FLUSH_TIMEOUT).is_err() {
            tracing::warn!("the last spans were not exported within {FLUSH_TIMEOUT:?}, and are dropped");
        }
    }
}

fn is_requested() -> Result<bool, String> {
    if variable("OTEL_SDK_DISABLED").is_some_and(|(_, value)| value.eq_ignore_ascii_case("true")) {
        return Ok(false);
    }
    let Some((name, exporter)) = variable("OTEL_TRACES_EXPORTER") else {
        return Ok(exporter_option("ENDPOINT").is_some());
    };
    match exporter.to_ascii_lowercase().as_str() {
        "otlp" => Ok(true),
        "none" => Ok(false),
        _ => Err(format!("{name} is `{exporter}`; set it to `otlp` or `none`")),
    }
}

/// Describes the service by its names in the manifest, which the environment can override.
fn resource(context: &Context) -> Resource {
    Resource::builder_empty()
        .with_service_name(context.service().name)
        .with_attribute(KeyValue::new("service.namespace", context.service().topology))
        .with_attribute(KeyValue::new("service.instance.id", context.instance().to_owned()))
        .with_detector(Box::new(TelemetryResourceDetector))
        .with_detector(Box::new(EnvResourceDetector::new()))
        .with_attributes(variable("OTEL_SERVICE_NAME").map(|(_, name)| KeyValue::new("service.name", name)))
        .build()
}
