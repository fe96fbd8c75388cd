//! `dlq`: dead letters as services write them, listed, shown, handled again and deleted.

use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::{Header, Message as _, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::Value;
use topology_tests::project::edit;
use topology_tests::{binary, poll};

use crate::console::Console;
use crate::project::TestProject;

/// A record that billing has given up: where it was, how it failed, and its bytes.
struct Failed<'a> {
    offset: i64,
    kind: &'a str,
    error: &'a str,
    value: &'a [u8],
}

/// A project where billing has given up three orders, one of them a poison record.
fn project() -> TestProject {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "3", "--partition", "1"]).expect_code(0);
    let values = values(&project);
    let client: BaseProducer =
        ClientConfig::new().set("bootstrap.servers", &project.servers).create().expect("a client can be made");
    for failed in [
        Failed { offset: 0, kind: "rejected", error: "the customer is unknown", value: &values[0] },
        Failed { offset: 1, kind: "failed", error: "the mail server is down\nit said: busy", value: &values[1] },
        Failed { offset: 2, kind: "poison", error: "there is no frame", value: b"no frame" },
    ] {
        give_up(&client, &failed);
    }
    client.flush(Duration::from_secs(10)).expect("the cluster takes them");
    project
}

/// Writes a dead letter as the runtime does.
fn give_up(client: &BaseProducer, failed: &Failed<'_>) {
    dead_letter(client, ("billing", "orders"), failed);
}

/// The same for any service, and any topic that it reads.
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

