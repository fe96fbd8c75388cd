//! The messages between the CLI and a service binary that runs an admin operation instead of the service.
//!
//! The CLI passes a [`Request`] as JSON in an environment variable. The binary writes each [`Reply`] as a line of JSON
//! to stdout, and an [`ErrorReply`] last if it fails. The types are in this crate because both programs link it.
//!
//! The two programs may be of different releases. Messages have no tag and are recognised by their fields, so a field
//! can be added, but never renamed or removed. The CLI's JSON reports contain some of these types, in this field order.

mod checked_replay;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What only the runtime and the CLI use. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use super::checked_replay::{BackfillRequest, CheckedMessage, CheckedRequest};
}

/// An admin operation with its arguments.
pub trait Operation: Serialize + DeserializeOwned {
    /// The environment variable that holds the request.
    const VARIABLE: &'static str;
    /// The results of the operation.
    type Output: Serialize + DeserializeOwned;
}

/// The value of an operation's environment variable.
#[derive(Debug, Serialize, Deserialize)]
pub struct Request<O> {
    /// The operation.
    #[serde(flatten)]
    pub operation: O,
    /// Whether the CLI accepts [`Progress`] and an [`ErrorReply`] from every operation. Version 0.1 does not: it treats
    /// every line of a history operation as a result, and reads errors from stderr.
    #[serde(default)]
    pub status_replies: bool,
}

/// A line on stdout.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Reply<T> {
    /// The operation is still reading.
    Progress(Progress),
    /// A result.
    Output(T),
}

/// The number of offsets that an operation has read from its topics. Sent every second.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Progress {
    /// Source records or events are being processed.
    Replaying {
        /// The offsets read so far.
        read: u64,
        /// The total.
        of: u64,
    },
    /// The stored state is being read.
    Comparing {
        /// The offsets read so far.
        compared: u64,
        /// The total.
        of: u64,
    },
}

/// Why an operation failed.
#[derive(Debug, Serialize, Deserialize)]
pub struct ErrorReply {
    /// The message, with its causes.
    pub error: String,
    /// The remedy.
    pub help: Option<String>,
}

impl ErrorReply {
    /// Splits a formatted service error into the message and the remedy.
    pub fn from_text(text: &str) -> Self {
        let (error, help) = text.split_once("\n  help: ").map_or((text, None), |(error, help)| (error, Some(help)));
        Self { error: error.to_owned(), help: help.map(str::to_owned) }
    }
}

/// Rebuilds the state of a processor from its source topics, and compares it with the stored state.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplayRequest {
    /// The output topics that are tables. They are compared in the same way as the changelogs.
    pub tables: Vec<String>,
    /// Whether to replace the rows that differ.
    pub swap: bool,
}

impl Operation for ReplayRequest {
    const VARIABLE: &'static str = "TOPOLOGY_REPLAY";
    type Output = ReplayOutput;
}

/// A replay's output line with all its fields. Deserializing only [`ReplayOutput`] ignores the additional fields.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReplayMessage {
    /// The result.
    #[serde(flatten)]
    pub output: ReplayOutput,
    /// After the comparison: why this build would refuse the stored state, even if no row differs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refusals: Vec<String>,
}

/// The results of a replay, in the order in which they are sent.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ReplayOutput {
    /// The comparison has finished.
    Compared {
        /// The differences in each changelog and table.
        topics: Vec<TopicDiff>,
        /// The number of failed records that were skipped.
        #[serde(rename = "left_out")]
        skipped: u64,
    },
    /// The binary waits for a line on stdin, which confirms that all instances have stopped. It exits when stdin closes.
    Ready {
        /// Always true.
        ready: bool,
    },
    /// The swap is committed.
    Replaced {
        /// The number of rows.
        replaced: u64,
    },
}

/// How the rebuilt rows of a topic differ from the stored ones.
#[derive(Debug, Serialize, Deserialize)]
pub struct TopicDiff {
    /// The topic.
    pub topic: String,
    /// The number of rebuilt rows.
    pub rows: u64,
    /// The rows with a different value.
    pub changed: u64,
    /// The rows that only the rebuilt state has.
    pub added: u64,
    /// The rows that only the stored state has.
    pub removed: u64,
    /// The rows that were updated too often to be compared.
    pub moving: u64,
}

