//! The connections to a Kafka cluster and a schema registry.
//!
//! This layer has the requests that several kinds of resource need. A request that only one kind needs is in that
//! kind's folder, as a further method of [`Cluster`](cluster::Cluster) or [`Client`](registry::Client).

pub(crate) mod connection;
pub(crate) mod target;
pub(crate) mod poll;
pub(crate) mod join;
pub(crate) mod cluster;
pub(crate) mod log;
pub(crate) mod registry;
