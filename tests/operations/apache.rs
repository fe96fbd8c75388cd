//! Runs the commands for records, offsets and dead letters on Apache Kafka, with SASL authentication, and compares the
//! figures of the console with plain consumers there.

use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use serde_json::{Value, json};
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use crate::console::Console;
use crate::console::histories::compare_histories;
use crate::project::TestProject;

#[test]
fn records_and_offsets_on_apache_kafka() {
    let kafka = Kafka::shared_exclusively(SharedCluster::Replicated);
    let project = TestProject::apache(&kafka);
    project.run(&["topic", "produce", "orders", "--sample", "10", "--partition", "1"]).expect_code(0);
    // The brokers compress the topic `notes` with zstd.
    for topic in ["refunds", "visits", "notes"] {
        project.run(&["topic", "produce", topic, "--sample", "2"]).expect_code(0);
        assert_eq!(project.lines(&["topic", "tail", topic, "--until-end"]).len(), 2);
    }
    assert_eq!(project.lines(&["topic", "tail", "orders", "--from", "-3", "--until-end"]).len(), 3);

    project.run(&["offsets", "reset", "billing", "--to", "1h"]).expect_code(0);
    project.run(&["offsets", "skip", "billing", "orders:1:0"]).expect_code(0);
    assert_eq!(project.offsets("billing"), [0, 1]);
    project.run(&["offsets", "reset", "billing", "--to", "latest"]).expect_code(0);
    project.run(&["replay", "billing", "--from", "earliest", "--to", "latest"]).expect_code(0);
    assert_eq!(project.lines(&["topic", "tail", "shop-billing-retry", "--until-end"]).len(), 10);

    let letter = json!({ "key": "bzE=", "value": "bm8=", "headers": {
        "topology-topic": "orders", "topology-partition": "1", "topology-offset": "4", "topology-kind": "poison" } });
    project.feed(&["topic", "produce", "shop-billing-dead-letters", "--records"], &letter.to_string()).expect_code(0);
    for expected in [
        "1 dead letter of billing\n",
        "0 dead letters of billing; skipped 1 already replayed, which `--again` includes\n",
    ] {
        let replayed = project.run(&["dlq", "replay", "billing"]).expect_code(0).stdout;
        assert_eq!(replayed, format!("replayed {expected}"));
    }
    project.run(&["dlq", "purge", "billing", "--yes"]).expect_code(0);
    assert!(project.lines(&["dlq", "list"]).is_empty());

    for (protocol, to) in [("classic", "latest"), ("consumer", "earliest")] {
        assert_members_block_a_reset(&kafka, &project, protocol, to);
    }
    let wrong = [("SHOP_PASSWORD", "guessed"), ("TOPOLOGY_BOOTSTRAP_SERVERS", &project.servers)];
    for args in [&["topic", "tail", "orders", "--until-end"][..], &["console", "--port", "0"]] {
        let refused = topology_tests::binary::run_with(project.path(), args, &wrong);
        assert!(refused.code == 3 && refused.stderr.contains("authentication failed"), "{}", refused.transcript());
    }
    let controllers = &Console::start(&project, &[]).document("/api/system")["controllers"];
    assert!(controllers["voters"].as_array().is_some_and(|all| all.contains(&controllers["leader"])), "{controllers}");
    // This scenario needs several brokers. It runs here to avoid starting another cluster.
    topology_tests::scenarios::risks::an_operators_throttle_survives(&kafka.addresses()[0]);
}

#[test]
fn the_figures_of_the_console_match_a_plain_consumer_on_apache_kafka() {
    let mut kafka = Kafka::shared_exclusively(SharedCluster::Replicated);
    compare_histories(&kafka.addresses().join(","), || kafka.stop(2));
}

/// Asserts that a reset fails and names the member while the group has one, and succeeds once the group is empty.
fn assert_members_block_a_reset(kafka: &Kafka, project: &TestProject, protocol: &str, to: &str) {
    let consumer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", kafka.addresses().join(","))
        .set("group.id", "shop-archive")
        .set("group.protocol", protocol)
        .set("client.id", protocol)
        .create()
        .expect("a valid client config");
    consumer.subscribe(&["notes"]).expect("a client can subscribe");
    poll::until("the consumer has joined the group", 60, || {
        drop(consumer.poll(Duration::from_millis(100)));
        let output = project.run(&["offsets", "show", "archive", "--format", "json"]).stdout;
        let output: Value = serde_json::from_str(&output).map_err(|error| error.to_string())?;
        let member = &output["groups"][0]["members"][0];
        if member["client_id"] == protocol { Ok(()) } else { Err(format!("{output:#}")) }
    });
    let refused = project.run(&["offsets", "reset", "archive", "--to", to]).expect_code(3);
    assert!(refused.stderr.contains(&format!("{protocol} on 127.0.0.1")), "{}", refused.transcript());
    drop(consumer);
    poll::until("the group is empty", 60, || {
        let output = project.run(&["offsets", "show", "archive"]).stdout;
        if output.contains("no active members") { Ok(()) } else { Err(output) }
    });
    project.run(&["offsets", "reset", "archive", "--to", to]).expect_code(0);
}
