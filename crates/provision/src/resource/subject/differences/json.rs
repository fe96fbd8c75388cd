//! Splits a JSON Schema into elements: each keyword with a leaf value.

use serde_json::Value;

use super::{Part, child_path};

pub(crate) fn parts(text: &str) -> Vec<Part> {
    let mut found = Vec::new();
    collect("", &serde_json::from_str(text).unwrap_or_default(), &mut found);
    found
}

fn collect(path: &str, schema: &Value, found: &mut Vec<Part>) {
    match schema {
        Value::Object(keywords) if !keywords.is_empty() => {
            keywords.iter().for_each(|(key, value)| collect(&child_path(path, key), value, found));
        }
        Value::Array(schemas) if schemas.iter().any(Value::is_object) => {
            let numbered = schemas.iter().enumerate();
            numbered.for_each(|(index, schema)| collect(&format!("{path}[{index}]"), schema, found));
        }
        value => found.push(Part::new(if path.is_empty() { "schema" } else { path }, value.to_string())),
    }
}
