//! Tests the console during failures and with hostile data: pages show what is known, and say what is unavailable.

use std::thread;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::poll;
use topology_tests::project::edit;

use super::Console;
use crate::project::TestProject;

/// A name that is also an HTML element. The next two constants are its escaped and its URL-encoded form.
const MARKUP: &str = "<img src=x>";
const ESCAPED: &str = "&lt;img src=x&gt;";
const URL_ENCODED: &str = "%3Cimg%20src%3Dx%3E";

/// A group has half a minute for its first commit, so the other checks run in the meantime.
#[test]
fn the_console_reports_failures() {
    let mut project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "20"]).expect_code(0);
    let console = Console::start(&project, &[]);
    let _billing = stalled_consumer(&project);
    assert_the_manifest_is_reloaded(&project, &console);
    assert_names_are_escaped(&project, &console);
    assert_an_unknown_schema_id_is_shown(&project, &console);
    assert_a_large_record_is_served_concurrently(&project, &console);
    assert_unconsumed_topics_have_a_rate(&console);

    project.registry.process.kill();
    edit(&project.path().join("topology.yaml"), "value: visit", "value: vist");
    let page = console.wait_for_text("/", "The schema registry is unavailable.");
    assert!(page.contains("not responding") && page.contains("<dt>Topics</dt>"), "{page}");
    console.wait_for_text("/api/system", "the previous version of the manifest: it has errors now");
    console.wait_for_text("/cost", "uses its previous version");
    assert!(
        console.document("/api/plan")["error"]
            .as_str()
            .is_some_and(|error| error.contains("cannot reload the manifest"))
    );
    let metrics = console.wait_for_text("/metrics", "\ntopology_registry_up 0\n");
    assert!(metrics.lines().any(|line| line.starts_with("kminion_exporter_up{") && line.ends_with(" 0")), "{metrics}");
    console.wait_for_text("/topics/orders", "cannot be decoded");

    let system = console.wait_for_billing_status("uncommitted");
    let mut reasons = system["attention"].as_array().into_iter().flatten();
    assert!(reasons.any(|reason| reason["what"] == "group shop-billing: not committing, lag 20"), "{system:#}");
}

#[test]
fn the_lag_of_a_stopped_service_includes_partitions_without_a_committed_offset() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "40"]).expect_code(0);
    let consumer: BaseConsumer =
        project.client().set("group.id", "shop-billing").create().expect("a valid client config");
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("orders", 0, Offset::Offset(1)).expect("a valid offset");
    consumer.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
    let system = Console::start(&project, &[]).wait_for_billing_status("stopped");
    let mut reasons = system["attention"].as_array().into_iter().flatten();
    assert!(reasons.any(|reason| reason["what"] == "group shop-billing: stopped, lag 39"), "{system:#}");
}

#[test]
fn a_group_with_any_name_is_reset_once() {
    let (project, group) = (TestProject::start(), "café app:v1");
    project.run(&["topic", "produce", "notes", "--sample", "9"]).expect_code(0);
    let consumer: BaseConsumer = project.client().set("group.id", group).create().expect("a valid client config");
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("notes", 0, Offset::Offset(4)).expect("a valid offset");
    consumer.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
    let console = Console::start_with(&project, &["--allow-writes"], &[]);
    let preview = console.get("/actions/move?name=caf%C3%A9+app:v1&to=%2B2", None).1;
    let [token, id] = ["token", "preview"].map(|name| (name, super::messages::input(&preview, name)));
    for _ in 0..2 {
        assert_eq!(console.post("/actions/move", &console.address, &[("name", group), ("to", "+2"), token, id]).0, 200);
    }
    assert_eq!(project.offsets(group), [6]);
}

