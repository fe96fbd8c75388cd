//! Derives the Rust type of each field.
//!
//! A union of null and one other type is an `Option`. Any other union is an enum that is named after its record and
//! field (`OrderPayment`), because a name derived from its branches would change when a branch is added. In a list or a
//! map, the enum's name has a suffix (`OrderPaymentsItem`). A record that contains itself other than through an array
//! or a map is boxed at that field.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::{Field, Logical, NamedKind, NamedType, Schemas, Type, TypeId};

use super::TypePath;
use super::ident;
use super::traits::Recursion;

/// The Rust type of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RustType {
    /// `()`, from `null`.
    Unit,
    /// `bool`, from `boolean`.
    Bool,
    /// `i32`, from `int`.
    I32,
    /// `i64`, from `long`.
    I64,
    /// `f32`, from `float`.
    F32,
    /// `f64`, from `double`.
    F64,
    /// `Vec<u8>`, from `bytes`.
    Bytes,
    /// `String`, from `string`.
    String,
    /// A type of the codec, from a logical type on a primitive.
    Logical(Logical),
    /// `Option`, from a union of null and one other type.
    Option(Box<RustType>, NullPlace),
    /// `Vec`, from `array`.
    Vec(Box<RustType>),
    /// `BTreeMap` with `String` keys, from `map`.
    Map(Box<RustType>),
    /// `Box`, where a record contains itself.
    Boxed(Box<RustType>),
    /// A generated struct or enum, from a record, an enum or a fixed.
    Named(TypeId),
    /// A generated enum, from a union; in an `Option` if the union has a null.
    Union(UnionId),
}

/// The position of null in a union of two types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NullPlace {
    /// Branch 0.
    First,
    /// Branch 1.
    Last,
}

/// A field of a record.
#[derive(Clone, Debug)]
pub struct RustField {
    /// Its name in Rust, raw if it must be.
    pub ident: String,
    /// Its type.
    pub rust_type: RustType,
}

/// The identity of a [`Union`] in [`RustTypes`](super::RustTypes).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UnionId(pub(super) usize);

/// A union that is generated as an enum.
#[derive(Clone, Debug)]
pub struct Union {
    /// The record that has the field.
    pub record: TypeId,
    /// The field that contains the union, for messages: `shop.Order.payment`.
    pub place: String,
    /// Which part of the field the union is.
    pub part: Part,
    /// The enum.
    pub path: TypePath,
    /// Its name in earlier releases, if that differs. The crate keeps it as an alias for existing code.
    pub former: Option<TypePath>,
    /// The number of branches, including null.
    pub branches: usize,
    /// The index of the null branch, if any. A union with a null branch is an `Option` of the enum.
    pub null: Option<usize>,
    /// The branches that are variants, in their order.
    pub variants: Vec<Variant>,
}

impl Union {
    /// The paths of the enum: its current name, followed by its former name if it has one.
    pub fn paths(&self) -> impl Iterator<Item = &TypePath> {
        [&self.path].into_iter().chain(&self.former)
    }
}

/// Which part of the field the union is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The whole field, or its non-null part.
    Whole,
    /// An item of an array.
    Item,
    /// A value of a map.
    Value,
}

impl Part {
    /// The suffix of the enum's name.
    fn suffix(self) -> &'static str {
        match self {
            Self::Whole => "",
            Self::Item => "Item",
            Self::Value => "Value",
        }
    }
}

/// A branch of a union that is a variant.
#[derive(Clone, Debug)]
pub struct Variant {
    /// The index of the branch.
    pub branch: usize,
    /// The variant's name.
    pub ident: String,
    /// The type of its payload.
    pub rust_type: RustType,
}

/// The fields of all records and the unions in them.
pub(super) struct Shapes {
    pub(super) fields: BTreeMap<TypeId, Vec<RustField>>,
    pub(super) unions: Vec<Union>,
}

