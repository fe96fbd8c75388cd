//! The HTTP client that forwards writes to the leader and probes its liveness.
//!
//! A request is forwarded at most one hop. A forwarded request carries the header `X-Forward`, and a follower rejects
//! such a request with error 50004.

use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use reqwest::header::{
    ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE,
};
use reqwest::{Certificate, Client, ClientBuilder, Method};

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

/// Sends requests to other registries.
#[derive(Debug)]
pub(crate) struct Forwarder {
    /// The client for `http` URLs. It needs no CA certificates, which the system may lack.
    http: Client,
    /// The client for `https` URLs, created on first use.
    https: OnceLock<Client>,
    /// CA certificates that are trusted in addition to the system's.
    authorities: Vec<Certificate>,
}

impl Forwarder {
    pub(crate) fn new(authorities: Option<&Path>) -> Result<Self, Error> {
        let setup_error = |error: reqwest::Error| Error::Forwarding(Box::new(error));
        // `reqwest` uses the process-wide crypto provider, which may already be installed.
        drop((*auth::internal::crypto_provider()).clone().install_default());
        let certificates = authorities.map(tls::certificates).transpose().map_err(Error::Tls)?;
        let certificates = certificates.iter().flatten().map(|certificate| Certificate::from_der(certificate));
        let authorities = certificates.collect::<Result<_, _>>().map_err(setup_error)?;
        let http = builder().tls_certs_only([]).build().map_err(setup_error)?;
        Ok(Self { http, https: OnceLock::new(), authorities })
    }

    fn client(&self, url: &str) -> Result<&Client, reqwest::Error> {
        if !url.starts_with("https:") {
            return Ok(&self.http);
        }
        if let Some(client) = self.https.get() {
            return Ok(client);
        }
        let client = builder().tls_certs_merge(self.authorities.iter().cloned()).build()?;
        Ok(self.https.get_or_init(|| client))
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
        let classify = |error: reqwest::Error| {
            let text = describe(&error);
            if error.is_connect() || error.is_builder() {
                ForwardError::NotSent(text)
            } else {
                ForwardError::NoResponse(text)
            }
        };
        let client = self.client(url).map_err(classify)?;
        let builder = client.request(request.method.clone(), format!("{url}{}", request.path));
        let response = builder.headers(headers).body(request.body.clone()).timeout(timeout).send().await;
        let response = response.map_err(classify)?;
        let log_offset = response.headers().get(LOG_OFFSET_HEADER).and_then(|value| value.to_str().ok()?.parse().ok());
        let headers = select_headers(&RESPONSE_HEADERS, response.headers());
        let status = response.status().as_u16();
        let body = response.bytes().await.map_err(classify)?.to_vec();
        Ok(LeaderResponse { status, headers, body, log_offset })
    }

    /// Probes the liveness of the registry at `url`, and returns the reason if the probe fails.
    pub(crate) async fn probe(&self, url: &str) -> Result<(), String> {
        let client = self.client(url).map_err(|error| describe(&error))?;
        let probe = client.get(format!("{url}/health/live")).timeout(PROBE_TIMEOUT).send();
        let response = probe.await.map_err(|error| describe(&error))?;
        let status = response.status();
        if status.is_success() { Ok(()) } else { Err(format!("{url}/health/live answers {status}")) }
    }
}

fn builder() -> ClientBuilder {
    Client::builder().connect_timeout(CONNECT_TIMEOUT).no_proxy()
}

fn select_headers(names: &[HeaderName], headers: &HeaderMap) -> HeaderMap {
    names.iter().filter_map(|name| Some((name.clone(), headers.get(name)?.clone()))).collect()
}

/// Describes the root cause of an error. The outer errors say only that a request failed.
fn describe(error: &reqwest::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(next) = cause.source() {
        cause = next;
    }
    let text = cause.to_string();
    if text.contains("UnknownIssuer") || text.contains("No CA certificates") {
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
    async fn a_failed_probe_reports_the_reason() {
        let forwarder = Forwarder::new(None).unwrap();
        assert_eq!(forwarder.probe(&mock_registry("200 OK").await).await, Ok(()));
        let reason = forwarder.probe(&mock_registry("503 Service Unavailable").await).await.unwrap_err();
        assert!(reason.contains("answers 503"), "{reason}");
        let reason = forwarder.probe("http://127.0.0.1:1").await.unwrap_err();
        assert!(reason.contains("refused"), "{reason}");
    }
}
