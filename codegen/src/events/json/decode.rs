//! Generates JSON deserialization where `serde`'s derive would misinterpret values.
//!
//! The implementations delegate to the module `reading`, which is copied verbatim into the generated crate.

use std::collections::BTreeSet;

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use schema::internal::LogicalType;
use topology::internal::rust::ident::allocate;
use topology::internal::rust::json::{DefinitionId, Field, Kind, Shape};
use topology::internal::rust::{Tag, property_default, union_tag};

use super::Json;
use crate::internal::events::source::ident;
use crate::render::HEADER;

/// The files of the module `reading`: path suffixes and contents.
const READING: [(&str, &str); 4] = [
    (".rs", include_str!("reading.rs")),
    ("/number.rs", include_str!("reading/number.rs")),
    ("/branch.rs", include_str!("reading/branch.rs")),
    ("/order.rs", include_str!("reading/order.rs")),
];

impl Json {
    pub(super) fn reading_files(&self) -> impl Iterator<Item = (String, String)> {
        let file =
            |(path, text): (&str, &str)| (format!("src/{}{path}", self.reading), format!("// {HEADER}\n\n{text}"));
        READING.into_iter().map(file)
    }

    /// Deserializes a struct property by property, from an object only.
    pub(super) fn read_object(
        &self,
        id: DefinitionId,
        fields: &[Field],
        rest: Option<&(String, Shape)>,
    ) -> TokenStream {
        let name = ident(&self.types.definitions()[id].name);
        let reading = ident(&self.reading);
        let taken: BTreeSet<String> =
            fields.iter().map(|field| &field.ident).chain(rest.map(|(name, _)| name)).cloned().collect();
        let [members, key] = [0, 1].map(|at| ident(&allocate(&["members", "key"], str::to_owned, &taken)[at]));
        let idents: Vec<_> = fields.iter().map(|field| ident(&field.ident)).collect();
        let arms = fields.iter().zip(&idents).enumerate().map(|(part, (field, ident))| {
            let logical = self.slot(id, part).logical;
            let text = &field.key;
            // A null that the type does not allow counts as absent.
            if field.is_required && (self.default(id, part, field).is_none() || self.allows_null(&field.shape)) {
                let value = next(&members, self.seed(&field.shape, logical, text));
                return quote!(#text => #ident = ::std::option::Option::Some(#value),);
            }
            let is_nullable = matches!(field.shape, Shape::Option(_));
            let shape = if is_nullable { field.shape.clone() } else { Shape::Option(Box::new(field.shape.clone())) };
            let value = next(&members, self.seed(&shape, logical, text));
            quote!(#text => #ident = #value,)
        });
        let values = fields.iter().zip(&idents).enumerate().map(|(part, (field, ident))| {
            let text = &field.key;
            if let Some(default) = self.default(id, part, field) {
                return quote!(#ident: #ident.unwrap_or_else(|| #default));
            }
            if field.is_required { quote!(#ident: crate::#reading::required(#text, #ident)?) } else { quote!(#ident) }
        });
        let rest_name = rest.map(|(name, _)| ident(name));
        let other = if let Some((name, shape)) = rest {
            let value = next(&members, self.seed(shape, self.slot(id, fields.len()).logical, name));
            let name = ident(name);
            quote!(#name.insert(#key.into_string(), #value);)
        } else {
            quote!(#members.next_value::<::serde::de::IgnoredAny>()?;)
        };
        let rest = rest_name.iter();
        let body = if fields.is_empty() && rest_name.is_none() {
            quote! {
                while #members.next_entry::<::serde::de::IgnoredAny, ::serde::de::IgnoredAny>()?.is_some() {}
                ::std::result::Result::Ok(Self {})
            }
        } else {
            let all = values.chain(rest_name.iter().map(|name| quote!(#name)));
            quote! {
                #(let mut #idents = ::std::option::Option::None;)*
                #(let mut #rest = ::std::collections::BTreeMap::new();)*
                while let ::std::option::Option::Some(#key) = #members.next_key::<crate::#reading::Name<'_>>()? {
                    match #key.as_str() {
                        #(#arms)*
                        _ => { #other }
                    }
                }
                ::std::result::Result::Ok(Self { #(#all),* })
            }
        };
        let deserialize = deserialize(&name, &quote!(crate::#reading::object(deserializer)));
        let allow = idents.iter().any(|ident| is_without_letters(&ident.to_string())).then(
            || quote!(#[allow(clippy::just_underscores_and_digits, reason = "property names come from the schema")]),
        );
        quote! {
            #deserialize

            #allow
            impl crate::#reading::Object for #name {
                fn read<'de, A: ::serde::de::MapAccess<'de>>(mut #members: A) -> ::std::result::Result<Self, A::Error> {
                    #body
                }
            }
        }
    }

    /// An expression for the default of the property with the index `part`.
    pub(super) fn default(&self, id: DefinitionId, part: usize, field: &Field) -> Option<TokenStream> {
        let text = property_default(&self.types.definitions()[id], part)?.to_string();
        let seed = self.seed(&field.shape, self.slot(id, part).logical, &field.key);
        let (reading, seed) = (ident(&self.reading), seed.unwrap_or_else(|| quote!(::std::marker::PhantomData)));
        Some(quote!(crate::#reading::default(#seed, #text)))
    }

    fn allows_null(&self, shape: &Shape) -> bool {
        let is_nullable = |shape: &Shape| matches!(shape, Shape::Option(_) | Shape::Any(_) | Shape::Null);
        let Shape::Named(id) = shape else { return is_nullable(shape) };
        let kind = &self.types.definitions()[*id].kind;
        matches!(kind, Kind::OneOf(_) | Kind::Wrapper(_)) && kind.shapes().any(is_nullable)
    }

    /// Deserializes a string enum.
    pub(super) fn read_text(&self, name: &str, texts: &[(String, String)]) -> TokenStream {
        let (name, reading) = (ident(name), ident(&self.reading));
        let pairs = texts.iter().map(|(text, variant)| {
            let variant = ident(variant);
            quote!((#text, Self::#variant))
        });
        deserialize(&name, &quote!(crate::#reading::text(deserializer, &[#(#pairs),*])))
    }

    /// Deserializes a newtype.
    pub(super) fn read_wrapper(&self, name: &str, shape: &Shape, logical: Option<LogicalType>) -> TokenStream {
        let value = if let Some(seed) = self.seed(shape, logical, name) {
            quote!(::serde::de::DeserializeSeed::deserialize(#seed, deserializer))
        } else {
            quote!(::serde::Deserialize::deserialize(deserializer))
        };
        deserialize(&ident(name), &quote!(#value.map(Self)))
    }

    /// Deserializes a union as the branch that matches the value.
    pub(super) fn read_branch(
        &self,
        id: DefinitionId,
        variants: &[proc_macro2::Ident],
        shapes: &[&Shape],
    ) -> TokenStream {
        let definition = &self.types.definitions()[id];
        let (name, reading) = (ident(&definition.name), ident(&self.reading));
        let read = shapes.iter().map(|shape| {
            let seed = self.seed(shape, None, "").unwrap_or_else(|| quote!(::std::marker::PhantomData));
            quote!(crate::#reading::branch::of(#seed, &value)?)
        });
        let mut branches: Vec<_> =
            variants.iter().zip(read).map(|(variant, value)| quote!(Self::#variant(#value))).collect();
        if let Some(tag) = union_tag(definition) {
            branches = tag.values.iter().map(|(_, index)| branches[*index].clone()).collect();
        }
        let Some((last, others)) = branches.split_last() else { return TokenStream::new() };
        let numbers = (0..others.len()).map(Literal::usize_unsuffixed);
        let value = if others.is_empty() {
            last.clone()
        } else {
            quote! {
                match crate::#reading::branch::position::<Self, D::Error>(&value)? {
                    #(#numbers => #others,)*
                    _ => #last,
                }
            }
        };
        let body = quote! {
            let value: ::serde_json::Value = ::serde::Deserialize::deserialize(deserializer)?;
            ::std::result::Result::Ok(#value)
        };
        deserialize(&name, &body)
    }

    /// The constraints used for branch selection, if the type occurs in a union.
    pub(super) fn form(&self, id: DefinitionId) -> Option<TokenStream> {
        if !self.branches.contains(&id) {
            return None;
        }
        let definition = &self.types.definitions()[id];
        let (name, reading) = (ident(&definition.name), ident(&self.reading));
        let branch = quote!(crate::#reading::branch);
        let form = match &definition.kind {
            Kind::Wrapper(shape) => self.form_of(id, shape),
            Kind::Enum(texts) => quote!(#branch::Form::Texts(&[#(#texts),*])),
            Kind::OneOf(branches) => {
                let forms: Vec<_> = branches.iter().map(|(_, shape)| self.form_of(id, shape)).collect();
                if let Some(Tag { property, values }) = union_tag(definition) {
                    let (texts, forms): (Vec<_>, Vec<_>) = values.iter().map(|(text, at)| (text, &forms[*at])).unzip();
                    quote!(#branch::Form::Tagged(#property, &[#((#texts, #forms)),*]))
                } else {
                    quote!(#branch::Form::OneOf(&[#(#forms),*]))
                }
            }
            Kind::Struct { fields, rest, is_closed } => {
                let members = fields.iter().enumerate().map(|(part, field)| {
                    let (key, form) = (&field.key, self.form_of(id, &field.shape));
                    let is_required = field.is_required && property_default(definition, part).is_none();
                    quote!(#branch::Member { name: #key, is_required: #is_required, form: #form })
                });
                let rest = rest.as_ref().map_or_else(|| quote!(#branch::Form::Any), |(_, rest)| self.form_of(id, rest));
                let others = if *is_closed {
                    quote!(::std::option::Option::None)
                } else {
                    quote!(::std::option::Option::Some(&#rest))
                };
                quote!(#branch::Form::Object(&[#(#members),*], #others))
            }
        };
        Some(quote! {
            impl #branch::Formed for #name {
                fn form() -> &'static #branch::Form {
                    static FORM: #branch::Form = #form;
                    &FORM
                }
            }
        })
    }

    fn form_of(&self, owner: DefinitionId, shape: &Shape) -> TokenStream {
        let reading = ident(&self.reading);
        let form = quote!(crate::#reading::branch::Form);
        let inner = |inner: &Shape| self.form_of(owner, inner);
        match shape {
            Shape::Any(_) => quote!(#form::Any),
            Shape::Null => quote!(#form::Null),
            Shape::Bool => quote!(#form::Bool),
            Shape::Signed => quote!(#form::Signed),
            Shape::Unsigned => quote!(#form::Unsigned),
            Shape::Number => quote!(#form::Number),
            Shape::Text => quote!(#form::Text),
            Shape::List(items) => {
                let items = inner(items);
                quote!(#form::List(&#items))
            }
            Shape::Map(values) => {
                let values = inner(values);
                quote!(#form::Map(&#values))
            }
            Shape::Option(value) => {
                let value = inner(value);
                quote!(#form::Nullable(&#value))
            }
            Shape::Named(id) => {
                let path = self.path(owner, *id);
                quote!(#form::Of(<#path as crate::#reading::branch::Formed>::form))
            }
        }
    }

    /// The `DeserializeSeed` for a value that contains logical types, or integers, of which `serde` rejects `3.0`.
    fn seed(&self, shape: &Shape, logical: Option<LogicalType>, property: &str) -> Option<TokenStream> {
        let reading = ident(&self.reading);
        Some(match shape {
            Shape::Text if logical.is_some() => quote!(::topology_codec::text::json_schema::string(#property)),
            Shape::Signed | Shape::Unsigned if logical.is_some() => {
                quote!(::topology_codec::text::json_schema::integer(#property, crate::#reading::number::Signed))
            }
            Shape::Signed => quote!(crate::#reading::number::Signed),
            Shape::Unsigned => quote!(crate::#reading::number::Unsigned),
            Shape::List(inner) => {
                let inner = self.seed(inner, logical, property)?;
                quote!(crate::#reading::List(#inner))
            }
            Shape::Map(inner) => {
                let inner = self.seed(inner, logical, property)?;
                quote!(crate::#reading::Map(#inner))
            }
            Shape::Option(inner) => {
                let inner = self.seed(inner, logical, property)?;
                quote!(crate::#reading::Nullable(#inner))
            }
            _ => return None,
        })
    }
}

/// An expression that reads the next value from the map `members`.
fn next(members: &proc_macro2::Ident, seed: Option<TokenStream>) -> TokenStream {
    seed.map_or_else(|| quote!(#members.next_value()?), |seed| quote!(#members.next_value_seed(#seed)?))
}

fn is_without_letters(name: &str) -> bool {
    name.chars().all(|letter| letter == '_' || letter.is_ascii_digit())
}

fn deserialize(name: &proc_macro2::Ident, body: &TokenStream) -> TokenStream {
    quote! {
        impl<'de> ::serde::Deserialize<'de> for #name {
            fn deserialize<D: ::serde::Deserializer<'de>>(deserializer: D) -> ::std::result::Result<Self, D::Error> {
                #body
            }
        }
    }
}
