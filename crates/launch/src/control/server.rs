//! The server side of the control socket.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::{JoinHandle, JoinSet};
use worktree::Files;

use super::{Request, Response};
use crate::Error;
use crate::socket;
use crate::state::{self, State};
use crate::supervisor::{Check, Events, Probe, ProcessSpec, Supervisor};

/// Builds the check of a custom probe from its label, in the supervisor's process. Returns `None` for an unknown label.
pub type ProbeFactory = Arc<dyn Fn(&str) -> Option<Check> + Send + Sync>;

/// The control server. Dropping it closes and deletes the socket.
#[derive(Debug)]
pub struct Server {
    path: PathBuf,
    task: JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
        drop(state::remove(&self.path));
    }
}

/// Starts the control server, and records the socket's path in the state.
pub fn serve(supervisor: Supervisor, probes: ProbeFactory) -> Result<Server, Error> {
    let path = socket::path(supervisor.project());
    // An existing socket is stale, because this supervisor holds the project's lock.
    state::remove(&path)?;
    let listener = UnixListener::bind(&path).map_err(Error::file("listen on", &path))?;
    Files::NAMED.set_permissions(&path, fs::Permissions::from_mode(0o600)).map_err(Error::file("protect", &path))?;
    supervisor.shared().state.change(|state| state.socket = Some(path.clone()))?;
    let task = tokio::spawn(accept(listener, supervisor, probes));
    Ok(Server { path, task })
}

async fn accept(listener: UnixListener, supervisor: Supervisor, probes: ProbeFactory) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => { connections.spawn(handle(stream, supervisor.clone(), probes.clone())); }
                // Most likely too many files are open. Retry once other tasks may have closed some.
                Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

/// Handles one request. The request is not cancelled if the client disconnects.
async fn handle(stream: UnixStream, supervisor: Supervisor, probes: ProbeFactory) {
    let (read, mut write) = stream.into_split();
    let events = supervisor.events();
    let last = match read_request(read).await {
        Err(message) => {
            Response::Refused { message, help: Some("use the same version of topology that started `up`".to_owned()) }
        }
        Ok(Request::State) => Response::State { state: saved_state(&supervisor) },
        Ok(Request::Status) => Response::Status { status: supervisor.status().await },
        Ok(Request::Specs) => Response::Specs { specs: supervisor.specs() },
        Ok(Request::Events) => with_events(&mut write, events, std::future::pending()).await,
        Ok(Request::Stop { urgency }) => {
            supervisor.stop(urgency);
            with_events(&mut write, events, stop(&supervisor)).await
        }
        Ok(Request::Reconcile { mut specs, others, limit_ms }) => {
            for spec in &mut specs {
                bind_probe(spec, &probes);
            }
            // Wait for unchanged processes too: they may be running without being ready.
            let names: Vec<String> = specs.iter().map(|spec| spec.name.clone()).collect();
            let work = async {
                let changes = supervisor.reconcile(specs, others).await?;
                supervisor.wait_stable(&names, &changes, Duration::from_millis(limit_ms)).await?;
                Ok(Response::Changes { changes })
            };
            with_events(&mut write, events, error_as_response(work)).await
        }
        Ok(Request::Act { action, names, limit_ms }) => {
            let work = async {
                let changes = supervisor.act(action, &names).await?;
                let started: Vec<String> = changes.started.iter().chain(&changes.restarted).cloned().collect();
                supervisor.wait_stable(&started, &changes, Duration::from_millis(limit_ms)).await?;
                Ok(Response::Changes { changes })
            };
            with_events(&mut write, events, error_as_response(work)).await
        }
    };
    drop(send(&mut write, &last).await);
}

/// Returns the state and rewrites the state file, because a client requests the state only if that file was unusable.
fn saved_state(supervisor: &Supervisor) -> State {
    let store = &supervisor.shared().state;
    if !supervisor.is_stopping() {
        // The write fails if the directory was deleted, which does not affect the response.
        drop(store.change(|_| {}));
    }
    store.snapshot()
}

async fn stop(supervisor: &Supervisor) -> Response {
    supervisor.stopped().await;
    Response::Done
}

async fn error_as_response(work: impl Future<Output = Result<Response, Error>>) -> Response {
    work.await.unwrap_or_else(|error| Response::Refused { message: error.to_string(), help: error.help() })
}

/// Streams events to the client while `work` runs. The work continues if the client disconnects.
async fn with_events(write: &mut OwnedWriteHalf, mut events: Events, work: impl Future<Output = Response>) -> Response {
    tokio::pin!(work);
    let mut is_connected = true;
    let last = loop {
        tokio::select! {
            response = &mut work => break response,
            Some(happened) = events.next(), if is_connected => {
                is_connected = send(write, &Response::Happened { happened }).await.is_ok();
            }
        }
    };
    while let Some(happened) = events.try_next() {
        if !is_connected || send(write, &Response::Happened { happened }).await.is_err() {
            break;
        }
    }
    last
}

async fn read_request(read: OwnedReadHalf) -> Result<Request, String> {
    let mut line = String::new();
    BufReader::new(read).read_line(&mut line).await.map_err(|error| error.to_string())?;
    serde_json::from_str(&line)
        .map_err(|error| format!("the running supervisor does not support this request: {error}"))
}

async fn send(write: &mut OwnedWriteHalf, response: &Response) -> std::io::Result<()> {
    let mut line = serde_json::to_vec(response)?;
    line.push(b'\n');
    write.write_all(&line).await
}

fn bind_probe(spec: &mut ProcessSpec, probes: &ProbeFactory) {
    if let Probe::Custom(custom) = &mut spec.probe
        && let Some(check) = probes(&custom.label)
    {
        custom.check = check;
    }
}
