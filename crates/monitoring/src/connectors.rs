//! The status of Kafka Connect connectors, and the operations on them.

use std::time::{Duration, UNIX_EPOCH};

use provision::connect::{ConnectorState, ConnectorStatus, InstanceStatus};
use serde::Serialize;

/// A connector that the manifest declares or that the workers run.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct ConnectorSummary {
    /// Its name on the workers.
    pub name: String,
    /// `source`, `sink` or `unknown`.
    pub kind: String,
    /// Whether the manifest declares it.
    pub is_declared: bool,
    /// The status of the connector together with its tasks.
    pub status: ConnectorHealth,
    /// The first failure with its cause, on one line. For a missing connector, that another one has its name.
    pub failure: Option<String>,
    /// When a declared source last committed offsets, in milliseconds since 1970, if that is known.
    pub offsets_moved_at: Option<u64>,
    /// The consumer group of a declared sink.
    pub group: Option<String>,
    /// The connector itself; `None` if it is missing.
    pub connector: Option<InstanceStatus>,
    /// Its tasks, by ascending id.
    pub tasks: Vec<InstanceStatus>,
}

/// The status of a connector together with its tasks, in order of severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ConnectorHealth {
    /// It has tasks, and all of them are running.
    Running,
    /// It and all its tasks are paused.
    Paused,
    /// It is stopped, and has no tasks.
    Stopped,
    /// It has no tasks yet, or some are unassigned, restarting or changing their state.
    Pending,
    /// It is running and should send heartbeats, but its offsets stand still.
    Stalled,
    /// The workers report no status for it, or have another connector of its name.
    Missing,
    /// It or one of its tasks has failed.
    Failed,
}

/// A change to a running connector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectorOperation {
    /// Pauses it and its tasks.
    Pause,
    /// Resumes it after a pause or a stop.
    Resume,
    /// Restarts whatever has failed.
    Restart,
    /// Deletes its offsets.
    Reset,
}

impl ConnectorSummary {
    /// An undeclared connector with this status.
    pub fn new(name: String, status: Option<ConnectorStatus>) -> Self {
        Self {
            name,
            kind: status.as_ref().map_or_else(|| "unknown".to_owned(), |status| status.kind.clone()),
            is_declared: false,
            status: ConnectorHealth::of(status.as_ref()),
            failure: status.as_ref().and_then(ConnectorStatus::failure),
            offsets_moved_at: None,
            group: None,
            connector: status.as_ref().map(|status| status.connector.clone()),
            tasks: status.map_or_default(|status| status.tasks),
        }
    }

    /// The connector, followed by its tasks.
    pub fn instances(&self) -> impl Iterator<Item = &InstanceStatus> {
        self.connector.iter().chain(&self.tasks)
    }

    /// How many milliseconds ago its offsets last moved, in whole seconds.
    pub fn offset_age_millis(&self) -> Option<u64> {
        let moved = UNIX_EPOCH.checked_add(Duration::from_millis(self.offsets_moved_at?))?;
        Some(moved.elapsed().unwrap_or_default().as_secs() * 1000)
    }

    /// Why a connector that has not failed copies nothing, and what to do.
    pub fn hint(&self) -> Option<&'static str> {
        let has = |state| self.instances().any(|instance| instance.state == state);
        match self.status {
            ConnectorHealth::Stalled => Some(
                "its offsets stand still, although it should send heartbeats; check that its database is up, and that \
                 no snapshot waits for a lock there; otherwise find the cause in the log of the worker, and \
                 restart it with `topology connectors restart --all`",
            ),
            ConnectorHealth::Pending if has(ConnectorState::Unassigned) => {
                Some("it waits for a worker; by default, the tasks of a lost worker are reassigned after 5 minutes")
            }
            ConnectorHealth::Pending if self.tasks.is_empty() && has(ConnectorState::Running) => {
                Some("it has no tasks; check that its `config` selects any data, and the log of the worker")
            }
            _ => None,
        }
    }

    /// The number of tasks in a state.
    pub fn count(&self, state: ConnectorState) -> usize {
        self.tasks.iter().filter(|task| task.state == state).count()
    }
}

impl ConnectorHealth {
    /// Combines the states of a connector and its tasks.
    pub fn of(status: Option<&ConnectorStatus>) -> Self {
        let Some(status) = status else { return Self::Missing };
        let is_all = |state| status.instances().all(|instance| instance.state == state);
        if status.instances().any(|instance| instance.state == ConnectorState::Failed) {
            Self::Failed
        } else if status.is_running() {
            Self::Running
        } else if is_all(ConnectorState::Paused) {
            Self::Paused
        } else if is_all(ConnectorState::Stopped) {
            Self::Stopped
        } else {
            Self::Pending
        }
    }

    /// The status in text, in JSON and in metric labels.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Paused => "paused",
            Self::Stopped => "stopped",
            Self::Pending => "pending",
            Self::Stalled => "stalled",
            Self::Missing => "missing",
            Self::Failed => "failed",
        }
    }
}

impl ConnectorOperation {
    /// Every operation.
    pub const ALL: [Self; 4] = [Self::Pause, Self::Resume, Self::Restart, Self::Reset];

    /// The name of its subcommand of `topology connectors`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Restart => "restart",
            Self::Reset => "reset",
        }
    }
}
