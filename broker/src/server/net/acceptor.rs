//! Accepts connections on each broker's listeners. A stopped broker refuses connections, but its ports stay reserved.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::shared::Shared;
use super::{connection, tls};
use crate::api::machine::ConnectionId;
use crate::api::quota;

/// The maximum number of pending connections.
const BACKLOG: u32 = 1024;
/// The timeout for a broker's listeners to open or close.
const STATE_CHANGE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that a client has to complete the TLS handshake.
const TLS_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// The name and TLS configuration with which a listener accepts connections.
pub(crate) struct Acceptor {
    pub(crate) listener: String,
    pub(crate) tls: Option<TlsAcceptor>,
}

/// Tracks whether each broker's listeners should be open, and whether they are.
#[derive(Debug)]
pub(crate) struct Acceptors {
    desired: BTreeMap<i32, watch::Sender<bool>>,
    /// For each broker, the total number of listeners and the number that are open.
    actual: Mutex<BTreeMap<i32, (usize, usize)>>,
    changed: Condvar,
}

impl Acceptors {
    pub(crate) fn new(brokers: impl Iterator<Item = i32>) -> Self {
        let desired = brokers.map(|broker| (broker, watch::Sender::new(true))).collect();
        Self { desired, actual: Mutex::default(), changed: Condvar::new() }
    }

    /// Requests that a broker's listeners open or close.
    pub(crate) fn set_open(&self, broker: i32, open: bool) {
        if let Some(desired) = self.desired.get(&broker) {
            desired.send_replace(open);
        }
    }

    /// Blocks until every listener is in its requested state, or the timeout expires.
    pub(crate) fn wait_for_desired_state(&self) {
        let actual = self.actual.lock().unwrap_or_else(PoisonError::into_inner);
        let differs = |actual: &mut BTreeMap<i32, (usize, usize)>| {
            let open = |broker: &i32| self.desired.get(broker).is_some_and(|desired| *desired.borrow());
            actual.iter().any(|(broker, (all, opened))| *opened != if open(broker) { *all } else { 0 })
        };
        drop(self.changed.wait_timeout_while(actual, STATE_CHANGE_TIMEOUT, differs));
    }

    fn add(&self, broker: i32) {
        let mut actual = self.actual.lock().unwrap_or_else(PoisonError::into_inner);
        let (all, open) = actual.entry(broker).or_default();
        (*all, *open) = (*all + 1, *open + 1);
    }

    fn record_state(&self, broker: i32, open: bool) {
        let mut actual = self.actual.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, opened)) = actual.get_mut(&broker) {
            *opened = if open { *opened + 1 } else { opened.saturating_sub(1) };
        }
        self.changed.notify_all();
    }
}

/// Runs one listener of one broker until the task is aborted. The listener closes and reopens with its broker.
pub(crate) async fn run(shared: Arc<Shared>, broker: i32, acceptor: Arc<Acceptor>, socket: TcpListener) {
    let Some(desired) = shared.acceptors.desired.get(&broker) else { return };
    let (mut desired, Ok(address)) = (desired.subscribe(), socket.local_addr()) else { return };
    shared.acceptors.add(broker);
    let mut socket = Some(socket);
    loop {
        if let Some(open) = socket.take() {
            let mut connections = JoinSet::new();
            tokio::select! {
                () = accept_connections(&shared, broker, &acceptor, &open, &mut connections) => {}
                _ = desired.wait_for(|open| !open) => {}
            }
            drop(open);
            connections.shutdown().await;
        }
        let reserved = reserve(address);
        shared.acceptors.record_state(broker, false);
        if desired.wait_for(|open| *open).await.is_err() {
            return;
        }
        match reserved.and_then(|reserved| reserved.listen(BACKLOG)) {
            Ok(open) => socket = Some(open),
            Err(error) => tracing::error!(%error, %address, "cannot reopen a broker's listener"),
        }
        shared.acceptors.record_state(broker, true);
    }
}

/// Binds a port without listening, so that connections are refused and the OS does not reassign the port.
fn reserve(address: SocketAddr) -> std::io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// Logs a failure to accept a connection, and waits for others to close: the process is probably out of file descriptors.
pub(crate) async fn back_off(error: std::io::Error) {
    let help = host::internal::open_files::advice(&error.to_string());
    tracing::warn!(%error, help, "cannot accept a connection");
    tokio::time::sleep(Duration::from_millis(50)).await;
}

async fn accept_connections(
    shared: &Arc<Shared>,
    broker: i32,
    acceptor: &Arc<Acceptor>,
    socket: &TcpListener,
    connections: &mut JoinSet<()>,
) {
    loop {
        match socket.accept().await {
            Ok((stream, peer)) => {
                connections.spawn(serve(Arc::clone(shared), broker, Arc::clone(acceptor), stream, peer));
            }
            Err(error) => back_off(error).await,
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn serve(shared: Arc<Shared>, broker: i32, acceptor: Arc<Acceptor>, stream: TcpStream, peer: SocketAddr) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "nodelay");
    }
    if let Some(delay) = shared.with(|machine| quota::connection_delay(machine, broker, peer.ip())) {
        tokio::time::sleep(delay).await;
        return;
    }
    let id = ConnectionId(shared.next_id());
    let mut state = shared.with(|machine| machine.connected(id, broker, &acceptor.listener, peer.ip()));
    let _guard = DisconnectGuard { shared: &shared, id };
    let served = match &acceptor.tls {
        None => connection::serve(Arc::clone(&shared), state, stream).await,
        Some(tls_acceptor) => {
            let stream = match tokio::time::timeout(TLS_HANDSHAKE_TIMEOUT, tls_acceptor.accept(stream)).await {
                Ok(Ok(stream)) => stream,
                Ok(Err(error)) => return tracing::debug!(%peer, %error, "TLS handshake failed"),
                Err(_) => return tracing::debug!(%peer, "TLS handshake timed out"),
            };
            let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
            if let Some(principal) = certificate.and_then(tls::principal) {
                state.principal = principal;
            }
            connection::serve(Arc::clone(&shared), state, stream).await
        }
    };
    if let Err(error) = served {
        tracing::debug!(%peer, error = %error, "connection closed");
    }
}

/// Notifies the state machine that a connection has closed, even if its task was aborted.
struct DisconnectGuard<'a> {
    shared: &'a Shared,
    id: ConnectionId,
}

impl Drop for DisconnectGuard<'_> {
    fn drop(&mut self) {
        self.shared.disconnected(self.id);
    }
}
