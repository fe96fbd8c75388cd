//! Tests the topics whose types an import cannot establish.

use rdkafka::producer::BaseRecord;
use serde_json::json;
use topology_tests::binary::assert_contains;

use super::existing::{BANK, Existing, framed, record};

#[test]
fn mixed_and_unreadable_records_are_bytes_with_a_warning() {
    let topics = ["mixed", "corrupt", "unknown", "raw", "letters"];
    let existing = Existing::start(&topics);
    let [id, ..] = ["mixed", "corrupt", "raw"].map(|it| existing.avro(&format!("{it}-value"), &record("Order", "")));
    existing.produce("mixed", 0, None, Some(&framed(id, &[2])));
    let values = [b"text".to_vec(), framed(id, &[0xff]), framed(99, &[2]), b"text".to_vec(), framed(id, &[2])];
    for (topic, value) in topics.iter().zip(&values) {
        existing.produce(topic, 1, None, Some(value));
    }

    let project = existing.import(&[]);
    let reasons = [
        "its records are mixed: some values have a schema id, and the one at offset 0 of partition 1 has none",
        "a record is unreadable: the value at offset 0 of partition 1 cannot be deserialized",
        "a record is unreadable: the value at offset 0 of partition 1 has the schema id 99",
        "no sampled value has a schema id",
        "its records have the schemas of `corrupt-value`",
    ];
    for (topic, reason) in topics.into_iter().zip(reasons) {
        assert_eq!(project.topic(topic)["value"], "bytes");
        assert_contains(&project.output, &[&format!("warning: topic `{topic}`: `value` is `bytes`, because {reason}")]);
        assert_contains(&project.read("topology.yaml").replace("\n  #", ""), &[reason]);
    }
    assert_eq!(project.names("schemas").len(), 3, "the subjects are declared without their topics");
}

#[test]
fn ambiguous_messages_and_key_versions_are_left_to_the_user() {
    let existing = Existing::start(&["either", "nested", "moved", "split"]);
    existing.protobuf("either-value", "syntax = \"proto3\"; message Opened {} message Closed {}");
    existing.protobuf("nested-value", BANK);
    for (topic, versions) in [("moved", [0, 1, 1]), ("split", [0, 1, 0])] {
        let ids = ["first", "second"].map(|doc| existing.avro(&format!("{topic}-key"), &record(topic, doc)));
        let now = std::time::UNIX_EPOCH.elapsed().expect("the clock is set").as_secs().cast_signed() * 1000;
        for (version, time) in versions.into_iter().zip(now..) {
            existing
                .send(BaseRecord::to(topic).key(&framed(ids[version], &[2])[..]).payload(&b"text"[..]).timestamp(time));
        }
    }

    let project = existing.import(&[]);
    assert_eq!(project.topic("nested")["value"], "transfer");
    assert_eq!(project.topic("moved")["key_version"], 2);
    assert_contains(
        &project.output,
        &[
            "`either-value` has 2 messages (`Opened`, `Closed`), and it has no values to sample",
            "`value` is `bank.Transfer`, which contains the others",
            "versions 1 and 2 of `moved-key`, so a key may be in two partitions",
            "of `split-key` at the same time; declare the schema, and choose a `key_version`",
        ],
    );
    project.edit("either: { key: bytes, value: bytes", "either: { key: bytes, value: opened");
    project.edit("type: Opened", "type: Closed");
    project.edit("split: { key: bytes", "split: { key: split, key_version: 1");
    project.run(&["plan", "--detailed-exitcode"]).expect_code(0);
}

#[test]
fn a_principal_without_read_gets_only_the_types_that_subjects_determine() {
    let existing = Existing::start(&["orders", "transfers"]);
    let order = existing.avro("orders-value", &record("Order", ""));
    let bank = existing.protobuf("transfers-value", BANK);
    existing.produce("orders", 0, None, Some(&framed(order, &[2])));
    existing.produce("transfers", 0, None, Some(&framed(bank, &[0])));
    let first = existing.import(&[]);
    let acls = ["orders", "transfers"].map(|topic| {
        [("allow", "all"), ("deny", "read")]
            .map(|(kind, what)| json!({ "principal": "User:*", kind: what, "topic": topic }))
    });
    first.edit("\ntopics:", &format!("\naccess: {}\ntopics:", json!({ "acls": acls.concat() })));
    first.run(&["apply", "--yes"]).expect_code(0);

    let project = existing.import(&[]);
    assert_contains(&project.output, &["cannot read the records of orders, transfers", "grant this principal Read"]);
    assert_eq!(project.topic("orders")["value"], "order");
    assert_eq!(project.topic("transfers")["value"], "bytes");

    let warning = "skipped the ACLs, users and quotas that the patterns do not select: 1\n";
    assert!(!project.output.contains(warning), "{}", project.output);
    assert_contains(&existing.import(&["--include", "orders"]).output, &[warning]);
}
