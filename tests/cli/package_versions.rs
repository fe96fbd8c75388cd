//! Tests what `lint --against` says about `package.version`.

use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::project::edit;

use crate::folder::{commit_all, folder, write};

const MANIFEST: &str = "\
topology: shop
version: 1
package: { version: 1.4.0, rust: {}, python: {}, java: {} }
schemas:
  order: { file: order.avsc, compatibility: none }
  visit: { file: visit.proto, compatibility: none }
  click: { file: click.json, compatibility: none }
topics:
  orders: { key: string, value: order }
  visits: { key: string, value: visit }
  clicks: { key: string, value: click }
producers: { desk: { topics: [orders, visits] } }
consumers: { portal: { language: python, external: true, topics: [orders] } }
";
const ORDER: &str = r#"{"type": "record", "name": "Order", "namespace": "shop", "fields": [
  {"name": "id", "type": "string"}, {"name": "count", "type": "int"}, {"name": "tag", "type": ["null", "string"]},
  {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["NEW"]}}]}"#;
const VISIT: &str = "syntax = \"proto3\"; package shop; message Visit { int32 room = 1; oneof by { string web = 2; } }";
const CLICK: &str = r#"{"title": "Click", "type": "object", "properties": {"url": {"type": "string"}}}"#;

fn project(manifest: &str) -> TempDir {
    let project =
        folder(&[("topology.yaml", manifest), ("order.avsc", ORDER), ("visit.proto", VISIT), ("click.json", CLICK)]);
    commit_all(project.path());
    project
}

/// Makes the edits, and returns the findings as JSON, in which no line is wrapped.
#[track_caller]
fn lint(project: &TempDir, edits: &[(&str, &str, &str)], code: i32) -> String {
    for (file, old, new) in edits {
        edit(&project.path().join(file), old, new);
    }
    binary::run(project.path(), &["lint", "--against", "HEAD", "--format", "json"]).expect_code(code).stdout
}

#[track_caller]
fn assert_accepted(findings: &str) {
    assert!(!findings.contains("package::"), "{findings}");
}

