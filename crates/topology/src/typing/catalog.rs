//! The generated types of a topology in all three formats: their paths, their fields, and their names in messages.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use schema::Document;
use schema::avro::{NamedKind, TypeId};
use schema::internal::LogicalType;
use schema::protobuf::{Cardinality, FieldDescriptor, Kind as FieldKind, MessageDescriptor};

use super::model::{Named, Type};
use crate::case::snake_case;
use crate::internal::ir::{Payload, SchemaKind, Topology};
use crate::internal::rust::json::{DefinitionId, JsonTypes, Kind, Shape};
use crate::internal::rust::{RustType, RustTypes, logical_type};
use crate::source::Location;

/// The types of the events crate.
#[derive(Debug)]
pub struct Types<'t> {
    pub(crate) topology: &'t Topology,
    pub(crate) rust: &'t RustTypes,
    json: OnceCell<JsonTypes>,
    by_path: BTreeMap<String, Defined>,
    /// For each variant name, the first enum that has it.
    by_variant: BTreeMap<&'t str, String>,
}

/// An Avro type that an expression can name.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Defined {
    Record(TypeId),
    Enum(TypeId),
    Fixed(TypeId),
    Union,
}

/// A field of a record.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Member {
    /// Its name in the schema.
    pub(crate) name: String,
    /// Its name in Rust.
    pub(crate) ident: String,
    pub(crate) value: Type,
    /// Where the schema declares it.
    pub(crate) location: Option<Location>,
}

impl Member {
    pub(crate) fn new(name: &str, value: Type) -> Self {
        Self { name: name.to_owned(), ident: snake_case(name), value, location: None }
    }
}

impl<'t> Types<'t> {
    /// Indexes the types of a topology.
    pub fn of(topology: &'t Topology, rust: &'t RustTypes) -> Self {
        let (mut by_path, mut by_variant) = (BTreeMap::new(), BTreeMap::new());
        for (id, named) in topology.avro.iter() {
            let path = rust.path(id).segments().collect::<Vec<_>>().join("::");
            let defined = match &named.kind {
                NamedKind::Record(_) => Defined::Record(id),
                NamedKind::Enum { .. } => Defined::Enum(id),
                NamedKind::Fixed { .. } => Defined::Fixed(id),
            };
            for variant in rust.symbols(id) {
                by_variant.entry(variant.as_str()).or_insert_with(|| path.clone());
            }
            by_path.insert(path, defined);
        }
        for path in rust.unions().flat_map(|(_, union)| union.paths()) {
            by_path.insert(path.segments().collect::<Vec<_>>().join("::"), Defined::Union);
        }
        Self { topology, rust, json: OnceCell::new(), by_path, by_variant }
    }

    pub(super) fn json(&self) -> &JsonTypes {
        self.json.get_or_init(|| self.topology.json_types())
    }

