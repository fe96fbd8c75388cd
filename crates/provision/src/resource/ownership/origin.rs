//! The location and the environment from which a manifest is applied, as ownership records store them.

use std::collections::BTreeSet;

use sha2::{Digest as _, Sha256};
use topology::internal::ir::{Cluster, Environment, Topology};

use crate::resource::state::Desired;

/// Where a manifest is applied from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    pub(crate) id: String,
    /// The id that ownership records of earlier releases have for the same location.
    alias: Option<String>,
    /// The declarations of the manifest, if the plan destroys it.
    pub(crate) destroyed: Option<Box<Desired>>,
}

impl Origin {
    /// The origin of a location, such as a host and a directory. The cluster stores only a hash of it.
    pub fn at(location: &str) -> Self {
        let id = hex::encode(&Sha256::digest(location)[..8]);
        Self { id, alias: None, destroyed: None }
    }

    /// Also recognises the ownership records that were written under another name of the same location.
    #[must_use]
    pub fn also_at(self, location: &str) -> Self {
        Self { alias: Some(Self::at(location).id), ..self }
    }

    pub(crate) fn is(&self, id: &str) -> bool {
        self.id == id || self.alias.as_deref() == Some(id)
    }
}

/// Adds the declarations of the manifest, for a plan whose desired state omits them: `destroy` and `undo`.
#[must_use]
pub fn destroying(origin: Origin, declared: Desired) -> Origin {
    Origin { destroyed: Some(Box::new(declared)), ..origin }
}

/// An environment of a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredEnvironment {
    pub(crate) name: String,
    /// The name of the topology, without the prefix.
    pub(crate) topology: String,
    pub(crate) prefix: String,
    /// The environments that have the same prefix, including this one.
    pub(crate) peers: BTreeSet<String>,
    /// The environments with a different prefix, as pairs of the owner name (prefix and topology name) and the
    /// environment name.
    pub(crate) others: BTreeSet<(String, String)>,
    /// Whether several of the `peers` have an external cluster, which may be the same cluster.
    pub(crate) may_share: bool,
    /// Whether it may lack declarations that other environments have.
    pub(crate) is_partial: bool,
    /// Whether its access may differ from that of other environments.
    pub(crate) has_own_access: bool,
}

impl DesiredEnvironment {
    /// Whether the manifest has another environment of this name.
    pub(crate) fn has_other(&self, name: &str) -> bool {
        name != self.name && (self.peers.contains(name) || self.others.iter().any(|(_, other)| other == name))
    }
}

/// Describes one of the environments of a topology.
pub fn desired_environment(topology: &Topology, environment: &Environment) -> DesiredEnvironment {
    let prefix = environment.overrides.namespace.prefix();
    let peers = topology.environments.iter().filter(|other| other.overrides.namespace.prefix() == prefix);
    let others = topology.environments.iter().map(|other| (other.overrides.namespace.prefix(), &other.name));
    let others = others.filter(|(other, _)| *other != prefix);
    DesiredEnvironment {
        others: others.map(|(other, name)| (format!("{other}{}", topology.name.value), name.to_string())).collect(),
        is_partial: environment.overrides.namespace.is_partial()
            || environment.lacks_subjects()
            || topology.has_access_by_environment(),
        has_own_access: topology.has_access_by_environment(),
        name: environment.name.to_string(),
        topology: topology.name.value.to_string(),
        prefix: prefix.to_owned(),
        may_share: peers.clone().filter(|peer| matches!(peer.cluster, Cluster::External(_))).count() > 1,
        peers: peers.map(|peer| peer.name.to_string()).collect(),
    }
}
