//! The types of Avro and JSON Schema as one model.
//!
//! JSON Schemas have the same shapes as in Rust, so every language falls back to untyped JSON in the same places, and
//! chooses the same branch of a `oneOf`.

use std::collections::BTreeMap;

use schema::Format;
use schema::avro::{self, FixedLogical, Logical, NamedKind};
use schema::internal::{CollectMap as _, LogicalType};
use schema::json::Json;
use topology::internal::ir::{SchemaId, SchemaKind, Topology};
use topology::internal::rust::json::{self, Shape};
use topology::internal::rust::{Tag, logical_type, property_default, union_tag};

/// An index into [`Description::definitions`](super::Description::definitions).
pub type DefinitionId = usize;

/// The type of a value.
#[derive(Clone, Debug, PartialEq)]
pub enum Type {
    /// Only null.
    Null,
    /// A Boolean.
    Boolean,
    /// A signed 32-bit integer.
    Int,
    /// A signed 64-bit integer.
    Long,
    /// An unsigned 64-bit integer. Only in JSON Schema.
    UnsignedLong,
    /// A 32-bit floating-point number.
    Float,
    /// A 64-bit floating-point number.
    Double,
    /// Bytes.
    Bytes,
    /// Unicode text.
    String,
    /// A date, time, decimal or UUID.
    Logical(Logical),
    /// A list of items.
    List(Box<Type>),
    /// A map with string keys.
    Map(Box<Type>),
    /// A union, with its branches in encoding order. In JSON Schema, it is always null and one other type.
    Union(Vec<Type>),
    /// A named type.
    Named(DefinitionId),
    /// Any JSON value. Only in JSON Schema.
    Any,
}

/// A named type.
#[derive(Clone, Debug)]
pub struct Definition<'t> {
    /// Avro or JSON Schema.
    pub format: Format,
    /// The parts of its Avro namespace, or one name for its JSON Schema file.
    pub module: Vec<String>,
    /// Its name without the module. Two Avro files may define different types with the same full name.
    pub name: String,
    /// Its documentation.
    pub doc: Option<String>,
    /// Its content.
    pub kind: Kind<'t>,
}

/// The content of a named type.
#[derive(Clone, Debug)]
pub enum Kind<'t> {
    /// An Avro record, or a JSON object.
    Record {
        /// The fields, in encoding order.
        fields: Vec<Field<'t>>,
        /// The type of the additional properties of a JSON object, if they have one and must be retained.
        rest: Option<Type>,
        /// Whether a JSON object forbids additional properties. A reader ignores them, unless it chooses a branch.
        is_closed: bool,
    },
    /// One of several strings.
    Enum {
        /// The symbols, in encoding order.
        symbols: Vec<String>,
        /// The symbol that an Avro reader substitutes for an unknown one.
        default: Option<String>,
    },
    /// A fixed number of bytes. Only in Avro.
    Fixed {
        /// The number of bytes.
        size: u32,
        /// What the bytes mean.
        logical: Option<FixedLogical>,
    },
    /// One of several named branches, of which a reader takes the first that matches. Only in JSON Schema.
    OneOf(Vec<(String, Type)>),
    /// A name for another type. In Avro, it is the root of a schema, and no other type refers to it.
    Alias(Type),
}

/// A field of a record.
#[derive(Clone, Debug)]
pub struct Field<'t> {
    /// Its name in the schema. That of a JSON property can be any string.
    pub name: String,
    /// Its documentation.
    pub doc: Option<String>,
    /// Its type when it is present.
    pub value: Type,
    /// Whether it is always present. Only a JSON property can be absent, which is not the same as null.
    pub is_required: bool,
    /// Its Avro default, in Avro's JSON notation for defaults.
    pub default: Option<&'t Json>,
}

impl Definition<'_> {
    /// The dotted module and name, which is the full name of an Avro type.
    pub fn full_name(&self) -> String {
        self.module.iter().chain([&self.name]).map(String::as_str).collect::<Vec<_>>().join(".")
    }
}

impl Type {
    /// The other branch of a union of null and one other type.
    pub fn optional(&self) -> Option<&Self> {
        let Self::Union(branches) = self else { return None };
        match branches.as_slice() {
            [Self::Null, other] | [other, Self::Null] => Some(other),
            _ => None,
        }
    }
}

pub(super) struct Types<'t> {
    pub(super) definitions: Vec<Definition<'t>>,
    /// The type of the records of each Avro schema and JSON Schema.
    pub(super) roots: BTreeMap<SchemaId, DefinitionId>,
    pub(super) json_defaults: BTreeMap<(DefinitionId, usize), Json>,
    pub(super) tags: BTreeMap<DefinitionId, Tag>,
}

type AvroIds = BTreeMap<avro::TypeId, DefinitionId>;

impl<'t> Types<'t> {
    pub(super) fn new(topology: &'t Topology) -> Self {
        let ids: AvroIds = topology.avro.iter().map(|(id, _)| id).zip(0..).collect_map();
        let json = topology.json_types();
        let of_avro = topology.avro.iter().map(|(_, named)| avro_definition(named, &ids));
        let of_avro = of_avro.zip(topology.avro.iter()).map(|(definition, (id, _))| match topology.avro.wrapped(id) {
            Some(root) => Definition { kind: Kind::Alias(avro_type(root, &ids)), ..definition },
            None => definition,
        });
        let of_json = json.definitions().iter().map(|definition| json_definition(definition, ids.len()));
        let roots = topology.schemas().filter_map(|(id, schema)| match &schema.kind {
            SchemaKind::Avro { root } => Some((id, ids[root])),
            SchemaKind::Json { .. } => Some((id, ids.len() + json.root_id(id)?)),
            SchemaKind::Protobuf { .. } => None,
        });
        let (mut json_defaults, mut tags) = (BTreeMap::new(), BTreeMap::new());
        for (id, definition) in (ids.len()..).zip(json.definitions()) {
            let parts = 0..definition.kind.shapes().count();
            json_defaults.extend(parts.filter_map(|at| Some(((id, at), property_default(definition, at)?.clone()))));
            tags.extend(union_tag(definition).map(|tag| (id, tag.clone())));
        }
        Self { definitions: of_avro.chain(of_json).collect(), roots: roots.collect_map(), json_defaults, tags }
    }
}

