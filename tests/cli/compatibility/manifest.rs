//! Checks that the released manifest keys and lint codes still exist.
//!
//! `grammar.txt` has the keys, types and enumerated values of `manifest-schema`.

use std::collections::BTreeSet;

use serde_json::Value;
use topology_tests::binary;
use topology_tests::released::assert_still_present;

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
fn every_released_lint_code_still_exists() {
    let list = binary::run(&binary::repository(), &["explain"]).expect_code(0).stdout;
    let codes = list.lines().filter_map(|line| line.split_whitespace().next()).filter(|word| word.contains("::"));
    assert_still_present("codes.txt", &codes.map(str::to_owned).collect());
}
