//! Checks that a generated name stays with its type when other schemas are added, moved or merged.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

use crate::folder::{commit_all, write};

const LOCK: &str = "generated/topology.lock";
const MANIFEST: &str = "topology: shop
version: 1
runtime: { version: VERSION }
package: { rust: {}, python: {}, java: {} }
schemas:
  old: old/status.FORMAT
topics: { statuses: { value: old } }
";

/// A generated project with `sales.Status`, and the undeclared file of another `Status` in `namespace`.
fn generated(format: &str, namespace: &str) -> TempDir {
    let folder = project::manifest(&MANIFEST.replace("VERSION", env!("CARGO_PKG_VERSION")).replace("FORMAT", format));
    for (age, namespace) in [("old", "sales"), ("young", namespace)] {
        let fields = json!([{"name": age, "type": "long"}]);
        let text = match format {
            "avsc" => json!({"type": "record", "name": "Status", "namespace": namespace, "fields": fields}).to_string(),
            "json" => {
                json!({"title": "Status", "type": "object", "properties": {age: {"type": "integer"}}}).to_string()
            }
            _ => format!("syntax = \"proto3\"; package {namespace}; message Status {{ int64 {age} = 1; }}"),
        };
        write(folder.path(), &format!("{age}/status.{format}"), &text);
    }
    binary::run(folder.path(), &["generate"]).expect_code(0);
    folder
}

fn declare_other(root: &Path, format: &str) {
    project::edit(&root.join("topology.yaml"), "schemas:\n", &format!("schemas:\n  young: young/status.{format}\n"));
}

fn read(root: &Path, path: &str) -> String {
    fs::read_to_string(root.join(path)).expect("the file is generated")
}

fn lock(root: &Path) -> Value {
    serde_json::from_str(&read(root, LOCK)).expect("the lock is JSON")
}

fn regenerate(root: &Path) {
    binary::run(root, &["generate"]).expect_code(0);
    binary::run(root, &["generate", "--check"]).expect_code(0);
    assert_contains(&read(root, "generated/python/src/shop/topics.py"), &["events.Status]"]);
}

#[test]
fn a_new_schema_takes_no_name_from_an_existing_type() {
    let cases = [
        ("avsc", "logistics", "sales::Status;", "logistics.py", "Status = _events.LogisticsStatus"),
        ("avsc", "sales", "sales::{Status,", "sales.py", "Status2 = _events.Status2"),
        ("proto", "sales", "protobuf::sales::Status;", "protobuf/sales.py", "Status2 = _events.Status2"),
        ("json", "", "json::status::Status;", "json/status.py", "Status = _events.Status\n"),
    ];
    for (format, namespace, export, module, alias) in cases {
        for is_of_earlier_release in [false, true] {
            let folder = generated(format, namespace);
            let root = folder.path();
            let mut before = lock(root);
            let names = before.as_object_mut().and_then(|lock| lock.remove("names")).expect("the lock has names");
            if is_of_earlier_release {
                write(root, LOCK, &format!("{before:#}"));
            }
            declare_other(root, format);
            regenerate(root);
            let after = lock(root);
            for (name, owner) in names.as_object().expect("the names are an object") {
                assert_eq!(&after["names"][name], owner, "{name} in {format}; {is_of_earlier_release}");
            }
            let rust: String = read(root, "generated/events/src/lib.rs").split_whitespace().collect();
            assert_contains(&rust, &[export]);
            assert_contains(&read(root, &format!("generated/python/src/shop/events/{module}")), &[alias]);
        }
    }
}

