//! Tests the embedded cluster with Kafka's own command-line tools.

use std::fs;

use broker::Cluster;
use topology_tests::poll;

use crate::java::{run, run_with_input, split};

const TOPICS: &str = "org.apache.kafka.tools.TopicCommand";
const CONFIGS: &str = "kafka.admin.ConfigCommand";
const GROUPS: &str = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand";
const PRODUCER: &str = "org.apache.kafka.tools.ConsoleProducer";
const CONSUMER: &str = "org.apache.kafka.tools.consumer.ConsoleConsumer";
const REASSIGN: &str = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
const TRANSACTIONS: &str = "org.apache.kafka.tools.TransactionsCommand";

fn cluster() -> (Cluster, String) {
    let cluster = Cluster::builder().brokers(3).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    (cluster, servers)
}

#[test]
fn kafka_topics_creates_describes_alters_and_deletes() {
    let (_cluster, servers) = cluster();
    let topics = |args: &[&str]| run(TOPICS, &[&["--bootstrap-server", &servers], args].concat());
    let create = split("--create --topic orders --partitions 3 --replication-factor 2 --config retention.ms=1000");
    topics(&create).expect_success().expect_output("Created topic orders.");
    topics(&create).expect_output("Topic 'orders' already exists.");
    topics(&["--list"]).expect_success().expect_output("orders\n");
    let described = topics(&["--describe", "--topic", "orders"]).expect_success();
    let described = described
        .expect_output("PartitionCount: 3")
        .expect_output("ReplicationFactor: 2")
        .expect_output("retention.ms=1000");
    assert_eq!(described.text.lines().filter(|line| line.contains("Leader: ")).count(), 3, "{}", described.text);
    topics(&["--alter", "--topic", "orders", "--partitions", "5"]).expect_success();
    topics(&["--describe", "--topic", "orders"]).expect_success().expect_output("PartitionCount: 5");
    topics(&["--delete", "--topic", "orders"]).expect_success();
    assert!(!topics(&["--list"]).expect_success().text.contains("orders"));
}

#[test]
fn kafka_configs_alters_and_describes() {
    let (_cluster, servers) = cluster();
    run(TOPICS, &["--bootstrap-server", &servers, "--create", "--topic", "orders"]).expect_success();
    let configs = |args: &[&str]| run(CONFIGS, &[&["--bootstrap-server", &servers], args].concat());
    let orders = ["--entity-type", "topics", "--entity-name", "orders"];
    let alter =
        [&["--alter", "--add-config", "retention.ms=2000,cleanup.policy=[compact,delete]"], &orders[..]].concat();
    configs(&alter).expect_success().expect_output("Completed updating config for topic orders.");
    let described = configs(&[&["--describe"], &orders[..]].concat()).expect_success();
    described.expect_output("retention.ms=2000").expect_output("cleanup.policy=compact,delete");
    configs(&[&["--alter", "--add-config", "retention.ms=soon"], &orders[..]].concat())
        .expect_output("Invalid value soon for configuration retention.ms: Not a number of type LONG");
    let user = ["--entity-type", "users", "--entity-name", "alice"];
    let scram = ["--alter", "--add-config", "SCRAM-SHA-512=[iterations=4096,password=secret]"];
    configs(&[&scram, &user[..]].concat()).expect_success();
    let described = configs(&[&["--describe"], &user[..]].concat()).expect_success();
    described.expect_output("SCRAM credential configs for user-principal 'alice' are SCRAM-SHA-512=iterations=4096");
    configs(&[&["--alter", "--add-config", "producer_byte_rate=1000"], &user[..]].concat()).expect_success();
    configs(&[&["--describe"], &user[..]].concat()).expect_success().expect_output("producer_byte_rate=1000.0");
}

