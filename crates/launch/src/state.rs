//! The list of a supervisor's processes, held in memory and mirrored to `.topology/state.json`.
//!
//! The file is replaced on every change, so the list survives a crash of the supervisor at any point. This module only
//! stores the list; see [`run`](crate::run) for crash recovery.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Deserializer, Serialize};
use tokio::sync::watch;
use worktree::Files;

use crate::Error;
use crate::folder::{Project, write_atomically};
use crate::proc::identity::{Identity, RunId};
use crate::spec::{Kind, Port, ProcessSpec};

/// The lifecycle phase of a supervised process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// Waiting for its dependencies or for its next restart.
    Waiting,
    /// Running, but its probe has not succeeded yet.
    Starting,
    /// Running, and its probe succeeds.
    Ready,
    /// Running, but its probe has started to fail.
    Unready,
    /// Signalled to stop, but still running.
    Stopping,
    /// Exited on its own, and will not be restarted.
    Exited,
    /// Stopped on request. It stays down until it is started explicitly.
    Stopped,
    /// Exited too often within a short time, and will not be restarted.
    CrashLooping,
}

impl Phase {
    /// The name used in messages and in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Starting => "starting",
            Self::Ready => "ready",
            Self::Unready => "unready",
            Self::Stopping => "stopping",
            Self::Exited => "exited",
            Self::Stopped => "stopped",
            Self::CrashLooping => "crash-looping",
        }
    }

    /// Whether the phase is terminal: the process is not running and will not be restarted automatically.
    pub fn is_over(self) -> bool {
        matches!(self, Self::Exited | Self::Stopped | Self::CrashLooping)
    }
}

impl std::fmt::Display for Phase {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.as_str())
    }
}

/// The recorded state of one process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessRecord {
    /// The process name.
    #[serde(deserialize_with = "file_name")]
    pub name: String,
    /// The role of the process.
    pub kind: Kind,
    /// The service that the process is an instance of, if any.
    #[serde(default)]
    pub service: Option<String>,
    /// The lifecycle phase.
    pub phase: Phase,
    /// An explanation of the phase, if there is one.
    pub detail: Option<String>,
    /// The id and start time, while the process is running.
    pub identity: Option<Identity>,
    /// When the process was last started, in milliseconds since the Unix epoch.
    pub started_at: Option<u64>,
    /// How often the process was restarted after exiting on its own.
    pub restarts: u32,
    /// A description of the last exit.
    pub last_exit: Option<String>,
    /// The exit code of the last exit. `None` while the process runs, and if it was stopped or terminated by a signal.
    pub exit_status: Option<i32>,
    /// The ports it listens on.
    pub ports: Vec<Port>,
    /// Its log file.
    pub log: PathBuf,
}

const CONNECT: &str = "connect";

/// Whether the reasons of a readiness probe include `failed: ERROR` or `SERVICE: failed: ERROR`.
pub(crate) fn reports_failure(reasons: &str) -> bool {
    reasons.split("; ").any(|reason| {
        let is_named = |(service, _): (&str, &str)| !service.contains(' ');
        reason.starts_with("failed: ") || reason.split_once(": failed: ").is_some_and(is_named)
    })
}

impl ProcessRecord {
    /// Whether the process exited on its own with status 0, which means that its work is complete.
    pub fn has_finished(&self) -> bool {
        self.phase == Phase::Exited && self.exit_status == Some(0)
    }

    /// Whether this is the Kafka Connect worker, which is supervised like a service but belongs to none.
    pub fn is_connect_worker(&self) -> bool {
        self.kind == Kind::Service && self.service.is_none() && self.name == CONNECT
    }

