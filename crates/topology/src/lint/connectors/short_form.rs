//! Checks what `tables` and `table` need from the rest of the manifest.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    Capture, Cluster, ConfigText, Connector, Mirror, Payload, Service, Side, Topic, Topology, converter_key,
};
use crate::rule::Rule;

pub(super) const NO_COLUMNS: Rule = Rule {
    code: "connector::unknown-columns",
    severity: Severity::Error,
    summary: "A JDBC sink whose columns do not follow from its topic.",
    why: "The sink needs a name and a type for each column, and with `table` a key for each row. Its task would fail.",
    example: "\
schemas: { note: titled.json }
topics: { notes: { key: long, value: note, framing: none, external: true } }
connectors: { copy: { reads: [notes], table: notes } }
",
    fix: "\
schemas: { note: titled.json }
topics: { notes: { key: long, value: note, framing: none, external: true } }
connectors: { copy: { reads: [notes], table: notes, key_column: id } }
",
};

pub(super) const CLIENT_LOGIN: Rule = Rule {
    code: "connector::client-login",
    severity: Severity::Warning,
    summary: "A source with `tables` whose own Kafka clients lack a part of the login that the cluster needs.",
    why: "Debezium reads signals and its schema history with clients that inherit nothing from the worker. Without a \
          login, its task fails or takes no snapshots.",
    example: "\
environments:
  prod:
    cluster: { provider: external, bootstrap_servers: \"kafka:9093\", security: { protocol: ssl, ca_file: ca.pem } }
    connect: { url: \"https://connect.example.com\" }
connectors: { db: { database: postgresql, tables: [public.orders] } }
consumers: { log: { topics: [db.public.orders] } }
",
    fix: "\
environments:
  prod:
    cluster: { provider: external, bootstrap_servers: \"kafka:9093\", security: { protocol: ssl, ca_file: ca.pem } }
    connect: { url: \"https://connect.example.com\", config: { producer.ssl.truststore.location: /etc/kafka/ca.jks } }
connectors: { db: { database: postgresql, tables: [public.orders] } }
consumers: { log: { topics: [db.public.orders] } }
",
};

pub(super) const SHARED_TOPIC: Rule = Rule {
    code: "connector::shared-topic",
    severity: Severity::Error,
    summary: "The topic of one of a source's `tables` has another writer, or is external.",
    why: "A snapshot deletes every key of the topic that the table does not have.",
    example: "\
connectors: { db: { database: postgresql, tables: [public.orders] } }
producers: { web: { topics: [db.public.orders] } }
consumers: { log: { topics: [db.public.orders] } }
",
    fix: "\
connectors: { db: { database: postgresql, tables: [public.orders] } }
consumers: { log: { topics: [db.public.orders] } }
",
};

/// Checks that the topic of each table belongs to its source alone.
pub(super) fn shared_topics(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let tables = topology.existing_connectors().flat_map(|it| &it.capture).flat_map(|capture| &capture.tables);
    let tables = tables.filter(|table| !topology.damage.covers(table.name.location));
    let tables: BTreeMap<_, _> = tables.map(|table| (table.topic, &table.name)).collect_map();
    let written = topology.services.iter().flat_map(Service::writes);
    let written = written.chain(topology.existing_connectors().flat_map(Connector::writes));
    let writers = written.map(|it| (it.value, it.location, "has another writer", "write to another topic"));
    let external = tables.keys().filter_map(|id| {
        Some((*id, topology[*id].external?, "is external", "remove `external`, or set another `topic.prefix`"))
    });
    for (topic, location, what, help) in writers.chain(external) {
        let Some(table) = tables.get(&topic).filter(|table| table.location != location) else { continue };
        findings.push(
            SHARED_TOPIC
                .finding(format!("topic `{}` of table `{table}` {what}", topology[topic].name))
                .label(location, "declared here")
                .label(table.location, "a snapshot of this table deletes all other keys")
                .help(help),
        );
    }
}

/// The error that makes further findings about a connector pointless, if there is one.
pub(super) fn error(topology: &Topology, connector: &Connector) -> Option<Diagnostic> {
    if let Some(capture) = &connector.capture {
        return routed_table(topology, connector, capture);
    }
    let mut topics = connector.reads().map(|topic| &topology[topic.value]);
    topics
        .find_map(|topic| unnamed_column(topology, (connector, connector.mirror.as_ref()?), topic))
        .or_else(|| [Side::Key, Side::Value].into_iter().find_map(|side| underived_schema(topology, connector, side)))
}

fn routed_table(topology: &Topology, source: &Connector, capture: &Capture) -> Option<Diagnostic> {
    let transforms = source.config.get("transforms").filter(|_| !source.derives("transforms"))?;
    let model = topology.source_model(source);
    capture.tables.iter().find_map(|table| {
        let own = topology[table.topic].name.as_str();
        let other = model.topics.iter().find(|it| it.table.as_ref() == Some(&table.name.value) && it.name != own)?;
        let message =
            format!("connector `{}` writes table `{}` to `{}` instead of `{own}`", source.name, table.name, other.name);
        Some(
            super::UNDECLARED_TOPIC
                .finding(message)
                .label(transforms.value.location, "this changes the topic")
                .help("remove the transformation and set `topic.prefix`, or replace `tables` by `class` and `writes`"),
        )
    })
}

fn unnamed_column(topology: &Topology, (sink, mirror): (&Connector, &Mirror), topic: &Topic) -> Option<Diagnostic> {
    let is_written = |keys: &[&str]| keys.iter().any(|key| sink.setting(key).is_some() && !sink.derives(key));
    let is_record =
        |payload: Payload| !topology.schemas_of(payload).is_empty() && topology.unnamed_root(payload).is_none();
    let is_table = topology.captured_tables().any(|table| topology[table.topic].name == topic.name);
    let (what, help) = match (topic.key.value, topic.value.value) {
        (Payload::String, _) | (_, Payload::String) if is_table && !is_written(&["value.converter"]) => {
            ("has no schema files", "run `topology connectors schemas`, which writes them from the database")
        }
        _ if is_written(&["transforms"]) => return None,
        (_, value) if !is_record(value) && !is_written(&["value.converter"]) => {
            ("has values that are not records", "give the topic a JSON Schema and `framing: none`")
        }
        _ if is_written(&["primary.key.mode", "primary.key.fields"]) => return None,
        (Payload::Nothing, _) => ("has no key", "give the topic a `key`, or replace `table` by `class` and `config`"),
        (Payload::String | Payload::Int | Payload::Long, _) if mirror.key_column.is_none() => {
            ("has keys without a column name", "add `key_column: COLUMN` to the connector")
        }
        (key, _) if mirror.key_column.is_some() && topology.key_columns(key).is_some() => {
            ("has keys that name their own columns", "remove `key_column`")
        }
        _ => return None,
    };
    let message = format!("connector `{}` cannot mirror topic `{}`, which {what}", sink.name, topic.name);
    Some(
        NO_COLUMNS
            .finding(message)
            .label(mirror.table.location, "this table")
            .label(topic.declared, "this topic")
            .help(help),
    )
}

fn underived_schema(topology: &Topology, sink: &Connector, side: Side) -> Option<Diagnostic> {
    let reason = topology.sink_schema(sink, side)?.err()?;
    let key = converter_key(side);
    Some(
        NO_COLUMNS
            .finding(format!("the columns of connector `{}` are not known, because {reason}", sink.name))
            .label(sink.declared, "this sink")
            .help(format!(
                "let it read one schema with one type for each property, or set `{key}: JsonConverter` and `{key}.schema.content`"
            )),
    )
}

/// Compares the login of Debezium's own clients with that of the CLI, if they use the same listener.
pub(super) fn client_login(topology: &Topology, source: &Connector) -> Option<Diagnostic> {
    let clients = source.capture.as_ref()?.clients();
    let environment = &topology.environments[topology.selected?];
    let Cluster::External(cluster) = &environment.cluster else { return None };
    let credentials = &environment.authentication.cluster;
    let is_same_listener = source.setting("signal.kafka.bootstrap.servers")?.contains(ConfigText::BOOTSTRAP_SERVERS);
    let protocol = source.setting("signal.consumer.security.protocol").filter(|_| is_same_listener)?;
    let needs = [
        ("sasl.mechanism", protocol.contains("SASL")),
        ("sasl.jaas.config", protocol.contains("SASL")),
        ("ssl.truststore.*", cluster.security.ca_file.is_some() || credentials.ca_file.is_some()),
        ("ssl.keystore.*", credentials.certificate.is_some()),
    ];
    let lacks = |name: &str| {
        let mut starts = clients.iter().map(|client| format!("{client}{}", name.trim_end_matches('*')));
        starts.any(|start| source.config.keys().all(|key| !key.starts_with(&start)))
    };
    let missing = needs.into_iter().filter(|(name, is_needed)| *is_needed && lacks(name));
    let missing: Vec<String> = missing.map(|(name, _)| format!("`producer.override.{name}`")).collect();
    (!missing.is_empty()).then(|| {
        CLIENT_LOGIN
            .finding(format!("the Kafka clients of connector `{}` have an incomplete login", source.name))
            .label(source.declared, "its own clients inherit nothing from the worker")
            .label(environment.declared, "this cluster needs a login")
            .help(format!(
                "set {} in its `config`, or the same without `override.` in `connect.config`",
                missing.join(" and ")
            ))
    })
}
