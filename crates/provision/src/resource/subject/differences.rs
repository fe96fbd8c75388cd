//! Computes the diff between two versions of a schema, for the reviewer of a plan.
//!
//! The canonical forms are compared element by element, so formatting and comments are ignored. This module does not
//! check compatibility; see `contracts`.

mod avro;
mod json;
mod protobuf;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use schema::{Document, Format};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// One difference between two versions of a schema, described for a reviewer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Difference {
    /// An element was added.
    Added(String),
    /// An element was removed.
    Removed(String),
    /// An element was changed. The description has the old and the new value.
    Changed(String),
}

/// An element of a schema: its path and its definition.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Part {
    path: String,
    text: String,
}

/// The differences in the order of the new schema, followed by the removed elements.
pub(super) fn between(old: &Document, new: &Document) -> Vec<Difference> {
    let texts = match (old, new) {
        // Only one of two versions may have been registered in compiled form.
        (Document::Protobuf(one), Document::Protobuf(other))
            if (one.compiled() == old.canonical()) != (other.compiled() == new.canonical()) =>
        {
            [one.compiled(), other.compiled()]
        }
        _ => [old.canonical(), new.canonical()],
    };
    if texts[0] == texts[1] {
        return Vec::new();
    }
    let [old, new] = match new {
        Document::Avro(_) => texts.map(|text| avro::parts(&text)),
        Document::Protobuf(_) => texts.map(|text| protobuf::parts(&text)),
        Document::Json(_) => texts.map(|text| json::parts(&text)),
    };
    let found = compare(&old, &new);
    if found.is_empty() { vec![Difference::Changed("the order of its elements".to_owned())] } else { found }
}

/// A short description of a schema: its name and field count for Avro, and otherwise its format and line count.
pub(super) fn title(schema: &str, format: Format) -> String {
    let count = |count: usize, what: &str| if count == 1 { format!("1 {what}") } else { format!("{count} {what}s") };
    if format != Format::Avro {
        return format!("{format} ({})", count(schema.lines().count(), "line"));
    }
    let Ok(value) = serde_json::from_str::<Value>(schema) else {
        return "(not JSON)".into();
    };
    match value.get("fields").and_then(Value::as_array) {
        Some(fields) => format!("{} ({})", avro::type_text(&value), count(fields.len(), "field")),
        None => avro::type_text(&value),
    }
}

fn compare(old: &[Part], new: &[Part]) -> Vec<Difference> {
    let before: BTreeMap<&str, &str> = old.iter().map(|part| (part.path.as_str(), part.text.as_str())).collect_map();
    let after: BTreeSet<&str> = new.iter().map(|part| part.path.as_str()).collect();
    let here = new.iter().filter_map(|part| match before.get(part.path.as_str()) {
        None => Some(Difference::Added(part.to_string())),
        Some(before) if *before != part.text => {
            Some(Difference::Changed(format!("{}: {before} -> {}", part.path, part.text)))
        }
        Some(_) => None,
    });
    let removed = old.iter().filter(|part| !after.contains(part.path.as_str()));
    here.chain(removed.map(|part| Difference::Removed(part.to_string()))).collect()
}

impl Part {
    fn new(path: impl Into<String>, text: impl Into<String>) -> Self {
        Self { path: path.into(), text: text.into() }
    }
}

impl std::fmt::Display for Part {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.text.is_empty() { f.write_str(&self.path) } else { write!(f, "{}: {}", self.path, self.text) }
    }
}

/// Appends a name to a path, which is empty at the root.
fn child_path(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}
