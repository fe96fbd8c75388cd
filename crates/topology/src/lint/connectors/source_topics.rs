//! Checks that a source declares the topics which its configuration implies, and that its helper topics can do their job.

use super::{UNDECLARED_TOPIC, helper_records, setting_location};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Connector, SourceModel, SourceTopic, SourceTopicRole as Role, Topic, TopicId, Topology};
use crate::rule::Rule;

pub(super) const IMPLIED_TOPIC: Rule = Rule {
    code: "connector::implied-topic",
    severity: Severity::Warning,
    summary: "A helper topic of a source, or the result of its router, that is not in its `writes`.",
    why: "Such a topic gets no ACLs and is not created. Unless something else creates it, the source delivers no \
          further record.",
    example: "\
topics: { erp.sales.orders: { value: bytes, external: true } }
connectors:
  cdc: { class: MySqlConnector, writes: [erp.sales.orders], config: { topic.prefix: erp } }
",
    fix: "\
topics: { erp.sales.orders: { value: bytes, external: true } }
connectors:
  cdc: { class: MySqlConnector, writes: [erp.sales.orders], config: { topic.prefix: erp, include.schema.changes: false } }
",
};

pub(super) const HELPER_TOPIC: Rule = Rule {
    code: "connector::helper-topic",
    severity: Severity::Warning,
    summary: "A topic for a source's schema history, signals or offsets whose settings do not suit that use.",
    why: "Debezium reads its whole schema history at each start, and fails if a part has expired. It reads only \
          partition 0 of the history and of the signals. A worker refuses an offset topic that is not compacted.",
    example: "\
topics: { history: { value: bytes, partitions: 1, retention: 7d } }
connectors: { cdc: { class: MySqlConnector, writes: [history], config: { schema.history.internal.kafka.topic: history } } }
",
    fix: "\
topics: { history: { value: bytes, partitions: 1, retention: forever } }
connectors: { cdc: { class: MySqlConnector, writes: [history], config: { schema.history.internal.kafka.topic: history } } }
",
};

/// Debezium takes a retention of five years for unlimited.
const MIN_HISTORY_RETENTION_MS: u64 = 5 * 365 * 24 * 60 * 60 * 1000;

pub(super) fn check(topology: &Topology, source: &Connector, model: &SourceModel, findings: &mut Vec<Diagnostic>) {
    for (index, implied) in model.topics.iter().enumerate() {
        if model.topics[..index].iter().any(|earlier| earlier.name == implied.name) {
            continue;
        }
        let failure = helper_records::failure(topology, source, implied);
        match (topology.declared_source_topic(source, implied), failure) {
            (Some(_), Some(failure)) => findings.push(failure.finding(source, implied)),
            (Some(id), None) => {
                findings.extend(missing_prefix(topology, source, implied, id));
                findings.extend(unsuitable_settings(source, implied.role, &topology[id]));
            }
            (None, failure) => {
                let finding = undeclared(source, model, implied);
                let remedy = declaration(implied);
                findings.push(match failure {
                    Some(failure) => failure.added_to(finding, &remedy),
                    None => finding.help(remedy),
                });
            }
        }
    }
}

fn undeclared(source: &Connector, model: &SourceModel, implied: &SourceTopic) -> Diagnostic {
    let SourceTopic { name, role, setting, .. } = implied;
    // Any other topic is a warning, because manifests of earlier versions rely on brokers or workers that create it.
    let is_named = match role {
        Role::Records => true,
        Role::Table | Role::Heartbeat => {
            source.class.value.starts_with("io.debezium.") && source.setting("topic.heartbeat.name").is_none()
        }
        _ => false,
    };
    let rule = if is_named && !model.may_route() { &UNDECLARED_TOPIC } else { &IMPLIED_TOPIC };
    let usage = if role.is_helper() {
        format!("needs topic `{name}` for its {}", role.noun())
    } else {
        format!("writes topic `{name}`")
    };
    let label = match source.setting(setting) {
        Some(_) => "this implies the topic".to_owned(),
        None => format!("the default of `{setting}` implies the topic"),
    };
    rule.finding(format!("connector `{}` {usage}, which is not in its `writes`", source.name))
        .label(setting_location(source, setting), label)
}