#[test]
fn the_console_producer_and_consumer_and_kafka_consumer_groups_work() {
    let (_cluster, servers) = cluster();
    run(TOPICS, &["--bootstrap-server", &servers, "--create", "--topic", "orders", "--partitions", "2"])
        .expect_success();
    run_with_input(PRODUCER, &["--bootstrap-server", &servers, "--topic", "orders"], "one\ntwo\nthree\n")
        .expect_success();
    let read = format!("--bootstrap-server {servers} --topic orders --from-beginning --max-messages 3 --group billing");
    let read = run(CONSUMER, &split(&read)).expect_success();
    for word in ["one", "two", "three"] {
        assert!(read.text.lines().any(|line| line == word), "{}", read.text);
    }
    let groups = |args: &[&str]| run(GROUPS, &[&["--bootstrap-server", &servers, "--group", "billing"], args].concat());
    let described = groups(&["--describe"]).expect_output("has no active members.");
    let lag = |line: &str| line.split_whitespace().nth(5).and_then(|lag| lag.parse::<u32>().ok());
    let rows = described.text.lines().filter(|line| line.starts_with("billing"));
    assert_eq!(rows.filter_map(lag).sum::<u32>(), 0, "{}", described.text);
    let reset = ["--reset-offsets", "--to-earliest", "--topic", "orders", "--execute"];
    groups(&reset).expect_success().expect_output("orders");
    let described = groups(&["--describe"]);
    let rows = described.text.lines().filter(|line| line.starts_with("billing"));
    assert_eq!(rows.filter_map(lag).sum::<u32>(), 3, "{}", described.text);
    groups(&["--delete"])
        .expect_success()
        .expect_output("Deletion of requested consumer groups ('billing') was successful.");
}

#[test]
fn the_console_consumer_works_with_the_consumer_protocol() {
    let (_cluster, servers) = cluster();
    run(TOPICS, &["--bootstrap-server", &servers, "--create", "--topic", "orders", "--partitions", "2"])
        .expect_success();
    run_with_input(PRODUCER, &["--bootstrap-server", &servers, "--topic", "orders"], "one\ntwo\n").expect_success();
    let args = format!("--bootstrap-server {servers} --topic orders --from-beginning --max-messages 2 --group billing");
    let read = run(CONSUMER, &[&split(&args)[..], &["--command-property", "group.protocol=consumer"]].concat())
        .expect_success();
    read.expect_output("one\n").expect_output("two\n");
    let state = ["--bootstrap-server", &servers, "--group", "billing", "--describe", "--state"];
    run(GROUPS, &state).expect_success().expect_output("uniform");
}

#[test]
fn acls_are_listed_as_they_were_added() {
    let builder =
        Cluster::builder().config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let cluster = builder.config("super.users", "User:ANONYMOUS").start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let acls =
        |args: &[&str]| run("org.apache.kafka.tools.AclCommand", &[&["--bootstrap-server", &servers], args].concat());
    let grant = split("--allow-principal User:alice --operation Read --topic orders --resource-pattern-type prefixed");
    acls(&[&["--add"], &grant[..]].concat()).expect_success();
    let listed = acls(&["--list"]).expect_success();
    listed
        .expect_output("name=orders, patternType=PREFIXED")
        .expect_output("principal=User:alice, host=*, operation=READ, permissionType=ALLOW");
    acls(&[&["--remove", "--force"], &grant[..]].concat()).expect_success();
    assert!(!acls(&["--list"]).expect_success().text.contains("alice"));
}

