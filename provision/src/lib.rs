//! Makes a cluster and a registry match the topology: observe, plan, apply.
//!
//! In reading order:
//! * [`connection`]: where the cluster and the registry are, and how to talk to them.
//! * [`desired`]: what the topology asks for, as plain data.
//! * [`observed`]: what a cluster and a registry have, as plain data.
//! * [`claims`]: which manifest has made what, as the cluster remembers it.
//! * [`runs`](mod@runs): what has been done to a cluster, as it remembers it.
//! * [`observe`](mod@observe): reads all that, in bulk.
//! * [`setting`]: what the values of a topic's settings mean; pure.
//! * [`contracts`]: whether declared schemas fit the versions that are registered; pure.
//! * [`plan`](mod@plan): the steps between the two; pure.
//! * [`measure()`]: how many records these steps can delete; [`Target`]: which cluster they are for.
//! * [`drift`](mod@drift): what has changed since a plan was applied.
//! * [`passwords`]: what a plan gives to users, for as long as it runs.
//! * [`render`]: a plan and a report as text.
//! * [`apply`](mod@apply): runs exactly the steps of a plan.
//! * [`make_anew`]: empties topics that a service has for itself.
//! * [`status`]: whether brokers answer, how far consumer groups are behind, and how much is in topics.
//! * [`follower`]: a cluster again and again, over one connection; [`pulse`]: whether each broker answers.
//! * [`error`]: what can go wrong, in words that say what to do.
//!
//! Kafka is spoken in one private module, `cluster`, and the registry's REST API in another, [`registry`]; nothing
//! else knows how. Deletion is never implied: what left the manifest goes if that is asked for, and what others
//! have made never does.

pub mod connection;
pub mod desired;
pub mod observed;
pub mod claims;
pub mod runs;
pub mod setting;
mod cluster;
pub mod registry;
pub mod observe;
pub mod contracts;
pub mod plan;
mod measure;
mod target;
mod throttles;
pub mod drift;
pub mod passwords;
pub mod render;
pub mod apply;
mod anew;
pub mod status;
pub mod follower;
pub mod pulse;
pub mod error;

pub use anew::make_anew;
pub use apply::{Event, Parallelism, Report, apply, apply_as, validate};
pub use claims::Claims;
pub use connection::{Connection, Timeouts};
pub use desired::Desired;
pub use drift::{Drift, drift};
pub use error::Error;
pub use follower::Follower;
pub use measure::{measure, note_replaced_throttles};
pub use observe::{everything, observe, observe_run, observe_with_claims};
pub use observed::{GroupMember, GroupStatus, Layout, Observed, Pulse, TopicLog};
pub use passwords::Passwords;
pub use plan::{Plan, plan, plan_with_claims};
pub use pulse::BrokerFollower;
pub use runs::{Errand, Outcome, Purpose, RunId, runs};
pub use status::{group_lag, groups, logs, probe, reach, silent};
pub use target::{Target, cluster_id};
