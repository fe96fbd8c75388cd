//! Compares the `schema.content` of a sink's `JsonConverter` with the JSON Schema of a topic.
//!
//! The converter reads only the fields that it is given. It turns a value of another type into null, zero or a truncated
//! number, and reports neither.

use serde_json::Value;

use crate::diagnostic::Severity;
use crate::internal::ir::{Payload, Topic, Topology};
use crate::internal::rust::json::{JsonTypes, Kind, Shape};
use crate::rule::Rule;

pub(super) const LOST_PROPERTY: Rule = Rule {
    code: "connector::lost-property",
    severity: Severity::Error,
    summary: "A `schema.content` that lacks a property of the topic's JSON Schema, or gives it a type that cannot hold it.",
    why: "The sink would drop the property or change its value, and report nothing.",
    example: "\
schemas: { note: titled.json }
topics: { notes: { value: note, framing: none, external: true } }
connectors:
  copy:
    class: JdbcSinkConnector
    reads: [notes]
    config:
      value.converter: Json
      value.converter.schema.content: '{\"type\": \"struct\", \"fields\": [{\"field\": \"txt\", \"type\": \"string\"}]}'
",
    fix: "\
schemas: { note: titled.json }
topics: { notes: { value: note, framing: none, external: true } }
connectors:
  copy:
    class: JdbcSinkConnector
    reads: [notes]
    config:
      value.converter: Json
      value.converter.schema.content: '{\"type\": \"struct\", \"fields\": [{\"field\": \"text\", \"type\": \"string\"}]}'
",
};

/// How deep types are compared. The limit ends a schema that is its own branch.
const MAX_DEPTH: usize = 64;

/// A part of a value that the converter would drop or change.
pub(super) struct Loss {
    /// Its path, such as `value.customer.name`.
    pub(super) path: String,
    /// The type that it needs in Connect's notation; `None` if it is missing.
    pub(super) needs: Option<&'static str>,
}

/// The first loss among the values of a topic. `None` also if `content` is not JSON, such as a reference to a file.
pub(super) fn loss(topology: &Topology, topic: &Topic, content: &str) -> Option<Loss> {
    let Payload::Schema(schema) = topic.value.value else { return None };
    let (content, types) = (serde_json::from_str::<Value>(content).ok()?, topology.json_types());
    compare(&types, &Shape::Named(types.root_id(schema)?), (&content, "value"), MAX_DEPTH)
}

fn compare(types: &JsonTypes, shape: &Shape, (content, path): (&Value, &str), depth: usize) -> Option<Loss> {
    let depth = depth.checked_sub(1)?;
    let within =
        |shape: &Shape, content: &Value, name: &str| compare(types, shape, (content, &format!("{path}{name}")), depth);
    let expect =
        |name: &'static str| (content["type"] != name).then(|| Loss { path: path.to_owned(), needs: Some(name) });
    // A logical type, such as a date or a decimal, has a `name` and an encoding of its own.
    let scalar = |name: &'static str| expect(name).filter(|_| content["name"].is_null());
    match shape {
        Shape::Any(_) | Shape::Null => None,
        Shape::Bool => expect("boolean"),
        Shape::Signed | Shape::Unsigned => scalar("int64"),
        Shape::Number => scalar("double"),
        Shape::Text => expect("string").filter(|_| content["type"] != "bytes"),
        Shape::Option(inner) => within(inner, content, ""),
        Shape::List(inner) => expect("array").or_else(|| within(inner, &content["items"], "[]")),
        Shape::Map(inner) => expect("map").or_else(|| within(inner, &content["values"], ".*")),
        Shape::Named(id) => match &types.definitions()[*id].kind {
            Kind::Enum(_) => expect("string"),
            Kind::Wrapper(inner) => within(inner, content, ""),
            Kind::OneOf(branches) => branches.iter().find_map(|(_, branch)| within(branch, content, "")),
            kind @ Kind::Struct { .. } if content["type"] == "map" => {
                kind.shapes().find_map(|inner| within(inner, &content["values"], ".*"))
            }
            Kind::Struct { fields, .. } => expect("struct").or_else(|| {
                fields.iter().find_map(|field| {
                    let (name, mut listed) =
                        (format!(".{}", field.key), content["fields"].as_array().into_iter().flatten());
                    match listed.find(|entry| entry["field"] == field.key.as_str()) {
                        Some(entry) => within(&field.shape, entry, &name),
                        None => Some(Loss { path: format!("{path}{name}"), needs: None }),
                    }
                })
            }),
        },
    }
}
