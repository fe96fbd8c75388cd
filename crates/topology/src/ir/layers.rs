//! The values that differ by environment, and how they combine.
//!
//! The topics and services of a [`Topology`] hold the effective values of the selected environment, if any. The values
//! as written are stored separately, so that [`Topology::select`] can switch to another environment. Ids are the same
//! in all environments, except that service ids shift in an environment that lacks a service; see [`Namespace`].

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;

use indexmap::IndexMap;
use serde::Serialize;

use super::{
    Access, ConnectorId, ConnectorSettings, Environment, EnvironmentAccess, InternalRetention, Namespace, Replicas,
    SchemaId, SchemaOverrides, Service, ServiceId, Settings, Topic, TopicId, Topology, Traffic, Workload,
};
use crate::name::PrincipalName;
use crate::source::Spanned;

/// Where a value is written. A later variant takes precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Layer {
    /// The built-in default.
    BuiltIn,
    /// In the `defaults` of the manifest.
    Defaults,
    /// In the `defaults` of the environment.
    EnvironmentDefaults,
    /// On the topic or service itself.
    Declaration,
    /// In the environment.
    Environment,
}

/// The settings of a topic that one layer sets.
#[derive(Clone, Debug, Default)]
pub struct TopicSettings {
    /// The number of partitions.
    pub partitions: Option<Spanned<NonZeroU32>>,
    /// The replication factor.
    pub replication_factor: Option<Spanned<Replicas>>,
    /// The version of the key subject.
    pub key_version: Option<Spanned<NonZeroU32>>,
    /// The topic configuration, including `retention` and `cleanup`.
    pub config: IndexMap<String, Spanned<String>>,
    /// Deletion protection.
    pub protected: Option<Spanned<bool>>,
    /// The expected traffic.
    pub traffic: Option<Traffic>,
}

/// The values of a service that one layer sets.
#[derive(Clone, Debug, Default)]
pub struct ServiceSettings {
    /// The number of instances.
    pub instances: Option<Spanned<NonZeroU32>>,
    /// The principal.
    pub principal: Option<Spanned<PrincipalName>>,
    /// The container image.
    pub image: Option<Spanned<String>>,
    /// The ports and compute resources.
    pub workload: Workload,
    /// The retention of its internal topics.
    pub(crate) internal_retention: InternalRetention,
}

/// The values that an environment overrides. Each override has the location of its whole entry.
#[derive(Clone, Debug, Default)]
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
    /// The defaults for internal topics.
    pub(crate) internal_retention: InternalRetention,
    /// Whether connectors depend on it: their ACLs on its `connect`, or a source with `tables` on its name.
    pub(crate) has_connect: bool,
    /// Its access; `None` if all environments have the same.
    pub(crate) access: Option<EnvironmentAccess>,
    pub(crate) schemas: SchemaOverrides,
}

/// The values as written outside of environments.
#[derive(Debug)]
pub(crate) struct Layers {
    pub(crate) defaults: TopicSettings,
    pub(crate) internal_retention: InternalRetention,
    /// The declared settings of each topic, indexed by [`TopicId`].
    pub(crate) topics: Vec<TopicSettings>,
    /// The declared values of each service, indexed by [`ServiceId`].
    pub(crate) services: Vec<ServiceSettings>,
    /// The declared values of each connector, indexed by [`ConnectorId`].
    pub(crate) connectors: Vec<ConnectorSettings>,
    /// The declared settings of the schemas that some environment overrides.
    pub(crate) schemas: BTreeMap<SchemaId, Settings>,
    /// The access of all environments together; `None` if they have the same.
    pub(crate) access: Option<Access>,
}

impl Overrides {
    /// Whether nothing is overridden.
    pub fn is_empty(&self) -> bool {
        let Self {
            defaults: _,
            internal_retention: _,
            topics,
            services,
            connectors,
            namespace,
            has_connect,
            access,
            schemas,
        } = self;
        let has_entries = !topics.is_empty() || !services.is_empty() || !connectors.is_empty() || !schemas.is_empty();
        !self.has_defaults() && !has_entries && !has_connect && access.is_none() && namespace.is_empty()
    }

