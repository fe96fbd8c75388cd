//! Tests `dlq`: it lists, shows, replays and purges dead letters in the format that services write.

use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::{Header, Message as _, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use topology_tests::project::edit;
use topology_tests::{binary, poll};

use crate::console::Console;
use crate::project::TestProject;

/// A failed record: its original offset, the failure, and its value.
struct Failed<'a> {
    offset: i64,
    kind: &'a str,
    error: &'a str,
    value: &'a [u8],
}

/// A project in which `billing` has dead-lettered three orders, one of them a poison record.
fn project() -> TestProject {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "3", "--partition", "1"]).expect_code(0);
    let values = values(&project);
    let client: BaseProducer = project.client().create().expect("a valid client config");
    for failed in [
        Failed { offset: 0, kind: "rejected", error: "the customer is unknown", value: &values[0] },
        Failed { offset: 1, kind: "failed", error: "the mail server is down\nit said: busy", value: &values[1] },
        Failed { offset: 2, kind: "poison", error: "there is no frame", value: b"no frame" },
    ] {
        dead_letter_order(&client, &failed);
    }
    client.flush(Duration::from_mins(1)).expect("the records are delivered");
    project
}

/// Writes a dead letter of `billing` for a record of `orders`.
fn dead_letter_order(client: &BaseProducer, failed: &Failed<'_>) {
    dead_letter(client, ("billing", "orders"), failed);
}

/// Writes a dead letter as the runtime does, for a service and one of its input topics.
fn dead_letter(client: &BaseProducer, (service, topic): (&str, &str), failed: &Failed<'_>) {
    let queue = format!("shop-{service}-dead-letters");
    let offset = failed.offset.to_string();
    let headers = [
        ("trace", "t1"),
        ("topology-topic", topic),
        ("topology-partition", "1"),
        ("topology-offset", &offset),
        ("topology-timestamp", "1767225600000"),
        ("topology-tries", "6"),
        ("topology-kind", failed.kind),
        ("topology-error", failed.error),
        ("topology-service", service),
        ("topology-failed-at", "1767225601000"),
    ];
    let headers =
        headers.iter().fold(OwnedHeaders::new(), |all, (key, value)| all.insert(Header { key, value: Some(*value) }));
    let letter = BaseRecord::to(&queue).key("o1").payload(failed.value).headers(headers);
    client.send(letter).map_err(|(error, _)| error).expect("the queue has room");
}

/// The encoded values of the three orders.
fn values(project: &TestProject) -> Vec<Vec<u8>> {
    let client: BaseConsumer = project.client().set("group.id", "t").create().expect("a valid client config");
    let mut partitions = TopicPartitionList::new();
    partitions.add_partition_offset("orders", 1, Offset::Beginning).expect("a valid offset");
    client.assign(&partitions).expect("the partition is assigned");
    let mut values = Vec::new();
    poll::until("all orders are read", 90, || {
        let next = client.poll(Duration::from_millis(100));
        values.extend(next.and_then(Result::ok).and_then(|order| order.payload().map(<[u8]>::to_vec)));
        if values.len() == 3 { Ok(()) } else { Err(format!("{} orders", values.len())) }
    });
    values
}

#[test]
fn dead_letters_are_listed_and_shown_with_their_reasons() {
    let project = project();
    insta::assert_snapshot!("list", project.transcript(&["dlq", "list"]));
    insta::assert_snapshot!("show", project.transcript(&["dlq", "show", "billing"]));
    let output = project.lines(&["dlq", "show", "billing", "orders:1:1"]);
    assert_eq!((output.len(), &output[0]["kind"]), (1, &"failed".into()));
    assert!(output[0]["value"]["id"].is_string() && output[0]["headers"]["trace"] == "t1", "{:#}", output[0]);
    assert_eq!(project.lines(&["dlq", "list", "billing", "--kind", "poison"]).len(), 1);

    let console = Console::start(&project, &[]);
    let letters = &console.document("/api/dead-letters")["services"][0];
    assert_eq!((&letters["count"], &letters["waiting"]), (&3.into(), &3.into()), "{letters:#}");
    assert_eq!(letters["last"][1], output[0], "the newest comes first");
    let page = console.get("/dead-letters", None).1;
    for text in ["the customer is unknown", "name=\"letter\" value=\"orders:1:0\"", "<p>As a record with a schema: "] {
        assert!(page.contains(text), "{text}: {page}");
    }
    insta::assert_snapshot!(
        "dlq_usage",
        [
            vec!["dlq", "show", "billing", "orders:1:9"],
            vec!["dlq", "list", "archive"],
            vec!["dlq", "replay", "web"],
            vec!["dlq", "purge", "billing"],
        ]
        .map(|args| project.transcript(&args))
        .join("\n")
    );

    let client: BaseProducer = project.client().create().expect("a valid client config");
    let foreign = BaseRecord::to("shop-billing-dead-letters").key("k").payload("no headers");
    client.send(foreign).map_err(|(error, _)| error).expect("the queue has room");
    client.flush(Duration::from_mins(1)).expect("the record is delivered");
    binary::assert_contains(
        &project.run(&["dlq", "list"]).expect_code(0).stderr,
        &["not listed: 1 record without the headers", "`topology topic tail shop-billing-dead-letters --until-end`"],
    );
    assert_eq!(console.document("/api/dead-letters")["services"][0]["count"], 3);
    assert_eq!(console.document("/api/dead-letters/errors")["services"][0]["unrecognized"], 1);
}