/// How to declare a topic.
fn declaration(implied: &SourceTopic) -> String {
    let SourceTopic { name, role, setting, .. } = implied;
    let declare = |name: &str, keys: &str| {
        format!("declare topic `{name}: {{ key: bytes, value: bytes{keys} }}` and add it to `writes`")
    };
    match role {
        Role::Table | Role::Records => format!("declare the topic and add it to `writes`, or correct `{setting}`"),
        Role::Heartbeat if let Some(name) = name.strip_prefix("__debezium-") => {
            format!("set `topic.heartbeat.prefix: heartbeat`, {}", declare(name, ""))
        }
        Role::SchemaChanges => format!("set `{setting}: false`, or {}", declare(name, "")),
        Role::History => declare(name, ", partitions: 1, cleanup: delete, retention: forever"),
        Role::Signals => declare(name, ", partitions: 1"),
        Role::Offsets => declare(name, ", cleanup: compact"),
        _ => declare(name, ""),
    }
}

/// Checks a topic that the transformation which adds the environment's prefix does not reach. The short form adds it to
/// the topics that it implies.
fn missing_prefix(topology: &Topology, source: &Connector, implied: &SourceTopic, id: TopicId) -> Option<Diagnostic> {
    let SourceTopic { name, role, setting, .. } = implied;
    let expected = topology.name_in_environment(id);
    (role.has_own_client() && (source.capture.is_none() || *role == Role::Offsets) && *name != expected).then(|| {
        IMPLIED_TOPIC
            .finding(format!("connector `{}` uses topic `{name}` instead of `{expected}` for its {}", source.name, role.noun()))
            .label(setting_location(source, setting), "the prefix is not added to this name")
            .note("Environments on one cluster would share the topic.")
            .help(format!(
                "set `{setting}: {expected}` under `connectors` in the environment; if the connector has already run, set \
                 `prefixed: false` for the topic there instead"
            ))
    })
}

fn unsuitable_settings(source: &Connector, role: Role, topic: &Topic) -> Option<Diagnostic> {
    if topic.external.is_some() {
        return None;
    }
    let setting = |key: &str| topic.config.get(key).map(|value| value.value.as_str());
    let cleanup = setting("cleanup.policy").unwrap_or("delete");
    let is_unlimited = |ms: &str| ms == "-1" || ms.parse::<u64>().is_ok_and(|ms| ms >= MIN_HISTORY_RETENTION_MS);
    let partitions = (topic.partitions.value.get() > 1, "has several partitions", "partitions: 1");
    let mut faults = match role {
        Role::History => vec![
            (!setting("retention.ms").is_some_and(is_unlimited), "can expire", "retention: forever"),
            (
                setting("retention.bytes").is_some_and(|bytes| bytes != "-1"),
                "has a size limit",
                "config: { retention.bytes: -1 }",
            ),
            (cleanup.contains("compact"), "is compacted", "cleanup: delete"),
            partitions,
        ],
        Role::Signals => vec![partitions],
        Role::Offsets => vec![(cleanup != "compact", "deletes old records", "cleanup: compact")],
        _ => return None,
    };
    faults.retain(|(applies, ..)| *applies);
    let (faults, keys): (Vec<&str>, Vec<&str>) = faults.into_iter().map(|(_, fault, key)| (fault, key)).unzip();
    let why = match role {
        Role::History => "At each start, the connector needs every record of partition 0. They have no keys.",
        Role::Signals => "The connector reads only partition 0.",
        _ => "A worker refuses such a topic.",
    };
    (!faults.is_empty()).then(|| {
        let subject = format!("topic `{}`, the {} of connector `{}`,", topic.name, role.noun(), source.name);
        HELPER_TOPIC
            .finding(format!("{subject} {}", faults.join(" and ")))
            .label(topic.declared, "this topic")
            .note(why)
            .help(format!("set `{}` on the topic", keys.join(", ")))
    })
}