    /// Whether the environment has `defaults`.
    pub(crate) fn has_defaults(&self) -> bool {
        let TopicSettings { partitions, replication_factor, config, .. } = &self.defaults;
        partitions.is_some()
            || replication_factor.is_some()
            || !config.is_empty()
            || !self.internal_retention.is_empty()
    }
}

impl Layers {
    /// The layers of a topic, from the lowest precedence to the highest.
    pub(crate) fn of_topic<'l>(&'l self, id: TopicId, overrides: &'l Overrides) -> Vec<(Layer, &'l TopicSettings)> {
        let mut layers = vec![(Layer::Defaults, &self.defaults), (Layer::EnvironmentDefaults, &overrides.defaults)];
        layers.extend(self.topics.get(id.0).map(|own| (Layer::Declaration, own)));
        layers.extend(overrides.topics.get(&id).map(|own| (Layer::Environment, &own.value)));
        layers
    }
}

impl Topology {
    /// Selects an environment: the declarations get its effective values, and the names that they have on its
    /// cluster. `None` restores the values without overrides.
    pub fn select(&mut self, environment: Option<&str>) {
        if !self.has_selected(environment) {
            self.select_values(environment);
            self.apply_namespace();
        }
    }

    fn has_selected(&self, environment: Option<&str>) -> bool {
        self.overriding(environment) == self.selected && self.namespace().is_some() == self.as_declared.is_some()
    }

    /// Like [`Topology::select`], but keeps the declared names and all services, which findings about the manifest
    /// need.
    pub(crate) fn select_values(&mut self, environment: Option<&str>) {
        if let Some(declared) = self.as_declared.take() {
            *self = Arc::unwrap_or_clone(declared);
        }
        let selected = self.overriding(environment);
        if selected == self.selected {
            return;
        }
        self.selected = selected;
        self.configure_access(selected);
        self.configure_schemas(selected);
        let overrides = selected.map_or_else(Arc::default, |index| Arc::clone(&self.environments[index].overrides));
        for (index, topic) in self.topics.iter_mut().enumerate() {
            topic.configure(&self.layers.of_topic(TopicId(index), &overrides));
            topic.exists = !overrides.namespace.absent_topics.contains_key(&TopicId(index));
        }
        for (index, (service, own)) in self.services.iter_mut().zip(&self.layers.services).enumerate() {
            match overrides.services.get(&ServiceId(index)) {
                Some(overridden) => service.configure(&[own, &overridden.value]),
                None => service.configure(&[own]),
            }
        }
        self.configure_connectors();
        for (index, connector) in self.connectors.iter_mut().enumerate() {
            connector.exists = !overrides.namespace.absent_connectors.contains_key(&ConnectorId(index));
        }
    }

    /// This topology with the values that [`Topology::select`] would give it. It is copied only if they differ.
    pub fn with_environment(&self, environment: Option<&str>) -> Cow<'_, Self> {
        let mut topology = Cow::Borrowed(self);
        if !self.has_selected(environment) {
            topology.to_mut().select(environment);
        }
        topology
    }

    /// This topology with only the topics and services of the selected environment, but with their declared names.
    /// Service ids can shift, as they do after [`Topology::select`].
    pub(crate) fn without_prefix(&self) -> Cow<'_, Self> {
        let declared = self.as_declared();
        let lacks_any = |index: &usize| {
            let namespace = &declared.environments[*index].overrides.namespace;
            !namespace.absent_topics.is_empty() || !namespace.absent_services.is_empty()
        };
        let Some(index) = declared.selected.filter(lacks_any) else { return Cow::Borrowed(declared) };
        let mut view = declared.clone();
        Arc::make_mut(&mut view.environments[index].overrides).namespace.prefix = None;
        view.apply_namespace();
        Cow::Owned(view)
    }

    /// The environments whose effective values equal the current ones, with their indexes.
    pub(crate) fn current_environments(&self) -> impl Iterator<Item = (usize, &Environment)> {
        let has_values = |(index, environment): &(usize, &Environment)| match self.selected {
            Some(selected) => *index == selected,
            None => environment.overrides.is_empty(),
        };
        self.environments.iter().enumerate().filter(has_values)
    }

    /// One environment for each distinct set of values: every environment with overrides, and the first one without.
    pub(crate) fn distinct_environments(&self) -> impl Iterator<Item = &Environment> {
        let plain = self.environments.iter().find(|environment| environment.overrides.is_empty());
        plain.into_iter().chain(self.environments.iter().filter(|environment| !environment.overrides.is_empty()))
    }

    /// The overrides of the selected environment, if it has any.
    pub(super) fn selected_overrides(&self) -> Option<&Overrides> {
        Some(&self.environments[self.selected?].overrides)
    }

    /// The index of an environment, if it overrides anything.
    fn overriding(&self, name: Option<&str>) -> Option<usize> {
        let is_it = |known: &Environment| Some(known.name.as_str()) == name && !known.overrides.is_empty();
        self.environments.iter().position(is_it)
    }
}