#[test]
fn a_dead_letter_is_replayed_once_unless_again_is_passed() {
    let project = project();
    let retried = || project.lines(&["topic", "tail", "shop-billing-retry", "--until-end"]);
    let replay = |args: &[&str]| project.run(&[&["dlq", "replay", "billing"], args].concat()).expect_code(0).stdout;
    insta::assert_snapshot!("replay_one", replay(&["orders:1:1"]));
    assert_eq!(retried().len(), 1);
    insta::assert_snapshot!("replay_dry_run", replay(&["--dry-run"]));
    insta::assert_snapshot!("replay_rest", replay(&[]));
    let all = retried();
    let mut offsets: Vec<_> = all.iter().map(|record| record["headers"]["topology-offset"].to_string()).collect();
    offsets.sort();
    assert_eq!(offsets, ["\"0\"", "\"1\"", "\"2\""]);
    assert!(all.iter().all(|record| record["headers"]["topology-tries"] == "0"), "{all:#?}");
    insta::assert_snapshot!("replay_none", replay(&[]));
    replay(&["--again", "--kind", "poison"]);
    assert_eq!(retried().len(), 4);
    assert!(project.lines(&["dlq", "list"]).iter().all(|letter| letter["replayed"] == true));
}

/// `notes` feeds a stateful task directly, `orders` feeds one through a repartition topic, and `refunds` reaches no state.
const STATEFUL: &str = "\
processors:
  tally:
    on_error: { then: dead_letter }
    flow:
      notes:   { table: notes }
      noted:   { from: notes, peek: event }
      orders:  { source: orders }
      by-id:   { from: orders, key_by: id }
      counts:  { from: by-id, aggregate: count(), into: long }
      refunds: { source: refunds }
      seen:    { from: refunds, peek: event }
consumers:
";

#[test]
fn a_stateful_processor_is_sent_only_the_records_that_it_can_process() {
    let project = TestProject::start();
    project.redeclare(&[("consumers:\n", STATEFUL)]);
    let client: BaseProducer = project.client().create().expect("a valid client config");
    let fail = |topic| {
        dead_letter(&client, ("tally", topic), &Failed { offset: 0, kind: "rejected", error: "no", value: b"x" });
        client.flush(Duration::from_mins(1)).expect("the record is delivered");
    };
    let retried = || project.lines(&["topic", "tail", "shop-tally-retry", "--until-end"]);
    let expect_refusal = |args: &[&str]| {
        let outcome = project.run(args).expect_code(2);
        assert!(outcome.stderr.contains("stateful") && outcome.stderr.contains("rebuild"), "{}", outcome.transcript());
    };
    fail("notes");
    fail("shop-tally-by-id-repartition");
    expect_refusal(&["dlq", "replay", "tally"]);
    expect_refusal(&["dlq", "replay", "tally", "--dry-run"]);
    let page = Console::start(&project, &[]).get("/dead-letters", None).1;
    assert!(page.contains("cannot be replayed") && !page.contains("name=\"letter\""), "{page}");
    fail("orders");
    expect_refusal(&["dlq", "replay", "tally", "orders:1:0", "notes:1:0"]);
    let range = |topic| ["replay", "tally", "--from", "earliest", "--to", "latest", "--topic", topic];
    expect_refusal(&range("notes"));
    expect_refusal(&range("orders"));
    project.run(&range("refunds")).expect_code(0);
    assert!(retried().is_empty());

    let mixed = project.run(&["dlq", "replay", "tally"]).expect_code(0);
    assert!(mixed.stderr.contains("`notes`, `shop-tally-by-id-repartition`"), "{}", mixed.transcript());
    let origins: Vec<_> = retried().iter().map(|record| record["headers"]["topology-topic"].clone()).collect();
    assert_eq!(origins, ["orders"]);
    let letters = project.lines(&["dlq", "list", "tally"]);
    assert!(letters.iter().all(|letter| letter["replayed"] == (letter["topic"] == "orders")), "{letters:#?}");
}

