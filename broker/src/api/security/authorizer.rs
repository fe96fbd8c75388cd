//! Decides whether a principal may perform an operation on a resource, as Kafka's `StandardAuthorizer` does.
//!
//! Super users are always allowed. Otherwise, a deny ACL takes precedence over all allow ACLs. If no ACL matches the
//! resource, `allow.everyone.if.no.acl.found` decides. Without `authorizer.class.name`, everything is allowed.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashSet};
use std::net::IpAddr;

use super::Principal;
use crate::api::machine::{Context, Machine};
use crate::storage::metadata::acl::{ALLOW, AclBinding, Acls, DENY, Operation, PREFIXED, ResourceType, WILDCARD};

/// The authorizer and its static configs.
#[derive(Debug, Default)]
pub(crate) struct Authorizer {
    enabled: bool,
    super_users: HashSet<Principal>,
    allow_without_acl: bool,
}

impl Authorizer {
    /// Reads `authorizer.class.name`, `super.users` and `allow.everyone.if.no.acl.found`.
    pub(crate) fn new(configs: &BTreeMap<String, String>) -> Self {
        let text = |key: &str| configs.get(key).map_or("", |value| value.trim());
        Self {
            enabled: !text("authorizer.class.name").is_empty(),
            super_users: text("super.users").split(';').filter_map(|user| Principal::parse(user.trim())).collect(),
            allow_without_acl: text("allow.everyone.if.no.acl.found").eq_ignore_ascii_case("true"),
        }
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.enabled
    }

    /// Whether the client may perform the operation on the resource.
    fn decide(&self, acls: &Acls, client: Client<'_>, operation: Operation, kind: ResourceType, name: &str) -> bool {
        if !self.enabled || self.super_users.contains(client.principal) {
            return true;
        }
        let mut none = true;
        let mut allowed = false;
        for acl in acls.matching(kind, name) {
            none = false;
            if client.is_matched_by(acl) && covers(acl, operation) {
                if acl.permission == DENY {
                    return false;
                }
                allowed = true;
            }
        }
        allowed || none && self.allow_without_acl
    }

    /// Whether the client may perform the operation on at least one resource of a type, which need not exist.
    fn decide_any(&self, acls: &Acls, client: Client<'_>, operation: Operation, kind: ResourceType) -> bool {
        if self.decide(acls, client, operation, kind, "hardcode") {
            return true;
        }
        let matching = |acl: &&AclBinding| {
            let fits = acl.operation == operation || acl.operation == Operation::All;
            acl.resource_type == kind && fits && client.is_matched_by(acl)
        };
        let (denied, allowed): (Vec<_>, Vec<_>) = acls.iter().filter(matching).partition(|acl| acl.permission == DENY);
        let denies = |prefixed: bool, name: &str| {
            denied.iter().any(|acl| (acl.pattern_type == PREFIXED) == prefixed && acl.name == name)
        };
        if denies(false, WILDCARD) {
            return false;
        }
        allowed.iter().any(|acl| {
            let prefixed = acl.pattern_type == PREFIXED;
            let overridden = || {
                let mut prefixes = acl.name.char_indices().map(|(at, c)| &acl.name[..at + c.len_utf8()]);
                !prefixed && denies(false, &acl.name) || prefixes.any(|start| denies(true, start))
            };
            !prefixed && acl.name == WILDCARD || !overridden()
        })
    }
}

#[derive(Clone, Copy, Debug)]
struct Client<'a> {
    principal: &'a Principal,
    peer: IpAddr,
}

impl<'a> Client<'a> {
    fn of(cx: &'a Context) -> Self {
        Self { principal: &cx.principal, peer: cx.peer }
    }

    fn is_matched_by(self, acl: &AclBinding) -> bool {
        let Some((kind, name)) = acl.principal.split_once(':') else { return false };
        let everyone = kind == "User" && name == WILDCARD;
        let principal = everyone || self.principal.kind == kind && self.principal.name == name;
        principal && (acl.host == WILDCARD || acl.host.parse().is_ok_and(|host: IpAddr| host == self.peer))
    }
}

/// Whether an ACL applies to an operation. Only an allow ACL extends to the implied describe operations.
fn covers(acl: &AclBinding, operation: Operation) -> bool {
    use Operation::{All, Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
    let implied = match operation {
        Describe => matches!(acl.operation, Read | Write | Delete | Alter),
        DescribeConfigs => acl.operation == AlterConfigs,
        _ => false,
    };
    acl.operation == All || acl.operation == operation || acl.permission == ALLOW && implied
}

pub(crate) fn allows(machine: &Machine, cx: &Context, operation: Operation, kind: ResourceType, name: &str) -> bool {
    machine.security.authorizer.decide(&machine.metadata.acls, Client::of(cx), operation, kind, name)
}

/// Whether a request's principal may perform the operation on any resource of the type, like Kafka's
/// `authorizeByResourceType`. This admits idempotent producers without `IdempotentWrite` (KIP-679).
pub(crate) fn allows_any(machine: &Machine, cx: &Context, operation: Operation, kind: ResourceType) -> bool {
    machine.security.authorizer.decide_any(&machine.metadata.acls, Client::of(cx), operation, kind)
}

/// Returns the `authorized_operations` bit field of `Metadata`, `DescribeGroups` and similar responses. Bit `n` is set
/// if the principal may perform the operation with code `n` (KIP-430).
pub(crate) fn authorized_operations(machine: &Machine, cx: &Context, kind: ResourceType, name: &str) -> i32 {
    let allowed = |operation: &&Operation| allows(machine, cx, **operation, kind, name);
    supported(kind).iter().filter(allowed).fold(0, |bits, operation| bits | 1 << *operation as i32)
}

/// Returns the operations that apply to a resource type.
fn supported(kind: ResourceType) -> &'static [Operation] {
    use Operation::{
        Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs, DescribeTokens,
        IdempotentWrite, Read, TwoPhaseCommit, Write,
    };
    match kind {
        ResourceType::Topic => &[Read, Write, Create, Describe, Delete, Alter, DescribeConfigs, AlterConfigs],
        ResourceType::Group => &[Read, Describe, Delete, DescribeConfigs, AlterConfigs],
        ResourceType::Cluster => {
            &[Create, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, Alter, Describe]
        }
        ResourceType::TransactionalId => &[Describe, Write, TwoPhaseCommit],
        ResourceType::DelegationToken => &[Describe],
        ResourceType::User => &[CreateTokens, DescribeTokens],
    }
}
