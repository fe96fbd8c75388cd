//! The HTTP client that forwards writes to the leader and probes its liveness.
//!
//! A request is forwarded at most one hop. A forwarded request carries the header `X-Forward`, and a follower rejects
//! such a request with error 50004.

use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::header::{
    ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE,
};
use hyper::{Method, Request, Response, Uri};
use hyper_rustls::{HttpsConnector, MaybeHttpsStream};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::{ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tower::BoxError;
use tower::timeout::Timeout;
use tower::util::BoxCloneSyncService;

use crate::Error;
use crate::log::claim::Instance;
use crate::tls;

/// The request header that marks a forwarded request.
pub(crate) const FORWARDED_HEADER: HeaderName = HeaderName::from_static("x-forward");

/// The request header with the instance id of the leader. Another registry, even one of another cluster, may have taken
/// over the address of a leader that has stopped, and must not apply the write.
pub(crate) const LEADER_HEADER: HeaderName = HeaderName::from_static("topology-leader-instance");

/// The response header with the log offset that a follower must reach to see the forwarded write.
pub(crate) const LOG_OFFSET_HEADER: HeaderName = HeaderName::from_static("topology-log-offset");

/// The request headers that are forwarded to the leader.
const REQUEST_HEADERS: [HeaderName; 4] = [ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderName::from_static("x-request-id")];

/// The leader's response headers that are returned to the client.
const RESPONSE_HEADERS: [HeaderName; 3] = [CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE];

/// A registry that does not accept a connection within this time is considered unreachable.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// A registry that does not respond to a liveness probe within this time is considered dead.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(crate) struct ForwardedRequest {
    pub(crate) method: Method,
    /// The path and query string.
    pub(crate) path: String,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Vec<u8>,
}

/// Omits the headers, which contain the client's password.
impl std::fmt::Debug for ForwardedRequest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ForwardedRequest")
            .field("method", &self.method)
            .field("path", &self.path)
            .finish_non_exhaustive()
    }
}

impl ForwardedRequest {
    /// Whether a retry has no further effect and gets the same response.
    pub(crate) fn is_safe_to_retry(&self) -> bool {
        self.method != Method::DELETE
    }
}

#[derive(Clone, Debug)]
pub(crate) struct LeaderResponse {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Vec<u8>,
    /// The log offset that a follower must reach to see the write.
    pub(crate) log_offset: Option<i64>,
}

impl LeaderResponse {
    /// Whether the response is error 50004, which means that the other registry is not the leader.
    pub(crate) fn is_not_leader(&self) -> bool {
        #[derive(serde::Deserialize)]
        struct Body {
            error_code: u32,
        }
        self.status >= 500 && serde_json::from_slice::<Body>(&self.body).is_ok_and(|body| body.error_code == 50004)
    }
}

/// Why a forwarded request got no response.
#[derive(Debug)]
pub(crate) enum ForwardError {
    /// The request was not sent.
    NotSent(String),
    /// The request may have been received and applied.
    NoResponse(String),
}

impl ForwardError {
    pub(crate) fn into_reason(self) -> String {
        let (Self::NotSent(reason) | Self::NoResponse(reason)) = self;
        reason
    }
}

type Connector = BoxCloneSyncService<Uri, MaybeHttpsStream<TokioIo<TcpStream>>, BoxError>;
type Client = hyper_util::client::legacy::Client<Connector, Full<Bytes>>;

/// Sends requests to other registries.
#[derive(Debug)]
pub(crate) struct Forwarder {
    /// The client for `http` URLs.
    http: Client,
    /// The client for `https` URLs. It reads the system's CA certificates, and is created on first use.
    https: OnceLock<Client>,
    /// CA certificates that are trusted in addition to the system's.
    authorities: RootCertStore,
}

impl Forwarder {
    pub(crate) fn new(ca_file: Option<&Path>) -> Result<Self, Error> {
        let mut authorities = RootCertStore::empty();
        for certificate in ca_file.map(tls::certificates).transpose().map_err(Error::Tls)?.unwrap_or_default() {
            authorities.add(certificate).map_err(|error| Error::Forwarding(Box::new(error)))?;
        }
        Ok(Self { http: client(RootCertStore::empty()), https: OnceLock::new(), authorities })
    }

    pub(crate) async fn send(
        &self,
        Instance { url, id }: &Instance,
        request: &ForwardedRequest,
        timeout: Duration,
    ) -> Result<LeaderResponse, ForwardError> {
        let mut headers = select_headers(&REQUEST_HEADERS, &request.headers);
        headers.insert(FORWARDED_HEADER, HeaderValue::from_static("true"));
        headers.extend(HeaderValue::from_str(id).ok().map(|id| (LEADER_HEADER, id)));
        let builder = Request::builder().method(&request.method).uri(format!("{url}{}", request.path));
        let outgoing = builder.body(request.body.clone().into());
        let mut outgoing = outgoing.map_err(|error| ForwardError::NotSent(describe(&error)))?;
        *outgoing.headers_mut() = headers;
        let (head, body) = self.exchange(outgoing, timeout).await?.into_parts();
        let log_offset = head.headers.get(LOG_OFFSET_HEADER).and_then(|value| value.to_str().ok()?.parse().ok());
        let headers = select_headers(&RESPONSE_HEADERS, &head.headers);
        Ok(LeaderResponse { status: head.status.as_u16(), headers, body: body.into(), log_offset })
    }

