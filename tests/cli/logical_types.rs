//! Checks what `lint` reports about the logical types of JSON Schema.

use serde_json::{Value, json};
use topology_tests::binary;

use crate::folder::{commit_all, folder, write};

const MANIFEST: &str = "\
topology: shop
version: 1
schemas: { row: row.json }
topics:
  rows: { key: string, value: row, framing: none, cleanup: compact }
producers: { web: { topics: [rows] } }
processors:
  report:
    flow:
      rows: { table: rows }
";

fn row(column: &Value) -> String {
    json!({ "title": "Row", "type": "object", "properties": { "column": column } }).to_string()
}

fn typed(base: &str, name: &str) -> Value {
    json!({ "type": [base, "null"], "x-topology-type": name })
}

fn decimal(scale: i32) -> Value {
    json!({ "type": "string", "x-topology-type": "decimal", "x-topology-scale": scale })
}

#[test]
fn a_wrong_use_of_the_keyword_is_an_error_in_the_schema_file() {
    for (column, expected) in [
        (typed("string", "decimel"), "did you mean `decimal`?"),
        (typed("string", "decimal"), "a scale from 0 to 38"),
        (decimal(39), "a scale from 0 to 38"),
        (typed("integer", "uuid"), "needs the type `string`"),
        (typed("array", "date"), "move the keyword to `items`"),
        (json!({ "type": "string", "x-topology-scale": 2 }), "applies only to a decimal"),
        (json!({ "enum": ["a"], "x-topology-type": "bytes" }), "cannot be combined with `enum`"),
        (json!({ "oneOf": [decimal(2), { "type": "boolean" }] }), "a branch of a union"),
    ] {
        let project = folder(&[("topology.yaml", MANIFEST), ("row.json", &row(&column))]);
        let report = binary::run(project.path(), &["lint", "--format", "json"]).expect_code(1).json().to_string();
        assert!(report.contains(expected) && report.contains("row.json"), "{report}");
    }
}

#[test]
fn another_scale_or_unit_needs_a_rebuild_of_state() {
    let keyed = MANIFEST.replace("key: string, value: row, framing: none", "key: row, value: string");
    for (manifest, old, new, is_refused) in [
        (MANIFEST, decimal(2), decimal(3), true),
        (MANIFEST, typed("integer", "time-millis"), typed("integer", "time-micros"), true),
        (MANIFEST, json!({ "type": "string" }), decimal(2), false),
        (keyed.as_str(), json!({ "type": "string" }), decimal(2), true),
    ] {
        let project = folder(&[("topology.yaml", manifest), ("row.json", &row(&old))]);
        commit_all(project.path());
        write(project.path(), "row.json", &row(&new));
        let report = binary::run(project.path(), &["lint", "--against", "HEAD", "--format", "json"]).json();
        let mut findings = report["diagnostics"].as_array().expect("an array of findings").iter();
        let needs_rebuild = findings.any(|it| it["code"] == "flow::state-changed" && it["severity"] == "error");
        assert_eq!(needs_rebuild, is_refused, "{report}");
        assert!(report.to_string().contains("the reader has `"), "{report}");
    }
}
