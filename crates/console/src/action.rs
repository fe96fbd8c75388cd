//! What can be done to a system from its pages, if the caller of the console lets it.
//!
//! The console decides nothing about it: it shows what its caller says would happen, and asks for it once somebody has
//! confirmed.

use monitoring::messages::{ProducePreview, ProduceRequest};
use serde::Deserialize;
use serde_json::Value;

const CANNOT_PRODUCE: &str = "this console cannot produce records";

/// Can act on a system. Its functions may block: each is called on a thread that can wait.
pub trait Actor {
    /// The command that does the same, as people type it.
    fn command(&self, action: &Action) -> String;

    /// What would happen; or, for people, why it cannot be done. It changes nothing.
    fn plan(&self, action: &Action) -> Result<String, String>;

    /// Does it and says what was done; or, for people, why it was not.
    fn act(&self, action: &Action) -> Result<String, String>;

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

/// Something that can be done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// A consumer group goes to another place in its topics.
    Move {
        /// The group, or its service.
        group: String,
        /// Where to, such as `earliest` or `10m`.
        to: String,
    },
    /// A process that `topology up` runs ends and begins again.
    Restart {
        /// Its name, or that of its service.
        process: String,
    },
    /// A service handles its dead letters again.
    Replay {
        /// The service.
        service: String,
        /// The original records, such as `orders:3:1234`, separated by spaces. Default: all that were not replayed.
        letter: Option<String>,
    },
    /// Preferred leaders lead their partitions again.
    Elect {
        /// The only topic that is meant. Default: all.
        topic: Option<String>,
    },
    /// Partitions are spread over brokers.
    Reassign {
        /// The only topic that is meant. Default: all.
        topic: Option<String>,
        /// The ids of the only brokers that shall have them, such as `1,2,3`. Default: all brokers.
        brokers: Option<String>,
        /// How much each broker may copy in a second, such as `50MB`. Default: as much as it can.
        throttle: Option<String>,
    },
    /// Partitions on their way to other brokers stay where they were.
    Cancel {
        /// The only topic that is meant. Default: all.
        topic: Option<String>,
    },
}

/// An action as forms and addresses have it, behind its name.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Asked {
    pub(crate) name: String,
    pub(crate) to: String,
    pub(crate) letter: String,
    pub(crate) brokers: String,
    pub(crate) throttle: String,
    /// What only forms of this console have.
    pub(crate) token: String,
    /// The id of the preview that is confirmed.
    pub(crate) preview: String,
}

impl Asked {
    /// The action of this name; none where there is no such action.
    pub(crate) fn action(&self, what: &str) -> Option<Action> {
        let Self { name, to, letter, brokers, throttle, .. } = self.clone();
        let given = |text: String| Some(text).filter(|text| !text.is_empty());
        match what {
            "move" => Some(Action::Move { group: name, to: to.trim().to_owned() }),
            "restart" => Some(Action::Restart { process: name }),
            "replay" => Some(Action::Replay { service: name, letter: given(letter) }),
            "elect" => Some(Action::Elect { topic: given(name) }),
            "reassign" => Some(Action::Reassign {
                topic: given(name),
                brokers: given(brokers.replace(' ', "")),
                throttle: given(throttle.replace(' ', "")),
            }),
            "cancel" => Some(Action::Cancel { topic: given(name) }),
            _ => None,
        }
    }
}
