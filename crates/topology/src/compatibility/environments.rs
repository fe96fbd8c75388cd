//! Pairs the environments of a manifest with those of an earlier revision, even if they were renamed.

use std::mem::discriminant;

use crate::internal::ir::{Cluster, Environment, Topology};

/// What two environments have in common, from the strongest evidence to none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    Name,
    ClusterAndPrefix,
    Cluster,
    Nothing,
}

/// Pairs each environment with its version in the earlier revision, using evidence at least as strong as `weakest`. No
/// earlier environment is used twice, and equally good matches pair up in declaration order.
pub(super) fn pairs<'t>(
    new: &'t Topology,
    old: &'t Topology,
    weakest: Evidence,
) -> Vec<(&'t Environment, &'t Environment)> {
    let mut unpaired: Vec<&Environment> = old.environments.iter().collect();
    let mut earlier: Vec<Option<&Environment>> = vec![None; new.environments.len()];
    let all = [Evidence::Name, Evidence::ClusterAndPrefix, Evidence::Cluster, Evidence::Nothing];
    for evidence in all.into_iter().filter(|evidence| *evidence <= weakest) {
        for (now, found) in new.environments.iter().zip(&mut earlier).filter(|(_, found)| found.is_none()) {
            let position = unpaired.iter().position(|before| evidence.holds(now, before));
            *found = position.map(|index| unpaired.remove(index));
        }
    }
    new.environments.iter().zip(earlier).filter_map(|(now, before)| Some((now, before?))).collect()
}

impl Evidence {
    fn holds(self, now: &Environment, before: &Environment) -> bool {
        let has_same_cluster = match (&now.cluster, &before.cluster) {
            (Cluster::External(now), Cluster::External(before)) => {
                now.bootstrap_servers.value == before.bootstrap_servers.value
            }
            (now, before) => discriminant(now) == discriminant(before),
        };
        match self {
            Self::Name => now.name == before.name,
            Self::ClusterAndPrefix => {
                has_same_cluster && now.overrides.namespace.prefix() == before.overrides.namespace.prefix()
            }
            Self::Cluster => has_same_cluster,
            Self::Nothing => true,
        }
    }
}
