//! The control socket, through which other commands talk to a running supervisor. Both directions use JSON Lines.
//!
//! A client sends one request per connection. The server replies with any number of events and then one final response.
//! Only the user can access the socket (mode 0600). Its path is recorded in `state.json`, and can be derived from the
//! project's path if that file is lost.

mod client;
mod server;

pub use client::{Client, connect};
pub use server::{ProbeFactory, Server, serve};

use serde::{Deserialize, Serialize};

use crate::state::State;
use crate::status::Status;
use crate::supervisor::{Action, Changes, Event, Others, ProcessSpec, Urgency};

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "request")]
enum Request {
    State,
    Status,
    Specs,
    Events,
    Stop { urgency: Urgency },
    Reconcile { specs: Vec<ProcessSpec>, others: Others, limit_ms: u64 },
    Act { action: Action, names: Vec<String>, limit_ms: u64 },
}

/// A line from the server. `Happened` carries an event; every other variant is the final response, and `Refused` is an error.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "answer")]
enum Response {
    Happened { happened: Event },
    State { state: State },
    Status { status: Status },
    Specs { specs: Vec<ProcessSpec> },
    Changes { changes: Changes },
    Done,
    Refused { message: String, help: Option<String> },
}
