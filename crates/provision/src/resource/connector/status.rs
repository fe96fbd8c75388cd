//! The status and the offsets of a connector, as a worker reports them.
//!
//! A connector is `RUNNING` while its tasks have failed, so its health is always judged together with theirs.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The status of a connector and its tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ConnectorStatus {
    /// The connector itself.
    pub connector: InstanceStatus,
    /// Its tasks, by ascending id.
    #[serde(default)]
    pub tasks: Vec<InstanceStatus>,
    /// `source`, `sink` or `unknown`.
    #[serde(default, rename = "type")]
    pub kind: String,
}

/// The status of a connector or of one task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct InstanceStatus {
    /// The number of a task.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<u32>,
    /// Its state.
    pub state: ConnectorState,
    /// The `host:port` of its worker.
    #[serde(default)]
    pub worker_id: Option<String>,
    /// The stack trace of a failure, without the secrets of the connector's configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace: Option<String>,
}

/// The state of a connector or a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum ConnectorState {
    /// It is running.
    Running,
    /// It is paused, and keeps its resources.
    Paused,
    /// The connector is stopped, and has no tasks. Only then can its offsets be changed.
    Stopped,
    /// It has failed, and stays so until it is restarted.
    Failed,
    /// It is being restarted.
    Restarting,
    /// No worker runs it at the moment.
    Unassigned,
    /// A state that Apache Kafka does not have.
    #[serde(other)]
    Unknown,
}

/// The position of a connector in one partition: of a topic for a sink, and of its own source otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectorOffset {
    /// For a sink, `kafka_topic` and `kafka_partition`.
    pub partition: Value,
    /// For a sink, `kafka_offset`.
    pub offset: Value,
}

impl ConnectorStatus {
    /// The connector, followed by its tasks.
    pub fn instances(&self) -> impl Iterator<Item = &InstanceStatus> {
        [&self.connector].into_iter().chain(&self.tasks)
    }

    /// Whether the connector has tasks, and it and all of them are running.
    pub fn is_running(&self) -> bool {
        !self.tasks.is_empty() && self.instances().all(|instance| instance.state == ConnectorState::Running)
    }

    /// Whether the connector is running and has no tasks, as when its configuration selects no data.
    pub fn runs_without_tasks(&self) -> bool {
        self.tasks.is_empty() && self.connector.state == ConnectorState::Running
    }

    /// Whether the connector or a task has no worker.
    pub fn is_unassigned(&self) -> bool {
        self.instances().any(|instance| instance.state == ConnectorState::Unassigned)
    }

    /// Whether an operator has paused or stopped the connector.
    pub fn is_suspended(&self) -> bool {
        matches!(self.connector.state, ConnectorState::Paused | ConnectorState::Stopped)
    }

    /// The first failure, such as `task 0 has failed: CAUSE`.
    pub fn failure(&self) -> Option<String> {
        let failed = self.instances().find(|instance| instance.state == ConnectorState::Failed)?;
        let subject = failed.id.map_or_else(|| "the connector".to_owned(), |id| format!("task {id}"));
        let cause = failed.cause().map_or_default(|cause| format!(": {cause}"));
        Some(format!("{subject} has failed{cause}"))
    }
}

impl InstanceStatus {
    /// The innermost exception of its trace, on one line. The outer ones only say that the task has failed.
    pub fn cause(&self) -> Option<String> {
        /// A longer message keeps this many characters of its start and of its end, because it may quote a record or an offset.
        const KEPT: usize = 250;
        let innermost = self.trace.as_deref()?.rsplit("\nCaused by: ").next()?;
        let message = innermost.lines().take_while(|line| !line.starts_with('\t')).flat_map(str::split_whitespace);
        let message = message.collect::<Vec<_>>().join(" ");
        let mut cause: Vec<char> = message.chars().filter(|c| !c.is_control()).collect();
        if cause.len() > 2 * KEPT {
            cause.splice(KEPT..cause.len() - KEPT, " ... ".chars());
        }
        (!cause.is_empty()).then(|| String::from_iter(cause))
    }
}

impl ConnectorState {
    /// The state in lower case.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Paused => "paused",
            Self::Stopped => "stopped",
            Self::Failed => "failed",
            Self::Restarting => "restarting",
            Self::Unassigned => "unassigned",
            Self::Unknown => "unknown",
        }
    }
}

impl fmt::Display for ConnectorState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
