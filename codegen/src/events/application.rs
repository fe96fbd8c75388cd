//! Generates an alias for each type of the application, so that services need no dependency of their own to name it.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::TokenStream;
use quote::quote;
use schema::internal::CollectMap as _;
use topology::internal::ir::{SchemaId, Topology};
use topology::internal::rust::TypePath;
use topology::internal::rust::ident::{allocate, upper_camel_case};

use super::catalog::below;
use super::source::ident;

/// The aliases in `module`, each named after its schema.
pub(super) fn aliases(topology: &Topology, module: &str) -> BTreeMap<SchemaId, TypePath> {
    let ids: Vec<SchemaId> = topology.rust_types().into_iter().flat_map(|types| types.keys().copied()).collect();
    let names: Vec<&str> = ids.iter().map(|id| topology[*id].name.as_str()).collect();
    let names = allocate(&names, upper_camel_case, &BTreeSet::new());
    ids.into_iter().zip(names.iter().map(|name| below(module, &[], name))).collect_map()
}

pub(super) fn module(topology: &Topology, aliases: &BTreeMap<SchemaId, TypePath>) -> Option<TokenStream> {
    let module = ident(aliases.values().next()?.modules.first()?);
    let items = topology.rust_types()?.iter().map(|(id, path)| {
        let doc = format!(" The values of schema `{}`.", topology[*id].name);
        let path: syn::Path = syn::parse_str(&path.value).expect("the manifest has checked the path");
        let name = ident(&aliases[id].ident);
        quote!(#[doc = #doc] pub type #name = ::#path;)
    });
    Some(quote! {
        /// The application's types, which producers and consumers use instead of generated ones.
        pub mod #module {
            #(#items)*
        }
    })
}
