//! The view of a union.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::rust::{RustType, UnionId};

use super::super::source::{Scope, ident};
use super::super::union::{decode_body, former_name};

/// The view enum, its decoding, and its conversion to the owned enum; `None` if the union borrows nothing.
pub(in super::super) fn definition(scope: &Scope<'_>, id: UnionId) -> Option<TokenStream> {
    if scope.types().is_copy(&RustType::Union(id)) {
        return None;
    }
    let union = scope.types().union(id);
    let owned = ident(&union.path.ident);
    let companions = scope.source.companions;
    let view_path = companions.view_of_union(id);
    let view = ident(&view_path.ident);
    let former = companions.former_view_of_union(id).map(|former| former_name(view_path, former));
    let doc = format!(" A zero-copy view of an encoded [`{owned}`].");
    let variants = union.variants.iter().map(|variant| {
        let (name, view_type) = (ident(&variant.ident), scope.view_type(&variant.rust_type));
        quote!(#name(#view_type))
    });
    let copies = union.variants.iter().map(|variant| {
        let name = ident(&variant.ident);
        let copy = scope.owned(&variant.rust_type, &quote!(view), &union.place);
        quote!(#view::#name(view) => Self::#name(#copy))
    });
    let read = decode_body(union, |rust_type| scope.view_read(rust_type, &union.place));
    let (name, result, doc_of_null) = match union.null {
        Some(_) => ("decode_option", quote!(::std::option::Option<Self>), ", or `None` for the null branch,"),
        None => ("decode", quote!(Self), ""),
    };
    let (name, doc_of_reading) = (ident(name), format!(" Reads a view{doc_of_null} and advances the cursor past it."));
    Some(quote! {
        #[doc = #doc]
        #[derive(Clone, Copy, Debug, PartialEq)]
        pub enum #view<'a> {
            #(#variants,)*
        }

        impl<'a> #view<'a> {
            #[doc = #doc_of_reading]
            pub fn #name(
                cursor: &mut ::topology_codec::Cursor<'a>,
            ) -> ::std::result::Result<#result, ::topology_codec::DecodeError> {
                #read
            }
        }

        impl ::std::convert::From<#view<'_>> for #owned {
            fn from(view: #view<'_>) -> Self {
                match view {
                    #(#copies,)*
                }
            }
        }

        #former
    })
}
