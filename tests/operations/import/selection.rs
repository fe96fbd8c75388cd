//! Tests which topics and subjects an import declares.

use serde_json::json;
use topology_tests::binary::{self, assert_contains};

use super::existing::{Existing, record};

#[test]
fn the_topics_and_subjects_of_other_tools_are_left_to_them() {
    let existing = Existing::start(&[
        "devices.heartbeats",
        "heartbeats",
        "mm2-offsets.east.internal",
        "east.checkpoints.internal",
        "east.orders",
        "joiner-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic",
        "other-owner-subscription-registration-topic",
        "_confluent-ksql-default__command_topic",
        "default_ksql_processing_log",
        "__CruiseControlMetrics",
        "strimzi.cruisecontrol.metrics",
    ]);
    let compact = ("cleanup.policy", "compact");
    existing.create(&["sales.price-changelog", "sales-tax-changelog", "joiner-totals-changelog"], &[compact]);
    existing.create(&["stopped-counts-changelog"], &[compact, ("message.timestamp.type", "CreateTime")]);
    for subject in ["east.orders-value", "other-owner-subscription-registration-topic-fk-key"] {
        existing.avro(subject, &record("Order", ""));
    }

    let project = existing.import(&[]);
    assert_eq!(project.names("topics"), ["devices.heartbeats", "sales-tax-changelog", "sales.price-changelog"]);
    assert!(project.names("schemas").is_empty());
    assert_contains(
        &project.output,
        &[
            "skipped the topics of Cruise Control: __CruiseControlMetrics, strimzi.cruisecontrol.metrics",
            "skipped the subjects of MirrorMaker: east.orders-value",
            "use `--exclude sales-tax-changelog`",
        ],
    );
    let project = existing.import(&["--include", "*,east.orders", "--exclude", "sales-tax-changelog"]);
    assert_eq!(project.names("topics"), ["devices.heartbeats", "east.orders", "sales.price-changelog"]);
}

#[test]
fn patterns_select_topics_with_the_subjects_that_they_need() {
    let existing = Existing::start(&["sales.orders", "hr.people"]);
    for (subject, name) in [("money", "Money"), ("unused", "Unused"), ("hr.people-value", "Person")] {
        existing.avro(subject, &record(name, ""));
    }
    let references = [("Money", "money"), ("Person", "hr.people-value")];
    let references = references.map(|(name, subject)| json!({ "name": name, "subject": subject, "version": 1 }));
    existing.register("sales.orders-value", &json!({ "schema": r#"["Money", "Person"]"#, "references": references }));

    let project = existing.import(&["--include", "sales.*"]);
    assert_eq!(project.names("topics"), ["sales.orders"]);
    assert_eq!(project.names("schemas"), ["money", "person", "sales-orders-value"]);
    assert_eq!(project.manifest["schemas"]["person"]["external"], true);
    assert!(project.manifest["schemas"]["money"]["external"].is_null());

    let args = ["import", "shop", "--bootstrap-servers", &existing.cluster.servers, "--include", "sales"];
    let refused = binary::run(existing.folder.path(), &args).expect_code(2);
    assert_contains(&refused.stderr, &["`--include sales` matches no topic or subject"]);
    assert!(!existing.folder.path().join("shop").exists());
}