    /// Probes the liveness of the registry at `url`, and returns the reason if the probe fails.
    pub(crate) async fn probe(&self, url: &str) -> Result<(), String> {
        let url = format!("{url}/health/live");
        let probe = Request::get(&url).body(Full::default()).map_err(|error| describe(&error))?;
        let status = self.exchange(probe, PROBE_TIMEOUT).await.map_err(ForwardError::into_reason)?.status();
        if status.is_success() { Ok(()) } else { Err(format!("{url} answers {status}")) }
    }

    /// Sends a request and reads its whole response.
    async fn exchange(
        &self,
        request: Request<Full<Bytes>>,
        timeout: Duration,
    ) -> Result<Response<Bytes>, ForwardError> {
        let client = if request.uri().scheme_str() == Some("https") { self.https() } else { &self.http };
        let exchange = async {
            let (head, body) = match client.request(request).await {
                Ok(response) => response.into_parts(),
                Err(error) if error.is_connect() => return Err(ForwardError::NotSent(describe(&error))),
                Err(error) => return Err(ForwardError::NoResponse(describe(&error))),
            };
            let body = body.collect().await.map_err(|error| ForwardError::NoResponse(describe(&error)))?;
            Ok(Response::from_parts(head, body.to_bytes()))
        };
        let outcome = tokio::time::timeout(timeout, exchange).await;
        outcome.map_err(|_| ForwardError::NoResponse("operation timed out".to_owned()))?
    }

    fn https(&self) -> &Client {
        self.https.get_or_init(|| {
            let mut authorities = self.authorities.clone();
            authorities.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            client(authorities)
        })
    }
}

fn client(authorities: RootCertStore) -> Client {
    let tls = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()
        .expect("ring supports the default versions of TLS")
        .with_root_certificates(authorities)
        .with_no_client_auth();
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    // This timeout is divided among the addresses of a host. The one below also covers DNS and the TLS handshake.
    tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
    let connector = Timeout::new(HttpsConnector::from((tcp, tls)), CONNECT_TIMEOUT);
    let mut builder = hyper_util::client::legacy::Builder::new(TokioExecutor::new());
    builder.pool_timer(TokioTimer::new()).build(Connector::new(connector))
}

fn select_headers(names: &[HeaderName], headers: &HeaderMap) -> HeaderMap {
    names.iter().filter_map(|name| Some((name.clone(), headers.get(name)?.clone()))).collect()
}

/// Describes the root cause of an error. The outer errors say only that a request failed.
fn describe(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(next) = cause.source() {
        cause = next;
    }
    let text = cause.to_string();
    if text.contains("UnknownIssuer") {
        return format!("{text}; if its certificate is issued by a private CA, pass the CA certificate with --tls-ca");
    }
    text
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    /// Starts a mock registry that responds to one request with `head`, and returns its URL.
    async fn mock_registry(head: &'static str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
            stream.write_all(format!("HTTP/1.1 {head}\r\nContent-Length: 0\r\n\r\n").as_bytes()).await.unwrap();
        });
        url
    }

    #[tokio::test]
    async fn retry_and_authentication_headers_are_returned_to_the_client() {
        let forwarder = Forwarder::new(None).unwrap();
        let request = ForwardedRequest {
            method: Method::POST,
            path: "/".to_owned(),
            headers: HeaderMap::new(),
            body: Vec::new(),
        };
        let busy = mock_registry("429 Too Many Requests\r\nRetry-After: 3\r\nServer: other").await;
        let response = forwarder.send(&Instance::new(&busy), &request, PROBE_TIMEOUT).await.unwrap();
        assert_eq!(
            (response.status, response.headers.len(), &response.headers[RETRY_AFTER]),
            (429, 1, &"3".parse().unwrap())
        );
        let closed = mock_registry("401 Unauthorized\r\nWWW-Authenticate: Basic").await;
        let response = forwarder.send(&Instance::new(&closed), &request, PROBE_TIMEOUT).await.unwrap();
        assert_eq!(response.headers[WWW_AUTHENTICATE], "Basic");
    }

    #[tokio::test]
    async fn a_request_that_times_out_may_be_applied_unless_the_handshake_is_incomplete() {
        let (forwarder, silent) = (Forwarder::new(None).unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let request = |scheme: &str| {
            Request::delete(format!("{scheme}://{}/", silent.local_addr().unwrap())).body(Full::default()).unwrap()
        };
        let plain = forwarder.exchange(request("http"), Duration::from_millis(200)).await;
        assert!(matches!(plain, Err(ForwardError::NoResponse(_))), "{plain:?}");
        let encrypted = forwarder.exchange(request("https"), Duration::from_mins(1)).await;
        assert!(matches!(encrypted, Err(ForwardError::NotSent(_))), "{encrypted:?}");
    }

    #[tokio::test]
    async fn a_failed_probe_reports_the_reason() {
        let forwarder = Forwarder::new(None).unwrap();
        assert_eq!(forwarder.probe(&mock_registry("200 OK").await).await, Ok(()));
        let reason = forwarder.probe(&mock_registry("503 Service Unavailable").await).await.unwrap_err();
        assert!(reason.contains("answers 503"), "{reason}");
        let reason = forwarder.probe("http://127.0.0.1:1").await.unwrap_err();
        assert!(reason.contains("refused"), "{reason}");
    }
}
