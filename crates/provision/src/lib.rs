//! Makes a cluster and a registry match the topology: observe, plan, apply.
//!
//! In reading order:
//! * [`connection`]: addresses, security settings and timeouts.
//! * [`desired`]: the desired state, as plain data.
//! * [`observed`]: the current state, as plain data.
//! * [`claims`]: the ownership records of a cluster.
//! * [`runs`](mod@runs): the run history of a cluster.
//! * [`observe`](mod@observe): reads the current state in bulk.
//! * [`setting`]: interprets the values of topic configs; pure.
//! * [`contracts`]: checks schema compatibility; pure.
//! * [`plan`](mod@plan): computes the steps from the current to the desired state; pure.
//! * [`measure()`]: counts the records that these steps can delete; [`Target`]: identifies their cluster.
//! * [`drift`](mod@drift): detects changes since the last apply.
//! * [`doctor`]: checks credentials, brokers, ACLs and the registry.
//! * [`passwords`]: the passwords that a running plan sets.
//! * [`render`]: formats plans and reports.
//! * [`apply`](mod@apply): executes exactly the steps of a plan.
//! * [`recreate_topics`]: empties the internal topics of a service.
//! * [`status`]: broker readiness, consumer lag and topic sizes.
//! * [`follower`]: polls a cluster over one connection; [`liveness`]: polls broker liveness.
//! * [`error`]: errors with advice.
//!
//! Only the private module `cluster` speaks the Kafka protocol, and only [`registry`] calls the registry's REST API.
//! Deletion is never implicit: a resource that was removed from the manifest is deleted only on request, and a resource
//! that the manifest does not own is never deleted.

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
pub mod doctor;
pub mod passwords;
pub mod render;
pub mod apply;
mod recreate;
pub mod status;
mod subscription;
pub mod follower;
pub mod liveness;
pub mod error;

pub use apply::{Event, Parallelism, Report, apply, apply_as, apply_in_turn, validate};
pub use claims::Claims;
pub use connection::{Connection, Timeouts};
pub use desired::Desired;
pub use drift::{Drift, drift};
pub use error::Error;
pub use follower::ClusterPoller;
pub use liveness::LivenessPoller;
pub use measure::{measure, note_replaced_throttles};
pub use observe::{everything, observe, observe_run, observe_with_claims};
pub use observed::{ClusterLiveness, GroupMember, GroupStatus, Layout, Observed, TopicLog};
pub use passwords::Passwords;
pub use plan::{Plan, plan, plan_with_claims};
pub use recreate::recreate_topics;
pub use runs::{Invocation, Outcome, Purpose, RunId, runs};
pub use status::{group_lag, groups, logs, probe, reach, silent, subscription_lag};
pub use subscription::Subscription;
pub use target::{Target, cluster_id};

#[doc(hidden)]
pub use {liveness as pulse, observed::Pulse, recreate::recreate_topics as make_anew, runs::Errand};
