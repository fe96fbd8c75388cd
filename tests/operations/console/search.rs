//! Checks that a search says what it did not read, on a cluster without a manifest.
//!
//! * `ranges`: the start, the end and the time zone; `follow`: the timeline of a key.

mod ranges;
mod follow;

use std::fs::{self, File};
use std::path::PathBuf;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Message as _, Offset, TopicPartitionList};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::admin::block_on;
use topology_tests::cluster::Cluster;
use topology_tests::process::ChildGuard;
use topology_tests::{binary, poll};

use super::Console;
use crate::project::TestProject;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A cluster of three brokers with a console.
struct Fixture {
    console: Console,
    producer: BaseProducer,
    admin: AdminClient<DefaultClientContext>,
    cluster: Cluster,
    folder: TempDir,
}

impl Fixture {
    fn start(topics: &[NewTopic<'_>]) -> Self {
        let (cluster, folder) = (Cluster::start(), tempfile::tempdir().expect("a temporary directory"));
        let admin: AdminClient<_> = cluster.client_config().create().expect("a valid client config");
        let created = block_on(admin.create_topics(topics, &AdminOptions::new())).expect("the cluster responds");
        assert!(created.iter().all(Result::is_ok), "{created:?}");
        let producer = cluster.client_config().set("compression.type", "lz4").create().expect("a valid client config");
        let console = Console::start_in(folder.path(), &["--bootstrap-servers", &cluster.servers], &[]);
        Self { console, producer, admin, cluster, folder }
    }

    /// The result of a search, once it has ended.
    fn search(&self, path: &str) -> Value {
        let id = self.console.document(path)["scan"].as_str().map_or_default(str::to_owned);
        poll::until("the search ends", 60, || {
            let scan = self.console.document(&format!("{path}&scan={id}"));
            if scan["status"] == "running" { Err(scan["topics"].to_string()) } else { Ok(scan) }
        })
    }

    /// The page of a search, once that has ended.
    fn page(&self, path: &str) -> String {
        let api = path.replacen("/topics", "/api/topics", 1).replacen("/follow?", "/api/follow?", 1);
        let scan = self.search(&if path.starts_with("/topics") { api.replacen('?', "/scan?", 1) } else { api });
        self.console.get(&format!("{path}&scan={}", scan["scan"].as_str().unwrap_or_default()), None).1
    }

    fn download_name(&self, path: &str) -> String {
        let response = ureq::get(format!("{}{path}", self.console.address)).call().expect("the console responds");
        response.headers()["content-disposition"].to_str().unwrap_or_default().replace("attachment; filename=", "")
    }

    /// Starts `topic tail orders`, with its stdout and stderr in the file `name`.
    fn tail(&self, name: &str, options: &[&str]) -> Tail {
        let path = self.folder.path().join(name);
        let file = File::create(&path).expect("the directory is writable");
        let mut command = binary::command();
        command.args(["topic", "tail", "orders", "--bootstrap-servers", &self.cluster.servers]).args(options);
        command.current_dir(self.folder.path()).stdout(file.try_clone().expect("the file is open")).stderr(file);
        Tail { process: ChildGuard::spawn(&mut command), path }
    }

    /// The offsets that a plain consumer receives from partition 0.
    fn consume(&self, topic: &str, isolation: &str) -> Vec<i64> {
        let mut config = self.cluster.client_config();
        config.set("group.id", "reference").set("enable.auto.commit", "false").set("enable.partition.eof", "true");
        let consumer: BaseConsumer = config.set("isolation.level", isolation).create().expect("a valid client config");
        consumer.assign(&at(topic, Offset::Beginning)).expect("a valid assignment");
        let next = || match consumer.poll(TIMEOUT).expect("the cluster responds") {
            Err(KafkaError::PartitionEOF(_)) => None,
            message => Some(message.expect("the record is readable").offset()),
        };
        std::iter::from_fn(next).collect()
    }
}

/// A running `topic tail`.
struct Tail {
    process: ChildGuard,
    path: PathBuf,
}

impl Tail {
    /// The output so far, once it contains `text`.
    fn wait_for(&self, text: &str) -> String {
        poll::until(&format!("the tail prints {text:?}"), 90, || {
            let output = fs::read_to_string(&self.path).expect("the file exists");
            if output.contains(text) { Ok(output) } else { Err(output) }
        })
    }

    fn exit_code(&mut self) -> Option<i32> {
        let output = || fs::read_to_string(&self.path).expect("the file exists");
        poll::until("the tail exits", 90, || self.process.try_wait().ok_or_else(output)).code()
    }
}

fn topic(name: &str, partitions: i32) -> NewTopic<'_> {
    NewTopic::new(name, partitions, TopicReplication::Fixed(3)).set("retention.ms", "-1")
}

