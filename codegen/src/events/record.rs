//! Generates the struct of an Avro record.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::avro::{Field, NamedKind, Type, TypeId};
use topology::internal::rust::{RustField, RustType};

use super::fields::{self, Target};
use super::source::{Scope, ident};
use super::value::Place;
use super::{attributes, constructor, doc, equality, view, wrapper};

/// The struct and its implementations.
pub(super) fn definition(scope: &Scope<'_>, id: TypeId, fields: &[Field]) -> TokenStream {
    let named = scope.named(id);
    let doc = doc::of(named.doc.as_deref(), &format!("The record `{}`.", named.name));
    let name = ident(&scope.types().path(id).ident);
    let rust_fields = scope.types().fields(id);
    let equality = equality::of_record(&name, rust_fields);
    let (derives, serde) = (scope.derives(&RustType::Named(id), equality.as_ref()), attributes::of_type());
    let conversions = wrapper::of_avro(scope, id);
    let transparent = conversions.is_some().then(|| quote!(#[cfg_attr(feature = "serde", serde(transparent))]));
    let members = fields.iter().zip(rust_fields).map(|(field, rust_field)| member(scope, id, field, rust_field));
    let (members, defaults): (Vec<_>, Vec<_>) = members.unzip();
    let defaults: Vec<TokenStream> = defaults.into_iter().flatten().collect();
    let defaults = (!defaults.is_empty()).then(|| quote!(#[cfg(feature = "serde")] impl #name { #(#defaults)* }));
    let constructor = constructor::definition(scope, id, fields);
    let codec = codec(scope, id, fields);
    let record = of_root(scope, id, fields);
    let view = view::record(scope, id, fields);
    quote! {
        #doc
        #derives
        #serde
        #transparent
        pub struct #name {
            #(#members,)*
        }

        #constructor #conversions #equality #defaults #codec #record #view
    }
}

/// A field, and the function for its default that Serde calls.
fn member(
    scope: &Scope<'_>,
    record: TypeId,
    field: &Field,
    rust_field: &RustField,
) -> (TokenStream, Option<TokenStream>) {
    let doc = doc::written(field.doc.as_deref());
    let name = ident(&rust_field.ident);
    let rust_type = scope.rust_type(&rust_field.rust_type);
    let (serde, default) = match scope.source.avro.wrapped(record) {
        Some(_) => (attributes::of_value(&rust_field.rust_type), None),
        None => attributes::of_field(scope, &ident(&scope.types().path(record).ident), field, rust_field),
    };
    (quote!(#doc #serde pub #name: #rust_type), default)
}

fn codec(scope: &Scope<'_>, id: TypeId, fields: &[Field]) -> TokenStream {
    let name = ident(&scope.types().path(id).ident);
    let rust_fields = scope.types().fields(id);
    let writes = rust_fields.iter().map(|field| {
        let name = ident(&field.ident);
        scope.write(&field.rust_type, &Place::owned(&quote!(self.#name)))
    });
    let writes: Vec<TokenStream> = writes.filter(|write| !write.is_empty()).collect();
    let reads = fields::decode_body(scope, id, fields, Target::Owned);
    let reads_bytes = rust_fields.iter().any(|field| field.rust_type != RustType::Unit);
    let inline = fields::inline(scope, id);
    let (out, cursor) = (unused_unless(!writes.is_empty(), "out"), unused_unless(reads_bytes, "cursor"));
    let is_recursive = scope.types().traits().is_recursive(id);
    let reads = if is_recursive { quote!(cursor.nested(|cursor| #reads)) } else { reads };
    quote! {
        impl ::topology_codec::Encode for #name {
            #inline
            fn encode(&self, #out: &mut ::std::vec::Vec<u8>) {
                #(#writes;)*
            }
        }

        impl ::topology_codec::Decode for #name {
            fn decode(
                #cursor: &mut ::topology_codec::Cursor<'_>,
            ) -> ::std::result::Result<Self, ::topology_codec::DecodeError> {
                #reads
            }
        }
    }
}

/// The name of a parameter, or `_` if it is unused because the record has a zero-length encoding.
fn unused_unless(is_used: bool, name: &str) -> TokenStream {
    let name = ident(name);
    if is_used { quote!(#name) } else { quote!(_) }
}

/// The implementations that make a type a key or value, if it is the root of a schema. An enum or a fixed has no `fields`.
pub(super) fn of_root(scope: &Scope<'_>, id: TypeId, fields: &[Field]) -> Option<TokenStream> {
    scope.source.roots.contains(&id).then(|| record(scope, id, fields))
}

fn record(scope: &Scope<'_>, id: TypeId, fields: &[Field]) -> TokenStream {
    let name = ident(&scope.types().path(id).ident);
    let is_named = scope.source.avro.wrapped(id).is_none();
    let full_name = if is_named { scope.named(id).name.to_string() } else { String::new() };
    let schema = text_literal(&scope.source.avro.self_contained(&Type::Named(id)));
    let fingerprint = hexadecimal(scope.source.avro.fingerprint(&Type::Named(id)));
    let contract = scope.source.contracts.get(&id);
    let contract = contract.map(|contract| quote!(const CONTRACT: ::topology_codec::Contract = #contract;));
    let (decode_into, viewable) = (fields::decode_into(scope, id, fields), viewable(scope, id));
    quote! {
        impl ::topology_codec::Record for #name {
            const NAME: &'static str = #full_name;
            const SCHEMA: &'static str = #schema;
            const FINGERPRINT: u64 = #fingerprint;
            #contract
            #decode_into
        }

        #viewable
    }
}

/// The implementation that links a record to its view.
fn viewable(scope: &Scope<'_>, id: TypeId) -> TokenStream {
    let name = ident(&scope.types().path(id).ident);
    let is_record = matches!(scope.named(id).kind, NamedKind::Record(_));
    let (view, result, read) = if !is_record || scope.types().is_copy(&RustType::Named(id)) {
        let read = quote!(::topology_codec::view::whole(bytes, ::topology_codec::Decode::decode));
        (quote!(Self), quote!(Self), read)
    } else {
        let view = ident(&scope.source.companions.view(id).ident);
        (quote!(#view<'a>), quote!(#view<'_>), quote!(#view::from_bytes(bytes)))
    };
    quote! {
        impl ::topology_codec::Viewable for #name {
            type View<'a> = #view;

            fn view(_: usize, bytes: &[u8]) -> ::std::result::Result<#result, ::topology_codec::ReadError> {
                #read
            }
        }
    }
}

/// A schema as a raw string literal, which is readable without escapes. A multi-line schema is escaped onto one line,
/// because the formatter works line by line.
pub(super) fn text_literal(json: &str) -> Literal {
    if json.chars().any(|c| c.is_control() || doc::changes_direction(c)) {
        return Literal::string(json);
    }
    let mut hashes = "#".to_owned();
    while json.contains(&format!("\"{hashes}")) {
        hashes.push('#');
    }
    format!("r{hashes}\"{json}\"{hashes}").parse().unwrap_or_else(|_| Literal::string(json))
}

fn hexadecimal(number: u64) -> Literal {
    let [a, b, c, d] = [48, 32, 16, 0].map(|shift| (number >> shift) & 0xffff);
    let text = format!("0x{a:04x}_{b:04x}_{c:04x}_{d:04x}");
    text.parse().unwrap_or_else(|_| Literal::u64_unsuffixed(number))
}
