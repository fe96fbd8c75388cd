//! Tests of connectors: their findings, their derived configuration, and what follows from their topics.

use crate::check::check;
use crate::internal::access;
use crate::internal::graph::{connector_impact, data_flow};
use crate::internal::ir::Topology;
use crate::testing::{load_section, render};

const TOPICS: &str = "allow: { topic::unused: test, topic::no-consumer: test, topic::no-producer: test }
schemas: { order: schemas/order.avsc, note: titled.json }
topics:
  lines: { key: long, value: string }
  orders: { value: order }
  notes: { value: note, framing: none }
  db.public.users: { value: bytes }
";
const SOURCE: &str = "class: FileStreamSource, writes: [lines]";
const SINK: &str = "class: FileStreamSink, reads: [lines]";
const DEBEZIUM: &str = "class: io.debezium.connector.postgresql.PostgresConnector, writes: [db.public.users], \
                        allow: { connector::null-may-be-replaced: test }";
const JSON: &str = "value.converter: org.apache.kafka.connect.json.JsonConverter";

fn manifest(connector: &str, rest: &str) -> String {
    format!("{TOPICS}connectors:\n  one: {{ {connector} }}\n{rest}")
}

fn codes(text: &str) -> Vec<&'static str> {
    check(&load_section(text)).iter().map(|finding| finding.code).filter(|code| *code != "allow::unused").collect()
}

fn selected(text: &str, environment: &str) -> Topology {
    let mut topology = load_section(text).topology.unwrap();
    topology.select(Some(environment));
    topology
}