#[test]
fn additions_need_only_a_minor_version() {
    let project = project(MANIFEST);
    assert_accepted(&lint(&project, &[("topology.yaml", "value: order", "value: order, retention: 30d")], 0));
    let additions = [
        ("order.avsc", "\"fields\": [", r#""fields": [{"name": "note", "type": ["null", "string"], "default": null},"#),
        ("visit.proto", "int32 room = 1;", "sint32 room = 1; string note = 3; oneof to { bool spa = 4; }"),
        ("click.json", "{\"url\"", r#"{"note": {"type": "string"}, "url""#),
        ("topology.yaml", "[orders, visits]", "[orders, visits, clicks]"),
        ("topology.yaml", "python: {}", "python: { module: shop }"),
    ];
    assert_contains(&lint(&project, &additions, 0), &["has changed in Rust, Python, Java", "such as 1.5.0"]);
    assert_accepted(&lint(&project, &[("topology.yaml", "1.4.0", "1.5.0")], 0));
}

#[test]
fn each_breaking_change_names_its_languages() {
    let project = project(MANIFEST);
    let changes = [
        ("order.avsc", "\"id\"", "\"number\""),
        ("order.avsc", "\"int\"}", r#""long"}, {"name": "note", "type": ["null", "bytes"]}"#),
        ("order.avsc", "\"string\"]", "\"string\", \"boolean\"]"),
        ("order.avsc", "\"NEW\"", "\"NEW\", \"PAID\""),
        ("visit.proto", "int32", "optional int32"),
        ("visit.proto", "web = 2;", "web = 2; string phone = 3;"),
        ("click.json", "\"properties\"", "\"required\": [\"url\"], \"properties\""),
        ("topology.yaml", "[orders, visits]", "[orders]"),
        ("topology.yaml", "true, topics: [orders]", "true, topics: [orders, clicks]"),
        ("topology.yaml", "value: click", "value: click, cleanup: compact"),
        ("topology.yaml", "python: {}", "python: { name: acme, module: acme }"),
        ("topology.yaml", "java: {}", "java: { group: com.acme, name: acme, package: com.acme }"),
    ];
    assert_contains(
        &lint(&project, &changes, 1),
        &[
            "need version 2.0.0",
            "- Rust, Python, Java: field `shop.Order.id` is removed or renamed",
            "- Rust, Python, Java: field `shop.Order.number` is new, and must be set",
            "- Python: field `shop.Order.note` is new, and must be set",
            "- Rust, Java: field `shop.Order.count` changes from `int` to `long`",
            "- Rust, Python, Java: field `shop.Order.tag` changes from `null | string` to `boolean | null | string`",
            "- Rust: the constructor of `shop.Order` changes from `new(id, count, status)`",
            "- Rust, Java: symbol `shop.Status.PAID` is new",
            "- Rust: field `room` of message `shop.Visit` changes from `int32` to `optional int32`",
            "- Rust, Java: case `phone` of oneof `by`",
            "- Rust, Python, Java: field `json.click.Click.url` changes from `optional string` to `string`",
            "- Rust: the send method for `visits` of service `desk` is removed",
            "- Python: the handler for `clicks` of service `portal` is new, and must be implemented",
            "- Python, Java: the value of topic `clicks` changes",
            "- Python: the distribution name changes",
            "- Python: the module name changes from `shop` to `acme`",
            "- Java: the group id changes",
            "- Java: the artifact id changes",
            "- Java: the package name changes from `shop` to `com.acme`",
        ],
    );
    assert_accepted(&lint(&project, &[("topology.yaml", "1.4.0", "2.0.0")], 0));
    assert_accepted(&lint(&project, &[("topology.yaml", "version: 2.0.0, ", "")], 0));
}

#[test]
fn a_new_type_of_the_same_name_is_minor_only_while_the_lock_is_kept() {
    for (namespace, lost) in [("net", "no longer has the name `Order`"), ("shop", "field `shop.Order.id` is removed")] {
        let project = project(MANIFEST);
        binary::run(project.path(), &["generate"]).expect_code(0);
        commit_all(project.path());
        let other = format!(r#"{{"type": "record", "name": "Order", "namespace": "{namespace}", "fields": []}}"#);
        write(project.path(), "other.avsc", &other);
        let edits =
            [("topology.yaml", "schemas:", "schemas:\n  other: other.avsc"), ("topology.yaml", "1.4.0", "1.5.0")];
        assert_accepted(&lint(&project, &edits, 0));
        std::fs::remove_file(project.path().join("generated/topology.lock")).expect("the lock exists");
        assert_contains(&lint(&project, &[], 1), &["need version 2.0.0", lost]);
    }
}

fn only_types(version: &str) -> TempDir {
    project(&format!(
        "topology: shop\nversion: 1\npackage: {{ version: {version} }}\nschemas: {{ order: order.avsc }}\n"
    ))
}

#[test]
fn versions_are_compatible_as_in_cargo() {
    for (old, new, code, expected) in [
        ("0.4.1", "0.4.2", 1, Some("need version 0.5.0")),
        ("0.4.1", "0.5.0-rc.1", 0, None),
        ("0.0.3", "0.0.4", 0, None),
        ("1.5.0-rc.1", "1.5.0", 1, Some("need version 2.0.0")),
        ("2.0.0-rc.9", "2.0.0-rc.10", 0, None),
        ("2.0.0-rc.2", "2.0.0-rc.1", 0, Some("package::version-not-raised")),
    ] {
        let findings = lint(&only_types(old), &[("order.avsc", "NEW", "OPEN"), ("topology.yaml", old, new)], code);
        match expected {
            Some(text) => assert_contains(&findings, &[text]),
            None => assert_accepted(&findings),
        }
    }
}

#[test]
fn an_allow_entry_covers_one_change() {
    let project = only_types("1.4.0");
    let allowed = ("topology.yaml", "schemas:", "allow: { package::breaking-change: NEW is unused }\nschemas:");
    assert_contains(&lint(&project, &[("order.avsc", "NEW", "OPEN"), allowed], 0), &["package::version-not-raised"]);
    assert_accepted(&lint(&project, &[("topology.yaml", "1.4.0", "1.5.0")], 0));
    commit_all(project.path());
    assert_contains(&lint(&project, &[("order.avsc", "OPEN", "PAID")], 1), &["need version 2.0.0"]);
}
