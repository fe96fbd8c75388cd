//! Checks that the converters of a connector write and read the types of its topics.
//!
//! A converter knows nothing of a topic's schema, so a source with the wrong one fills the topic with records that no
//! consumer can decode. A class that is not Apache Kafka's or Confluent's is not judged.

use schema::Format;

use super::schema_content::{self, LOST_PROPERTY, Loss};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Connector, ConnectorKind, Payload, Side, Topic, TopicId, Topology, converter_key};
use crate::rule::Rule;

pub(super) const MISMATCH: Rule = Rule {
    code: "connector::converter",
    severity: Severity::Error,
    summary: "A converter that does not fit the type of a topic, is not stated, or would not get its settings.",
    why: "A source would write records that the topic's consumers cannot decode, and a sink would fail or pass on \
          garbled values. A worker ignores the settings of a converter unless the connector also names its class.",
    example: "\
schemas: { order: schemas/order.avsc }
topics: { orders: { value: order, external: true } }
connectors:
  archive: { class: FileStreamSink, reads: [orders], config: { value.converter: org.apache.kafka.connect.json.JsonConverter } }
",
    fix: "\
schemas: { order: schemas/order.avsc }
topics: { orders: { value: order, external: true } }
connectors:
  archive:
    class: FileStreamSink
    reads: [orders]
    config:
      value.converter: io.confluent.connect.avro.AvroConverter
      value.converter.schema.registry.url: \"${TOPOLOGY_SCHEMA_REGISTRY_URL}\"
",
};

pub(super) const NULL_REPLACED: Rule = Rule {
    code: "connector::null-replaced",
    severity: Severity::Error,
    summary: "A connector whose `JsonConverter` knows the fields of a record, and does not set `replace.null.with.default`.",
    why: "By default `JsonConverter` replaces a null by the default value of its field, such as that of a database column.",
    example: "\
schemas: { note: titled.json }
topics: { notes: { value: note, framing: none, external: true } }
connectors:
  cdc: { class: PostgresConnector, writes: [notes], config: { value.converter: Json, value.converter.schemas.enable: false } }
",
    fix: "\
schemas: { note: titled.json }
topics: { notes: { value: note, framing: none, external: true } }
connectors:
  cdc:
    class: PostgresConnector
    writes: [notes]
    config: { value.converter: Json, value.converter.schemas.enable: false, value.converter.replace.null.with.default: false }
",
};

pub(super) const NULL_MAY_BE_REPLACED: Rule = Rule {
    code: "connector::null-may-be-replaced",
    severity: Severity::Warning,
    summary: "`JsonConverter` on a topic of `bytes`, or a transformation of Debezium's records, without `replace.null.with.default`.",
    why: "If a field of its records has a default, such as that of a database column, either replaces a null by it.",
    example: "\
topics: { rows: { value: bytes, external: true } }
connectors: { copy: { class: JdbcSinkConnector, reads: [rows], config: { value.converter: Json } } }
",
    fix: "\
topics: { rows: { value: bytes, external: true } }
connectors:
  copy: { class: JdbcSinkConnector, reads: [rows], config: { value.converter: Json, value.converter.replace.null.with.default: false } }
",
};

const JSON: &str = "org.apache.kafka.connect.json.JsonConverter";

/// The converter of one side of a connector.
struct Converter<'t> {
    topology: &'t Topology,
    connector: &'t Connector,
    side: Side,
    /// `key.converter` or `value.converter`.
    key: &'static str,
    /// The class that the connector's configuration has, as written or derived.
    own_class: Option<&'t str>,
}

pub(super) fn check(topology: &Topology, connector: &Connector, findings: &mut Vec<Diagnostic>) {
    let topics = topology.data_topics(connector);
    let helpers = topology.source_helpers(connector).into_iter().filter(|(_, role)| !role.has_own_client());
    let converted: Vec<TopicId> = topics.iter().copied().chain(helpers.map(|(topic, _)| topic)).collect();
    for side in [Side::Key, Side::Value] {
        let converter = Converter::new(topology, connector, side);
        let mismatch = converted.iter().find_map(|topic| converter.mismatch(&topology[*topic]));
        findings.extend(mismatch.or_else(|| converter.ignored_setting()).or_else(|| converter.replaced_nulls(&topics)));
    }
    if has_debezium_records(topology, connector) {
        let aliases = connector.setting("transforms").unwrap_or_default().split(',');
        findings.extend(aliases.filter_map(|alias| replacing_transformation(connector, alias.trim())));
    }
}

/// The [short name](short_name) of the converter of one side of a connector, if it is a known one.
pub(super) fn known_class<'t>(topology: &'t Topology, connector: &'t Connector, side: Side) -> Option<&'t str> {
    short_name(
        Converter::new(topology, connector, side)
            .own_class
            .or_else(|| topology.worker_property(converter_key(side)))?,
    )
}

/// Whether the converter with this short name refuses both structures and strings.
pub(super) fn takes_one_type(name: &str) -> bool {
    ["Boolean", "ByteArray", "Double", "Float", "Integer", "Long", "Short"].contains(&name)
}

