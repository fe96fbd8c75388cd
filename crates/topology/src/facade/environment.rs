//! The views of environments and their overrides.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;

use indexmap::IndexMap;

use super::view::{Named, Node, View};
use crate::internal::ir::{
    self, Authentication, Cluster, Connect, ConnectorId, ConnectorSettings, EnvironmentSetting, KubernetesSettings,
    Registry, Replicas, ServiceId, TopicId, Traffic, Workload,
};
use crate::name::{EnvironmentName, NamePrefix, PrincipalName};
use crate::platform::Platform;
use crate::source::{Location, Spanned};

view! {
    /// A cluster and a registry that the topology can run on.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Environment {
        /// Its name.
        pub name: EnvironmentName,
        /// The location of its name.
        pub declared: Location,
        /// The platform of the cluster, if declared.
        pub profile: Option<Spanned<Platform>>,
        /// The cluster.
        pub cluster: Cluster,
        /// The schema registry.
        pub registry: Registry,
        /// The Kafka Connect cluster.
        pub connect: Connect,
        /// The client certificates and tokens for the cluster and the registry.
        pub authentication: Authentication,
        /// The defaults for the workloads of the Kubernetes export.
        pub kubernetes: KubernetesSettings,
        /// The values of service settings in this environment.
        pub settings: Vec<EnvironmentSetting>,
    }
    converted {
        /// The topic and service values that this environment overrides.
        pub overrides: Arc<Overrides>,
    }
    retained {}
}

named!(Environment in environments);

view! {
    /// The values of a service that one layer sets.
    #[derive(Clone, Debug, Default, PartialEq)]
    pub struct ServiceSettings {
        /// The number of instances.
        pub instances: Option<Spanned<NonZeroU32>>,
        /// The principal.
        pub principal: Option<Spanned<PrincipalName>>,
        /// The container image.
        pub image: Option<Spanned<String>>,
        /// The ports and compute resources.
        pub workload: Workload,
    }
    converted {}
    retained { internal_retention }
}

/// The settings of a topic that one layer sets.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicSettings {
    /// The number of partitions.
    pub partitions: Option<Spanned<NonZeroU32>>,
    /// The replication factor, or [`TopicSettings::CLUSTER_DEFAULT`].
    pub replication_factor: Option<Spanned<NonZeroU32>>,
    /// The topic configuration, including `retention` and `cleanup`.
    pub config: IndexMap<String, Spanned<String>>,
    /// Deletion protection.
    pub protected: Option<Spanned<bool>>,
    /// The expected traffic.
    pub traffic: Option<Traffic>,
}

impl TopicSettings {
    /// The value of [`TopicSettings::replication_factor`] for `-1`.
    pub const CLUSTER_DEFAULT: NonZeroU32 = NonZeroU32::MAX;
}

impl View for TopicSettings {
    type Model = ir::TopicSettings;

    fn of(model: &ir::TopicSettings) -> Self {
        let ir::TopicSettings { partitions, replication_factor, config, protected, traffic, .. } = model.clone();
        let count =
            |it: Spanned<Replicas>| Spanned::new(it.value.count().unwrap_or(Self::CLUSTER_DEFAULT), it.location);
        Self { partitions, replication_factor: replication_factor.map(count), config, protected, traffic }
    }

    fn to_model(&self, original: Option<&ir::TopicSettings>) -> ir::TopicSettings {
        let Self { partitions, replication_factor, config, protected, traffic } = self.clone();
        let replication_factor = replication_factor.map(|Spanned { value, location }| {
            let is_default = value == Self::CLUSTER_DEFAULT;
            Spanned::new(if is_default { Replicas::ClusterDefault } else { Replicas::Count(value) }, location)
        });
        let key_version = original.and_then(|it| it.key_version.clone());
        ir::TopicSettings { partitions, replication_factor, key_version, config, protected, traffic }
    }
}

/// The values that an environment overrides. Each override has the location of its whole entry.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Overrides {
    /// The defaults for topics.
    pub defaults: TopicSettings,
    /// The overrides of topics.
    pub topics: BTreeMap<TopicId, Spanned<TopicSettings>>,
    /// The overrides of services.
    pub services: BTreeMap<ServiceId, Spanned<ServiceSettings>>,
    /// The overrides of connectors.
    pub connectors: BTreeMap<ConnectorId, Spanned<ConnectorSettings>>,
    /// Its prefix, and the topics and services that it lacks.
    pub namespace: Namespace,
}

impl Overrides {
    /// Whether nothing is overridden.
    pub fn is_empty(&self) -> bool {
        self.to_model(None).is_empty()
    }
}

impl View for Overrides {
    type Model = ir::Overrides;

    fn of(model: &ir::Overrides) -> Self {
        Self {
            defaults: View::of(&model.defaults),
            topics: View::of(&model.topics),
            services: View::of(&model.services),
            connectors: model.connectors.clone(),
            namespace: Namespace { prefix: model.namespace.prefix.clone(), original: Arc::new(model.clone()) },
        }
    }

    fn to_model(&self, _: Option<&ir::Overrides>) -> ir::Overrides {
        let original = &*self.namespace.original;
        ir::Overrides {
            defaults: self.defaults.to_model(Some(&original.defaults)),
            topics: self.topics.to_model(Some(&original.topics)),
            services: self.services.to_model(Some(&original.services)),
            connectors: self.connectors.clone(),
            namespace: ir::Namespace { prefix: self.namespace.prefix.clone(), ..original.namespace.clone() },
            ..original.clone()
        }
    }
}

/// The prefix of an environment, and the declarations that do not exist in it.
#[derive(Clone, Debug, Default)]
pub struct Namespace {
    /// The prefix of its topics, groups, subjects and transactional ids.
    pub prefix: Option<Spanned<NamePrefix>>,
    /// The original of the [`Overrides`] that contain it, which need it without a topology.
    original: Arc<ir::Overrides>,
}

impl Namespace {
    /// The environment variable that holds the prefix.
    pub const PREFIX_VARIABLE: &str = ir::Namespace::PREFIX_VARIABLE;
    /// The environment variable that lists the topics without the prefix, separated by commas.
    pub const UNPREFIXED_VARIABLE: &str = ir::Namespace::UNPREFIXED_VARIABLE;
    /// The environment variable with the overrides of `key_version`, such as `guests=2,rooms=1`.
    pub const KEY_VERSIONS_VARIABLE: &str = ir::Namespace::KEY_VERSIONS_VARIABLE;

    /// Whether the environment lacks a topic, a service or a connector of the manifest.
    pub fn is_partial(&self) -> bool {
        self.original.namespace.is_partial()
    }

    /// The prefix; empty if there is none.
    pub fn prefix(&self) -> &str {
        self.prefix.as_ref().map_or("", |prefix| prefix.value.as_str())
    }
}

impl PartialEq for Namespace {
    fn eq(&self, other: &Self) -> bool {
        self.prefix == other.prefix && Arc::ptr_eq(&self.original, &other.original)
    }
}
