//! The server side of the control socket.

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::JoinSet;

use super::{Line, Reply, Request, VERSION};
use crate::api::fault::inject;
use crate::error::{Error, FaultError};
use crate::server::net::acceptor::back_off;
use crate::server::net::shared::Shared;

/// The maximum length of a request, in bytes.
const MAX_LINE_BYTES: u64 = 1024 * 1024;

/// Binds the control socket, replacing any existing file at `path`. The returned future serves it until it is dropped.
pub(crate) fn open(shared: Arc<Shared>, path: &Path) -> Result<impl Future<Output = ()> + Send + use<>, Error> {
    let failed = |source| Error::ControlSocket { path: path.to_owned(), source };
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
        _ => {}
    }
    let socket = with_short_path(path, |path| UnixListener::bind(path)).map_err(failed)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600)).map_err(failed)?;
    let guard = SocketFileGuard(path.to_owned());
    Ok(async move {
        let _guard = guard;
        let mut clients = JoinSet::new();
        loop {
            match socket.accept().await {
                Ok((stream, _)) => drop(clients.spawn(serve_client(Arc::clone(&shared), stream))),
                Err(error) => back_off(error).await,
            }
            while clients.try_join_next().is_some() {}
        }
    })
}

/// Deletes the socket file when the server stops.
struct SocketFileGuard(PathBuf);

impl Drop for SocketFileGuard {
    fn drop(&mut self) {
        drop(std::fs::remove_file(&self.0));
    }
}

/// Calls `open` with the socket's path, or with a shorter alias if the path exceeds the limit for Unix sockets.
pub(crate) fn with_short_path<T>(path: &Path, open: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else { return open(path) };
    if path.as_os_str().len() <= host::MAX_SOCKET_PATH {
        return open(path);
    }
    let alias = host::current().alias(folder)?;
    open(&alias.path().join(name))
}

async fn serve_client(shared: Arc<Shared>, stream: UnixStream) {
    let (reader, mut writer) = stream.into_split();
    let mut lines = BufReader::new(tokio::io::AsyncReadExt::take(reader, MAX_LINE_BYTES)).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        lines.get_mut().get_mut().set_limit(MAX_LINE_BYTES);
        let (reply, ends) = handle_line(&shared, &line).await;
        let mut text = serde_json::to_string(&reply).unwrap_or_default();
        text.push('\n');
        if writer.write_all(text.as_bytes()).await.is_err() {
            return;
        }
        if ends {
            shared.request_stop();
            // Keep the connection open until the shutdown is complete.
            return std::future::pending().await;
        }
    }
}

/// Returns the reply to one request, and whether the cluster must stop.
async fn handle_line(shared: &Arc<Shared>, line: &str) -> (Reply, bool) {
    let not_understood = |reason: String| (Reply::NotUnderstood { reason, version: VERSION }, false);
    match serde_json::from_str::<Line>(line) {
        Ok(Line { version, .. }) if version != VERSION => {
            not_understood(format!("unsupported request version {version}"))
        }
        Ok(Line { request: Request::Stop, .. }) => (Reply::Done, true),
        Ok(Line { request, .. }) => {
            let shared = Arc::clone(shared);
            // Stopping a broker blocks until its listeners have closed.
            let done = tokio::task::spawn_blocking(move || perform(&shared, request)).await;
            done.map_or_else(|error| not_understood(error.to_string()), |reply| (reply, false))
        }
        Err(error) => not_understood(error.to_string()),
    }
}

fn perform(shared: &Shared, request: Request) -> Reply {
    let done = |result: Result<(), FaultError>| match result {
        Ok(()) => Reply::Done,
        Err(reason) => Reply::Refused { reason },
    };
    match request {
        Request::Status => Reply::Status { status: Box::new(shared.status()) },
        Request::Inject { fault } => match shared.fault(|machine| inject::inject(machine, fault)) {
            Ok(id) => Reply::Injected { id },
            Err(reason) => Reply::Refused { reason },
        },
        Request::Lift { fault } => done(shared.fault(|machine| inject::lift(machine, &fault))),
        Request::Clear { id } => done(shared.fault(|machine| inject::clear(machine, id))),
        Request::ClearAll => done(shared.fault(inject::clear_all)),
        Request::Perform { action } => done(shared.fault(|machine| inject::perform(machine, action))),
        Request::Stop => Reply::Done,
    }
}
