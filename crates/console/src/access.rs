//! Authentication and TLS.
//!
//! Without a token, the console accepts only requests whose `Host` is a loopback name or that of its external
//! URL, which prevents DNS rebinding.
//! With a token, programs send it as `Authorization: Bearer`, and browsers send the cookie that they get at login.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, header};
use axum::serve::Listener;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use subtle::ConstantTimeEq as _;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::external_url::{ExternalUrl, split_port};

const COOKIE: &str = "topology-console";

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of established connections that wait to be served.
const MAX_PENDING_CONNECTIONS: usize = 64;

/// The authentication and TLS settings of the console.
#[derive(Clone, Default)]
pub struct Access {
    /// The access token. Default: none, and only requests to a loopback name are accepted.
    pub token: Option<String>,
    /// Returns the TLS acceptor for the next connection. Default: no TLS.
    pub tls: Option<Arc<dyn Fn() -> TlsAcceptor + Send + Sync>>,
}

impl std::fmt::Debug for Access {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Access")
            .field("has_token", &self.token.is_some())
            .field("has_tls", &self.tls.is_some())
            .finish()
    }
}

/// Decides which requests are served.
#[derive(Clone, Debug, Default)]
pub(crate) struct Guard {
    pub(crate) access: Access,
    pub(crate) external: Arc<ExternalUrl>,
}

impl Guard {
    pub(crate) fn is_authorized(&self, headers: &HeaderMap) -> bool {
        if self.access.token.is_none() {
            return text(headers, header::HOST).is_some_and(|host| is_loopback(host) || self.external.has_host(host));
        }
        let texts = |name| headers.get_all(name).iter().filter_map(|value: &HeaderValue| value.to_str().ok());
        let mut bearers = texts(header::AUTHORIZATION).filter_map(|value| value.strip_prefix("Bearer "));
        let cookies = texts(header::COOKIE).flat_map(|value| value.split(';'));
        let mut cookies = cookies.filter_map(|cookie| cookie.trim().strip_prefix(COOKIE)?.strip_prefix('='));
        bearers.any(|token| self.is_token(token)) || cookies.any(|cookie| constant_time_eq(cookie, &self.encoded()))
    }

    pub(crate) fn is_token(&self, text: &str) -> bool {
        self.access.token.as_ref().is_some_and(|token| constant_time_eq(text, token))
    }

    /// Whether the `Origin` of a request is that of the external URL, or matches its `Host`.
    pub(crate) fn is_same_origin(&self, headers: &HeaderMap) -> bool {
        let Some(origin) = text(headers, header::ORIGIN) else { return false };
        let Some((_, host)) = origin.split_once("://") else { return false };
        match self.external.origin() {
            // Another scheme or port of the proxy's host is another origin, whichever `Host` the proxy sends.
            Some(external) if self.external.has_host(host) && !is_loopback(host) => origin == external,
            external => external == Some(origin) || text(headers, header::HOST) == Some(host),
        }
    }

    /// The `Set-Cookie` value that stores the token for the browser session. `headers` are those of the sign-in, whose
    /// `Origin` tells whether a proxy has terminated TLS.
    pub(crate) fn cookie(&self, headers: &HeaderMap) -> String {
        let origin = text(headers, header::ORIGIN).or(self.external.origin());
        let is_encrypted = self.access.tls.is_some() || origin.is_some_and(|origin| origin.starts_with("https://"));
        let secure = if is_encrypted { "; Secure" } else { "" };
        let path = Some(self.external.prefix()).filter(|prefix| !prefix.is_empty()).unwrap_or("/");
        format!("{COOKIE}={}; Path={path}; HttpOnly; SameSite=Strict{secure}", self.encoded())
    }

    /// The token, percent-encoded for a cookie.
    fn encoded(&self) -> String {
        utf8_percent_encode(self.access.token.as_deref().unwrap_or_default(), NON_ALPHANUMERIC).to_string()
    }
}

pub(crate) fn constant_time_eq(one: &str, other: &str) -> bool {
    one.as_bytes().ct_eq(other.as_bytes()).into()
}

