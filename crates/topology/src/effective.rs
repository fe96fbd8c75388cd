//! The effective values of an environment, and where each comes from: the output of `lint --emit resolved`.
//!
//! Variables are shown by name and never substituted, and secrets are omitted.

mod access;
mod package;
mod schemas;

use std::num::NonZeroU32;

use serde::Serialize;
use serde_json::Value as Json;

use crate::internal::ir::{
    Cluster, ConnectProvider, Connector, ConnectorId, Environment, Layer, Registry, Service, ServiceId,
    ServiceSettings, Topic, TopicId, TopicSettings, Topology,
};
use crate::source::{Location, Sources, Spanned};

/// The effective values of one environment. [`Resolved`] adds its connectors, schemas and access.
#[derive(Clone, Debug, Serialize)]
pub struct Effective {
    /// The version of this document's format.
    pub format_version: u32,
    /// The name of the environment.
    pub environment: String,
    /// The cluster and the registry.
    pub cluster: Vec<Setting>,
    /// The declared topics.
    pub topics: Vec<Entry>,
    /// The internal topics, whose settings are derived from those of each service's topics.
    pub internal_topics: Vec<Entry>,
    /// The services.
    pub services: Vec<Entry>,
}

/// The effective values of one environment, including its connectors, schemas and access.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Resolved {
    /// The cluster, the topics and the services.
    #[serde(flatten)]
    pub effective: Effective,
    /// The connectors, with the configuration that a worker gets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub connectors: Vec<Entry>,
    /// The schemas that have a `subject` or a registry setting.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub schemas: Vec<Entry>,
    /// The grants and ACLs of each principal, without the ACLs that services need.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub acls: Vec<Entry>,
    /// The SCRAM users.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub users: Vec<Entry>,
    /// The client quotas.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub quotas: Vec<Entry>,
    /// The runtime, if it is a version or a Git revision.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub runtime: Vec<Setting>,
    /// The declared names and version of the generated packages.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub package: Vec<Setting>,
    /// The lint levels that differ from the severities of their rules, or that the manifest sets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    lints: Vec<Setting>,
}

/// A declaration, such as a topic or a service.
#[derive(Clone, Debug, Serialize)]
pub struct Entry {
    /// Its name.
    pub name: String,
    /// Its values.
    pub values: Vec<Setting>,
}

/// One effective value.
#[derive(Clone, Debug, Serialize)]
pub struct Setting {
    /// The manifest key, or the Kafka name of a topic configuration.
    pub key: String,
    /// The value.
    pub value: Json,
    /// The layer that sets it; `None` if it is derived from other values.
    pub layer: Option<Layer>,
    /// The file and line that set it, as `FILE:LINE`; `None` for a built-in default.
    pub location: Option<String>,
}

struct Builder<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    sources: &'t Sources,
}

impl Effective {
    pub(crate) fn new(topology: &Topology, environment: &Environment, sources: &Sources) -> Self {
        let topology = &*topology.with_environment(Some(environment.name.as_str()));
        let builder = Builder { topology, environment, sources };
        let ids = topology.as_declared().services().map(|(id, _)| id).filter(|id| topology.has_service(*id));
        Self {
            format_version: 1,
            environment: environment.name.to_string(),
            cluster: builder.cluster(),
            topics: topology.topics().map(|(id, topic)| builder.topic(id, topic)).collect(),
            internal_topics: topology.services.iter().flat_map(|service| builder.internal_topics(service)).collect(),
            services: ids.zip(&topology.services).map(|(id, service)| builder.service(id, service)).collect(),
        }
    }

    /// The values as YAML, each with its origin in a comment.
    pub fn to_yaml(&self) -> String {
        self.yaml_with(&[])
    }

    fn yaml_with(&self, more: &[(&str, &[Entry])]) -> String {
        let mut text = format!("environment: {}\ncluster:\n", self.environment);
        write_values(&mut text, "  ", &self.cluster);
        let sections = [
            ("topics", self.topics.as_slice()),
            ("internal_topics", self.internal_topics.as_slice()),
            ("services", self.services.as_slice()),
        ];
        for (key, entries) in sections.iter().chain(more).copied().filter(|(_, entries)| !entries.is_empty()) {
            text += &format!("{key}:\n");
            for entry in entries {
                text += &format!("  {}:\n", yaml_key(&entry.name));
                write_values(&mut text, "    ", &entry.values);
            }
        }
        text
    }
}

