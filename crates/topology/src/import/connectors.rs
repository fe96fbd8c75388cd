//! Writes existing connectors, with a variable in place of each secret.

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::Regex;

use crate::internal::ir::{ConfigText, Connector, ConnectorKind, SourceModel, SourceTopicRole};
use crate::name::{ConnectorName, TopicName};
use crate::yaml::Yaml;

/// An existing connector.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct FoundConnector {
    /// Its configuration as a worker gets it, which may contain secrets.
    pub config: BTreeMap<String, String>,
    /// Its kind, if a worker has reported it.
    pub kind: Option<ConnectorKind>,
    /// The topics that it has used, if a worker has reported them.
    pub topics: BTreeSet<String>,
    /// The keys that its class declares as passwords.
    pub passwords: BTreeSet<String>,
}

impl FoundConnector {
    /// The variables that replace its secrets in the manifest, each with its value.
    pub fn secrets<'c>(&'c self, name: &'c str) -> impl Iterator<Item = (String, &'c str)> {
        self.config.iter().filter_map(move |(key, value)| Some((self.variable(name, key, value)?, value.as_str())))
    }

    /// The variable for a value, if it is a secret.
    fn variable(&self, name: &str, key: &str, value: &str) -> Option<String> {
        let text = ConfigText::escaped(value);
        let is_secret = text.reveals_secret(key) || (self.passwords.contains(key) && text.is_literal());
        is_secret.then(|| ConfigText::secret_variable(name, key))
    }

    fn setting(&self, key: &str) -> Option<&str> {
        self.config.get(key).map(String::as_str).filter(|value| !value.trim().is_empty())
    }

    fn direction(&self) -> ConnectorKind {
        // The sources of MirrorMaker have `topics` too.
        let class = self.setting("connector.class").unwrap_or_default();
        let is_source = class.contains("Source") || class.contains("Mirror");
        let is_sink =
            class.contains("Sink") || self.setting("topics").or_else(|| self.setting("topics.regex")).is_some();
        self.kind.unwrap_or(if is_sink && !is_source { ConnectorKind::Sink } else { ConnectorKind::Source })
    }

    fn model(&self) -> SourceModel {
        SourceModel::new(self.setting("connector.class").unwrap_or_default(), |key| self.setting(key))
    }

    /// Whether it is a Debezium source whose configuration names only some of its topics.
    pub(crate) fn has_unknown_tables(&self) -> bool {
        let model = self.model();
        let is_debezium = self.setting("connector.class").is_some_and(|class| class.starts_with("io.debezium."));
        is_debezium && self.direction() == ConnectorKind::Source && !model.is_complete && !model.topics.is_empty()
    }

    /// Whether it is a sink that would get its `topics` from a `reads` that is not known.
    fn lacks_inputs(&self, existing: &BTreeSet<&str>) -> bool {
        self.direction() == ConnectorKind::Sink
            && self.setting("topics.regex").is_none()
            && self.used_topics(existing).is_empty()
    }

    /// The topics that it writes or reads, as far as they are known. `existing` are the imported topics.
    fn used_topics(&self, existing: &BTreeSet<&str>) -> Vec<String> {
        let mut topics: Vec<String> = match (self.direction(), self.setting("topics")) {
            (ConnectorKind::Sink, Some(list)) => list.split(',').map(|topic| topic.trim().to_owned()).collect(),
            (ConnectorKind::Sink, None) => {
                let regex = self.setting("topics.regex").and_then(|regex| Regex::new(&format!("^(?:{regex})$")).ok());
                let matching =
                    existing.iter().filter(|topic| regex.as_ref().is_some_and(|regex| regex.is_match(topic)));
                matching.map(|topic| (*topic).to_owned()).collect()
            }
            (ConnectorKind::Source, _) => {
                // The worker creates the topic of the offsets.
                let implied = self.model().topics.into_iter().filter(|topic| topic.role != SourceTopicRole::Offsets);
                self.topics.iter().cloned().chain(implied.map(|topic| topic.name)).collect()
            }
        };
        let mut seen = BTreeSet::new();
        topics.retain(|topic| {
            topic.parse::<TopicName>().is_ok() && !topic.starts_with("__") && seen.insert(topic.clone())
        });
        topics
    }

    /// The topics that its declaration names.
    pub(super) fn named_topics(&self, existing: &BTreeSet<&str>) -> Vec<String> {
        let dead_letters =
            self.setting("errors.deadletterqueue.topic.name").filter(|_| self.direction() == ConnectorKind::Sink);
        self.used_topics(existing).into_iter().chain(dead_letters.map(str::to_owned)).collect()
    }

    /// The topics that it reads, and those that it writes.
    pub(super) fn uses(&self, existing: &BTreeSet<&str>) -> [Vec<String>; 2] {
        let (used, named) = (self.used_topics(existing), self.named_topics(existing));
        match self.direction() {
            ConnectorKind::Source => [Vec::new(), used],
            // `lint` counts a dead-letter topic as written and as read.
            ConnectorKind::Sink => [named.clone(), named[used.len()..].to_vec()],
        }
    }

    /// What a declaration would lack.
    pub(crate) fn lack(&self, existing: &BTreeSet<&str>) -> Option<&'static str> {
        let class = self.setting("connector.class").is_none().then_some("it has no class");
        class.or_else(|| self.lacks_inputs(existing).then_some("its topics are not known"))
    }

    /// Its declaration.
    pub(crate) fn entry(&self, name: &str, existing: &BTreeSet<&str>) -> Yaml {
        let (kind, topics) = (self.direction(), self.used_topics(existing));
        let class =
            self.setting("connector.class").map_or_else(|| Yaml::unresolved("enter the connector's class"), Yaml::text);
        let topics = if self.lacks_inputs(existing) {
            Yaml::unresolved("its topics are not known; declare them under `topics`, and list them here")
        } else {
            Yaml::List(topics.into_iter().map(Yaml::Text).collect())
        };
        let direction = if kind == ConnectorKind::Sink { "reads" } else { "writes" };
        let mut fields = vec![("class".to_owned(), class), (direction.to_owned(), topics)];
        for (key, instead) in kind.derived_keys().iter().filter(|(_, instead)| !["class", "reads"].contains(instead)) {
            let value = self.setting(key).map(str::trim).filter(|value| (*instead, *value) != ("tasks", "1"));
            fields.extend(value.map(|value| ((*instead).to_owned(), Yaml::text(value))));
        }
        let is_derived = |key: &str| {
            key == "name"
                || key == Connector::MANIFEST_KEY
                || kind.derived_keys().iter().any(|(derived, _)| *derived == key)
        };
        let config = self.config.iter().filter(|(key, _)| !is_derived(key)).map(|(key, value)| {
            let variable = self.variable(name, key, value).map(|variable| format!("${{{variable}}}"));
            (key.clone(), Yaml::Text(variable.unwrap_or_else(|| ConfigText::escaped(value).written().to_owned())))
        });
        let config: Vec<(String, Yaml)> = config.collect();
        fields.extend((!config.is_empty()).then(|| ("config".to_owned(), Yaml::Map(config))));
        Yaml::Map(fields)
    }
}

