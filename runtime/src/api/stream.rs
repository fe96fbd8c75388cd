//! Stateful stream processing: the building blocks of generated flows and aggregates.
//!
//! Application code uses [`ProcessContext`] in a `process` stage, and [`Decider`] in an event-sourced aggregate.
//! Generated code uses the rest:
//!
//! * [`SubTopology`] declares the stages that share state, and [`watermark`] their event time.
//! * [`Table`], [`VersionedTable`], [`Windows`], [`Sessions`] and [`Sliding`] are state stores, and [`aggregate`] has the functions that
//!   update them. [`Incremental`] adds large collections to a store, and [`Expiring`] a time to live.
//! * [`StreamJoin`] and [`ForeignKeyIndex`] join, [`Deduplicate`] drops duplicates, and [`SuppressBuffer`] delays updates.
//! * [`Query`] is an interactive query.

pub use topology_codec::state_schema::Layout;

pub use super::aliases::*;
pub use crate::engine::reply::{CommandRefusal, CommandReply};
pub use crate::eventsourcing::decider::{AggregateState, Aggregates, Decider, Rejection, apply, decide};
pub use crate::record::time::event_time;
#[doc(hidden)]
pub use crate::streams::derivable::stored_row;
pub use crate::streams::operator;
pub use crate::streams::operator::aggregate;
pub use crate::streams::operator::change;
pub use crate::streams::operator::change::{Change, unknown_row};
pub use crate::streams::operator::dedupe::Deduplicate;
pub use crate::streams::operator::expiring::{Expirable, Expiring};
pub use crate::streams::operator::foreign_key_join::ForeignKeyIndex;
pub use crate::streams::operator::incremental::Incremental;
pub use crate::streams::operator::local_time::Transition;
pub use crate::streams::operator::partial_aggregate::{Grouping, Partial, PartialFunctions, Subtotal, Total};
pub use crate::streams::operator::process::{Ending, ProcessContext};
pub use crate::streams::operator::retraction;
pub use crate::streams::operator::retraction::{WindowResults, in_window};
pub use crate::streams::operator::sessions::{SessionWindows, Sessions};
pub use crate::streams::operator::sliding::{Sliding, SlidingWindows};
pub use crate::streams::operator::stream_join::{Join, JoinWindow, Joined, Partner, StreamJoin};
pub use crate::streams::operator::suppress::{Emitted, SuppressBuffer, SuppressConfig};
pub use crate::streams::operator::table;
pub use crate::streams::operator::table::Table;
pub use crate::streams::operator::timers;
pub use crate::streams::operator::timers::Timers;
pub use crate::streams::operator::versioned_table::VersionedTable;
pub use crate::streams::operator::window::{TimeWindows, Window};
pub use crate::streams::operator::windowed::{Final, Windows};
pub use crate::streams::query;
pub use crate::streams::query::Query;
pub use crate::streams::state::evolution::{StoreSchema, StoredFunction};
pub use crate::streams::state::identity::StoreIdentity;
pub use crate::streams::state::key;
pub use crate::streams::state::key::Key;
pub use crate::streams::state::store::{Readable, Span, Store};
pub use crate::streams::state::whole::Whole;
pub use crate::streams::sub_topology::{State, Step, SubTopology, Tick};
pub use crate::streams::watermark;
pub use crate::streams::watermark::{Shuffle, Watermark, Writer};
