//! Tests the input of `topic produce`: keys, arrays, timestamps, and the choice of the writer schema.

use std::fs;

use serde_json::{Value, json};
use topology_tests::project::edit;

use crate::project::TestProject;

/// One field of every record in a topic.
fn tailed(project: &TestProject, topic: &str, pointer: &str) -> Vec<Value> {
    let records = project.lines(&["topic", "tail", topic, "--until-end"]);
    records.iter().map(|record| record.pointer(pointer).cloned().unwrap_or_default()).collect()
}

#[test]
fn a_record_without_its_key_is_rejected_or_else_listed_as_unreadable() {
    let project = TestProject::start();
    project.redeclare(&[
        ("topics:\n", "topics:\n  logs: { key: string, value: string }\n"),
        ("archive: { topics: [", "archive: { topics: [logs, "),
    ]);
    let stderr = project.run(&["topic", "produce", "logs", "keyless"]).expect_code(1).stderr;
    assert!(stderr.contains("it has no key") && stderr.contains("`--key KEY`"), "{stderr}");
    let two = "{\"key\": \"a\", \"value\": \"one\"}\n{\"value\": \"two\"}\n";
    let stderr = project.feed(&["topic", "produce", "logs", "--records"], two).expect_code(1).stderr;
    assert!(stderr.contains("line 2 of stdin"), "{stderr}");
    assert!(tailed(&project, "logs", "").is_empty());
    let stderr = project.run(&["topic", "produce", "visits", "--key", "k", r#"{"page": "a"}"#]).expect_code(1).stderr;
    assert!(stderr.contains("`visits` declares no key"), "{stderr}");

    project.run(&["topic", "produce", "logs", "--allow-null-key", "keyless"]).expect_code(0);
    for topic in ["notes", "orders"] {
        project.run(&["topic", "produce", topic, "--key", "a", "--tombstone"]).expect_code(0);
    }
    let unreadable =
        |topic: &str| project.lines(&["topic", "tail", topic, "--until-end", "--filter", "unreadable != null"]);
    let (logs, orders) = (unreadable("logs"), unreadable("orders"));
    assert!(logs.len() == 1 && logs[0]["value"] == "keyless" && logs[0]["unreadable"]["key"].is_object(), "{logs:?}");
    assert!(unreadable("notes").is_empty(), "a compacted topic allows tombstones");
    assert!(orders.len() == 1 && orders[0]["unreadable"]["value"].is_object(), "{orders:?}");
    project.feed(&["topic", "produce", "logs", "--records", "--allow-null-key"], &logs[0].to_string()).expect_code(0);
}

const READERS_OF_LOGS: &str = r#"processors:
  sorter:
    flow:
      lines: { source: logs }
      keyed: { from: lines, key_by: "event" }
      out: { from: keyed, sink: notes }
consumers:
  audit: { topics: [logs], external: true }
"#;

#[test]
fn a_missing_key_is_a_warning_unless_the_topic_is_compacted_or_a_service_decodes_keys() {
    let project = TestProject::start();
    let topics =
        "topics:\n  logs: { key: string, value: string }\n  rows: { cleanup: compact, key: string, value: string }\n";
    project.redeclare(&[("topics:\n", topics), ("consumers:\n", READERS_OF_LOGS)]);
    let produce = |topic: &str, code, expected: &str| {
        let stderr = project.run(&["topic", "produce", topic, "keyless"]).expect_code(code).stderr;
        assert!(stderr.contains(expected), "{stderr}");
    };
    produce("logs", 0, "warning: `logs` declares a key");
    let stderr = project.run(&["topic", "produce", "logs", "--allow-null-key", "intended"]).expect_code(0).stderr;
    assert!(!stderr.contains("declares a key"), "{stderr}");
    produce("rows", 1, "`rows` is compacted");

    let manifest = project.path().join("topology.yaml");
    edit(&manifest, "{ cleanup: compact, ", "{ ");
    produce("rows", 1, "`rows` is compacted on the cluster");
    edit(&manifest, ", external: true", "");
    produce("logs", 1, "consumer `audit`");
    edit(&manifest, "  audit: { topics: [logs] }\n", "");
    edit(&manifest, r#""event""#, r#""key.to_uppercase()""#);
    produce("logs", 1, "processor `sorter`");
    assert_eq!(tailed(&project, "logs", "/value").len(), 2);
}

#[test]
fn arrays_and_multi_line_values_are_read_as_records() {
    let project = TestProject::start();
    let produce = |args: &[&str], input: &str| project.feed(&[&["topic", "produce"], args].concat(), input);
    let visits = json!([{ "page": "a" }, { "page": "b, ]" }]);
    for input in
        [visits.to_string(), format!("{visits:#}\r\n"), format!("{:#}\n\n{:#}", visits[0], visits[1]), "[ ]".into()]
    {
        produce(&["visits"], &input).expect_code(0);
    }
    for input in ["[]\n", ""] {
        let stderr = produce(&["visits"], input).expect_code(0).stderr;
        assert!(stderr.contains("the input has no records"), "{stderr}");
    }
    for (input, reason) in [
        ("[{\"page\": \"c\"}, {\"page\": 7}]", "element 2 of the array in line 1 of stdin"),
        ("[{\"page\": \"c\", \"seconds\": 123456789012345678901234567890}]", "would be rounded"),
        ("{\"page\": \"c\"}\n\n{\"page\": \n", "line 3 of stdin"),
        ("{\"page\": \"c\"} 7", "more after the value"),
    ] {
        let stderr = produce(&["visits"], input).expect_code(1).stderr;
        assert!(stderr.contains(reason), "{stderr}");
    }
    assert_eq!(tailed(&project, "visits", "/value/page"), ["a", "b, ]"].repeat(3));

    produce(&["notes", "--records"], r#"[{"key": "a", "value": "one"}]"#).expect_code(0);
    produce(&["notes", "--key", "a"], "[\n  \"two\",\n  3\n]\n").expect_code(0);
    produce(&["notes", "--key", "a"], "[4, 5]\n").expect_code(0);
    assert_eq!(tailed(&project, "notes", "/value"), ["one", "two", "3", "[4, 5]"]);
}

#[test]
fn timestamps_accept_any_utc_offset_and_invalid_ones_are_rejected() {
    let project = TestProject::start();
    let proto = "syntax = \"proto3\";\nimport \"google/protobuf/timestamp.proto\";\n\
                 message Stop { map<string, google.protobuf.Timestamp> times = 1; }\n";
    fs::write(project.path().join("schemas/stop.proto"), proto).expect("the project is writable");
    project.redeclare(&[
        ("schemas: { ", "schemas: { stop: schemas/stop.proto, "),
        ("topics:\n", "topics:\n  stops: { value: stop, retention: 36500.5 days }\n"),
    ]);
    let produce = |timestamp: &str| {
        let record = json!({ "value": { "times": { "in": "2026-03-01T10:30:00+0100" } }, "timestamp": timestamp });
        project.feed(&["topic", "produce", "stops", "--records"], &record.to_string())
    };
    assert!(produce("yesterday").expect_code(1).stderr.contains("`timestamp`"));
    produce("2020-03-01 09:30:00 +0000").expect_code(0);
    assert_eq!(tailed(&project, "stops", "/value/times/in"), ["2026-03-01T09:30:00Z"]);
    assert_eq!(tailed(&project, "stops", "/timestamp"), ["2020-03-01T09:30:00.000Z"]);
}

#[test]
fn a_reverted_schema_is_used_instead_of_the_latest_version() {
    let project = TestProject::start();
    let (schema, field) = (project.path().join("schemas/order.avsc"), r#"{ "name": "id", "type": "string" },"#);
    let extended = format!(r#"{field} {{ "name": "note", "type": "string", "default": "" }},"#);
    let produce = || project.run(&["topic", "produce", "orders", "--key", "a", r#"{"id": "a", "amount": 1}"#]);
    edit(&schema, field, &extended);
    assert!(produce().expect_code(0).stderr.contains("does not have the manifest's schema"));
    project.redeclare(&[]);
    produce().expect_code(0);
    edit(&schema, &extended, field);
    assert_eq!(produce().expect_code(0).stderr, "");
    let ids = tailed(&project, "orders", "/value_schema");
    assert!(ids[0] != ids[1] && ids[0] == ids[2], "{ids:?}");
}
