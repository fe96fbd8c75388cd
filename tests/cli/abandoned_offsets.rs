//! Checks what `lint --against` reports when a renamed service abandons the committed offsets of its group.

use tempfile::TempDir;
use topology_tests::binary;

use crate::folder::{commit_all, folder, write};
use crate::transcript;

const AGAINST: [&str; 3] = ["lint", "--against", "HEAD"];

/// A manifest with only this consumer.
fn manifest(consumer: &str) -> String {
    format!(
        "topology: shop\nversion: 1\ntopics: {{ orders: {{ value: string }} }}\n\
         producers: {{ web: {{ topics: [orders] }} }}\nconsumers: {{ {consumer} }}\n"
    )
}

/// A project in which `consumer` has replaced the committed consumer `mailer`.
fn renamed_to(consumer: &str) -> TempDir {
    let folder = folder(&[("topology.yaml", &manifest("mailer: { topics: [orders] }"))]);
    commit_all(folder.path());
    write(folder.path(), "topology.yaml", &manifest(consumer));
    folder
}

#[test]
fn a_renamed_consumer_is_warned_about_abandoned_offsets() {
    let project = renamed_to("post: { topics: [orders] }");
    insta::assert_snapshot!(transcript(project.path(), &AGAINST));
}

#[test]
fn a_renamed_consumer_that_starts_at_latest_is_warned_about_skipped_records() {
    let project = renamed_to("post: { topics: [orders], start: latest }");
    let outcome = binary::run(project.path(), &AGAINST).expect_code(0);
    let tokens: Vec<&str> = outcome.stderr.split_whitespace().collect();
    assert!(tokens.join(" ").contains("skips the unprocessed records in `orders`"), "{}", outcome.stderr);
}

#[test]
fn explicit_renames_groups_and_suppressions_give_no_warning() {
    let reason = "allow: { service::starts-over: every mail goes out again }";
    for consumer in [
        "post: { topics: [orders], was: mailer }",
        "post: { topics: [orders], group: shop-mailer }",
        "post: { topics: [orders], group: shop-post }",
        "mailer: { topics: [orders] }, audit: { topics: [orders] }",
        &format!("post: {{ topics: [orders], {reason} }}"),
    ] {
        let outcome = binary::run(renamed_to(consumer).path(), &AGAINST).expect_code(0);
        assert_eq!(outcome.stderr.trim(), "no findings", "{consumer}");
    }
}

#[test]
fn a_suppression_of_a_comparison_rule_is_unused_only_with_against() {
    let project = renamed_to("mailer: { topics: [orders], allow: { service::starts-over: \"no longer\" } }");
    let alone = binary::run(project.path(), &["lint"]).expect_code(0);
    assert_eq!(alone.stderr.trim(), "no findings");
    let compared = binary::run(project.path(), &AGAINST).expect_code(0);
    assert!(compared.stderr.contains("allow::unused"), "{}", compared.stderr);
}

#[test]
fn changing_an_explicit_group_is_reported() {
    let project = renamed_to("mailer: { topics: [orders], group: mail }");
    commit_all(project.path());
    for (keys, expected) in [
        ("group: post", "service::starts-over"),
        ("group: post, allow: { service::starts-over: every mail goes out again }", "no findings"),
    ] {
        write(project.path(), "topology.yaml", &manifest(&format!("mailer: {{ topics: [orders], {keys} }}")));
        let stderr = binary::run(project.path(), &AGAINST).expect_code(0).stderr;
        assert!(stderr.contains(expected), "{stderr}");
    }
}
