//! The HTTP server: accepts connections up to a limit, terminates TLS, and shuts down gracefully.
//!
//! The protocol is HTTP/1.1 with keep-alive. A connection is closed if it is idle, sends its headers too slowly, or
//! does not read its responses.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{sleep, timeout};

use super::idle::{ConnectionState, IdleConnections};
use super::middleware::Middleware;
use super::settings::HttpSettings;
use super::write_timeout::WriteTimeout;
use crate::tls::Tls;

/// The maximum size of the request line and headers. hyper rejects a larger request with status 431.
const MAX_HEAD_BYTES: usize = 32 * 1024;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// How often the certificate and the users file are checked for changes.
const RELOAD_INTERVAL: Duration = Duration::from_secs(2);

/// How long to wait for an evicted connection to close before evicting another.
const EVICTION_TIMEOUT: Duration = Duration::from_millis(50);

/// A server that is bound, but does not accept connections yet.
pub(crate) struct Server {
    pub(crate) listener: TcpListener,
    pub(crate) middleware: Arc<Middleware>,
    pub(crate) tls: Option<Arc<Tls>>,
}

/// The state that all connections share.
struct Acceptor {
    middleware: Arc<Middleware>,
    tls: Option<Arc<Tls>>,
    builder: Builder,
    permits: Arc<Semaphore>,
    idle: Arc<IdleConnections>,
}

impl Server {
    /// Accepts connections until shutdown is signalled, and then waits for the requests in flight.
    pub(crate) async fn run(self, mut stopped: watch::Receiver<bool>) -> io::Result<()> {
        let Self { listener, middleware, tls } = self;
        let permits = Arc::new(Semaphore::new(middleware.settings().max_connections));
        let builder = builder(middleware.settings());
        let acceptor = Arc::new(Acceptor { middleware, tls, builder, permits, idle: Arc::default() });
        let graceful = GracefulShutdown::new();
        let reloading = tokio::spawn(reload_files(Arc::clone(&acceptor)));
        loop {
            // One accepted connection waits here for a permit. The others wait in the kernel's listen backlog.
            let next = async {
                let accepted = listener.accept().await?;
                Ok((accepted, acceptor.acquire_permit().await))
            };
            let accepted = tokio::select! {
                next = next => next,
                // `serve` owns the sender, so a closed channel also means shutdown.
                _ = stopped.wait_for(|stopped| *stopped) => break,
            };
            match accepted {
                Ok(((stream, peer), permit)) => {
                    tokio::spawn(Arc::clone(&acceptor).serve(stream, peer, graceful.watcher(), permit));
                }
                Err(error) => back_off_after(&error).await,
            }
        }
        reloading.abort();
        drop(listener);
        graceful.shutdown().await;
        Ok(())
    }
}

impl Acceptor {
    /// Acquires a permit for a new connection. At the limit, evicts idle connections one by one.
    async fn acquire_permit(&self) -> OwnedSemaphorePermit {
        if let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() {
            return permit;
        }
        loop {
            self.idle.evict_oldest();
            if let Ok(permit) = timeout(EVICTION_TIMEOUT, Arc::clone(&self.permits).acquire_owned()).await {
                return permit.expect("the semaphore is never closed");
            }
        }
    }

    async fn serve(
        self: Arc<Self>,
        stream: TcpStream,
        peer: SocketAddr,
        watcher: Watcher,
        permit: OwnedSemaphorePermit,
    ) {
        // Responses are small and written whole, so Nagle's algorithm would only delay them.
        drop(stream.set_nodelay(true));
        let Some(tls) = &self.tls else {
            return self.serve_http(stream, peer, watcher, permit).await;
        };
        match timeout(HANDSHAKE_TIMEOUT, tls.acceptor().accept(stream)).await {
            Ok(Ok(stream)) => self.serve_http(stream, peer, watcher, permit).await,
            Ok(Err(error)) => tracing::debug!(%peer, "TLS handshake failed: {error}"),
            Err(_) => tracing::debug!(%peer, "TLS handshake timed out"),
        }
    }

    async fn serve_http<S>(&self, stream: S, peer: SocketAddr, watcher: Watcher, _permit: OwnedSemaphorePermit)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let (middleware, state) = (&self.middleware, Arc::new(ConnectionState::new(&self.idle)));
        let service = service_fn(|request| {
            let (middleware, state) = (Arc::clone(middleware), Arc::clone(&state));
            async move {
                let _busy = state.begin();
                Ok::<_, Infallible>(middleware.handle(request, peer.ip()).await)
            }
        });
        let stream = TokioIo::new(WriteTimeout::new(stream, middleware.settings().idle_timeout, state.is_writing()));
        let connection = self.builder.serve_connection(stream, service);
        tokio::select! {
            // Poll the connection first, so that a request that has already arrived is handled.
            biased;
            ended = watcher.watch(connection) => if let Err(error) = ended {
                tracing::debug!(%peer, "a connection ended early: {error}");
            },
            () = state.evicted() => tracing::debug!(%peer, "closed a connection to make room for a new one"),
        }
    }
}

fn builder(settings: &HttpSettings) -> Builder {
    let mut builder = Builder::new();
    builder
        .timer(TokioTimer::new())
        // This timeout also closes idle keep-alive connections.
        .header_read_timeout(settings.idle_timeout)
        .max_buf_size(MAX_HEAD_BYTES);
    builder
}

/// Backs off after a failed `accept` that the client did not cause: file descriptors have probably run out.
async fn back_off_after(error: &io::Error) {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    if !matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset) {
        tracing::warn!("a connection could not be accepted: {error}");
        sleep(Duration::from_millis(100)).await;
    }
}

async fn reload_files(acceptor: Arc<Acceptor>) {
    let (mut certificate, mut users_file) = (ReloadLog::new("certificate"), ReloadLog::new("users file"));
    loop {
        sleep(RELOAD_INTERVAL).await;
        if let Some(tls) = &acceptor.tls {
            certificate.report(tls.reload().map_err(|error| describe(&error)));
        }
        if let Some(users) = acceptor.middleware.users() {
            users_file.report(users.reload().map_err(|error| describe(&error)));
        }
    }
}

/// Logs the reloads of one file.
struct ReloadLog {
    what: &'static str,
    last_error: Option<String>,
}

impl ReloadLog {
    fn new(what: &'static str) -> Self {
        Self { what, last_error: None }
    }

    /// Logs a repeated error only once. A failed reload is retried at every interval, because the file may only lack a
    /// permission.
    fn report(&mut self, reloaded: Result<bool, String>) {
        let what = self.what;
        match reloaded {
            Ok(is_new) => {
                self.last_error = None;
                if is_new {
                    tracing::info!("reloaded the {what}");
                }
            }
            Err(error) if self.last_error.as_ref() == Some(&error) => {}
            Err(error) => {
                tracing::warn!("cannot reload the changed {what}, so the previous one stays in use: {error}");
                self.last_error = Some(error);
            }
        }
    }
}

fn describe(error: &dyn std::error::Error) -> String {
    let cause = error.source().map_or_default(|cause| format!(": {cause}"));
    format!("{error}{cause}")
}