#[test]
fn a_connector_is_checked_against_its_topics() {
    let debezium = |keys: &str| {
        format!("{DEBEZIUM}, config: {{ topic.prefix: db, replica.identity.autoset.values: '.*:FULL', {keys} }}")
    };
    let notes = |direction: &str, keys: &str| format!("class: C, {direction}: [notes], config: {{ {JSON}, {keys} }}");
    let plain = "value.converter.schemas.enable: false";
    let content =
        |field: &str| format!(r#"value.converter.schema.content: '{{"type": "struct", "fields": [{field}]}}'"#);
    for (connector, expected) in [
        (format!("{SOURCE}, config: {{ topic: lines, topics: any, a: '${{A}}${{env:A}}$${{a}}' }}"), None),
        (format!("{SOURCE}, config: {{ topic: line }}"), Some("undeclared-topic")),
        (format!("{SOURCE}, config: {{ topic: line, transforms: t, transforms.t.type: a.Router }}"), None),
        (debezium(r"table.include.list: 'PUBLIC\.users, other.*'"), None),
        (debezium("table.include.list: 'public.users,public.carts'"), Some("undeclared-topic")),
        (debezium("heartbeat.interval.ms: 1000"), Some("undeclared-topic")),
        (format!("{SINK}, config: {{ topics.regex: 'l.*' }}"), None),
        (format!("{SINK}, config: {{ topics.regex: '.*es' }}"), Some("undeclared-topic")),
        (format!("{SINK}, config: {{ topics: lines }}"), Some("misplaced-key")),
        (format!("{SOURCE}, group: a"), Some("misplaced-key")),
        (format!("{SINK}, config: {{ a: '${{A:-1}}' }}"), Some("placeholder")),
        (format!("{SINK}, config: {{ a: '${{A' }}"), Some("placeholder")),
        (format!("{SINK}, config: {{ key.converter: StringConverter }}"), Some("converter")),
        (format!("{SINK}, config: {{ key.converter: com.example.StringConverter }}"), None),
        ("class: C, reads: [orders]".to_owned(), Some("converter")),
        ("class: C, reads: [orders], config: { value.converter: ByteArray }".to_owned(), None),
        (format!("{DEBEZIUM}, config: {{ {plain} }}"), Some("converter")),
        (notes("reads", "a: b"), Some("converter")),
        (notes("reads", plain), None),
        (notes("reads", &content(r#"{"field": "text", "type": "string"}"#)), None),
        (notes("reads", &content(r#"{"field": "text", "type": "int64"}"#)), Some("lost-property")),
        (notes("reads", &content("")), Some("lost-property")),
        (notes("writes", "value.converter.schema.content: '{}'"), Some("converter")),
        (notes("writes", plain), Some("null-replaced")),
        (notes("reads", &content(r#"{"field": "text", "type": "string", "default": "a"}"#)), Some("null-replaced")),
        (format!("class: C, reads: [db.public.users], config: {{ {JSON} }}"), Some("null-may-be-replaced")),
        (format!("class: C, reads: [db.public.users], config: {{ {JSON}, {plain} }}"), None),
        ("class: io.debezium.Sink, reads: [db.public.users]".to_owned(), Some("null-may-be-replaced")),
        (format!("{SINK}, config: {{ errors.tolerance: all }}"), Some("dropped-records")),
        (format!("{SINK}, dead_letters: db.public.users, config: {{ errors.tolerance: all }}"), None),
    ] {
        let found = codes(&manifest(&connector, ""));
        let found: Vec<&str> = found.iter().map(|code| code.trim_start_matches("connector::")).collect();
        assert_eq!(found, Vec::from_iter(expected), "{connector}");
    }
}

#[test]
fn a_literal_password_is_an_error_that_does_not_show_it() {
    for entry in ["database.password: hunter2", "url: 'jdbc:postgresql://db/a?password=hunter2'"] {
        let loaded = load_section(&manifest(&format!("{DEBEZIUM}, config: {{ {entry} }}"), ""));
        let text = render(&loaded.sources, &check(&loaded));
        assert!(text.contains("error[connector::written-secret]") && !text.contains("hunter2"), "{text}");
    }
}

#[test]
fn each_environment_is_checked_with_its_overrides() {
    let two =
        format!("  two: {{ {DEBEZIUM}, config: {{ slot.name: two }} }}\nenvironments:\n  dev: {{ cluster: {{}} }}\n");
    let prod = |keys: &str| codes(&manifest(DEBEZIUM, &format!("{two}  prod: {{ cluster: {{}}, {keys} }}\n")));
    assert_eq!(prod(""), [""; 0]);
    assert_eq!(prod("connectors: { one: { config: { slot.name: two } } }"), ["connector::shared-slot"]);
    assert_eq!(prod("connectors: { one: { config: { slot.name: two, database.port: 1 } } }"), [""; 0]);
    let hosts = "one: { config: { slot.name: two, database.hostname: 127.0.0.1 } }, two: { config: { database.hostname: localhost } }";
    assert_eq!(prod(&format!("connectors: {{ {hosts} }}")), ["connector::shared-slot"]);
    let filtered = "connectors: { one: { config: { publication.autocreate.mode: filtered } } }";
    assert_eq!(prod(filtered), ["connector::shared-publication"]);
    assert_eq!(prod("connectors: { on: { tasks: 2 } }"), ["reference::unresolved"]);
    assert_eq!(
        prod("connect: { url: 'http://connect', username: a, password: '${A}' }"),
        ["cluster::unencrypted-credentials"]
    );
    let avro = "environments: { a: { cluster: {}, connect: { config: { value.converter: AvroConverter } } } }";
    assert_eq!(codes(&manifest("class: C, reads: [orders]", avro)), [""; 0]);
}

#[test]
fn a_sink_of_debezium_keeps_its_nulls() {
    let sink = |keys: &str| {
        codes(&manifest(DEBEZIUM, &format!("  two: {{ class: C, reads: [db.public.users], config: {{ {keys} }} }}")))
    };
    let kept = format!("{JSON}, value.converter.replace.null.with.default: false");
    let cast = format!("{kept}, transforms: t, transforms.t.type: org.apache.kafka.connect.transforms.Cast$Value");
    assert_eq!(sink(""), ["connector::null-may-be-replaced"]);
    assert_eq!(sink(&cast), ["connector::null-may-be-replaced"]);
    assert_eq!(sink(&format!("{cast}, transforms.t.replace.null.with.default: false")), [""; 0]);
}

#[test]
fn environments_with_workers_of_their_own_share_no_slot() {
    let found = |host: &str, overrides: &str| {
        let environment = |name: &str| format!("cluster: {{}}, connect: {{ url: 'https://{name}' }}");
        let rest =
            format!("environments: {{ a: {{ {} }}, b: {{ {}, {overrides} }} }}", environment("a"), environment("b"));
        codes(&manifest(&format!("{DEBEZIUM}, config: {{ database.hostname: '{host}' }}"), &rest))
    };
    assert_eq!(found("db", ""), ["connector::shared-slot"]);
    assert_eq!(found("db", "connectors: { one: { config: { slot.name: b } } }"), [""; 0]);
    assert_eq!(found("${DB_HOST}", ""), [""; 0]);
}

#[test]
fn policies_restrict_connectors() {
    let policy = |rules: &str, exemptions: &str| {
        let policy =
            format!("policies: {{ p: {{ reason: R., connectors: {{ {rules} }}, exemptions: [{exemptions}] }} }}");
        codes(&manifest(&format!("{SINK}, tasks: 4, config: {{ errors.tolerance: '${{T}}' }}"), &policy))
    };
    for rules in
        ["require: [owner]", "class: [Other]", "tasks: { max: 2 }", "config: { errors.tolerance: { not: all } }"]
    {
        assert_eq!(policy(rules, ""), ["policy::violation"], "{rules}");
        assert_eq!(policy(rules, "{ connector: one, reason: R. }"), [""; 0], "{rules}");
    }
    assert_eq!(policy("class: FileStreamSink, tasks: { max: 4 }, principal: 'User:shop-connect'", ""), [""; 0]);
}

#[test]
fn a_prefix_reaches_the_names_the_topics_and_the_acls() {
    let rest = format!(
        "  two: {{ {SINK}, dead_letters: db.public.users, principal: 'User:two' }}
  three: {{ {SINK}, environments: [other] }}
access: {{}}
environments:
  dev: {{ cluster: {{}}, prefix: dev., connect: {{ principal: 'User:workers' }}, connectors: {{ two: {{ tasks: 2 }} }} }}
  other: {{ cluster: {{}} }}"
    );
    let topology = selected(&manifest(SOURCE, &rest), "dev");
    let config = |name: &str| -> Vec<String> {
        let config = topology.connector_config(topology.connector(name).unwrap());
        config.iter().map(|(key, value)| format!("{key}={}", value.written())).collect()
    };
    for (name, entry) in [
        ("one", "key.converter=org.apache.kafka.connect.converters.LongConverter"),
        ("one", "transforms.topologyPrefix.replacement=dev.$1"),
        ("dev.two", "topics=dev.lines"),
        ("two", "errors.deadletterqueue.topic.name=dev.db.public.users"),
        ("two", "tasks.max=2"),
        ("two", "topology.manifest=dev.shop"),
    ] {
        assert!(config(name).contains(&entry.to_owned()), "{entry}: {:?}", config(name));
    }
    let acls: Vec<String> = access::declared(&topology).iter().map(|declared| declared.acl.to_string()).collect();
    let expected = [
        "User:workers may write topic dev.lines",
        "User:two may read topic dev.lines",
        "User:two may write topic dev.db.public.users",
        "User:two may read group connect-dev.two",
        "User:two may delete group connect-dev.two",
    ];
    assert_eq!(acls, expected);
    assert_eq!(topology.group_on_cluster("connect-two"), "connect-dev.two");
}

#[test]
fn connectors_are_nodes_of_diagrams_and_readers_in_estimates() {
    let topology = selected(&manifest(SOURCE, &format!("  two: {{ {SINK} }}")), "local");
    let edges: Vec<_> =
        data_flow(&topology).edges.into_iter().map(|edge| format!("{} {}", edge.from, edge.to)).collect();
    assert_eq!(edges, ["connector_1 topic_1", "topic_1 connector_2"]);
    let (source, _) = topology.connectors().find(|(_, connector)| connector.name.as_str() == "one").unwrap();
    let affected: Vec<String> = connector_impact(&topology, source).nodes().map(|node| node.label[0].clone()).collect();
    assert_eq!(affected, ["lines", "one", "two"]);
    assert_eq!(topology.cost_load().topics[0].groups, 1);
}
