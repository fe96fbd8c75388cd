//! Tests of what follows from the model of a source: its topics, findings, ACLs and diagrams.

use crate::check::check;
use crate::diagnostic::Diagnostic;
use crate::internal::access;
use crate::internal::graph::data_flow;
use crate::internal::ir::SourceModel;
use crate::testing::load_section;

const QUIET: &str = "include.schema.changes: false";
const KEY: &str =
    "transforms: id, transforms.id.type: org.apache.kafka.connect.transforms.ExtractField$Key, transforms.id.field: id";
const ROW: &str = "transforms: row, transforms.row.type: io.debezium.transforms.ExtractNewRecordState";
const JSON: &str =
    "value.converter: Json, value.converter.schemas.enable: false, value.converter.replace.null.with.default: false";
const HISTORY: &str = "schema.history.internal.kafka.topic: ddl";

/// A source of the table `s.t`. `table` has the keys of its topic, and `helpers` the declarations of its other topics.
fn manifest(table: &str, helpers: &[&str], config: &[&str]) -> String {
    let names: Vec<&str> = helpers.iter().filter_map(|helper| helper.split(':').next()).collect();
    format!(
        "schemas: {{ note: titled.json }}
topics: {{ db.s.t: {{ {table} }}, {} }}
connectors:
  cdc: {{ class: MySqlConnector, writes: [db.s.t, {}], config: {{ topic.prefix: db, table.include.list: s.t, {} }} }}\n",
        helpers.join(", "),
        names.join(", "),
        config.join(", ")
    )
}

fn findings(text: &str) -> Vec<Diagnostic> {
    let mut findings = check(&load_section(text));
    findings.retain(|it| it.code != "schema::unused" && it.message != "topic `db.s.t` has no consumer");
    findings
}

#[track_caller]
fn assert_clean(text: &str) {
    assert!(findings(text).is_empty(), "{text}\n{:#?}", findings(text));
}

/// Asserts that there is one finding, and returns the YAML entries that its help quotes.
#[track_caller]
fn remedy(text: &str, message: &str) -> Vec<String> {
    let found = findings(text);
    assert!(found.len() == 1 && found[0].message.contains(message), "{text}\n{found:#?}");
    let quoted = found[0].help.iter().flat_map(|help| help.split('`').skip(1).step_by(2));
    quoted.filter(|part| part.contains(": ")).map(str::to_owned).collect()
}

#[test]
fn topics_are_followed_through_routers_and_predicates() {
    let base = r"topic.prefix=db table.include.list=s\.a,s.b schema.history.internal.kafka.topic=db.x.ddl
        transforms.r.type=org.apache.kafka.connect.transforms.RegexRouter transforms.r.regex=db\.(.+)\.(.+) transforms.r.replacement=$2_v1
        predicates.p.type=org.apache.kafka.connect.transforms.predicates.TopicNameMatches predicates.p.pattern=.*a";
    for (keys, expected, is_complete) in [
        ("", "db.s.a db.s.b db db.x.ddl", true),
        ("transforms=r", "a_v1 b_v1 db db.x.ddl", true),
        ("transforms=r transforms.r.predicate=p", "a_v1 db.s.b db db.x.ddl", true),
        ("transforms=r transforms.r.predicate=p transforms.r.negate=true", "db.s.a b_v1 db db.x.ddl", true),
        ("transforms=r transforms.r.predicate=other", "db.x.ddl", false),
        ("transforms=r transforms.r.regex=(?!a)(.)(.*)", "db.x.ddl", false),
        ("transforms=r transforms.r.replacement=${NAME}", "db.x.ddl", false),
        ("transforms=r transforms.r.type=io.debezium.transforms.outbox.EventRouter", "db db.x.ddl", false),
        ("table.include.list=s.* provide.transaction.metadata=true", "db db.x.ddl db.transaction", false),
        ("signal.enabled.channels=source,kafka include.schema.changes=false", "db.s.a db.s.b db.x.ddl db-signal", true),
    ] {
        let entries = keys.split_whitespace().chain(base.split_whitespace());
        let model =
            SourceModel::new("MariaDb", |key| entries.clone().find_map(|it| it.strip_prefix(key)?.strip_prefix('=')));
        let names: Vec<&str> = model.topics.iter().map(|topic| topic.name.as_str()).collect();
        assert_eq!((names.join(" ").as_str(), model.is_complete), (expected, is_complete), "{keys}");
    }
}

#[test]
fn each_helper_topic_can_be_declared_as_its_finding_says() {
    for (config, noun) in [
        (&["include.schema.changes: true"][..], "schema changes"),
        (&[QUIET, HISTORY], "schema history"),
        (&[QUIET, "provide.transaction.metadata: true"], "transaction metadata"),
        (&[QUIET, "signal.enabled.channels: kafka"], "signals"),
        (&[QUIET, "notification.enabled.channels: sink, notification.sink.topic.name: n"], "notifications"),
        (&[QUIET, "offsets.storage.topic: o"], "offsets"),
    ] {
        let topic = remedy(&manifest("value: bytes", &[], config), noun).pop().unwrap();
        assert_clean(&manifest("value: bytes", &[&topic], config));
    }
    let history = |keys: &str| {
        manifest("value: bytes", &[&format!("ddl: {{ key: bytes, value: bytes, {keys} }}")], &[QUIET, HISTORY])
    };
    let keys = remedy(&history("cleanup: compact, partitions: 2"), "is compacted and has several partitions");
    assert_clean(&history(&keys[0]));
    remedy(&history("partitions: 1"), "can expire");
    remedy(&history("partitions: 1, retention: forever, config: { retention.bytes: 1GiB }"), "size limit");
}

