//! Derives the ACLs that services need.

use super::Topology;
use crate::internal::access;
pub use crate::internal::access::{Acl, DeclaredAcl, Need, Operation, Pattern, Resource, Right};

/// Every ACL of the manifest: those that are needed, and those that it lists.
pub fn declared(topology: &Topology) -> Vec<DeclaredAcl> {
    access::declared(&topology.model())
}

/// The entries of `access.acls`.
pub fn listed(topology: &Topology) -> impl Iterator<Item = DeclaredAcl> {
    access::listed(topology.lasting_model())
}

/// The ACLs that services, connectors and grants need, each with its reason.
pub fn needs(topology: &Topology) -> Vec<Need> {
    access::needs(&topology.model())
}
