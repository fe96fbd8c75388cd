//! The typed representation of Avro schemas: an arena of named types, and the types that refer to them.
//!
//! One [`Schemas`] holds every file of a project, so that a name defined in one file can be used in another (Avro 1.12
//! specification, "Names"). Types refer to named types by [`TypeId`], so recursive types need no special handling.

pub use crate::span::Place;

use std::collections::BTreeSet;
use std::sync::OnceLock;

use super::compatibility::FieldIndex;
use super::tree::{StoredTree, Tree};
use super::versions::Versions;
use crate::json::{Json, Text};

/// The identity of a named type in [`Schemas`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TypeId(pub(super) u32);

/// A name with its namespace, which Avro calls a "fullname".
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FullName {
    /// The dotted namespace; `None` is the null namespace.
    pub namespace: Option<Box<str>>,
    /// The simple name.
    pub name: Box<str>,
}

/// The named types of a set of files, and the root type of each file.
#[derive(Clone, Debug, Default)]
pub struct Schemas {
    pub(super) types: Vec<NamedType>,
    pub(super) versions: Versions,
    /// One entry for each input file; `None` where the file has no usable root.
    pub(super) roots: Vec<Option<Type>>,
    /// The JSON of each file, which retains what the types omit: custom attributes and the original notation.
    pub(super) trees: Vec<StoredTree>,
    /// The location of the JSON object that defines each type.
    pub(super) definitions: Vec<Place>,
    /// The records that stand for an unnamed root.
    pub(super) wrappers: BTreeSet<TypeId>,
    /// The field index of each type, built on first use.
    pub(super) field_indexes: OnceLock<Vec<FieldIndex>>,
}

/// A record, an enum or a fixed.
#[derive(Clone, Debug, PartialEq)]
pub struct NamedType {
    /// The full name, which is unique among the types that its file defines or references.
    pub name: FullName,
    /// The source location of the name.
    pub place: Place,
    /// The `doc` attribute (records and enums).
    pub doc: Option<Text>,
    /// The aliases, resolved to full names.
    pub aliases: Vec<FullName>,
    /// The kind of the type, with its fields, symbols or size.
    pub kind: NamedKind,
}

/// The three kinds of named types.
#[derive(Clone, Debug, PartialEq)]
pub enum NamedKind {
    /// A record, with its fields in encoding order.
    Record(Vec<Field>),
    /// An enum.
    Enum {
        /// The symbols, in encoding order.
        symbols: Vec<Symbol>,
        /// The symbol that a reader substitutes for an unknown symbol.
        default: Option<Box<str>>,
    },
    /// A fixed number of bytes.
    Fixed {
        /// The number of bytes.
        size: u32,
        /// The logical type, if the schema has a valid one.
        logical: Option<FixedLogical>,
    },
}

/// One symbol of an enum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Symbol {
    /// The symbol.
    pub name: Text,
    /// The source location of the symbol.
    pub place: Place,
}

/// One field of a record.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// The field's name.
    pub name: Text,
    /// The source location of the name.
    pub place: Place,
    /// The `doc` attribute.
    pub doc: Option<Text>,
    /// The field's aliases.
    pub aliases: Vec<Box<str>>,
    /// The field's type.
    pub schema: Type,
    /// The value that a reader uses if the data lacks the field. The parser has validated it against the type.
    pub default: Option<Json>,
}

/// A type.
#[derive(Clone, Debug, PartialEq)]
pub enum Type {
    /// `null`
    Null,
    /// `boolean`
    Boolean,
    /// `int`, 32 bits
    Int,
    /// `long`, 64 bits
    Long,
    /// `float`
    Float,
    /// `double`
    Double,
    /// `bytes`
    Bytes,
    /// `string`
    String,
    /// A primitive with a valid logical type. An invalid logical type is ignored, as the specification requires.
    Logical(Logical),
    /// `array` and the type of its items.
    Array(Box<Type>),
    /// `map` (keys are strings) and the type of its values.
    Map(Box<Type>),
    /// A union, with its branches in encoding order.
    Union(Vec<Type>),
    /// A named type.
    Named(TypeId),
}

