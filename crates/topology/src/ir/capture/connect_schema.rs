//! Translates a JSON Schema into the notation of `JsonConverter`.
//!
//! The converter turns a value of another type into null or zero, so a schema that allows several types is refused.

use schema::json::{Json, JsonKind};
use schema::json_schema::{Document, Node};
use serde_json::{Value, json};

/// The limits that end a recursive schema.
const MAX_DEPTH: usize = 32;
const MAX_NODES: usize = 20_000;

const DECIMAL: &str = "org.apache.kafka.connect.data.Decimal";

/// The Connect schema of a document, or the path of a part that has none. `path` names the root.
pub(super) fn of(document: &Document, path: &str) -> Result<String, String> {
    Translator { nodes: 0 }.schema(document.root(), path, 0).map(|schema| schema.to_string())
}

struct Translator {
    nodes: usize,
}

impl Translator {
    fn schema(&mut self, node: Node<'_>, path: &str, depth: usize) -> Result<Value, String> {
        self.nodes += 1;
        if depth > MAX_DEPTH || self.nodes > MAX_NODES {
            return Err(path.to_owned());
        }
        let mut types = types(node);
        let mut branches: Vec<&Json> = list(node, "oneOf").iter().chain(list(node, "anyOf")).collect();
        let is_null = |branch: &&Json| branch.get("type").and_then(Json::as_str) == Some("null");
        let is_nullable = types.contains(&"null") || branches.iter().any(is_null);
        types.retain(|name| *name != "null");
        branches.retain(|branch| !is_null(branch));
        let target = node.reference().and_then(|reference| node.resolve(reference));
        let parts = branches.into_iter().chain(list(node, "allOf")).map(|part| node.child(part));
        let parts: Vec<Node<'_>> = parts.chain(target).collect();
        let has_properties = node.get("properties").is_some();
        let mut inner = |keyword: &str, step: &str| {
            self.schema(node.child(node.get(keyword).ok_or(path)?), &format!("{path}{step}"), depth + 1)
        };
        let mut schema = match (types.as_slice(), parts.as_slice()) {
            (_, [only]) if !has_properties => self.schema(*only, path, depth + 1)?,
            ([] | ["object"], []) if has_properties => self.record(node, path, depth)?,
            (["object"], []) => {
                json!({ "type": "map", "keys": { "type": "string" }, "values": inner("additionalProperties", ".*")? })
            }
            (["array"], []) => json!({ "type": "array", "items": inner("items", "[]")? }),
            ([name], []) => scalar(node, name).ok_or(path)?,
            _ => return Err(path.to_owned()),
        };
        if is_nullable {
            schema["optional"] = true.into();
        }
        Ok(schema)
    }

    fn record(&mut self, node: Node<'_>, path: &str, depth: usize) -> Result<Value, String> {
        let Some(JsonKind::Object(members)) = node.get("properties").map(|json| &json.kind) else {
            return Err(path.to_owned());
        };
        let mut fields = Vec::new();
        for member in members.iter().filter(|member| !is_dropped(&member.value)) {
            let name: &str = &member.key;
            let mut field = self.schema(node.child(&member.value), &format!("{path}.{name}"), depth + 1)?;
            field["field"] = name.into();
            if list(node, "required").iter().all(|required| required.as_str() != Some(name)) {
                field["optional"] = true.into();
            }
            fields.push(field);
        }
        Ok(json!({ "type": "struct", "fields": fields }))
    }
}

/// Whether a property stands for a column that only earlier records have.
fn is_dropped(property: &Json) -> bool {
    property.get("x-topology-dropped").is_some_and(|flag| matches!(flag.kind, JsonKind::Bool(true)))
}

fn list<'d>(node: Node<'d>, keyword: &str) -> &'d [Json] {
    node.get(keyword).and_then(Json::as_array).unwrap_or_default()
}

/// The names under `type`, or else the types of the enumerated values.
fn types(node: Node<'_>) -> Vec<&str> {
    if let Some(declared) = node.get("type") {
        return list(node, "type").iter().chain([declared]).filter_map(Json::as_str).collect();
    }
    let values = list(node, "enum").iter().chain(node.get("const"));
    let mut names: Vec<&str> = values
        .map(|value| match &value.kind {
            JsonKind::Null => "null",
            JsonKind::String(_) => "string",
            JsonKind::Number(text) if text.parse::<i64>().is_ok() => "integer",
            _ => "any",
        })
        .collect();
    names.sort_unstable();
    names.dedup();
    names
}

fn scalar(node: Node<'_>, json_type: &str) -> Option<Value> {
    let text = |keyword: &str| node.get(keyword).and_then(Json::as_str);
    let number = |keyword: &str| match &node.get(keyword)?.kind {
        JsonKind::Number(text) => text.parse::<i64>().ok(),
        _ => None,
    };
    // `int64` would wrap the upper half of an unsigned integer.
    let exceeds_long = number("minimum").is_some_and(|minimum| minimum >= 0)
        && number("maximum").is_none()
        && text("x-connect-type").or(text("x-connect-name")).is_none();
    let (base, name) = match (json_type, text("x-topology-type").unwrap_or_default()) {
        ("integer", "") if exceeds_long => ("bytes", Some(DECIMAL)),
        ("integer", "date") => ("int32", Some("io.debezium.time.Date")),
        ("integer", "time-millis") => ("int32", Some("io.debezium.time.Time")),
        ("integer", "time-micros") => ("int64", Some("io.debezium.time.MicroTime")),
        ("integer", "timestamp-millis" | "local-timestamp-millis") => ("int64", Some("io.debezium.time.Timestamp")),
        ("integer", "timestamp-micros" | "local-timestamp-micros") => {
            ("int64", Some("io.debezium.time.MicroTimestamp"))
        }
        ("integer", _) => ("int64", None),
        ("string", "timestamp-millis" | "timestamp-micros") => ("string", Some("io.debezium.time.ZonedTimestamp")),
        ("string", "uuid") => ("string", Some("io.debezium.data.Uuid")),
        ("string", "bytes") => ("bytes", None),
        ("string", _) => ("string", None),
        ("number", _) => ("double", None),
        ("boolean", _) => ("boolean", None),
        _ => return None,
    };
    let refined = match (base, text("x-connect-type").unwrap_or(base)) {
        ("int64", narrow @ ("int8" | "int16" | "int32")) => narrow,
        ("double", "float32") => "float",
        ("string", "bytes") => "bytes",
        _ => base,
    };
    let mut schema = json!({ "type": refined });
    if let Some(name) = text("x-connect-name").or(name) {
        schema["name"] = name.into();
    }
    if name == Some(DECIMAL) {
        schema["parameters"] = json!({ "scale": "0" });
    } else if text("x-connect-name") == Some("io.debezium.data.Bits") {
        // Debezium's notation for any length.
        schema["parameters"] = json!({ "length": i32::MAX.to_string() });
    }
    Some(schema)
}
