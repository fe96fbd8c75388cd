//! Watermarks: event-time progress that depends on the input, and not on how tasks are scheduled.
//!
//! A task processes its inputs in event-time order. For a repartition topic that takes more than reading it, because each partition
//! interleaves the output of all upstream tasks. So an upstream task stamps every record with its identity and its progress, and
//! every transaction ends with a marker in each partition. The downstream task separates the records into one channel per upstream
//! task and merges the channels again. It waits for an empty channel unless the end offsets of the source topics prove that the
//! upstream task has nothing left to process: silence alone is never taken for idleness.
//!
//! In reading order:
//!
//! * `plan`: what generated code declares, and its resolved form for one kind of task.
//! * `engine::watermark`: stamps and markers as bytes.
//! * `ends`: the end offsets that decide idleness; `poller` fetches them from a cluster.
//! * `sequencer`: merges the inputs of a task into a batch of items. A `direct` input is one partition; a `shuffled`
//!   input has a `channel` for each upstream task.
//! * `tracker`: advances the watermarks of a task's stages, fires what is due, and stamps the output.
//! * `forwarding`: the same for a stateless task.
//! * `checkpoint`: that progress in the changelogs.
//! * `report`: that progress in `/metrics` and `/ready`.

mod channel;
pub(crate) mod checkpoint;
mod direct;
pub(crate) mod ends;
pub(crate) mod forwarding;
pub(crate) mod plan;
pub(crate) mod poller;
pub(crate) mod report;
pub(crate) mod sequencer;
mod shuffled;
pub(crate) mod tracker;

pub use plan::{EventTime, Shuffle, Watermark, Writer};

pub(crate) use crate::engine::watermark::{UNBOUNDED, UNKNOWN};
