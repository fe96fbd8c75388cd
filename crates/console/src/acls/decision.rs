//! Lists what each principal may do to a resource.

use std::collections::BTreeMap;

use provision::internal::Authorization;
use schema::internal::CollectMap as _;
use serde::Serialize;
use topology::internal::access::{Acl, Operation, Resource, Right};

use super::AclEntry;

/// What one principal may do to a resource. `User:*` stands for every principal that has no entry of its own.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PrincipalAccess<'a> {
    pub(crate) principal: &'a str,
    pub(crate) operations: BTreeMap<Operation, Authorization<'a>>,
    /// The ACLs for the resource that name this principal. The ACLs of `User:*` also apply, but are not listed here.
    pub(crate) acls: Vec<AclEntry<'a>>,
}

/// Evaluates the access of each principal that has an ACL matching the resource.
pub(crate) fn access<'a>(entries: &[AclEntry<'a>], resource: Resource, name: &str) -> Vec<PrincipalAccess<'a>> {
    let mut by_principal: BTreeMap<&str, Vec<AclEntry<'_>>> = BTreeMap::new();
    let mut right = Right::of(resource, name, Operation::All);
    for entry in entries {
        right.operation = entry.acl.right.operation;
        if entry.acl.right.allows(&right) {
            by_principal.entry(&entry.acl.principal).or_default().push(*entry);
        }
    }
    let everyone = by_principal.get(Acl::ANY_PRINCIPAL).cloned().unwrap_or_default();
    let evaluate = |(principal, acls): (&'a str, Vec<AclEntry<'a>>)| {
        let decide = |operation| decide(acls.iter().chain(&everyone), principal, &Right::of(resource, name, operation));
        let operations = operations(resource).iter().map(|operation| (*operation, decide(*operation))).collect_map();
        PrincipalAccess { principal, operations, acls }
    };
    by_principal.into_iter().map(evaluate).collect()
}

/// Evaluates one operation. If `right` is a prefixed pattern, a DENY on any name with that prefix applies.
pub(crate) fn decide<'e, 'a: 'e>(
    entries: impl IntoIterator<Item = &'e AclEntry<'a>>,
    principal: &str,
    right: &Right,
) -> Authorization<'a> {
    Authorization::of(entries.into_iter().filter(|entry| entry.is_evaluated()).map(|entry| entry.acl), principal, right)
}

/// The operations that brokers check on a resource type.
pub(crate) fn operations(resource: Resource) -> &'static [Operation] {
    use Operation::{
        Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs, DescribeTokens,
        IdempotentWrite, Read, TwoPhaseCommit, Write,
    };
    match resource {
        Resource::Topic => &[Read, Write, Describe, Create, Delete, Alter, DescribeConfigs, AlterConfigs],
        Resource::Group => &[Read, Describe, Delete, DescribeConfigs, AlterConfigs],
        Resource::TransactionalId => &[Write, Describe, TwoPhaseCommit],
        Resource::Cluster => &[Alter, Describe, Create, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite],
        Resource::DelegationToken => &[Describe],
        Resource::User => &[CreateTokens, DescribeTokens],
    }
}

impl PrincipalAccess<'_> {
    /// Whether the operation is allowed from at least one host.
    pub(crate) fn may(&self, operation: Operation) -> bool {
        self.operations.get(&operation).is_some_and(Authorization::is_allowed)
    }
}
