//! The client side of the control socket.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

use super::{Request, Response};
use crate::Error;
use crate::folder::Project;
use crate::proc::identity::boot_id;
use crate::socket;
use crate::state::State;
use crate::status::Status;
use crate::supervisor::{Action, Changes, Event, Others, ProcessSpec, Urgency};

/// The timeout of a request for the supervisor's state.
const STATE_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a supervisor may take to exit after its last process has exited.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);

/// A handle to a supervisor that runs in another process.
#[derive(Clone, Debug)]
pub struct Client {
    socket: PathBuf,
    state: State,
}

/// Finds the running supervisor of a project. Returns `None` if there is none, even if a state file exists.
///
/// Also returns `None` if a supervisor holds the project's lock but does not respond, because it is starting or
/// stopping. [`Run::begin`](crate::run::Run::begin) then reports that the project is locked.
pub async fn connect(project: &Project) -> Result<Option<Client>, Error> {
    let state = match State::load(project) {
        // A state file from a checkout can name any socket and any live process, but not the current boot id.
        Ok(Some(state)) if state.supervisor.is_alive() && state.boot == boot_id()? => state,
        // The state file is missing, corrupt or stale, but a supervisor may still be running.
        Ok(_) | Err(Error::Corrupt { .. }) => return connect_without_state(project).await,
        Err(error) => return Err(error),
    };
    let Some(socket) = state.socket.clone() else { return Ok(None) };
    let is_listening = open(&socket).await?.is_some();
    Ok(is_listening.then_some(Client { socket, state }))
}

/// Requests the state over the default socket path. A response from this user's supervisor overrides the file.
async fn connect_without_state(project: &Project) -> Result<Option<Client>, Error> {
    let socket = socket::path(project);
    // A supervisor never creates a symbolic link. A link from a checkout could lead to another project's supervisor.
    if socket.is_symlink() {
        return Ok(None);
    }
    let Some(stream) = open(&socket).await? else { return Ok(None) };
    // The socket may be in a world-writable directory, where any user could have created it.
    if !stream.peer_cred().is_ok_and(|peer| peer.uid() == rustix::process::geteuid().as_raw()) {
        return Ok(None);
    }
    match tokio::time::timeout(STATE_TIMEOUT, send_request(stream, &socket, &Request::State, &mut |_| {})).await {
        Ok(Ok(Response::State { state })) => Ok(Some(Client { socket, state })),
        Ok(Ok(other)) => Err(unexpected(&socket, &other)),
        Ok(Err(Error::Control { .. })) | Err(_) => Ok(None),
        Ok(Err(error)) => Err(error),
    }
}

/// Connects to a socket. Returns `None` if no process listens on it.
async fn open(socket: &Path) -> Result<Option<UnixStream>, Error> {
    match UnixStream::connect(socket).await {
        Ok(stream) => Ok(Some(stream)),
        Err(error) if is_not_listening(&error) => Ok(None),
        Err(source) => Err(Error::Control { socket: socket.to_owned(), source }),
    }
}

impl Client {
    /// The supervisor's state at the time of [`connect`]: its run, environment, endpoints and ports.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Requests the current status of all processes.
    pub async fn status(&self) -> Result<Status, Error> {
        match self.send_request(&Request::Status, &mut |_| {}).await? {
            Response::Status { status } => Ok(status),
            other => Err(self.unexpected(&other)),
        }
    }

    /// Requests the specifications of all processes, so that the caller can change some of them.
    pub async fn specs(&self) -> Result<Vec<ProcessSpec>, Error> {
        match self.send_request(&Request::Specs, &mut |_| {}).await? {
            Response::Specs { specs } => Ok(specs),
            other => Err(self.unexpected(&other)),
        }
    }

