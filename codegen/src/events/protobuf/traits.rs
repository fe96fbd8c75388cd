//! Traits that `prost` omits: `Eq` and `Hash` of messages and `oneof`s, `Display` and `FromStr` of enums.
//!
//! `prost` does not derive `Eq` and `Hash` for a type with a float, a repeated message or a cycle, so adding such a
//! field to a schema would break existing user code.

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};
use syn::{Attribute, Item, ItemEnum, ItemMod, ItemStruct, Path, Type, parse_quote};

use crate::internal::events::equality::{self, Contents};

/// The `prost-types` messages that already implement `Eq` and `Hash`.
const EXACT: [&str; 4] = ["Any", "Duration", "FieldMask", "Timestamp"];

/// Implements the traits for all types that lack them.
pub(super) fn complete(items: &mut Vec<Item>) {
    for item in std::mem::take(items) {
        let (item, implementations) = match item {
            Item::Struct(message) => of_message(message),
            Item::Enum(declared) if super::json_mapping::derives(&declared.attrs, "Enumeration") => {
                let string_conversions = string_conversions(&declared.ident);
                (Item::Enum(declared), Some(string_conversions))
            }
            Item::Enum(choice) => of_one_of(choice),
            Item::Mod(mut module) => {
                if let ItemMod { content: Some((_, items)), .. } = &mut module {
                    complete(items);
                }
                (Item::Mod(module), None)
            }
            other => (other, None),
        };
        items.push(item);
        if let Some(implementations) = implementations {
            let file: syn::File = parse_quote!(#implementations);
            items.extend(file.items);
        }
    }
}

fn of_message(mut message: ItemStruct) -> (Item, Option<TokenStream>) {
    let Some(traits) = traits_of(&mut message.attrs) else { return (Item::Struct(message), None) };
    let fields = message.fields.iter().filter_map(|field| Some((field.ident.clone()?, contents(&field.ty))));
    let equality = equality::of_struct(&message.ident, &fields.collect::<Vec<_>>());
    *traits = derive(traits, equality.is_none());
    (Item::Struct(message), equality)
}

fn of_one_of(mut choice: ItemEnum) -> (Item, Option<TokenStream>) {
    let Some(traits) = traits_of(&mut choice.attrs) else { return (Item::Enum(choice), None) };
    let variants = choice.variants.iter().filter_map(|variant| {
        let field = variant.fields.iter().next()?;
        Some((variant.ident.clone(), contents(&field.ty)))
    });
    let equality = equality::of_enum(&choice.ident, &variants.collect::<Vec<_>>());
    *traits = derive(traits, equality.is_none());
    (Item::Enum(choice), equality)
}

/// String conversions of an enum, using the schema's names.
fn string_conversions(name: &Ident) -> TokenStream {
    let text = name.to_string();
    quote! {
        impl ::std::fmt::Display for #name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                f.pad(self.as_str_name())
            }
        }

        impl ::std::str::FromStr for #name {
            type Err = ::topology_codec::ParseSymbolError;

            fn from_str(text: &str) -> ::std::result::Result<Self, ::topology_codec::ParseSymbolError> {
                Self::from_str_name(text).ok_or(::topology_codec::ParseSymbolError::new(#text))
            }
        }
    }
}

/// The `derive` of a type that lacks `Eq`.
fn traits_of(attributes: &mut [Attribute]) -> Option<&mut Attribute> {
    let derive = attributes.iter_mut().find(|attribute| attribute.path().is_ident("derive"))?;
    paths(derive).iter().all(|path| !path.is_ident("Eq")).then_some(derive)
}

fn paths(derive: &Attribute) -> Vec<Path> {
    let mut paths = Vec::new();
    let parsed = derive.parse_nested_meta(|meta| {
        paths.push(meta.path);
        Ok(())
    });
    parsed.expect("a derive has paths");
    paths
}

/// Rewrites a `derive`: adds `Eq` and `Hash` in `prost`'s order if `is_exact`, and otherwise removes `PartialEq`.
fn derive(attribute: &Attribute, is_exact: bool) -> Attribute {
    let paths = paths(attribute).into_iter().map(|path| match path.is_ident("PartialEq") {
        true if is_exact => quote!(PartialEq, Eq, Hash,),
        true => quote!(),
        false => quote!(#path,),
    });
    parse_quote!(#[derive(#(#paths)*)])
}

fn contents(rust_type: &Type) -> Contents {
    let text = rust_type.to_token_stream().to_string();
    let mut words = text.split(' ');
    if words.clone().any(|word| matches!(word, "f32" | "f64")) {
        return Contents::Floats;
    }
    if text == "()" {
        return Contents::Nothing;
    }
    let foreign = words.by_ref().find(|word| *word == "prost_types").and_then(|_| words.nth(1));
    match foreign {
        Some(name) if !EXACT.contains(&name) => {
            if text.contains("BTreeMap") {
                Contents::ForeignValues
            } else {
                Contents::Foreign
            }
        }
        _ => Contents::Exact,
    }
}
