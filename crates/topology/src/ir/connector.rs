//! Connectors, and the configuration that a Kafka Connect worker gets for each.
//!
//! The manifest names the topics of a connector once, under `reads` or `writes`. [`Topology::connector_config`] derives
//! every configuration key that follows from them, so that `apply` and the exports cannot disagree.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use indexmap::IndexMap;
use schema::internal::CollectMap as _;
use serde::{Deserialize, Serialize};

use super::{Capture, ConfigText, ConnectorId, Mirror, Payload, Side, TopicId, Topology};
use crate::name::{ConnectorName, GroupId, PrincipalName};
use crate::source::{Location, Spanned};

/// The alias of the transformation that adds an environment's prefix to the topics of a source.
const PREFIX_TRANSFORM: &str = "topologyPrefix";

/// A Kafka Connect connector.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Connector {
    /// Its name, including the selected environment's prefix.
    pub name: ConnectorName,
    /// The location of its name.
    pub declared: Location,
    /// Whether it exists in the selected environment.
    pub exists: bool,
    /// Its description.
    pub doc: Option<String>,
    /// The responsible team.
    pub owner: Option<Spanned<String>>,
    /// Its `connector.class`.
    pub class: Spanned<String>,
    /// Whether it writes or reads its topics.
    pub kind: ConnectorKind,
    /// The topics that a source writes or a sink reads; empty if they are not known.
    pub topics: Vec<Spanned<TopicId>>,
    /// The dead-letter topic of a sink.
    pub dead_letters: Option<Spanned<TopicId>>,
    /// The consumer group of a sink, if declared; see [`Connector::consumer_group`].
    pub group: Option<Spanned<GroupId>>,
    /// The plugins that a worker needs for it.
    pub plugins: Vec<Spanned<Plugin>>,
    /// The keys of `config` that its class reads without declaring them. A key that ends with `*` is a prefix.
    pub unchecked_keys: Vec<String>,
    /// Its `tasks.max`. Default: 1.
    pub tasks: Spanned<NonZeroU32>,
    /// Its principal, if declared; see [`Topology::connector_principal`].
    pub principal: Option<Spanned<PrincipalName>>,
    /// Its `config` as written, and the entries that `tables` or `table` stands for; see [`Topology::connector_config`].
    pub config: IndexMap<String, ConfigEntry>,
    /// The `tables` of a source.
    pub capture: Option<Capture>,
    /// The `table` of a sink.
    pub(crate) mirror: Option<Mirror>,
}

/// The direction of a connector.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ConnectorKind {
    /// It writes topics.
    Source,
    /// It reads topics.
    Sink,
}

/// An entry of the `config` of a connector or a worker.
#[derive(Clone, Debug, PartialEq)]
pub struct ConfigEntry {
    /// The location of its key.
    pub key: Location,
    /// Its value.
    pub value: Spanned<ConfigText>,
}

/// Where a plugin of a worker comes from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Plugin {
    /// An artifact of a Maven repository.
    Maven(MavenArtifact),
    /// A directory, a JAR file or an archive; absolute, or relative to the manifest.
    Path(String),
}

/// The Maven coordinates `GROUP:ARTIFACT:VERSION[:EXTENSION[:CLASSIFIER]]`. Each part consists of `[a-zA-Z0-9._+-]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MavenArtifact {
    /// The group id.
    pub group: String,
    /// The artifact id.
    pub artifact: String,
    /// The version.
    pub version: String,
    /// The file extension, such as `tar.gz`. Default: `jar`.
    pub extension: String,
    /// The classifier, such as `plugin`.
    pub classifier: Option<String>,
}

/// The values of a connector that one layer sets.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct ConnectorSettings {
    /// The maximum number of tasks.
    pub tasks: Option<Spanned<NonZeroU32>>,
    /// The principal.
    pub principal: Option<Spanned<PrincipalName>>,
    /// The entries of `config`.
    pub config: IndexMap<String, ConfigEntry>,
}

impl ConnectorKind {
    /// The configuration keys that are derived, each with the manifest key that sets it.
    pub(crate) fn derived_keys(self) -> &'static [(&'static str, &'static str)] {
        const KEYS: &[(&str, &str)] = &[
            ("connector.class", "class"),
            ("tasks.max", "tasks"),
            ("topics", "reads"),
            ("errors.deadletterqueue.topic.name", "dead_letters"),
            ("consumer.override.group.id", "group"),
        ];
        match self {
            Self::Source => &KEYS[..2],
            Self::Sink => KEYS,
        }
    }
}

