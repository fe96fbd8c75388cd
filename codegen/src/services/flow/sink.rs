//! Sinks: which topic and partition a record goes to, and the ways to write it there.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::ir::{ChoiceId, Payload, Sink, Stage, StageId, TopicId};

use super::Flow;
use crate::events::one_of::alternatives;
use crate::services::names::{Names, ident};

impl Flow<'_> {
    pub(super) fn sink(&self, index: usize, from: StageId, sink: &Sink) -> TokenStream {
        let names: Vec<String> =
            sink.topics.iter().map(|topic| format!("`{}`", self.names.topology[topic.value].name)).collect();
        let (what, body) = match sink.choice {
            None => ("to the topic", self.written(index, from, sink, sink.topics[0].value)),
            Some(_) => ("each record to one of", self.chosen(index, from, sink, &names.join(", "))),
        };
        let doc = format!(" Stage `{}`: writes {what} {}.", self.name(index), names.join(", "));
        self.stage_function(index, &doc, &body)
    }

    /// Writes a record to a dynamically chosen topic. A tombstone goes to every candidate that allows tombstones, since
    /// the deleted record may be in any of them.
    fn chosen(&self, index: usize, from: StageId, sink: &Sink, listed: &str) -> TokenStream {
        let unlisted = format!("stage `{}` chose topic `{{other}}`, but can write only to {listed}", self.name(index));
        let names = sink.topics.iter().map(|topic| self.names.topology[topic.value].name.as_str());
        let written: Vec<TokenStream> =
            sink.topics.iter().map(|topic| self.written(index, from, sink, topic.value)).collect();
        let call = self.call_expression(index, from);
        let arms = quote!(#(#names => { #written })* other => Err(HandlerError::reject(format!(#unlisted))),);
        if !self.facts[index].tombstones {
            return quote!(match #call.as_ref() { #arms });
        }
        let compacted = sink.topics.iter().filter(|topic| self.names.topology[topic.value].tombstones);
        let deletions = compacted.map(|topic| self.send(index, from, topic.value).deletion());
        quote! {
            let Some(chosen) = event.map(|event| #call) else {
                #(#deletions)*
                return Ok(());
            };
            match chosen.as_ref() { #arms }
        }
    }

    fn send(&self, index: usize, from: StageId, topic: TopicId) -> Send {
        Send::new(self.names, topic, self.processor.stage(from), self.processor.writes_updates(StageId(index)))
    }

    /// Writes a record to a topic, with the partition and the headers that the sink gives it. A tombstone gets neither.
    fn written(&self, index: usize, from: StageId, sink: &Sink, topic: TopicId) -> TokenStream {
        let (node, send, arguments) =
            (&self.names.topology[topic], self.send(index, from, topic), self.arguments(from));
        let written = match (self.facts[index].tombstones, node.tombstones) {
            (false, false) => send.plain(),
            (false, true) => send.value(),
            (true, false) => send.value_or_nothing(),
            (true, true) => send.value_or_tombstone(),
        };
        let partition = sink.partition.as_ref().map(|_| {
            let function = self.stages.partition(index);
            quote!(output.select_partition(expressions::#function(#arguments));)
        });
        let headers = self.processor.flow[index].headers.iter().enumerate().map(|(position, header)| {
            let (name, function) = (header.field.value.as_str(), self.stages.field(index, position));
            quote!(output.header(#name, expressions::#function(#arguments));)
        });
        let added: Vec<TokenStream> = partition.into_iter().chain(headers).collect();
        if added.is_empty() {
            return written;
        }
        let added = self.with_value(from, &quote!(#(#added)* Ok(())));
        quote!(#written?; #added)
    }
}

/// Builds the calls that produce to a topic.
struct Send {
    constant: Ident,
    key_format: TokenStream,
    value_format: TokenStream,
    key: TokenStream,
    event: TokenStream,
    /// `send`, or `update` if a record supersedes the previous one.
    method: Ident,
}

impl Send {
    fn new(names: &Names<'_>, topic: TopicId, from: &Stage, is_update: bool) -> Self {
        let node = &names.topology[topic];
        let argument = |name: &str, given: Payload, payload: Payload| {
            let name = ident(name);
            match payload {
                Payload::Nothing => quote!(&()),
                Payload::OneOf(choice) if given != payload => one_of(names, &name, given, choice),
                _ => quote!(#name),
            }
        };
        Self {
            constant: names.constant(topic),
            key_format: names.format(node.key.value),
            value_format: names.format(node.value.value),
            key: argument("key", from.key, node.key.value),
            event: argument("event", from.value, node.value.value),
            method: ident(if is_update { "update" } else { "send" }),
        }
    }

    fn plain(&self) -> TokenStream {
        let Self { constant, key, event, method, .. } = self;
        quote!(output.#method(&topics::#constant, #key, #event))
    }

    fn value(&self) -> TokenStream {
        let Self { key, event, method, .. } = self;
        let values = self.values();
        quote! {
            #values
            output.#method(&VALUES, #key, #event)
        }
    }

    fn value_or_nothing(&self) -> TokenStream {
        let plain = self.plain();
        quote! {
            match event {
                Some(event) => #plain,
                None => Ok(()),
            }
        }
    }

    fn value_or_tombstone(&self) -> TokenStream {
        let Self { key, event, method, .. } = self;
        let (values, tombstones) = (self.values(), self.tombstones());
        quote! {
            #values
            #tombstones
            match event {
                Some(event) => output.#method(&VALUES, #key, #event),
                None => output.#method(&TOMBSTONES, #key, &()),
            }
        }
    }

    fn deletion(&self) -> TokenStream {
        let (Self { key, method, .. }, tombstones) = (self, self.tombstones());
        quote!({ #tombstones output.#method(&TOMBSTONES, #key, &())?; })
    }

    fn tombstones(&self) -> TokenStream {
        let Self { constant, key_format, .. } = self;
        quote!(const TOMBSTONES: Topic<#key_format, format::Nothing> = Topic::new(topics::#constant.name());)
    }

    fn values(&self) -> TokenStream {
        let Self { constant, key_format, value_format, .. } = self;
        quote!(const VALUES: Topic<#key_format, #value_format> = Topic::new(topics::#constant.name());)
    }
}

/// Converts a record, or an enum of records, to the enum of a multi-schema topic.
fn one_of(names: &Names<'_>, name: &Ident, given: Payload, choice: ChoiceId) -> TokenStream {
    let target = names.owned(Payload::OneOf(choice));
    let Payload::OneOf(source) = given else { return quote!(&#target::from(::core::clone::Clone::clone(#name))) };
    let source_type = names.owned(given);
    let variants = alternatives(names.topology, &names.catalog, source);
    let variants = variants.iter().map(|alternative| ident(&alternative.variant));
    quote!(&match #name { #(#source_type::#variants(value) => #target::from(::core::clone::Clone::clone(value)),)* })
}
