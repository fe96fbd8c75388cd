//! Checks whether a reader's Avro schema can read data written with a writer's schema.
//!
//! * `rules`: the rules, each with its explanation and fix.
//! * `check`: a port of Java's `SchemaCompatibility`.
//! * `fields`: matches the reader's fields to the writer's fields.
//! * `location`: paths in the reader's schema, in Java's notation.
//! * `hazard`: risky changes that Java's check accepts.
//! * `messages`: the messages for incompatibilities.

mod rules;
mod check;
mod fields;
mod location;
mod hazard;
mod messages;
#[cfg(test)]
mod tests;

use super::Document;
use super::model::{NamedKind, Place, Symbol, Type};
use crate::compatibility::{Difference, Direction};
use crate::json::Json;

pub(super) use fields::FieldIndex;
use fields::Fields;
pub use rules::RULES;

pub(crate) use hazard::changes_unit;

/// Returns the incompatibilities that Java reports, in Java's order, followed by the hazards.
pub(crate) fn compare(reader: &Document, writer: &Document, direction: Direction) -> Vec<Difference> {
    let mut differences = failures(reader, writer, direction);
    differences.extend(hazard::differences(reader, writer, direction));
    differences
}

/// Returns only the incompatibilities that Java reports. All of them are breaking.
pub(crate) fn failures(reader: &Document, writer: &Document, direction: Direction) -> Vec<Difference> {
    check::differences(reader, writer, direction)
}

/// A type in a document, with the JSON that it was parsed from.
#[derive(Clone, Copy)]
struct Node<'a> {
    document: &'a Document,
    schema: &'a Type,
    file: usize,
    json: &'a Json,
}

impl<'a> Node<'a> {
    fn root(document: &'a Document) -> Self {
        Self { document, schema: document.root(), file: 0, json: document.tree() }
    }

    /// Follows a reference to the definition of a named type. Returns any other type unchanged.
    fn definition(self) -> Self {
        let Type::Named(id) = self.schema else { return self };
        let schemas = self.document.schemas();
        Self { file: schemas.definition_place(*id).file, json: schemas.definition(*id), ..self }
    }

    fn named(self) -> Option<&'a super::NamedType> {
        match self.schema {
            Type::Named(id) => Some(self.document.schemas().get(*id)),
            _ => None,
        }
    }

    fn symbols(self) -> &'a [Symbol] {
        match self.named().map(|named| &named.kind) {
            Some(NamedKind::Enum { symbols, .. }) => symbols,
            _ => &[],
        }
    }

    /// The items of an array or the values of a map.
    fn inner(self, schema: &'a Type) -> Self {
        let json = self.json.get("items").or_else(|| self.json.get("values"));
        Self { schema, json: json.unwrap_or(self.json), ..self }
    }

    fn branches(self) -> impl DoubleEndedIterator<Item = Self> + ExactSizeIterator {
        let branches = match self.schema {
            Type::Union(branches) => &branches[..],
            _ => &[],
        };
        let items = self.json.as_array().unwrap_or_default();
        branches.iter().zip(items).map(move |(schema, json)| Self { schema, json, ..self })
    }

    fn branch(self, position: usize) -> Option<Self> {
        let Type::Union(branches) = self.schema else { return None };
        let json = self.json.as_array()?.get(position)?;
        Some(Self { schema: branches.get(position)?, json, ..self })
    }

    /// The fields of a record. This node must be the record's definition.
    fn fields(self) -> Fields<'a> {
        Fields::of(self)
    }

    /// Whether both types have equal JSON and contain no named type, in which case they cannot differ.
    ///
    /// This fast path covers most fields of two versions of a schema.
    fn is_trivially_equal(self, other: Self) -> bool {
        has_no_named_type(self.schema) && self.has_same_json(other)
    }

    fn has_same_json(self, other: Self) -> bool {
        let text = |node: Self| node.document.json_text(node.file).and_then(|text| text.get(node.json.span.range()));
        text(self).is_some_and(|left| text(other) == Some(left)) || self.json.same(other.json)
    }

    fn place(self) -> Place {
        Place { file: self.file, span: self.json.span }
    }

    /// The source location of an attribute of the type's definition.
    fn attribute(self, key: &str) -> Place {
        let definition = self.definition();
        let span = definition.json.get(key).map_or(definition.json.span, |json| json.span);
        Place { file: definition.file, span }
    }

    fn kind(self) -> Kind {
        Kind::of(self.schema, self.document)
    }
}

fn has_no_named_type(schema: &Type) -> bool {
    match schema {
        Type::Named(_) => false,
        Type::Array(inner) | Type::Map(inner) => has_no_named_type(inner),
        Type::Union(branches) => branches.iter().all(has_no_named_type),
        _ => true,
    }
}

/// The kind of a type for schema resolution, which ignores logical types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Array,
    Map,
    Union,
    Record,
    Enum,
    Fixed,
}

impl Kind {
    fn of(schema: &Type, document: &Document) -> Self {
        match schema {
            Type::Null => Self::Null,
            Type::Boolean => Self::Boolean,
            Type::Int => Self::Int,
            Type::Long => Self::Long,
            Type::Float => Self::Float,
            Type::Double => Self::Double,
            Type::Bytes => Self::Bytes,
            Type::String => Self::String,
            Type::Logical(logical) => match logical.base_name() {
                "int" => Self::Int,
                "long" => Self::Long,
                "bytes" => Self::Bytes,
                _ => Self::String,
            },
            Type::Array(_) => Self::Array,
            Type::Map(_) => Self::Map,
            Type::Union(_) => Self::Union,
            Type::Named(id) => match document.schemas().get(*id).kind {
                NamedKind::Record(_) => Self::Record,
                NamedKind::Enum { .. } => Self::Enum,
                NamedKind::Fixed { .. } => Self::Fixed,
            },
        }
    }

    /// The name of the kind in Java's messages.
    fn as_str(self) -> &'static str {
        match self {
            Self::Null => "NULL",
            Self::Boolean => "BOOLEAN",
            Self::Int => "INT",
            Self::Long => "LONG",
            Self::Float => "FLOAT",
            Self::Double => "DOUBLE",
            Self::Bytes => "BYTES",
            Self::String => "STRING",
            Self::Array => "ARRAY",
            Self::Map => "MAP",
            Self::Union => "UNION",
            Self::Record => "RECORD",
            Self::Enum => "ENUM",
            Self::Fixed => "FIXED",
        }
    }

    /// Whether the primitive type `writer` can be promoted to this type.
    fn reads(self, writer: Self) -> bool {
        match self {
            Self::Long => writer == Self::Int,
            Self::Float => matches!(writer, Self::Int | Self::Long),
            Self::Double => matches!(writer, Self::Int | Self::Long | Self::Float),
            Self::Bytes => writer == Self::String,
            Self::String => writer == Self::Bytes,
            _ => false,
        }
    }
}