/// The bytes of the orders.
fn values(project: &TestProject) -> Vec<Vec<u8>> {
    let mut config = ClientConfig::new();
    let client: BaseConsumer =
        config.set("bootstrap.servers", &project.servers).set("group.id", "t").create().expect("a client can be made");
    let mut partitions = TopicPartitionList::new();
    partitions.add_partition_offset("orders", 1, Offset::Beginning).expect("it is a place");
    client.assign(&partitions).expect("it can be read");
    let mut values = Vec::new();
    poll::until("all orders are read", 30, || {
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
    let shown = project.lines(&["dlq", "show", "billing", "orders:1:1"]);
    assert_eq!((shown.len(), &shown[0]["kind"]), (1, &"failed".into()));
    assert!(shown[0]["value"]["id"].is_string() && shown[0]["headers"]["trace"] == "t1", "{:#}", shown[0]);
    assert_eq!(project.lines(&["dlq", "list", "billing", "--kind", "poison"]).len(), 1);

    let console = Console::start(&project, &[]);
    let letters = &console.document("/api/dead-letters")["services"][0];
    assert_eq!((&letters["count"], &letters["waiting"]), (&3.into(), &3.into()), "{letters:#}");
    assert_eq!(letters["last"][1], shown[0], "the newest comes first");
    let page = console.get("/dead-letters", None).1;
    for told in ["the customer is unknown", "name=\"letter\" value=\"orders:1:0\"", "<p>As a record with a schema: "] {
        assert!(page.contains(told), "{told}: {page}");
    }
    insta::assert_snapshot!(
        "dlq_usage",
        [
            vec!["dlq", "show", "billing", "orders:1:9"],
            vec!["dlq", "list", "archive"],
            vec!["dlq", "replay", "web"],
            vec!["dlq", "purge", "billing"],
        ]
        .map(|words| project.transcript(&words))
        .join("\n")
    );
}

#[test]
fn a_letter_is_handled_again_once_unless_asked_for_more() {
    let project = project();
    let retried = || project.lines(&["topic", "tail", "shop-billing-retry", "--until-end"]);
    let replay = |words: &[&str]| project.run(&[&["dlq", "replay", "billing"], words].concat()).expect_code(0).stdout;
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
    let client: BaseProducer =
        ClientConfig::new().set("bootstrap.servers", &project.servers).create().expect("a client can be made");
    let fail = |topic| {
        dead_letter(&client, ("tally", topic), &Failed { offset: 0, kind: "rejected", error: "no", value: b"x" });
        client.flush(Duration::from_secs(10)).expect("the cluster takes it");
    };
    let retried = || project.lines(&["topic", "tail", "shop-tally-retry", "--until-end"]);
    let expect_refusal = |words: &[&str]| {
        let outcome = project.run(words).expect_code(2);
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
fn a_new_project_keeps_the_records_that_fail() {
    let project = TestProject::start();
    binary::run(project.path(), &["new", "store"]).expect_code(0);
    let three = "replication_factor: 3, config: { min.insync.replicas: 2 }";
    edit(&project.path().join("store/topology.yaml"), three, "replication_factor: 1");
    let planned = binary::run_with(&project.path().join("store"), &["plan"], &project.variables());
    assert!(planned.stdout.contains("+ topic store-billing-dead-letters"), "{}", planned.transcript());
}

/// A project where billing has given up so many orders, by turns as each of `kinds` has it.
fn flooded(count: i64, kinds: &[&str]) -> TestProject {
    let project = TestProject::start();
    let client: BaseProducer =
        ClientConfig::new().set("bootstrap.servers", &project.servers).create().expect("a client can be made");
    for (offset, kind) in (0..count).zip(kinds.iter().cycle()) {
        give_up(&client, &Failed { offset, kind, error: "no", value: b"x" });
    }
    client.flush(Duration::from_mins(1)).expect("the cluster takes them");
    project
}

/// How many records wait in the retry topic of billing.
fn sent_back(project: &TestProject) -> i64 {
    let shown = project.run(&["offsets", "show", "billing", "--format", "json"]).expect_code(0).stdout;
    let shown: Value = serde_json::from_str(&shown).expect("it is JSON");
    let partitions = shown["groups"][0]["partitions"].as_array().cloned().unwrap_or_default();
    let waiting = partitions.iter().filter(|partition| partition["topic"] == "shop-billing-retry");
    waiting.map(|partition| partition["end"].as_i64().expect("it is a number")).sum()
}

#[test]
fn thousands_of_letters_between_others_are_sent_once() {
    let project = flooded(4000, &["failed", "rejected"]);
    for _ in 0..2 {
        project.run(&["dlq", "replay", "billing", "--kind", "rejected"]).expect_code(0);
        assert_eq!(sent_back(&project), 2000);
    }
    project.run(&["dlq", "replay", "billing"]).expect_code(0);
    assert_eq!(sent_back(&project), 4000);
}

#[test]
fn letters_of_transactions_are_remembered_together() {
    let project = TestProject::start();
    let mut config = ClientConfig::new();
    let config = config.set("bootstrap.servers", &project.servers).set("transactional.id", "t");
    let client: BaseProducer = config.create().expect("a client can be made");
    let limit = Duration::from_secs(30);
    client.init_transactions(limit).expect("the cluster has transactions");
    // The commit of each takes an offset: the letters are at 0, 2 and 4.
    for offset in 0..3 {
        client.begin_transaction().expect("it can begin");
        give_up(&client, &Failed { offset, kind: "failed", error: "no", value: b"x" });
        client.commit_transaction(limit).expect("it is committed");
    }
    project.run(&["dlq", "replay", "billing"]).expect_code(0);
    assert_eq!(project.positions("shop-billing-dead-letters-replay"), [5], "nothing is left out before that");
}

#[test]
fn letters_that_cannot_be_remembered_are_not_sent_and_the_help_makes_room() {
    let project = flooded(18_000, &["failed", "failed", "rejected", "rejected"]);
    let replay = ["dlq", "replay", "billing", "--kind", "rejected"];
    insta::assert_snapshot!("replay_full", project.transcript(&replay));
    let sent = sent_back(&project);
    assert!(sent > 8000, "{sent}");
    project.run(&replay).expect_code(3);
    assert_eq!(sent_back(&project), sent, "nothing is sent twice");
    project.run(&["dlq", "replay", "billing"]).expect_code(0);
    assert_eq!(sent_back(&project), 18_000);
}

#[test]
fn purged_letters_are_gone() {
    let project = project();
    insta::assert_snapshot!("purged", project.transcript(&["dlq", "purge", "billing", "--yes"]));
    assert!(project.lines(&["dlq", "list"]).is_empty());
    insta::assert_snapshot!("empty", project.transcript(&["dlq", "purge", "billing", "--yes"]));
}