    /// The Avro type that a path in an expression names, if any.
    pub(crate) fn find<'p>(&self, segments: impl Iterator<Item = &'p syn::PathSegment>) -> Option<Defined> {
        let path: Vec<String> = segments.map(|segment| segment.ident.to_string()).collect();
        self.by_path.get(&path.join("::")).copied()
    }

    /// The path of an Avro enum that has a variant of this name.
    pub(crate) fn enum_with(&self, variant: &str) -> Option<&str> {
        self.by_variant.get(variant).map(String::as_str)
    }

    /// The type of a key or a value.
    pub fn payload(&self, payload: Payload) -> Type {
        let id = match payload {
            Payload::Nothing => return Type::Unit,
            Payload::Bytes => return Type::Bytes,
            Payload::String => return Type::String,
            Payload::Int => return Type::I32,
            Payload::Long => return Type::I64,
            Payload::OneOf(_) => return Type::Unknown,
            Payload::Schema(id) => id,
        };
        let schema = &self.topology[id];
        match (&schema.kind, &*schema.document) {
            (SchemaKind::Avro { root }, _) => Type::Named(Named::Avro(*root)),
            (SchemaKind::Protobuf { message, .. }, Document::Protobuf(document)) => {
                document.file().parent_pool().get_message_by_name(message).map_or(Type::Unknown, of_message)
            }
            _ => self.json().root_id(id).map_or(Type::Unknown, |root| self.json_type(root)),
        }
    }

    /// The type of the root that an Avro wrapper stands for; `None` for any other type.
    pub(crate) fn wrapped(&self, value: &Type) -> Option<Type> {
        let Type::Named(Named::Avro(id)) = value else { return None };
        self.topology.avro.wrapped(*id)?;
        Some(Type::from(&self.rust.fields(*id).first()?.rust_type))
    }

    /// The names of the values of an enum of Avro or JSON Schema; `None` for any other type.
    pub(crate) fn symbols(&self, value: &Type) -> Option<Vec<String>> {
        match value {
            Type::Named(Named::Avro(id)) => match &self.topology.avro.get(*id).kind {
                NamedKind::Enum { symbols, .. } => Some(symbols.iter().map(|symbol| symbol.name.to_string()).collect()),
                _ => None,
            },
            Type::Named(Named::Json(id)) => match &self.json().definitions()[*id].kind {
                Kind::Enum(symbols) => Some(symbols.clone()),
                _ => None,
            },
            _ => None,
        }
    }

    /// The fields of a record; none for any other type.
    pub(crate) fn members(&self, record: &Type) -> Vec<Member> {
        match record {
            Type::Named(Named::Avro(id)) => {
                let NamedKind::Record(declared) = &self.topology.avro.get(*id).kind else { return Vec::new() };
                let fields = declared.iter().zip(self.rust.fields(*id)).map(|(declared, field)| Member {
                    name: declared.name.to_string(),
                    ident: field.ident.clone(),
                    value: Type::from(&field.rust_type),
                    location: self.topology.avro_location(declared.place),
                });
                fields.collect()
            }
            Type::Named(Named::Json(id)) => {
                let definition = &self.json().definitions()[*id];
                let Kind::Struct { fields, .. } = &definition.kind else { return Vec::new() };
                let fields = fields.iter().enumerate().map(|(part, field)| {
                    let value = self.of_shape(&field.shape, logical_type(definition, part));
                    let value = if field.is_required || value.is_nullable() { value } else { value.optional() };
                    Member { name: field.key.clone(), ident: field.ident.clone(), value, location: field.location }
                });
                fields.collect()
            }
            Type::Named(Named::Message(message)) => message_members(message),
            Type::Named(Named::Record(record)) => record.members.clone(),
            _ => Vec::new(),
        }
    }

    fn of_shape(&self, shape: &Shape, logical: Option<LogicalType>) -> Type {
        match (shape, logical) {
            (Shape::Text | Shape::Signed | Shape::Unsigned, Some(declared)) => {
                declared.logical.map_or(Type::Bytes, Type::Logical)
            }
            (Shape::Bool, _) => Type::Bool,
            (Shape::Signed, _) => Type::I64,
            (Shape::Unsigned, _) => Type::Unsigned("u64"),
            (Shape::Number, _) => Type::F64,
            (Shape::Text, _) => Type::String,
            (Shape::List(item), _) => self.of_shape(item, logical).list(),
            (Shape::Map(value), _) => Type::Map(Box::new(self.of_shape(value, logical))),
            (Shape::Option(inner), _) => self.of_shape(inner, logical).optional(),
            (Shape::Named(id), _) => self.json_type(*id),
            (Shape::Any(_) | Shape::Null, _) => Type::Unknown,
        }
    }

    pub(super) fn json_type(&self, id: DefinitionId) -> Type {
        match self.json().definitions()[id].kind {
            // A wrapper can often be used as its value, which only the compiler can decide.
            Kind::Wrapper(_) => Type::Unknown,
            _ => Type::Named(Named::Json(id)),
        }
    }

    /// Whether a type is known to be `Copy`.
    pub(crate) fn is_copy(&self, value: &Type) -> bool {
        match value {
            Type::Named(Named::Avro(id)) => self.rust.is_copy(&RustType::Named(*id)),
            Type::Bool | Type::Logical(_) | Type::AnyDecimal(_) => true,
            _ => value.is_integer() || value.is_float(),
        }
    }

    /// The type as it is written in Rust, with `_` for an unknown part.
    pub(crate) fn display(&self, value: &Type) -> String {
        let of = |outer: &str, inner: &Type| format!("{outer}<{}>", self.display(inner));
        let plain = match value {
            Type::Unknown => "_",
            Type::Unit => "()",
            Type::Bool => "bool",
            Type::I32 => "i32",
            Type::I64 | Type::Integer => "i64",
            Type::Unsigned(name) => name,
            Type::F32 => "f32",
            Type::F64 | Type::Float => "f64",
            Type::Bytes => "Vec<u8>",
            Type::String => "String",
            Type::AnyDecimal(_) => "AnyDecimal",
            Type::Quotient => "Quotient",
            Type::Named(Named::Message(message)) => message.name(),
            Type::Named(Named::Json(id)) => &self.json().definitions()[*id].name,
            Type::Named(Named::Record(record)) => &record.name,
            Type::Named(Named::Avro(id)) => &self.rust.path(*id).ident,
            Type::Named(Named::Union(id)) => return self.rust.display(&RustType::Union(*id)),
            Type::Logical(logical) => return self.rust.display(&RustType::Logical(*logical)),
            Type::Option(inner) => return of("Option", inner),
            Type::Vec(item) => return of("Vec", item),
            Type::Map(value) => return format!("BTreeMap<String, {}>", self.display(value)),
            Type::Iterator(item) => return format!("impl Iterator<Item = {}>", self.display(item)),
            Type::Result(value) => return format!("Result<{}, _>", self.display(value)),
            Type::Tuple(parts) => {
                return format!("({})", parts.iter().map(|part| self.display(part)).collect::<Vec<_>>().join(", "));
            }
        };
        plain.to_owned()
    }

    /// The type as a noun phrase.
    pub(crate) fn describe(&self, value: &Type) -> String {
        match value {
            Type::Integer => "an integer".to_owned(),
            Type::Float => "a floating-point number".to_owned(),
            Type::String => "a string".to_owned(),
            Type::AnyDecimal(_) => "a decimal".to_owned(),
            Type::Quotient => "a quotient of decimals".to_owned(),
            Type::Option(inner) if **inner == Type::Unknown => "an `Option`".to_owned(),
            _ => format!("`{}`", self.display(value)),
        }
    }
}

