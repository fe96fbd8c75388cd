//! Serde attributes of the generated types, behind the `serde` feature of the events crate.
//!
//! Names are those of the schema. A missing field gets its schema default, so that data written by an older version can
//! be read.

use proc_macro2::{Ident, TokenStream};
use quote::{format_ident, quote};
use schema::avro::Field;
use schema::json::JsonKind;
use topology::internal::rust::{RustField, RustType};

use super::default;
use super::source::Scope;

/// The attributes of a type that can derive Serde's traits.
pub(super) fn of_type() -> TokenStream {
    quote! {
        #[cfg_attr(
            feature = "serde",
            derive(::topology_codec::serde::Serialize, ::topology_codec::serde::Deserialize),
            serde(crate = "::topology_codec::serde")
        )]
    }
}

/// The attribute of a tuple field, if it needs one.
pub(super) fn of_value(rust_type: &RustType) -> TokenStream {
    if has_bytes(rust_type) { attribute(&[quote!(with = "::topology_codec::text")]) } else { TokenStream::new() }
}

/// The attribute of a field of `record`, if it needs one, and the default function that the attribute refers to.
pub(super) fn of_field(
    scope: &Scope<'_>,
    record: &Ident,
    field: &Field,
    rust_field: &RustField,
) -> (TokenStream, Option<TokenStream>) {
    let name = rust_field.ident.trim_start_matches("r#");
    let mut arguments = Vec::new();
    if *name != *field.name {
        let name = &*field.name;
        arguments.push(quote!(rename = #name));
    }
    if has_bytes(&rust_field.rust_type) {
        arguments.push(quote!(with = "::topology_codec::text"));
    }
    if has_empty_default(&rust_field.rust_type, field) {
        arguments.push(quote!(default));
        return (attribute(&arguments), None);
    }
    let function = default::of_field(scope, field, &rust_field.rust_type).map(|value| {
        let function = format_ident!("default_{name}");
        let path = format!("{record}::{function}");
        arguments.push(quote!(default = #path));
        let rust_type = scope.rust_type(&rust_field.rust_type);
        quote! {
            fn #function() -> #rust_type {
                #value
            }
        }
    });
    (attribute(&arguments), function)
}

fn attribute(arguments: &[TokenStream]) -> TokenStream {
    if arguments.is_empty() {
        TokenStream::new()
    } else {
        quote!(#[cfg_attr(feature = "serde", serde(#(#arguments),*))])
    }
}

/// Whether the type contains bytes outside a named type.
fn has_bytes(rust_type: &RustType) -> bool {
    match rust_type {
        RustType::Bytes => true,
        RustType::Option(inner, _) | RustType::Vec(inner) | RustType::Map(inner) => has_bytes(inner),
        _ => false,
    }
}

/// Whether the field's default is that of the Rust type.
fn has_empty_default(rust_type: &RustType, field: &Field) -> bool {
    let Some(default) = &field.default else { return !default::is_required(field) };
    match &default.kind {
        JsonKind::Null => true,
        JsonKind::Bool(value) => *rust_type == RustType::Bool && !value,
        JsonKind::Array(items) => matches!(rust_type, RustType::Vec(_)) && items.is_empty(),
        JsonKind::Object(members) => matches!(rust_type, RustType::Map(_)) && members.is_empty(),
        JsonKind::String(text) => matches!(rust_type, RustType::String | RustType::Bytes) && text.is_empty(),
        JsonKind::Number(text) => matches!(rust_type, RustType::I32 | RustType::I64) && text == "0",
    }
}
