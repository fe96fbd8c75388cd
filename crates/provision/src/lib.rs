//! Provisions the resources of a topology on a Kafka cluster and a schema registry: observe, plan, apply.
//!
//! [`observe()`] reads the current state, [`plan()`] compares it with the [`Desired`] state, and [`apply()`] executes
//! exactly the steps of that plan. Deletion is never implicit: a resource that was removed from the manifest is deleted
//! only on request, and a resource that the manifest does not own is never deleted.
//!
//! The source is in layers, each of which imports only those before it:
//!
//! * `text`: formatting for terminals.
//! * `model`: the values that do not depend on a kind of resource, such as errors, risks and run ids.
//! * `client`: connections to Kafka and to the registry.
//! * `resource`: one folder for each kind of resource, and the types that list all kinds.
//! * `engine`: observe, plan, apply, undo and drift across all kinds, with ownership and the run history.
//! * `monitor`: consumer lag, broker liveness and diagnostics. `backup`: registry export and import.
//! * `facade`: the released [`Desired`] and [`Observed`], and the functions that take them.
//! * `api`: the public modules.

mod text;
mod model;
mod client;
mod resource;
mod engine;
mod monitor;
mod backup;
mod facade;
mod api;

pub use api::apply::{Event, Parallelism, Report, apply, apply_as, apply_in_turn, validate};
pub use api::connection::{Connection, Timeouts};
pub use api::drift::Drift;
pub use api::error::Error;
pub use api::liveness::LivenessPoller;
pub use api::observed::{ClusterLiveness, GroupMember, GroupStatus, Layout, TopicLog};
pub use api::passwords::Passwords;
pub use api::plan::Plan;
pub use api::runs::{Invocation, Outcome, Purpose, RunId, runs};
pub use api::status::{group_lag, groups, logs, probe, reach, silent, subscription_lag};
pub use api::*;
pub use client::target::{Target, cluster_id};
pub use engine::plan::measure::{measure, note_replaced_throttles};
pub use facade::root::*;
pub use monitor::lag::subscription::Subscription;
pub use monitor::poller::ClusterPoller;
