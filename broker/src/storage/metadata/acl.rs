//! ACL bindings and their index.
//!
//! [`Acls`] stores every binding twice: sorted for listing, and by resource, so that the authorizer examines only the
//! bindings of one resource.

use std::collections::{BTreeMap, BTreeSet, HashMap};

/// An ACL operation. The discriminants are Kafka's codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub(crate) enum Operation {
    All = 2,
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
    TwoPhaseCommit = 15,
}

impl Operation {
    pub(crate) const ALL: [Self; 14] = [
        Self::All,
        Self::Read,
        Self::Write,
        Self::Create,
        Self::Delete,
        Self::Alter,
        Self::Describe,
        Self::ClusterAction,
        Self::DescribeConfigs,
        Self::AlterConfigs,
        Self::IdempotentWrite,
        Self::CreateTokens,
        Self::DescribeTokens,
        Self::TwoPhaseCommit,
    ];

    pub(crate) fn from_code(code: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|operation| *operation as i8 == code)
    }
}

/// The resource type of an ACL. The discriminants are Kafka's codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub(crate) enum ResourceType {
    Topic = 2,
    Group = 3,
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

impl ResourceType {
    const ALL: [Self; 6] =
        [Self::Topic, Self::Group, Self::Cluster, Self::TransactionalId, Self::DelegationToken, Self::User];

    pub(crate) fn from_code(code: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| *kind as i8 == code)
    }
}

/// The name of the only resource of type `Cluster`.
pub(crate) const CLUSTER: &str = "kafka-cluster";
/// The wildcard for all resources of a type, all hosts, and, as `User:*`, all users.
pub(crate) const WILDCARD: &str = "*";

/// The pattern type that matches an exact name.
pub(crate) const LITERAL: i8 = 3;
/// The pattern type that matches a prefix of a name.
pub(crate) const PREFIXED: i8 = 4;
pub(crate) const DENY: i8 = 2;
pub(crate) const ALLOW: i8 = 3;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub(crate) struct AclBinding {
    pub(crate) resource_type: ResourceType,
    pub(crate) name: String,
    /// [`LITERAL`] or [`PREFIXED`].
    pub(crate) pattern_type: i8,
    pub(crate) principal: String,
    pub(crate) host: String,
    pub(crate) operation: Operation,
    /// [`DENY`] or [`ALLOW`].
    pub(crate) permission: i8,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Acls {
    all: BTreeSet<AclBinding>,
    sections: HashMap<ResourceType, Section>,
}

/// The index of the ACLs for one resource type.
#[derive(Clone, Debug, Default)]
struct Section {
    literal: HashMap<String, Vec<AclBinding>>,
    prefixed: HashMap<String, Vec<AclBinding>>,
    /// The number of prefixed ACLs for each prefix length. Only prefixes of these lengths need to be looked up.
    lengths: BTreeMap<usize, usize>,
}

impl Acls {
    /// Adds an ACL, unless it exists.
    pub(crate) fn insert(&mut self, binding: AclBinding) {
        if !self.all.insert(binding.clone()) {
            return;
        }
        let section = self.sections.entry(binding.resource_type).or_default();
        if binding.pattern_type == PREFIXED {
            *section.lengths.entry(binding.name.len()).or_default() += 1;
            section.prefixed.entry(binding.name.clone()).or_default().push(binding);
        } else {
            section.literal.entry(binding.name.clone()).or_default().push(binding);
        }
    }

    /// Removes an ACL, if it exists.
    pub(crate) fn remove(&mut self, binding: &AclBinding) {
        if !self.all.remove(binding) {
            return;
        }
        let Some(section) = self.sections.get_mut(&binding.resource_type) else { return };
        let names = if binding.pattern_type == PREFIXED { &mut section.prefixed } else { &mut section.literal };
        if let Some(bindings) = names.get_mut(&binding.name) {
            bindings.retain(|known| known != binding);
            if bindings.is_empty() {
                names.remove(&binding.name);
            }
        }
        if binding.pattern_type == PREFIXED
            && let Some(count) = section.lengths.get_mut(&binding.name.len())
        {
            *count -= 1;
            if *count == 0 {
                section.lengths.remove(&binding.name.len());
            }
        }
    }

    /// Iterates over all ACLs in sorted order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &AclBinding> {
        self.all.iter()
    }

    pub(crate) fn contains(&self, binding: &AclBinding) -> bool {
        self.all.contains(binding)
    }

    /// Returns the ACLs that match a resource by its name, by a prefix of its name, or by the wildcard.
    pub(crate) fn matching<'a>(&'a self, kind: ResourceType, name: &'a str) -> impl Iterator<Item = &'a AclBinding> {
        self.sections.get(&kind).into_iter().flat_map(move |section| {
            let exact = section.literal.get(name).into_iter().flatten();
            let every = section.literal.get(WILDCARD).filter(|_| name != WILDCARD).into_iter().flatten();
            let prefixes = section.lengths.keys().filter_map(|length| name.get(..*length));
            let prefixed = prefixes.filter_map(|start| section.prefixed.get(start)).flatten();
            exact.chain(every).chain(prefixed)
        })
    }
}
