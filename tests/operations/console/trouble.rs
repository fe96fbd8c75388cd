//! The console beside what goes wrong: pages say what they know and what they do not.

use std::thread;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{ClientConfig, Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::poll;
use topology_tests::project::edit;

use super::Console;
use crate::project::TestProject;

/// A name that would be an element, and how pages have it.
const MARKUP: &str = "<img src=x>";
const ESCAPED: &str = "&lt;img src=x&gt;";
const IN_ADDRESS: &str = "%3Cimg%20src%3Dx%3E";

/// A stall takes half a minute to be one, and all else is tried meanwhile.
#[test]
fn the_console_says_what_is_wrong() {
    let mut project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "20"]).expect_code(0);
    let console = Console::start(&project, &[]);
    let _billing = hangs_on_its_first_record(&project);
    follows_the_manifest(&project, &console);
    names_of_others_stay_texts(&project, &console);
    shows_a_record_of_a_schema_that_nobody_has(&project, &console);
    shows_a_large_record_to_many(&project, &console);
    topics_that_nobody_reads_have_a_rate(&console);

    project.registry.process.kill();
    edit(&project.path().join("topology.yaml"), "value: visit", "value: vist");
    let page = console.says("/", "the schemas cannot be compared with the manifest");
    assert!(page.contains("not responding") && page.contains("<dt>Topics</dt>"), "{page}");
    console.says("/", "the previous version of the manifest: it has errors now");
    console.says("/cost", "uses its previous version");
    assert!(
        console.document("/api/plan")["error"].as_str().is_some_and(|why| why.contains("cannot reload the manifest"))
    );
    let metrics = console.says("/metrics", "\ntopology_registry_up 0\n");
    assert!(metrics.lines().any(|line| line.starts_with("kminion_exporter_up{") && line.ends_with(" 0")), "{metrics}");
    console.says("/topics/orders", "cannot be decoded");

    let system = console.billing_is("stalled");
    let mut reasons = system["attention"].as_array().into_iter().flatten();
    assert!(reasons.any(|reason| reason["what"] == "group shop-billing: stalled, lag 20"), "{system:#}");
}

#[test]
fn the_lag_of_a_stopped_service_includes_partitions_without_a_committed_offset() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "40"]).expect_code(0);
    let consumer: BaseConsumer =
        client(&project).set("group.id", "shop-billing").create().expect("a client can be made");
    let mut positions = TopicPartitionList::new();
    positions.add_partition_offset("orders", 0, Offset::Offset(1)).expect("the offset is one");
    consumer.commit(&positions, CommitMode::Sync).expect("the cluster remembers it");
    let system = Console::start(&project, &[]).billing_is("stopped");
    assert_eq!(system["attention"][0]["what"], "group shop-billing: stopped, lag 39");
}

#[test]
fn a_group_with_any_name_is_reset_once() {
    let (project, group) = (TestProject::start(), "café app:v1");
    project.run(&["topic", "produce", "notes", "--sample", "9"]).expect_code(0);
    let consumer: BaseConsumer = client(&project).set("group.id", group).create().expect("a client can be made");
    let mut positions = TopicPartitionList::new();
    positions.add_partition_offset("notes", 0, Offset::Offset(4)).expect("the offset is one");
    consumer.commit(&positions, CommitMode::Sync).expect("the cluster remembers it");
    let console = Console::start_with(&project, &["--allow-writes"], &[]);
    let preview = console.get("/actions/move?name=caf%C3%A9+app:v1&to=%2B2", None).1;
    let [token, id] = ["token", "preview"].map(|name| (name, super::messages::input(&preview, name)));
    for _ in 0..2 {
        assert_eq!(console.post("/actions/move", &console.address, &[("name", group), ("to", "+2"), token, id]).0, 200);
    }
    assert_eq!(project.positions(group), [6]);
}

fn client(project: &TestProject) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", &project.servers);
    config
}

