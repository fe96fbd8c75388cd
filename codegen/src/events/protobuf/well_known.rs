//! The JSON mapping of well-known types, which are foreign to the generated crate. Only types in use get one.

use std::collections::BTreeSet;

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse_quote;

use crate::internal::events::source::ident;

/// Generates the module that implements `Form` for these `prost-types` messages.
pub(super) fn module(messages: &BTreeSet<String>) -> syn::File {
    let values = ["ListValue", "Struct", "Value"];
    let has_values = messages.iter().any(|name| values.contains(&name.as_str()));
    let others = messages.iter().filter(|name| !values.contains(&name.as_str()));
    let forms = others.map(|name| match name.as_str() {
        "Timestamp" | "Duration" => as_text(name),
        "FieldMask" => field_mask(),
        "Any" => any(),
        "NullValue" => null(),
        _ => encoded(name),
    });
    let values = has_values.then(self::values);
    let has_plain = messages.iter().any(|name| !["Duration", "NullValue", "Timestamp"].contains(&name.as_str()));
    let plain = has_plain.then(|| {
        quote!(
            use ::topology_codec::text::message::Plain;
        )
    });
    parse_quote! {
        #![doc = " The JSON mapping of well-known Protobuf types."]

        use ::topology_codec::serde::{Deserializer, Serializer};
        use ::topology_codec::text::message::Form;
        #plain

        #[doc = " The JSON representation of well-known types."]
        pub(crate) struct WellKnown;

        #(#forms)*

        #values
    }
}

/// Implements `Form` for a type. `write` can use `value` and `serializer`, and `read` can use `deserializer`; `others`
/// are additional functions.
fn form(rust_type: &TokenStream, write: &TokenStream, read: &TokenStream, others: Option<&TokenStream>) -> TokenStream {
    quote! {
        impl Form<#rust_type> for WellKnown {
            fn write<S: Serializer>(value: &#rust_type, serializer: S) -> Result<S::Ok, S::Error> {
                #write
            }

            fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<#rust_type, D::Error> {
                #read
            }

            #others
        }
    }
}

fn as_text(name: &str) -> TokenStream {
    let name = ident(name);
    let read = quote!(::topology_codec::text::parse(deserializer));
    form(&quote!(::prost_types::#name), &quote!(serializer.collect_str(value)), &read, None)
}

fn field_mask() -> TokenStream {
    let write = quote!(serializer.serialize_str(&::topology_codec::text::message::paths_to_text(&value.paths)));
    let read = quote! {
        let text: String = Plain::read(deserializer)?;
        Ok(::prost_types::FieldMask { paths: ::topology_codec::text::message::paths_of_text(&text) })
    };
    form(&quote!(::prost_types::FieldMask), &write, &read, None)
}

/// The payload of an `Any` stays encoded, because its type may be unknown.
fn any() -> TokenStream {
    let write = quote! {
        let ::prost_types::Any { type_url, value } = value.clone();
        Plain::write(&Any { type_url, value }, serializer)
    };
    let read = quote! {
        let Any { type_url, value } = Plain::read(deserializer)?;
        Ok(::prost_types::Any { type_url, value })
    };
    let form = form(&quote!(::prost_types::Any), &write, &read, None);
    quote! {
        #form

        #[derive(Default)]
        struct Any {
            type_url: String,
            value: Vec<u8>,
        }

        ::topology_codec::serde_as_message! { Any { "@type" type_url, "value" value, } }
    }
}

fn null() -> TokenStream {
    let write = quote! {
        let _: &i32 = value;
        serializer.serialize_unit()
    };
    let read = quote!(::topology_codec::serde::Deserialize::deserialize(deserializer).map(|()| 0));
    let others = quote! {
        fn is_unset(_: &i32) -> bool {
            true
        }

        fn null() -> Option<i32> {
            Some(0)
        }
    };
    form(&quote!(i32), &write, &read, Some(&others))
}

/// Serializes a type without a JSON mapping as its encoded bytes.
fn encoded(name: &str) -> TokenStream {
    let name = ident(name);
    let read = quote! {
        let bytes: Vec<u8> = Plain::read(deserializer)?;
        ::prost::Message::decode(&bytes[..]).map_err(::topology_codec::serde::de::Error::custom)
    };
    let write = quote!(Plain::write(&::prost::Message::encode_to_vec(value), serializer));
    form(&quote!(::prost_types::#name), &write, &read, None)
}

/// The mutually recursive types that represent arbitrary JSON.
fn values() -> TokenStream {
    let write = quote! {
        match &value.kind {
            None | Some(Kind::NullValue(_)) => serializer.serialize_unit(),
            Some(Kind::NumberValue(number)) => Plain::write(number, serializer),
            Some(Kind::StringValue(text)) => Plain::write(text, serializer),
            Some(Kind::BoolValue(value)) => Plain::write(value, serializer),
            Some(Kind::StructValue(members)) => Self::write(members, serializer),
            Some(Kind::ListValue(items)) => Self::write(items, serializer),
        }
    };
    let read = quote!(deserializer.deserialize_any(AnyJson).map(|kind| Value { kind: Some(kind) }));
    let null = quote! {
        fn null() -> Option<Value> {
            Some(Value { kind: Some(Kind::NullValue(0)) })
        }
    };
    let value = form(&quote!(Value), &write, &read, Some(&null));
    let members = form(
        &quote!(Struct),
        &quote!(Self::write(&value.fields, serializer)),
        &quote!(Self::read(deserializer).map(|fields| Struct { fields })),
        None,
    );
    let items = form(
        &quote!(ListValue),
        &quote!(Self::write(&value.values, serializer)),
        &quote!(Self::read(deserializer).map(|values| ListValue { values })),
        None,
    );
    quote! {
        use ::prost_types::value::Kind;
        use ::prost_types::{ListValue, Struct, Value};
        use ::topology_codec::serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
        use ::topology_codec::serde::de::{Error, MapAccess, SeqAccess, Visitor};

        #value
        #members
        #items

        #[doc = " Reads any JSON."]
        struct AnyJson;

        impl<'de> Visitor<'de> for AnyJson {
            type Value = Kind;

            fn expecting(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                f.write_str("any JSON")
            }

            fn visit_unit<E: Error>(self) -> Result<Kind, E> {
                Ok(Kind::NullValue(0))
            }

            fn visit_bool<E: Error>(self, value: bool) -> Result<Kind, E> {
                Ok(Kind::BoolValue(value))
            }

            fn visit_i64<E: Error>(self, number: i64) -> Result<Kind, E> {
                Ok(Kind::NumberValue(number as f64))
            }

            fn visit_u64<E: Error>(self, number: u64) -> Result<Kind, E> {
                Ok(Kind::NumberValue(number as f64))
            }

            fn visit_f64<E: Error>(self, number: f64) -> Result<Kind, E> {
                Ok(Kind::NumberValue(number))
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Kind, E> {
                Ok(Kind::StringValue(text.to_owned()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Kind, A::Error> {
                WellKnown::read(SeqAccessDeserializer::new(items)).map(Kind::ListValue)
            }

            fn visit_map<A: MapAccess<'de>>(self, members: A) -> Result<Kind, A::Error> {
                WellKnown::read(MapAccessDeserializer::new(members)).map(Kind::StructValue)
            }
        }
    }
}