fn text(headers: &HeaderMap, name: header::HeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

fn is_loopback(host: &str) -> bool {
    matches!(split_port(host).0, "127.0.0.1" | "localhost" | "[::1]")
}

/// Accepts TLS connections. Handshakes run concurrently, so a stalled handshake does not block other clients.
pub(crate) struct TlsListener {
    address: SocketAddr,
    established: mpsc::Receiver<(TlsStream<TcpStream>, SocketAddr)>,
}

impl TlsListener {
    pub(crate) fn start(
        mut listener: TcpListener,
        acceptor: Arc<dyn Fn() -> TlsAcceptor + Send + Sync>,
    ) -> io::Result<Self> {
        let address = TcpListener::local_addr(&listener)?;
        let (sender, established) = mpsc::channel(MAX_PENDING_CONNECTIONS);
        tokio::spawn(async move {
            while !sender.is_closed() {
                let (stream, address) = Listener::accept(&mut listener).await;
                let (sender, handshake) = (sender.clone(), acceptor().accept(stream));
                tokio::spawn(async move {
                    if let Ok(Ok(stream)) = timeout(HANDSHAKE_TIMEOUT, handshake).await {
                        drop(sender.send((stream, address)).await);
                    }
                });
            }
        });
        Ok(Self { address, established })
    }
}

impl Listener for TlsListener {
    type Io = TlsStream<TcpStream>;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            match self.established.recv().await {
                Some(accepted) => return accepted,
                // The Tokio runtime is shutting down, and will drop this future.
                None => sleep(HANDSHAKE_TIMEOUT).await,
            }
        }
    }

    fn local_addr(&self) -> io::Result<Self::Addr> {
        Ok(self.address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(name: header::HeaderName, value: &str) -> HeaderMap {
        HeaderMap::from_iter([(name, HeaderValue::from_str(value).unwrap())])
    }

    #[test]
    fn without_a_token_only_loopback_hosts_are_accepted() {
        let is_authorized = |host: &str| Guard::default().is_authorized(&headers(header::HOST, host));
        for host in ["127.0.0.1:8090", "localhost", "localhost:1", "[::1]:8090", "[::1]"] {
            assert!(is_authorized(host), "{host}");
        }
        for host in ["", "example.com:8090", "127.0.0.1.example.com", "localhost:80:80", "192.0.2.1"] {
            assert!(!is_authorized(host), "{host}");
        }
        assert!(!Guard::default().is_authorized(&HeaderMap::new()));
    }

    #[test]
    fn the_token_is_accepted_as_bearer_or_cookie() {
        let access = Access { token: Some("open; sesame".to_owned()), tls: None };
        let access = Guard { access, ..Guard::default() };
        let cookie = access.cookie(&HeaderMap::new());
        let cookie = cookie.split(';').next().unwrap();
        assert!(access.is_authorized(&headers(header::AUTHORIZATION, "Bearer open; sesame")));
        assert!(access.is_authorized(&headers(header::COOKIE, &format!("other=1; {cookie}"))));
        for (name, value) in [
            (header::HOST, "localhost"),
            (header::AUTHORIZATION, "Bearer open"),
            (header::AUTHORIZATION, "Bearer "),
            (header::COOKIE, "topology-console="),
            (header::COOKIE, "topology-console=open; sesame"),
        ] {
            assert!(!access.is_authorized(&headers(name, value)), "{value}");
        }
        assert!(!format!("{access:?}").contains("sesame"));
    }

    #[test]
    fn cross_origin_requests_are_rejected() {
        let is_own = |origin: &str| {
            let mut headers = headers(header::HOST, "127.0.0.1:8090");
            headers.insert(header::ORIGIN, HeaderValue::from_str(origin).unwrap());
            Guard::default().is_same_origin(&headers)
        };
        assert!(is_own("http://127.0.0.1:8090"));
        for origin in ["null", "", "http://127.0.0.1:9090", "http://example.com", "http://127.0.0.1:8090.example.com"] {
            assert!(!is_own(origin), "{origin}");
        }
        assert!(!Guard::default().is_same_origin(&headers(header::HOST, "127.0.0.1:8090")));
        assert!(!Guard::default().is_same_origin(&HeaderMap::new()));
    }
}
