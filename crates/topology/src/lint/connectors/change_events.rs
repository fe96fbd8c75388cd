//! Checks that the keys and values which Debezium gives its converters are what the topics of its tables declare.

use schema::avro::NamedKind;
use serde_json::Value;

use super::{SHORT_FORM, converters, setting_location};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    ConnectShape, Connector, DatabaseKind, Operation, Payload, Processor, Service, Side, SourceModel, SourceRecords,
    StageId, TopicId, Topology,
};
use crate::rule::Rule;

pub(super) const RECORD_SHAPE: Rule = Rule {
    code: "connector::record-shape",
    severity: Severity::Warning,
    summary: "A topic of Debezium whose key or value is not what the source writes.",
    why: "Debezium's key is a structure of the primary key's columns, and its value is a change event with `before` \
          and `after`. As a string, the key is `Struct{id=1}`, which no join finds.",
    example: "\
topics: { erp.sales.orders: { key: string, value: bytes, external: true } }
connectors: { cdc: { class: MySqlConnector, writes: [erp.sales.orders], config: { topic.prefix: erp, include.schema.changes: false } } }
",
    fix: "\
topics: { erp.sales.orders: { key: string, value: bytes, external: true } }
connectors:
  cdc:
    class: MySqlConnector
    writes: [erp.sales.orders]
    config:
      topic.prefix: erp
      include.schema.changes: false
      transforms: id
      transforms.id.type: org.apache.kafka.connect.transforms.ExtractField$Key
      transforms.id.field: id
",
};

