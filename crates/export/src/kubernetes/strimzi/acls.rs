//! The manifest's ACLs as the rules of Strimzi's `KafkaUser` resources.
//!
//! Strimzi has ACLs only for its own users, and not for every resource type. An ALLOW that it cannot express is skipped
//! and reported. A DENY is skipped only for a resource type that Strimzi lacks, because anything else would widen access.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use topology::internal::access::{self, Acl, DeclaredAcl, Operation, Pattern, Resource};
use topology::internal::ir::Topology;
use topology::name::PrincipalName;

use crate::Error;

/// The ACLs of every user named in the manifest or in `others`. Each user also gets the DENY rules of `User:*`.
pub(super) fn principals(topology: &Topology, others: &[DeclaredAcl]) -> BTreeMap<PrincipalName, Vec<DeclaredAcl>> {
    let mut users: BTreeMap<PrincipalName, Vec<DeclaredAcl>> = BTreeMap::new();
    let declared = access::declared(topology);
    for known in declared.iter().chain(others).filter(|known| is_supported(&known.acl)) {
        if let Ok(principal) = known.acl.principal.parse() {
            users.entry(principal).or_default().push(known.clone());
        }
    }
    for user in topology.access.iter().flat_map(|access| &access.users) {
        let principal = format!("User:{}", user.name).parse().expect("a user name is a valid principal");
        users.entry(principal).or_default();
    }
    let of_all = |acl: &Acl| acl.is_denial && acl.principal == Acl::ANY_PRINCIPAL && is_supported(acl);
    for denial in declared.iter().filter(|known| of_all(&known.acl)) {
        for acls in users.values_mut() {
            acls.push(denial.clone());
        }
    }
    users
}

/// Fails if a denial on an exportable resource type cannot be exported.
pub(super) fn check_denials(topology: &Topology) -> Result<(), Error> {
    let is_lost = |acl: &Acl| {
        let has_user = acl.principal == Acl::ANY_PRINCIPAL || acl.principal.parse::<PrincipalName>().is_ok();
        acl.is_denial && resource(acl.right.resource).is_some() && !(has_user && is_supported(acl))
    };
    let Some(lost) = access::listed(topology).find(|known| is_lost(&known.acl)) else { return Ok(()) };
    Err(Error::UnsupportedDenial(lost.acl.to_string()))
}

/// Messages about the ACLs that are not exported, or are exported only for this manifest's users.
pub(super) fn skipped(topology: &Topology) -> impl Iterator<Item = String> {
    access::listed(topology).filter_map(|DeclaredAcl { acl, .. }| {
        let why = if !is_supported(&acl) {
            "because Strimzi does not support it"
        } else if acl.principal.parse::<PrincipalName>().is_ok() {
            return None;
        } else if acl.is_denial {
            "except for the users of this manifest, because Strimzi has ACLs only for single users"
        } else {
            "because Strimzi has ACLs only for single users"
        };
        Some(format!("the ACL `{acl}`, {why}\n    help: create it with `topology apply`"))
    })
}

/// The rules of one user, each with the reasons for it.
pub(super) fn rules(acls: &[DeclaredAcl]) -> impl Iterator<Item = (Value, String)> {
    let mut grouped: BTreeMap<_, Vec<&DeclaredAcl>> = BTreeMap::new();
    for declared in acls {
        let Acl { right, host, is_denial, .. } = &declared.acl;
        let known = grouped.entry((right.resource, &right.name, right.pattern, *is_denial, host)).or_default();
        if !known.iter().any(|known| known.acl.right == *right) {
            known.push(declared);
        }
    }
    grouped.into_iter().map(|((kind, name, pattern, is_denial, host), acls)| {
        let pattern = if pattern == Pattern::Literal { "literal" } else { "prefix" };
        let resource = match kind {
            Resource::Cluster => json!({ "type": resource(kind) }),
            _ => json!({ "type": resource(kind), "name": name, "patternType": pattern }),
        };
        let operations: Vec<&str> = acls.iter().filter_map(|known| operation(known.acl.right.operation)).collect();
        let mut rule = json!({ "resource": resource, "operations": operations });
        if is_denial {
            rule["type"] = "deny".into();
        }
        if host != Acl::ANY_HOST {
            rule["host"] = host.as_str().into();
        }
        let mut reasons: Vec<&str> = acls.iter().map(|known| known.reason.as_str()).collect();
        reasons.dedup();
        (rule, reasons.join("; "))
    })
}

fn is_supported(acl: &Acl) -> bool {
    resource(acl.right.resource).is_some() && operation(acl.right.operation).is_some()
}

fn resource(resource: Resource) -> Option<&'static str> {
    Some(match resource {
        Resource::Topic => "topic",
        Resource::Group => "group",
        Resource::TransactionalId => "transactionalId",
        Resource::Cluster => "cluster",
        Resource::DelegationToken | Resource::User => return None,
    })
}

fn operation(operation: Operation) -> Option<&'static str> {
    Some(match operation {
        Operation::All => "All",
        Operation::Read => "Read",
        Operation::Write => "Write",
        Operation::Create => "Create",
        Operation::Delete => "Delete",
        Operation::Alter => "Alter",
        Operation::Describe => "Describe",
        Operation::ClusterAction => "ClusterAction",
        Operation::DescribeConfigs => "DescribeConfigs",
        Operation::AlterConfigs => "AlterConfigs",
        Operation::IdempotentWrite => "IdempotentWrite",
        Operation::CreateTokens | Operation::DescribeTokens | Operation::TwoPhaseCommit => return None,
    })
}