fn message_members(message: &MessageDescriptor) -> Vec<Member> {
    // The members of a `oneof` are not fields in Rust; expressions see only the `oneof` itself.
    let fields = message.fields().filter(|field| field.containing_oneof().is_none_or(|one_of| one_of.is_synthetic()));
    let one_ofs = message.oneofs().filter(|one_of| !one_of.is_synthetic());
    let mut members: Vec<Member> = fields
        .map(|field| Member::new(field.name(), of_field(&field)))
        .chain(one_ofs.map(|one_of| Member::new(one_of.name(), Type::Unknown.optional())))
        .collect();
    // If two fields have the same Rust name, the generator renames one of them.
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for member in &members {
        *counts.entry(member.ident.clone()).or_default() += 1;
    }
    for member in members.iter_mut().filter(|member| counts[&member.ident] > 1) {
        member.value = Type::Unknown;
    }
    members
}

fn of_field(field: &FieldDescriptor) -> Type {
    let value = match field.kind() {
        FieldKind::Message(entry) if field.is_map() => {
            let [key, value] = [entry.map_entry_key_field(), entry.map_entry_value_field()].map(|it| of_field(&it));
            let is_known = *key.not_null() == Type::String && *value.not_null() != Type::Unknown;
            return if is_known { Type::Map(Box::new(value.not_null().clone())) } else { Type::Unknown };
        }
        FieldKind::Double => Type::F64,
        FieldKind::Float => Type::F32,
        FieldKind::Int32 | FieldKind::Sint32 | FieldKind::Sfixed32 | FieldKind::Enum(_) => Type::I32,
        FieldKind::Int64 | FieldKind::Sint64 | FieldKind::Sfixed64 => Type::I64,
        FieldKind::Uint32 | FieldKind::Fixed32 => Type::Unsigned("u32"),
        FieldKind::Uint64 | FieldKind::Fixed64 => Type::Unsigned("u64"),
        FieldKind::Bool => Type::Bool,
        FieldKind::String => Type::String,
        FieldKind::Bytes => Type::Bytes,
        FieldKind::Message(message) => of_message(message),
    };
    if field.is_list() {
        value.list()
    } else if field.supports_presence() && field.cardinality() != Cardinality::Required {
        value.optional()
    } else {
        value
    }
}

/// `prost` replaces the well-known wrappers with their values.
fn of_message(message: MessageDescriptor) -> Type {
    match message.parent_file().name() {
        "google/protobuf/wrappers.proto" => message.get_field(1).map_or(Type::Unknown, |value| of_field(&value)),
        "google/protobuf/empty.proto" => Type::Unknown,
        _ => Type::Named(Named::Message(message)),
    }
}
