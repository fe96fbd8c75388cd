//! The environment that a plan is for, as ownership records need it.

use std::collections::BTreeSet;

use topology::Topology;
use topology::ir::{Cluster, Environment};

/// An environment of a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredEnvironment {
    pub(crate) name: String,
    /// The name of the topology, without the prefix.
    pub(crate) topology: String,
    pub(crate) prefix: String,
    /// The environments that have the same prefix, including this one.
    pub(crate) peers: BTreeSet<String>,
    /// Whether several of those have an external cluster, which may be the same.
    pub(crate) may_share: bool,
}

impl DesiredEnvironment {
    /// Describes one of the environments of a topology.
    pub fn of(topology: &Topology, environment: &Environment) -> Self {
        let prefix = environment.overrides.namespace.prefix();
        let peers = topology.environments.iter().filter(|other| other.overrides.namespace.prefix() == prefix);
        Self {
            name: environment.name.to_string(),
            topology: topology.name.value.to_string(),
            prefix: prefix.to_owned(),
            may_share: peers.clone().filter(|peer| matches!(peer.cluster, Cluster::External(_))).count() > 1,
            peers: peers.map(|peer| peer.name.to_string()).collect(),
        }
    }
}