/// Omits the values of its configuration.
impl std::fmt::Debug for FoundConnector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FoundConnector").field("keys", &self.config.keys()).finish_non_exhaustive()
    }
}

/// The entries of `connectors`, and entries of `topics` for the topics that they name and that were not imported.
pub(super) fn sections(
    connectors: &BTreeMap<String, FoundConnector>,
    existing: &BTreeSet<&str>,
    skipped: &mut Vec<(String, String)>,
) -> [Vec<(String, Yaml)>; 2] {
    let mut declared = Vec::new();
    let mut missing = BTreeSet::new();
    for (name, connector) in connectors {
        if let Err(error) = name.parse::<ConnectorName>() {
            skipped.push((format!("connector `{}`", name.escape_debug()), format!("its name {error}")));
            continue;
        }
        missing.extend(connector.named_topics(existing).into_iter().filter(|topic| !existing.contains(topic.as_str())));
        declared.push((name, connector));
    }
    // The `topics.regex` of a sink also matches the topics of the other connectors.
    let all: BTreeSet<&str> = existing.iter().copied().chain(missing.iter().map(String::as_str)).collect();
    let entries = declared.into_iter().map(|(name, connector)| (name.clone(), connector.entry(name, &all))).collect();
    let fields =
        [("external", Yaml::Literal(true.into())), ("key", Yaml::text("bytes")), ("value", Yaml::text("bytes"))];
    let external = Yaml::Map(fields.into_iter().map(|(key, value)| (key.to_owned(), value)).collect());
    [entries, missing.into_iter().map(|topic| (topic, external.clone())).collect()]
}