pub(super) const TOAST_PLACEHOLDER: Rule = Rule {
    code: "connector::toast-placeholder",
    severity: Severity::Warning,
    summary: "A source for PostgreSQL that does not read unchanged large values again.",
    why: "PostgreSQL stores a value of more than about 2 kB separately (TOAST), and omits it from an update of other \
          columns unless the table has `REPLICA IDENTITY FULL`. Debezium then writes `__debezium_unavailable_value`.",
    example: "\
topics: { db.public.orders: { value: bytes, external: true } }
connectors: { cdc: { class: PostgresConnector, writes: [db.public.orders], config: { topic.prefix: db } } }
",
    fix: "\
topics: { db.public.orders: { value: bytes, external: true } }
connectors:
  cdc: { class: PostgresConnector, writes: [db.public.orders], config: { topic.prefix: db, replica.identity.autoset.values: \".*:FULL\" } }
",
};

const EXTRACT_KEY: &str = "for a primary key of one column, add the transformation \
                           `org.apache.kafka.connect.transforms.ExtractField$Key` with that `field`";
const UNWRAP: &str = "add the transformation `io.debezium.transforms.ExtractNewRecordState` with \
                      `delete.tombstone.handling.mode: delete-to-tombstone` and `replace.null.with.default: false`";

/// The topic of a table, and what its source writes there.
struct TableTopic<'t> {
    topology: &'t Topology,
    source: &'t Connector,
    id: TopicId,
    records: SourceRecords,
    key_converter: Option<&'t str>,
    value_converter: Option<&'t str>,
}

pub(super) fn check(topology: &Topology, source: &Connector, model: &SourceModel, findings: &mut Vec<Diagnostic>) {
    // Debezium requires this key, so a class without it only has a similar name.
    if model.database.is_none() || source.setting("topic.prefix").is_none() {
        return;
    }
    let [key_converter, value_converter] =
        [Side::Key, Side::Value].map(|side| converters::known_class(topology, source, side));
    let table = |id: TopicId| {
        Some(TableTopic {
            topology,
            source,
            id,
            key_converter,
            value_converter,
            records: model.table_records(topology[id].name.as_str())?,
        })
    };
    let tables: Vec<TableTopic<'_>> = topology.data_topics(source).into_iter().filter_map(table).collect();
    // The tables share their transformations, so one finding stands for all.
    findings.extend(tables.iter().find_map(TableTopic::key));
    findings.extend(tables.iter().find_map(TableTopic::value));
    findings.extend(tables.iter().find_map(TableTopic::deletions));
    if model.database == Some(DatabaseKind::PostgreSql) && tables.iter().any(|table| !table.records.is_outbox) {
        findings.extend(toast_placeholder(source));
    }
}

impl TableTopic<'_> {
    fn key(&self) -> Option<Diagnostic> {
        let topic = &self.topology[self.id];
        let (what, remedy) = match (self.records.key, topic.key.value, self.key_converter) {
            (ConnectShape::Columns, Payload::Int | Payload::Long, Some(_)) => {
                ("a structure, not a number,", EXTRACT_KEY)
            }
            (ConnectShape::Columns, Payload::String, Some("String")) => ("text such as `Struct{id=1}`", EXTRACT_KEY),
            (ConnectShape::Columns | ConnectShape::Column, Payload::String, Some("Json")) if self.is_looked_up() => (
                "JSON text, which a join does not find by a column's value,",
                if self.source.capture.is_some() {
                    "remove the `key` of the topic, and run `topology connectors schemas`"
                } else {
                    "give the key a JSON Schema and `key_framing: none`, or use `ExtractField$Key` and `StringConverter`"
                },
            ),
            (ConnectShape::Columns, Payload::Schema(_), Some("String")) => {
                ("text such as `Struct{id=1}`", "use `JsonConverter`")
            }
            (ConnectShape::Column, key, _) if self.fields(key).is_some() => {
                ("one column, not a record,", "remove `ExtractField$Key`")
            }
            _ => return None,
        };
        Some(self.finding(Side::Key, what, remedy))
    }

    fn value(&self) -> Option<Diagnostic> {
        let payload = self.topology[self.id].value.value;
        let fields = self.fields(payload).unwrap_or_default();
        let has = |name: &str| fields.iter().any(|field| field == name);
        let (what, remedy) = match (self.records.value, self.value_converter) {
            (ConnectShape::Columns | ConnectShape::Envelope, Some("String")) if payload != Payload::Bytes => {
                ("text such as `Struct{id=1}`", "use `JsonConverter`")
            }
            (ConnectShape::Columns | ConnectShape::Envelope, Some(name)) if converters::takes_one_type(name) => {
                ("a structure, which its converter refuses,", "use `JsonConverter`")
            }
            (ConnectShape::Envelope, _) if !fields.is_empty() && !["before", "after", "op"].into_iter().any(has) => {
                ("a change event, not a row,", UNWRAP)
            }
            (ConnectShape::Columns, _) if has("after") && has("op") => {
                ("a row, not a change event,", "remove `ExtractNewRecordState`")
            }
            _ => return None,
        };
        Some(self.finding(Side::Value, what, remedy))
    }

    fn deletions(&self) -> Option<Diagnostic> {
        let alias = self.records.null_deletions.as_ref()?;
        let is_json = self.value_converter == Some("Json");
        (is_json && self.topology[self.id].value.value != Payload::Bytes).then(|| {
            let remedy = format!("set `transforms.{alias}.delete.tombstone.handling.mode: delete-to-tombstone`");
            self.finding(Side::Value, "the JSON literal `null` for a deleted row", &remedy)
                .note("That is no tombstone: it deletes nothing, and is a poison record for a consumer with a schema.")
        })
    }

    fn finding(&self, side: Side, what: &str, remedy: &str) -> Diagnostic {
        let topic = &self.topology[self.id];
        let (noun, payload) = if side == Side::Key { ("key", &topic.key) } else { ("value", &topic.value) };
        RECORD_SHAPE
            .finding(format!("connector `{}` writes {what} as the {noun} of topic `{}`", self.source.name, topic.name))
            .label(setting_location(self.source, "transforms"), "this determines what it writes")
            .label(payload.location, format!("the declared {noun}"))
            .help(if self.source.capture.is_some() { remedy.to_owned() } else { format!("{remedy}; {SHORT_FORM}") })
    }

    /// Whether a join compares the keys of the topic with keys that no connector has written.
    fn is_looked_up(&self) -> bool {
        // A table whose key is not declared has the finding `connector::untyped-table`.
        if self.topology.captured_tables().any(|table| table.name.location == self.topology[self.id].key.location) {
            return false;
        }
        let connectors = self.topology.existing_connectors().flat_map(Connector::writes);
        // A processor can pass on the keys of a connector.
        let processors = self.topology.services.iter().filter(|it| it.processor().is_some()).flat_map(Service::writes);
        let may_be_json: Vec<TopicId> = connectors.chain(processors).map(|topic| topic.value).collect();
        self.topology.processors().any(|(_, processor)| {
            processor.flow.iter().any(|stage| {
                let (Operation::Join(join), [one, other]) = (&stage.operation, &stage.inputs[..]) else { return false };
                let one = if join.on.is_some() { None } else { key_topic(processor, one.value) };
                let other = key_topic(processor, other.value);
                [(one, other), (other, one)].into_iter().any(|(own, partner)| {
                    own == Some(self.id) && partner.is_none_or(|topic| !may_be_json.contains(&topic))
                })
            })
        })
    }

    /// The names of the fields of an Avro record, or of the properties of a JSON Schema.
    fn fields(&self, payload: Payload) -> Option<Vec<String>> {
        let Payload::Schema(id) = payload else { return None };
        let schema = &self.topology[id];
        if let Some(root) = schema.avro_root() {
            let NamedKind::Record(fields) = &self.topology.avro.get(root).kind else { return None };
            return Some(fields.iter().map(|field| field.name.to_string()).collect());
        }
        let document: Value = serde_json::from_str(&self.topology.files.get(&schema.source)?.text).ok()?;
        Some(document.get("properties")?.as_object()?.keys().cloned().collect())
    }
}

