//! Operations on a running system, shared by the command line and the console.
//!
//! Operations return typed reports and print nothing. In reading order:
//! * [`failure`]: why an operation failed; [`event`]: its progress; [`interrupt`]: signal handling.
//! * [`context`]: the connection to a cluster, with what the manifest declares about its topics and consumer groups.
//! * `log`: reading records, and consumer lag.
//! * [`local`]: the processes of `topology up`; [`instance`]: the HTTP API of a running service;
//!   [`program`]: running a service's executable outside its consumer group; [`settings`]: checking its settings.
//! * [`plan`]: planning changes to a cluster, with the safety checks of `topology plan`.
//! * [`pause`]: stopping a consumer group for the duration of a change; `savepoint`: draining a processor before that.
//! * [`topic`]: reading and writing records; [`processor`]: internal topics, watermarks and state resets.
//! * [`offsets`]: showing and changing committed offsets; [`dlq`]: dead-letter queues.
//! * [`connectors`]: the status and the offsets of connectors, and pausing, resuming, restarting or resetting them.
//! * [`replay`]: reprocessing records; [`rebuild`]: rebuilding the state of a processor.
//! * `migrate`: moving a processor to an edited flow with its state.
//! * [`aggregates`]: the history of event-sourced aggregates, and verifying or rebuilding their state.
//! * [`replicas`]: leader elections and partition reassignments.
//! * [`testing`]: the tests that a manifest declares.
//! * [`monitor`]: the data that the console shows; [`schema_diff`]: the differences between two schemas.
//! * [`text`]: making untrusted text safe to print; `git`: reading files at a revision;
//!   `flow_records`: reading the flows that changelogs have recorded.
//! * `files`: access to the files of a project; `databases`: the checks and the schemas of captured tables.
//! * `facade`: the released API; `internal`: what only the command line needs; `aliases`: the earlier names of public items.
#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests prepare their own files"))]

pub mod failure;
pub mod event;
pub mod interrupt;
mod log;
pub mod instance;
pub mod pause;
mod savepoint;
pub mod topic;
pub mod offsets;
pub mod dlq;
pub mod replay;
mod migrate;
pub mod schema_diff;
pub mod text;
mod flow_records;
mod git;
mod files;
mod databases;
/// The facade has public modules with the names of these, whose files are beside those of all other modules.
#[path = ""]
mod operations {
    pub mod context;
    pub mod processes;
    pub mod program;
    pub mod settings;
    pub mod plan;
    pub mod processor;
    pub mod connectors;
    pub mod rebuild;
    pub mod aggregates;
    pub mod replicas;
    pub mod testing;
    pub mod monitor;
}
#[doc(hidden)]
pub mod internal;
mod facade;
mod aliases;

pub use facade::*;

/// The `format_version` of every JSON report.
const FORMAT_VERSION: u32 = 1;