fn at(topic: &str, offset: Offset) -> TopicPartitionList {
    let mut list = TopicPartitionList::new();
    list.add_partition_offset(topic, 0, offset).expect("a valid offset");
    list
}

fn send<'a>(producer: &BaseProducer, records: impl IntoIterator<Item = BaseRecord<'a, str, str>>) {
    for record in records {
        producer.send(record).map_err(|(error, _)| error).expect("the queue has room");
    }
    producer.flush(TIMEOUT).expect("the records are delivered");
}

fn record<'a>(topic: &'a str, key: &'a str) -> BaseRecord<'a, str, str> {
    BaseRecord::to(topic).partition(0).key(key).payload("value")
}

/// A producer whose transaction has these records and is still open.
fn transaction<'a>(
    config: &mut rdkafka::ClientConfig,
    records: impl IntoIterator<Item = BaseRecord<'a, str, str>>,
) -> BaseProducer {
    let producer: BaseProducer = config.set("transactional.id", "slow").create().expect("a valid client config");
    producer.init_transactions(TIMEOUT).and_then(|()| producer.begin_transaction()).expect("a transaction begins");
    send(&producer, records);
    producer
}

fn offsets(scan: &Value) -> Vec<i64> {
    let records = scan["records"].as_array().unwrap_or_else(|| panic!("the search has no records: {scan:#}"));
    records.iter().filter_map(|record| record["offset"].as_i64()).collect()
}

/// The count of each reason for omitting offsets.
fn omitted(scan: &Value) -> Value {
    let omissions = scan["omissions"].as_array().into_iter().flatten();
    let count =
        |omission: &Value| (omission["reason"].as_str().unwrap_or_default().to_owned(), omission["count"].clone());
    Value::Object(omissions.map(count).collect())
}

#[test]
fn records_behind_an_open_transaction_are_reported_or_read_with_a_label() {
    let fixture = Fixture::start(&[topic("orders", 1)]);
    // The log: 0 and 1 are aborted, 2 is a marker, 3 is committed, 4 is a marker, 5 is open, and 6 is plain.
    let producer = transaction(&mut fixture.cluster.client_config(), [record("orders", "a"), record("orders", "a")]);
    producer.abort_transaction(TIMEOUT).and_then(|()| producer.begin_transaction()).expect("the transaction aborts");
    send(&producer, [record("orders", "b")]);
    producer.commit_transaction(TIMEOUT).and_then(|()| producer.begin_transaction()).expect("the transaction commits");
    send(&producer, [record("orders", "c")]);
    send(&fixture.producer, [record("orders", "d")]);

    let committed = fixture.search("/api/topics/orders/scan?from=earliest");
    assert_eq!(offsets(&committed), fixture.consume("orders", "read_committed"));
    assert_eq!(omitted(&committed), json!({ "open_transaction": 2, "aborted": 2, "transaction_marker": 2 }));
    assert_eq!(committed["is_complete"], false);
    let all = fixture.search("/api/topics/orders/scan?from=earliest&isolation=read_uncommitted");
    assert_eq!((offsets(&all), &all["is_complete"]), (fixture.consume("orders", "read_uncommitted"), &json!(true)));
    let labels: Value = (0..5).map(|index| all["records"][index]["details"]["transaction"].clone()).collect();
    assert_eq!(labels, json!(["aborted", "aborted", null, "undecided", "behind_open"]));

    for (path, text) in [
        ("/topics/orders?key=d", "An open transaction hides 2 offsets in partition 0 (offsets 5 to 6)"),
        ("/topics/orders?key=d&isolation=read_uncommitted", "behind an open transaction"),
        ("/follow?key=d&topic=orders", "An open transaction hides 2 offsets"),
        ("/topics/orders?partition=0&offset=1", "This record was aborted"),
        ("/topics/orders?partition=0&offset=2", "It holds a transaction marker"),
        ("/topics/orders?partition=0&offset=6", "This offset is behind an open transaction"),
        ("/topics/orders?partition=0&offset=7", "the end offset of partition 0 is 7"),
    ] {
        let page = fixture.page(path);
        assert!(page.contains(text), "{path}: {page}");
    }
    fixture.console.wait_for_text("/topics/orders?live=yes", "An open transaction hides 2 offsets");
    fixture.console.wait_for_text("/api/topics/orders/records", "An open transaction hides 2 offsets");
    assert_eq!(fixture.download_name("/topics/orders/download?format=csv"), "\"orders-partial.csv\"");
    let tail = ["topic", "tail", "orders", "--until-end", "--bootstrap-servers", &fixture.cluster.servers];
    let tail = binary::run_with(fixture.folder.path(), &tail, &[]).expect_code(0);
    let mut uncommitted = fixture.tail("all", &["--until-end", "--isolation-level", "read_uncommitted"]);
    assert_eq!(uncommitted.exit_code(), Some(0));
    binary::assert_contains(
        &uncommitted.wait_for("Skipped 2 transaction markers"),
        &[":1 (aborted)  ", ":3  ", ":5 (outcome not known yet)  ", ":6 (behind an open transaction)  "],
    );
    binary::assert_contains(&tail.stderr, &["pen transaction hides 2 offsets", "--isolation-level read_uncommitted"]);
    assert_eq!(tail.stdout.lines().count(), 1, "{}", tail.transcript());

    producer.commit_transaction(TIMEOUT).expect("the transaction commits");
    fixture.console.wait_for_text("/topics/orders?live=yes", "3 so far");
    assert_eq!(fixture.download_name("/topics/orders/download?format=csv"), "\"orders.csv\"");
}

