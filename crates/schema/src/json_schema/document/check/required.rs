//! Reports names in `required` that are missing from `properties`.

use std::collections::BTreeSet;

use super::super::Node;
use crate::Finding;
use crate::json::{Json, JsonKind, Member};
use crate::suggest::nearest;

/// The keywords that can declare a property outside `properties`.
const DECLARING_KEYWORDS: [&str; 11] = [
    "$ref",
    "$dynamicRef",
    "$recursiveRef",
    "allOf",
    "anyOf",
    "oneOf",
    "if",
    "then",
    "else",
    "dependentSchemas",
    "patternProperties",
];

/// The maximum number of names to report for one schema.
const MAX_FINDINGS: usize = 20;

/// Checks a schema, unless another keyword could declare the properties.
pub(super) fn check(node: Node<'_>, findings: &mut Vec<Finding>) {
    let Some(JsonKind::Object(properties)) = node.get("properties").map(|json| &json.kind) else { return };
    let Some(required) = node.get("required").and_then(Json::as_array) else { return };
    if DECLARING_KEYWORDS.iter().any(|keyword| node.get(keyword).is_some()) {
        return;
    }
    let known: BTreeSet<&str> = properties.iter().map(|member| &*member.key).collect();
    let unknown = required.iter().filter_map(|json| Some((json, json.as_str()?)));
    let unknown = unknown.filter(|(_, name)| !known.contains(name)).take(MAX_FINDINGS);
    findings.extend(unknown.map(|(json, name)| undeclared(node, json, name, properties)));
}

fn undeclared(node: Node<'_>, json: &Json, name: &str, properties: &[Member]) -> Finding {
    let is_closed = node.get("additionalProperties").is_some_and(|json| json.kind == JsonKind::Bool(false));
    let note = if is_closed {
        "Other properties are forbidden here, so no object is accepted at all."
    } else {
        "The property is required, but its value is unconstrained; this often indicates a misspelled name."
    };
    let message = format!("`{name}` is required but not among the `properties`");
    let finding =
        Finding::warning("schema::undeclared-property", node.place_of(json), message).label("required here").note(note);
    finding.help(match nearest(name, properties.iter().map(|member| &*member.key)) {
        Some(suggestion) => format!("did you mean `{suggestion}`?"),
        None => format!("describe `{name}` in `properties`, with `true` if it can be anything"),
    })
}