/// The shapes of all records. Each enum has its preferred current and former names; `allocate` resolves collisions.
pub(super) fn shapes(avro: &Schemas, recursion: &Recursion) -> Shapes {
    let mut shapes = Shapes { fields: BTreeMap::new(), unions: Vec::new() };
    let mut records: Vec<(TypeId, &NamedType)> = avro.iter().collect();
    records.sort_by(|(_, a), (_, b)| a.name.cmp(&b.name));
    for (id, named) in records {
        if let NamedKind::Record(fields) = &named.kind {
            let names: Vec<&str> = fields.iter().map(|field| &*field.name).collect();
            let idents = ident::allocate(&names, ident::snake_case, &BTreeSet::new());
            let rust_fields = fields.iter().zip(idents).map(|(field, ident)| {
                let mut record = Shaper { record: id, recursion, unions: &mut shapes.unions };
                RustField {
                    ident,
                    rust_type: record.shape(&field.schema, &Position::of_field(named, avro.generated_name(id), field)),
                }
            });
            let rust_fields = rust_fields.collect();
            shapes.fields.insert(id, rust_fields);
        }
    }
    shapes
}

/// A position inside a record's field, with the name that an enum there would get.
#[derive(Clone)]
struct Position {
    place: String,
    /// The name of the enclosing enum, or else the name derived from the field.
    around: String,
    part: Part,
    /// The enum name in earlier releases. They added a collection's suffix only if the collection was inside a union.
    former_name: String,
    in_union: bool,
    in_collection: bool,
}

impl Position {
    fn of_field(record: &NamedType, generated_name: &str, field: &Field) -> Self {
        let around = ident::type_name(generated_name) + ident::upper_camel_case(&field.name).trim_matches('_');
        Self {
            place: format!("{}.{}", record.name, field.name),
            former_name: around.clone(),
            around,
            part: Part::Whole,
            in_union: false,
            in_collection: false,
        }
    }

    /// The position of the items or values of a collection at this position.
    fn inside(&self, part: Part) -> Self {
        Self {
            place: self.place.clone(),
            around: self.around.clone(),
            part,
            former_name: format!("{}{}", self.former_name, if self.in_union { part.suffix() } else { "" }),
            in_union: self.in_union,
            in_collection: true,
        }
    }

    /// The position inside a union that becomes an `Option`.
    fn in_union(&self) -> Self {
        Self { in_union: true, ..self.clone() }
    }

    /// The position inside a union that becomes an enum.
    fn in_enum(&self) -> Self {
        Self { around: self.enum_name(), part: Part::Whole, ..self.in_union() }
    }

    fn enum_name(&self) -> String {
        format!("{}{}", self.around, self.part.suffix())
    }
}

/// Finds the types of one record's fields.
struct Shaper<'a> {
    record: TypeId,
    recursion: &'a Recursion,
    unions: &'a mut Vec<Union>,
}

