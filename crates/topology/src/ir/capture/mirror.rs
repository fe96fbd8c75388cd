//! The configuration of a JDBC sink: the schemas of plain JSON, and the keys that `table` stands for.

use schema::Document;

use super::{Expansion, JSON_CONVERTER, connect_schema, is_json_converter};
use crate::internal::ir::{ConfigText, Connector, Payload, Side, Topology, converter_key};
use crate::source::Spanned;

/// The table in which a sink has one row for each key of its topic.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Mirror {
    pub(crate) table: Spanned<String>,
    /// The column of a key that is not a record.
    pub(crate) key_column: Option<Spanned<String>>,
}

impl Mirror {
    pub(crate) const CLASS: &str = "io.debezium.connector.jdbc.JdbcSinkConnector";
}

const UPSERTS: &[(&str, &str)] = &[
    ("insert.mode", "upsert"),
    ("delete.enabled", "true"),
    ("primary.key.mode", "record_key"),
    ("quote.identifiers", "true"),
];

/// The first lets PostgreSQL read a string as a decimal or an enum. The others keep MySQL and MariaDB from reading an instant in
/// the server's time zone. Each driver ignores those that it does not know.
const DRIVER_PROPERTIES: &str = "stringtype=unspecified;connectionTimeZone=UTC;forceConnectionTimeZoneToSession=true";

pub(super) fn expand(topology: &Topology, sink: &Connector, config: &mut Expansion) {
    for side in [Side::Key, Side::Value] {
        let key = converter_key(side);
        if let Some(Ok(content)) = topology.sink_schema(sink, side) {
            config.add(key, JSON_CONVERTER);
            config.add(&format!("{key}.schema.content"), ConfigText::escaped(&content).written());
        } else if let Some(class) = sink.mirror.as_ref().and_then(|_| topology.default_converter(sink, side)) {
            config.add(key, class);
        }
    }
    let has_derived_schema = config.config.len() > sink.config.len();
    if sink.mirror.is_some() || (has_derived_schema && sink.class.value == Mirror::CLASS) {
        config.add("hibernate.agroal.jdbcProperties", DRIVER_PROPERTIES);
        // The default parses JSON, and the sink then fails on the headers of a changed composite key.
        config.add("header.converter", "org.apache.kafka.connect.storage.StringConverter");
    }
    let Some(mirror) = &sink.mirror else { return };
    config.add("collection.name.format", &mirror.table.value);
    config.add_all("", UPSERTS);
    if topology.worker_property("consumer.isolation.level") != Some("read_committed") {
        config.add("consumer.override.isolation.level", "read_committed");
    }
    if let Some(column) = &mirror.key_column {
        let class = "org.apache.kafka.connect.transforms.HoistField$Key";
        config.prepend("transforms", "topologyKey");
        config.add_all("transforms.topologyKey.", &[("type", class), ("field", &column.value)]);
    }
}

impl Connector {
    /// The table that a sink with `table` writes.
    pub fn target_table(&self) -> Option<&str> {
        self.mirror.as_ref().and(self.setting("collection.name.format"))
    }

    /// Whether it is a JDBC sink with a derived configuration, whose times are right only on a worker in UTC.
    pub fn needs_utc(&self) -> bool {
        self.mirror.is_some() || self.derives("value.converter.schema.content")
    }
}

impl Topology {
    /// The `schema.content` that one side of a JDBC sink lacks, or why it cannot be derived. `None` if it needs none.
    pub(crate) fn sink_schema(&self, sink: &Connector, side: Side) -> Option<Result<String, String>> {
        if !self.lacks_schema(sink, converter_key(side)) {
            return None;
        }
        let contents = sink.reads().map(|topic| {
            let topic = &self[topic.value];
            let (payload, path) = if side == Side::Key { (&topic.key, "key") } else { (&topic.value, "value") };
            let Payload::Schema(id) = payload.value else { return None };
            let Document::Json(document) = &*self[id].document else { return None };
            let untyped = |path| format!("`{path}` of topic `{}` has no single type", topic.name);
            topic.is_unframed(side).then(|| connect_schema::of(document, path).map_err(untyped))
        });
        let mut contents: Vec<Result<String, String>> = contents.collect::<Option<_>>()?;
        contents.dedup();
        if contents.len() > 1 { Some(Err("its topics have different schemas".to_owned())) } else { contents.pop() }
    }

    /// Whether a JDBC sink has no converter, or a `JsonConverter` that would expect a schema in each record.
    fn lacks_schema(&self, sink: &Connector, converter: &str) -> bool {
        let is_own = sink.mirror.is_some() || sink.setting(converter).is_some();
        let setting = |name: &str| {
            let key = format!("{converter}{name}");
            sink.setting(&key).or_else(|| self.worker_property(&key).filter(|_| !is_own))
        };
        matches!(sink.class.value.rsplit('.').next(), Some("JdbcSinkConnector" | "JdbcSink"))
            && setting("").is_none_or(is_json_converter)
            && setting(".schemas.enable").is_none_or(|flag| !flag.trim().eq_ignore_ascii_case("false"))
            && setting(".schema.content").is_none()
    }
}
