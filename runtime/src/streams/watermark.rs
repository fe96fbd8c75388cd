//! Watermarks: event-time progress that depends on the input, and not on how tasks are scheduled.
//!
//! A task processes its inputs in event-time order. Each partition of a shuffle (a repartition topic with watermarks)
//! interleaves the output of all upstream tasks. So an upstream task stamps every record with its identity and its
//! progress, and ends every transaction with a marker in each partition. The downstream task separates the records into
//! one channel per upstream task, and merges the channels by event time.
//!
//! A record overtakes an empty channel or partition only if end offsets prove that nothing earlier has arrived there
//! within `max_producer_delay` after the record was written. A lack of records alone never counts as idleness.
//!
//! In reading order:
//!
//! * `plan`: what generated code declares, and its resolved form for one kind of task.
//! * `engine::watermark`: stamps and markers as bytes.
//! * `ends`: snapshots of the end offsets, which decide idleness. `poller` fetches them from a cluster. `catch_up` and
//!   `recency` compare the progress of an input with them.
//! * `skew`: records whose event time is ahead of the wall clock.
//! * `peers`: the event time of other partitions, which an idle partition follows.
//! * `sequencer`: merges the inputs of a task into a batch of items (records and control events). A `direct` input is
//!   one partition; a `shuffled` input has a `channel` for each upstream task.
//! * `tracker`: advances the watermarks of a task's stages, emits due results, and stamps the output.
//! * `forwarding`: stamps the output of a stateless task.
//! * `checkpoint`: stores a task's progress in its changelogs.
//! * `report`: publishes a task's progress in `/metrics` and `/ready`.

mod catch_up;
mod channel;
pub(crate) mod checkpoint;
mod direct;
pub(crate) mod ends;
pub(crate) mod forwarding;
mod peers;
pub(crate) mod plan;
pub(crate) mod poller;
mod recency;
pub(crate) mod report;
pub(crate) mod sequencer;
mod shuffled;
mod skew;
pub(crate) mod stage_state;
pub(crate) mod tracker;

pub use plan::{EventTime, Shuffle, Watermark, Writer};

pub(crate) use crate::engine::watermark::{UNBOUNDED, UNKNOWN};

#[cfg(test)]
mod tests;