/// The JSON notation of each [`Type::Logical`] and [`Type::Bytes`], by its definition and the index of its field. The
/// additional properties follow the fields, and the type of an alias has the index 0.
pub(crate) type JsonNotations = BTreeMap<(DefinitionId, usize), LogicalType>;

pub(crate) fn json_notations(topology: &Topology) -> JsonNotations {
    let mut found = JsonNotations::new();
    for (id, definition) in (topology.avro.iter().count()..).zip(topology.json_types().definitions()) {
        let parts = 0..definition.kind.shapes().count();
        found.extend(parts.filter_map(|part| Some(((id, part), logical_type(definition, part)?))));
    }
    found
}

fn avro_definition<'t>(named: &'t avro::NamedType, ids: &AvroIds) -> Definition<'t> {
    let field = |field: &'t avro::Field| Field {
        name: field.name.to_string(),
        doc: field.doc.as_deref().map(str::to_owned),
        value: avro_type(&field.schema, ids),
        is_required: true,
        default: field.default.as_ref(),
    };
    let kind = match &named.kind {
        NamedKind::Record(fields) => {
            Kind::Record { fields: fields.iter().map(field).collect(), rest: None, is_closed: false }
        }
        NamedKind::Enum { symbols, default } => Kind::Enum {
            symbols: symbols.iter().map(|symbol| symbol.name.to_string()).collect(),
            default: default.as_deref().map(str::to_owned),
        },
        NamedKind::Fixed { size, logical } => Kind::Fixed { size: *size, logical: *logical },
    };
    Definition {
        format: Format::Avro,
        module: named.name.namespace.iter().flat_map(|namespace| namespace.split('.')).map(str::to_owned).collect(),
        name: named.name.name.to_string(),
        doc: named.doc.as_deref().map(str::to_owned),
        kind,
    }
}

fn avro_type(of: &avro::Type, ids: &AvroIds) -> Type {
    match of {
        avro::Type::Null => Type::Null,
        avro::Type::Boolean => Type::Boolean,
        avro::Type::Int => Type::Int,
        avro::Type::Long => Type::Long,
        avro::Type::Float => Type::Float,
        avro::Type::Double => Type::Double,
        avro::Type::Bytes => Type::Bytes,
        avro::Type::String => Type::String,
        avro::Type::Logical(logical) => Type::Logical(*logical),
        avro::Type::Array(items) => Type::List(Box::new(avro_type(items, ids))),
        avro::Type::Map(values) => Type::Map(Box::new(avro_type(values, ids))),
        avro::Type::Union(branches) => Type::Union(branches.iter().map(|branch| avro_type(branch, ids)).collect()),
        avro::Type::Named(id) => Type::Named(ids[id]),
    }
}

/// `first` is the id of the first JSON definition.
fn json_definition<'t>(definition: &json::Definition, first: DefinitionId) -> Definition<'t> {
    let field = |(part, field): (usize, &json::Field)| Field {
        name: field.key.clone(),
        doc: field.doc.clone(),
        value: json_type(&field.shape, logical_type(definition, part), first),
        is_required: field.is_required,
        default: None,
    };
    let kind = match &definition.kind {
        json::Kind::Struct { fields, rest, is_closed } => Kind::Record {
            fields: fields.iter().enumerate().map(field).collect(),
            rest: rest.as_ref().map(|(_, shape)| json_type(shape, logical_type(definition, fields.len()), first)),
            is_closed: *is_closed,
        },
        json::Kind::Enum(symbols) => Kind::Enum { symbols: symbols.clone(), default: None },
        json::Kind::OneOf(branches) => {
            Kind::OneOf(branches.iter().map(|(name, shape)| (name.clone(), json_type(shape, None, first))).collect())
        }
        json::Kind::Wrapper(shape) => Kind::Alias(json_type(shape, logical_type(definition, 0), first)),
    };
    Definition {
        format: Format::Json,
        module: vec![definition.module.trim_start_matches("r#").to_owned()],
        name: definition.name.clone(),
        doc: definition.doc.clone(),
        kind,
    }
}

fn json_type(shape: &Shape, logical: Option<LogicalType>, first: DefinitionId) -> Type {
    if let (Shape::Text | Shape::Signed | Shape::Unsigned, Some(declared)) = (shape, logical) {
        return declared.logical.map_or(Type::Bytes, Type::Logical);
    }
    match shape {
        Shape::Any(_) => Type::Any,
        Shape::Null => Type::Null,
        Shape::Bool => Type::Boolean,
        Shape::Signed => Type::Long,
        Shape::Unsigned => Type::UnsignedLong,
        Shape::Number => Type::Double,
        Shape::Text => Type::String,
        Shape::List(items) => Type::List(Box::new(json_type(items, logical, first))),
        Shape::Map(values) => Type::Map(Box::new(json_type(values, logical, first))),
        Shape::Option(other) => Type::Union(vec![Type::Null, json_type(other, logical, first)]),
        Shape::Named(id) => Type::Named(first + id),
    }
}
