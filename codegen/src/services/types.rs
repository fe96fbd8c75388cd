//! The Rust types of payloads and fields, as generated services name them.

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use schema::Format;
use schema::avro::{Logical, TypeId};
use topology::internal::ir::{Payload, SchemaId, Side, Topic, TopicId};
use topology::internal::rust::{RustType, TypePath};

use super::names::{Names, ident};
use crate::internal::events::value::codec_name;

/// How the types of the events crate are named: through a glob import, or qualified with `events::`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Paths {
    Glob,
    Qualified,
}

impl Names<'_> {
    /// The runtime's marker type for a payload's format, qualified with `format::`.
    pub(super) fn format(&self, payload: Payload) -> TokenStream {
        match payload {
            Payload::Nothing => quote!(format::Nothing),
            Payload::Bytes => quote!(format::Bytes),
            Payload::String => quote!(format::Utf8),
            Payload::Int => quote!(format::Int),
            Payload::Long => quote!(format::Long),
            Payload::Schema(schema) => {
                let marker = ident(match self.topology[schema].format() {
                    Format::Avro => "Avro",
                    Format::Protobuf => "Protobuf",
                    Format::Json => "Json",
                });
                let record = self.owned(payload);
                quote!(format::#marker<#record>)
            }
            Payload::OneOf(_) => {
                let choice = self.owned(payload);
                quote!(format::OneOf<#choice>)
            }
        }
    }

    /// The marker type for keys, in topics and in state stores.
    pub(super) fn key_format(&self, key: Payload) -> TokenStream {
        if !self.topology.is_plain_key(key) {
            return self.format(key);
        }
        let record = self.owned(key);
        quote!(format::PlainKey<#record>)
    }

    /// The application's type for the values of a topic. Only producers and consumers use it.
    pub(crate) fn application_type(&self, value: Payload) -> Option<TokenStream> {
        let Payload::Schema(schema) = value else { return None };
        self.catalog.application_type(schema).map(path)
    }

    /// The marker type for the values of a declared topic in a producer or a consumer, without its tombstones.
    pub(super) fn value_format(&self, topic: &Topic) -> TokenStream {
        let format = self.generated_value_format(topic);
        match self.application_type(topic.value.value) {
            Some(own) => quote!(format::Serde<#format, #own>),
            None => format,
        }
    }

    /// As [`value_format`](Self::value_format), in a processor, whose expressions need the generated type.
    pub(super) fn generated_value_format(&self, topic: &Topic) -> TokenStream {
        if !topic.is_unframed(Side::Value) {
            return self.format(topic.value.value);
        }
        let record = self.owned(topic.value.value);
        match self.topology.plain_message(topic) {
            Some(_) => quote!(format::PlainProtobuf<#record>),
            None if topic.has_double_values => quote!(format::Double<#record>),
            None if self.topology.type_header(topic).is_some() => quote!(format::PlainOneOf<#record>),
            None => quote!(format::PlainJson<#record>),
        }
    }

    /// The type of a payload in a message.
    pub(crate) fn owned(&self, payload: Payload) -> TokenStream {
        match payload {
            Payload::Nothing => quote!(()),
            Payload::Bytes => quote!(Vec<u8>),
            Payload::String => quote!(String),
            Payload::Int => quote!(i32),
            Payload::Long => quote!(i64),
            Payload::Schema(schema) => self.schema(schema),
            Payload::OneOf(choice) => self.catalog.choice(choice).map_or_else(unsupported, path),
        }
    }

    /// The type of a topic's keys in a message: an `Option` where a key may be null.
    pub(crate) fn topic_key(&self, topic: TopicId) -> TokenStream {
        let topic = &self.topology[topic];
        let key = self.owned(topic.key.value);
        if topic.has_null_keys() { quote!(Option<#key>) } else { key }
    }

    /// The type of a topic's values in a message: an `Option` where a value may be null.
    pub(crate) fn topic_value(&self, topic: TopicId) -> TokenStream {
        let topic = &self.topology[topic];
        let value = self.application_type(topic.value.value).unwrap_or_else(|| self.owned(topic.value.value));
        if topic.tombstones { quote!(Option<#value>) } else { value }
    }

    pub(super) fn borrowed(&self, payload: Payload) -> TokenStream {
        match payload {
            Payload::Bytes => quote!(&[u8]),
            Payload::String => quote!(&str),
            _ => {
                let owned = self.owned(payload);
                quote!(&#owned)
            }
        }
    }

    /// A payload's type in user-facing signatures: numbers by value, anything else borrowed.
    pub(super) fn passed(&self, payload: Payload) -> TokenStream {
        match payload {
            Payload::Int | Payload::Long => self.owned(payload),
            _ => self.borrowed(payload),
        }
    }

    /// A named type of the events crate, qualified with `events::`.
    pub(crate) fn record(&self, id: TypeId) -> TokenStream {
        path(self.types.path(id))
    }

    /// The record type of a schema, qualified with `events::`.
    pub(crate) fn schema(&self, schema: SchemaId) -> TokenStream {
        self.catalog.schema(schema).map_or_else(unsupported, path)
    }

    /// The type of a payload in a module that glob-imports the events crate; `None` if the payload has no schema.
    pub(super) fn in_glob(&self, payload: Payload) -> Option<TokenStream> {
        let path = match payload {
            Payload::Schema(schema) => self.catalog.schema(schema),
            Payload::OneOf(choice) => self.catalog.choice(choice),
            _ => return None,
        };
        Some(path.map_or_else(unsupported, in_glob))
    }

    /// The codec's type for a logical type, if the events crate re-exports it: not if a schema type has its name.
    pub(crate) fn reexported_type(&self, logical: Logical) -> Option<Ident> {
        let name = codec_name(logical);
        let takes = |path: &TypePath| path.at_root && path.ident == name;
        let is_taken = self.topology.avro.iter().any(|(id, _)| takes(self.types.path(id)))
            || self.types.unions().flat_map(|(_, union)| union.paths()).any(takes);
        (!is_taken).then(|| ident(name))
    }

    fn logical(&self, logical: Logical, paths: Paths) -> TokenStream {
        let path = self.reexported_type(logical).filter(|_| paths == Paths::Glob).map_or_else(
            || {
                let name = ident(codec_name(logical));
                quote!(::topology_runtime::codec::#name)
            },
            |name| quote!(#name),
        );
        match logical {
            Logical::Decimal { scale, .. } => {
                let scale = Literal::u32_unsuffixed(scale);
                quote!(#path<#scale>)
            }
            _ => path,
        }
    }

    /// The type of a field or of its elements, in a module that glob-imports the events crate.
    pub(crate) fn rust_type(&self, rust_type: &RustType) -> TokenStream {
        self.written(rust_type, Paths::Glob)
    }

    /// The type of a field or of its elements, qualified with `events::` so that no import can shadow it.
    pub(super) fn qualified(&self, rust_type: &RustType) -> TokenStream {
        self.written(rust_type, Paths::Qualified)
    }

    fn written(&self, rust_type: &RustType, paths: Paths) -> TokenStream {
        let named = if paths == Paths::Glob { in_glob } else { path };
        match rust_type {
            RustType::Unit => quote!(()),
            RustType::Bool => quote!(bool),
            RustType::I32 => quote!(i32),
            RustType::I64 => quote!(i64),
            RustType::F32 => quote!(f32),
            RustType::F64 => quote!(f64),
            RustType::Bytes => quote!(Vec<u8>),
            RustType::String => quote!(String),
            RustType::Logical(logical) => self.logical(*logical, paths),
            RustType::Option(inner, _) => {
                let inner = self.written(inner, paths);
                quote!(Option<#inner>)
            }
            RustType::Vec(inner) => {
                let inner = self.written(inner, paths);
                quote!(Vec<#inner>)
            }
            RustType::Map(inner) => {
                let inner = self.written(inner, paths);
                quote!(::std::collections::BTreeMap<String, #inner>)
            }
            RustType::Boxed(inner) => {
                let inner = self.written(inner, paths);
                quote!(Box<#inner>)
            }
            RustType::Named(id) => named(self.types.path(*id)),
            RustType::Union(id) => {
                let union = self.types.union(*id);
                let path = named(&union.path);
                if union.null.is_some() { quote!(Option<#path>) } else { path }
            }
        }
    }
}

/// A generated type, qualified with `events::`.
pub(crate) fn path(path: &TypePath) -> TokenStream {
    let segments = path.segments().map(ident);
    quote!(events::#(#segments)::*)
}

fn in_glob(path: &TypePath) -> TokenStream {
    if path.at_root {
        let name = ident(&path.ident);
        return quote!(#name);
    }
    let path = self::path(path);
    quote!(crate::#path)
}

/// A `compile_error!` in type position that states the reason.
fn unsupported() -> TokenStream {
    quote!(::core::compile_error!("records of this schema have no generated type"))
}
