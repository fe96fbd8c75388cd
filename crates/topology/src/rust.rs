//! The Rust names and types of schemas.
//!
//! Generated code, lint and service code must agree on the name and type of each field, so all of them use this module.
//! Naming is a separate pass because it has many edge cases: keywords, two names that collide after case conversion, or
//! a record called `String`.
//!
//! * [`ident`]: case conversion and name collisions.
//! * `locked`: keeps the names that types already have, also in Python and Java.
//! * [`shape`]: the Rust type of each field; unions become enums named after the field.
//! * [`traits`]: which types can be `Copy` and `Eq`, and which are recursive.
//! * [`json`]: the types of JSON Schemas.
//! * [`default`]: which Avro defaults can be expressed in Rust.
//! * [`record`]: the fields of records of every format.
//!
//! The result depends on the names of the types and on the lock file. This module writes no code.

pub mod ident;
mod locked;
pub mod shape;
mod allocate;
pub mod traits;
pub mod json;
pub mod default;
pub mod record;
mod shared_keys;

pub use allocate::TypePath;
pub(crate) use locked::checked_types;
pub use shape::{NullPlace, Part, RustField, RustType, Union, UnionId, Variant};

use std::collections::BTreeMap;

use schema::avro::{Schemas, TypeId};
use traits::Traits;

use crate::internal::ir::Topology;
use crate::name::ServiceName;

pub use crate::internal::ir::name_lock::NameKey;
pub use allocate::is_in_prelude;
pub use json::default::property_default;
pub use json::logical::{logical_type, logical_types};
pub use json::tag::{Tag, union_tag};
pub use locked::{LOCK_PATH, NameScope, avro_file, contested, definition_keys, read_lock, recorded, recording};

/// As [`RustTypes::new`], with the names of the lock file.
pub fn locked_types(topology: &Topology) -> RustTypes {
    RustTypes::named(&topology.avro, Some(topology))
}

/// The paths of all types and unions.
pub fn paths_mut(types: &mut RustTypes) -> impl Iterator<Item = &mut TypePath> {
    let unions = types.unions.iter_mut().flat_map(|union| [&mut union.path].into_iter().chain(&mut union.former));
    types.paths.values_mut().chain(unions)
}

/// The type name of an aggregate in its generated crate. It avoids the names that the crate already uses, such as the
/// `Aggregate` trait.
pub fn aggregate(name: &ServiceName) -> String {
    let of_rules = ["Aggregate", "Option", "Rejection", "Result", "Rules", "Vec"];
    let of_library = ["Duration", "ExitCode", "OnError", "Processor", "ServiceInfo", "Start", "Then"];
    let taken = of_rules.into_iter().chain(of_library).map(str::to_owned).collect();
    ident::allocate(&[name.as_str()], ident::upper_camel_case, &taken).remove(0)
}

/// The Rust type of every Avro type of a project.
#[derive(Clone, Debug)]
pub struct RustTypes {
    paths: BTreeMap<TypeId, TypePath>,
    fields: BTreeMap<TypeId, Vec<RustField>>,
    symbols: BTreeMap<TypeId, Vec<String>>,
    unions: Vec<Union>,
    traits: Traits,
}

impl RustTypes {
    /// Assigns Rust names to all types.
    pub fn new(avro: &Schemas) -> Self {
        Self::named(avro, None)
    }

    fn named(avro: &Schemas, locked: Option<&Topology>) -> Self {
        let recursion = traits::recursion(avro);
        let mut shapes = shape::shapes(avro, &recursion);
        let paths = allocate::types(avro, &mut shapes.unions, locked);
        shape::name_variants(&mut shapes.unions, &paths);
        let traits = Traits::new(avro, &shapes, recursion);
        Self { paths, fields: shapes.fields, symbols: allocate::symbols(avro), unions: shapes.unions, traits }
    }

    /// The path of a named type in the events crate.
    pub fn path(&self, id: TypeId) -> &TypePath {
        &self.paths[&id]
    }

    /// The fields of a record in the order of the schema; none for other types.
    pub fn fields(&self, id: TypeId) -> &[RustField] {
        self.fields.get(&id).map_or(&[], Vec::as_slice)
    }

    /// The variants of an enum in the order of its symbols; none for other types.
    pub fn symbols(&self, id: TypeId) -> &[String] {
        self.symbols.get(&id).map_or(&[], Vec::as_slice)
    }

    /// The enum that is generated for a union.
    pub fn union(&self, id: UnionId) -> &Union {
        &self.unions[id.0]
    }

    /// Every union with its id, in the order of their records and fields.
    pub fn unions(&self) -> impl Iterator<Item = (UnionId, &Union)> {
        self.unions.iter().enumerate().map(|(index, union)| (UnionId(index), union))
    }

    /// Which traits the types have.
    pub fn traits(&self) -> &Traits {
        &self.traits
    }

    /// Whether values of this type are `Copy`.
    pub fn is_copy(&self, rust_type: &RustType) -> bool {
        self.traits.is_copy(rust_type)
    }

    /// The type as a person would write it, for messages: `Option<Region>`.
    pub fn display(&self, rust_type: &RustType) -> String {
        let of = |wrapper: &str, inner: &RustType| format!("{wrapper}<{}>", self.display(inner));
        match rust_type {
            RustType::Unit => "()".to_owned(),
            RustType::Bool => "bool".to_owned(),
            RustType::I32 => "i32".to_owned(),
            RustType::I64 => "i64".to_owned(),
            RustType::F32 => "f32".to_owned(),
            RustType::F64 => "f64".to_owned(),
            RustType::Bytes => "Vec<u8>".to_owned(),
            RustType::String => "String".to_owned(),
            RustType::Logical(logical) => shape::logical_text(*logical),
            RustType::Option(inner, _) => of("Option", inner),
            RustType::Vec(inner) => of("Vec", inner),
            RustType::Map(inner) => format!("BTreeMap<String, {}>", self.display(inner)),
            RustType::Boxed(inner) => of("Box", inner),
            RustType::Named(id) => self.path(*id).ident.clone(),
            RustType::Union(id) => match self.union(*id) {
                Union { null: Some(_), path, .. } => format!("Option<{}>", path.ident),
                Union { null: None, path, .. } => path.ident.clone(),
            },
        }
    }
}

#[cfg(test)]
mod tests;