/// Whether the records of a connector have the schemas of Debezium, whose fields have the defaults of their columns.
fn has_debezium_records(topology: &Topology, connector: &Connector) -> bool {
    let is_debezium = |it: &Connector| it.class.value.starts_with("io.debezium.");
    let feeds = |source: &Connector| source.writes().any(|out| connector.reads().any(|own| own.value == out.value));
    is_debezium(connector) || topology.existing_connectors().any(|source| is_debezium(source) && feeds(source))
}

/// Checks a transformation of values that replaces nulls as the converter does.
fn replacing_transformation(connector: &Connector, alias: &str) -> Option<Diagnostic> {
    const REPLACING: [&str; 9] = [
        "Cast$Value",
        "ExtractField$Value",
        "ExtractNewRecordState",
        "HeaderFrom$Value",
        "InsertField$Value",
        "MaskField$Value",
        "ReplaceField$Value",
        "SetSchemaMetadata$Value",
        "TimestampConverter$Value",
    ];
    let class = &connector.config.get(&format!("transforms.{alias}.type"))?.value;
    let key = format!("transforms.{alias}.replace.null.with.default");
    (REPLACING.contains(&class.value.written().rsplit('.').next()?) && connector.setting(&key).is_none()).then(|| {
        let subject = format!("transformation `{alias}` of connector `{}`", connector.name);
        NULL_MAY_BE_REPLACED
            .finding(format!("{subject} would replace each null by the default of its field"))
            .label(class.location, "this transformation")
            .help(format!("set `{key}: false`, or `true` if that is intended"))
    })
}

impl<'t> Converter<'t> {
    fn new(topology: &'t Topology, connector: &'t Connector, side: Side) -> Self {
        let key = converter_key(side);
        let derived =
            || topology.default_converter(connector, side).filter(|_| topology.worker_property(key).is_none());
        Self { topology, connector, side, key, own_class: connector.setting(key).or_else(derived) }
    }

