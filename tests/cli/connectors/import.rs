//! Tests the import of connectors from the files of Strimzi and Jikkou.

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
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    fs::write(folder.path().join("in.yaml"), text).expect("the directory is writable");
    let output = binary::run(folder.path(), &["import", "--from", tool, "in.yaml", "--to", "shop"]).expect_code(code);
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
        &["its topics are not known; the manifest has it as a comment", "\n#   orders-cdc:\n"],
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