impl Topology {
    /// The effective values of an environment.
    pub fn resolved(&self, environment: &Environment, sources: &Sources) -> Resolved {
        Resolved::new(self, environment, sources)
    }
}

impl Resolved {
    fn new(topology: &Topology, environment: &Environment, sources: &Sources) -> Self {
        let effective = Effective::new(topology, environment, sources);
        let topology = &*topology.with_environment(Some(environment.name.as_str()));
        let builder = Builder { topology, environment, sources };
        Self {
            effective,
            connectors: topology.connectors().map(|(id, it)| builder.connector(id, it)).collect(),
            schemas: builder.schemas(),
            acls: builder.acls(),
            users: builder.users(),
            quotas: builder.quotas(),
            runtime: builder.runtime(),
            package: builder.package(),
            lints: builder.lints(),
        }
    }

    /// The values as YAML, each with its origin in a comment.
    pub fn to_yaml(&self) -> String {
        let mut text = self.effective.yaml_with(&[
            ("connectors", &self.connectors),
            ("schemas", &self.schemas),
            ("acls", &self.acls),
            ("users", &self.users),
            ("quotas", &self.quotas),
        ]);
        for (key, values) in [("runtime", &self.runtime), ("package", &self.package), ("lints", &self.lints)] {
            if !values.is_empty() {
                text += &format!("{key}:\n");
                write_values(&mut text, "  ", values);
            }
        }
        text
    }
}

impl Entry {
    /// The effective values of one topic in an environment.
    pub(crate) fn for_topic(topology: &Topology, id: TopicId, environment: &Environment, sources: &Sources) -> Self {
        let mut topic = topology[id].clone();
        topic.configure(&topology.layers.of_topic(id, &environment.overrides));
        Builder { topology, environment, sources }.topic(id, &topic)
    }
}

/// Quotes a name if YAML would misread it. Principals and the resources of ACLs can have any name.
fn yaml_key(name: &str) -> String {
    let is_plain = name.starts_with(|first: char| first.is_alphanumeric() || "._-".contains(first))
        && !name.contains(char::is_control)
        && ![": ", " #", "- "].iter().any(|special| name.contains(special));
    if is_plain { name.to_owned() } else { Json::from(name).to_string() }
}

fn write_values(text: &mut String, indent: &str, values: &[Setting]) {
    let lines: Vec<String> =
        values.iter().map(|setting| format!("{}: {}", yaml_key(&setting.key), setting.value)).collect();
    // One long value, such as a schema, must not push all comments out of sight.
    let width = lines.iter().map(|line| line.chars().count()).filter(|width| *width <= 160).max().unwrap_or_default();
    for (line, setting) in lines.iter().zip(values) {
        *text += &format!("{indent}{line:width$}  # {}\n", setting.origin());
    }
}

impl Setting {
    /// Where the value comes from, as a phrase.
    pub fn origin(&self) -> String {
        let layer = match self.layer {
            None => "derived",
            Some(Layer::BuiltIn) => "built-in default",
            Some(Layer::Defaults) => "defaults",
            Some(Layer::EnvironmentDefaults) => "environment defaults",
            Some(Layer::Declaration) => "declaration",
            Some(Layer::Environment) => "environment",
        };
        self.location.as_ref().map_or_else(|| layer.to_owned(), |location| format!("{layer}, {location}"))
    }
}

