//! Describes the input fields that an aggregate function stores only as a hash or as a rank.
//!
//! A hash depends on the Rust type of the value: an `i32` and an `i64` have different hashes, and an enum symbol is
//! hashed as its position. Only the compiler knows the type of an expression, so this module describes the fields that
//! the expression reads instead. Changelogs record the descriptions, so their format must never change.

use std::collections::BTreeMap;

use schema::Document;
use schema::avro::{FixedLogical, Logical, NamedKind, Symbol, Type};
use schema::protobuf::{FieldDescriptor, Kind, MessageDescriptor};

use super::not_null;
use crate::case::snake_case;
use crate::expression::Expression;
use crate::expression::paths::{Role, paths};
use crate::internal::ir::{Payload, SchemaKind, Topology};
use crate::internal::rust::{RustType, record};

/// A row, or one of its fields.
#[derive(Clone)]
enum Part {
    Avro(Type),
    Message(MessageDescriptor),
    Field(FieldDescriptor),
    /// A JSON object, with the types of its properties as far as they are known.
    Object(Vec<(String, RustType)>),
    Property(RustType),
}

impl Topology {
    /// The types of the input fields that `count_distinct` hashes, by path. If the aggregation `retracts`, a record
    /// that the expression passes to a function is included too.
    pub(super) fn hashed_inputs(
        &self,
        row: Payload,
        argument: &Expression,
        retracts: bool,
    ) -> BTreeMap<String, String> {
        let mut inputs = BTreeMap::new();
        for (path, part, role) in self.parts(row, argument) {
            let last_role = match self.is_scalar(&part) {
                true => Role::Operand,
                false if retracts => Role::Argument,
                false => Role::Value,
            };
            let is_hashed = role <= last_role;
            inputs.extend(self.meanings(&path, &part).into_iter().filter(|_| is_hashed || role == Role::Cast));
            inputs.extend(is_hashed.then(|| (path, self.hashed_type(&part, retracts))));
        }
        inputs
    }

    /// The types of the input fields of a rank, by path. The encoding of a rank depends only on whether the rank is an
    /// integer, a floating-point number or a string.
    pub(super) fn ranked_inputs(&self, row: Payload, rank: &Expression) -> BTreeMap<String, String> {
        let mut inputs = BTreeMap::new();
        for (path, part, role) in self.parts(row, rank) {
            let is_ranked = role <= Role::Operand && self.is_scalar(&part);
            inputs.extend(self.meanings(&path, &part).into_iter().filter(|_| is_ranked || role == Role::Cast));
            inputs.extend(part.rank_kind().filter(|_| is_ranked).map(|kind| (path, kind.to_owned())));
        }
        inputs
    }

    fn hashed_type(&self, part: &Part, retracts: bool) -> String {
        match part {
            Part::Avro(read) => {
                // `DistinctRows`, which supports retraction, gives a nullable value the same hash as a required value.
                // `CountDistinct` does not.
                let read = if retracts { not_null(read) } else { read };
                match self.symbols(read) {
                    Some(_) => format!("enum {}", not_null(read) == read),
                    None => format!("{:x}", self.avro.fingerprint(read)),
                }
            }
            Part::Message(message) => message.fields().map(|field| field_type(&field)).collect(),
            Part::Field(field) => field_type(field),
            Part::Object(properties) => format!("{properties:?}"),
            Part::Property(property) => format!("{property:?}"),
        }
    }

    /// Describes what the numbers in a field mean: the symbol at each position of an enum, or the unit. Each symbol and
    /// unit is a separate entry, so that appending a symbol or adding a unit changes no existing entry.
    fn meanings(&self, path: &str, part: &Part) -> Vec<(String, String)> {
        let read = match part {
            Part::Avro(read) => read,
            Part::Property(RustType::Logical(logical)) => &Type::Logical(*logical),
            Part::Property(RustType::Option(inner, _) | RustType::Vec(inner)) => {
                return self.meanings(path, &Part::Property((**inner).clone()));
            }
            _ => return Vec::new(),
        };
        if let Some(symbols) = self.symbols(read) {
            let entry = |(index, symbol): (usize, &Symbol)| (format!("{path}#{index}"), symbol.name.to_string());
            return symbols.iter().enumerate().map(entry).collect();
        }
        let mut units = Vec::from_iter(self.unit(read).map(|unit| (format!("{path}#unit"), unit)));
        for id in self.named_types(std::slice::from_ref(read)) {
            let fields = self.field_types(&Type::Named(id)).filter_map(|(name, field)| Some((name, self.unit(field)?)));
            units.extend(fields.map(|(field, unit)| (format!("{path}#{}.{field}", self.avro.get(id).name), unit)));
        }
        units
    }

    fn symbols(&self, read: &Type) -> Option<&[Symbol]> {
        let Type::Named(id) = not_null(read) else { return None };
        if let NamedKind::Enum { symbols, .. } = &self.avro.get(*id).kind { Some(symbols) } else { None }
    }