/// A member of billing's group that never commits.
fn hangs_on_its_first_record(project: &TestProject) -> BaseConsumer {
    let mut config = client(project);
    config.set("group.id", "shop-billing").set("enable.auto.commit", "false").set("auto.offset.reset", "earliest");
    let consumer: BaseConsumer = config.create().expect("a client can be made");
    consumer.subscribe(&["orders"]).expect("a client can subscribe");
    poll::until("it has a record", 60, || consumer.poll(Duration::from_millis(100)).map(drop).ok_or_else(String::new));
    consumer
}

/// What was edited and applied is no difference.
fn follows_the_manifest(project: &TestProject, console: &Console) {
    let large = "topics:\n  large: { value: string, config: { max.message.bytes: 11000000 } }\n  orders:";
    project.redeclare(&[
        ("topics:\n  orders:", large),
        ("partitions: 2", "partitions: 3"),
        ("web: { topics: [", "web: { topics: [large, "),
    ]);
    let page = console.says("/topics?search=large", ">Declared<");
    assert!(page.contains(">web</a></td>") && !page.contains("differs from the manifest"), "{page}");
}

fn names_of_others_stay_texts(project: &TestProject, console: &Console) {
    let consumer: BaseConsumer = client(project).set("group.id", MARKUP).create().expect("a client can be made");
    let mut positions = TopicPartitionList::new();
    positions.add_partition_offset("notes", 0, Offset::Offset(0)).expect("the offset is one");
    consumer.commit(&positions, CommitMode::Sync).expect("the cluster remembers it");
    let subject = ureq::post(format!("{}/subjects/{IN_ADDRESS}/versions", project.registry.url));
    subject.send_json(json!({ "schema": "\"string\"" })).expect("the registry takes it");
    let level = ureq::put(format!("{}/config/{IN_ADDRESS}", project.registry.url));
    level.send_json(json!({ "compatibility": "FORWARD" })).expect("the registry takes it");
    for list in ["/groups", "/schemas"] {
        for path in [list.to_owned(), format!("{list}/{IN_ADDRESS}")] {
            let page = console.says(&path, ESCAPED);
            assert!(!page.contains(MARKUP) && !page.contains("unavailable"), "{page}");
        }
    }
    console.says("/schemas", "<td>FORWARD</td>");
}

fn produce(project: &TestProject, topic: &str, value: &[u8]) {
    let producer: BaseProducer =
        client(project).set("message.max.bytes", "11000000").create().expect("a client can be made");
    producer.send(BaseRecord::<(), [u8]>::to(topic).payload(value)).expect("the queue has room");
    producer.flush(Duration::from_secs(30)).expect("the cluster takes it");
}

fn shows_a_record_of_a_schema_that_nobody_has(project: &TestProject, console: &Console) {
    produce(project, "refunds", &[0, 0, 0, 3, 231, 0, 1]);
    let page = console.says("/topics/refunds", "cannot be decoded");
    assert!(page.contains("999"), "{page}");
}

/// Two hundred pages ask at once, as so many tabs do.
fn shows_a_large_record_to_many(project: &TestProject, console: &Console) {
    produce(project, "large", &vec![b'x'; 10_000_000]);
    console.says("/topics/large", "and 9996000 more bytes");
    console.says("/topics/large?live=yes", "and 9996000 more bytes");
    thread::scope(|scope| {
        for path in ["/", "/graph", "/topics", "/topics/large?live=yes"].into_iter().cycle().take(200) {
            scope.spawn(move || {
                let (status, page) = console.get(path, None);
                assert!(status == 200 && page.contains("large") && page.len() < 100_000, "{path}: {status}");
            });
        }
    });
}

fn topics_that_nobody_reads_have_a_rate(console: &Console) {
    poll::until("every arrow from the producer has a rate", 30, || {
        let graph = console.document("/api/graph");
        let edges = graph["edges"].as_array().into_iter().flatten();
        let written = edges.filter(|edge| edge["from"] == "producer_1");
        let rates = written.filter(|edge| edge["amount"].as_str().is_some_and(|amount| amount.contains('/')));
        if rates.count() == 5 { Ok(()) } else { Err(format!("{graph:#}")) }
    });
}