    /// A setting of the converter, which comes from the same place as its class.
    fn setting(&self, name: &str) -> Option<&'t str> {
        let key = format!("{}.{name}", self.key);
        if self.own_class.is_some() { self.connector.setting(&key) } else { self.topology.worker_property(&key) }
    }

    fn finding(&self, rule: &Rule, what: &str, help: String) -> Diagnostic {
        let Self { connector, key, .. } = self;
        let location = connector.config.get(*key).map_or(connector.declared, |entry| entry.value.location);
        rule.finding(format!("`{key}` of connector `{}` {what}", connector.name))
            .label(location, "this converter")
            .help(help)
    }

    fn ignored_setting(&self) -> Option<Diagnostic> {
        let prefix = format!("{}.", self.key);
        let name =
            self.connector.config.keys().find(|name| name.starts_with(&prefix)).filter(|_| self.own_class.is_none())?;
        let what = format!("is not set, so a worker ignores `{name}`");
        Some(self.finding(&MISMATCH, &what, format!("add `{}: CLASS` to its `config`", self.key)))
    }

    /// Checks whether `JsonConverter` would replace the nulls in a value. It does so in both directions, if it has a schema.
    fn replaced_nulls(&self, topics: &[TopicId]) -> Option<Diagnostic> {
        let Self { topology, connector, key, .. } = self;
        let class = self.own_class.or_else(|| topology.worker_property(key));
        // Most workers default to `JsonConverter`.
        let is_json =
            class.map_or_else(|| has_debezium_records(topology, connector), |it| short_name(it) == Some("Json"));
        let has_defaults = connector.kind == ConnectorKind::Source
            || (!self.is_plain() && self.setting("schema.content").is_none_or(|it| it.contains("\"default\"")));
        if self.side == Side::Key || !is_json || !has_defaults || self.setting("replace.null.with.default").is_some() {
            return None;
        }
        let values = topics.iter().map(|topic| topology[*topic].value.value);
        let rules = values.filter_map(|value| match value {
            Payload::Schema(_) | Payload::OneOf(_) => Some(&NULL_REPLACED),
            Payload::Bytes => Some(&NULL_MAY_BE_REPLACED),
            _ => None,
        });
        let rule = rules.max_by_key(|rule| rule.severity)?;
        let class = if self.own_class.is_some() { String::new() } else { format!("`{key}: {JSON}` and ") };
        let help = format!("set {class}`{key}.replace.null.with.default: false`, or `true` if that is intended");
        Some(self.finding(rule, "would replace each null by the default of its field", help))
    }

    /// Whether `JsonConverter` has no envelope with a schema.
    fn is_plain(&self) -> bool {
        self.setting("schemas.enable").is_some_and(|flag| flag.trim().eq_ignore_ascii_case("false"))
    }

    fn mismatch(&self, topic: &Topic) -> Option<Diagnostic> {
        let payload = if self.side == Side::Key { &topic.key } else { &topic.value };
        let (fitting, others) = self.fitting(topic, payload.value)?;
        let labelled =
            |finding: Diagnostic| finding.label(payload.location, format!("the type of topic `{}`", topic.name));
        let Some(class) = self.own_class.or_else(|| self.topology.worker_property(self.key)) else {
            let what = format!("is not set, and the workers' default may not fit topic `{}`", topic.name);
            let help =
                format!("add `{}: {fitting}` to its `config`, or state the default in `connect.config`", self.key);
            let can_be_plain = self.connector.mirror.is_some() && short_name(fitting) == Some("JsonSchema");
            let help = if can_be_plain {
                format!("set `{}: none` on the topic, or {help}", self.side.framing_key())
            } else {
                help
            };
            return Some(labelled(self.finding(&MISMATCH, &what, help)));
        };
        let name = short_name(class)?;
        if name == "Json" && topic.is_unframed(self.side) && !self.is_plain_message(topic) && !self.is_double(topic) {
            return self.json_settings(topic).map(labelled);
        }
        // `ByteArrayConverter` passes the bytes of a record on unchanged.
        if name == "ByteArray" || Some(name) == short_name(fitting) || others.contains(&name) {
            return None;
        }
        let is_json = name == "Json" && short_name(fitting) == Some("JsonSchema");
        let framing = self.side.framing_key();
        let alternative = if is_json { format!(", or set `{framing}: none` on the topic") } else { String::new() };
        let (what, help) = (format!("does not fit topic `{}`", topic.name), format!("use `{fitting}`{alternative}"));
        Some(labelled(self.finding(&MISMATCH, &what, help)))
    }

    /// The class for a type, and the short names of other classes that fit it. `None` if every converter does.
    fn fitting(&self, topic: &Topic, payload: Payload) -> Option<(&'static str, &'static [&'static str])> {
        Some(match payload {
            Payload::Nothing | Payload::Bytes => return None,
            Payload::String => ("org.apache.kafka.connect.storage.StringConverter", &["Json"]),
            Payload::Int => ("org.apache.kafka.connect.converters.IntegerConverter", &[]),
            Payload::Long => ("org.apache.kafka.connect.converters.LongConverter", &[]),
            _ if self.is_double(topic) => ("org.apache.kafka.connect.converters.DoubleConverter", &[]),
            _ if self.is_plain_message(topic) => ("org.apache.kafka.connect.converters.ByteArrayConverter", &[]),
            _ if topic.is_unframed(self.side) => (JSON, &["String"]),
            Payload::Schema(_) | Payload::OneOf(_) => {
                let schema = *self.topology.schemas_of(payload).first()?;
                match self.topology.files.get(&self.topology[schema].source)?.format {
                    Format::Avro => ("io.confluent.connect.avro.AvroConverter", &[]),
                    Format::Protobuf => ("io.confluent.connect.protobuf.ProtobufConverter", &[]),
                    Format::Json => ("io.confluent.connect.json.JsonSchemaConverter", &[]),
                }
            }
        })
    }

    fn is_double(&self, topic: &Topic) -> bool {
        self.side == Side::Value && topic.has_double_values
    }

    fn is_plain_message(&self, topic: &Topic) -> bool {
        self.side == Side::Value && self.topology.plain_message(topic).is_some()
    }

    /// Checks the settings of `JsonConverter` for a topic of plain JSON.
    fn json_settings(&self, topic: &Topic) -> Option<Diagnostic> {
        let (key, is_source) = (self.key, self.connector.kind == ConnectorKind::Source);
        if self.is_plain() || self.connector.derives(&format!("{key}.schema.content")) {
            return None;
        }
        let Some(content) = self.setting("schema.content").filter(|_| !is_source) else {
            let what =
                format!("wraps each record in `schema` and `payload`, which topic `{}` does not have", topic.name);
            let alternative = if is_source { String::new() } else { format!(", or give it `{key}.schema.content`") };
            return Some(self.finding(&MISMATCH, &what, format!("set `{key}.schemas.enable: false`{alternative}")));
        };
        let Loss { path, needs } = schema_content::loss(self.topology, topic, content)?;
        let (verb, help) = match needs {
            Some(name) => ("change", format!("give it the type `{name}` in `{key}.schema.content`")),
            None => (
                "drop",
                format!("add it to `{key}.schema.content`; the transformation `ReplaceField` can omit it again"),
            ),
        };
        Some(self.finding(&LOST_PROPERTY, &format!("would {verb} `{path}` of topic `{}`", topic.name), help))
    }
}

/// The name of a known converter without its package and `Converter`, which a worker also accepts as an alias.
fn short_name(class: &str) -> Option<&str> {
    const KNOWN: [&str; 12] = [
        "Avro",
        "Boolean",
        "ByteArray",
        "Double",
        "Float",
        "Integer",
        "Json",
        "JsonSchema",
        "Long",
        "Protobuf",
        "Short",
        "String",
    ];
    let (package, name) = class.trim().rsplit_once('.').unwrap_or(("", class.trim()));
    let is_standard =
        package.is_empty() || ["org.apache.kafka.", "io.confluent."].iter().any(|it| package.starts_with(it));
    Some(name.strip_suffix("Converter").unwrap_or(name)).filter(|name| is_standard && KNOWN.contains(name))
}
