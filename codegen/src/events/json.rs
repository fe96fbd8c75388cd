//! Generates Rust structs and enums with Serde support from JSON Schemas.
//!
//! [`topology::internal::rust::json`] chooses the type of each schema; this module emits the code.
//!
//! * `code`: the type definitions.
//! * `decode`: their deserialization.
//! * `plain_keys`: the conversions and aliases of keys without a schema id.
//! * `logical`: decimals, UUIDs, times and bytes.
//! * `reading`: deserialization support, copied verbatim into the generated crate and compiled here for its tests.

mod code;
mod decode;
mod plain_keys;
mod logical;
#[cfg(test)]
#[expect(dead_code, reason = "the tests of the generated crates use the rest")]
mod reading;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{SchemaId, Topology};
use topology::internal::rust::json::{DefinitionId, Field, JsonTypes, Kind, Shape};

use super::source::ident;
use crate::render;

#[derive(Clone, Debug)]
pub(crate) struct ObjectMember {
    pub(crate) key: String,
    pub(crate) ident: String,
    /// Its shape; an `Option` if the property is optional.
    pub(crate) shape: Shape,
    pub(crate) rust_type: TokenStream,
    pub(crate) is_copy: bool,
    /// Whether its string or integer has a logical type.
    pub(crate) is_logical: bool,
}

/// How code outside the generated modules names them and the codec.
pub(crate) struct CallerPaths {
    pub(crate) modules: TokenStream,
    pub(crate) codec: TokenStream,
}

/// The types of all JSON Schemas of a topology.
#[derive(Debug)]
pub(crate) struct Json {
    pub(crate) types: JsonTypes,
    /// The name of the top-level deserialization module.
    reading: String,
    /// The union types, and all types that they contain.
    branches: BTreeSet<DefinitionId>,
    /// The key types that stand for another type.
    aliases: BTreeMap<DefinitionId, DefinitionId>,
}

impl Json {
    /// Resolves every JSON Schema; `reading` is the name of the deserialization module.
    pub(crate) fn new(topology: &Topology, reading: &str) -> Self {
        let types = topology.json_types();
        let aliases = plain_keys::aliases(topology, &types);
        let mut branches = branches(&types);
        let targets: Vec<DefinitionId> = branches.iter().filter_map(|id| aliases.get(id).copied()).collect();
        branches.extend(targets);
        Self { types, reading: reading.to_owned(), branches, aliases }
    }

    /// Whether the topology has no JSON Schemas.
    pub(crate) fn is_empty(&self) -> bool {
        self.types.is_empty()
    }

    /// The module and the type of a schema's records.
    pub(crate) fn root(&self, id: SchemaId) -> Option<(String, String)> {
        let definition = self.types.root(id)?;
        Some((definition.module.clone(), definition.name.clone()))
    }

    /// The properties of a schema's object, with the types that a caller with these paths can name.
    pub(crate) fn members(&self, schema: SchemaId, root: &CallerPaths) -> Vec<ObjectMember> {
        let Some((owner, fields)) = self.types.fields(schema) else { return Vec::new() };
        let member = |(part, field): (usize, &Field)| {
            let slot = self.slot(owner, part);
            let rust_type = self.external_type(slot, &field.shape, root);
            let is_optional = !field.is_required && !matches!(field.shape, Shape::Option(_));
            ObjectMember {
                key: field.key.clone(),
                ident: field.ident.clone(),
                is_copy: self.is_copy(slot, &field.shape),
                is_logical: slot.logical.is_some(),
                rust_type: if is_optional { quote!(::std::option::Option<#rust_type>) } else { rust_type },
                shape: if is_optional { Shape::Option(Box::new(field.shape.clone())) } else { field.shape.clone() },
            }
        };
        fields.iter().enumerate().map(member).collect()
    }

    fn is_copy(&self, slot: logical::Slot, shape: &Shape) -> bool {
        match shape {
            Shape::Null | Shape::Bool | Shape::Signed | Shape::Unsigned | Shape::Number => true,
            Shape::Option(inner) => self.is_copy(slot, inner),
            Shape::Named(id) => matches!(self.types.definitions()[*id].kind, Kind::Enum(_)),
            Shape::Text => slot.logical.is_some_and(|declared| declared.logical.is_some()),
            Shape::Any(_) | Shape::List(_) | Shape::Map(_) => false,
        }
    }

    /// The generated files, under the module `root` of the crate.
    pub(crate) fn files(&self, root: &str) -> Vec<(String, String)> {
        let modules: BTreeSet<&str> =
            self.types.definitions().iter().map(|definition| definition.module.as_str()).collect();
        if modules.is_empty() {
            return Vec::new();
        }
        let declared = modules.iter().map(|module| {
            let (name, doc) = (ident(module), format!(" The types of `{}`.", module.replace("r#", "")));
            quote!(#[doc = #doc] pub mod #name;)
        });
        let index = parse_quote! {
            #![doc = " Types generated from JSON Schemas, with one module per file."]

            #[doc(no_inline)]
            pub use ::serde_json;

            #(#declared)*
        };
        let file = |module: &&str| {
            let path = format!("src/{root}/{}.rs", module.replace("r#", ""));
            (path, render::generated(self.module(module)))
        };
        let files: Vec<_> = modules.iter().map(file).chain(self.reading_files()).collect();
        [(format!("src/{root}.rs"), render::generated(index))].into_iter().chain(files).collect()
    }
}

/// The union types, and all types that they contain.
fn branches(types: &JsonTypes) -> BTreeSet<DefinitionId> {
    let is_one_of = |id: &DefinitionId| matches!(types.definitions()[*id].kind, Kind::OneOf(_));
    let mut work: Vec<DefinitionId> = (0..types.definitions().len()).filter(is_one_of).collect();
    let mut found = BTreeSet::new();
    while let Some(id) = work.pop() {
        if found.insert(id) {
            work.extend(types.definitions()[id].kind.shapes().filter_map(Shape::named));
        }
    }
    found
}