/// The topic whose keys a stage has; `None` if the flow computes them.
fn key_topic(processor: &Processor, mut id: StageId) -> Option<TopicId> {
    // The limit ends the search in a flow that has a cycle.
    for _ in &processor.flow {
        let stage = processor.stage(id);
        match &stage.operation {
            Operation::Source { topic } | Operation::Table { topic: Some(topic), .. } | Operation::Global { topic } => {
                return Some(topic.value);
            }
            Operation::KeyBy { .. } => return None,
            _ => id = stage.inputs.first()?.value,
        }
    }
    None
}

fn toast_placeholder(source: &Connector) -> Option<Diagnostic> {
    let reselects = source.setting("post.processors").unwrap_or_default().split(',').map(str::trim).any(|alias| {
        // Older versions of Debezium have no `post.processors.` before the alias.
        let own = |name: &str| {
            source
                .setting(&format!("post.processors.{alias}.{name}"))
                .or_else(|| source.setting(&format!("{alias}.{name}")))
        };
        own("type").is_some_and(|class| class.ends_with(".ReselectColumnsPostProcessor"))
            && own("reselect.unavailable.values") != Some("false")
    });
    let identities = source.setting("replica.identity.autoset.values").unwrap_or_default();
    let is_full = |pattern: &str| {
        identities
            .split(',')
            .any(|entry| entry.trim().replace('\\', "").eq_ignore_ascii_case(&format!("{pattern}:FULL")))
    };
    let tables = source.setting("table.include.list").unwrap_or(".*").replace('\\', "");
    (!reselects && !is_full(".*") && !tables.split(',').map(str::trim).all(is_full)).then(|| {
        TOAST_PLACEHOLDER
            .finding(format!("connector `{}` may replace large values by `__debezium_unavailable_value`", source.name))
            .label(setting_location(source, "post.processors"), "an update of another column omits a large value (TOAST)")
            .help(
                "set `post.processors: reselect`, \
                 `post.processors.reselect.type: io.debezium.processors.reselect.ReselectColumnsPostProcessor` and \
                 `post.processors.reselect.reselect.null.values: false`, as the short form with `tables` does; or allow this \
                 finding if every table has `REPLICA IDENTITY FULL`",
            )
    })
}
