//! Checks that the released manifest keys and lint codes still exist.
//!
//! `grammar.txt` has the keys, types and enumerated values of `manifest-schema`. Releases before 0.2.0 have `keys.txt`
//! instead. Each of its lines has a manifest fragment with the placeholder `KEYS`, then ` | `, then the keys that the
//! release added at that place.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;
use topology_tests::released::{self, assert_still_present, is_recording};
use topology_tests::{binary, project};

/// The top-level entries of a manifest, for fragments that do not define them.
const BASE: [(&str, &str); 4] = [
    ("topology", "shop"),
    ("version", "1"),
    ("environments", "{ e: { cluster: { provider: embedded } } }"),
    ("topics", "{ t: { key: string, value: string }, u: { key: string, value: string } }"),
];

/// A key or code that never existed. Lint must report it, which proves that lint checked its neighbours too.
const CONTROL: &str = "never_released";

#[test]
fn the_manifest_schema_has_every_released_key_type_and_value() {
    let schema = binary::run(&binary::repository(), &["manifest-schema"]).expect_code(0).json();
    let mut grammar = BTreeSet::new();
    describe("", &schema, &mut grammar);
    assert!(grammar.contains(".topics.*.cleanup = \"compact\""), "the schema was read: {grammar:?}");
    assert_still_present("grammar.txt", &grammar);
}

/// Adds a line for each key, type and enumerated value that `schema` allows at `path` and below it.
fn describe(path: &str, schema: &Value, grammar: &mut BTreeSet<String>) {
    let list = |keyword: &str| schema[keyword].as_array().into_iter().flatten();
    // These types stand beside another only because YAML has empty and unquoted values.
    let types = list("type").filter_map(Value::as_str).filter(|name| !["null", "number", "boolean"].contains(name));
    grammar.extend(types.chain(schema["type"].as_str()).map(|name| format!("{path}: {name}")));
    grammar.extend(list("enum").map(|value| format!("{path} = {value}")));
    for (key, value) in schema["properties"].as_object().into_iter().flatten() {
        grammar.insert(format!("{path}.{key}"));
        describe(&format!("{path}.{key}"), value, grammar);
    }
    for alternative in list("anyOf") {
        describe(path, alternative, grammar);
    }
    for rule in list("allOf") {
        let provider = &rule["if"]["properties"]["provider"]["const"];
        describe(&format!("{path} key of {provider}"), &rule["then"]["propertyNames"], grammar);
    }
    for (keyword, step) in [("items", "[]"), ("additionalProperties", ".*")] {
        if let Some(inner) = schema.get(keyword) {
            describe(&format!("{path}{step}"), inner, grammar);
        }
    }
}

#[test]
fn every_released_manifest_key_is_still_known() {
    for line in released::lines("keys.txt") {
        let (fragment, keys) = line.split_once(" | ").expect("a line has a fragment and keys");
        // Values do not matter, except at the top level.
        let value = |key| BASE.iter().find(|(name, _)| fragment == "KEYS" && *name == key).map_or("x", |base| base.1);
        let entries: Vec<String> =
            keys.split(' ').chain([CONTROL]).map(|key| format!("{key}: {}", value(key))).collect();
        let unknown = findings(&fragment.replace("KEYS", &entries.join(", ")), "manifest::unknown-key");
        assert!(matches!(&unknown[..], [only] if only.contains(CONTROL)), "{line}: {unknown:?}");
    }
}

#[test]
fn every_released_lint_code_can_still_be_explained_and_allowed() {
    let explain = |args: &[&str]| binary::run(&binary::repository(), &[&["explain"], args].concat()).expect_code(0);
    let list = explain(&[]).stdout;
    let listed = list.lines().filter_map(|line| line.split_whitespace().next()).filter(|word| word.contains("::"));
    let listed: BTreeSet<String> = listed.map(str::to_owned).collect();
    if is_recording() {
        return assert_still_present("codes.txt", &listed);
    }
    let codes = released::lines("codes.txt");
    for alias in codes.difference(&listed) {
        explain(&[alias]);
    }
    let entries: Vec<String> =
        codes.iter().map(String::as_str).chain([CONTROL]).map(|code| format!("\"{code}\": a reason")).collect();
    let unknown = findings(&format!("allow: {{ {} }}", entries.join(", ")), "allow::unknown-code");
    assert!(matches!(&unknown[..], [only] if only.contains(CONTROL)), "{unknown:?}");
}

/// Lints a manifest with the top-level entries of `fragment`, and returns the messages of the findings with `code`.
fn findings(fragment: &str, code: &str) -> Vec<String> {
    let is_whole = fragment.starts_with("topology:");
    let base = BASE.iter().filter(|(key, _)| !is_whole && !fragment.starts_with(&format!("{key}:")));
    let entries: Vec<String> =
        base.map(|(key, value)| format!("{key}: {value}")).chain([fragment.to_owned()]).collect();
    let folder = project::manifest(&format!("{{ {} }}", entries.join(", ")));
    for (name, text) in [("s.avsc", r#"{"type":"record","name":"S","fields":[]}"#), ("a.rs", "")] {
        fs::write(folder.path().join(name), text).expect("the directory is writable");
    }
    let outcome = binary::run(folder.path(), &["lint", "--format", "json"]);
    let report: Value = serde_json::from_str(&outcome.stdout).expect("valid JSON");
    let findings = report["diagnostics"].as_array().expect("an array of findings").iter();
    findings.filter(|finding| finding["code"] == code).map(|finding| finding["message"].to_string()).collect()
}
