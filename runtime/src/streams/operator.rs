//! The stateful operators that generated flows are made of.
//!
//! * [`table`], [`versioned_table`], `global_table`: tables. [`change`], [`retraction`]: their updates.
//! * [`aggregate`]: aggregate functions. [`partial_aggregate`]: pre-aggregation before a repartition topic.
//! * [`incremental`]: aggregations with large collections. `expiring`: a time to live for rows.
//! * [`window`], [`windowed`]: tumbling and hopping windows. `local_time`: their time zones. `window_history`: their earlier sizes.
//!   [`sessions`], [`sliding`]: the other kinds.
//! * [`stream_join`], [`foreign_key_join`]: joins.
//! * [`dedupe`], [`suppress`]: drop duplicates, and delay updates.
//! * [`process`], [`timers`]: user-defined functions with state and timers.
//! * `hooks`: how an operator implements `Store` on top of its inner store.

pub mod aggregate;
pub mod change;
pub mod dedupe;
pub(crate) mod expiring;
pub mod foreign_key_join;
pub(crate) mod global_table;
pub(crate) mod hooks;
pub mod incremental;
pub(crate) mod local_time;
pub mod partial_aggregate;
pub mod process;
pub mod retraction;
pub mod sessions;
pub mod sliding;
pub mod stream_join;
pub mod suppress;
pub mod table;
pub mod timers;
pub mod versioned_table;
pub mod window;
mod window_history;
pub mod windowed;