#[test]
fn partitions_are_reassigned_and_leaders_elected() {
    let (_cluster, servers) = cluster();
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("plan.json");
    let create = ["--bootstrap-server", &servers, "--create", "--topic", "orders", "--replica-assignment", "1:2"];
    run(TOPICS, &create).expect_success();
    let plan = r#"{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,1]}]}"#;
    fs::write(&file, plan).expect("the directory is writable");
    let file = file.to_string_lossy();
    let reassign = |args: &[&str]| {
        run(REASSIGN, &[&["--bootstrap-server", &servers, "--reassignment-json-file", &file], args].concat())
    };
    reassign(&["--execute", "--throttle", "1000000"])
        .expect_success()
        .expect_output("Successfully started partition reassignment for orders-0");
    poll::until("the reassignment", 90, || {
        let verified = reassign(&["--verify"]).expect_success().text;
        if verified.contains("Reassignment of partition orders-0 is completed.") { Ok(()) } else { Err(verified) }
    });
    let described = run(TOPICS, &["--bootstrap-server", &servers, "--describe", "--topic", "orders"]).expect_success();
    let described = described.expect_output("Replicas: 3,1");
    assert!(!described.text.contains("throttled"), "{}", described.text);
    let elect = ["--bootstrap-server", &servers, "--election-type", "preferred", "--all-topic-partitions"];
    run("org.apache.kafka.tools.LeaderElectionCommand", &elect).expect_success();
}

#[test]
fn the_cluster_tools_describe_the_cluster() {
    let (_cluster, servers) = cluster();
    run(TOPICS, &["--bootstrap-server", &servers, "--create", "--topic", "orders"]).expect_success();
    run_with_input(PRODUCER, &["--bootstrap-server", &servers, "--topic", "orders"], "one\n").expect_success();
    let quorum = ["--bootstrap-server", &servers, "describe", "--status"];
    run("org.apache.kafka.tools.MetadataQuorumCommand", &quorum).expect_success().expect_output("LeaderId:");
    let features = ["--bootstrap-server", &servers, "describe"];
    run("org.apache.kafka.tools.FeatureCommand", &features).expect_success().expect_output("transaction.version");
    run("org.apache.kafka.tools.LogDirsCommand", &["--bootstrap-server", &servers, "--describe"])
        .expect_success()
        .expect_output("orders-0");
    let offsets = ["--bootstrap-server", &servers, "--topic", "orders"];
    let offsets = run("org.apache.kafka.tools.GetOffsetShell", &offsets).expect_success();
    let total: u32 = offsets.text.lines().filter_map(|line| line.rsplit(':').next()?.parse::<u32>().ok()).sum();
    assert_eq!(total, 1, "{}", offsets.text);
    run("org.apache.kafka.tools.BrokerApiVersionsCommand", &["--bootstrap-server", &servers])
        .expect_success()
        .expect_output("Produce(0)");
    run("org.apache.kafka.tools.ClusterTool", &["cluster-id", "--bootstrap-server", &servers])
        .expect_success()
        .expect_output("Cluster ID:");
}

#[test]
fn the_performance_tools_run_and_transactions_are_listed() {
    let (_cluster, servers) = cluster();
    run(TOPICS, &["--bootstrap-server", &servers, "--create", "--topic", "orders", "--partitions", "3"])
        .expect_success();
    let produce = ["--topic", "orders", "--num-records", "20000", "--record-size", "100", "--throughput", "-1"];
    let settings = format!("bootstrap.servers={servers}");
    let args = [&produce[..], &["--command-property", &settings, "compression.type=lz4"]].concat();
    run("org.apache.kafka.tools.ProducerPerformance", &args).expect_success().expect_output("20000 records sent");
    let transactional = [&args[..], &["--transactional-id", "perf", "--transaction-duration-ms", "50"]].concat();
    run("org.apache.kafka.tools.ProducerPerformance", &transactional)
        .expect_success()
        .expect_output("20000 records sent");
    let consume = ["--bootstrap-server", &servers, "--topic", "orders", "--num-records", "40000", "--timeout", "20000"];
    run("org.apache.kafka.tools.ConsumerPerformance", &consume).expect_success();
    let transactions = |args: &[&str]| run(TRANSACTIONS, &[&["--bootstrap-server", &servers], args].concat());
    transactions(&["list"]).expect_success().expect_output("perf").expect_output("CompleteCommit");
    transactions(&["describe", "--transactional-id", "perf"]).expect_success().expect_output("CompleteCommit");
}
