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
    /// The environments with another prefix: the name under which each owns resources, and its own name.
    pub(crate) others: BTreeSet<(String, String)>,
    /// Whether several of the `peers` have an external cluster, which may be the same cluster.
    pub(crate) may_share: bool,
    /// Whether it lacks topics or services that other environments have.
    pub(crate) is_partial: bool,
}

impl DesiredEnvironment {
    /// Describes one of the environments of a topology.
    pub fn of(topology: &Topology, environment: &Environment) -> Self {
        let prefix = environment.overrides.namespace.prefix();
        let peers = topology.environments.iter().filter(|other| other.overrides.namespace.prefix() == prefix);
        let others = topology.environments.iter().map(|other| (other.overrides.namespace.prefix(), &other.name));
        let others = others.filter(|(other, _)| *other != prefix);
        Self {
            others: others.map(|(other, name)| (format!("{other}{}", topology.name.value), name.to_string())).collect(),
            is_partial: environment.overrides.namespace.is_partial(),
            name: environment.name.to_string(),
            topology: topology.name.value.to_string(),
            prefix: prefix.to_owned(),
            may_share: peers.clone().filter(|peer| matches!(peer.cluster, Cluster::External(_))).count() > 1,
            peers: peers.map(|peer| peer.name.to_string()).collect(),
        }
    }

    /// Whether the manifest has another environment of this name.
    pub(crate) fn has_other(&self, name: &str) -> bool {
        name != self.name && (self.peers.contains(name) || self.others.iter().any(|(_, other)| other == name))
    }
}
