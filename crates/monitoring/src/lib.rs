//! The data about a running system that `operate` collects and `console` shows.
//!
//! It has its own crate so that neither depends on the other: the console does not link librdkafka, and operations do
//! not link a web server. A `String` error is a message for the user.

mod apply;
pub mod connectors;
#[doc(hidden)]
pub mod content;
pub mod messages;
pub mod omission;
pub mod search;
mod services;
mod schema_fields;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use launch::status::Status;
use provision::GroupStatus;
use serde::Serialize;
use serde_json::Value;

pub use self::apply::Apply;
pub use self::schema_fields::{SchemaField, SchemaFields};
pub use self::services::{EntityEvent, EntityHistory, InstanceReport, InstanceScrape};

/// One sample of the processes, the consumer lag and the topic sizes.
#[derive(Clone, Debug)]
pub struct Sample {
    /// The processes, if `topology up` runs them on this machine.
    pub processes: Option<Status>,
    /// The offsets and members of the consumer groups.
    pub groups: Result<Vec<GroupStatus>, String>,
    /// The number of records ever written to each declared topic that no group reads.
    pub written: BTreeMap<String, i64>,
    /// The retry topics with a delay, where lag is expected.
    pub delayed: BTreeSet<String>,
    /// How long the cluster took to respond.
    pub took: Duration,
    /// The error of an action that continued in the background.
    pub failure: Option<String>,
}

impl Sample {
    /// A sample that contains only consumer groups.
    pub fn of(groups: Vec<GroupStatus>) -> Self {
        Self {
            processes: None,
            groups: Ok(groups),
            written: BTreeMap::new(),
            delayed: BTreeSet::new(),
            took: Duration::ZERO,
            failure: None,
        }
    }
}

/// A selection of records, as the user typed it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordQuery {
    /// The start position, such as `-50`, `10m` or `earliest`; empty for the latest records.
    pub from: String,
    /// The filter; empty for all records.
    pub filter: String,
}

/// The records that match a [`RecordQuery`].
#[derive(Clone, Debug, Default)]
pub struct SearchResult {
    /// The records, oldest first, in the format of `topology topic tail --format json`.
    pub records: Vec<Arc<Value>>,
    /// A sentence that says why the result is incomplete.
    pub note: Option<String>,
}

/// An event of a live tail.
#[derive(Clone, Debug, PartialEq)]
pub enum TailEvent {
    /// A record arrived.
    Record {
        /// The record, in the format of `topology topic tail --format json`.
        record: Value,
        /// Its approximate size.
        bytes: usize,
    },
    /// A periodic event without a record, which lets the receiver stop the tail.
    Nothing,
    /// Records were skipped because they arrived too fast.
    Skipped,
}

/// The summary of a service's dead-letter queue.
#[derive(Clone, Debug, Serialize)]
pub struct DlqSummary {
    /// The service.
    pub service: String,
    /// The number of dead letters.
    pub count: usize,
    /// The number of dead letters that have not been replayed.
    pub waiting: usize,
    /// Whether all were counted before the timeout.
    pub is_whole: bool,
    /// The latest dead letters, newest first, in the format of `topology dlq show --format json`.
    pub last: Vec<Value>,
}

/// A subject of the registry, and its latest version.
#[derive(Clone, Debug, Serialize)]
pub struct Subject {
    /// The name.
    pub name: String,
    /// The schema format.
    pub format: String,
    /// The latest version.
    pub version: u32,
    /// The schema id of that version.
    pub id: u32,
    /// The compatibility level, if the registry returned it in time.
    pub level: Option<String>,
}

/// The versions of a subject, and a comparison of two of them.
#[derive(Clone, Debug, Serialize)]
pub struct Versions {
    /// All version numbers.
    pub versions: Vec<u32>,
    /// The compatibility level, if the registry has one.
    pub level: Option<String>,
    /// The older version; `None` if there is no earlier one.
    pub old: Option<Version>,
    /// The newer version.
    pub new: Version,
    /// The differences, in the format of `topology schema diff --format json`.
    pub differences: Option<Value>,
    /// A unified diff of the two texts.
    pub lines: Option<String>,
    /// Why the two cannot be compared.
    pub problem: Option<String>,
}

/// A version of a subject.
#[derive(Clone, Debug, Serialize)]
pub struct Version {
    /// The version number.
    pub version: u32,
    /// The schema id.
    pub id: u32,
    /// The schema.
    pub text: String,
}

/// The log and the metrics of a process.
#[derive(Clone, Debug)]
pub struct ProcessDetails {
    /// The last lines of the log, oldest first.
    pub log: Result<Vec<String>, String>,
    /// The metrics, in the Prometheus text format.
    pub metrics: Result<String, String>,
}

/// An interactive query, as the user typed it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateRequest {
    /// The stage; empty to list the stateful stages.
    pub stage: String,
    /// The key; empty for all keys.
    pub key: String,
    /// The key prefix; empty for all keys.
    pub prefix: String,
}
