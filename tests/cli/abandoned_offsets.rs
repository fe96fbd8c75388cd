//! Services that were renamed: what is said of the progress that their group has made.

use tempfile::TempDir;
use topology_tests::binary;

use crate::folder::{committed, folder, write};
use crate::transcript;

const AGAINST: [&str; 3] = ["lint", "--against", "HEAD"];

/// A manifest with this one consumer.
fn manifest(consumer: &str) -> String {
    format!(
        "topology: shop\nversion: 1\ntopics: {{ orders: {{ value: string }} }}\n\
         producers: {{ web: {{ topics: [orders] }} }}\nconsumers: {{ {consumer} }}\n"
    )
}

/// A project whose consumer `mailer` became another one.
fn renamed_to(consumer: &str) -> TempDir {
    let folder = folder(&[("topology.yaml", &manifest("mailer: { topics: [orders] }"))]);
    committed(folder.path());
    write(folder.path(), "topology.yaml", &manifest(consumer));
    folder
}

#[test]
fn a_renamed_consumer_is_told_whose_progress_it_leaves_behind() {
    let project = renamed_to("post: { topics: [orders] }");
    insta::assert_snapshot!(transcript(project.path(), &AGAINST));
}

#[test]
fn a_renamed_consumer_that_starts_with_the_next_record_would_skip_some() {
    let project = renamed_to("post: { topics: [orders], start: latest }");
    let outcome = binary::run(project.path(), &AGAINST).expect_code(0);
    let said: Vec<&str> = outcome.stderr.split_whitespace().collect();
    assert!(said.join(" ").contains("skips the unprocessed records in `orders`"), "{}", outcome.stderr);
}

#[test]
fn who_says_where_a_service_begins_is_not_asked() {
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
fn what_only_a_comparison_finds_is_no_unused_allowance_without_one() {
    let project = renamed_to("mailer: { topics: [orders], allow: { service::starts-over: \"no longer\" } }");
    let alone = binary::run(project.path(), &["lint"]).expect_code(0);
    assert_eq!(alone.stderr.trim(), "no findings");
    let compared = binary::run(project.path(), &AGAINST).expect_code(0);
    assert!(compared.stderr.contains("allow::unused"), "{}", compared.stderr);
}

#[test]
fn changing_an_explicit_group_is_reported() {
    let project = renamed_to("mailer: { topics: [orders], group: mail }");
    committed(project.path());
    for (keys, expected) in [
        ("group: post", "service::starts-over"),
        ("group: post, allow: { service::starts-over: every mail goes out again }", "no findings"),
    ] {
        write(project.path(), "topology.yaml", &manifest(&format!("mailer: {{ topics: [orders], {keys} }}")));
        let said = binary::run(project.path(), &AGAINST).expect_code(0).stderr;
        assert!(said.contains(expected), "{said}");
    }
}
