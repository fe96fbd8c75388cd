//! Makes the types of plain JSON keys easy to join.
//!
//! Such a key converts from the values of its properties, so a foreign key is a valid `on`. Every table of a database has
//! its own key schema; where a flow uses two with the same properties for each other, one is an alias of the other.

use std::collections::BTreeMap;

use proc_macro2::{Literal, TokenStream};
use quote::{format_ident, quote};
use topology::internal::ir::{Mapping, Operation, Payload, Processor, SchemaId, Stage, Topology};
use topology::internal::rust::json::{DefinitionId, JsonTypes, Kind};

use super::{CallerPaths, Json};
use crate::internal::events::source::ident;

/// Each key type that is an alias, with the type that it stands for.
pub(super) fn aliases(topology: &Topology, types: &JsonTypes) -> BTreeMap<DefinitionId, DefinitionId> {
    let mut aliases: BTreeMap<DefinitionId, DefinitionId> = BTreeMap::new();
    let stages = topology.processors().flat_map(|(_, processor)| processor.flow.iter().map(move |it| (processor, it)));
    let pairs = stages.flat_map(|(processor, stage)| {
        matched_keys(topology, processor, stage).into_iter().map(move |other| [stage.key, other])
    });
    for pair in pairs.filter(|[one, other]| topology.is_same_key(*one, *other)) {
        let target = |key| {
            let Payload::Schema(schema) = key else { return None };
            types.root_id(schema).map(|id| aliases.get(&id).copied().unwrap_or(id))
        };
        let [Some(one), Some(other)] = pair.map(target) else { continue };
        if one != other {
            aliases.values_mut().filter(|target| **target == other).for_each(|target| *target = one);
            aliases.insert(other, one);
        }
    }
    aliases
}

/// The key types that must be the type of a stage's own key.
fn matched_keys(topology: &Topology, processor: &Processor, stage: &Stage) -> Vec<Payload> {
    let matches_inputs = match &stage.operation {
        Operation::Join(join) => join.on.as_ref().is_none_or(|on| on.text == "key"),
        Operation::KeyBy { key, .. } => matches!(key, Mapping::Expression(key) if key.text == "key"),
        _ => true,
    };
    let mut keys: Vec<Payload> = processor.inputs(stage).filter(|_| matches_inputs).map(|input| input.key).collect();
    for topic in stage.operation.sinks() {
        keys.push(topology[topic.value].key.value);
    }
    keys
}

impl Json {
    /// Whether the type of a schema is an alias, which has no implementations of its own.
    pub(crate) fn is_alias(&self, schema: SchemaId) -> bool {
        self.types.root_id(schema).is_some_and(|id| self.aliases.contains_key(&id))
    }

    /// The definition of a type that is an alias.
    pub(super) fn alias(&self, id: DefinitionId) -> Option<TokenStream> {
        let target = self.path(id, *self.aliases.get(&id)?);
        let name = ident(&self.types.definitions()[id].name);
        Some(quote! {
            /// A key that a flow matches with another key of the same properties.
            pub type #name = #target;
        })
    }

    /// Converts the value of a key's only property, or a tuple of all, to the type `key`. `root` is the path to the
    /// generated modules.
    pub(crate) fn key_conversion(
        &self,
        schema: SchemaId,
        key: &TokenStream,
        root: &TokenStream,
    ) -> Option<TokenStream> {
        let Kind::Struct { rest: None, .. } = self.types.root(schema)?.kind else { return None };
        let members = self.members(schema, &CallerPaths { modules: root.clone(), codec: quote!(::topology_codec) });
        let parameters: Vec<_> = (0..members.len()).map(|position| format_ident!("T{position}")).collect();
        let positions = (0..members.len()).map(Literal::usize_unsuffixed);
        let (source, values) = match parameters.as_slice() {
            [] => return None,
            [only] => (quote!(#only), vec![quote!(value)]),
            all => (quote!((#(#all),*)), positions.map(|position| quote!(value.#position)).collect()),
        };
        let types = members.iter().map(|member| &member.rust_type);
        let fields = members.iter().map(|member| ident(&member.ident));
        Some(quote! {
            impl<#(#parameters: Into<#types>),*> From<#source> for #key {
                fn from(value: #source) -> Self {
                    Self { #(#fields: #values.into()),* }
                }
            }
        })
    }
}