#[test]
fn heartbeats_take_one_finding() {
    let config = [QUIET, KEY, "heartbeat.interval.ms: 1000"];
    let table = "key: string, value: bytes";
    let mut keys = remedy(&manifest(table, &[], &config), "for its heartbeats");
    let topic = keys.remove(1);
    let config = config.join(", ");
    remedy(&manifest(table, &[&topic], &[&config, &keys[0]]), "would fail in transformation `id`");
    let fixed = [config.as_str(), &keys.join(", ")];
    assert_clean(&manifest(table, &[&topic], &fixed));
    remedy(&manifest("key: long, value: bytes", &[&topic], &fixed), "would fail in `LongConverter`");
}

#[test]
fn keys_and_values_have_the_declared_shape() {
    let rows = "value: note, framing: none";
    let record_key = "key: note, key_framing: none, value: bytes";
    let json_key = "key.converter: Json, key.converter.schemas.enable: false";
    for (table, config, message) in [
        ("key: string, value: bytes", &[QUIET][..], "`Struct{id=1}` as the key"),
        ("key: long, value: bytes", &[QUIET], "not a number"),
        (record_key, &[QUIET, KEY, json_key], "not a record"),
        ("value: string", &[QUIET], "`Struct{id=1}` as the value"),
        (rows, &[QUIET, JSON], "not a row"),
    ] {
        let text = manifest(table, &[], config);
        remedy(&text, message);
        remedy(&text.replace("list: s.t", "list: s.*"), message);
    }
    let mode = remedy(&manifest(rows, &[], &[QUIET, JSON, ROW]), "for a deleted row");
    assert_clean(&manifest(rows, &[], &[QUIET, JSON, ROW, &mode[0]]));
    assert_clean(&manifest("key: long, value: bytes", &[], &[QUIET, KEY]));
    assert_clean(&manifest(record_key, &[], &[QUIET, json_key]));
    assert_clean(&manifest("key: long, value: string", &[], &[QUIET, "transforms: a, transforms.a.type: b.C"]));
}

#[test]
fn a_join_does_not_find_json_keys_by_plain_ones() {
    let json_key = "key.converter: Json, key.converter.schemas.enable: false";
    let table = "key: string, value: bytes, cleanup: compact";
    let scans = "scans: { key: string, value: string, external: true }, db.s.t: {";
    for (stages, is_reported) in [
        ("a: { source: scans }, b: { table: db.s.t }", true),
        ("a: { source: db.s.t }, s: { source: scans }, b: { to_table: s }", true),
        ("s: { source: scans }, a: { from: s, key_by: value }, b: { global: db.s.t }", true),
        (
            "s: { source: scans }, a: { from: s, key_by: value }, t: { table: db.s.t }, b: { from: t, filter: 'true' }",
            true,
        ),
        ("s: { table: db.s.t }, a: { to_stream: s }, b: { from: s, filter: 'true' }", false),
    ] {
        let flow =
            format!("{stages}, j: {{ from: a, join: b, into: string, map: key }}, out: {{ from: j, sink: found }}");
        let source = manifest(table, &[], &[QUIET, json_key]).replace("db.s.t: {", scans);
        let source = source.replace("topics: {", "topics: { found: { key: string, value: string },");
        let found = findings(&format!("{source}processors: {{ p: {{ flow: {{ {flow} }} }} }}\n"));
        assert!(found.iter().all(|it| !it.code.starts_with("manifest::")), "{stages}\n{found:#?}");
        assert_eq!(found.iter().any(|it| it.message.contains("JSON text")), is_reported, "{stages}\n{found:#?}");
    }
}

#[test]
fn a_source_for_postgresql_reselects_large_values() {
    let source = |keys: &str| manifest("value: bytes", &[], &[keys]).replace("MySql", "Postgres");
    assert_clean(&source(&remedy(&source(""), "__debezium_unavailable_value").join(", ")));
    assert_clean(&source("replica.identity.autoset.values: 's.t:FULL'"));
    remedy(&source("replica.identity.autoset.values: 's.other:FULL'"), "__debezium_unavailable_value");
    assert_clean(&source("transforms: o, transforms.o.type: io.debezium.transforms.outbox.EventRouter"));
}

#[test]
fn a_history_gets_its_prefix_and_its_acls_and_is_not_drawn() {
    let helpers = ["ddl: { value: bytes, partitions: 1, retention: forever }", "db: { value: bytes }"];
    let text = |overrides: &str| {
        let source = manifest("value: bytes", &helpers, &[HISTORY]);
        format!("{source}environments: {{ dev: {{ cluster: {{}}, prefix: dev., {overrides} }} }}\n")
    };
    let keys = remedy(&text(""), "`ddl` instead of `dev.ddl`");
    assert_clean(&text(&format!("topics: {{ ddl: {{ {} }} }}", keys[1])));
    let fixed = text(&format!("connectors: {{ cdc: {{ config: {{ {} }} }} }}", keys[0]));
    assert_clean(&fixed);

    let mut topology = load_section(&(fixed + "access: {}\nconsumers: { audit: { topics: [db] } }")).topology.unwrap();
    topology.select(Some("dev"));
    let acls: Vec<String> = access::declared(&topology).iter().map(|declared| declared.acl.to_string()).collect();
    for right in ["read topic dev.ddl", "write topic dev.ddl", "read group db-schemahistory"] {
        assert!(acls.contains(&format!("User:shop-connect may {right}")), "{acls:?}");
    }
    let graph = data_flow(&topology);
    let nodes: Vec<&str> = graph.nodes().map(|node| node.label[0].as_str()).collect();
    assert_eq!((nodes, graph.edges.len()), (vec!["dev.db.s.t", "dev.db", "audit", "dev.cdc"], 3));
}
