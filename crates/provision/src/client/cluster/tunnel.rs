//! Reaches brokers whose certificates OpenSSL accepts, as services do, but rustls rejects.
//!
//! Such a certificate has its host only in the common name, is of X.509 version 1, or is its own CA. The client library
//! has no hook for verification, but it can use a SOCKS5 proxy. So after rustls has rejected a certificate that OpenSSL
//! accepts, the library connects to a proxy in this process, which has a random password and listens on the loopback
//! interface. That proxy makes each TLS connection, and verifies the chain and the host name as librdkafka does.

mod socks;
mod relay;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{io, thread};

use auth::{Credentials, TrustFile};
use krafka::ProxyConfig;
use openssl::pkey::PKey;
use openssl::ssl::{HandshakeError, Ssl, SslContext, SslMethod, SslStream, SslVerifyMode};
use openssl::x509::{X509, X509VerifyResult};

use self::relay::Wire;
use crate::client::connection::Connection;
use crate::model::error::{Error, Reason};

/// The pause after a failure to accept a connection, which repeats while the process has no free file descriptor.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// The system's CA certificates. A statically linked OpenSSL finds them only on the distribution that it was built for.
static SYSTEM_ROOTS: LazyLock<Vec<X509>> = LazyLock::new(|| {
    rustls_native_certs::load_native_certs().certs.iter().filter_map(|der| X509::from_der(der).ok()).collect()
});

/// The proxy. It stops accepting connections when it is dropped.
pub(crate) struct Tunnel {
    address: SocketAddr,
    dialer: Arc<Dialer>,
}

/// Opens TLS connections to brokers.
struct Dialer {
    trust: Option<TrustFile>,
    credentials: Credentials,
    timeout: Duration,
    password: String,
    /// Why the last connection to each address failed. SOCKS cannot pass this on to the library.
    failures: Mutex<BTreeMap<String, Reason>>,
    is_closed: AtomicBool,
}

/// Starts the tunnel if `error` is the rejection of a certificate that OpenSSL accepts, and returns the error otherwise.
pub(super) async fn start_after(mut error: Error, connection: &Connection) -> Result<(), Error> {
    let Error::Unreachable { attempts } = &mut error else { return Err(error) };
    let is_rejected =
        |reason: &Reason| matches!(reason, Reason::Tls(cause) if cause.contains("invalid peer certificate"));
    let Some(attempt) = attempts.iter_mut().find(|attempt| is_rejected(&attempt.reason)) else { return Err(error) };
    let (own, server) = (connection.clone(), attempt.server.clone());
    match tokio::task::spawn_blocking(move || Tunnel::start(&own, &server)).await {
        Ok(Ok(tunnel)) => {
            // A concurrent call may have been faster.
            connection.passwords.connection.tunnel.set(tunnel).ok();
            return Ok(());
        }
        // Services, which use OpenSSL, fail with this error too, whereas the rustls error may not affect them.
        Ok(Err(reason @ Reason::Tls(_))) => attempt.reason = reason,
        _ => {}
    }
    Err(error)
}

impl Tunnel {
    /// The tunnel of a connection, if it has needed one.
    pub(crate) fn of(connection: &Connection) -> Option<&Self> {
        connection.passwords.connection.tunnel.get()
    }

    pub(super) fn proxy(&self) -> ProxyConfig {
        ProxyConfig::with_credentials(self.address.to_string(), "topology", self.dialer.password.clone())
    }

    /// Why the last connection to a broker failed, if the tunnel recorded a reason.
    pub(super) fn failure(&self, server: &str) -> Option<Reason> {
        locked(&self.dialer.failures).get(server).cloned()
    }

    fn start(connection: &Connection, server: &str) -> Result<Self, Reason> {
        let dialer = Dialer::new(connection)?;
        dialer.dial(server)?;
        Self::listen(dialer)
    }

    fn listen(dialer: Dialer) -> Result<Self, Reason> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(other)?;
        let (address, dialer) = (listener.local_addr().map_err(other)?, Arc::new(dialer));
        let shared = Arc::clone(&dialer);
        thread::Builder::new().name("tunnel".to_owned()).spawn(move || accept(&listener, &shared)).map_err(other)?;
        Ok(Self { address, dialer })
    }
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.dialer.is_closed.store(true, Ordering::SeqCst);
        // Wakes the thread that accepts connections.
        TcpStream::connect_timeout(&self.address, Duration::from_secs(1)).ok();
    }
}