impl Topic {
    pub(crate) const PARTITIONS: NonZeroU32 = NonZeroU32::MIN;
    pub(crate) const REPLICATION_FACTOR: Replicas = Replicas::Count(Replicas::USUAL);

    /// The name of the topic with the ownership records of all manifests on a cluster. No manifest manages it.
    pub const OWNERSHIP_RECORDS: &str = "__topology_claims";

    /// The configuration that the clients of a topic depend on.
    pub const CLIENT_CONFIG: [&str; 2] = ["cleanup.policy", "max.message.bytes"];

    /// Sets the effective values from layers, of which later ones take precedence.
    ///
    /// Defaults do not apply to an external topic, except for the replication settings, which the internal topics of
    /// its readers inherit.
    pub(crate) fn configure(&mut self, layers: &[(Layer, &TopicSettings)]) {
        self.partitions = Spanned::new(Self::PARTITIONS, self.declared);
        self.replication_factor = Spanned::new(Self::REPLICATION_FACTOR, self.declared);
        (self.protected, self.traffic, self.key_version) = (false, None, None);
        self.config.clear();
        for (layer, settings) in layers {
            let applies = self.external.is_none() || *layer >= Layer::Declaration;
            if let Some(partitions) = settings.partitions.as_ref().filter(|_| applies) {
                self.partitions = partitions.clone();
            }
            if let Some(replicas) = &settings.replication_factor {
                self.replication_factor = replicas.clone();
            }
            self.key_version = settings.key_version.clone().or(self.key_version.take());
            let config = settings.config.iter().filter(|(key, _)| applies || *key == "min.insync.replicas");
            self.config.extend(config.map(|(key, value)| (key.clone(), value.clone())));
            self.protected = settings.protected.as_ref().map_or(self.protected, |protected| protected.value);
            self.traffic = settings.traffic.clone().or(self.traffic.take());
        }
        self.tombstones = self.config.get("cleanup.policy").is_some_and(|policy| is_compacting(&policy.value));
    }

    /// The partition count; `None` for an external topic that does not declare it.
    pub fn known_partitions(&self) -> Option<NonZeroU32> {
        (self.external.is_none() || self.partitions.location != self.declared).then_some(self.partitions.value)
    }
}

fn is_compacting(policy: &str) -> bool {
    policy.split(',').any(|policy| policy.trim() == "compact")
}

impl Service {
    /// Sets the effective values from layers, of which later ones take precedence.
    pub(crate) fn configure(&mut self, layers: &[&ServiceSettings]) {
        self.workload = layers.iter().fold(Workload::default(), |all, own| all.overridden_by(&own.workload));
        self.internal_retention.clear();
        self.internal_retention.extend(layers.iter().flat_map(|own| own.internal_retention.clone()));
        let layers = || layers.iter().rev();
        let instances = layers().find_map(|own| own.instances.as_ref());
        self.instances = instances.map_or(NonZeroU32::MIN, |count| count.value);
        self.instances_location = instances.map_or(self.declared, |count| count.location);
        self.principal = layers().find_map(|own| own.principal.clone());
        self.image = layers().find_map(|own| own.image.clone());
    }
}
