//! Implements `PartialEq`, `Eq` and `Hash` for types that contain floating-point numbers.
//!
//! All other types derive these traits. Every generated type therefore has them, whichever fields are added to its
//! schema.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};
use topology::internal::rust::{RustField, RustType, Union};

use super::source::ident;

/// What a field or a variant contains, which determines how it is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Contents {
    /// The unit type, whose values are all equal.
    Nothing,
    /// A type that implements `Eq` and `Hash`.
    Exact,
    /// Floating-point numbers outside a named type.
    Floats,
    /// A `prost-types` message that lacks these traits: in an `Option` or a `Vec`, or directly in a variant.
    Foreign,
    /// Such messages as the values of a map.
    ForeignValues,
}

/// The trait implementations of a record; `None` if it can derive them.
pub(super) fn of_record(name: &Ident, fields: &[RustField]) -> Option<TokenStream> {
    let fields: Vec<_> = fields.iter().map(|field| (ident(&field.ident), of_type(&field.rust_type))).collect();
    of_struct(name, &fields)
}

/// The trait implementations of a union; `None` if it can derive them.
pub(super) fn of_union(name: &Ident, union: &Union) -> Option<TokenStream> {
    let variants = union.variants.iter().map(|variant| (ident(&variant.ident), of_type(&variant.rust_type)));
    of_enum(name, &variants.collect::<Vec<_>>())
}

/// The trait implementations of a struct with these fields; `None` if it can derive them.
pub(super) fn of_struct(name: &Ident, fields: &[(impl ToTokens, Contents)]) -> Option<TokenStream> {
    if fields.iter().all(|(_, contents)| contents.is_exact()) {
        return None;
    }
    let fields = fields.iter().filter(|(_, contents)| *contents != Contents::Nothing);
    let parts = fields.map(|(name, contents)| {
        let (ours, theirs) = (quote!(self.#name), quote!(other.#name));
        let comparison = match contents {
            Contents::Floats | Contents::Foreign => contents.comparison(&quote!(&#ours), &quote!(&#theirs)),
            _ => contents.comparison(&ours, &theirs),
        };
        let value = if *contents == Contents::ForeignValues { ours } else { quote!(&#ours) };
        (comparison, contents.hash(&value))
    });
    let (comparisons, hashes): (Vec<_>, Vec<_>) = parts.unzip();
    Some(traits(name, &quote!(#(#comparisons)&&*), &quote!(#(#hashes;)*)))
}

/// The trait implementations of an enum whose variants have one value each; `None` if it can derive them.
pub(super) fn of_enum(name: &Ident, variants: &[(Ident, Contents)]) -> Option<TokenStream> {
    if variants.iter().all(|(_, contents)| contents.is_exact()) {
        return None;
    }
    let comparisons = variants.iter().map(|(name, contents)| {
        if *contents == Contents::Nothing {
            return quote!((Self::#name(()), Self::#name(())) => true,);
        }
        let comparison = match contents {
            Contents::Foreign => contents.comparison(&quote!([value]), &quote!([other])),
            _ => contents.comparison(&quote!(value), &quote!(other)),
        };
        quote!((Self::#name(value), Self::#name(other)) => #comparison,)
    });
    // With a single variant, a wildcard arm would be unreachable.
    let others = (variants.len() > 1).then(|| quote!(_ => false,));
    let hashes = variants.iter().map(|(name, contents)| {
        let hash = contents.hash(&if *contents == Contents::Foreign { quote!([value]) } else { quote!(value) });
        quote!(Self::#name(value) => #hash,)
    });
    let hashes = quote! {
        ::std::hash::Hash::hash(&::std::mem::discriminant(self), state);
        match self { #(#hashes)* }
    };
    Some(traits(name, &quote!(match (self, other) { #(#comparisons)* #others }), &hashes))
}

impl Contents {
    /// Whether the derived `==` and `Hash` are correct.
    fn is_exact(self) -> bool {
        matches!(self, Self::Nothing | Self::Exact)
    }

    /// An expression that compares two values, or the targets of two references.
    fn comparison(self, ours: &TokenStream, theirs: &TokenStream) -> TokenStream {
        let bytes = quote!(::prost::Message::encode_to_vec);
        match self {
            Self::Nothing | Self::Exact => quote!(#ours == #theirs),
            Self::Floats => quote!(::topology_codec::Same::same(#ours, #theirs)),
            Self::Foreign => quote!(::topology_codec::same::by_bytes(#ours, #theirs, #bytes)),
            Self::ForeignValues => quote! {
                #ours.keys().eq(#theirs.keys())
                    && ::topology_codec::same::by_bytes(#ours.values(), #theirs.values(), #bytes)
            },
        }
    }

    /// An expression that hashes a referenced value.
    fn hash(self, value: &TokenStream) -> TokenStream {
        let bytes = quote!(::prost::Message::encode_to_vec);
        match self {
            Self::Nothing | Self::Exact => quote!(::std::hash::Hash::hash(#value, state)),
            Self::Floats => quote!(::topology_codec::Same::hash_same(#value, state)),
            Self::Foreign => quote!(::topology_codec::same::hash_bytes(#value, #bytes, state)),
            Self::ForeignValues => quote!(::topology_codec::same::hash_bytes(#value.values(), #bytes, state)),
        }
    }
}

fn traits(name: &Ident, comparison: &TokenStream, hash: &TokenStream) -> TokenStream {
    quote! {
        impl ::std::cmp::PartialEq for #name {
            #[doc = " NaN compares equal to itself."]
            fn eq(&self, other: &Self) -> bool {
                #comparison
            }
        }

        impl ::std::cmp::Eq for #name {}

        impl ::std::hash::Hash for #name {
            fn hash<H: ::std::hash::Hasher>(&self, state: &mut H) {
                #hash
            }
        }
    }
}

fn of_type(rust_type: &RustType) -> Contents {
    match rust_type {
        RustType::Unit => Contents::Nothing,
        RustType::F32 | RustType::F64 => Contents::Floats,
        RustType::Option(inner, _) | RustType::Vec(inner) | RustType::Map(inner) => match of_type(inner) {
            Contents::Floats => Contents::Floats,
            _ => Contents::Exact,
        },
        _ => Contents::Exact,
    }
}