#[test]
fn lint_checks_an_expression_against_the_type_that_has_the_name() {
    for format in ["avsc", "proto"] {
        let folder = generated(format, "sales");
        let root = folder.path();
        write(root, "young/status.avsc", r#"{"type": "record", "name": "sales.Status", "fields": []}"#);
        declare_other(root, "avsc");
        let processor = "copies: { value: old } }
processors:
  copier:
    flow:
      all: { source: statuses }
      same: { from: all, filter: 'Status { old: 1 }.old == old' }
      out: { from: same, sink: copies }";
        project::edit(&root.join("topology.yaml"), "old } }", &format!("old }}, {processor}"));
        binary::run(root, &["lint"]).expect_code(0);
    }
}

#[test]
fn a_type_keeps_its_name_in_another_file() {
    let folder = generated("avsc", "logistics");
    let root = folder.path();
    fs::rename(root.join("old/status.avsc"), root.join("moved.avsc")).expect("the project is writable");
    project::edit(&root.join("topology.yaml"), "old/status", "moved");
    declare_other(root, "avsc");
    regenerate(root);
    assert_eq!(lock(root)["names"]["rust Status"], "sales::Status in moved.avsc");
}

#[test]
fn a_merge_conflict_keeps_the_names_unless_one_has_two_owners() {
    let folder = generated("avsc", "logistics");
    let root = folder.path();
    declare_other(root, "avsc");
    let ours = "    \"python Status\": \"sales.Status in old/status.avsc\",\n";
    let theirs = "    \"python Status\": \"logistics.Status in young/status.avsc\",\n";
    project::edit(&root.join(LOCK), ours, &format!("<<<<<<< HEAD\n{ours}=======\n{theirs}>>>>>>> other\n"));
    let refusal = binary::run(root, &["generate"]).expect_code(1).transcript();
    assert_contains(&refusal, &["logistics.Status", "sales.Status", "delete the lines of one type"]);

    project::edit(&root.join(LOCK), theirs, "");
    regenerate(root);
}

#[test]
fn lint_reports_a_name_that_passes_to_another_branch() {
    let findings = |version: u32, title: Option<&str>, tags: &[&str]| {
        let text = format!("topology: shop\nversion: {version}\nschemas: {{ event: event.json }}\n");
        let folder = project::manifest(&(text + "topics: { events: { value: event, framing: none } }\n"));
        let branch = |tag: &&str| {
            let mut branch = json!({"type": "object", "required": ["type"], "properties": {"type": {"const": tag}}});
            title.inspect(|title| branch["title"] = json!(format!("{title}{tag}")));
            branch
        };
        let union = |tags: &[&str]| json!({"title": "Payment", "oneOf": tags.iter().map(branch).collect::<Value>()});
        write(folder.path(), "event.json", &union(&["Captured", "Refunded"]).to_string());
        commit_all(folder.path());
        write(folder.path(), "event.json", &union(tags).to_string());
        binary::run(folder.path(), &["lint", "--against", "HEAD", "--format", "json"]).stdout
    };
    let inserted = ["Declined", "Captured", "Refunded"];
    for tags in [&inserted[..], &["Declined", "Refunded"], &["Refunded", "Captured"]] {
        let expected = ["`Payment1` now stands for another branch of `Payment`", "the branch with `type: Captured`"];
        assert_contains(&findings(1, None, tags), &expected);
    }
    let appended = findings(1, None, &["Captured", "Refunded", "Declined"]);
    for remedied in [appended, findings(1, Some("Was"), &inserted), findings(2, None, &inserted)] {
        assert!(remedied.starts_with('{') && !remedied.contains("schema::name-reassigned"), "{remedied}");
    }
}

#[test]
fn a_required_constant_is_the_tag_before_an_optional_enum() {
    let branch = |kind: &str, channels: [&str; 2]| {
        format!(
            r#"{{"type": "object", "required": ["kind"],
                "properties": {{"channel": {{"enum": {channels:?}}}, "kind": {{"const": "{kind}"}}}}}}"#
        )
    };
    let (sent, lost) = (branch("sent", ["mail", "sms"]), branch("lost", ["road", "sea"]));
    let project = crate::folder::folder(&[
        (
            "topology.yaml",
            "topology: shop\nversion: 2\nschemas: { news: news.json }\ntopics: { news: { value: news } }\n",
        ),
        ("news.json", &format!(r#"{{"title": "News", "oneOf": [{sent}, {lost}]}}"#)),
    ]);
    binary::run(project.path(), &["generate"]).expect_code(0);
    let types = std::fs::read_to_string(project.path().join("generated/events/src/json/news.rs")).expect("the types");
    binary::assert_contains(&types, &["    Sent(", "    Lost("]);
}
