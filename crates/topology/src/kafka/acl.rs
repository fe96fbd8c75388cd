//! Kafka's ACL bindings.
//!
//! The same type describes what a manifest declares, what a cluster reports and what an import reads, so an ACL is
//! compared and carried over without translation.

use std::fmt;

use serde::{Deserialize, Serialize};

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

/// The part of an ACL that does not depend on the client: an operation on a resource pattern.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Right {
    /// The resource type.
    pub resource: Resource,
    /// The resource name or prefix.
    pub name: String,
    /// The pattern type.
    pub pattern: Pattern,
    /// The operation.
    pub operation: Operation,
}

/// An ACL resource type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "these are Kafka's words")]
pub enum Resource {
    Topic,
    Group,
    TransactionalId,
    Cluster,
    DelegationToken,
    User,
}

/// An ACL pattern type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Pattern {
    /// Matches the name exactly; `*` matches every name.
    Literal,
    /// Matches every name with this prefix.
    Prefixed,
}

/// An ACL operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "these are Kafka's words")]
pub enum Operation {
    All,
    Read,
    Write,
    Create,
    Delete,
    Alter,
    Describe,
    ClusterAction,
    DescribeConfigs,
    AlterConfigs,
    IdempotentWrite,
    CreateTokens,
    DescribeTokens,
    TwoPhaseCommit,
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

    /// Whether this ACL is a denial for all hosts that blocks `principal` from some or all of `right`.
    pub fn keeps(&self, principal: &str, right: &Right) -> bool {
        self.is_denial && self.host == Self::ANY_HOST && self.is_about(principal) && self.right.denies(right)
    }

    /// Whether Kafka accepts a string as a principal: a type, `:` and a name.
    pub(crate) fn is_principal(text: &str) -> bool {
        text.split_once(':').is_some_and(|(kind, name)| !kind.is_empty() && !name.is_empty())
    }
}

impl Right {
    /// An operation on the resource with exactly this name.
    pub fn of(resource: Resource, name: &str, operation: Operation) -> Self {
        Self { resource, name: name.to_owned(), pattern: Pattern::Literal, operation }
    }

    pub(crate) fn is_wildcard(&self) -> bool {
        self.pattern == Pattern::Literal && self.name == "*"
    }

    /// An operation on a topic.
    pub fn topic(operation: Operation, name: &impl fmt::Display) -> Self {
        Self::of(Resource::Topic, &name.to_string(), operation)
    }

    pub(crate) fn group(operation: Operation, name: &impl fmt::Display) -> Self {
        Self::of(Resource::Group, &name.to_string(), operation)
    }

    /// The same operation on every resource whose name starts with this name.
    pub(crate) fn prefixed(self) -> Self {
        Self { pattern: Pattern::Prefixed, ..self }
    }

    /// Whether this resource pattern covers that of `other`, regardless of the operations.
    fn is_about(&self, other: &Self) -> bool {
        self.resource == other.resource
            && match self.pattern {
                Pattern::Literal => self.name == "*" || (self.name == other.name && other.pattern == Pattern::Literal),
                Pattern::Prefixed => other.name.starts_with(&self.name),
            }
    }

    /// Whether an `Allow` ACL for `self` also permits everything in `other`.
    pub fn allows(&self, other: &Self) -> bool {
        use Operation::{All, Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
        let is_implied = match other.operation {
            Describe => matches!(self.operation, Read | Write | Delete | Alter),
            DescribeConfigs => self.operation == AlterConfigs,
            _ => false,
        };
        self.is_about(other) && (self.operation == All || self.operation == other.operation || is_implied)
    }

    /// Whether a `Deny` ACL for `self` blocks any part of `other`.
    pub fn denies(&self, other: &Self) -> bool {
        let is_within =
            self.resource == other.resource && other.pattern == Pattern::Prefixed && self.name.starts_with(&other.name);
        (self.is_about(other) || is_within) && (self.operation == Operation::All || self.operation == other.operation)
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

impl fmt::Display for Acl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { principal, right, host, is_denial } = self;
        write!(f, "{principal} may {}{right}", if *is_denial { "not " } else { "" })?;
        if host == Self::ANY_HOST { Ok(()) } else { write!(f, " from {host}") }
    }
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { resource, name, pattern, operation } = self;
        match pattern {
            // Without `(literal)`, this name would look like a prefix, and two different ACLs would get the same step
            // id in a plan.
            Pattern::Literal if name != "*" && name.ends_with('*') => {
                write!(f, "{operation} {resource} {name} (literal)")
            }
            Pattern::Literal => write!(f, "{operation} {resource} {name}"),
            Pattern::Prefixed => write!(f, "{operation} {resource} {name}*"),
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Topic => "topic",
            Self::Group => "group",
            Self::TransactionalId => "transactional id",
            Self::Cluster => "cluster",
            Self::DelegationToken => "delegation token",
            Self::User => "user",
        })
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::All => "perform all operations on",
            Self::Read => "read",
            Self::Write => "write",
            Self::Create => "create",
            Self::Delete => "delete",
            Self::Alter => "alter",
            Self::Describe => "describe",
            Self::ClusterAction => "act as a broker on",
            Self::DescribeConfigs => "describe the settings of",
            Self::AlterConfigs => "alter the settings of",
            Self::IdempotentWrite => "write idempotently to",
            Self::CreateTokens => "create tokens of",
            Self::DescribeTokens => "describe tokens of",
            Self::TwoPhaseCommit => "prepare transactions of",
        })
    }
}
