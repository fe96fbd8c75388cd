//! Evaluates ACLs as Kafka's `StandardAuthorizer` does.
//!
//! A DENY overrides every ALLOW. `All` covers each operation. An ALLOW of Read, Write, Delete or Alter implies Describe,
//! and one of AlterConfigs implies DescribeConfigs; a DENY implies nothing. Super users and
//! `allow.everyone.if.no.acl.found` are broker settings, and are not evaluated.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use topology::access::{Acl, Operation, Pattern, Resource, Right};

use super::AclEntry;

/// Whether a principal may perform an operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "decision", content = "hosts", rename_all = "snake_case")]
pub(crate) enum Decision<'a> {
    /// Allowed from every host.
    Allowed,
    /// Allowed from every host but these.
    AllowedExcept(Vec<&'a str>),
    /// Allowed from these hosts only.
    AllowedFrom(Vec<&'a str>),
    /// DENY rules cover all hosts, or every host that an ALLOW names.
    Denied,
    /// No ACL allows the operation.
    NotAllowed,
}

/// What one principal may do to a resource. `User:*` stands for every principal that has no entry of its own.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PrincipalAccess<'a> {
    pub(crate) principal: &'a str,
    pub(crate) operations: BTreeMap<Operation, Decision<'a>>,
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
        let operations = operations(resource).iter().map(|operation| (*operation, decide(*operation))).collect();
        PrincipalAccess { principal, operations, acls }
    };
    by_principal.into_iter().map(evaluate).collect()
}

/// Evaluates one operation. If `right` is a prefixed pattern, a DENY on any name with that prefix applies.
pub(crate) fn decide<'e, 'a: 'e>(
    entries: impl IntoIterator<Item = &'e AclEntry<'a>>,
    principal: &str,
    right: &Right,
) -> Decision<'a> {
    let (mut allowed, mut denied) = (BTreeSet::new(), BTreeSet::new());
    for AclEntry { acl, .. } in entries.into_iter().filter(|it| it.is_evaluated() && it.acl.is_about(principal)) {
        if acl.is_denial && acl.right.denies(right) {
            denied.insert(acl.host.as_str());
        } else if !acl.is_denial && acl.right.allows(right) {
            allowed.insert(acl.host.as_str());
        }
    }
    let remaining: Vec<&str> = allowed.difference(&denied).copied().collect();
    if denied.contains(Acl::ANY_HOST) || (remaining.is_empty() && !allowed.is_empty()) {
        Decision::Denied
    } else if allowed.is_empty() {
        Decision::NotAllowed
    } else if !allowed.contains(Acl::ANY_HOST) {
        Decision::AllowedFrom(remaining)
    } else if denied.is_empty() {
        Decision::Allowed
    } else {
        Decision::AllowedExcept(Vec::from_iter(denied))
    }
}

/// Whether a DENY overrides an ALLOW for at least one principal, operation and resource name. Hosts are ignored.
pub(crate) fn overrides(deny: &Acl, allow: &Acl) -> bool {
    let (one, other) = (&deny.right, &allow.right);
    let covers = |wide: &Right, narrow: &Right| match wide.pattern {
        Pattern::Literal => wide.name == "*" || wide.name == narrow.name,
        Pattern::Prefixed => narrow.name.starts_with(&wide.name),
    };
    (deny.is_about(&allow.principal) || allow.is_about(&deny.principal))
        && (one.operation == other.operation || [one.operation, other.operation].contains(&Operation::All))
        && one.resource == other.resource
        && (covers(one, other) || covers(other, one))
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

impl Decision<'_> {
    /// Whether the operation is allowed from at least one host.
    pub(crate) fn is_allowed(&self) -> bool {
        !matches!(self, Self::Denied | Self::NotAllowed)
    }
}

impl PrincipalAccess<'_> {
    /// Whether the operation is allowed from at least one host.
    pub(crate) fn may(&self, operation: Operation) -> bool {
        self.operations.get(&operation).is_some_and(Decision::is_allowed)
    }
}
