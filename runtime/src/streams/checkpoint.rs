//! Keeps the state of a processor consistent with its input offsets. Together they form a checkpoint.
//!
//! A group's committed offsets can expire or be deleted, and a changelog can be truncated or recreated. So one
//! transaction writes the input offsets to every changelog, and the topic ids of the changelogs to the metadata of
//! every committed offset. Missing offsets are recovered from the changelogs. Missing state stops the service.
//!
//! `watermark::checkpoint` stores event-time progress separately. In reading order:
//!
//! * `format`: the checkpoint records; `changelog_ids`: the offset metadata.
//! * `task`: writes a task's checkpoint with each commit, and verifies it after each restore.
//! * `recovery`: recovers a group's offsets with a `scan` of the changelogs; `probe` queries the cluster.
//! * `coverage`: rejects missing offsets of partitions and sources that have no checkpoint.
//! * `earlier_flow`: rejects offsets that were committed by a flow with other stores.
//! * `formats`: derives from the offsets which formats may be written.
//! * `guard`: runs these checks in a service; `monitor` stops the service when a changelog is lost.
//! * `rewrite`: the checkpoints for state that `replay` or `aggregates rebuild` has written.
//! * `recreated_sources`: the sources whose deleted topic has contributed to the state.
//! * `cluster`: refuses state from another cluster; `copied` replaces its checkpoints.
//! * `placement`: the partition count by which the state is distributed.
//! * `unmigrated`: stops a service whose state needs a migration, before it writes anything.
//! * `replaced_flows`: the flows that a migration has replaced.
//! * `loss`: the errors with which the service stops.

mod changelog_ids;
mod cluster;
mod copied;
mod coverage;
mod earlier_flow;
mod format;
mod formats;
mod guard;
mod loss;
mod monitor;
pub(crate) mod placement;
#[cfg_attr(test, path = "tests/simulation/admin/probe.rs")]
mod probe;
mod recovery;
mod recreated_sources;
pub(crate) mod replaced_flows;
mod rewrite;
mod scan;
mod task;
mod unmigrated;

pub(crate) use copied::CopiedCheckpoints;
pub(crate) use format::{LogIdentity, STORE_KEY, is_reserved, with_added_keys};
pub(crate) use guard::CheckpointGuard;
pub(crate) use loss::Repair;
pub(crate) use recovery::{Layout, Recovery};
pub(crate) use recreated_sources::RecreatedSource;
pub(crate) use rewrite::{CheckpointRecord, Rewrite};
pub(crate) use task::TaskCheckpoint;
