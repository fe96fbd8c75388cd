//! The actions that users can perform in the console, if its caller allows writes.
//!
//! The console only shows the caller's plan for an action, and has the caller perform it after a confirmation.

use monitoring::connectors::ConnectorOperation;
use monitoring::messages::{ProducePreview, ProduceRequest};
use serde::Deserialize;
use serde_json::Value;

const CANNOT_PRODUCE: &str = "this console cannot produce records";
const CANNOT_OPERATE: &str = "this console cannot operate connectors";

/// Performs actions on a system. Its methods may block. A `String` error is a message for the user.
pub trait Actor {
    /// The equivalent command line.
    fn command(&self, action: &Action) -> String;

    /// Describes what the action would do, without changing anything.
    fn plan(&self, action: &Action) -> Result<String, String>;

    /// Performs the action, and describes the result.
    fn act(&self, action: &Action) -> Result<String, String>;

    /// Like [`Self::command`], for a connector. Default: none.
    fn connector_command(&self, _action: &ConnectorAction) -> String {
        String::new()
    }

    /// Like [`Self::plan`], for a connector. Default: an error.
    fn plan_connector(&self, _action: &ConnectorAction) -> Result<String, String> {
        Err(CANNOT_OPERATE.to_owned())
    }

    /// Like [`Self::act`], for a connector. Default: an error.
    fn act_on_connector(&self, _action: &ConnectorAction) -> Result<String, String> {
        Err(CANNOT_OPERATE.to_owned())
    }

    /// A generated `key` and `value` that match the schemas of a topic. Default: an error.
    fn sample_record(&self, _topic: &str) -> Result<Value, String> {
        Err(CANNOT_PRODUCE.to_owned())
    }

    /// Validates a record without producing it. Default: an error.
    fn preview_record(&self, _request: &ProduceRequest) -> Result<ProducePreview, String> {
        Err(CANNOT_PRODUCE.to_owned())
    }

    /// Produces a record, and returns its partition and offset. Default: an error.
    fn produce(&self, _request: &ProduceRequest) -> Result<(i32, i64), String> {
        Err(CANNOT_PRODUCE.to_owned())
    }
}

/// An operation that changes the system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Resets the offsets of a consumer group.
    Move {
        /// The group, or its service.
        group: String,
        /// The target position, such as `earliest` or `10m`.
        to: String,
    },
    /// Restarts a process that `topology up` runs.
    Restart {
        /// The name of the process or of its service.
        process: String,
    },
    /// Replays the dead letters of a service.
    Replay {
        /// The service.
        service: String,
        /// The source records, such as `orders:3:1234`, separated by spaces. Default: all not yet replayed.
        letter: Option<String>,
    },
    /// Runs a preferred leader election.
    Elect {
        /// Limits the election to one topic. Default: all topics.
        topic: Option<String>,
    },
    /// Reassigns partitions evenly across brokers.
    Reassign {
        /// Limits the reassignment to one topic. Default: all topics.
        topic: Option<String>,
        /// The ids of the target brokers, such as `1,2,3`. Default: all brokers.
        brokers: Option<String>,
        /// The replication throttle in bytes per second for each broker, such as `50MB`. Default: unlimited.
        throttle: Option<String>,
    },
    /// Cancels ongoing partition reassignments.
    Cancel {
        /// Limits the cancellation to one topic. Default: all topics.
        topic: Option<String>,
    },
}

/// Pauses, resumes, restarts or resets a connector.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConnectorAction {
    /// The connector.
    pub name: String,
    /// What to do.
    pub operation: ConnectorOperation,
}

/// An action of either kind.
#[derive(Clone)]
pub(crate) enum Request {
    Action(Action),
    Connector(ConnectorAction),
}

impl Request {
    pub(crate) fn command(&self, actor: &dyn Actor) -> String {
        match self {
            Self::Action(action) => actor.command(action),
            Self::Connector(action) => actor.connector_command(action),
        }
    }

    pub(crate) fn plan(&self, actor: &dyn Actor) -> Result<String, String> {
        match self {
            Self::Action(action) => actor.plan(action),
            Self::Connector(action) => actor.plan_connector(action),
        }
    }

    pub(crate) fn act(&self, actor: &dyn Actor) -> Result<String, String> {
        match self {
            Self::Action(action) => actor.act(action),
            Self::Connector(action) => actor.act_on_connector(action),
        }
    }
}

/// The parameters of an action, from a form or a query string.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ActionForm {
    pub(crate) name: String,
    pub(crate) to: String,
    pub(crate) letter: String,
    pub(crate) brokers: String,
    pub(crate) throttle: String,
    /// The CSRF token.
    pub(crate) token: String,
    /// The id of the preview that this form confirms.
    pub(crate) preview: String,
}

impl ActionForm {
    /// Builds the action named `what`, or returns `None` if the name is unknown.
    pub(crate) fn request(&self, what: &str) -> Option<Request> {
        let Some(verb) = what.strip_suffix("-connector") else { return self.action(what).map(Request::Action) };
        let operation = ConnectorOperation::ALL.into_iter().find(|known| known.as_str() == verb)?;
        Some(Request::Connector(ConnectorAction { name: self.name.clone(), operation }))
    }

    fn action(&self, what: &str) -> Option<Action> {
        let Self { name, to, letter, brokers, throttle, .. } = self.clone();
        let non_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        match what {
            "move" => Some(Action::Move { group: name, to: to.trim().to_owned() }),
            "restart" => Some(Action::Restart { process: name }),
            "replay" => Some(Action::Replay { service: name, letter: non_empty(letter) }),
            "elect" => Some(Action::Elect { topic: non_empty(name) }),
            "reassign" => Some(Action::Reassign {
                topic: non_empty(name),
                brokers: non_empty(brokers.replace(' ', "")),
                throttle: non_empty(throttle.replace(' ', "")),
            }),
            "cancel" => Some(Action::Cancel { topic: non_empty(name) }),
            _ => None,
        }
    }
}
