//! Splits an Avro schema into elements: its name, each field with its type and default, and each attribute.

use serde_json::{Map, Value};

use super::{Part, child_path};

/// The attributes that the description of a field or a type already includes.
const STRUCTURE: [&str; 13] = [
    "type",
    "name",
    "namespace",
    "fields",
    "default",
    "items",
    "values",
    "symbols",
    "size",
    "logicalType",
    "precision",
    "scale",
    "order",
];

pub(super) fn parts(text: &str) -> Vec<Part> {
    let schema: Value = serde_json::from_str(text).unwrap_or_default();
    // No field can have this name.
    let mut found = vec![Part::new("(type)", type_text(&schema))];
    collect("", &schema, &mut found);
    found
}

/// A named type is defined once and referenced by name afterwards, so this terminates on recursive schemas.
fn collect(path: &str, schema: &Value, found: &mut Vec<Part>) {
    match schema {
        Value::Array(branches) => {
            let is_record = |branch: &&Value| branch.get("fields").is_some();
            let is_plain = branches.iter().filter(is_record).count() < 2;
            for branch in branches {
                // Fields of several records would have the same paths.
                let named = || format!("{path}<{}>", type_text(branch));
                let path = if is_plain || !is_record(&branch) { path.to_owned() } else { named() };
                collect(&path, branch, found);
            }
        }
        Value::Object(object) => {
            attributes(path, object, found);
            for field in object.get("fields").and_then(Value::as_array).into_iter().flatten() {
                self::field(path, field, found);
            }
            for inner in ["items", "values", "type"].iter().filter_map(|key| object.get(*key)) {
                collect(path, inner, found);
            }
        }
        _ => {}
    }
}

fn field(path: &str, field: &Value, found: &mut Vec<Part>) {
    let path = child_path(path, field.get("name").and_then(Value::as_str).unwrap_or_default());
    let schema = field.get("type").unwrap_or(&Value::Null);
    let default = field.get("default").map_or_default(|default| format!(" = {default}"));
    let order = field.get("order").map_or_default(|order| format!(" (order {order})"));
    found.push(Part::new(path.clone(), type_text(schema) + &default + &order));
    if let Value::Object(object) = field {
        attributes(&path, object, found);
    }
    collect(&path, schema, found);
}

/// Collects the documentation, aliases and custom attributes of a type or a field.
fn attributes(path: &str, object: &Map<String, Value>, found: &mut Vec<Part>) {
    let own = object.iter().filter(|(key, _)| !STRUCTURE.contains(&key.as_str()));
    found.extend(own.map(|(key, value)| Part::new(child_path(path, key), value.to_string())));
}

/// A short description of a type.
pub(super) fn type_text(schema: &Value) -> String {
    match schema {
        Value::String(name) => name.clone(),
        Value::Array(branches) => branches.iter().map(type_text).collect::<Vec<_>>().join(" | "),
        Value::Object(object) => object_text(object),
        other => other.to_string(),
    }
}

fn object_text(object: &Map<String, Value>) -> String {
    let inner = |key| object.get(key).map_or_default(type_text);
    let text = match object.get("type").and_then(Value::as_str) {
        Some("array") => format!("array<{}>", inner("items")),
        Some("map") => format!("map<{}>", inner("values")),
        Some("enum") => {
            let symbols = object.get("symbols").and_then(Value::as_array).into_iter().flatten();
            let symbols: Vec<&str> = symbols.filter_map(Value::as_str).collect();
            let default = object.get("default").map_or_default(|default| format!(" = {default}"));
            format!("{} [{}]{default}", full_name(object), symbols.join(", "))
        }
        Some("fixed") => format!("{} ({} bytes)", full_name(object), object.get("size").unwrap_or(&Value::Null)),
        Some("record" | "error") => full_name(object),
        _ => inner("type"),
    };
    match object.get("logicalType").and_then(Value::as_str) {
        Some("decimal") => {
            let number = |key| object.get(key).map_or_else(|| "0".to_owned(), Value::to_string);
            format!("{text} (decimal({}, {}))", number("precision"), number("scale"))
        }
        Some(logical) => format!("{text} ({logical})"),
        None => text,
    }
}

fn full_name(object: &Map<String, Value>) -> String {
    let part = |key| object.get(key).and_then(Value::as_str);
    match (part("namespace"), part("name")) {
        (Some(namespace), Some(name)) if !name.contains('.') && !namespace.is_empty() => format!("{namespace}.{name}"),
        (_, name) => name.unwrap_or_default().to_owned(),
    }
}