    /// The name of its kind, or `connect` for the Connect worker.
    pub fn role(&self) -> &'static str {
        if self.is_connect_worker() { CONNECT } else { self.kind.as_str() }
    }

    /// Whether nothing needs to wait for the process: it is ready, has finished, or is the optional console.
    pub(crate) fn is_settled(&self) -> bool {
        self.phase == Phase::Ready || self.has_finished() || self.kind == Kind::Console
    }

    /// Whether the process is in a terminal phase without having finished or been stopped, or has a failed service.
    /// Never true of the console.
    pub(crate) fn has_failed(&self) -> bool {
        ((self.phase.is_over() && self.phase != Phase::Stopped) || self.has_failed_service()) && !self.is_settled()
    }

    /// Whether the process is still running although a service in it has failed, which only a restart repairs.
    pub(crate) fn has_failed_service(&self) -> bool {
        self.phase == Phase::Unready && self.detail.as_deref().is_some_and(reports_failure)
    }

    /// The record of a process that has not been started yet.
    pub(crate) fn planned(spec: &ProcessSpec, log: PathBuf) -> Self {
        Self {
            name: spec.name.clone(),
            kind: spec.kind,
            service: spec.service.clone(),
            phase: Phase::Waiting,
            detail: None,
            identity: None,
            started_at: None,
            restarts: 0,
            last_exit: None,
            exit_status: None,
            ports: spec.ports.clone(),
            log,
        }
    }
}

/// The content of `.topology/state.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// The run that wrote the file.
    pub run: RunId,
    /// The boot id. The process identities are valid only within this boot.
    pub boot: String,
    /// The supervisor.
    pub supervisor: Identity,
    /// The name of the running environment.
    #[serde(deserialize_with = "file_name")]
    pub environment: String,
    /// When the supervisor started, in milliseconds since the Unix epoch.
    pub started_at: u64,
    /// Whether the supervisor is shutting down.
    #[serde(default)]
    pub is_stopping: bool,
    /// The path of the control socket, once the supervisor listens on it.
    pub socket: Option<PathBuf>,
    /// The environment's addresses by name: `bootstrap_servers`, `schema_registry` and so on.
    pub endpoints: BTreeMap<String, String>,
    /// Every process by name.
    pub processes: BTreeMap<String, ProcessRecord>,
}

impl State {
    /// The ports of all processes, for [`ports::plan`](crate::ports::plan).
    pub fn ports(&self) -> Vec<u16> {
        self.processes.values().flat_map(|record| &record.ports).map(|port| port.number).collect()
    }

    /// Reads the project's state file, if it exists.
    pub fn load(project: &Project) -> Result<Option<Self>, Error> {
        let path = project.state_file();
        match project.files().read(&path) {
            Ok(text) => serde_json::from_slice(&text).map(Some).map_err(|source| Error::Corrupt { path, source }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Error::file("read", &path)(error)),
        }
    }
}

/// Deserializes a name that becomes a path component, and rejects anything else. The state file can come from a
/// checkout, and `down --purge` deletes the resulting path.
fn file_name<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let name = String::deserialize(deserializer)?;
    if matches!(name.as_str(), "" | "." | "..") || name.contains('/') {
        return Err(serde::de::Error::custom("a name must not be a path"));
    }
    Ok(name)
}

/// Holds the running supervisor's state, and writes each change to disk.
#[derive(Debug)]
pub(crate) struct StateStore {
    path: PathBuf,
    current: watch::Sender<State>,
    writing: Mutex<()>,
}

impl StateStore {
    pub(crate) fn create(project: &Project, state: State) -> Result<Self, Error> {
        let store = Self { path: project.state_file(), current: watch::Sender::new(state), writing: Mutex::new(()) };
        store.save()?;
        Ok(store)
    }

    pub(crate) fn snapshot(&self) -> State {
        self.current.borrow().clone()
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<State> {
        self.current.subscribe()
    }

    /// Applies a change in memory and then saves the state. The change stays in memory even if the write fails.
    pub(crate) fn change(&self, change: impl FnOnce(&mut State)) -> Result<(), Error> {
        self.current.send_modify(change);
        self.save()
    }

    /// Deletes the state file. Call this only when no process is running.
    pub(crate) fn remove(&self) -> Result<(), Error> {
        remove(&self.path)
    }

    fn save(&self) -> Result<(), Error> {
        // The snapshot is taken under the lock, so that an older state never overwrites a newer one.
        let _guard = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let state = self.snapshot();
        let text =
            serde_json::to_vec_pretty(&state).map_err(|source| Error::Corrupt { path: self.path.clone(), source })?;
        write_atomically(&self.path, &text)
    }
}

pub(crate) fn remove(path: &std::path::Path) -> Result<(), Error> {
    match Files::NAMED.remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(Error::file("delete", path)(error)),
        _ => Ok(()),
    }
}

pub(crate) fn now_millis() -> u64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX)
}
