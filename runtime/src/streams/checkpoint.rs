//! Keeps the state of a processor and its input offsets consistent: they are one checkpoint.
//!
//! A group's committed offsets expire and can be deleted, and a changelog can be truncated or recreated. So each records the other,
//! in the same transaction: every changelog holds the input offsets that its state reflects, and the metadata of every committed
//! offset holds the topic ids of the changelogs. Missing offsets are recovered. Missing state stops the service.
//!
//! Event-time progress is stored beside this, by `watermark::checkpoint`. In reading order:
//!
//! * `format`: the records; `changelog_ids`: the offset metadata.
//! * `task`: what a stateful task writes with each commit, and verifies after each restore.
//! * `recovery`: reads offsets back for a group, with a `scan` of the changelogs; `probe` queries the cluster.
//! * `earlier_flow`: refuses offsets that a flow with other stores has committed.
//! * `guard`: all of that for a running service, which `monitor` stops when a changelog is lost.
//! * `rewrite`: the checkpoints of state that `replay` or `aggregates rebuild` has written.
//! * `placement`: the partition count by which the state is distributed.
//! * `loss`: what the service reports when it stops.

mod changelog_ids;
mod earlier_flow;
mod format;
mod guard;
mod loss;
mod monitor;
pub(crate) mod placement;
mod probe;
mod recovery;
mod rewrite;
mod scan;
mod task;

pub(crate) use changelog_ids::ChangelogIds;
pub(crate) use format::{LogIdentity, STORE_KEY, is_reserved};
pub(crate) use guard::CheckpointGuard;
pub(crate) use loss::Repair;
pub(crate) use recovery::{Layout, Recovery};
pub(crate) use rewrite::{CheckpointRecord, Rewrite};
pub(crate) use task::TaskCheckpoint;