fn accept(listener: &TcpListener, dialer: &Arc<Dialer>) {
    for client in listener.incoming().take_while(|_| !dialer.is_closed.load(Ordering::SeqCst)) {
        let dialer = Arc::clone(dialer);
        // The library connects again after any failure.
        if client.and_then(|client| thread::Builder::new().spawn(move || serve(client, &dialer))).is_err() {
            thread::sleep(ACCEPT_BACKOFF);
        }
    }
}

fn serve(mut client: TcpStream, dialer: &Dialer) -> Option<()> {
    client.set_read_timeout(Some(dialer.timeout)).ok()?;
    let server = socks::read_request(&mut client, &dialer.password).ok()?;
    locked(&dialer.failures).remove(&server);
    let relayed = dialer.dial(&server).and_then(|stream| {
        socks::confirm(&mut client).and_then(|()| client.set_read_timeout(None)).map_err(other)?;
        relay::run(&client, stream)
    });
    // The failure is recorded before the client sees its connection close.
    let reason = relayed.err()?;
    locked(&dialer.failures).insert(server, reason);
    Some(())
}

impl Dialer {
    fn new(connection: &Connection) -> Result<Self, Reason> {
        let mut random = [0_u8; 16];
        getrandom::fill(&mut random).map_err(other)?;
        Ok(Self {
            trust: connection.ca_file().map(TrustFile::new),
            credentials: connection.credentials().clone(),
            timeout: connection.timeouts.request,
            password: format!("{:032x}", u128::from_le_bytes(random)),
            failures: Mutex::default(),
            is_closed: AtomicBool::new(false),
        })
    }

    fn dial(&self, server: &str) -> Result<SslStream<Wire>, Reason> {
        let host =
            server.rsplit_once(':').map_or(server, |(host, _)| host).trim_matches(['[', ']']).trim_end_matches('.');
        let session = self.session(host).map_err(|error| Reason::Tls(error.to_string()))?;
        let socket = self.connect(server)?;
        // The relay does not notice that its client has left while it waits to write to a frozen broker.
        socket.set_write_timeout(Some(self.timeout)).map_err(other)?;
        session.connect(Wire::new(socket)).map_err(|error| match error {
            HandshakeError::WouldBlock(_) => Reason::Timeout,
            HandshakeError::SetupFailure(error) => Reason::Tls(error.to_string()),
            HandshakeError::Failure(stream) => match stream.ssl().verify_result() {
                X509VerifyResult::OK => relay::reason(stream.error()),
                rejection => {
                    Reason::Tls(format!("the broker's certificate was rejected: {}", rejection.error_string()))
                }
            },
        })
    }

    fn connect(&self, server: &str) -> Result<TcpStream, Reason> {
        let mut failure = Reason::UnknownHost;
        for address in server.to_socket_addrs().map_err(|_| Reason::UnknownHost)? {
            failure = match TcpStream::connect_timeout(&address, self.timeout) {
                Ok(socket) => return socket.set_read_timeout(Some(self.timeout)).map(|()| socket).map_err(other),
                Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => Reason::Refused,
                Err(error) if error.kind() == io::ErrorKind::TimedOut => Reason::Timeout,
                Err(error) => other(error),
            };
        }
        Err(failure)
    }

    /// Creates a TLS session with the current certificates.
    fn session(&self, host: &str) -> Result<Ssl, Box<dyn std::error::Error>> {
        let mut context = SslContext::builder(SslMethod::tls_client())?;
        context.set_verify(SslVerifyMode::PEER);
        if let Some(file) = &self.trust {
            let mut trusted = X509::stack_from_pem(&file.current()?)?.into_iter();
            trusted.try_for_each(|certificate| context.cert_store_mut().add_cert(certificate))?;
        } else {
            context.set_default_verify_paths()?;
            SYSTEM_ROOTS.iter().try_for_each(|root| context.cert_store_mut().add_cert(root.clone()))?;
        }
        if let Some(own) = self.credentials.certificate()? {
            let mut chain = X509::stack_from_pem(&own.chain)?.into_iter();
            chain.next().map(|leaf| context.set_certificate(&leaf)).transpose()?;
            chain.try_for_each(|intermediate| context.add_extra_chain_cert(intermediate))?;
            let key = PKey::private_key_from_pem(&own.key)?;
            context.set_private_key(&key)?;
        }
        let mut session = Ssl::new(&context.build())?;
        if let Ok(address) = host.parse() {
            session.param_mut().set_ip(address)?;
        } else {
            // This fails for an empty name, for which OpenSSL would skip the check.
            session.set_hostname(host)?;
            session.param_mut().set_host(host)?;
        }
        Ok(session)
    }
}

fn other(error: impl std::fmt::Display) -> Reason {
    Reason::Other(error.to_string())
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
