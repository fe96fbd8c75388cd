//! Generates the Rust enum of an Avro enum.

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use schema::avro::{Symbol, TypeId};

use super::doc;
use super::source::{Scope, ident};

/// The enum, its symbols as text, and its codec.
pub(super) fn definition(scope: &Scope<'_>, id: TypeId, symbols: &[Symbol]) -> TokenStream {
    let named = scope.named(id);
    let full_name = named.name.to_string();
    let doc = doc::of(named.doc.as_deref(), &format!("The enum `{full_name}`."));
    let name = ident(&scope.types().path(id).ident);
    let variants: Vec<_> = scope.types().symbols(id).iter().map(|variant| ident(variant)).collect();
    let texts: Vec<&str> = symbols.iter().map(|symbol| &*symbol.name).collect();
    let texts = string_conversions(&name, &full_name, &variants, &texts);
    quote! {
        #doc
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum #name {
            #(#variants,)*
        }

        #texts

        #[cfg(feature = "serde")]
        ::topology_codec::serde_as_text!(#name);

        impl ::topology_codec::Encode for #name {
            fn encode(&self, out: &mut ::std::vec::Vec<u8>) {
                ::topology_codec::encode::index(*self as usize, out);
            }
        }

        impl ::topology_codec::Decode for #name {
            fn decode(
                cursor: &mut ::topology_codec::Cursor<'_>,
            ) -> ::std::result::Result<Self, ::topology_codec::DecodeError> {
                let index = cursor.symbol(#full_name, Self::ALL.len())?;
                Ok(Self::ALL[index])
            }
        }
    }
}

/// Conversions between an enum's variants and strings. `full_name` names the enum in errors.
pub(super) fn string_conversions(name: &Ident, full_name: &str, variants: &[Ident], texts: &[&str]) -> TokenStream {
    let count = Literal::usize_unsuffixed(variants.len());
    quote! {
        impl #name {
            #[doc = " All symbols, in schema order."]
            pub const ALL: [Self; #count] = [#(Self::#variants),*];

            #[doc = " The name of the symbol in the schema."]
            pub const fn as_str(self) -> &'static str {
                match self {
                    #(Self::#variants => #texts,)*
                }
            }
        }

        impl ::std::fmt::Display for #name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                f.pad(self.as_str())
            }
        }

        impl ::std::str::FromStr for #name {
            type Err = ::topology_codec::ParseSymbolError;

            fn from_str(text: &str) -> ::std::result::Result<Self, ::topology_codec::ParseSymbolError> {
                let symbol = Self::ALL.into_iter().find(|symbol| symbol.as_str() == text);
                symbol.ok_or(::topology_codec::ParseSymbolError::new(#full_name))
            }
        }
    }
}
