//! The engine that consumers and processors run on: group membership, the task loop, retries, dead letters and
//! transactions.
//!
//! * [`application`]: a service's declaration and startup. [`policy`]: its start offset and error handling.
//!   [`flow_check`]: compares the flow of a processor with its earlier flows.
//! * [`group`]: the group member, which gives each assigned partition to a [`Route`].
//! * [`worker`]: the loop that runs a [`Task`] for one partition. [`key_parallelism`]: several workers that divide its
//!   keys. [`offline`]: a task outside any group. [`stateless`]: the task of a stateless flow.
//! * [`queue`], [`raw`], [`partition_state`]: the input of a task and its progress. [`watermark`]: watermarks as record
//!   headers.
//! * [`output`], [`transactions`]: a task's output, and the transactions that commit it with the input offsets.
//!   [`offset_metadata`]: the metadata that is committed with each offset.
//! * [`failure`], [`failure_router`]: why a record failed, and its routing to a retry topic or the dead-letter topic.
//! * [`enrich`], [`mod@header`]: external lookups and header access for flows. [`reply`]: replies to commands.
//! * [`latency`]: processing-time metrics. [`flow_settings`]: the settings that user code sees.
//!   [`mod@blocking`]: blocking work in a task. [`savepoint`]: the request to pause the sources.

pub(crate) mod application;
mod blocking;
pub(crate) mod enrich;
pub(crate) mod failure;
pub(crate) mod failure_router;
pub(crate) mod flow_check;
pub(crate) mod flow_settings;
pub(crate) mod group;
pub(crate) mod header;
mod key_parallelism;
mod latency;
pub(crate) mod offline;
pub(crate) mod offset_metadata;
pub(crate) mod output;
pub(crate) mod pack;
pub(crate) mod partition_state;
pub mod policy;
pub(crate) mod queue;
pub(crate) mod raw;
pub(crate) mod reply;
mod route;
pub(crate) mod savepoint;
pub(crate) mod stateless;
pub(crate) mod task;
pub(crate) mod transactions;
pub(crate) mod watermark;
pub(crate) mod worker;

pub(crate) use blocking::blocking;
pub(crate) use failure::{Attempt, Failure};
pub(crate) use raw::RawRecord;
pub(crate) use route::Route;
pub(crate) use task::{EngineTask, Task};
