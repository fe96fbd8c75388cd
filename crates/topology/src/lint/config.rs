//! Checks that the settings under `config` are known Kafka topic configs with valid values.

mod conflicts;

use std::collections::BTreeMap;

use schema::suggest::nearest;

use super::{subject, verb};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Cluster, Topic, Topology};
use crate::kafka::topic_config::{self, REMOVED, VENDORS, keys, needs_kafka_3};
use crate::rule::Rule;
use crate::source::Location;

const UNKNOWN_CONFIG: Rule = Rule {
    code: "topic::unknown-config",
    severity: Severity::Error,
    summary: "A key under `config` that is not a Kafka topic setting.",
    why: "Kafka refuses to create a topic with an unknown setting. Broker settings such as `log.retention.ms` have \
          different names at the topic level.",
    example: "\
topics: { clicks: { value: string, config: { retension.ms: 86400000 } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string, config: { retention.ms: 86400000 } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const CONFIG_VALUE: Rule = Rule {
    code: "topic::config-value",
    severity: Severity::Error,
    summary: "A setting under `config` with a value that Kafka rejects.",
    why: "Kafka refuses to create the topic, so `apply` would fail partway through.",
    example: "\
topics: { clicks: { value: string, config: { compression.type: zip } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
topics: { clicks: { value: string, config: { compression.type: gzip } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

const REMOVED_CONFIG: Rule = Rule {
    code: "topic::removed-config",
    severity: Severity::Error,
    summary: "A setting under `config` that Kafka 4.0 removed, in a topology that runs on Kafka 4.",
    why: "Kafka 4 refuses to create a topic with this setting.",
    example: "\
environments: { local: { cluster: { provider: kafka, version: \"4.3.1\" } } }
topics: { clicks: { value: string, config: { message.format.version: \"3.0\" } } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
    fix: "\
environments: { local: { cluster: { provider: kafka, version: \"4.3.1\" } } }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks] } }
",
};

pub(super) const RULES: &[Rule] = &[UNKNOWN_CONFIG, CONFIG_VALUE, REMOVED_CONFIG, conflicts::CONFLICT];

/// The value that Kafka uses for "unlimited".
const NO_LIMIT: &str = "9223372036854775807";
pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut groups: BTreeMap<(Location, &str), Vec<&Topic>> = BTreeMap::new();
    for topic in topology.existing_topics() {
        for (key, value) in &topic.config {
            groups.entry((value.location, key)).or_default().push(topic);
        }
    }
    for ((location, key), topics) in &groups {
        findings.extend(setting(topology, *location, key, topics));
    }
    conflicts::check(topology, findings);
}

fn setting(topology: &Topology, location: Location, key: &str, topics: &[&Topic]) -> Option<Diagnostic> {
    let value = &topics.first()?.config.get(key)?.value;
    if let Some(setting) = topic_config::find(key) {
        let is_accepted = setting.kind.allows(value) || (needs_kafka_3(key, value) && kafka_4(topology).is_none());
        return (!is_accepted).then(|| wrong_value(setting, value, location, topics));
    }
    if REMOVED.contains(&key) {
        return removed(topology, location, key, topics);
    }
    let is_external = topology.environments.iter().any(|known| matches!(known.cluster, Cluster::External(_)));
    if is_external && VENDORS.iter().any(|vendor| key.starts_with(vendor)) {
        return None;
    }
    let finding = UNKNOWN_CONFIG
        .finding(format!("{} {} the unknown setting `{key}`", subject(topics), verb(topics, "has", "have")))
        .label(location, format!("`{key}` is set here"))
        .note("Kafka refuses to create a topic with an unknown setting.");
    // Many topic settings have a broker equivalent with the prefix `log.`.
    let near =
        key.strip_prefix("log.").filter(|key| topic_config::find(key).is_some()).or_else(|| nearest(key, keys()));
    Some(match near {
        Some(near) => finding.help(format!("did you mean `{near}`?")),
        None => finding.help("remove it; Kafka's documentation lists the settings under \"Topic Configs\""),
    })
}

fn wrong_value(setting: &topic_config::Setting, value: &str, location: Location, topics: &[&Topic]) -> Diagnostic {
    let key = setting.key;
    let finding = CONFIG_VALUE
        .finding(format!("`{key}` of {} cannot be `{value}`", subject(topics)))
        .label(location, format!("expected {}", setting.kind))
        .note("Kafka refuses to create a topic with this value.");
    if let Some(meant) = crate::syntax::boolean(value).filter(|_| matches!(setting.kind, topic_config::Kind::Boolean)) {
        return finding.help(format!("write `{meant}`")).fix(location, meant);
    }
    match nearest(value, setting.kind.words().iter().copied()) {
        Some(near) => finding.help(format!("did you mean `{near}`?")),
        None if setting.default.is_empty() => finding,
        None if setting.default == NO_LIMIT => finding.help("remove the setting; the default is unlimited"),
        None => finding.help(format!("Kafka's default is `{}`", setting.default)),
    }
}

/// The first environment that is known to run Kafka 4, with a label for it.
fn kafka_4(topology: &Topology) -> Option<(Location, &'static str)> {
    topology.current_environments().find_map(|(_, environment)| match &environment.cluster {
        Cluster::Embedded(_) => Some((environment.declared, "the embedded cluster behaves like Kafka 4.3")),
        Cluster::Kafka(cluster) if !cluster.version.value.starts_with("3.") => {
            Some((cluster.version.location, "this version does not support the setting"))
        }
        _ => None,
    })
}

fn removed(topology: &Topology, location: Location, key: &str, topics: &[&Topic]) -> Option<Diagnostic> {
    let (place, text) = kafka_4(topology)?;
    Some(
        REMOVED_CONFIG
            .finding(format!(
                "{} {} the setting `{key}`, which Kafka 4.0 removed",
                subject(topics),
                verb(topics, "has", "have")
            ))
            .label(location, format!("`{key}` is set here"))
            .label(place, text)
            .help("remove it"),
    )
}
