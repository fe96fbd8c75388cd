//! Tests of `tables` and `table`: what they expand to, and their findings.

use serde_json::{Value, json};

use crate::check::check;
use crate::internal::compatibility::{Promise, against};
use crate::internal::ir::{Payload, Side, Topology};
use crate::resolve::test_project;
use crate::testing::render;

const SOURCE: &str = "database: postgresql, tables: [public.orders]";
const KEY: &str =
    r#"{"title": "OrderKey", "type": "object", "properties": {"id": {"type": "integer"}}, "required": ["id"]}"#;
const ROW: &str = r##"{"title": "Order", "type": "object", "required": ["id", "day"], "definitions": {"state": {"enum": ["new"]}},
  "properties": {"id": {"type": "integer", "x-connect-type": "int32"}, "state": {"$ref": "#/definitions/state"},
  "gone": {"type": "string", "x-topology-dropped": true},
  "day": {"type": ["integer", "null"], "x-topology-type": "date"}}}"##;
const FILES: &[(&str, &str)] = &[
    ("schemas/db/public.orders.key.json", KEY),
    ("schemas/db/public.orders.json", ROW),
    ("tree.json", r##"{"type": "object", "properties": {"left": {"$ref": "#"}}}"##),
];

fn manifest(source: &str, rest: &str) -> String {
    format!("connectors:\n  db: {{ {source} }}\n{rest}\n")
}

/// The rendered findings, except for those about unused topics.
fn findings(text: &str, files: &[(&str, &str)]) -> String {
    let loaded = test_project(text, files);
    let mut found = check(&loaded);
    found.retain(|finding| !["topic::no-consumer", "topic::no-producer"].contains(&finding.code));
    render(&loaded.sources, &found)
}

#[track_caller]
fn selected(text: &str, files: &[(&str, &str)], environment: &str) -> Topology {
    assert_eq!(findings(text, files), "");
    let mut topology = test_project(text, files).topology.unwrap();
    topology.select(Some(environment));
    topology
}

fn setting(topology: &Topology, connector: &str, key: &str) -> String {
    let config = topology.connector_config(topology.connector(connector).unwrap());
    config.get(key).map_or("", |text| text.written()).to_owned()
}

#[test]
fn schema_files_type_a_topic_and_change_nothing_else() {
    let text = manifest(SOURCE, "topics: { db.public.orders: { partitions: 6 } }");
    let [untyped, typed] = [&[], FILES].map(|files| selected(&text, files, "local"));
    assert_eq!(untyped.topics[0].value.value, Payload::String);
    let topic = &typed.topics[0];
    assert!(topic.is_unframed(Side::Key) && topic.is_unframed(Side::Value) && topic.tombstones);
    assert_eq!(topic.partitions.value.get(), 6);
    assert_eq!(untyped.connector_config(&untyped.connectors[0]), typed.connector_config(&typed.connectors[0]));
    let changes = against(&typed, &untyped, Promise::default(), &mut |file| file);
    assert!(changes.is_empty(), "{changes:?}");
    assert!(typed.json_types().definitions().iter().all(|it| it.module.starts_with("public_orders")));
}

#[test]
fn an_included_source_gives_its_topics_its_files_owner_and_environments() {
    let team = manifest(&format!("{SOURCE}, owner: sales, environments: [dev]"), "");
    let files = [("sales/team.yaml", team.as_str()), ("sales/schemas/db/public.orders.json", ROW)];
    let text = "include: sales/team.yaml
environments: { dev: { cluster: {} }, other: { cluster: {} } }
defaults: { topics: { partitions: 3, retention: 1d } }
policies: { all: { reason: Scale., topics: { require: [owner], partitions: { min: 3 } } } }
";
    assert!(matches!(selected(text, &files, "dev").topics[0].value.value, Payload::Schema(_)));
    assert_eq!(selected(text, &files, "other").topics().count(), 0);
    assert!(findings(&text.replace("min: 3", "min: 4"), &files).contains("`db.public.orders`"));
}

#[test]
fn each_environment_has_names_of_its_own() {
    let rest = "  my: { database: mariadb, tables: shop.items }
environments: { a: { cluster: {} }, b: { cluster: {} }, c: { cluster: {}, prefix: c. } }";
    let all = ["a", "b", "c"].map(|name| selected(&manifest(SOURCE, rest), &[], name));
    // These names are stored in databases.
    assert_eq!(
        all.each_ref().map(|it| setting(it, "db", "slot.name")),
        ["shop_a_db_d5d1e200", "shop_b_db_60d480cb", "shop_c_c_db_5f470477"]
    );
    assert_ne!(setting(&all[0], "my", "database.server.id"), setting(&all[1], "my", "database.server.id"));
    let prefixed = &all[2];
    for source in &prefixed.connectors {
        let mut used: Vec<_> = prefixed.source_model(source).topics.into_iter().map(|topic| topic.name).collect();
        let mut implied: Vec<_> = source.writes().map(|topic| prefixed[topic.value].name.to_string()).collect();
        used.sort();
        implied.sort();
        assert_eq!(used, implied);
    }
}

#[test]
fn config_overrides_values_and_extends_lists() {
    let config = "slot.name: mine, topic.prefix: pg, transforms: mark, transforms.mark.type: org.apache.kafka.connect.transforms.InsertHeader";
    let topology = selected(&manifest(&format!("{SOURCE}, config: {{ {config} }}"), ""), FILES, "local");
    for (key, value) in [
        ("slot.name", "mine"),
        ("transforms", "topologyRow,mark"),
        ("transforms.mark.predicate", "topologyTables"),
        ("predicates.topologyTables.pattern", r"pg\.public\.orders"),
    ] {
        assert_eq!(setting(&topology, "db", key), value);
    }
}

#[test]
fn the_clients_of_debezium_log_in_as_its_producer() {
    let text = |more: &str| {
        let security = "{ protocol: sasl_ssl, mechanism: plain, username: cli, password: '${PASSWORD}' }";
        let cluster = format!("{{ provider: external, bootstrap_servers: 'k:9092', security: {security} }}");
        let rest = format!("environments: {{ prod: {{ cluster: {cluster}, connect: {{ url: 'https://c'{more} }} }}");
        manifest("database: mysql, tables: [shop.items]", &rest)
    };
    assert!(findings(&text(" }"), &[]).contains("set `producer.override.sasl.jaas.config` in"));
    for (more, expected) in [
        (", image: 'c:1' }", "${env:TOPOLOGY_SASL_PASSWORD}"),
        (", config: { producer.sasl.jaas.config: '${env:WORKERS}' } }", "${env:WORKERS}"),
        (
            ", image: 'c:1' }, connectors: { db: { config: { producer.override.sasl.jaas.config: '${env:OWN}' } } }",
            "${env:OWN}",
        ),
    ] {
        let topology = selected(&text(more), &[], "prod");
        assert!(setting(&topology, "db", "signal.consumer.sasl.jaas.config").contains(expected));
        assert_eq!(setting(&topology, "db", "schema.history.internal.producer.security.protocol"), "SASL_SSL");
    }
}

#[test]
fn a_jdbc_sink_gets_the_schemas_of_its_topic_unless_it_reads_without() {
    let rest = "  short: { reads: [db.public.orders], table: orders }
  long: { reads: [db.public.orders], class: JdbcSinkConnector }
  own: { reads: [db.public.orders], class: JdbcSinkConnector, config: { value.converter: Json, value.converter.schemas.enable: false } }";
    let topology = selected(&manifest(SOURCE, rest), FILES, "local");
    let fields = json!([
        { "field": "id", "type": "int32" },
        { "field": "state", "type": "string", "optional": true },
        { "field": "day", "type": "int32", "name": "io.debezium.time.Date", "optional": true },
    ]);
    for sink in ["short", "long"] {
        let content: Value = setting(&topology, sink, "value.converter.schema.content").parse().unwrap();
        assert_eq!(content["fields"], fields);
        assert!(setting(&topology, sink, "key.converter.schema.content").contains("int64"));
    }
    assert_eq!(setting(&topology, "own", "value.converter.schema.content"), "");
}

#[test]
fn one_mistake_is_one_finding_with_its_remedy() {
    let config = |keys: &str| format!("{SOURCE}, config: {{ {keys} }}");
    let router = "transforms: r, transforms.r.type: org.apache.kafka.connect.transforms.RegexRouter, \
                  transforms.r.regex: '.*', transforms.r.replacement: all";
    let tree = "  copy: { reads: [trees], table: t, key_column: id }
schemas: { tree: tree.json }
topics: { trees: { key: long, value: tree, framing: none } }";
    let framed = tree.replace(", framing: none", "");
    let flow = "topics: { out: { key: string, value: string, cleanup: compact } }
processors: { p: { flow: { a: { table: db.a.b }, b: { from: a, filter: paid && id > 1 }, c: { from: b, sink: out } } } }";
    let cases: &[(&str, &str, &str)] = &[
        (
            "database: postgresql, tables: [orders]",
            "consumers: { log: { topics: [db.public.orders] } }",
            "`public.orders`",
        ),
        ("database: postgresql, tables: ['../a.b']", "", "`SCHEMA.TABLE`"),
        ("database: postgresql, tables: []", "", "a list of tables"),
        ("database: postgres, tables: [a.b]", "", "did you mean `postgresql`?"),
        ("database: mysql, tables: [a.b, a.b]", "", "list each table once"),
        ("tables: [a.b]", "", "add `database: postgresql`"),
        ("database: mysql", "", "add `tables"),
        (&config("table.include.list: a.b"), "", "edit `tables`"),
        (&config("topic.prefix: '${PREFIX}'"), "", "variable"),
        (&config(router), "", "instead of `db.public.orders`"),
        (
            SOURCE,
            "environments: { a: { cluster: {}, connectors: { db: { config: { topic.prefix: a } } } } }",
            "a `prefix`",
        ),
        (SOURCE, "  copy: { reads: [db.public.orders], table: t, key_column: id }", "remove `key_column`"),
        (SOURCE, "topics: { db.public.orders: { external: true } }", "remove `external`"),
        ("database: mysql, tables: [a.b]", flow, "error[connector::untyped-table]"),
        (SOURCE, tree, "has no single type"),
        (SOURCE, &framed, "set `framing: none` on the topic"),
        ("database: mysql, tables: [a.b]", "  copy: { reads: [db.a.b], table: t }", "`topology connectors schemas`"),
    ];
    for (source, rest, remedy) in cases {
        let found = findings(&manifest(source, rest), FILES);
        assert!(found.contains(remedy) && found.matches("]: ").count() == 1, "{source}: {found}");
    }
}