#[test]
fn deleted_and_compacted_offsets_are_told_apart() {
    let fixture = Fixture::start(&[topic("orders", 1), topic("latest", 1).set("cleanup.policy", "compact")]);
    send(&fixture.producer, (0..10).map(|second| record("orders", "k").timestamp(1_700_000_000_000 + second * 1000)));
    send(&fixture.producer, ["a", "b", "a", "c", "b", "a"].map(|key| record("latest", key)));
    let deleted = fixture.admin.delete_records(&at("orders", Offset::Offset(4)), &AdminOptions::new());
    block_on(deleted).expect("the records are deleted");
    fixture.cluster.fault(&["clean"]);

    for (query, reasons, is_complete) in [
        ("key=k", json!({ "retention": 4 }), true),
        ("to=2", json!({ "deleted": 3 }), false),
        ("to=2023-11-14T22:13:21Z", json!({ "deleted": 4 }), false),
        ("to=2023-11-14T22:13:26Z", json!({ "retention": 4 }), true),
        ("from=1", json!({ "deleted": 3 }), false),
        ("from=2023-11-14T22:13:21Z", json!({ "deleted": 4 }), false),
        ("from=2023-11-14T22:13:26Z", json!({}), true),
        ("limit=2", json!({ "limit": 4 }), false),
    ] {
        let scan = fixture.search(&format!("/api/topics/orders/scan?{query}"));
        assert_eq!((omitted(&scan), &scan["is_complete"]), (reasons, &json!(is_complete)), "{query}");
    }
    let compacted = fixture.search("/api/topics/latest/scan?from=earliest");
    assert_eq!(
        (offsets(&compacted), omitted(&compacted)),
        (fixture.consume("latest", "read_committed"), json!({ "compacted": 3 }))
    );
    assert!(fixture.page("/topics/latest?partition=0&offset=1").contains("Compaction has removed it"));
    assert!(fixture.page("/topics/orders?partition=0&offset=1").contains("below the log start offset"));
}

#[test]
fn the_other_partitions_are_read_while_one_is_offline() {
    let fixture = Fixture::start(&[NewTopic::new("orders", 2, TopicReplication::Variable(&[&[1], &[2]]))]);
    send(&fixture.producer, [record("orders", "k"), record("orders", "k").partition(1)]);
    let running = fixture.tail("running", &[]);
    running.wait_for("Following");
    fixture.cluster.fault(&["stop", "2"]);
    let started = fixture.tail("started", &[]);
    let scan = fixture.search("/api/topics/orders/scan?key=k");
    assert_eq!(
        (offsets(&scan), omitted(&scan), &scan["is_complete"]),
        (vec![0], json!({ "offline": 0 }), &json!(false))
    );
    assert_eq!(scan["omissions"][0]["partitions"][0]["partition"], 1);
    let tail =
        ["topic", "tail", "orders", "--until-end", "--limit", "1", "--bootstrap-servers", &fixture.cluster.servers];
    let tail = binary::run_with(fixture.folder.path(), &tail, &[]).expect_code(0);
    assert!(tail.stdout.starts_with("orders:0:0"), "{}", tail.transcript());

    fixture.console.wait_for_text("/topics/orders?live=yes", "no leader is available: partition 1");
    let mut bounded = fixture.tail("bounded", &["--until-end"]);
    let mut interrupted = fixture.tail("interrupted", &["--until-end"]);
    for tail in [&running, &started, &bounded, &interrupted] {
        tail.wait_for("no leader is available: partition 1");
    }
    interrupted.process.signal(Signal::INT);
    interrupted.wait_for("so the result is incomplete");
    assert_eq!(interrupted.exit_code(), Some(0));
    send(&fixture.producer, [record("orders", "k")]);
    started.wait_for("orders:0:1");
    fixture.cluster.fault(&["start", "2"]);
    // This record usually arrives before a tail has noticed that its partition is back.
    send(&fixture.producer, [record("orders", "k").partition(1)]);
    started.wait_for("warning: The start offset is estimated from timestamps");
    for tail in [started, running] {
        tail.wait_for("reading partition 1 again, from offset 1");
        assert!(!tail.wait_for("orders:1:1").contains("orders:1:0"));
    }
    bounded.wait_for("orders:1:0");
    assert_eq!(bounded.exit_code(), Some(0));
    poll::until("the tail reads the partition again", 60, || {
        let page = fixture.console.get("/topics/orders?live=yes", None).1;
        if page.contains("4 so far") && !page.contains("no leader is available") { Ok(()) } else { Err(page) }
    });
}

