//! Finds the fields of a path that the schema of a record does not declare.

use codec::dynamic::{Arena, Node, NodeId};
use prost_reflect::{Kind, MessageDescriptor};
use serde_json::Value;

use super::Step;
use crate::avro::is_optional;
use crate::decode::{Content, Schema};
use crate::protobuf;

/// Keywords by which a JSON Schema can declare fields outside its `properties`.
const COMBINATORS: [&str; 7] = ["$ref", "allOf", "anyOf", "oneOf", "if", "patternProperties", "dependentSchemas"];

/// A type in a schema.
enum Declared<'a> {
    Avro(&'a Arena, NodeId),
    Message(MessageDescriptor),
    /// A repeated field or a map, whose members have this type.
    Members(Kind),
    /// The whole JSON Schema, and a part of it.
    Json(&'a Value, &'a Value),
    /// A type about whose fields nothing is known.
    Open,
}

/// The index of the first step that the schema does not declare. If there is one, `each_field` is called with the
/// names that it does declare there.
pub(super) fn undeclared_step(content: Content<'_>, steps: &[Step], each_field: &mut dyn FnMut(&str)) -> Option<usize> {
    let mut declared = match content.schema? {
        Schema::Avro { codec, .. } => Declared::Avro(&codec.arena, codec.root),
        Schema::Protobuf(document) => {
            Declared::of_kind(Kind::Message(protobuf::message_of(document, content.message_indexes())?))
        }
        Schema::Json { definition, .. } => Declared::Json(definition, definition),
    };
    for (index, step) in steps.iter().enumerate() {
        let name = match step {
            Step::Name(name) => Some(name.as_str()),
            Step::Item(_) => None,
        };
        let Some(member) = declared.member(name, each_field) else { return Some(index) };
        declared = member;
    }
    None
}

impl Declared<'_> {
    fn of_kind(kind: Kind) -> Self {
        match kind {
            // The well-known types have their own JSON.
            Kind::Message(message) if message.package_name() != "google.protobuf" => Self::Message(message),
            _ => Self::Open,
        }
    }

    /// The type of a field, or of an item if there is no name. Calls `each_field` if the field is not declared.
    fn member(&self, name: Option<&str>, each_field: &mut dyn FnMut(&str)) -> Option<Self> {
        match (self, name) {
            (&Self::Avro(arena, node), _) => {
                let typed = |node| Self::Avro(arena, node);
                match (arena.node(node), name) {
                    (Node::Array(members), None) | (Node::Map(members), Some(_)) => Some(typed(*members)),
                    (Node::Record { fields, .. }, Some(name)) => {
                        select(fields.iter().map(|field| (field.name.as_str(), field.node)), name, each_field)
                            .map(typed)
                    }
                    (Node::Union(branches), _) if is_optional(arena, branches) => {
                        typed(*branches.iter().find(|branch| !arena.is_null(**branch))?).member(name, each_field)
                    }
                    (Node::Union(branches), Some(name)) => {
                        let named = branches.iter().map(|branch| (arena.node(*branch).name(), *branch));
                        select(named, name, each_field).map(typed)
                    }
                    _ => None,
                }
            }
            (Self::Message(message), Some(name)) => {
                let Some(field) = message.get_field_by_name(name) else {
                    message.fields().for_each(|field| each_field(field.name()));
                    return None;
                };
                Some(match field.kind() {
                    Kind::Message(entry) if field.is_map() => Self::Members(entry.map_entry_value_field().kind()),
                    kind if field.is_list() => Self::Members(kind),
                    kind => Self::of_kind(kind),
                })
            }
            (Self::Members(kind), _) => Some(Self::of_kind(kind.clone())),
            (&Self::Json(root, schema), _) => {
                let target = schema["$ref"].as_str().and_then(|target| root.pointer(target.strip_prefix('#')?));
                let schema = target.unwrap_or(schema);
                let is_open = COMBINATORS.iter().any(|keyword| schema.get(keyword).is_some())
                    || schema.get("additionalProperties").is_some_and(|others| *others != false);
                match (schema["properties"].as_object(), name) {
                    (_, None) => Some(Self::Json(root, &schema["items"])),
                    (Some(fields), Some(name)) if !is_open || fields.contains_key(name) => {
                        let named = fields.iter().map(|(name, field)| (name.as_str(), field));
                        select(named, name, each_field).map(|field| Self::Json(root, field))
                    }
                    _ => Some(Self::Open),
                }
            }
            (Self::Message(_), None) => None,
            (Self::Open, _) => Some(Self::Open),
        }
    }
}

/// The field with this name. If there is none, calls `each_field` with all names.
fn select<'a, T>(
    fields: impl Iterator<Item = (&'a str, T)> + Clone,
    name: &str,
    each_field: &mut dyn FnMut(&str),
) -> Option<T> {
    let found = fields.clone().find(|(declared, _)| *declared == name);
    if found.is_none() {
        fields.for_each(|(declared, _)| each_field(declared));
    }
    found.map(|(_, field)| field)
}