#[test]
fn a_new_project_has_a_dead_letter_queue() {
    let project = TestProject::start();
    binary::run(project.path(), &["new", "store"]).expect_code(0);
    let three = "replication_factor: 3, config: { min.insync.replicas: 2 }";
    edit(&project.path().join("store/topology.yaml"), three, "replication_factor: 1");
    let planned = binary::run_with(&project.path().join("store"), &["plan"], &project.variables());
    assert!(planned.stdout.contains("+ topic store-billing-dead-letters"), "{}", planned.transcript());
}

/// A project in which `billing` has dead-lettered `count` orders, whose failure kinds cycle through `kinds`.
fn flooded(count: i64, kinds: &[&str]) -> TestProject {
    let project = TestProject::start();
    let client: BaseProducer = project.client().create().expect("a valid client config");
    for (offset, kind) in (0..count).zip(kinds.iter().cycle()) {
        dead_letter_order(&client, &Failed { offset, kind, error: "no", value: b"x" });
    }
    client.flush(Duration::from_mins(1)).expect("the records are delivered");
    project
}

fn retry_count(project: &TestProject) -> i64 {
    let output = project.run(&["offsets", "show", "billing", "--format", "json"]).expect_code(0).json();
    let partitions = output["groups"][0]["partitions"].as_array().cloned().unwrap_or_default();
    let waiting = partitions.iter().filter(|partition| partition["topic"] == "shop-billing-retry");
    waiting.map(|partition| partition["end"].as_i64().expect("a number")).sum()
}

#[test]
fn thousands_of_interleaved_dead_letters_are_replayed_once() {
    let project = flooded(4000, &["failed", "rejected"]);
    for _ in 0..2 {
        project.run(&["dlq", "replay", "billing", "--kind", "rejected"]).expect_code(0);
        assert_eq!(retry_count(&project), 2000);
    }
    project.run(&["dlq", "replay", "billing"]).expect_code(0);
    assert_eq!(retry_count(&project), 4000);
}

#[test]
fn replay_progress_advances_over_transaction_markers() {
    let project = TestProject::start();
    let client: BaseProducer = project.client().set("transactional.id", "t").create().expect("a valid client config");
    let timeout = Duration::from_secs(30);
    client.init_transactions(timeout).expect("transactions initialize");
    // Each commit marker takes an offset, so the dead letters are at 0, 2 and 4.
    for offset in 0..3 {
        client.begin_transaction().expect("a transaction begins");
        dead_letter_order(&client, &Failed { offset, kind: "failed", error: "no", value: b"x" });
        client.commit_transaction(timeout).expect("the transaction commits");
    }
    project.run(&["dlq", "replay", "billing"]).expect_code(0);
    assert_eq!(project.offsets("shop-billing-dead-letters-replay"), [5], "all three are replayed");
}

#[test]
fn replay_stops_when_its_progress_cannot_be_stored_and_the_help_unblocks_it() {
    let project = flooded(18_000, &["failed", "failed", "rejected", "rejected"]);
    let replay = ["dlq", "replay", "billing", "--kind", "rejected"];
    insta::assert_snapshot!("replay_full", project.transcript(&replay));
    let sent = retry_count(&project);
    assert!(sent > 8000, "{sent}");
    project.run(&replay).expect_code(3);
    assert_eq!(retry_count(&project), sent, "nothing is sent twice");
    project.run(&["dlq", "replay", "billing"]).expect_code(0);
    assert_eq!(retry_count(&project), 18_000);
}

#[test]
fn purge_deletes_the_dead_letters() {
    let project = project();
    insta::assert_snapshot!("purged", project.transcript(&["dlq", "purge", "billing", "--yes"]));
    assert!(project.lines(&["dlq", "list"]).is_empty());
    insta::assert_snapshot!("empty", project.transcript(&["dlq", "purge", "billing", "--yes"]));
}