impl Connector {
    /// The configuration key that names the manifest of a connector. A worker ignores it. Connectors have no id, so it tells one
    /// from another of the same name.
    pub const MANIFEST_KEY: &str = "topology.manifest";

    /// Its kind, as a noun for messages.
    pub fn noun(&self) -> &'static str {
        match self.kind {
            ConnectorKind::Source => "source connector",
            ConnectorKind::Sink => "sink connector",
        }
    }

    /// The topics that it reads.
    pub fn reads(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        self.topics.iter().filter(|_| self.kind == ConnectorKind::Sink)
    }

    /// The topics that it writes, including a dead-letter topic.
    pub fn writes(&self) -> impl Iterator<Item = &Spanned<TopicId>> {
        self.topics.iter().filter(|_| self.kind == ConnectorKind::Source).chain(&self.dead_letters)
    }

    /// The consumer group of a sink. Default: `connect-<name>`, as a worker names it.
    pub fn consumer_group(&self) -> Option<GroupId> {
        match (self.kind, &self.group) {
            (ConnectorKind::Source, _) => None,
            (ConnectorKind::Sink, Some(group)) => Some(group.value.clone()),
            (ConnectorKind::Sink, None) => GroupId::existing(&format!("connect-{}", self.name)),
        }
    }

    /// The value of a key of its `config`, as written.
    pub fn setting(&self, key: &str) -> Option<&str> {
        self.config.get(key).map(|entry| entry.value.value.written())
    }

    /// Sets the effective values from layers, of which later ones take precedence.
    pub(crate) fn configure(&mut self, layers: &[&ConnectorSettings]) {
        let tasks = layers.iter().rev().find_map(|own| own.tasks.clone());
        self.tasks = tasks.unwrap_or(Spanned::new(NonZeroU32::MIN, self.declared));
        self.principal = layers.iter().rev().find_map(|own| own.principal.clone());
        self.config = layers.iter().flat_map(|own| own.config.clone()).collect();
    }
}

impl MavenArtifact {
    /// Parses coordinates.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let is_part = |part: &&str| {
            part.starts_with(|c: char| c.is_ascii_alphanumeric())
                && part.chars().all(|c| c.is_ascii_alphanumeric() || "._+-".contains(c))
        };
        let parts: Vec<&str> = text.split(':').collect();
        let part = |index: usize| parts.get(index).map(|part| (*part).to_owned());
        let (group, artifact, version) = (part(0)?, part(1)?, part(2)?);
        let extension = part(3).unwrap_or_else(|| "jar".to_owned());
        let is_valid = parts.len() <= 5 && parts.iter().all(is_part);
        is_valid.then(|| Self { group, artifact, version, extension, classifier: part(4) })
    }

    /// The path of its file in a repository.
    pub fn path(&self) -> String {
        let Self { group, artifact, version, extension, classifier } = self;
        let classifier = classifier.as_ref().map_or_default(|classifier| format!("-{classifier}"));
        format!("{}/{artifact}/{version}/{artifact}-{version}{classifier}.{extension}", group.replace('.', "/"))
    }
}

impl std::fmt::Display for MavenArtifact {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}:{}:{}", self.group, self.artifact, self.version, self.extension)?;
        self.classifier.iter().try_for_each(|classifier| write!(f, ":{classifier}"))
    }
}

impl Topology {
    /// Every connector that exists in the selected environment, with its id.
    pub fn connectors(&self) -> impl Iterator<Item = (ConnectorId, &Connector)> + Clone {
        let all = self.connectors.iter().enumerate();
        all.filter(|(_, connector)| connector.exists).map(|(index, node)| (ConnectorId(index), node))
    }

    /// The connectors that exist in the selected environment.
    pub fn existing_connectors(&self) -> impl Iterator<Item = &Connector> + Clone {
        self.connectors.iter().filter(|connector| connector.exists)
    }

    /// The connector that a user has named, with or without the environment's prefix.
    pub fn connector(&self, name: &str) -> Option<&Connector> {
        let find = |name: &str| self.existing_connectors().find(|connector| connector.name.as_str() == name);
        find(&format!("{}{name}", self.prefix())).or_else(|| find(name))
    }

