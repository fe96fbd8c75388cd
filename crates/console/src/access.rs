//! Who may look, and how they connect.
//!
//! Without a token, only this machine is answered, and under one of its own names, so that no page of elsewhere can read
//! here by giving its own name this address. With one, whoever knows it is answered: programs send it as
//! `Authorization: Bearer`, and browsers as a cookie, which they get for it.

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

const COOKIE: &str = "topology-console";

/// How long a client may take to agree on encryption.
const HANDSHAKE: Duration = Duration::from_secs(10);

/// So many connections wait to be served at most.
const WAITING: usize = 64;

/// Who may look, and how they connect.
#[derive(Clone, Default)]
pub struct Access {
    /// What they have to know. Default: nothing, and only this machine is answered.
    pub token: Option<String>,
    /// What the next connection is encrypted with. Default: nothing.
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

impl Access {
    /// Whether somebody may see pages.
    pub(crate) fn admits(&self, headers: &HeaderMap) -> bool {
        if self.token.is_none() {
            return names_this_machine(headers);
        }
        let texts = |name| headers.get_all(name).iter().filter_map(|value: &HeaderValue| value.to_str().ok());
        let mut bearers = texts(header::AUTHORIZATION).filter_map(|value| value.strip_prefix("Bearer "));
        let cookies = texts(header::COOKIE).flat_map(|value| value.split(';'));
        let mut cookies = cookies.filter_map(|cookie| cookie.trim().strip_prefix(COOKIE)?.strip_prefix('='));
        bearers.any(|token| self.is_token(token)) || cookies.any(|cookie| is_same(cookie, &self.encoded()))
    }

    /// Whether this is the token.
    pub(crate) fn is_token(&self, text: &str) -> bool {
        self.token.as_ref().is_some_and(|token| is_same(text, token))
    }

    /// Whether a browser sends something from a page of the very server that it sends it to.
    pub(crate) fn is_from_own_page(headers: &HeaderMap) -> bool {
        let text = |name| headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
        let origin = text(header::ORIGIN).and_then(|origin| origin.split_once("://"));
        origin.is_some_and(|(_, host)| text(header::HOST) == Some(host))
    }

    /// What makes a browser remember the token until it ends.
    pub(crate) fn cookie(&self) -> String {
        let secure = if self.tls.is_some() { "; Secure" } else { "" };
        format!("{COOKIE}={}; Path=/; HttpOnly; SameSite=Strict{secure}", self.encoded())
    }

    /// The token as cookies can have it.
    fn encoded(&self) -> String {
        utf8_percent_encode(self.token.as_deref().unwrap_or_default(), NON_ALPHANUMERIC).to_string()
    }
}

/// Compares in a time that says nothing about the letters.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    one.as_bytes().ct_eq(other.as_bytes()).into()
}

fn names_this_machine(headers: &HeaderMap) -> bool {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    let name = host.rsplit_once(':').filter(|(_, port)| port.bytes().all(|letter| letter.is_ascii_digit()));
    matches!(name.map_or(host, |(name, _)| name), "127.0.0.1" | "localhost" | "[::1]")
}

/// Accepts encrypted connections. They agree on encryption side by side: one that hangs holds up nobody.
pub(crate) struct Encrypted {
    address: SocketAddr,
    agreed: mpsc::Receiver<(TlsStream<TcpStream>, SocketAddr)>,
}

impl Encrypted {
    pub(crate) fn begin(
        mut listener: TcpListener,
        acceptor: Arc<dyn Fn() -> TlsAcceptor + Send + Sync>,
    ) -> io::Result<Self> {
        let address = TcpListener::local_addr(&listener)?;
        let (sender, agreed) = mpsc::channel(WAITING);
        tokio::spawn(async move {
            while !sender.is_closed() {
                let (stream, address) = Listener::accept(&mut listener).await;
                let (sender, agreeing) = (sender.clone(), acceptor().accept(stream));
                tokio::spawn(async move {
                    if let Ok(Ok(stream)) = timeout(HANDSHAKE, agreeing).await {
                        drop(sender.send((stream, address)).await);
                    }
                });
            }
        });
        Ok(Self { address, agreed })
    }
}

impl Listener for Encrypted {
    type Io = TlsStream<TcpStream>;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            match self.agreed.recv().await {
                Some(accepted) => return accepted,
                // The runtime ends, and this with it.
                None => sleep(HANDSHAKE).await,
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
    fn without_a_token_only_names_of_this_machine_are_answered() {
        let is_answered = |host: &str| Access::default().admits(&headers(header::HOST, host));
        for host in ["127.0.0.1:8090", "localhost", "localhost:1", "[::1]:8090", "[::1]"] {
            assert!(is_answered(host), "{host}");
        }
        for host in ["", "example.com:8090", "127.0.0.1.example.com", "localhost:80:80", "192.0.2.1"] {
            assert!(!is_answered(host), "{host}");
        }
        assert!(!Access::default().admits(&HeaderMap::new()));
    }

    #[test]
    fn with_a_token_whoever_knows_it_is_answered() {
        let access = Access { token: Some("open; sesame".to_owned()), tls: None };
        let cookie = access.cookie();
        let cookie = cookie.split(';').next().unwrap();
        assert!(access.admits(&headers(header::AUTHORIZATION, "Bearer open; sesame")));
        assert!(access.admits(&headers(header::COOKIE, &format!("other=1; {cookie}"))));
        for (name, value) in [
            (header::HOST, "localhost"),
            (header::AUTHORIZATION, "Bearer open"),
            (header::AUTHORIZATION, "Bearer "),
            (header::COOKIE, "topology-console="),
            (header::COOKIE, "topology-console=open; sesame"),
        ] {
            assert!(!access.admits(&headers(name, value)), "{value}");
        }
        assert!(!format!("{access:?}").contains("sesame"));
    }

    #[test]
    fn only_pages_of_this_server_may_act() {
        let is_own = |origin: &str| {
            let mut headers = headers(header::HOST, "127.0.0.1:8090");
            headers.insert(header::ORIGIN, HeaderValue::from_str(origin).unwrap());
            Access::is_from_own_page(&headers)
        };
        assert!(is_own("http://127.0.0.1:8090"));
        for origin in ["null", "", "http://127.0.0.1:9090", "http://example.com", "http://127.0.0.1:8090.example.com"] {
            assert!(!is_own(origin), "{origin}");
        }
        assert!(!Access::is_from_own_page(&headers(header::HOST, "127.0.0.1:8090")));
        assert!(!Access::is_from_own_page(&HeaderMap::new()));
    }
}