#[test]
fn a_live_tail_waits_for_its_start_and_stops_if_its_topic_is_recreated() {
    let fixture = Fixture::start(&[topic("orders", 1)]);
    // The position stays 0, which is inside every log, so only the topic id can reveal the change.
    fixture.console.wait_for_text("/topics/orders?live=yes", "0 so far");
    let mut tail = fixture.tail("tail", &[]);
    tail.wait_for("Following");
    let options = AdminOptions::new();
    let orders = topic("orders", 1).set("message.timestamp.after.max.ms", "9000000000000");
    let recreate = || {
        block_on(fixture.admin.delete_topics(&["orders"], &options)).expect("the cluster responds");
        poll::until("the topic is recreated", 90, || {
            let created = block_on(fixture.admin.create_topics([&orders], &options)).expect("the cluster responds");
            if created.iter().all(Result::is_ok) { Ok(()) } else { Err(format!("{created:?}")) }
        });
    };
    recreate();
    fixture.console.wait_for_text("/topics/orders?live=yes", "the topic was deleted and recreated");
    tail.wait_for("the topic was deleted and recreated");
    assert_eq!(tail.exit_code(), Some(3));

    // A start that the log has not reached yet skips the records before it, and only those.
    let future = ["2", "+2", "2099-01-01"].map(|from| fixture.tail(from, &["--from", from]));
    for tail in &future {
        tail.wait_for("Following");
    }
    fixture.console.wait_for_text("/topics/orders?live=yes&from=2", "0 so far");
    send(&fixture.producer, [1, 2, 4_100_000_000_000, 3].map(|time| record("orders", "k").timestamp(time)));
    fixture.console.wait_for_text("/topics/orders?live=yes&from=2", "2 so far");
    for tail in &future {
        let output = tail.wait_for("orders:0:3");
        assert!(output.contains("orders:0:2") && !output.contains("orders:0:1"), "{output}");
    }

    // While the tail is stopped, the new log grows past its position.
    let mut tail = fixture.tail("overtaken", &[]);
    tail.wait_for("Following");
    tail.process.signal(Signal::STOP);
    recreate();
    let producer: BaseProducer = fixture.cluster.client_config().create().expect("a valid client config");
    send(&producer, (0..6).map(|_| record("orders", "new")));
    tail.process.signal(Signal::CONT);
    let output = tail.wait_for("the topic was deleted and recreated");
    let is_named = output.contains("may belong to the new topic: partition 0 from offset 4");
    assert_eq!((is_named, tail.exit_code()), (output.contains("orders:0:4"), Some(3)), "{output}");

    let mut tail = fixture.tail("deleted", &[]);
    tail.wait_for("Following");
    block_on(fixture.admin.delete_topics(&["orders"], &options)).expect("the cluster responds");
    tail.wait_for("the topic was deleted");
    assert_eq!(tail.exit_code(), Some(3));
}

#[test]
fn dead_letters_behind_an_open_transaction_make_the_queue_incomplete() {
    let project = TestProject::start();
    let _open = transaction(&mut project.client(), [record("shop-billing-dead-letters", "k")]);
    let console = Console::start(&project, &[]);
    let queue = console.document("/api/dead-letters/errors")["services"][0].take();
    assert_eq!((omitted(&queue), &queue["is_complete"]), (json!({ "open_transaction": 1 }), &json!(false)));
    assert_eq!(console.document("/api/dead-letters")["services"][0]["is_whole"], false);
    assert!(!console.wait_for_text("/dead-letters", "An open transaction hides").contains("No dead letters."));
}
