//! Sends spans to a collector with OTLP over HTTP, and logs each outage once.
//!
//! The OTLP exporter encodes and retries. Its requests go through `ureq`, which every service already links.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use auth::{Route, TrustFile, Url};
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{SpanData, SpanExporter};
use ureq::Agent;
use ureq::http::header::AUTHORIZATION;
use ureq::http::{HeaderValue, Uri};
use ureq::tls::{self, Certificate, PemItem, RootCerts, TlsConfig};

use super::exporter_option;

/// The default of `OTEL_EXPORTER_OTLP_TIMEOUT`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The default of `OTEL_EXPORTER_OTLP_ENDPOINT`.
const DEFAULT_ENDPOINT: &str = "http://localhost:4318";

type Pem = Arc<[u8]>;

pub(super) struct Collector {
    exporter: opentelemetry_otlp::SpanExporter,
    client: Arc<CollectorClient>,
    is_failing: AtomicBool,
}

impl Collector {
    /// Configures the exporter from the `OTEL_*` variables. The error names the variable to correct.
    pub(super) fn from_env() -> Result<Self, String> {
        check_supported()?;
        let (endpoint, written) = endpoint();
        let client = Arc::new(CollectorClient {
            route: Route::to(&endpoint),
            url: written,
            timeout: timeout()?,
            trust: trust_file()?,
            current: Mutex::default(),
            last_error: Mutex::default(),
        });
        let builder = opentelemetry_otlp::SpanExporter::builder().with_http().with_shared_http_client(client.clone());
        let builder = builder.with_endpoint(endpoint);
        let exporter = builder.build().map_err(|error| error.to_string())?;
        Ok(Self { exporter, client, is_failing: AtomicBool::new(false) })
    }
}

/// Omits the exporter, which would show the values of its headers.
impl std::fmt::Debug for Collector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Collector").field("client", &self.client).finish_non_exhaustive()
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

/// A blocking HTTP client. Blocking is harmless, because the SDK's export thread has no other work.
#[derive(Debug)]
struct CollectorClient {
    /// The full URL. The exporter logs its endpoint, so it gets a URL without the credentials and the query string.
    url: Url,
    route: Route,
    timeout: Duration,
    /// Replaces the CA certificates of the system.
    trust: Option<TrustFile>,
    /// The agent, with the CA certificates that it was created with.
    current: Mutex<Option<(Agent, Pem)>>,
    /// Why the last request got no response. The exporter reports only "network error".
    last_error: Mutex<Option<String>>,
}

impl CollectorClient {
    /// The agent for the next request. It is replaced when the CA certificates change.
    fn agent(&self) -> Agent {
        let pem = self.trust.as_ref().and_then(|file| file.current().ok()).unwrap_or_default();
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((agent, _)) = current.as_ref().filter(|(_, trusted)| *trusted == pem) {
            return agent.clone();
        }
        let tls = tls_config(self.trust.as_ref().map(|_| &*pem));
        let config = self.route.configure(Agent::config_builder()).timeout_global(Some(self.timeout)).tls_config(tls);
        // A redirect would pass the credentials in the headers to another host.
        let agent: Agent = config.http_status_as_error(false).max_redirects(0).build().into();
        *current = Some((agent.clone(), pem));
        agent
    }
}

#[async_trait::async_trait]
impl HttpClient for CollectorClient {
    async fn send_bytes(&self, mut request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let uri: Uri = format!("{}{}", request.uri(), self.url.reveal_query()).parse()?;
        *request.uri_mut() = uri;
        if let Some(login) = self.url.reveal_authorization() {
            request.headers_mut().entry(AUTHORIZATION).or_insert(HeaderValue::try_from(login)?);
        }
        let response = self.agent().run(request.map(Vec::from)).and_then(|response| {
            let (head, mut body) = response.into_parts();
            Ok(Response::from_parts(head, Bytes::from(body.read_to_vec()?)))
        });
        let error = response.as_ref().err().map(|error| self.route.explain(error));
        *self.last_error.lock().unwrap_or_else(PoisonError::into_inner) = error;
        Ok(response?)
    }
}

/// Returns the traces URL without credentials and query string, and the URL as it was configured.
fn endpoint() -> (String, Url) {
    let (name, text) = exporter_option("ENDPOINT").unwrap_or_else(|| (String::new(), DEFAULT_ENDPOINT.to_owned()));
    let url = Url::from(text.as_str());
    if name.contains("_TRACES_") {
        return (url.to_string(), url);
    }
    (format!("{}/v1/traces", url.address().trim_end_matches('/')), url)
}

/// Rejects the options that would prevent every span from being exported.
fn check_supported() -> Result<(), String> {
    let is_url = |text: &str| text.parse::<Uri>().is_ok_and(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
    if let Some((name, _)) =
        exporter_option("ENDPOINT").filter(|(_, endpoint)| !is_url(Url::from(endpoint.as_str()).address()))
    {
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

fn trust_file() -> Result<Option<TrustFile>, String> {
    let Some((name, path)) = exporter_option("CERTIFICATE") else { return Ok(None) };
    let file = TrustFile::new(&path);
    file.current().map_err(|error| format!("{error} ({name})"))?;
    Ok(Some(file))
}

/// Trusts the CA certificates in `pem`, or else those of the system.
fn tls_config(pem: Option<&[u8]>) -> TlsConfig {
    let trusted = if let Some(pem) = pem {
        let items = tls::parse_pem(pem).map_while(Result::ok);
        items.filter_map(|item| if let PemItem::Certificate(found) = item { Some(found) } else { None }).collect()
    } else {
        let native = rustls_native_certs::load_native_certs().certs;
        native.iter().map(|certificate| Certificate::from_der(certificate.as_ref()).to_owned()).collect()
    };
    auth::internal::tls_builder().root_certs(RootCerts::Specific(Arc::new(trusted))).build()
}
