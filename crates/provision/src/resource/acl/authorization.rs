//! Evaluates ACLs as Kafka's `StandardAuthorizer` does.
//!
//! A DENY overrides every ALLOW. `All` covers each operation. An ALLOW of Read, Write, Delete or Alter implies Describe,
//! and one of AlterConfigs implies DescribeConfigs; a DENY implies nothing. Super users and
//! `allow.everyone.if.no.acl.found` are broker settings, and are not evaluated.

use std::collections::BTreeSet;

use serde::Serialize;
use topology::internal::access::{Acl, Operation, Pattern, Right};

/// Whether a principal may perform an operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "decision", content = "hosts", rename_all = "snake_case")]
pub enum Authorization<'a> {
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

impl<'a> Authorization<'a> {
    /// Evaluates one operation. If `right` is a prefixed pattern, a DENY on any name with that prefix applies.
    pub fn of(acls: impl IntoIterator<Item = &'a Acl>, principal: &str, right: &Right) -> Self {
        let mut allowed = BTreeSet::new();
        let mut denied = BTreeSet::new();
        for acl in acls.into_iter().filter(|acl| acl.is_about(principal)) {
            if acl.is_denial && acl.right.denies(right) {
                denied.insert(acl.host.as_str());
            } else if !acl.is_denial && acl.right.allows(right) {
                allowed.insert(acl.host.as_str());
            }
        }
        let remaining: Vec<&str> = allowed.difference(&denied).copied().collect();
        if denied.contains(Acl::ANY_HOST) || (remaining.is_empty() && !allowed.is_empty()) {
            Self::Denied
        } else if allowed.is_empty() {
            Self::NotAllowed
        } else if !allowed.contains(Acl::ANY_HOST) {
            Self::AllowedFrom(remaining)
        } else if denied.is_empty() {
            Self::Allowed
        } else {
            Self::AllowedExcept(Vec::from_iter(denied))
        }
    }

    /// Whether the operation is allowed from at least one host.
    pub fn is_allowed(&self) -> bool {
        !matches!(self, Self::Denied | Self::NotAllowed)
    }

    /// Whether the operation is allowed from this host. `*` is an address that no ACL names.
    pub(super) fn is_allowed_from(&self, host: &str) -> bool {
        match self {
            Self::Allowed => true,
            Self::AllowedExcept(hosts) => !hosts.contains(&host),
            Self::AllowedFrom(hosts) => hosts.contains(&host),
            Self::Denied | Self::NotAllowed => false,
        }
    }
}

/// Whether a DENY overrides an ALLOW for at least one principal, operation and resource name. Hosts are ignored.
pub fn overrides(deny: &Acl, allow: &Acl) -> bool {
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