/// Moves the state of a processor into the partitions that were added to its inputs. No instance may run.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RepartitionRequest {
    /// Whether to only validate and count, without writing.
    pub dry_run: bool,
    /// Whether to accept the new partition count without moving any state.
    pub no_move: bool,
}

impl Operation for RepartitionRequest {
    const VARIABLE: &'static str = "TOPOLOGY_REPARTITION";
    type Output = MovedState;
}

/// A changelog whose state has moved.
#[derive(Debug, Serialize, Deserialize)]
pub struct MovedState {
    /// The changelog.
    pub topic: String,
    /// The old partition count.
    pub before: i32,
    /// The new partition count.
    pub after: i32,
    /// The number of entries that moved to another partition.
    pub entries: u64,
}

/// Replays the events of an event-sourced aggregate.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum HistoryRequest {
    /// Lists the events of one aggregate: each as [`HistoryOutput::Event`], then [`HistoryOutput::Hidden`].
    Timeline(TimelineRequest),
    /// Rewrites the changelog, and sends [`HistoryOutput::Totals`].
    Rebuild {
        /// If false, the state is only verified.
        rebuild: bool,
    },
    /// Compares the changelog with the events: each [`HistoryOutput::Difference`], then [`HistoryOutput::Totals`].
    Verify {
        /// Always true.
        verify: bool,
    },
}

impl Operation for HistoryRequest {
    const VARIABLE: &'static str = "TOPOLOGY_HISTORY";
    type Output = HistoryOutput;
}

/// Selects events of one aggregate.
#[derive(Debug, Serialize, Deserialize)]
pub struct TimelineRequest {
    /// The record key, in base64.
    pub key: String,
    /// The last version to include.
    pub version: Option<u64>,
    /// The latest timestamp to include, in milliseconds.
    pub time: Option<i64>,
    /// The maximum number of events. The earliest ones are omitted.
    pub limit: Option<usize>,
}

/// The results of a [`HistoryRequest`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum HistoryOutput {
    /// An event of a timeline.
    Event(TimelineEvent),
    /// The end of a timeline.
    Hidden {
        /// The number of earlier events that were omitted.
        hidden: u64,
    },
    /// An aggregate whose stored state does not match its events.
    Difference(AggregateDiff),
    /// The end of a verification or a rebuild.
    Totals {
        /// The number of replayed events.
        events: u64,
        /// The number of aggregates that they belong to.
        aggregates: u64,
        /// The number of differences, in a verification.
        #[serde(skip_serializing_if = "Option::is_none")]
        differ: Option<u64>,
    },
}

/// An event, and the state of its aggregate after it.
#[derive(Debug, Serialize, Deserialize)]
pub struct TimelineEvent {
    /// The position and the headers of the record.
    #[serde(flatten)]
    pub metadata: EventMetadata,
    /// The event.
    pub event: Value,
    /// The state.
    pub state: Value,
}

/// The position and the headers of an event.
#[derive(Debug, Serialize, Deserialize)]
pub struct EventMetadata {
    /// The id of the command that caused the event.
    pub command: Option<String>,
    /// The record name, without its namespace.
    pub name: String,
    /// The offset.
    pub offset: i64,
    /// The partition.
    pub partition: i32,
    /// The timestamp, in RFC 3339 format.
    pub time: Option<String>,
    /// The version of the aggregate after the event.
    pub version: Option<u64>,
}

impl EventMetadata {
    /// The line of a [`TimelineEvent`] whose event and state are already JSON text. Converting them to a [`Value`] in a
    /// service would sort their fields, which are in schema order.
    pub fn to_line(&self, event: &str, state: &str) -> serde_json::Result<String> {
        let metadata = serde_json::to_string(self)?;
        Ok(format!("{},\"event\":{event},\"state\":{state}}}", metadata.trim_end_matches('}')))
    }
}

/// The stored and the replayed state of an aggregate.
#[derive(Debug, Serialize, Deserialize)]
pub struct AggregateDiff {
    /// The state in the changelog.
    #[serde(rename = "kept")]
    pub stored: VersionedState,
    /// The id of the aggregate.
    pub key: Value,
    /// The reason for the difference, if it is known.
    pub problem: Option<String>,
    /// The state that the events produce.
    pub replayed: VersionedState,
}

/// The state of an aggregate. Both fields are null if it has none, or if it cannot be decoded.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VersionedState {
    /// The state.
    pub state: Value,
    /// The number of events that the state reflects.
    pub version: Option<u64>,
}

#[cfg(test)]
mod tests;
