//! Serde support for messages, behind the `serde` feature of the events crate: the JSON names of fields.
//!
//! Values are serialized by the codec's module `text::message`.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use schema::internal::CollectMap as _;
use syn::{Attribute, Item, ItemEnum, ItemMod, ItemStruct, Type, parse_quote};

use super::names::NamedField;
use crate::internal::events::source::ident;

/// The inputs for generating Serde support for all packages.
pub(super) struct SerdeSupport<'a> {
    /// The fields of each message, by its full name.
    pub(super) fields: &'a BTreeMap<String, Vec<NamedField>>,
    /// The name of the top-level module with the JSON mapping of well-known types.
    pub(super) well_known: &'a str,
}

/// The macro input for a field or a variant: its JSON names, its Rust name, and its `Form` unless that is `Plain`.
type Entry = TokenStream;

impl SerdeSupport<'_> {
    /// Appends Serde support after each type, and records the `prost-types` messages that it contains.
    pub(super) fn append_impls(&self, items: &mut Vec<Item>, known: &mut BTreeSet<String>) {
        let names = super::full_names(items);
        let one_ofs: BTreeMap<String, ItemEnum> = items.iter().flat_map(one_ofs).collect_map();
        for item in std::mem::take(items) {
            let impls = match &item {
                Item::Struct(message) => {
                    let fields = names.get(&message.ident.to_string()).and_then(|name| self.fields.get(name));
                    fields.map_or_default(|fields| self.message(message, fields, &one_ofs, known))
                }
                Item::Enum(declared) if derives(&declared.attrs, "Enumeration") => {
                    let name = &declared.ident;
                    vec![parse_quote!(#[cfg(feature = "serde")] ::topology_codec::serde_as_enumeration!(#name);)]
                }
                _ => Vec::new(),
            };
            items.push(item);
            items.extend(impls);
        }
        for item in items {
            if let Item::Mod(ItemMod { content: Some((_, items)), .. }) = item {
                self.append_impls(items, known);
            }
        }
    }

    fn message(
        &self,
        message: &ItemStruct,
        fields: &[NamedField],
        one_ofs: &BTreeMap<String, ItemEnum>,
        known: &mut BTreeSet<String>,
    ) -> Vec<Item> {
        let aliases = aliases(fields);
        let (mut entries, mut required, mut choices, mut impls) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for member in &message.fields {
            let Some(name) = &member.ident else { continue };
            let mut named = fields.iter().filter(|field| *name == field.ident).peekable();
            if named.peek().is_some_and(|field| field.variant.is_none()) {
                let entry = named.map(|field| {
                    let form = self.form(&member.ty, &member.attrs, "", known);
                    entry(&aliases[&field.json], name, form.as_ref())
                });
                let is_required = prost(&member.attrs).split([' ', ',']).any(|word| word == "required");
                if is_required {
                    required.extend(entry);
                } else {
                    entries.extend(entry);
                }
                continue;
            }
            let path = super::fields::argument(&member.ty).map(|path| path.to_token_stream().to_string());
            let Some((path, choice)) = path.and_then(|path| Some((path.clone(), one_ofs.get(&path)?))) else {
                continue;
            };
            let module = path.split(" :: ").next().unwrap_or_default();
            let variants = named.filter_map(|field| {
                let variant = choice.variants.iter().find(|other| Some(other.ident.to_string()) == field.variant)?;
                let form = self.form(&variant.fields.iter().next()?.ty, &variant.attrs, module, known);
                Some(entry(&aliases[&field.json], &variant.ident, form.as_ref()))
            });
            let variants: Vec<Entry> = variants.collect();
            let path: syn::Path = syn::parse_str(&path).expect("it is the type of a field");
            choices.push(quote!(oneof #name));
            impls.push(parse_quote! {
                #[cfg(feature = "serde")]
                ::topology_codec::serde_as_one_of! { #path { #(#variants,)* } }
            });
        }
        let name = &message.ident;
        let required = (!required.is_empty()).then(|| quote!(required { #(#required,)* }));
        impls.push(parse_quote! {
            #[cfg(feature = "serde")]
            ::topology_codec::serde_as_message! { #name { #(#entries,)* } #required #(#choices)* }
        });
        impls
    }

    /// The `Form` of a field; `None` for `Plain`. `module` is the nested module that declares the field, or empty.
    fn form(
        &self,
        rust_type: &Type,
        attributes: &[Attribute],
        module: &str,
        known: &mut BTreeSet<String>,
    ) -> Option<TokenStream> {
        let root = ident(self.well_known);
        let text = prost(attributes);
        let named = text.split_once("enumeration").map(|(_, rest)| {
            let path = rest.trim_start_matches([' ', '=', '"', '(']);
            path.split(['"', ')']).next().unwrap_or_default()
        });
        let foreign = match named {
            Some(path) if path.contains("prost_types") => {
                path.ends_with("NullValue").then(|| "NullValue".to_owned())?
            }
            Some(path) => {
                let path = match path.strip_prefix("super::") {
                    Some(outside) if !module.is_empty() => outside.to_owned(),
                    _ if module.is_empty() => path.to_owned(),
                    _ => format!("{module}::{path}"),
                };
                return Some(syn::parse_str::<syn::Path>(&path).expect("prost names a type").to_token_stream());
            }
            None => {
                let text = rust_type.to_token_stream().to_string();
                let (_, name) = text.split_once("prost_types :: ")?;
                name.split(' ').next().unwrap_or_default().to_owned()
            }
        };
        known.insert(foreign);
        Some(quote!(crate::#root::WellKnown))
    }
}

/// The `oneof` enums in a module, with their paths from the parent module.
fn one_ofs(item: &Item) -> Vec<(String, ItemEnum)> {
    let Item::Mod(ItemMod { ident, content: Some((_, items)), .. }) = item else { return Vec::new() };
    let found = items.iter().filter_map(|item| match item {
        Item::Enum(choice) if derives(&choice.attrs, "Oneof") => {
            Some((format!("{ident} :: {}", choice.ident), choice.clone()))
        }
        _ => None,
    });
    found.collect()
}

/// Whether a type derives the `prost` trait `name`.
pub(super) fn derives(attributes: &[Attribute], name: &str) -> bool {
    let mut derives = attributes.iter().filter(|attribute| attribute.path().is_ident("derive"));
    derives.any(|attribute| attribute.to_token_stream().to_string().contains(&format!(":: prost :: {name}")))
}

/// The `#[prost]` attribute of a field, as a string.
fn prost(attributes: &[Attribute]) -> String {
    let found = attributes.iter().find(|attribute| attribute.path().is_ident("prost"));
    found.map_or_default(|attribute| attribute.to_token_stream().to_string())
}

/// The accepted names of each field, by JSON name: that name, and the schema name unless another field uses it.
fn aliases(fields: &[NamedField]) -> BTreeMap<String, Vec<String>> {
    let mut taken: BTreeSet<&str> = fields.iter().map(|field| field.json.as_str()).collect();
    let names = |field: &NamedField, is_free: bool| {
        let own = is_free.then(|| field.name.clone());
        (field.json.clone(), std::iter::once(field.json.clone()).chain(own).collect())
    };
    fields.iter().map(|field| names(field, taken.insert(&field.name))).collect_map()
}

fn entry(names: &[String], ident: &syn::Ident, form: Option<&TokenStream>) -> Entry {
    let form = form.map(|form| quote!(as #form));
    quote!(#(#names)|* #ident #form)
}
