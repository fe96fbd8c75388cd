//! Generates the Rust enum of an Avro union.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use topology::internal::rust::{Part, RustType, TypePath, Union, UnionId, Variant};

use super::source::{Scope, ident};
use super::value::Place;
use super::{attributes, doc, equality};

/// The enum and its codec. A null branch does not become a variant; the field is an `Option` of the enum instead.
pub(super) fn definition(scope: &Scope<'_>, id: UnionId) -> TokenStream {
    let union = scope.types().union(id);
    let name = ident(&union.path.ident);
    let part = match union.part {
        Part::Whole => "",
        Part::Item => "an item of ",
        Part::Value => "a value of ",
    };
    let doc = doc::lines(&format!("The union type of {part}`{}`.", union.place));
    let former = union.former.as_ref().map(|former| former_name(&union.path, former));
    let equality = equality::of_union(&name, union);
    let (derives, serde) = (scope.derives(&RustType::Union(id), equality.as_ref()), attributes::of_type());
    let variants = union.variants.iter().map(|variant| {
        let ident = ident(&variant.ident);
        let rust_type = scope.rust_type(&variant.rust_type);
        let serde = attributes::of_value(&variant.rust_type);
        quote!(#ident(#serde #rust_type))
    });
    let conversions = union.variants.iter().map(|variant| conversion(scope, union, variant));
    let codec = if union.null.is_some() { nullable_codec(scope, union) } else { codec(scope, union) };
    quote! {
        #doc
        #derives
        #serde
        pub enum #name {
            #(#variants,)*
        }

        #equality #(#conversions)*

        #codec

        #former
    }
}

/// The name that a type had in earlier releases. It is a re-export because users also import variants (`use
/// events::OrderPayments::*`), which does not work through a type alias.
pub(super) fn former_name(path: &TypePath, former: &TypePath) -> TokenStream {
    let (name, former) = (ident(&path.ident), ident(&former.ident));
    let doc = format!(" Deprecated: the former name of [`{name}`].");
    quote!(#[doc = #doc] pub use self::#name as #former;)
}

fn conversion(scope: &Scope<'_>, union: &Union, variant: &Variant) -> TokenStream {
    let (name, variant_name) = (ident(&union.path.ident), ident(&variant.ident));
    let rust_type = scope.rust_type(&variant.rust_type);
    quote! {
        impl ::std::convert::From<#rust_type> for #name {
            fn from(value: #rust_type) -> Self {
                Self::#variant_name(value)
            }
        }
    }
}

fn codec(scope: &Scope<'_>, union: &Union) -> TokenStream {
    let name = ident(&union.path.ident);
    let write = write_arms(scope, union);
    let read = decode_body(union, |rust_type| scope.read(rust_type, &union.place));
    quote! {
        impl ::topology_codec::Encode for #name {
            fn encode(&self, out: &mut ::std::vec::Vec<u8>) {
                match self {
                    #write
                }
            }
        }

        impl ::topology_codec::Decode for #name {
            fn decode(
                cursor: &mut ::topology_codec::Cursor<'_>,
            ) -> ::std::result::Result<Self, ::topology_codec::DecodeError> {
                #read
            }
        }
    }
}

fn nullable_codec(scope: &Scope<'_>, union: &Union) -> TokenStream {
    let name = ident(&union.path.ident);
    let null = Literal::usize_unsuffixed(union.null.unwrap_or_default());
    let write = write_arms(scope, union);
    let read = decode_body(union, |rust_type| scope.read(rust_type, &union.place));
    quote! {
        impl #name {
            #[doc = " Encodes the union; `None` is the null branch."]
            fn encode_option(value: ::std::option::Option<&Self>, out: &mut ::std::vec::Vec<u8>) {
                let Some(value) = value else {
                    return ::topology_codec::encode::index(#null, out);
                };
                match value {
                    #write
                }
            }

            #[doc = " Decodes the union; the null branch is `None`."]
            fn decode_option(
                cursor: &mut ::topology_codec::Cursor<'_>,
            ) -> ::std::result::Result<::std::option::Option<Self>, ::topology_codec::DecodeError> {
                #read
            }
        }
    }
}

fn write_arms(scope: &Scope<'_>, union: &Union) -> TokenStream {
    let arms = union.variants.iter().map(|variant| {
        let (name, branch) = (ident(&variant.ident), Literal::usize_unsuffixed(variant.branch));
        let pattern = if variant.rust_type == RustType::Unit { quote!(()) } else { quote!(value) };
        let write = scope.write(&variant.rust_type, &Place::reference());
        quote! {
            Self::#name(#pattern) => {
                ::topology_codec::encode::index(#branch, out);
                #write
            }
        }
    });
    quote!(#(#arms)*)
}

/// The body of a function that decodes the union from `cursor`. `read` returns the expression that decodes a branch.
/// The result is an `Option` if the union has a null branch.
pub(super) fn decode_body(union: &Union, read: impl Fn(&RustType) -> TokenStream) -> TokenStream {
    let (place, count) = (&union.place, Literal::usize_unsuffixed(union.branches));
    // A `match` with one arm would cause a warning.
    if let ([only], None) = (union.variants.as_slice(), union.null) {
        let (name, read) = (ident(&only.ident), read(&only.rust_type));
        return quote!(cursor.branch(#place, #count)?; Ok(Self::#name(#read)));
    }
    // The last arm is a wildcard, because the cursor has already checked the range of the index.
    let last = union.variants.len().saturating_sub(1);
    let arms = union.variants.iter().enumerate().map(|(position, variant)| {
        let (name, read) = (ident(&variant.ident), read(&variant.rust_type));
        let branch = Literal::usize_unsuffixed(variant.branch);
        let pattern = if position == last { quote!(_) } else { quote!(#branch) };
        quote!(#pattern => Self::#name(#read),)
    });
    match union.null.map(Literal::usize_unsuffixed) {
        None => quote!(Ok(match cursor.branch(#place, #count)? { #(#arms)* })),
        Some(null) => quote! {
            Ok(Some(match cursor.branch(#place, #count)? {
                #null => return Ok(None),
                #(#arms)*
            }))
        },
    }
}
