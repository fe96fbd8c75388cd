//! Tests the table `lints` and the flag `--deny-warnings`.

use std::path::Path;

use topology_tests::binary::{self, assert_contains};

use crate::folder::{commit_all, folder, write};
use crate::transcript;

/// A manifest with one warning, `topic::no-consumer`.
fn manifest(rest: &str) -> String {
    let topics = "topics: { clicks: { key: string, value: string, partitions: 6 } }";
    format!("topology: shop\nversion: 1\n{topics}\nproducers: {{ web: {{ topics: [clicks] }} }}\n{rest}\n")
}

/// The exit code of `lint`, and each finding as `SEVERITY CODE`.
fn lint(project: &Path, flags: &[&str]) -> (i32, Vec<String>) {
    let outcome = binary::run(project, &[&["lint", "--format", "json"], flags].concat());
    let document = outcome.json();
    let findings = document["diagnostics"].as_array().expect("a list of findings").iter();
    let findings = findings.map(|it| format!("{} {}", it["severity"], it["code"]).replace('"', ""));
    (outcome.code, findings.collect())
}

fn found(code: i32, findings: &[&str]) -> (i32, Vec<String>) {
    (code, findings.iter().map(ToString::to_string).collect())
}

#[test]
fn a_level_replaces_the_severity_of_a_warning() {
    for (rest, flags, expected) in [
        ("", &[][..], found(0, &["warning topic::no-consumer"])),
        ("", &["--deny-warnings"], found(1, &["error topic::no-consumer"])),
        ("lints: { topic::no-consumer: deny }", &[], found(1, &["error topic::no-consumer"])),
        ("lints: { topic::no-consumer: warn }", &["--deny-warnings"], found(1, &["error topic::no-consumer"])),
        ("lints: { topic::no-consumer: allow }", &["--deny-warnings"], found(0, &[])),
        ("lints: { topic::no-consumer: deny }\nallow: { topic::no-consumer: archived }", &[], found(0, &[])),
    ] {
        let project = folder(&[("topology.yaml", &manifest(rest))]);
        assert_eq!(lint(project.path(), flags), expected, "{rest} {flags:?}");
    }
}

#[test]
fn an_error_that_allow_accepts_can_be_lowered() {
    let project = folder(&[("topology.yaml", &manifest("lints: { topic::no-consumer: allow }"))]);
    commit_all(project.path());
    for (level, expected) in [
        ("deny", found(1, &["error topic::fewer-partitions"])),
        ("warn", found(0, &["warning topic::fewer-partitions"])),
        ("allow", found(0, &[])),
    ] {
        let text = manifest(&format!("lints: {{ topic::no-consumer: allow, topic::fewer-partitions: {level} }}"));
        write(project.path(), "topology.yaml", &text.replace("partitions: 6", "partitions: 3"));
        assert_eq!(lint(project.path(), &["--against", "HEAD"]), expected, "{level}");
    }
}

#[test]
fn a_denied_warning_stops_a_deployment_and_nothing_else() {
    let project = folder(&[("topology.yaml", &manifest("lints: { topic::no-consumer: deny }"))]);
    let refusal = binary::run(project.path(), &["plan"]).expect_code(1).transcript();
    assert_contains(&refusal, &["topic::no-consumer", "denied here", "the manifest has errors"]);
    binary::run(project.path(), &["graph", "--format", "mermaid"]).expect_code(0);
}

#[test]
fn mistakes_in_the_table_are_reported_with_their_remedies() {
    let rest = "include: team.yaml
lints:
  topic::no-consumers: deny
  policy::violation: allow
  topic::too-many-replicas: warn
  FIELD_KIND_CHANGED: allow
  topic::unused: forbid
  topic::no-consumer: allow";
    let project = folder(&[("topology.yaml", &manifest(rest)), ("team.yaml", "lints: { topic::unused: allow }\n")]);
    insta::assert_snapshot!(transcript(project.path(), &["lint"]));
}