impl Shaper<'_> {
    fn shape(&mut self, schema: &Type, at: &Position) -> RustType {
        match schema {
            Type::Null => RustType::Unit,
            Type::Boolean => RustType::Bool,
            Type::Int => RustType::I32,
            Type::Long => RustType::I64,
            Type::Float => RustType::F32,
            Type::Double => RustType::F64,
            Type::Bytes => RustType::Bytes,
            Type::String => RustType::String,
            Type::Logical(logical) => RustType::Logical(*logical),
            Type::Array(items) => RustType::Vec(Box::new(self.shape(items, &at.inside(Part::Item)))),
            Type::Map(values) => RustType::Map(Box::new(self.shape(values, &at.inside(Part::Value)))),
            Type::Union(branches) => self.union(branches, at),
            // Collections store their items on the heap, so the items need no box.
            Type::Named(id) if !at.in_collection && self.recursion.needs_box(self.record, *id) => {
                RustType::Boxed(Box::new(RustType::Named(*id)))
            }
            Type::Named(id) => RustType::Named(*id),
        }
    }

    fn union(&mut self, branches: &[Type], at: &Position) -> RustType {
        match branches {
            [Type::Null, other] if *other != Type::Null => {
                RustType::Option(Box::new(self.shape(other, &at.in_union())), NullPlace::First)
            }
            [other, Type::Null] if *other != Type::Null => {
                RustType::Option(Box::new(self.shape(other, &at.in_union())), NullPlace::Last)
            }
            _ => self.enum_of(branches, at),
        }
    }

    fn enum_of(&mut self, branches: &[Type], at: &Position) -> RustType {
        let id = UnionId(self.unions.len());
        let null = branches.iter().position(|branch| *branch == Type::Null).filter(|_| branches.len() > 1);
        self.unions.push(Union {
            record: self.record,
            place: at.place.clone(),
            part: at.part,
            path: TypePath::wanted(at.enum_name()),
            former: Some(TypePath::wanted(at.former_name.clone())),
            branches: branches.len(),
            null,
            variants: Vec::new(),
        });
        let variants = branches.iter().enumerate().filter(|(index, _)| Some(*index) != null).map(|(branch, schema)| {
            let rust_type = self.shape(schema, &at.in_enum());
            Variant { branch, ident: String::new(), rust_type }
        });
        let variants = variants.collect();
        self.unions[id.0].variants = variants;
        RustType::Union(id)
    }
}

/// Names the variants of every union after their payload types.
pub(super) fn name_variants(unions: &mut [Union], paths: &BTreeMap<TypeId, TypePath>) {
    for union in unions {
        let names: Vec<String> = union.variants.iter().map(|variant| variant_name(&variant.rust_type, paths)).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let idents = ident::allocate(&names, str::to_owned, &BTreeSet::new());
        for (variant, ident) in union.variants.iter_mut().zip(idents) {
            variant.ident = ident;
        }
    }
}

/// The Avro name of the branch, in `UpperCamelCase`.
fn variant_name(rust_type: &RustType, paths: &BTreeMap<TypeId, TypePath>) -> String {
    match rust_type {
        RustType::Unit => "Null".to_owned(),
        RustType::Bool => "Boolean".to_owned(),
        RustType::I32 => "Int".to_owned(),
        RustType::I64 => "Long".to_owned(),
        RustType::F32 => "Float".to_owned(),
        RustType::F64 => "Double".to_owned(),
        RustType::Bytes => "Bytes".to_owned(),
        RustType::String => "String".to_owned(),
        RustType::Logical(Logical::Decimal { .. }) => "Decimal".to_owned(),
        RustType::Logical(logical) => logical_text(*logical),
        RustType::Vec(_) => "Array".to_owned(),
        RustType::Map(_) => "Map".to_owned(),
        RustType::Named(id) => paths[id].ident.clone(),
        RustType::Option(inner, _) | RustType::Boxed(inner) => variant_name(inner, paths),
        RustType::Union(_) => "Union".to_owned(),
    }
}

/// The codec's type for a logical type.
pub(super) fn logical_text(logical: Logical) -> String {
    match logical {
        Logical::Date => "Date".to_owned(),
        Logical::TimeMillis => "TimeMillis".to_owned(),
        Logical::TimeMicros => "TimeMicros".to_owned(),
        Logical::TimestampMillis => "TimestampMillis".to_owned(),
        Logical::TimestampMicros => "TimestampMicros".to_owned(),
        Logical::TimestampNanos => "TimestampNanos".to_owned(),
        Logical::LocalTimestampMillis => "LocalTimestampMillis".to_owned(),
        Logical::LocalTimestampMicros => "LocalTimestampMicros".to_owned(),
        Logical::LocalTimestampNanos => "LocalTimestampNanos".to_owned(),
        Logical::Uuid => "Uuid".to_owned(),
        Logical::Decimal { scale, .. } => format!("Decimal<{scale}>"),
    }
}
