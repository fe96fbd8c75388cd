//! Converts a parsed schema to the codec's arena.
//!
//! The codec's own parser is not used: this schema has its references resolved and its invalid logical types removed.

use std::collections::BTreeMap;

use codec::dynamic::{Arena, Field, Logical, Name, Node, NodeId, Primitive, Time};
use schema::avro::{self, Document, FixedLogical, NamedKind, NamedType, Type, TypeId};
use schema::internal::CollectMap as _;
use schema::json::{Json, JsonKind};
use serde_json::Value;

/// The types of a schema, and its root. Aliases and enum defaults are omitted, because only resolution uses them.
pub(super) fn arena(document: &Document) -> (Arena, NodeId) {
    let mut arena = Arena::default();
    let named = document.schemas().iter().map(|(id, _)| (id, arena.add(Node::Pending))).collect_map();
    let mut builder = ArenaBuilder { arena, named };
    for (id, named) in document.schemas().iter() {
        let node = builder.definition(named);
        builder.arena.set(builder.named[&id], node);
    }
    let root = builder.add(document.root());
    (builder.arena, root)
}

struct ArenaBuilder {
    arena: Arena,
    named: BTreeMap<TypeId, NodeId>,
}

impl ArenaBuilder {
    fn definition(&mut self, named: &NamedType) -> Node {
        let name = Name { full: named.name.to_string(), aliases: Vec::new() };
        match &named.kind {
            NamedKind::Record(fields) => {
                let fields = fields.iter().map(|field| Field {
                    name: field.name.to_string(),
                    aliases: Vec::new(),
                    default: field.default.as_ref().map(value),
                    node: self.add(&field.schema),
                });
                Node::Record { name, fields: fields.collect() }
            }
            NamedKind::Enum { symbols, .. } => Node::Enum {
                name,
                symbols: symbols.iter().map(|symbol| symbol.name.to_string()).collect(),
                default: None,
            },
            NamedKind::Fixed { size, logical } => {
                let logical = logical.map(|logical| match logical {
                    FixedLogical::Decimal { precision, scale } => Logical::Decimal { precision, scale },
                    FixedLogical::Duration => Logical::Duration,
                    FixedLogical::Uuid => Logical::Uuid,
                });
                Node::Fixed { name, size: *size as usize, logical }
            }
        }
    }

    fn add(&mut self, schema: &Type) -> NodeId {
        let plain = |primitive| Node::Primitive { primitive, logical: None };
        let node = match schema {
            Type::Null => plain(Primitive::Null),
            Type::Boolean => plain(Primitive::Boolean),
            Type::Int => plain(Primitive::Int),
            Type::Long => plain(Primitive::Long),
            Type::Float => plain(Primitive::Float),
            Type::Double => plain(Primitive::Double),
            Type::Bytes => plain(Primitive::Bytes),
            Type::String => plain(Primitive::String),
            Type::Logical(kind) => logical(*kind),
            Type::Array(items) => Node::Array(self.add(items)),
            Type::Map(values) => Node::Map(self.add(values)),
            Type::Union(branches) => Node::Union(branches.iter().map(|branch| self.add(branch)).collect()),
            Type::Named(id) => return self.named[id],
        };
        self.arena.add(node)
    }
}

fn logical(logical: avro::Logical) -> Node {
    let time = |time: Time| (time.primitive(), Logical::Time(time));
    let (primitive, logical) = match logical {
        avro::Logical::Date => time(Time::Date),
        avro::Logical::TimeMillis => time(Time::TimeMillis),
        avro::Logical::TimeMicros => time(Time::TimeMicros),
        avro::Logical::TimestampMillis => time(Time::TimestampMillis),
        avro::Logical::TimestampMicros => time(Time::TimestampMicros),
        avro::Logical::TimestampNanos => time(Time::TimestampNanos),
        avro::Logical::LocalTimestampMillis => time(Time::LocalTimestampMillis),
        avro::Logical::LocalTimestampMicros => time(Time::LocalTimestampMicros),
        avro::Logical::LocalTimestampNanos => time(Time::LocalTimestampNanos),
        avro::Logical::Uuid => (Primitive::String, Logical::Uuid),
        avro::Logical::Decimal { precision, scale } => (Primitive::Bytes, Logical::Decimal { precision, scale }),
    };
    Node::Primitive { primitive, logical: Some(logical) }
}

fn value(json: &Json) -> Value {
    match &json.kind {
        JsonKind::Null => Value::Null,
        JsonKind::Bool(value) => (*value).into(),
        JsonKind::Number(number) => serde_json::from_str(number).unwrap_or_default(),
        JsonKind::String(text) => text.to_string().into(),
        JsonKind::Array(items) => items.iter().map(value).collect(),
        JsonKind::Object(members) => {
            members.iter().map(|member| (member.key.to_string(), value(&member.value))).collect()
        }
    }
}
