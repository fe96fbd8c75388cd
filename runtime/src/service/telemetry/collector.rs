//! Sends spans to a collector with OTLP over HTTP, and logs each outage once.
//!
//! The OTLP exporter encodes and retries. Its requests go through `ureq`, which every service already links.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::WithHttpConfig as _;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{SpanData, SpanExporter};
use ureq::Agent;
use ureq::http::Uri;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

use super::exporter_option;

/// The default of `OTEL_EXPORTER_OTLP_TIMEOUT`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The destination of spans.
#[derive(Debug)]
pub(super) struct Collector {
    exporter: opentelemetry_otlp::SpanExporter,
    client: Arc<CollectorClient>,
    is_failing: AtomicBool,
}

impl Collector {
    /// The error names the variable to correct.
    pub(super) fn from_env() -> Result<Self, String> {
        check_supported()?;
        let config = Agent::config_builder().timeout_global(Some(timeout()?)).tls_config(tls_config()?);
        // A redirect would pass the credentials in the headers to another host.
        let agent = config.http_status_as_error(false).max_redirects(0).build().into();
        let client = Arc::new(CollectorClient { agent, last_error: Mutex::default() });
        let builder = opentelemetry_otlp::SpanExporter::builder().with_http().with_shared_http_client(client.clone());
        let exporter = builder.build().map_err(|error| error.to_string())?;
        Ok(Self { exporter, client, is_failing: AtomicBool::new(false) })
    }
}

impl SpanExporter for Collector {
    /// Never fails, because the SDK would log an error for every batch.
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let outcome = self.exporter.export(batch).await;
        let cause = self.client.last_error.lock().unwrap_or_else(PoisonError::into_inner).take();
        match (self.is_failing.swap(outcome.is_err(), Ordering::Relaxed), outcome) {
            (false, Err(error)) => tracing::warn!(
                "cannot export spans: {}. They are dropped until the collector accepts them; check that \
                 OTEL_EXPORTER_OTLP_ENDPOINT is its OTLP/HTTP port",
                cause.unwrap_or_else(|| error.to_string())
            ),
            (true, Ok(())) => tracing::info!("the collector accepts spans again"),
            _ => {}
        }
        Ok(())
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.exporter.set_resource(resource);
    }
}

/// Blocks the SDK's export thread, which has no other work.
#[derive(Debug)]
struct CollectorClient {
    agent: Agent,
    /// Why the last request got no response. The exporter reports only "network error".
    last_error: Mutex<Option<String>>,
}

#[async_trait::async_trait]
impl HttpClient for CollectorClient {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let response = self.agent.run(request.map(Vec::from)).and_then(|response| {
            let (head, mut body) = response.into_parts();
            Ok(Response::from_parts(head, Bytes::from(body.read_to_vec()?)))
        });
        let error = response.as_ref().err().map(ToString::to_string);
        *self.last_error.lock().unwrap_or_else(PoisonError::into_inner) = error;
        Ok(response?)
    }
}

/// Refuses the options with which no span would ever arrive.
fn check_supported() -> Result<(), String> {
    let is_url = |text: &str| text.parse::<Uri>().is_ok_and(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
    if let Some((name, _)) = exporter_option("ENDPOINT").filter(|(_, endpoint)| !is_url(endpoint)) {
        return Err(format!("{name} is not an HTTP URL; set it to one such as `http://collector:4318`"));
    }
    if let Some((name, protocol)) = exporter_option("PROTOCOL")
        && !protocol.eq_ignore_ascii_case("http/protobuf")
    {
        return Err(format!("{name} is `{protocol}`; set it to `http/protobuf`, and use the collector's HTTP port"));
    }
    if let Some((name, _)) = exporter_option("CLIENT_CERTIFICATE") {
        return Err(format!("{name} is not supported; authenticate with OTEL_EXPORTER_OTLP_HEADERS"));
    }
    Ok(())
}

fn timeout() -> Result<Duration, String> {
    let Some((name, text)) = exporter_option("TIMEOUT") else { return Ok(REQUEST_TIMEOUT) };
    match text.parse::<u32>() {
        Ok(milliseconds @ 1..) => Ok(Duration::from_millis(milliseconds.into())),
        _ => Err(format!("{name} is `{text}`; set it to a positive number of milliseconds")),
    }
}

/// Trusts the certificate authorities of `OTEL_EXPORTER_OTLP_CERTIFICATE`, or else those of the system.
fn tls_config() -> Result<TlsConfig, String> {
    let trusted = match exporter_option("CERTIFICATE") {
        None => rustls_native_certs::load_native_certs().certs,
        Some((name, file)) => {
            let loaded = rustls_native_certs::load_certs_from_paths(Some(file.as_ref()), None);
            if loaded.certs.is_empty() {
                let cause = loaded.errors.first().map_or("it has no PEM certificate".to_owned(), ToString::to_string);
                return Err(format!("cannot use `{file}` ({name}): {cause}"));
            }
            loaded.certs
        }
    };
    let trusted = trusted.iter().map(|certificate| Certificate::from_der(certificate.as_ref()).to_owned());
    Ok(TlsConfig::builder().root_certs(RootCerts::Specific(Arc::new(trusted.collect()))).build())
}