    /// Stops all processes and waits until they have exited, passing events to `on_event`. The supervisor then exits.
    pub async fn stop(&self, urgency: Urgency, mut on_event: impl FnMut(Event)) -> Result<(), Error> {
        match self.send_request(&Request::Stop { urgency }, &mut on_event).await {
            Ok(Response::Done) => Ok(()),
            Ok(other) => Err(self.unexpected(&other)),
            // The supervisor may exit after stopping its last process but before responding, which is a success.
            Err(Error::Control { source, .. }) if self.supervisor_exits(&source).await => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Makes the processes match the specifications, and waits up to `limit` until all of them are ready.
    ///
    /// The specifications must belong to the running environment ([`State::environment`]); the supervisor cannot check
    /// this. Only the label of a custom probe is sent, and the supervisor rebuilds the check from it. See
    /// [`Supervisor::reconcile`].
    ///
    /// [`Supervisor::reconcile`]: crate::supervisor::Supervisor::reconcile
    pub async fn reconcile(
        &self,
        specs: Vec<ProcessSpec>,
        others: Others,
        limit: Duration,
        mut on_event: impl FnMut(Event),
    ) -> Result<Changes, Error> {
        let limit_ms = in_millis(limit);
        self.change(&Request::Reconcile { specs, others, limit_ms }, &mut on_event).await
    }

    /// Starts, stops or restarts processes by name, and waits up to `limit` until the started processes are ready. See
    /// [`Supervisor::act`](crate::supervisor::Supervisor::act).
    pub async fn act(
        &self,
        action: Action,
        names: Vec<String>,
        limit: Duration,
        mut on_event: impl FnMut(Event),
    ) -> Result<Changes, Error> {
        self.change(&Request::Act { action, names, limit_ms: in_millis(limit) }, &mut on_event).await
    }

    async fn change(&self, request: &Request, on_event: &mut impl FnMut(Event)) -> Result<Changes, Error> {
        match self.send_request(request, on_event).await? {
            Response::Changes { changes } => Ok(changes),
            other => Err(self.unexpected(&other)),
        }
    }

    /// Passes every event to `on_event` until the supervisor exits.
    pub async fn watch(&self, mut on_event: impl FnMut(Event)) -> Result<(), Error> {
        match self.send_request(&Request::Events, &mut on_event).await {
            Ok(_) => Ok(()),
            Err(Error::Control { source, .. }) if self.supervisor_exits(&source).await => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Waits for the supervisor to exit after a connection error, and returns whether it did so in time.
    ///
    /// A supervisor that closed the connection is shutting down, and gets the full shutdown timeout. A supervisor that
    /// no longer listens must be about to exit.
    async fn supervisor_exits(&self, error: &io::Error) -> bool {
        let limit = if is_not_listening(error) { EXIT_TIMEOUT } else { shutdown_timeout(&self.state) };
        let ended = async {
            while self.state.supervisor.is_alive() {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        };
        tokio::time::timeout(limit, ended).await.is_ok()
    }

    async fn send_request(&self, request: &Request, on_event: &mut impl FnMut(Event)) -> Result<Response, Error> {
        let connected = UnixStream::connect(&self.socket).await;
        let stream = connected.map_err(|source| Error::Control { socket: self.socket.clone(), source })?;
        send_request(stream, &self.socket, request, on_event).await
    }

    fn unexpected(&self, response: &Response) -> Error {
        unexpected(&self.socket, response)
    }
}

fn in_millis(limit: Duration) -> u64 {
    u64::try_from(limit.as_millis()).unwrap_or(u64::MAX)
}

fn is_not_listening(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused)
}

/// The worst-case duration of a shutdown, in which each process in turn uses its whole grace period.
fn shutdown_timeout(state: &State) -> Duration {
    state.processes.values().map(|record| record.kind.grace()).sum::<Duration>() + EXIT_TIMEOUT
}

/// Sends a request, passes events to `on_event`, and returns the final response.
async fn send_request(
    stream: UnixStream,
    socket: &Path,
    request: &Request,
    on_event: &mut impl FnMut(Event),
) -> Result<Response, Error> {
    let failed = |source| Error::Control { socket: socket.to_owned(), source };
    let (read, mut write) = stream.into_split();
    let mut line = serde_json::to_vec(request).map_err(|error| failed(error.into()))?;
    line.push(b'\n');
    write.write_all(&line).await.map_err(failed)?;
    let mut lines = BufReader::new(read).lines();
    while let Some(line) = lines.next_line().await.map_err(failed)? {
        match serde_json::from_str(&line).map_err(|error| failed(error.into()))? {
            Response::Happened { happened } => on_event(happened),
            Response::Refused { message, help } => return Err(Error::Refused { message, help }),
            last => return Ok(last),
        }
    }
    Err(failed(io::ErrorKind::UnexpectedEof.into()))
}

fn unexpected(socket: &Path, response: &Response) -> Error {
    let source = io::Error::other(format!("unexpected response: {response:?}"));
    Error::Control { socket: socket.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::proc::identity::{Identity, RunId};
    use crate::state::ProcessRecord;
    use crate::supervisor::Kind;

    #[test]
    fn the_shutdown_timeout_covers_every_grace_period() {
        let record = |name: &str, kind| {
            let spec = ProcessSpec::new(name, kind, "sh");
            (name.to_owned(), ProcessRecord::planned(&spec, PathBuf::new()))
        };
        let state = State {
            run: RunId::new().unwrap(),
            boot: String::new(),
            supervisor: Identity { pid: 1, start_ticks: 0 },
            environment: "local".to_owned(),
            started_at: 0,
            is_stopping: false,
            socket: None,
            endpoints: BTreeMap::new(),
            processes: [record("broker", Kind::Broker), record("service", Kind::Service)].into(),
        };
        assert_eq!(shutdown_timeout(&state), Kind::Broker.grace() + Kind::Service.grace() + EXIT_TIMEOUT);
    }

    #[tokio::test]
    async fn files_from_a_checkout_cannot_redirect_to_another_socket() {
        let home = tempfile::tempdir().unwrap();
        let (project, other) = (Project::new(home.path().join("shop")), home.path().join("other.sock"));
        let listener = std::os::unix::net::UnixListener::bind(&other).unwrap();
        listener.set_nonblocking(true).unwrap();
        project.create().unwrap();
        std::os::unix::fs::symlink(&other, project.root().join("control.sock")).unwrap();
        let state = serde_json::json!({
            "run": "0", "boot": "other", "supervisor": Identity::of(std::process::id()), "environment": "local",
            "started_at": 0, "socket": other, "endpoints": {}, "processes": {},
        });
        std::fs::write(project.state_file(), state.to_string()).unwrap();
        assert!(State::load(&project).unwrap().is_some());
        assert!(connect(&project).await.unwrap().is_none());
        assert_eq!(listener.accept().unwrap_err().kind(), io::ErrorKind::WouldBlock);
    }
}