/// Starts a member of the group of `billing` that never commits.
fn stalled_consumer(project: &TestProject) -> BaseConsumer {
    let mut config = project.client();
    config.set("group.id", "shop-billing").set("enable.auto.commit", "false").set("auto.offset.reset", "earliest");
    let consumer: BaseConsumer = config.create().expect("a valid client config");
    consumer.subscribe(&["orders"]).expect("a client can subscribe");
    poll::until("the consumer has a record", 60, || {
        consumer.poll(Duration::from_millis(100)).map(drop).ok_or_else(String::new)
    });
    consumer
}

/// Checks that the console reloads the manifest, so that an applied edit does not show as drift.
fn assert_the_manifest_is_reloaded(project: &TestProject, console: &Console) {
    let large = "topics:\n  large: { value: string, config: { max.message.bytes: 11000000 } }\n  orders:";
    project.redeclare(&[
        ("topics:\n  orders:", large),
        ("partitions: 2", "partitions: 3"),
        ("web: { topics: [", "web: { topics: [large, "),
    ]);
    let page = console.wait_for_text("/topics?search=large", ">Declared<");
    assert!(page.contains(">web</a></td>") && !page.contains("differs from the manifest"), "{page}");
}

fn assert_names_are_escaped(project: &TestProject, console: &Console) {
    let consumer: BaseConsumer = project.client().set("group.id", MARKUP).create().expect("a valid client config");
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("notes", 0, Offset::Offset(0)).expect("a valid offset");
    consumer.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
    let subject = ureq::post(format!("{}/subjects/{URL_ENCODED}/versions", project.registry.url));
    subject.send_json(json!({ "schema": "\"string\"" })).expect("the registry accepts the request");
    let level = ureq::put(format!("{}/config/{URL_ENCODED}", project.registry.url));
    level.send_json(json!({ "compatibility": "FORWARD" })).expect("the registry accepts the request");
    for list in ["/groups", "/schemas"] {
        for path in [list.to_owned(), format!("{list}/{URL_ENCODED}")] {
            let page = console.wait_for_text(&path, ESCAPED);
            assert!(!page.contains(MARKUP) && !page.contains("unavailable"), "{page}");
        }
    }
    console.wait_for_text("/schemas", "<td>FORWARD</td>");
}

fn produce(project: &TestProject, topic: &str, value: &[u8]) {
    let producer: BaseProducer =
        project.client().set("message.max.bytes", "11000000").create().expect("a valid client config");
    producer.send(BaseRecord::<(), [u8]>::to(topic).payload(value)).expect("the queue has room");
    producer.flush(Duration::from_secs(30)).expect("the record is delivered");
}

fn assert_an_unknown_schema_id_is_shown(project: &TestProject, console: &Console) {
    produce(project, "refunds", &[0, 0, 0, 3, 231, 0, 1]);
    let page = console.wait_for_text("/topics/refunds", "cannot be decoded");
    assert!(page.contains("999"), "{page}");
}

/// Requests 200 pages concurrently, as that many browser tabs would.
fn assert_a_large_record_is_served_concurrently(project: &TestProject, console: &Console) {
    produce(project, "large", &vec![b'x'; 10_000_000]);
    console.wait_for_text("/topics/large", "and 9996000 more bytes");
    console.wait_for_text("/topics/large?live=yes", "and 9996000 more bytes");
    thread::scope(|scope| {
        for path in ["/", "/graph", "/topics", "/topics/large?live=yes"].into_iter().cycle().take(200) {
            scope.spawn(move || {
                let (status, page) = console.get(path, None);
                assert!(status == 200 && page.contains("large") && page.len() < 100_000, "{path}: {status}");
            });
        }
    });
}

fn assert_unconsumed_topics_have_a_rate(console: &Console) {
    poll::until("every arrow from the producer has a rate", 90, || {
        let graph = console.document("/api/graph");
        let edges = graph["edges"].as_array().into_iter().flatten();
        let written = edges.filter(|edge| edge["from"] == "producer_1");
        let rates = written.filter(|edge| edge["amount"].as_str().is_some_and(|amount| amount.contains('/')));
        if rates.count() == 5 { Ok(()) } else { Err(format!("{graph:#}")) }
    });
}
