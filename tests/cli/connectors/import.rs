//! Tests the import of connectors from the files of Strimzi, Jikkou and Kafka Connect.

use std::fs;

use topology_tests::binary::{self, assert_contains};

const STRIMZI: &str = "apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: { name: db.public.orders, labels: { strimzi.io/cluster: kafka } }
spec: { partitions: 1, replicas: 3 }
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: { name: orders-cdc, labels: { strimzi.io/cluster: workers } }
spec:
  class: io.debezium.connector.postgresql.PostgresConnector
  tasksMax: 1
  config:
    topic.prefix: db
    table.include.list: public.orders
    database.user: ${secrets:shop/db:user}
    database.password: hunter2
";

const JIKKOU: &str = "apiVersion: kafka.jikkou.io/v1beta1
kind: KafkaConnector
metadata: { name: archive, labels: { kafka.jikkou.io/connect-cluster: workers } }
spec:
  connectorClass: JdbcSink
  tasksMax: 2
  state: RUNNING
  config: { topics: 'orders,refunds', errors.deadletterqueue.topic.name: failed, table: 'copy_${topic}' }
";

/// The output of an import, followed by the manifest.
fn imported(tool: &str, text: &str, code: i32) -> String {
    imported_file(tool, "in.yaml", text, code)
}

fn imported_file(tool: &str, file: &str, text: &str, code: i32) -> String {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    fs::write(folder.path().join(file), text).expect("the directory is writable");
    let output = binary::run(folder.path(), &["import", "--from", tool, file, "--to", "shop"]).expect_code(code);
    output.transcript() + &fs::read_to_string(folder.path().join("shop/topology.yaml")).expect("a manifest was written")
}

#[test]
fn a_connector_of_strimzi_gets_its_topics_and_a_variable_for_its_password() {
    let text = imported("strimzi", STRIMZI, 0);
    let expected =
        ["1 connectors", "writes: [db.public.orders]", "${secrets:shop/db:user}", "${ORDERS_CDC_DATABASE_PASSWORD}"];
    assert_contains(&text, &expected);
    assert!(!text.contains("hunter2"), "{text}");
    assert_contains(
        &imported("strimzi", &STRIMZI.replace("public.orders\n", "public.*\n"), 0),
        &["connector::unknown-topics", "\n  orders-cdc:\n", "writes: []"],
    );
}

#[test]
fn a_connector_of_jikkou_names_other_topics_as_external() {
    let expected =
        ["reads: [orders, refunds]", "tasks: 2", "dead_letters: failed", "copy_$${topic}", "refunds: { external: true"];
    assert_contains(&imported("jikkou", JIKKOU, 0), &expected);
    let elsewhere = JIKKOU.replace("workers", "others").replace("tasksMax: 2", "tasksMax: 3");
    let both = imported("jikkou", &format!("{JIKKOU}---\n{elsewhere}"), 0);
    assert_contains(&both, &["on another Connect cluster", "\n    tasks: 2\n", "\n#     tasks: 3\n"]);
    assert_contains(
        &imported("jikkou", &JIKKOU.replace("RUNNING", "PAUSED"), 0),
        &["it is not running", "#   archive:"],
    );
}

#[test]
fn every_format_of_connect_gives_the_same_connector() {
    let config = r#"{ "connector.class": "OrderSource", "tasks.max": 2, "db.pass": "hunter2", "unset": null }"#;
    let request = format!(r#"{{ "name": "orders", "config": {config} }}"#);
    for (file, text) in [
        ("orders.json", config),
        ("a.json", &request),
        ("a.json", &format!("[{request}]")),
        ("a.json", &format!(r#"{{ "orders": {{ "info": {request} }} }}"#)),
        (
            "a.properties",
            "# A source\nname=orders\nconnector.class = Order\\\n  Source\ntasks.max: 2\ndb.pass=hunter2\n",
        ),
    ] {
        let output = imported_file("connect", file, text, 0);
        assert_contains(&output, &["\n  orders:", "class: OrderSource", "writes: []", "tasks: 2", "${ORDERS_DB_PASS}"]);
        assert!(!output.contains("hunter2") && !output.contains("unset"), "{output}");
    }
}

#[test]
fn a_pattern_matches_the_topics_of_other_connectors_and_a_stopped_one_is_skipped() {
    let text = r#"{ "name": "tail", "connector.class": "FileStreamSource", "topic": "lines" }
        { "name": "copy", "connector.class": "FileStreamSink", "topics.regex": "li.*" }
        { "name": "other", "connector.class": "FileStreamSink", "topics.regex": "x.*" }
        { "name": "idle", "initial_state": "STOPPED", "config": { "connector.class": "OrderSource" } }"#;
    let expected = ["3 connectors", "reads: [lines]", "reads: []", "a.json:4: skipped: connector `idle`"];
    assert_contains(&imported_file("connect", "a.json", text, 0), &expected);
}

#[test]
fn a_file_without_a_connector_is_refused_without_an_excerpt() {
    let folder = tempfile::tempdir().unwrap();
    for (text, problem) in
        [(r#"{ "password": "hunter2", }"#, "line 1"), (r#"["hunter2"]"#, "expand=info"), ("", "no connector")]
    {
        fs::write(folder.path().join("a.json"), text).unwrap();
        let arguments = ["import", "--from", "connect", "a.json", "--to", "shop"];
        let output = binary::run(folder.path(), &arguments).expect_code(1).transcript();
        assert_contains(&output, &["a.json", problem]);
        assert!(!output.contains("hunter2") && !folder.path().join("shop").exists(), "{output}");
    }
}
