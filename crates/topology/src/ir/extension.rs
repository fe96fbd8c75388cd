//! The data of services, environments and policies that their released structs have no field for.
//!
//! Programs build those structs with literals, so any new field, even a private one, stops them from compiling.
//! [`Topology`] can grow, and stores an extension beside each declaration. The key is the declared name, because ids
//! shift when an environment lacks a service. A declaration that a program has added has the default extension.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use super::{
    DeclaredSubject, Environment, EnvironmentAccess, InternalKind, InternalRetention, KeyVersions, Library, Package,
    Policy, PolicyRules, Schema, SchemaOverrides, Service, Topology,
};
use crate::kafka::acl::Operation;
use crate::name::{EnvironmentName, SchemaName, ServiceName};
use crate::source::{Location, Spanned};

/// The extensions of all declarations of a topology.
#[derive(Debug)]
pub(crate) struct Extensions {
    pub(crate) package: Package,
    pub(crate) key_versions: KeyVersions,
    /// The location of each `key_framing: none`, by the declared name of the topic.
    pub(crate) unframed_keys: BTreeMap<String, Location>,
    pub(crate) services: BTreeMap<ServiceName, ServiceExtension>,
    pub(crate) environments: BTreeMap<EnvironmentName, EnvironmentExtension>,
    pub(crate) policies: BTreeMap<String, PolicyExtension>,
    pub(crate) schemas: BTreeMap<SchemaName, SchemaExtension>,
}

/// Extends a [`Schema`].
#[derive(Clone, Debug, Default)]
pub(crate) struct SchemaExtension {
    pub(crate) subject: Option<DeclaredSubject>,
    pub(crate) owner: Option<Spanned<String>>,
    /// The schema that each entry of `references` names. Its file does not identify it, because schemas can share one.
    pub(crate) references: BTreeMap<String, Spanned<SchemaName>>,
}

/// Extends a [`Service`], or its override in an environment.
#[derive(Debug)]
pub(crate) struct ServiceExtension {
    /// The retention of its internal topics, without `defaults`.
    pub(crate) internal_retention: InternalRetention,
    /// Its explicit `language`, which the released implementations `Command` and `External` cannot express.
    pub(crate) library: Option<Library>,
    pub(crate) batch_wait: Option<Duration>,
    /// Its valid `runs_in`. The released implementation of such a service is `External`.
    pub(crate) host: Option<Spanned<ServiceName>>,
    /// The services that have it as their host.
    pub(crate) guests: Vec<ServiceName>,
}

/// Extends an [`Environment`] and its overrides.
#[derive(Debug, Default)]
pub(crate) struct EnvironmentExtension {
    /// The defaults for internal topics.
    pub(crate) internal_retention: InternalRetention,
    /// The overrides of `key_version`.
    pub(crate) key_versions: KeyVersions,
    /// The overrides of services.
    pub(crate) services: BTreeMap<ServiceName, ServiceExtension>,
    /// Whether connectors depend on it: their ACLs on its `connect`, or a source with `tables` on its name.
    pub(crate) has_connect: bool,
    /// Its access; `None` if all environments have the same.
    pub(crate) access: Option<EnvironmentAccess>,
    pub(crate) schemas: SchemaOverrides,
}

/// Extends a [`Policy`] and its rules.
#[derive(Debug, Default)]
pub(crate) struct PolicyExtension {
    /// The kinds of internal topic to which the rules for topics also apply; `None` if the policy does not name them.
    pub(crate) internal_topics: Option<Vec<InternalKind>>,
    /// The rules for ACLs.
    pub(crate) acls: Option<PolicyRules>,
    /// Those rules apply only to ACLs that allow one of these operations; empty for all ACLs.
    pub(crate) acl_operations: Vec<Operation>,
    /// The location of `boundaries: true`, which makes it a violation for an included file to cross its boundary.
    pub(crate) boundaries: Option<Location>,
}

impl EnvironmentExtension {
    /// Whether it overrides nothing.
    pub(crate) fn is_empty(&self) -> bool {
        let Self { internal_retention, key_versions, services, has_connect, access, schemas } = self;
        internal_retention.is_empty()
            && key_versions.is_empty()
            && services.is_empty()
            && !has_connect
            && access.is_none()
            && schemas.is_empty()
    }
}

impl Topology {
    /// How long a consumer's batch that is not full waits for more records. Default: no wait.
    pub fn batch_wait(&self, service: &Service) -> Option<Duration> {
        self.extensions.services.get(&service.name)?.batch_wait
    }

    /// The extension that a service declares, followed by its override in the selected environment.
    pub(crate) fn service_extensions(&self, service: &Service) -> impl DoubleEndedIterator<Item = &ServiceExtension> {
        let overridden = self.selected_extension().and_then(|environment| environment.services.get(&service.name));
        self.extensions.services.get(&service.name).into_iter().chain(overridden)
    }

    pub(crate) fn environment_extension(&self, environment: &Environment) -> &EnvironmentExtension {
        static DEFAULT: LazyLock<EnvironmentExtension> = LazyLock::new(EnvironmentExtension::default);
        self.extensions.environments.get(&environment.name).unwrap_or(&DEFAULT)
    }

    /// The extension of the selected environment.
    pub(super) fn selected_extension(&self) -> Option<&EnvironmentExtension> {
        Some(self.environment_extension(&self.environments[self.selected?]))
    }

    pub(crate) fn schema_extension(&self, schema: &Schema) -> &SchemaExtension {
        static DEFAULT: LazyLock<SchemaExtension> = LazyLock::new(SchemaExtension::default);
        self.extensions.schemas.get(&schema.name).unwrap_or(&DEFAULT)
    }

    pub(crate) fn policy_extension(&self, policy: &Policy) -> &PolicyExtension {
        static DEFAULT: LazyLock<PolicyExtension> = LazyLock::new(PolicyExtension::default);
        self.extensions.policies.get(&policy.name.value).unwrap_or(&DEFAULT)
    }
}
