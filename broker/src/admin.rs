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

use crate::machine::{ConnectionId, Machine};
use crate::wire::served::Api;

/// The APIs of this area, with the versions of Kafka 4.3.
pub(crate) const SERVED: &[Api] = &[
    (3, 0, 13),
    (18, 0, 4),
    (19, 2, 7),
    (20, 1, 6),
    (32, 1, 4),
    (33, 0, 2),
    (34, 1, 2),
    (35, 1, 5),
    (37, 0, 3),
    (44, 0, 1),
    (55, 0, 2),
    (57, 0, 2),
    (60, 0, 2),
    (64, 0, 0),
    (71, 0, 0),
    (72, 0, 0),
    (74, 0, 1),
    (75, 0, 0),
    (80, 0, 1),
    (81, 0, 0),
];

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
