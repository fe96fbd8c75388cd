//! Combines the ACLs of a cluster with those that the manifest derives.
//!
//! An [`AclReport`] holds both sources, and `decision` evaluates them for one resource. This module is pure.

pub(crate) mod decision;

use std::collections::{BTreeMap, BTreeSet};

use provision::internal::Authorization;
use serde::Serialize;
use topology::internal::access::{Acl, Operation, Resource, Right};
use topology::internal::ir::Topology;

/// The principal of a client that does not authenticate.
pub(crate) const ANONYMOUS: &str = "User:ANONYMOUS";

/// The ACLs of the cluster and of the manifest.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AclReport {
    /// The result of listing the cluster's ACLs.
    pub cluster: ClusterAcls,
    /// The ACLs that the manifest derives, each with its reasons; `None` without a manifest.
    pub declared: Option<BTreeMap<Acl, Vec<String>>>,
}

/// The result of listing the ACLs of a cluster.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum ClusterAcls {
    /// The cluster has an authorizer, and returned its ACLs.
    Listed {
        /// The ACLs of all principals.
        acls: BTreeSet<Acl>,
        /// Whether `allow.everyone.if.no.acl.found=true` could not be ruled out.
        may_allow_everyone: bool,
        /// The principal that listed the ACLs, if it is known.
        principal: Option<String>,
    },
    /// The cluster has no authorizer, so every client has full access.
    NoAuthorizer,
    /// The ACLs could not be read, for this reason.
    Unreadable(String),
}

/// An ACL, and whether it is in the manifest, on the cluster or both.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct AclEntry<'a> {
    #[serde(flatten)]
    pub(crate) acl: &'a Acl,
    pub(crate) status: AclStatus,
    /// Why the manifest needs this ACL.
    pub(crate) reasons: &'a [String],
}

/// How an ACL compares between the manifest and the cluster. Differences sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum AclStatus {
    /// In the manifest, but not on the cluster.
    Missing,
    /// On the cluster, but not in the manifest.
    Undeclared,
    /// Needed by a service and not on the cluster, but the manifest has no `access` section and so creates no ACLs. The
    /// service may well have access by other means.
    #[serde(rename = "missing")]
    Unmanaged,
    /// In both.
    Applied,
    /// On the cluster; there is no manifest to compare with.
    Present,
    /// In the manifest; the cluster's ACLs are unknown.
    Declared,
}

impl AclReport {
    /// Combines the two sources.
    pub fn new(cluster: ClusterAcls, declared: Option<BTreeMap<Acl, Vec<String>>>) -> Self {
        Self { cluster, declared }
    }

    pub(crate) fn is_listed(&self) -> bool {
        matches!(self.cluster, ClusterAcls::Listed { .. })
    }

    /// The console's principal if it must be a super user: it listed the ACLs, yet no ACL or default allows that.
    pub(crate) fn super_user(&self) -> Option<&str> {
        let ClusterAcls::Listed { acls, may_allow_everyone, principal } = &self.cluster else { return None };
        let listing = Right::of(Resource::Cluster, Resource::CLUSTER_NAME, Operation::Describe);
        let is_open = *may_allow_everyone && acls.iter().all(|acl| acl.right.resource != Resource::Cluster);
        let is_allowed =
            |principal| Authorization::of(acls.iter().filter(|acl| !acl.is_denial), principal, &listing).is_allowed();
        principal.as_deref().filter(|principal| !is_open && !is_allowed(principal))
    }

    /// The ACLs of the cluster and the manifest, without duplicates, ordered by principal and resource.
    pub(crate) fn entries(&self, topology: Option<&Topology>) -> Vec<AclEntry<'_>> {
        let listed = if let ClusterAcls::Listed { acls, .. } = &self.cluster { Some(acls) } else { None };
        let declared = self.declared.iter().flatten().map(|(acl, reasons)| {
            let status = match listed {
                Some(listed) if listed.contains(acl) => AclStatus::Applied,
                Some(_) if is_managed(topology) => AclStatus::Missing,
                Some(_) => AclStatus::Unmanaged,
                None => AclStatus::Declared,
            };
            AclEntry { acl, status, reasons }
        });
        let status = if self.declared.is_some() { AclStatus::Undeclared } else { AclStatus::Present };
        let is_undeclared = |acl: &&Acl| self.declared.as_ref().is_none_or(|declared| !declared.contains_key(acl));
        let others = listed.into_iter().flatten().filter(is_undeclared);
        let mut entries: Vec<_> = declared.chain(others.map(|acl| AclEntry { acl, status, reasons: &[] })).collect();
        entries.sort_by_key(|entry| entry.acl);
        entries
    }
}

/// Whether `topology apply` creates the ACLs that the manifest derives.
pub(crate) fn is_managed(topology: Option<&Topology>) -> bool {
    topology.is_some_and(|topology| topology.access.is_some())
}

impl AclEntry<'_> {
    /// Whether this ACL counts in access decisions. The cluster's ACLs count or, if unknown, the manifest's.
    pub(crate) fn is_evaluated(&self) -> bool {
        !matches!(self.status, AclStatus::Missing | AclStatus::Unmanaged)
    }
}
