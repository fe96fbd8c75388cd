//! The admin APIs: describe and change topics, configs, features, log directories and the cluster.

pub(crate) mod assignment;
pub(crate) mod cluster;
pub(crate) mod configs;
pub(crate) mod create;
pub(crate) mod delete;
pub(crate) mod features;
pub(crate) mod log_dirs;
pub(crate) mod metadata;
pub(crate) mod partitions;
pub(crate) mod placement;
pub(crate) mod quorum;
pub(crate) mod telemetry;
pub(crate) mod topic_name;
pub(crate) mod topic_partitions;
pub(crate) mod versions;

use std::collections::HashMap;

use crate::api::machine::{ConnectionId, Machine};

/// The state of the admin APIs that is not metadata, and so does not survive a restart.
#[derive(Debug, Default)]
pub(crate) struct Admin {
    levels: configs::loggers::Levels,
    instances: telemetry::Instances,
    /// The client software name and version of each connection (KIP-511).
    software: HashMap<ConnectionId, (String, String)>,
}

/// Drops the client software information of a closed connection.
pub(crate) fn disconnected(machine: &mut Machine, connection: ConnectionId) {
    machine.admin.software.remove(&connection);
}

#[cfg(test)]
mod tests;
