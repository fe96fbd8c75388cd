//! The view of a record.

use proc_macro2::TokenStream;
use quote::quote;
use schema::avro::{Field, TypeId};
use topology::internal::rust::RustType;

use super::super::doc;
use super::super::fields::{self, Target};
use super::super::source::{Scope, ident};

/// The view struct, its decoding, and its conversion to the record; `None` if the record borrows nothing.
pub(in super::super) fn definition(scope: &Scope<'_>, id: TypeId, fields: &[Field]) -> Option<TokenStream> {
    if scope.types().is_copy(&RustType::Named(id)) {
        return None;
    }
    let owned = ident(&scope.types().path(id).ident);
    let view = ident(&scope.source.companions.view(id).ident);
    let doc = format!(" A zero-copy view of an encoded [`{owned}`].");
    let (mut members, mut copies) = (Vec::new(), Vec::new());
    for (field, rust_field) in fields.iter().zip(scope.types().fields(id)) {
        let (name, rust_type) = (ident(&rust_field.ident), &rust_field.rust_type);
        let place = format!("{}.{}", scope.named(id).name, field.name);
        let doc = doc::written(field.doc.as_deref());
        let view_type = scope.view_type(rust_type);
        let copy = scope.owned(rust_type, &quote!(view.#name), &place);
        members.push(quote!(#doc pub #name: #view_type));
        copies.push(quote!(#name: #copy));
    }
    let read = fields::decode_body(scope, id, fields, Target::View);
    let is_recursive = scope.types().traits().is_recursive(id);
    let read = if is_recursive { quote!(cursor.nested_view::<#owned, Self>(|cursor| #read)) } else { read };
    let from_bytes = scope.source.roots.contains(&id).then(|| {
        quote! {
            #[doc = " Creates a view of an encoded record. Trailing bytes are an error."]
            pub fn from_bytes(bytes: &'a [u8]) -> ::std::result::Result<Self, ::topology_codec::ReadError> {
                ::topology_codec::view::whole(bytes, Self::decode)
            }
        }
    });
    let inline = fields::inline(scope, id).unwrap_or_else(|| quote!(#[inline]));
    Some(quote! {
        #[doc = #doc]
        #[derive(Clone, Copy, Debug, PartialEq)]
        #[non_exhaustive]
        pub struct #view<'a> {
            #(#members,)*
        }

        impl<'a> #view<'a> {
            #from_bytes

            #[doc = " Reads a view and advances the cursor past it."]
            #inline
            pub fn decode(
                cursor: &mut ::topology_codec::Cursor<'a>,
            ) -> ::std::result::Result<Self, ::topology_codec::DecodeError> {
                #read
            }
        }

        impl ::std::convert::From<#view<'_>> for #owned {
            fn from(view: #view<'_>) -> Self {
                Self { #(#copies),* }
            }
        }
    })
}
