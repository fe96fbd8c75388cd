//! A Kafka ACL binding, and the bindings that a manifest declares.
//!
//! The same type describes what a manifest declares, what a cluster reports and what an import reads, so an ACL is
//! compared and carried over without translation.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Need, Operation, Resource, Right, needs};
use crate::ir::Topology;
use crate::source::Location;

/// One ACL binding: a principal is allowed or denied an operation on a resource pattern, from a host.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Acl {
    /// The principal, such as `User:billing`; `User:*` matches every principal.
    pub principal: String,
    /// The operation and the resource pattern.
    #[serde(flatten)]
    pub right: Right,
    /// The client's IP address; `*` matches every address.
    pub host: String,
    /// Whether the operation is denied. A denial takes precedence over every ACL that allows it.
    pub is_denial: bool,
}

/// An ACL that follows from a place in the manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredAcl {
    /// The binding.
    pub acl: Acl,
    /// Why it is declared: a phrase.
    pub reason: String,
    /// The location in the manifest that causes it.
    pub place: Location,
}

/// Every ACL of a topology: those that services and grants need, then those of `access.acls`.
pub fn declared(topology: &Topology) -> Vec<DeclaredAcl> {
    let needed = needs(topology).into_iter().map(|Need { principal, right, reason, place, .. }| DeclaredAcl {
        acl: Acl::granted(principal.as_str(), right),
        reason,
        place,
    });
    needed.chain(listed(topology)).collect()
}

/// The ACLs of `access.acls`, one for each operation and name of an entry.
pub fn listed(topology: &Topology) -> impl Iterator<Item = DeclaredAcl> {
    topology.access.iter().flat_map(|access| &access.acls).map(|acl| {
        let verb = if acl.value.is_denial { "denies" } else { "allows" };
        DeclaredAcl { acl: acl.value.clone(), reason: format!("an ACL {verb} it"), place: acl.location }
    })
}

impl Acl {
    /// The host that matches every client address.
    pub const ANY_HOST: &str = "*";
    /// The principal that matches every client.
    pub const ANY_PRINCIPAL: &str = "User:*";

    /// The ACL that allows a principal an operation from every host.
    pub fn granted(principal: &str, right: Right) -> Self {
        Self { principal: principal.to_owned(), right, host: Self::ANY_HOST.to_owned(), is_denial: false }
    }

    /// Whether it allows its operation from every host, as the ACLs of services and grants do.
    pub fn is_plain(&self) -> bool {
        !self.is_denial && self.host == Self::ANY_HOST
    }

    /// Whether it applies to this principal, by name or through the wildcard.
    pub fn is_about(&self, principal: &str) -> bool {
        self.principal == principal || self.principal == Self::ANY_PRINCIPAL
    }

    /// Whether it denies a principal, from every host, some or all of what `right` allows.
    pub fn keeps(&self, principal: &str, right: &Right) -> bool {
        self.is_denial && self.host == Self::ANY_HOST && self.is_about(principal) && self.right.denies(right)
    }

    /// Whether Kafka accepts a string as a principal: a type, `:` and a name.
    pub(crate) fn is_principal(text: &str) -> bool {
        text.split_once(':').is_some_and(|(kind, name)| !kind.is_empty() && !name.is_empty())
    }
}

impl fmt::Display for Acl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { principal, right, host, is_denial } = self;
        write!(f, "{principal} may {}{right}", if *is_denial { "not " } else { "" })?;
        if host == Self::ANY_HOST { Ok(()) } else { write!(f, " from {host}") }
    }
}

impl Resource {
    /// The only name that Kafka accepts for the cluster resource.
    pub const CLUSTER_NAME: &str = "kafka-cluster";

    /// Every resource type, with its key in `access.acls`.
    pub(crate) const KEYS: &[(&str, Self)] = &[
        ("topic", Self::Topic),
        ("group", Self::Group),
        ("transactional_id", Self::TransactionalId),
        ("cluster", Self::Cluster),
        ("delegation_token", Self::DelegationToken),
        ("user", Self::User),
    ];

    pub(crate) fn key(self) -> &'static str {
        Self::KEYS.iter().find(|(_, resource)| *resource == self).expect("every resource type has a key").0
    }

    /// The operations that brokers check on this resource type, besides `all`.
    pub(crate) fn operations(self) -> &'static [Operation] {
        use Operation::{
            Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs,
            DescribeTokens, IdempotentWrite, Read, TwoPhaseCommit, Write,
        };
        match self {
            Self::Topic => &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
            Self::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::TransactionalId => &[Write, Describe, TwoPhaseCommit],
            Self::Cluster => &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite],
            Self::DelegationToken => &[Describe],
            Self::User => &[CreateTokens, DescribeTokens],
        }
    }
}

impl Operation {
    /// Every operation, with its word in `access.acls`.
    pub(crate) const KEYS: &[(&str, Self)] = &[
        ("all", Self::All),
        ("read", Self::Read),
        ("write", Self::Write),
        ("create", Self::Create),
        ("delete", Self::Delete),
        ("alter", Self::Alter),
        ("describe", Self::Describe),
        ("cluster_action", Self::ClusterAction),
        ("describe_configs", Self::DescribeConfigs),
        ("alter_configs", Self::AlterConfigs),
        ("idempotent_write", Self::IdempotentWrite),
        ("create_tokens", Self::CreateTokens),
        ("describe_tokens", Self::DescribeTokens),
        ("two_phase_commit", Self::TwoPhaseCommit),
    ];

    pub(crate) fn key(self) -> &'static str {
        Self::KEYS.iter().find(|(_, operation)| *operation == self).expect("every operation has a word").0
    }
}
