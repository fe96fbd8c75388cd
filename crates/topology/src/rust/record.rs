//! The fields of a schema's records in any format, which a `map` can set.

use schema::Document;
use schema::avro::{NamedKind, Type};
use schema::internal::LogicalType;
use schema::protobuf::{self, Cardinality, FieldDescriptor, Kind};

use super::json::{self, Shape};
use super::{NullPlace, RustType, default};
use crate::internal::ir::{Schema, SchemaKind};
use crate::source::Location;

/// A field of a record.
#[derive(Clone, Debug)]
pub struct RecordField {
    /// Its name in the schema.
    pub name: String,
    /// Where the schema declares it.
    pub location: Option<Location>,
    /// Whether the field is required.
    pub is_required: bool,
    /// Whether the schema has a default for it, even one that cannot be expressed in Rust.
    pub has_default: bool,
    /// Whether its Rust type is an `Option`, as far as that type is known.
    pub is_nullable: bool,
    /// The name of the Protobuf `oneof` that this field belongs to, or that this entry itself stands for. At most one
    /// field of a `oneof` can be set.
    pub one_of: Option<String>,
    /// Its type, if Avro has an equivalent.
    pub rust_type: Option<RustType>,
}

/// The fields of a schema's records. `None` if the records have no named fields, as for an Avro enum or a JSON Schema
/// that is not an object with `properties`. For Avro, `rust_type` is not filled in.
pub fn fields(schema: &Schema, avro: &schema::avro::Schemas) -> Option<Vec<RecordField>> {
    match (&schema.kind, &*schema.document) {
        (SchemaKind::Avro { root }, _) => {
            let NamedKind::Record(fields) = &avro.get(*root).kind else { return None };
            let field = |field: &schema::avro::Field| RecordField {
                name: field.name.to_string(),
                location: None,
                is_required: !field.default.as_ref().is_some_and(|json| default::has_value(avro, &field.schema, json)),
                has_default: field.default.is_some(),
                is_nullable: matches!(&field.schema, Type::Union(branches) if branches.contains(&Type::Null)),
                one_of: None,
                rust_type: None,
            };
            Some(fields.iter().map(field).collect())
        }
        (SchemaKind::Protobuf { message, .. }, Document::Protobuf(document)) => {
            let message = document.file().parent_pool().get_message_by_name(message)?;
            let mut found: Vec<_> = message.fields().map(|field| of_message(schema, document, &field)).collect();
            for one_of in message.oneofs().filter(|one_of| !one_of.is_synthetic()) {
                let place = document.place(one_of.parent_file().name(), one_of.path());
                found.push(RecordField {
                    name: one_of.name().to_owned(),
                    location: place.and_then(|place| schema.location(place)),
                    is_required: false,
                    has_default: false,
                    is_nullable: false,
                    one_of: Some(one_of.name().to_owned()),
                    rust_type: None,
                });
            }
            Some(found)
        }
        (SchemaKind::Json { .. }, Document::Json(document)) => {
            let fields = json::logical::typed_fields(schema, document)?;
            Some(fields.into_iter().map(of_object).collect())
        }
        _ => None,
    }
}

/// The type of a field of a Protobuf message or a JSON object, if an aggregate function can store it: a scalar, or a list of scalars.
pub fn aggregated_type(schema: &Schema, avro: &schema::avro::Schemas, name: &str) -> Option<RustType> {
    fn has_map(rust_type: &RustType) -> bool {
        match rust_type {
            RustType::Option(inner, _) | RustType::Vec(inner) => has_map(inner),
            other => matches!(other, RustType::Map(_)),
        }
    }
    let field = fields(schema, avro)?.into_iter().find(|field| field.name == name)?;
    field.rust_type.filter(|rust_type| !has_map(rust_type))
}

fn of_message(schema: &Schema, document: &protobuf::Document, field: &FieldDescriptor) -> RecordField {
    let place = document.place(field.parent_file().name(), field.path());
    let one_of = field.containing_oneof().filter(|one_of| !one_of.is_synthetic());
    let rust_type = match field.kind() {
        Kind::Double => Some(RustType::F64),
        Kind::Float => Some(RustType::F32),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Some(RustType::I32),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Some(RustType::I64),
        Kind::Bool => Some(RustType::Bool),
        Kind::String => Some(RustType::String),
        Kind::Bytes => Some(RustType::Bytes),
        Kind::Uint32 | Kind::Uint64 | Kind::Fixed32 | Kind::Fixed64 | Kind::Enum(_) | Kind::Message(_) => None,
    };
    // A member of a `oneof` is the payload of its variant, and so is not optional.
    let is_optional = field.supports_presence() && field.cardinality() != Cardinality::Required && one_of.is_none();
    let rust_type = rust_type.filter(|_| !field.is_map()).map(|rust_type| match rust_type {
        listed if field.is_list() => RustType::Vec(Box::new(listed)),
        optional if is_optional => RustType::Option(Box::new(optional), NullPlace::First),
        plain => plain,
    });
    RecordField {
        name: field.name().to_owned(),
        location: place.and_then(|place| schema.location(place)),
        is_required: field.cardinality() == Cardinality::Required,
        has_default: false,
        is_nullable: matches!(rust_type, Some(RustType::Option(..))),
        one_of: one_of.map(|one_of| one_of.name().to_owned()),
        rust_type,
    }
}

fn of_object((field, logical, has_default): (json::Field, Option<LogicalType>, bool)) -> RecordField {
    let rust_type = of_shape(&field.shape, logical);
    let rust_type = match rust_type {
        Some(rust_type @ RustType::Option(..)) => Some(rust_type),
        Some(rust_type) if !field.is_required => Some(RustType::Option(Box::new(rust_type), NullPlace::First)),
        other => other,
    };
    RecordField {
        name: field.key,
        location: field.location,
        is_required: field.is_required && !has_default,
        has_default,
        is_nullable: matches!(rust_type, Some(RustType::Option(..))),
        one_of: None,
        rust_type,
    }
}

fn of_shape(shape: &Shape, logical: Option<LogicalType>) -> Option<RustType> {
    if let (Shape::Text | Shape::Signed | Shape::Unsigned, Some(declared)) = (shape, logical) {
        return Some(declared.logical.map_or(RustType::Bytes, RustType::Logical));
    }
    Some(match shape {
        Shape::Bool => RustType::Bool,
        Shape::Signed => RustType::I64,
        Shape::Number => RustType::F64,
        Shape::Text => RustType::String,
        Shape::List(inner) => RustType::Vec(Box::new(of_shape(inner, logical)?)),
        Shape::Map(inner) => RustType::Map(Box::new(of_shape(inner, logical)?)),
        Shape::Option(inner) => RustType::Option(Box::new(of_shape(inner, logical)?), NullPlace::First),
        Shape::Any(_) | Shape::Null | Shape::Unsigned | Shape::Named(_) => return None,
    })
}
