//! Enums over the schemas of a topic or a `process` stage that has several.

use std::collections::BTreeSet;

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{ChoiceId, Payload, SchemaId, Side, Topology};
use topology::internal::rust::TypePath;
use topology::internal::rust::ident::allocate;

use super::catalog::{Catalog, full};
use super::source::ident;
use super::{attributes, doc};

/// One variant of a multi-schema enum.
pub(crate) struct Alternative {
    pub(crate) schema: SchemaId,
    pub(crate) variant: String,
    path: TypePath,
}

/// The schemas of a choice with their variants, deduplicated by Rust type.
pub(crate) fn alternatives(topology: &Topology, catalog: &Catalog, choice: ChoiceId) -> Vec<Alternative> {
    let mut seen = BTreeSet::new();
    let schemas = topology.schemas_of(Payload::OneOf(choice)).into_iter();
    let found = schemas.filter_map(|id| catalog.schema(id).map(|path| (id, path)));
    let found: Vec<(SchemaId, &TypePath)> = found.filter(|(_, path)| seen.insert(*path)).collect();
    let names: Vec<&str> = found.iter().map(|(_, path)| path.ident.as_str()).collect();
    let variants = allocate(&names, str::to_owned, &BTreeSet::new());
    let alternatives = found.into_iter().zip(variants);
    alternatives.map(|((schema, path), variant)| Alternative { schema, variant, path: path.clone() }).collect()
}

/// Generates the file with all multi-schema enums.
pub(super) fn module(topology: &Topology, catalog: &Catalog) -> syn::File {
    let sides = topology.topics.iter().flat_map(|topic| [Side::Key, Side::Value].map(|side| (topic, side)));
    let of_topics = sides.filter_map(|(topic, side)| {
        let Payload::OneOf(choice) = topic.payload(side).value else { return None };
        Some((choice, format!("A {} of `{}`", side.as_str(), topic.name)))
    });
    let of_stages = topology
        .multi_type_stages()
        .map(|(service, stage, choice)| (choice, format!("An output of stage `{}` of `{}`", stage.name, service.name)));
    let (mut done, mut enums) = (BTreeSet::new(), Vec::new());
    for (choice, what) in of_topics.chain(of_stages) {
        let Some(path) = catalog.choice(choice).filter(|_| done.insert(choice)) else { continue };
        let doc = doc::lines(&format!("{what}, with one variant per schema."));
        let alternatives = alternatives(topology, catalog, choice);
        let serde = attributes::of_type();
        enums.push(definition(&quote!(#doc #serde), path, &alternatives));
        enums.push(view(path, catalog.choice_view(choice), &alternatives));
    }
    parse_quote! {
        #![doc = " Enums for topics that have several schemas, with one variant per schema."]

        #(#enums)*
    }
}

fn definition(doc: &TokenStream, path: &TypePath, alternatives: &[Alternative]) -> TokenStream {
    let name = ident(&path.ident);
    let variants: Vec<_> = alternatives.iter().map(|alternative| ident(&alternative.variant)).collect();
    let types: Vec<_> = alternatives.iter().map(|alternative| full(&alternative.path)).collect();
    let docs: Vec<_> =
        alternatives.iter().map(|alternative| format!(" A record of `{}`.", alternative.path.ident)).collect();
    let numbers: Vec<_> = (0..alternatives.len()).map(proc_macro2::Literal::usize_unsuffixed).collect();
    quote! {
        #doc
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub enum #name {
            #(#[doc = #docs] #variants(#types),)*
        }

        #(
            impl ::std::convert::From<#types> for #name {
                fn from(value: #types) -> Self {
                    Self::#variants(value)
                }
            }
        )*

        impl ::topology_codec::Event for #name {
            const CONTRACTS: &'static [::topology_codec::Contract] =
                &[#(<#types as ::topology_codec::Event>::CONTRACTS[0]),*];

            fn contract(&self) -> usize {
                match self {
                    #(Self::#variants(_) => #numbers,)*
                }
            }

            fn write(&self, out: &mut ::std::vec::Vec<u8>) {
                match self {
                    #(Self::#variants(value) => ::topology_codec::Event::write(value, out),)*
                }
            }

            fn read(
                contract: usize,
                bytes: &[u8],
            ) -> ::std::result::Result<Self, ::topology_codec::ReadError> {
                match contract {
                    #(#numbers => ::topology_codec::Event::read(0, bytes).map(Self::#variants),)*
                    other => Err(::topology_codec::ReadError::UnknownContract(other)),
                }
            }
        }
    }
}

/// Generates the view enum, whose variants are the views of the schemas.
fn view(owned: &TypePath, view: &TypePath, alternatives: &[Alternative]) -> TokenStream {
    let (name, view) = (ident(&owned.ident), ident(&view.ident));
    let doc = format!(" A zero-copy view of an encoded [`{name}`].");
    let variants: Vec<_> = alternatives.iter().map(|alternative| ident(&alternative.variant)).collect();
    let types: Vec<_> = alternatives.iter().map(|alternative| full(&alternative.path)).collect();
    let docs = alternatives.iter().map(|alternative| format!(" A record of `{}`.", alternative.path.ident));
    let numbers = (0..alternatives.len()).map(proc_macro2::Literal::usize_unsuffixed);
    quote! {
        #[doc = #doc]
        #[derive(Clone, Debug, PartialEq)]
        pub enum #view<'a> {
            #(#[doc = #docs] #variants(<#types as ::topology_codec::Viewable>::View<'a>),)*
        }

        impl ::std::convert::From<#view<'_>> for #name {
            fn from(view: #view<'_>) -> Self {
                match view {
                    #(#view::#variants(view) => Self::#variants(::topology_codec::view::owned(view)),)*
                }
            }
        }

        impl ::topology_codec::Viewable for #name {
            type View<'a> = #view<'a>;

            fn view(
                contract: usize,
                bytes: &[u8],
            ) -> ::std::result::Result<#view<'_>, ::topology_codec::ReadError> {
                match contract {
                    #(#numbers => <#types as ::topology_codec::Viewable>::view(0, bytes).map(#view::#variants),)*
                    other => Err(::topology_codec::ReadError::UnknownContract(other)),
                }
            }
        }
    }
}
