//! Stateful stream processing, built on the engine.
//!
//! * [`sub_topology`]: the stages that share state, as generated code declares them. [`erased`]: that state without its type.
//! * [`task`]: runs a sub-topology for one partition. [`task_factory`] starts it once all its inputs are assigned, with [`resources`].
//! * [`operator`]: aggregations, windows, joins, deduplication, suppression and timers.
//! * [`state`]: state stores, changelogs, restoration and standby replicas.
//! * [`watermark`]: event-time progress within a task and across repartition topics.
//! * [`checkpoint`]: the input offsets that the state reflects, and what happens when either is lost.
//! * [`derivable`]: the branches that a migration can recompute from stored rows.
//! * [`admin_io`]: the clients of admin operations, which the simulation replaces.
//! * [`query`]: interactive queries.
//! * [`mod@format`], [`output`]: what stages add to the formats and the output of the lower layers.

pub(crate) mod admin_io;
pub(crate) mod checkpoint;
pub(crate) mod derivable;
pub(crate) mod erased;
pub(crate) mod format;
pub mod operator;
mod output;
pub mod query;
pub(crate) mod resources;
pub(crate) mod state;
pub(crate) mod sub_topology;
mod task;
pub(crate) mod task_factory;
pub mod watermark;

#[cfg(test)]
pub(crate) mod tests;
