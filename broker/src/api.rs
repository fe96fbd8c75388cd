//! The handlers of Kafka's APIs, and the state machine that they share. This layer uses no sockets and no clock.
//!
//! - [`machine`]: owns all state, and dispatches requests and ticks to the components below
//! - [`data`]: `Produce`, `Fetch`, `ListOffsets` and the rest of the data plane
//! - [`schema_validation`]: checks the schema ids of produced records
//! - [`log_cleaner`]: schedules retention and compaction
//! - [`group`]: the group coordinator, for classic groups, KIP-848 groups and committed offsets
//! - [`share`]: share groups (KIP-932)
//! - [`transaction`]: the transaction coordinator
//! - [`admin`]: topics, configs, log directories and cluster metadata
//! - [`controller`]: leader elections, the ISR and reassignments
//! - [`quota`]: client quotas
//! - [`security`]: SASL, SCRAM credentials and ACLs
//! - [`fault`]: fault injection
//! - [`status`]: the status report of a cluster

pub(crate) mod machine;
pub(crate) mod data;
pub(crate) mod schema_validation;
pub(crate) mod log_cleaner;
pub(crate) mod group;
pub(crate) mod share;
pub(crate) mod transaction;
pub(crate) mod admin;
pub(crate) mod controller;
pub(crate) mod quota;
pub(crate) mod security;
pub(crate) mod fault;
pub(crate) mod status;
