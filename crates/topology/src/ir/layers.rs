//! The values that differ by environment, and how they combine.
//!
//! The topics and services of a [`Topology`] hold the effective values of the selected environment, if any. The values
//! as written are stored separately, so that [`Topology::select`] can switch to another environment. Ids are the same
//! in all environments, except that service ids shift in an environment that lacks a service; see [`Namespace`].

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::Arc;

use indexmap::IndexMap;
use serde::Serialize;

use super::{
    Access, ConnectorId, ConnectorSettings, Environment, InternalRetention, Namespace, SchemaId, Service, ServiceId,
    Settings, Topic, TopicId, Topology, Traffic, Workload,
};
use crate::name::PrincipalName;
use crate::source::{Location, Spanned};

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
    /// The replication factor, or [`TopicSettings::CLUSTER_DEFAULT`].
    pub replication_factor: Option<Spanned<NonZeroU32>>,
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
    /// The location of each `replication_factor: -1`, also in environments.
    pub(crate) default_replicas: BTreeSet<Location>,
}

impl Overrides {
    /// Whether nothing is overridden.
    pub fn is_empty(&self) -> bool {
        let has_entries = !self.topics.is_empty() || !self.services.is_empty() || !self.connectors.is_empty();
        !self.has_topic_defaults() && !has_entries && !self.namespace.has_extension && self.namespace.is_empty()
    }

    fn has_topic_defaults(&self) -> bool {
        let TopicSettings { partitions, replication_factor, config, .. } = &self.defaults;
        partitions.is_some() || replication_factor.is_some() || !config.is_empty()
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

    /// Whether an environment has `defaults`.
    pub(crate) fn has_defaults(&self, environment: &Environment) -> bool {
        environment.overrides.has_topic_defaults()
            || !self.environment_extension(environment).internal_retention.is_empty()
    }

    /// The index of an environment, if it overrides anything.
    fn overriding(&self, name: Option<&str>) -> Option<usize> {
        let is_it = |known: &Environment| Some(known.name.as_str()) == name && !known.overrides.is_empty();
        self.environments.iter().position(is_it)
    }
}

impl Topic {
    pub(crate) const PARTITIONS: NonZeroU32 = NonZeroU32::MIN;
    pub(crate) const REPLICATION_FACTOR: NonZeroU32 = NonZeroU32::new(3).expect("it is not 0");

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
        (self.protected, self.traffic) = (false, None);
        self.config.clear();
        for (layer, settings) in layers {
            let applies = self.external.is_none() || *layer >= Layer::Declaration;
            if let Some(partitions) = settings.partitions.as_ref().filter(|_| applies) {
                self.partitions = partitions.clone();
            }
            if let Some(replicas) = &settings.replication_factor {
                let known = Some(replicas.value).filter(|count| *count != TopicSettings::CLUSTER_DEFAULT);
                self.replication_factor = Spanned::new(known.unwrap_or(Self::REPLICATION_FACTOR), replicas.location);
            }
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
        let layers = || layers.iter().rev();
        let instances = layers().find_map(|own| own.instances.as_ref());
        self.instances = instances.map_or(NonZeroU32::MIN, |count| count.value);
        self.instances_location = instances.map_or(self.declared, |count| count.location);
        self.principal = layers().find_map(|own| own.principal.clone());
        self.image = layers().find_map(|own| own.image.clone());
    }
}