/// A logical type on a primitive (Avro 1.12 specification, "Logical Types").
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Logical {
    /// `date` on `int`: days since 1970-01-01.
    Date,
    /// `time-millis` on `int`.
    TimeMillis,
    /// `time-micros` on `long`.
    TimeMicros,
    /// `timestamp-millis` on `long`.
    TimestampMillis,
    /// `timestamp-micros` on `long`.
    TimestampMicros,
    /// `timestamp-nanos` on `long`.
    TimestampNanos,
    /// `local-timestamp-millis` on `long`.
    LocalTimestampMillis,
    /// `local-timestamp-micros` on `long`.
    LocalTimestampMicros,
    /// `local-timestamp-nanos` on `long`.
    LocalTimestampNanos,
    /// `uuid` on `string`.
    Uuid,
    /// `decimal` on `bytes`.
    Decimal {
        /// The number of digits, at least 1.
        precision: u32,
        /// The number of digits after the point, at most `precision`.
        scale: u32,
    },
}

/// A logical type on a fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FixedLogical {
    /// `decimal`; the precision fits the size.
    Decimal {
        /// The number of digits, at least 1.
        precision: u32,
        /// The number of digits after the point, at most `precision`.
        scale: u32,
    },
    /// `duration` on 12 bytes.
    Duration,
    /// `uuid` on 16 bytes.
    Uuid,
}

/// Compares the types and where they are defined, but not the custom attributes of their files.
impl PartialEq for Schemas {
    fn eq(&self, other: &Self) -> bool {
        let Self { types, versions, roots, trees: _, definitions, wrappers, field_indexes: _ } = other;
        (&self.types, &self.versions, &self.roots) == (types, versions, roots)
            && (&self.definitions, &self.wrappers) == (definitions, wrappers)
    }
}

impl Schemas {
    /// The named type with this id, which must come from this set.
    pub fn get(&self, id: TypeId) -> &NamedType {
        &self.types[id.0 as usize]
    }

    /// Every named type with its id, in file order and then in source order.
    pub fn iter(&self) -> impl Iterator<Item = (TypeId, &NamedType)> {
        (0..).map(TypeId).zip(&self.types)
    }

    /// The root type of the input file at this index, or `None` if the file has errors.
    pub fn root(&self, file: usize) -> Option<&Type> {
        self.roots.get(file)?.as_ref()
    }

    /// The JSON of the file at this index, or `None` after a syntax error.
    pub(super) fn tree(&self, file: usize) -> Option<&Tree> {
        self.trees.get(file)?.get()
    }

    /// The location of the JSON object that defines a type.
    pub(super) fn definition_place(&self, id: TypeId) -> Place {
        self.definitions[id.0 as usize]
    }

    /// The JSON object that defines a type.
    pub(super) fn definition(&self, id: TypeId) -> &Json {
        let place = self.definition_place(id);
        self.tree(place.file).and_then(|tree| tree.at(place.span)).expect("definitions are objects of their trees")
    }

    pub(super) fn field_index(&self, id: TypeId) -> &FieldIndex {
        &self.field_indexes.get_or_init(|| FieldIndex::all(self))[id.0 as usize]
    }
}

impl Type {
    /// The name of a primitive type, or of the type that a logical type annotates.
    pub(super) fn primitive_name(&self) -> &'static str {
        match self {
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes => "bytes",
            Self::String => "string",
            Self::Logical(logical) => logical.base_name(),
            _ => "null",
        }
    }
}

impl Logical {
    pub(super) fn base_name(self) -> &'static str {
        match self {
            Self::Date | Self::TimeMillis => "int",
            Self::Uuid => "string",
            Self::Decimal { .. } => "bytes",
            _ => "long",
        }
    }

    /// The schema of the logical type, as JSON.
    pub(super) fn definition(self) -> String {
        let name = match self {
            Self::Date => "date",
            Self::TimeMillis => "time-millis",
            Self::TimeMicros => "time-micros",
            Self::TimestampMillis => "timestamp-millis",
            Self::TimestampMicros => "timestamp-micros",
            Self::TimestampNanos => "timestamp-nanos",
            Self::LocalTimestampMillis => "local-timestamp-millis",
            Self::LocalTimestampMicros => "local-timestamp-micros",
            Self::LocalTimestampNanos => "local-timestamp-nanos",
            Self::Uuid => "uuid",
            Self::Decimal { .. } => "decimal",
        };
        let parameters = match self {
            Self::Decimal { precision, scale } => format!(r#","precision":{precision},"scale":{scale}"#),
            _ => String::new(),
        };
        format!(r#"{{"type":"{}","logicalType":"{name}"{parameters}}}"#, self.base_name())
    }
}

impl std::fmt::Display for FullName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if let Some(namespace) = &self.namespace {
            write!(f, "{namespace}.")?;
        }
        f.write_str(&self.name)
    }
}