impl Builder<'_> {
    /// Creates a setting that is declared at `origin`. Without an origin, the setting is a built-in default.
    fn setting(&self, key: &str, value: impl Into<Json>, origin: Option<(Layer, Location)>) -> Setting {
        let line = |at: Location| format!("{}:{}", self.sources.get(at.file).name, self.sources.line_column(at).line);
        Setting {
            key: key.to_owned(),
            value: value.into(),
            layer: Some(origin.map_or(Layer::BuiltIn, |(layer, _)| layer)),
            location: origin.map(|(_, location)| line(location)),
        }
    }

    fn cluster(&self) -> Vec<Setting> {
        let Environment { cluster, registry, declared, .. } = self.environment;
        let at =
            |location: Location| (*declared != self.topology.name.location).then_some((Layer::Environment, location));
        let (provider, brokers) = match cluster {
            Cluster::Embedded(cluster) => ("embedded", Some(&cluster.brokers)),
            Cluster::Kafka(cluster) => ("kafka", Some(&cluster.brokers)),
            Cluster::External(cluster) => ("external", cluster.brokers.as_ref()),
        };
        let mut values = vec![self.setting("provider", provider, at(*declared))];
        values.extend(brokers.map(|count| self.setting("brokers", count.value.get(), at(count.location))));
        if let Cluster::External(cluster) = cluster {
            let servers = &cluster.bootstrap_servers;
            values.push(self.setting("bootstrap_servers", servers.value.join(","), at(servers.location)));
        }
        let prefix = self.environment.overrides.namespace.prefix.as_ref();
        values.extend(prefix.map(|prefix| self.setting("prefix", prefix.value.as_str(), at(prefix.location))));
        let defaults = self.environment.kubernetes.entries();
        values.extend(defaults.map(|(key, text)| self.setting(&key, scalar(&text.value), at(text.location))));
        values.push(match registry {
            Registry::Local => self.setting("registry", "local", at(*declared)),
            Registry::Absent => self.setting("registry", "none", at(*declared)),
            Registry::External { url, .. } => {
                self.setting("registry", without_credentials(&url.value), at(url.location))
            }
        });
        if let ConnectProvider::External { url, .. } = &self.environment.connect.provider {
            values.push(self.setting("connect", without_credentials(&url.value), at(url.location)));
        }
        values
    }

    fn connector(&self, id: ConnectorId, connector: &Connector) -> Entry {
        let overridden = self.environment.overrides.connectors.get(&id);
        let origin = |at: Location| {
            let is_overridden = overridden.is_some_and(|entry| entry.location.contains(at));
            (if is_overridden { Layer::Environment } else { Layer::Declaration }, at)
        };
        let principal = connector.principal.as_ref().or(self.environment.connect.principal.as_ref());
        let name = self.topology.connector_principal(connector).to_string();
        let mut values = vec![self.setting("principal", name, location(principal).map(origin))];
        for (key, text) in self.topology.connector_config(connector) {
            let written = connector.config.get(&key).filter(|_| !connector.derives(&key)).map(|entry| entry.key);
            let value = if text.reveals_secret(&key) { "<secret>" } else { text.written() };
            let setting =
                self.setting(&format!("config.{key}"), value, Some(origin(written.unwrap_or(connector.declared))));
            values.push(Setting { layer: written.and(setting.layer), ..setting });
        }
        Entry { name: connector.name.to_string(), values }
    }

    fn topic(&self, id: TopicId, topic: &Topic) -> Entry {
        let mut layers = self.topology.layers.of_topic(id, &self.environment.overrides);
        layers.retain(|(layer, _)| topic.external.is_none() || *layer >= Layer::Declaration);
        let origin = |location: &dyn Fn(&TopicSettings) -> Option<Location>| {
            layers.iter().rev().find_map(|(layer, settings)| Some((*layer, location(settings)?)))
        };
        let mut values = Vec::new();
        values.extend(topic.external.map(|at| self.setting("external", true, Some((Layer::Declaration, at)))));
        if let Some(count) = topic.known_partitions() {
            values.push(self.setting("partitions", count.get(), origin(&|own| location(own.partitions.as_ref()))));
        }
        if topic.external.is_none() {
            let replicas = origin(&|own| location(own.replication_factor.as_ref()));
            values.push(self.setting(
                "replication_factor",
                replica_count(topic.replication_factor.value.count()),
                replicas,
            ));
            values.push(self.setting("protected", topic.protected, origin(&|own| location(own.protected.as_ref()))));
        }
        for (key, value) in &topic.config {
            let origin = origin(&|own| location(own.config.get(key)));
            values.extend(origin.map(|origin| self.setting(key, scalar(&value.value), Some(origin))));
        }
        if let Some(traffic) = &topic.traffic {
            let origin = origin(&|own| own.traffic.as_ref().map(|traffic| traffic.declared));
            values.push(self.setting("traffic.rate", format!("{}/s", traffic.rate), origin));
        }
        Entry { name: topic.name.to_string(), values }
    }

    fn internal_topics(&self, service: &Service) -> Vec<Entry> {
        let derived = |key: &str, value: Json| Setting {
            layer: None,
            ..self.setting(key, value, Some((Layer::Declaration, service.declared)))
        };
        let entries = self.topology.internal_topics(service).into_iter().map(|topic| {
            let mut values = vec![
                derived("partitions", topic.partitions.get().into()),
                derived("replication_factor", replica_count(topic.replication_factor.count())),
            ];
            values.extend(topic.config.iter().map(|(key, value)| derived(key, scalar(value))));
            Entry { name: topic.name.to_string(), values }
        });
        entries.collect()
    }

    fn service(&self, id: ServiceId, service: &Service) -> Entry {
        let overridden = self.environment.overrides.services.get(&id).map(|own| (Layer::Environment, &own.value));
        let own = self.topology.layers.services.get(id.index()).map(|own| (Layer::Declaration, own));
        let origin = |location: &dyn Fn(&ServiceSettings) -> Option<Location>| {
            overridden.iter().chain(&own).find_map(|(layer, settings)| Some((*layer, location(settings)?)))
        };
        let principal = self.topology.principal(service).to_string();
        let process = match self.topology.host(service).zip(service.runs_in()) {
            Some((host, at)) => self.setting("runs_in", host.name.as_str(), Some((Layer::Declaration, at.location))),
            None => self.setting("instances", service.instances.get(), origin(&|own| location(own.instances.as_ref()))),
        };
        let mut values =
            vec![process, self.setting("principal", principal, origin(&|own| location(own.principal.as_ref())))];
        if let Some(reading) = service.membership() {
            let origin = reading.group_named.map(|at| (Layer::Declaration, at));
            values.push(self.setting("group", reading.group.as_str(), origin));
        }
        if let Some(image) = &service.image {
            values.push(self.setting("image", image.value.as_str(), origin(&|own| location(own.image.as_ref()))));
        }
        for (key, text) in service.workload.entries() {
            let declared = |own: &ServiceSettings| {
                own.workload.entries().iter().any(|(other, _)| *other == key).then_some(text.location)
            };
            values.push(self.setting(&key, scalar(&text.value), origin(&declared)));
        }
        for setting in &service.settings {
            let mut given = self.environment.settings.iter();
            let given =
                given.find(|given| given.service == service.name.as_str() && given.setting == setting.name.as_str());
            let (value, origin) = match given {
                Some(given) if given.is_secret(setting) => {
                    (Some("<secret>".to_owned()), (Layer::Environment, given.declared))
                }
                Some(given) => {
                    (given.value.fill(|name| Some(format!("${{{name}}}"))).ok(), (Layer::Environment, given.declared))
                }
                None if setting.has_secret_default() => {
                    (Some("<secret>".to_owned()), (Layer::Declaration, setting.declared))
                }
                None => (setting.default.clone(), (Layer::Declaration, setting.declared)),
            };
            values.push(self.setting(&format!("settings.{}", setting.name), value, Some(origin)));
        }
        Entry { name: service.name.to_string(), values }
    }
}

/// Masks a URL up to its last `@`, which also hides a password that clients would mistake for a port and a path.
fn without_credentials(url: &str) -> String {
    let parts = url.split_once("://").and_then(|(scheme, rest)| Some((scheme, rest.rsplit_once('@')?.1)));
    parts.map_or_else(|| url.to_owned(), |(scheme, host)| format!("{scheme}://<secret>@{host}"))
}

/// A replication factor as the manifest writes it.
fn replica_count(known: Option<NonZeroU32>) -> Json {
    known.map_or(-1, |count| i64::from(count.get())).into()
}

fn location<T>(value: Option<&Spanned<T>>) -> Option<Location> {
    value.map(|value| value.location)
}

/// Converts a value to a JSON number if it is an integer that JSON can represent exactly, and otherwise to a string.
fn scalar(text: &str) -> Json {
    text.parse::<i64>().ok().filter(|number| number.unsigned_abs() < 1 << 53).map_or_else(|| text.into(), Json::from)
}
