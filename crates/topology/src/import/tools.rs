//! Recognises the topics that other tools create and manage.
//!
//! A name alone counts only if no business topic would have it. A suffix such as `-changelog` needs more evidence.

use std::collections::{BTreeMap, BTreeSet};

use super::FoundTopic;

const MIRROR_MAKER: &str = "MirrorMaker";
const STREAMS: &str = "stream processors";

/// The beginnings of names that a tool reserves, after any underscores.
const PREFIXES: [(&str, &str); 5] = [
    ("confluent-ksql-", "ksqlDB"),
    ("CruiseControlMetrics", "Cruise Control"),
    ("KafkaCruiseControl", "Cruise Control"),
    ("strimzi.cruisecontrol.", "Cruise Control"),
    ("mirrormaker2-cluster-", MIRROR_MAKER),
];

/// The beginnings of the names that Kafka Streams generates for stores and operators.
const GENERATED: [&str; 4] = ["-KSTREAM-", "-KTABLE-", "-COGROUPKSTREAM-", "-STATE-STORE-0"];

/// The endings of the topics of a named foreign-key join in Kafka Streams.
const FOREIGN_KEY_JOIN: [&str; 3] =
    ["-subscription-registration-topic", "-subscription-response-topic", "-subscription-store-changelog"];

/// What a cluster shows about the tools that run on it.
pub(super) struct Tools<'a> {
    topics: &'a BTreeMap<String, FoundTopic>,
    /// The names with which the internal topics of an application may begin.
    applications: BTreeSet<&'a str>,
    /// The prefixes of remote topics: the alias of a mirrored cluster, and a separator.
    mirrors: BTreeSet<&'a str>,
}

impl<'a> Tools<'a> {
    pub(super) fn new(topics: &'a BTreeMap<String, FoundTopic>, applications: &'a BTreeSet<String>) -> Self {
        let generated = topics.keys().filter_map(|name| streams_application(name));
        let applications = applications.iter().map(String::as_str).chain(generated).collect();
        Self { topics, applications, mirrors: topics.keys().filter_map(|name| mirror_prefix(name)).collect() }
    }

    /// The tool that manages a topic. Kafka Streams also names subjects after topics that it never creates.
    pub(super) fn of_topic(&self, name: &str) -> Option<&'static str> {
        let bare = name.trim_start_matches('_');
        if let Some((_, tool)) = PREFIXES.iter().find(|(prefix, _)| bare.starts_with(prefix)) {
            Some(tool)
        } else if name.ends_with("ksql_processing_log") {
            Some("ksqlDB")
        } else if name.starts_with("_confluent") || ["_schema_encoders", "_dek_registry_keys"].contains(&name) {
            Some("Confluent Platform")
        } else if self.is_mirrored(name) {
            Some(MIRROR_MAKER)
        } else {
            self.is_of_streams(name).then_some(STREAMS)
        }
    }

    /// The tool that manages a subject whose topic does not exist.
    pub(super) fn of_subject(&self, name: &str) -> Option<&'static str> {
        match name.rsplit_once('-')? {
            (topic, "key" | "value") => self.of_topic(topic),
            (stem, "partitioning") => self.has_application(stem).then_some(STREAMS),
            _ => None,
        }
    }

    fn is_mirrored(&self, name: &str) -> bool {
        mirror_prefix(name).is_some()
            || self.mirrors.iter().any(|prefix| name == "heartbeats" || name.starts_with(prefix))
    }

    fn is_of_streams(&self, name: &str) -> bool {
        if streams_application(name).is_some() || FOREIGN_KEY_JOIN.iter().any(|part| name.contains(part)) {
            return true;
        }
        let Some((stem, role)) = name.rsplit_once('-').filter(|(stem, _)| stem.contains('-')) else { return false };
        let has_sibling = |role: &str| self.topics.contains_key(&format!("{stem}-{role}"));
        let topic = self.topics.get(name);
        let config = |key: &str| topic.and_then(|topic| topic.config.get(key)).map(String::as_str);
        // Kafka Streams sets both on every internal topic, even to the brokers' defaults.
        let has_policy = config("cleanup.policy").is_some();
        let has_settings = has_policy && config("message.timestamp.type") == Some("CreateTime");
        match role {
            "changelog" => {
                has_settings
                    || has_sibling("repartition")
                    || (self.has_application(stem) && (has_policy || topic.is_none()))
            }
            "repartition" => {
                has_settings
                    || has_sibling("changelog")
                    || self.has_application(stem)
                    || config("retention.ms") == Some("-1")
            }
            "questions" | "answers" => has_sibling("references-changelog"),
            _ => false,
        }
    }

    fn has_application(&self, stem: &str) -> bool {
        stem.match_indices('-').any(|(at, _)| self.applications.contains(&stem[..at]))
    }
}

/// Whether a name has the form `<application>-<store>-changelog` or `<application>-<name>-repartition`.
pub fn resembles_internal(name: &str) -> bool {
    matches!(name.rsplit_once('-'), Some((stem, "changelog" | "repartition")) if stem.contains('-'))
}

/// What precedes a name that Kafka Streams has generated.
fn streams_application(name: &str) -> Option<&str> {
    GENERATED.iter().filter_map(|part| name.find(part)).min().map(|at| &name[..at])
}

/// The alias and the separator in the name of an internal topic of `MirrorMaker` 2.
fn mirror_prefix(name: &str) -> Option<&str> {
    const SEPARATORS: [char; 3] = ['.', '_', '-'];
    let stem = name.strip_suffix("internal").filter(|stem| stem.ends_with(SEPARATORS))?;
    let kinds = ["mm2-configs", "mm2-offsets", "mm2-status", "mm2-offset-syncs"];
    let prefix = kinds.iter().find_map(|kind| stem.strip_prefix(kind)?.strip_prefix(SEPARATORS));
    prefix
        .or_else(|| stem.strip_suffix("checkpoints."))
        .filter(|prefix| prefix.len() > 1 && prefix.ends_with(SEPARATORS))
}
