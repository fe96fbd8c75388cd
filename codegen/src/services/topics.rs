//! The module of topic constants that every service has.

use std::collections::BTreeSet;

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{Compression, Partitioner, Payload, Service, Side, SubjectNameStrategy, Topic, TopicId};

use super::names::{Names, ident};
use crate::internal::events::doc;
use crate::internal::events::one_of::alternatives;

/// Generates `topics.rs`: one constant for each topic of a service, in manifest order.
pub(super) fn module(names: &Names<'_>, service: &Service) -> syn::File {
    let topics: BTreeSet<TopicId> = service.reads().chain(service.writes()).map(|topic| topic.value).collect();
    let title = format!(" The topics of `{}`, with the formats of their keys and values.", service.name);
    let needs_events = topics.iter().any(|id| names.has_records(*id));
    let events = needs_events.then(|| {
        quote!(
            use crate::events;
        )
    });
    let constants = topics.into_iter().map(|id| {
        let topic = &names.topology[id];
        let text = topic.name.as_str();
        let doc = doc::of(topic.doc.as_deref(), &format!("The topic `{text}`."));
        let constant = names.constant(id);
        let key = names.key_format(topic.key.value);
        // In a flow, the stages decide whether a key may be null.
        let key =
            if topic.has_null_keys() && service.processor().is_none() { quote!(format::Nullable<#key>) } else { key };
        let value =
            if service.processor().is_some() { names.generated_value_format(topic) } else { names.value_format(topic) };
        let value = if topic.tombstones { quote!(format::Nullable<#value>) } else { value };
        let subjects = [Side::Key, Side::Value].map(|side| subjects(names, topic, side));
        let version = key_version(topic);
        let nulls = nulls(names, service, id);
        let limit = max_message_bytes(topic);
        let writing = compression(names, topic).filter(|_| service.writes().any(|it| it.value == id));
        let partitioner = partitioner(topic);
        let headers = headers(names, topic);
        let calls = quote!(#(#subjects)* #version #nulls #limit #headers #partitioner #writing);
        quote!(#doc pub const #constant: Topic<#key, #value> = Topic::new(#text) #calls;)
    });
    parse_quote! {
        #![doc = #title]

        #events
        use topology_runtime::{Topic, format};

        #(#constants)*
    }
}

/// The builder call that passes the partitioner and the codec of a declared dead-letter topic.
pub(super) fn dead_letters(names: &Names<'_>, id: TopicId) -> TokenStream {
    let topic = &names.topology[id];
    let (name, partitioner, compression) = (topic.name.as_str(), partitioner(topic), compression(names, topic));
    quote!(.dead_letter_topic(topology_runtime::Topic::new(#name) #partitioner #compression))
}

/// The builder calls for a key and a value whose Avro schemas allow null at their roots.
fn nulls(names: &Names<'_>, service: &Service, topic: TopicId) -> TokenStream {
    let topology = names.topology;
    let key = topology.null_key_encoding(service, topic).map(|null| Literal::byte_string(&null)).into_iter();
    let value = topology.null_encoding(topology[topic].value.value).map(|null| Literal::byte_string(&null)).into_iter();
    quote!(#(.with_null_key(#key))* #(.with_null_value(#value))*)
}

/// Passes the constant headers of each schema, in the order of its contracts.
fn headers(names: &Names<'_>, topic: &Topic) -> Option<TokenStream> {
    let schemas = match topic.value.value {
        _ if topic.headers.is_empty() => return None,
        Payload::OneOf(choice) => {
            alternatives(names.topology, &names.catalog, choice).iter().map(|it| Some(it.schema)).collect()
        }
        Payload::Schema(schema) => vec![Some(schema)],
        _ => vec![None],
    };
    let lists = schemas.into_iter().map(|schema| {
        let pairs =
            names.topology.constant_headers(topic, schema).into_iter().map(|(name, text)| quote!((#name, #text)));
        quote!(&[#(#pairs),*])
    });
    Some(quote!(.with_headers(&[#(#lists),*])))
}

/// Passes the partitioner, unless it is the runtime's default. A reader needs it to place the state of a key.
fn partitioner(topic: &Topic) -> Option<TokenStream> {
    match topic.partitioner() {
        Partitioner::Murmur2 => None,
        Partitioner::Crc32 => Some(quote!(.with_partitioner(topology_runtime::topic::Partitioner::Crc32))),
    }
}

/// Passes the codec, unless it is the runtime's default.
fn compression(names: &Names<'_>, topic: &Topic) -> Option<TokenStream> {
    let codec = match names.topology.compression(topic) {
        Compression::Lz4 => return None,
        Compression::None => quote!(None),
        Compression::Gzip => quote!(Gzip),
        Compression::Snappy => quote!(Snappy),
        Compression::Zstd => quote!(Zstd),
    };
    Some(quote!(.with_compression(topology_runtime::topic::Compression::#codec)))
}

/// Passes the topic's `key_version`, if the manifest sets it.
pub(super) fn key_version(topic: &Topic) -> Option<TokenStream> {
    let version = Literal::u32_unsuffixed(topic.key_version()?);
    Some(quote!(.with_key_version(#version)))
}

/// Passes the topic's `max.message.bytes`, if the manifest sets it, so that producers limit their batches.
fn max_message_bytes(topic: &Topic) -> Option<TokenStream> {
    let bytes: u32 = topic.config.get("max.message.bytes")?.value.parse().ok()?;
    let bytes = Literal::u32_unsuffixed(bytes);
    Some(quote!(.with_max_message_bytes(#bytes)))
}

/// The builder call that lists the subjects of the keys or values, unless they have one type and the default subject.
fn subjects(names: &Names<'_>, topic: &Topic, side: Side) -> Option<TokenStream> {
    let payload = topic.payload(side).value;
    let has_context = |schema| names.topology.subject_name(topic, side, schema).is_some_and(|it| it.starts_with(':'));
    let is_default = topic.strategy(side) == SubjectNameStrategy::Topic
        && matches!(payload, Payload::Schema(schema) if !has_context(schema));
    if is_default || topic.is_unframed(side) {
        return None;
    }
    let schemas = match payload {
        Payload::OneOf(choice) => alternatives(names.topology, &names.catalog, choice),
        _ => return single(names, topic, side),
    };
    let subjects = schemas.iter();
    let subjects =
        subjects.map(|alternative| names.topology.subject_name(topic, side, alternative.schema).unwrap_or_default());
    let method = method(side);
    Some(quote!(.#method(&[#(#subjects),*])))
}

fn single(names: &Names<'_>, topic: &Topic, side: Side) -> Option<TokenStream> {
    let Payload::Schema(schema) = topic.payload(side).value else { return None };
    let subject = names.topology.subject_name(topic, side, schema)?;
    let method = method(side);
    Some(quote!(.#method(&[#subject])))
}

fn method(side: Side) -> Ident {
    match side {
        Side::Key => ident("with_key_subjects"),
        Side::Value => ident("with_value_subjects"),
    }
}
