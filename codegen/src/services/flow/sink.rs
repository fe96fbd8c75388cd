//! Sinks: selects the topic and the partition of a record, and produces it.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::internal::ir::{ChoiceId, Payload, Sink, StageId, TopicId};

use super::Flow;
use crate::internal::events::one_of::alternatives;
use crate::internal::services::names::{Names, ident};

impl Flow<'_> {
    pub(super) fn sink(&self, index: usize, from: StageId, sink: &Sink) -> TokenStream {
        let names: Vec<String> =
            sink.topics.iter().map(|topic| format!("`{}`", self.names.topology[topic.value].name)).collect();
        let (what, body) = match sink.choice {
            None if sink.routes_by_type() => ("each record by its type to one of", self.routed(index, from, sink)),
            None => ("to the topic", self.write(index, from, sink, sink.topics[0].value)),
            Some(_) => ("each record to one of", self.chosen(index, from, sink, &names.join(", "))),
        };
        let doc = format!(" Stage `{}`: writes {what} {}.", self.name(index), names.join(", "));
        let is_routed = !self.names.topology.routed_sources(self.processor, &self.processor.flow[index]).is_empty();
        let event = if self.properties[index].tombstones { quote!(event) } else { quote!(Some(event)) };
        let is_routed = is_routed && !self.consumes_retractions(index);
        let body = if is_routed { quote!(output.routing(#event, |output| { #body })) } else { body };
        self.stage_function(index, &doc, &body)
    }

    /// Writes a record to a dynamically chosen topic. A tombstone goes to every candidate that allows tombstones, since
    /// the deleted record may be in any of them.
    fn chosen(&self, index: usize, from: StageId, sink: &Sink, listed: &str) -> TokenStream {
        let unlisted = format!("stage `{}` chose topic `{{other}}`, but can write only to {listed}", self.name(index));
        let names = sink.topics.iter().map(|topic| self.names.topology[topic.value].name.as_str());
        let write: Vec<TokenStream> =
            sink.topics.iter().map(|topic| self.write(index, from, sink, topic.value)).collect();
        let call = self.call_expression(index, from);
        let arms = quote!(#(#names => { #write })* other => Err(HandlerError::reject(format!(#unlisted))),);
        if !self.properties[index].tombstones {
            return quote!(match #call.as_ref() { #arms });
        }
        let deletions = self.deletions(index, sink, |topic| self.send(index, from, topic));
        quote! {
            let Some(chosen) = event.map(|event| #call) else {
                #deletions
                return Ok(());
            };
            match chosen.as_ref() { #arms }
        }
    }

    /// Writes a record to the topic that has its type.
    fn routed(&self, index: usize, from: StageId, sink: &Sink) -> TokenStream {
        let (stage, topology) = (self.processor.stage(from), self.names.topology);
        let Payload::OneOf(choice) = stage.value else { return TokenStream::new() };
        let types = self.names.owned(stage.value);
        let arms = alternatives(topology, &self.names.catalog, choice).into_iter().filter_map(|alternative| {
            let (topic, variant) =
                (*topology.topics_with(sink, alternative.schema).first()?, ident(&alternative.variant));
            let send = SendCall::new(self, from, topic, Payload::Schema(alternative.schema), false);
            let write = if topology[topic].tombstones { send.value() } else { send.plain() };
            Some(quote!(#types::#variant(event) => { #write }))
        });
        let (write, partition_and_headers) =
            (quote!(match event { #(#arms)* }), self.partition_and_headers(index, from, sink));
        let write = if partition_and_headers.is_empty() {
            write
        } else {
            quote!(let sent = #write; sent?; #(#partition_and_headers)* Ok(()))
        };
        if !self.properties[index].tombstones {
            return write;
        }
        let deletions = self.deletions(index, sink, |topic| SendCall::new(self, from, topic, Payload::Nothing, false));
        quote! {
            let Some(event) = event else {
                #deletions
                return Ok(());
            };
            #write
        }
    }

    /// The statements that write a tombstone to every compacted topic of a sink, or drop it if there is none.
    fn deletions(&self, index: usize, sink: &Sink, send: impl Fn(TopicId) -> SendCall) -> TokenStream {
        let compacted = sink.topics.iter().filter(|topic| self.names.topology[topic.value].tombstones);
        let deletions: TokenStream = compacted.map(|topic| send(topic.value).deletion()).collect();
        if deletions.is_empty() { self.dropped(index, "Tombstone") } else { deletions }
    }

    fn send(&self, index: usize, from: StageId, topic: TopicId) -> SendCall {
        let value = self.processor.stage(from).value;
        SendCall::new(self, from, topic, value, self.processor.writes_updates(StageId(index)))
    }

    /// Writes a record to a topic, with the partition and the headers that the sink gives it. A tombstone gets neither.
    fn write(&self, index: usize, from: StageId, sink: &Sink, topic: TopicId) -> TokenStream {
        let (node, send) = (&self.names.topology[topic], self.send(index, from, topic));
        let write = match (self.properties[index].tombstones, node.tombstones) {
            (false, false) => send.plain(),
            (false, true) => send.value(),
            (true, false) => send.value_or_nothing(&self.dropped(index, "Tombstone")),
            (true, true) => send.value_or_tombstone(),
        };
        let partition_and_headers = self.partition_and_headers(index, from, sink);
        if partition_and_headers.is_empty() {
            return write;
        }
        let value = self.properties[index].tombstones.then(|| quote!(let Some(event) = event else { return Ok(()) };));
        quote!(#write?; #value #(#partition_and_headers)* Ok(()))
    }

    /// The statements that set the partition and the headers of the last record.
    fn partition_and_headers(&self, index: usize, from: StageId, sink: &Sink) -> Vec<TokenStream> {
        let arguments = self.arguments(index, from);
        let partition = sink.partition.as_ref().map(|_| {
            let function = self.stages.partition(index);
            quote!(output.select_partition(expressions::#function(#arguments));)
        });
        let headers = self.processor.flow[index].headers.iter().enumerate().map(|(position, header)| {
            let (name, function) = (header.field.value.as_str(), self.stages.field(index, position));
            quote!(output.header(#name, expressions::#function(#arguments));)
        });
        partition.into_iter().chain(headers).collect()
    }
}

/// Builds the calls that produce to a topic.
struct SendCall {
    constant: Ident,
    /// The call that lets the topic accept a null key.
    optional_keys: Option<TokenStream>,
    key_format: TokenStream,
    value_format: TokenStream,
    key: TokenStream,
    event: TokenStream,
    /// `send`, or `update` if a record supersedes the previous one.
    method: Ident,
}

impl SendCall {
    fn new(flow: &Flow<'_>, from: StageId, topic: TopicId, value: Payload, is_update: bool) -> Self {
        let (names, key) = (flow.names, flow.processor.stage(from).key);
        let node = &names.topology[topic];
        let is_optional = flow.optional_keys[from.0] && node.key.value != Payload::Nothing;
        let argument = |name: &str, input: Payload, payload: Payload| {
            let name = ident(name);
            match payload {
                Payload::Nothing => quote!(&()),
                Payload::OneOf(choice) if input != payload => one_of(names, &name, input, choice),
                _ => quote!(#name),
            }
        };
        Self {
            constant: names.constant(topic),
            optional_keys: is_optional.then(|| quote!(.with_optional_keys())),
            key_format: names.key_format(node.key.value),
            value_format: names.generated_value_format(node),
            key: argument("key", key, node.key.value),
            event: argument("event", value, node.value.value),
            method: ident(if is_update { "update" } else { "send" }),
        }
    }

    fn plain(&self) -> TokenStream {
        let Self { constant, optional_keys, key, event, method, .. } = self;
        quote!(output.#method(&topics::#constant #optional_keys, #key, #event))
    }

    fn value(&self) -> TokenStream {
        let Self { key, event, method, .. } = self;
        let values = self.values();
        quote! {
            #values
            output.#method(&VALUES, #key, #event)
        }
    }

    fn value_or_nothing(&self, dropped: &TokenStream) -> TokenStream {
        let plain = self.plain();
        quote! {
            match event {
                Some(event) => #plain,
                None => { #dropped Ok(()) }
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
fn one_of(names: &Names<'_>, name: &Ident, input: Payload, choice: ChoiceId) -> TokenStream {
    let target = names.owned(Payload::OneOf(choice));
    let Payload::OneOf(source) = input else { return quote!(&#target::from(::core::clone::Clone::clone(#name))) };
    let source_type = names.owned(input);
    let variants = alternatives(names.topology, &names.catalog, source);
    let variants = variants.iter().map(|alternative| ident(&alternative.variant));
    quote!(&match #name { #(#source_type::#variants(value) => #target::from(::core::clone::Clone::clone(value)),)* })
}