    /// The unit of a logical type: the scale of a decimal, or else the name of the type, such as `TimestampMillis`.
    fn unit(&self, read: &Type) -> Option<String> {
        match not_null(read) {
            Type::Logical(Logical::Decimal { scale, .. }) => Some(format!("scale {scale}")),
            Type::Logical(logical) => Some(format!("{logical:?}")),
            Type::Array(item) | Type::Map(item) => self.unit(item),
            Type::Named(id) => match self.avro.get(*id).kind {
                NamedKind::Fixed { logical: Some(FixedLogical::Decimal { scale, .. }), .. } => {
                    Some(format!("scale {scale}"))
                }
                _ => None,
            },
            _ => None,
        }
    }

    fn is_scalar(&self, part: &Part) -> bool {
        match part {
            Part::Avro(read) => self.named_types(std::slice::from_ref(read)).is_empty(),
            Part::Field(field) => !matches!(field.kind(), Kind::Message(_)),
            Part::Property(_) => true,
            Part::Message(_) | Part::Object(_) => false,
        }
    }

    /// The parts of a row that an expression reads, with their paths.
    fn parts(&self, row: Payload, expression: &Expression) -> Vec<(String, Part, Role)> {
        let (Some(root), Ok(syntax)) = (self.root_part(row), expression.parse()) else { return Vec::new() };
        let parts = paths(&syntax).into_iter().filter_map(|path| {
            let is_event = path.segments[0] == "event";
            let (mut name, mut part) = ("event".to_owned(), root.clone());
            for segment in &path.segments[usize::from(is_event)..] {
                let segment = segment.trim_start_matches("r#").trim_end_matches('_');
                match self.field(&part, segment) {
                    Some(field) => (name, part) = (format!("{name}.{segment}"), field),
                    // The path continues inside a scalar, such as to the number that a timestamp wraps.
                    None if self.is_scalar(&part) => break,
                    None => return None,
                }
            }
            Some((name, part, path.role))
        });
        parts.collect()
    }

    fn root_part(&self, row: Payload) -> Option<Part> {
        let Payload::Schema(id) = row else { return None };
        let schema = &self[id];
        Some(match (&schema.kind, &*schema.document) {
            (SchemaKind::Avro { root }, _) => Part::Avro(Type::Named(*root)),
            (SchemaKind::Protobuf { message, .. }, Document::Protobuf(document)) => {
                Part::Message(document.file().parent_pool().get_message_by_name(message)?)
            }
            _ => {
                let properties = record::fields(schema, &self.avro)?.into_iter();
                Part::Object(properties.filter_map(|field| Some((field.name, field.rust_type?))).collect())
            }
        })
    }

    /// The field of a record with the given Rust identifier.
    fn field(&self, record: &Part, identifier: &str) -> Option<Part> {
        let is_it = |name: &str| snake_case(name).trim_end_matches('_') == identifier;
        match record {
            Part::Avro(record) => {
                self.field_types(record).find(|(name, _)| is_it(name)).map(|(_, field)| Part::Avro(field.clone()))
            }
            Part::Message(message) => message.fields().find(|field| is_it(field.name())).map(Part::Field),
            Part::Object(properties) => {
                properties.iter().find(|(name, _)| is_it(name)).map(|(_, own)| Part::Property(own.clone()))
            }
            Part::Field(_) | Part::Property(_) => None,
        }
    }
}

impl Part {
    fn rank_kind(&self) -> Option<&'static str> {
        let (is_float, is_text) = match self {
            Self::Avro(read) => (
                matches!(not_null(read), Type::Float | Type::Double),
                matches!(not_null(read), Type::String | Type::Bytes),
            ),
            Self::Field(field) => {
                (matches!(field.kind(), Kind::Float | Kind::Double), matches!(field.kind(), Kind::String | Kind::Bytes))
            }
            Self::Property(RustType::Option(inner, _)) => return Self::Property((**inner).clone()).rank_kind(),
            Self::Property(own) => (matches!(own, RustType::F32 | RustType::F64), matches!(own, RustType::String)),
            Self::Message(_) | Self::Object(_) => return None,
        };
        Some(match (is_float, is_text) {
            (true, _) => "float",
            (_, true) => "text",
            _ => "integer",
        })
    }
}

/// Describes the Rust type of a Protobuf field. An enum is represented by its number.
fn field_type(field: &FieldDescriptor) -> String {
    let kind = match field.kind() {
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 | Kind::Enum(_) => "i32".to_owned(),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => "i64".to_owned(),
        Kind::Message(message) => format!("{:?}", message.fields().map(|field| field.number()).collect::<Vec<_>>()),
        other => format!("{other:?}"),
    };
    format!("{kind} {} {} ", field.is_list(), field.supports_presence())
}