    /// The principal of a connector. Default: that of the workers.
    pub fn connector_principal(&self, connector: &Connector) -> PrincipalName {
        connector.principal.as_ref().map_or_else(|| self.worker_principal(), |principal| principal.value.clone())
    }

    /// The complete configuration of a connector in the selected environment, except for `name`.
    pub fn connector_config(&self, connector: &Connector) -> BTreeMap<String, ConfigText> {
        let mut derived = BTreeMap::from([
            ("connector.class".to_owned(), connector.class.value.clone()),
            ("tasks.max".to_owned(), connector.tasks.value.to_string()),
            (Connector::MANIFEST_KEY.to_owned(), self.prefixed_name()),
        ]);
        let mut set = |key: &str, value: String| drop(derived.insert(key.to_owned(), value));
        if connector.kind == ConnectorKind::Sink && !connector.config.contains_key("topics.regex") {
            let names: Vec<&str> = connector.reads().map(|topic| self[topic.value].name.as_str()).collect();
            set("topics", names.join(","));
        }
        if let Some(topic) = &connector.dead_letters {
            set("errors.deadletterqueue.topic.name", self[topic.value].name.to_string());
        }
        if let Some(group) = &connector.group {
            set("consumer.override.group.id", group.value.to_string());
        }
        for side in [Side::Key, Side::Value] {
            let key = converter_key(side);
            if let Some(class) = self.default_converter(connector, side)
                && self.worker_property(key).is_none()
            {
                set(key, class.to_owned());
            }
        }
        let mut config: BTreeMap<String, ConfigText> =
            derived.into_iter().map(|(key, value)| (key, ConfigText::new(value))).collect_map();
        config.extend(connector.config.iter().map(|(key, entry)| (key.clone(), entry.value.value.clone())));
        config.extend(self.prefix_transform(connector));
        config
    }

    /// The converter for one side of a connector's records, if all its topics have the same primitive type there.
    /// Helper topics do not count.
    pub(crate) fn default_converter(&self, connector: &Connector, side: Side) -> Option<&'static str> {
        let mut payloads = self.data_topics(connector).into_iter().map(|topic| match side {
            Side::Key => self[topic].key.value,
            Side::Value => self[topic].value.value,
        });
        let first = payloads.next()?;
        let class = match first {
            Payload::String => "org.apache.kafka.connect.storage.StringConverter",
            Payload::Int => "org.apache.kafka.connect.converters.IntegerConverter",
            Payload::Long => "org.apache.kafka.connect.converters.LongConverter",
            Payload::Nothing | Payload::Bytes | Payload::Schema(_) | Payload::OneOf(_) => return None,
        };
        payloads.all(|payload| payload == first).then_some(class)
    }

    /// The keys of a last transformation that adds the environment's prefix to every topic that a source writes.
    ///
    /// Each class has its own way to name topics, so only a transformation works for all of them.
    fn prefix_transform(&self, connector: &Connector) -> Vec<(String, ConfigText)> {
        if connector.kind == ConnectorKind::Sink || self.prefix().is_empty() {
            return Vec::new();
        }
        let shared = connector.writes().map(|topic| &self[topic.value]).filter(|topic| !topic.is_prefixed);
        let exceptions: Vec<String> = shared.map(|topic| format!(r"(?!\Q{}\E$)", topic.name)).collect();
        let own = connector.setting("transforms").filter(|aliases| !aliases.trim().is_empty());
        let aliases: Vec<&str> = own.into_iter().chain([PREFIX_TRANSFORM]).collect();
        let key = |name: &str| format!("transforms.{PREFIX_TRANSFORM}.{name}");
        let entries = [
            ("transforms".to_owned(), aliases.join(",")),
            (key("type"), "org.apache.kafka.connect.transforms.RegexRouter".to_owned()),
            (key("regex"), format!("{}(.+)", exceptions.concat())),
            (key("replacement"), format!("{}$1", self.prefix())),
        ];
        entries.into_iter().map(|(key, value)| (key, ConfigText::new(value))).collect()
    }
}

/// The configuration key of the converter for keys or values.
pub(crate) fn converter_key(side: Side) -> &'static str {
    match side {
        Side::Key => "key.converter",
        Side::Value => "value.converter",
    }
}
