//! The HTTP server: accepts connections up to a limit, terminates TLS, and shuts down gracefully.
//!
//! The protocol is HTTP/1.1 with keep-alive. A connection is closed if it is idle, sends its headers too slowly, or
//! does not read its responses.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{sleep, timeout};

use super::gate::Gate;
use super::idle::{Idle, Place};
use super::settings::HttpSettings;
use super::stall::Unstalled;
use crate::tls::Tls;

/// The maximum size of the request line and headers. hyper rejects a larger request with status 431.
const HEAD_LIMIT: usize = 32 * 1024;

/// The timeout of the TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// How often the certificate and the users file are checked for changes.
const RELOAD_INTERVAL: Duration = Duration::from_secs(2);

/// How long to wait for an evicted connection to close before evicting another.
const ROOM_TIMEOUT: Duration = Duration::from_millis(50);

/// A server that is bound, but does not accept connections yet.
pub(crate) struct Server {
    pub(crate) listener: TcpListener,
    pub(crate) gate: Arc<Gate>,
    pub(crate) tls: Option<Arc<Tls>>,
}

/// The state that all connections share.
struct Acceptance {
    gate: Arc<Gate>,
    tls: Option<Arc<Tls>>,
    builder: Builder<TokioExecutor>,
    places: Arc<Semaphore>,
    idle: Arc<Idle>,
}

impl Server {
    /// Accepts connections until shutdown is signalled, and then waits for the requests in flight.
    pub(crate) async fn run(self, mut stopped: watch::Receiver<bool>) -> io::Result<()> {
        let Self { listener, gate, tls } = self;
        let places = Arc::new(Semaphore::new(gate.settings().max_connections));
        let builder = builder(gate.settings());
        let acceptance = Arc::new(Acceptance { gate, tls, builder, places, idle: Arc::default() });
        let graceful = GracefulShutdown::new();
        let reloading = tokio::spawn(keep_files_current(Arc::clone(&acceptance)));
        loop {
            // Only one accepted connection waits here for a permit. Other connections wait in the kernel's listen
            // backlog.
            let next = async {
                let accepted = listener.accept().await?;
                Ok((accepted, acceptance.place().await))
            };
            let accepted = tokio::select! {
                next = next => next,
                // `serve` owns the sender, so a closed channel also means shutdown.
                _ = stopped.wait_for(|stopped| *stopped) => break,
            };
            match accepted {
                Ok(((stream, peer), place)) => {
                    tokio::spawn(Arc::clone(&acceptance).serve(stream, peer, graceful.watcher(), place));
                }
                Err(error) => rest_after(&error).await,
            }
        }
        reloading.abort();
        drop(listener);
        graceful.shutdown().await;
        Ok(())
    }
}

impl Acceptance {
    /// Acquires a permit for a new connection. At the limit, evicts idle connections one by one.
    async fn place(&self) -> OwnedSemaphorePermit {
        let closed = "the semaphore is never closed";
        if let Ok(place) = Arc::clone(&self.places).try_acquire_owned() {
            return place;
        }
        loop {
            self.idle.end_one();
            if let Ok(place) = timeout(ROOM_TIMEOUT, Arc::clone(&self.places).acquire_owned()).await {
                return place.expect(closed);
            }
        }
    }

    async fn serve(
        self: Arc<Self>,
        stream: TcpStream,
        peer: SocketAddr,
        watcher: Watcher,
        place: OwnedSemaphorePermit,
    ) {
        // Responses are small and written whole, so Nagle's algorithm would only delay them.
        drop(stream.set_nodelay(true));
        let Some(tls) = &self.tls else {
            return self.converse(stream, peer, watcher, place).await;
        };
        match timeout(HANDSHAKE_TIMEOUT, tls.acceptor().accept(stream)).await {
            Ok(Ok(stream)) => self.converse(stream, peer, watcher, place).await,
            Ok(Err(error)) => tracing::debug!(%peer, "TLS handshake failed: {error}"),
            Err(_) => tracing::debug!(%peer, "TLS handshake timed out"),
        }
    }

    async fn converse<S>(&self, stream: S, peer: SocketAddr, watcher: Watcher, _place: OwnedSemaphorePermit)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let (gate, place) = (&self.gate, Arc::new(Place::new(&self.idle)));
        let service = service_fn(|request| {
            let (gate, place) = (Arc::clone(gate), Arc::clone(&place));
            async move {
                let _busy = place.begin();
                Ok::<_, Infallible>(gate.answer(request, peer.ip()).await)
            }
        });
        let stream = TokioIo::new(Unstalled::new(stream, gate.settings().idle_timeout, place.is_writing()));
        let connection = self.builder.serve_connection(stream, service);
        tokio::select! {
            // Poll the connection first, so that a request that has already arrived is handled.
            biased;
            ended = watcher.watch(connection) => if let Err(error) = ended {
                tracing::debug!(%peer, "a connection ended early: {error}");
            },
            () = place.ended() => tracing::debug!(%peer, "closed a connection to make room for a new one"),
        }
    }
}

fn builder(settings: &HttpSettings) -> Builder<TokioExecutor> {
    let mut builder = Builder::new(TokioExecutor::new()).http1_only();
    builder
        .http1()
        .timer(TokioTimer::new())
        // This timeout also closes idle keep-alive connections.
        .header_read_timeout(settings.idle_timeout)
        .max_buf_size(HEAD_LIMIT);
    builder
}

/// Backs off after a failed `accept`, unless the client caused it. The process has probably run out of file
/// descriptors.
async fn rest_after(error: &io::Error) {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    if !matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset) {
        tracing::warn!("a connection could not be accepted: {error}");
        sleep(Duration::from_millis(100)).await;
    }
}

async fn keep_files_current(acceptance: Arc<Acceptance>) {
    let (mut certificate, mut file_of_users) = (Watched::new("certificate"), Watched::new("users file"));
    loop {
        sleep(RELOAD_INTERVAL).await;
        if let Some(tls) = &acceptance.tls {
            certificate.report(tls.reload().map_err(|error| describe(&error)));
        }
        if let Some(users) = acceptance.gate.users() {
            file_of_users.report(users.reload().map_err(|error| describe(&error)));
        }
    }
}

/// Logs the reloads of one file.
struct Watched {
    what: &'static str,
    said: Option<String>,
}

impl Watched {
    fn new(what: &'static str) -> Self {
        Self { what, said: None }
    }

    /// A failed reload is retried at every interval, because the file may only lack a permission. The same error is
    /// logged once.
    fn report(&mut self, reloaded: Result<bool, String>) {
        let what = self.what;
        match reloaded {
            Ok(is_new) => {
                self.said = None;
                if is_new {
                    tracing::info!("reloaded the {what}");
                }
            }
            Err(error) if self.said.as_ref() == Some(&error) => {}
            Err(error) => {
                tracing::warn!("cannot reload the changed {what}, so the previous one stays in use: {error}");
                self.said = Some(error);
            }
        }
    }
}

fn describe(error: &dyn std::error::Error) -> String {
    let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
    format!("{error}{cause}")
}
