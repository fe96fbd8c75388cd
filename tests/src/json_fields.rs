//! The fields of JSON documents, for comparison with those that a release printed.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::binary;

/// The JSON fields that each release added to the commands that need built or running services, taken from its source.
const RELEASED: [&str; 2] =
    ["tests/fixtures/released/d97618be/aggregates.txt", "tests/fixtures/released/81ac2068/aggregates.txt"];

/// Adds a line to `fields` for every field below `value`, with its type. A null has no type, and is skipped.
pub fn collect(path: &str, value: &Value, fields: &mut BTreeSet<String>) {
    let kind = match value {
        Value::Null => return,
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => return items.iter().for_each(|item| collect(&format!("{path}[]"), item, fields)),
        Value::Object(members) => {
            return members.iter().for_each(|(name, member)| collect(&format!("{path} .{name}"), member, fields));
        }
    };
    fields.insert(format!("{path}: {kind}"));
}

/// Asserts that the output of `command` has every field that was released for it, with the same type.
#[track_caller]
pub fn assert_released(command: &str, document: &Value) {
    let read = |list| std::fs::read_to_string(binary::repository().join(list)).expect("the list can be read");
    let released = RELEASED.map(read).concat();
    let mut expected: Vec<&str> = released.lines().filter(|line| line.starts_with(&format!("{command} ."))).collect();
    assert!(!expected.is_empty(), "no release has fields of `{command}`");
    let mut present = BTreeSet::new();
    collect(command, document, &mut present);
    expected.retain(|field| !present.contains(*field));
    assert!(expected.is_empty(), "released, and missing now: {expected:#?}\n{document:#}");
}
