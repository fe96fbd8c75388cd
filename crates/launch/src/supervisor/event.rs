//! The events that a supervisor publishes.

use serde::{Deserialize, Serialize};
use tokio::sync::broadcast::{Receiver, error::RecvError};

use crate::state::Phase;

/// An output stream of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stream {
    /// Standard output.
    Out,
    /// Standard error.
    Error,
}

/// An event from a supervisor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "event")]
pub enum Event {
    /// A process wrote a line.
    Log {
        /// The process name.
        name: String,
        /// The output stream.
        stream: Stream,
        /// The line, without its terminator.
        line: String,
    },
    /// The phase of a process, or the detail of its phase, has changed.
    State {
        /// The process name.
        name: String,
        /// The previous phase.
        old: Phase,
        /// The current phase.
        new: Phase,
        /// An explanation of the phase.
        detail: Option<String>,
        /// The last lines of the log if the process is crash-looping, and otherwise empty.
        lines: Vec<String>,
    },
    /// The supervisor is waiting for processes to stop. Sent immediately, and then every second.
    WaitingFor {
        /// The process names.
        names: Vec<String>,
    },
    /// Any other message for the user.
    Notice {
        /// One sentence.
        text: String,
    },
}

/// A subscription to a supervisor's events.
#[derive(Debug)]
pub struct Events {
    receiver: Receiver<Event>,
}

impl Events {
    pub(super) fn new(receiver: Receiver<Event>) -> Self {
        Self { receiver }
    }

    /// Waits for the next event. Returns `None` once the supervisor is dropped. A lagging subscriber gets a notice of
    /// how many events it missed.
    pub async fn next(&mut self) -> Option<Event> {
        match self.receiver.recv().await {
            Ok(event) => Some(event),
            Err(RecvError::Lagged(count)) => {
                Some(Event::Notice { text: format!("{count} lines were skipped; see the log files") })
            }
            Err(RecvError::Closed) => None,
        }
    }

    /// Returns the next event if one is available, without waiting.
    pub fn try_next(&mut self) -> Option<Event> {
        self.receiver.try_recv().ok()
    }
}
