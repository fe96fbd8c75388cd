//! Keeps the topics of a source with `tables` equal to those tables.
//!
//! A table is in sync if a snapshot has completed into its current topic, and nothing has broken the stream since.
//! `record` stores the first fact, and whatever breaks the stream removes it beforehand. `state` finds the tables that
//! lack it, and `step` plans and applies their snapshot. `request` asks Debezium for one, `watch` waits for it with the
//! help of `notifications`, `sweep` deletes the rows that it has not seen if `deletion` allows that, and `completion`
//! repeats all that if necessary.

pub(crate) mod model;
pub(crate) mod record;
pub(crate) mod state;
pub(crate) mod step;
mod request;
mod watch;
mod notifications;
mod sweep;
pub(crate) mod deletion;
pub(crate) mod completion;
