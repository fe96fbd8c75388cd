//! Checks that heartbeats and the like get through the transformations and converters that a source has for its rows.
//!
//! All causes for one topic are one finding, because each remedy would otherwise only reveal the next cause.

use super::{SHORT_FORM, converters, setting_location};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{ConnectShape, Connector, Side, SourceTopic, SourceTopicRole, Topology};
use crate::rule::Rule;

pub(super) const HELPER_RECORDS: Rule = Rule {
    code: "connector::helper-records",
    severity: Severity::Warning,
    summary: "A transformation or a converter that fails on a source's heartbeats, schema changes or other metadata.",
    why: "These records take the same path as rows, but have other fields. The first one fails the task.",
    example: "\
topics: { erp: { value: bytes } }
connectors:
  cdc:
    class: MySqlConnector
    writes: [erp]
    config:
      topic.prefix: erp
      transforms: id
      transforms.id.type: org.apache.kafka.connect.transforms.ExtractField$Key
      transforms.id.field: id
",
    fix: "\
topics: { erp: { value: bytes } }
connectors:
  cdc:
    class: MySqlConnector
    writes: [erp]
    config:
      topic.prefix: erp
      transforms: id
      transforms.id.type: org.apache.kafka.connect.transforms.ExtractField$Key
      transforms.id.field: id
      transforms.id.predicate: rows
      predicates: rows
      predicates.rows.type: org.apache.kafka.connect.transforms.predicates.TopicNameMatches
      predicates.rows.pattern: 'erp[.].+[.].+'
",
};

/// Why the records of a helper topic fail the task.
pub(super) struct HelperFailure {
    cause: String,
    remedy: String,
    /// Whether the source still writes the topic after the remedy.
    keeps_topic: bool,
}

pub(super) fn failure(topology: &Topology, source: &Connector, implied: &SourceTopic) -> Option<HelperFailure> {
    let records = implied.role.is_helper().then_some(&implied.records)?;
    let converter =
        [Side::Key, Side::Value].into_iter().filter(|side| records.shape(*side) != ConnectShape::Unknown).find_map(
            |side| converters::known_class(topology, source, side).filter(|name| converters::takes_one_type(name)),
        );
    let transforms = records.failures.iter().map(|alias| format!("transformation `{alias}`"));
    let parts: Vec<String> = transforms.chain(converter.map(|name| format!("`{name}Converter`"))).collect();
    if parts.is_empty() {
        return None;
    }
    let remedy = match (converter, implied.role) {
        (Some(_), SourceTopicRole::SchemaChanges) => format!("set `{}: false`", implied.setting),
        (Some(_), SourceTopicRole::Notifications) => "remove `sink` from `notification.enabled.channels`".to_owned(),
        (Some(_), _) => format!("remove `{}`", implied.setting),
        (None, _) => predicate(source, &records.failures),
    };
    let cause = format!("would fail in {}", parts.join(" and in "));
    Some(HelperFailure { cause, remedy, keeps_topic: converter.is_none() })
}

/// The keys that limit transformations to the topics of tables.
fn predicate(source: &Connector, aliases: &[String]) -> String {
    let prefix = source.setting("topic.prefix").unwrap_or_default();
    let others = source.setting("predicates").map_or_default(|others| format!("{others},"));
    let uses: Vec<String> = aliases.iter().map(|alias| format!("`transforms.{alias}.predicate: rows`")).collect();
    format!(
        "transform only rows, before any router: set {}, `predicates: {others}rows`, \
         `predicates.rows.type: org.apache.kafka.connect.transforms.predicates.TopicNameMatches` and \
         `predicates.rows.pattern: '{prefix}[.].+[.].+'`",
        uses.join(", ")
    )
}

impl HelperFailure {
    pub(super) fn finding(self, source: &Connector, implied: &SourceTopic) -> Diagnostic {
        let help = if source.capture.is_some() { self.remedy } else { format!("{}; {SHORT_FORM}", self.remedy) };
        HELPER_RECORDS
            .finding(format!("the {} of connector `{}` {}", implied.role.noun(), source.name, self.cause))
            .label(setting_location(source, implied.setting), "these records do not have the fields of a row")
            .help(help)
    }

    /// Completes the finding that the topic is not declared.
    pub(super) fn added_to(self, finding: Diagnostic, declaration: &str) -> Diagnostic {
        let first = if self.keeps_topic { format!("{declaration}; then ") } else { String::new() };
        finding.note(format!("Its records {}.", self.cause)).help(format!("{first}{}; {SHORT_FORM}", self.remedy))
    }
}
