//! Tests `replay`, which rewinds a service to replay up to the end, and uses its retry topic to replay a range.

use serde_json::{Value, json};
use topology_tests::latin1_header;

use crate::project::TestProject;

#[test]
fn replay_only_rewinds_a_service() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "orders", "--sample", "10", "--partition", "0"]).expect_code(0);
    project.run(&["offsets", "reset", "billing", "--to", "6", "--topic", "orders", "--partition", "0"]).expect_code(0);
    insta::assert_snapshot!("back", project.transcript(&["replay", "billing", "--from", "-2"]));
    insta::assert_snapshot!("ahead", project.transcript(&["replay", "billing", "--from", "latest"]));
}

#[test]
fn a_range_is_copied_only_to_the_retry_topic_of_the_service() {
    let project = TestProject::start();
    let produce = ["topic", "produce", "orders", "--sample", "10", "--partition", "1", "--header", "trace=t1"];
    project.run(&produce).expect_code(0);
    project.run(&["offsets", "reset", "billing", "--to", "8", "--topic", "orders", "--partition", "1"]).expect_code(0);
    let range = ["replay", "billing", "--topic", "orders", "--partition", "1", "--from", "5", "--to", "latest"];
    let without = ["replay", "archive", "--from", "earliest", "--to", "latest"];
    insta::assert_snapshot!("without_retry_topic", project.transcript(&without));
    insta::assert_snapshot!("range", project.transcript(&range));
    let copies = project.lines(&["topic", "tail", "shop-billing-retry", "--until-end"]);
    let originals =
        project.lines(&["topic", "tail", "orders", "--partition", "1", "--from", "5", "--until-end", "--limit", "3"]);
    let keys = |records: &[Value]| records.iter().map(|record| record["headers"]["trace"].clone()).collect::<Vec<_>>();
    assert_eq!((copies.len(), keys(&copies)), (3, keys(&originals)));
    // The retry topic is partitioned independently, so the copies can be in any order.
    let mut offsets: Vec<&Value> = copies.iter().map(|copy| &copy["headers"]["topology-offset"]).collect();
    offsets.sort_by_key(std::string::ToString::to_string);
    assert_eq!(offsets, ["5", "6", "7"]);
    assert!(copies.iter().all(|copy| copy["headers"]["topology-tries"] == "0"), "{copies:#?}");
    assert_eq!(project.offsets("billing")[..2], [Value::Null, json!(8)]);
}

#[test]
fn a_range_of_several_topics_is_copied_completely_even_if_one_ends_early() {
    let project = TestProject::start();
    project.redeclare(&[("refunds, visits, notes] }\n", "refunds], on_error: { then: dead_letter } }\n")]);
    project.run(&["topic", "produce", "refunds", "--key", "1", "--sample", "1", "--partition", "0"]).expect_code(0);
    // These records do not fit into one fetch response.
    let order = format!("{}\n", json!({ "id": "o".repeat(100_000), "amount": 1.0 }));
    project.feed(&["topic", "produce", "orders", "--key", "o", "--partition", "0"], &order.repeat(60)).expect_code(0);
    project.run(&["offsets", "reset", "archive", "--to", "latest"]).expect_code(0);
    let range = ["replay", "archive", "--from", "earliest", "--to", "latest", "--format", "json"];
    let replayed: Value = serde_json::from_str(&project.run(&range).expect_code(0).stdout).expect("valid JSON");
    assert_eq!(replayed["records"], 61);
}

#[test]
fn a_header_name_that_is_not_utf8_keeps_its_bytes() {
    let project = TestProject::start();
    latin1_header::write(&project.servers, "orders", "odd");
    project.run(&["offsets", "reset", "billing", "--to", "latest"]).expect_code(0);
    project.run(&["replay", "billing", "--from", "earliest", "--to", "latest"]).expect_code(0);
    assert!((0..2).any(|partition| latin1_header::is_in_partition(&project.servers, "shop-billing-retry", partition)));
    let copies = project.lines(&["topic", "tail", "shop-billing-retry", "--until-end"]);
    let headers = &copies[0]["headers"];
    assert_eq!((headers.get("caf\u{FFFD}"), headers.get("trace")), (Some(&Value::Null), Some(&json!("1"))));
}
