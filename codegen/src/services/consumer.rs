//! Generates the crate of a consumer: the handler trait with one method per topic, the output type, and `run`.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{Assignor, Consumer, InheritedHeaders, Reading, Service, TopicId, TypeSource};

use super::names::Names;
use super::parameter::Parameter;
use super::{Module, preamble, routes, settings};
use crate::internal::events::doc;

pub(super) fn modules(names: &Names<'_>, service: &Service, consumer: &Consumer, example: &TokenStream) -> Vec<Module> {
    vec![
        ("src/lib.rs", library(names, service, consumer, example)),
        ("src/routes.rs", routes::module(names, service, consumer)),
    ]
}

fn library(names: &Names<'_>, service: &Service, consumer: &Consumer, example: &TokenStream) -> syn::File {
    let Reading { group, start, on_error, .. } = &consumer.reading;
    let handler = preamble::service_type(&service.name);
    let usage = format!("Implement [`{handler}`], and pass it to [`run`], or to [`consumer()`] inside an application.");
    let head = names.library_head(service, &usage, example);
    let events = names.crate_exports();
    let constant = names.service_constant(&service.name);
    let settings = settings::of(names.topology, service);
    let topics: Vec<TopicId> = consumer.topics.iter().map(|topic| topic.value).collect();
    let output = (!consumer.produces.is_empty()).then(|| preamble::output_type(&service.name));
    let methods = topics.iter().map(|topic| method(names, *topic, consumer, output.as_ref()));
    let route_types = routes::types(names, consumer);
    let routes = topics.iter().zip(&route_types).map(|(topic, route)| subscription(names, consumer, *topic, route));
    let sinks: BTreeSet<TopicId> = consumer.produces.iter().map(|topic| topic.value).collect();
    let sinks = sinks.into_iter().map(|topic| names.constant(topic));
    let output = output.as_ref().map(|output| output_definition(names, service, consumer, output));
    let error_doc = format!(" {}", preamble::on_error_text(on_error));
    let guarantee = preamble::guarantee(&consumer.reading);
    let [failures, failure_topics] = preamble::failure_topics(names.topology, service).unwrap_or_default();
    let dead_letters = service.dead_letters().map(|topic| super::topics::dead_letters(names, topic.value));
    let deadline = consumer.deadline.map(|deadline| {
        let deadline = preamble::duration(deadline);
        quote!(.deadline(#deadline))
    });
    let batch_wait = consumer.batch_wait.map(preamble::duration).map(|wait| quote!(.batch_wait(#wait)));
    let concurrency = consumer.concurrency.map(|records| {
        let records = record_limit(records);
        quote!(.concurrency(#records))
    });
    let assignor = assignor(consumer);
    let inherited_headers = inherited_headers(names, consumer);
    let (broadcast, commit_doc) = if consumer.is_broadcast {
        (Some(quote!(.broadcast())), " Every instance gets all records, and commits no offsets.")
    } else {
        (None, " A record's offset is committed after its method returns `Ok`. After a crash, it may be redelivered.")
    };
    let order_doc = match consumer.concurrency {
        Some(records) => {
            format!(" Up to {records} records are handled concurrently; records with the same key stay in order.")
        }
        None => " Records are handled in order within a partition, and partitions in parallel.".to_owned(),
    };
    let (group, start, on_error) = (group.as_str(), preamble::start(*start), preamble::on_error(on_error));
    let trait_doc = format!(" The record handlers of `{}`, with one method per topic.", service.name);
    parse_quote! {
        #head

        pub mod topics;
        mod routes;

        use std::process::ExitCode;
        use std::sync::Arc;
        use std::time::Duration;

        use topology_runtime::{Consumer, OnError, ServiceInfo, Start, Then};

        #events
        pub use topology_runtime::{Context, HandlerError, Message, embed, testing};

        #constant

        #settings

        #failures

        #[doc = #trait_doc]
        #[doc = ""]
        #[doc = #order_doc]
        #[doc = #commit_doc]
        #[doc = ""]
        #[doc = #error_doc]
        pub trait #handler: Send + Sync + 'static {
            #(#methods)*
        }

        #output

        /// Runs the service until the process receives a shutdown signal or a failed record stops it.
        pub fn run(handler: impl #handler) -> ExitCode {
            consumer(handler).run()
        }

        /// Builds the service, to [`spawn`](Consumer::spawn) it in an application or to test it in a [`Harness`](testing::Harness).
        pub fn consumer(handler: impl #handler) -> Consumer {
            let handler = Arc::new(handler);
            Consumer::new(SERVICE, #group)
                #broadcast
                .start(#start)
                .on_error(#on_error)
                #guarantee
                #failure_topics
                #dead_letters
                #deadline
                #concurrency
                #batch_wait
                #assignor
                #inherited_headers
                #(#routes)*
                #(.sink(topics::#sinks))*
        }
    }
}

/// The builder call that passes a topic to its handler.
fn subscription(names: &Names<'_>, consumer: &Consumer, topic: TopicId, route: &Ident) -> TokenStream {
    let constant = names.constant(topic);
    let source = consumer.ignores_unknown_types.and_then(|_| names.topology.type_source(&names.topology[topic]));
    let filter = source.map(|source| match source {
        TypeSource::SchemaId => quote!(.ignoring_unknown_schemas()),
        TypeSource::Header(name) => quote!(.ignoring_unknown_header(#name)),
    });
    match consumer.batch {
        None => quote!(.handler(topics::#constant #filter, routes::#route(Clone::clone(&handler)))),
        Some(max_records) => {
            let max_records = record_limit(max_records);
            quote!(.batch_handler(topics::#constant #filter, #max_records, routes::#route(Clone::clone(&handler))))
        }
    }
}

fn assignor(consumer: &Consumer) -> Option<TokenStream> {
    let variant = match consumer.assignor? {
        Assignor::CooperativeSticky => return None,
        Assignor::Range => quote!(Range),
        Assignor::RoundRobin => quote!(RoundRobin),
    };
    Some(quote!(.assignor(topology_runtime::Assignor::#variant)))
}

fn inherited_headers(names: &Names<'_>, consumer: &Consumer) -> Option<TokenStream> {
    match names.topology.inherited_headers(consumer) {
        InheritedHeaders::Listed(listed) if !consumer.produces.is_empty() => {
            Some(quote!(.inherit_headers(&[#(#listed),*])))
        }
        InheritedHeaders::Listed(_) | InheritedHeaders::All => None,
    }
}

/// A record limit as a `NonZeroUsize` constant.
pub(super) fn record_limit(records: NonZeroU32) -> TokenStream {
    let records = Literal::u32_unsuffixed(records.get());
    quote!(const { std::num::NonZeroUsize::new(#records).unwrap() })
}

/// The parameter in which a handler receives the records of a topic.
pub(super) fn parameter(names: &Names<'_>, topic: TopicId, consumer: &Consumer) -> TokenStream {
    let (key, value) = (names.topic_key(topic), names.topic_value(topic));
    let message = quote!(Message<#key, #value>);
    if consumer.batch.is_some() { quote!(messages: Vec<#message>) } else { quote!(message: #message) }
}

fn method(names: &Names<'_>, topic: TopicId, consumer: &Consumer, output: Option<&Ident>) -> TokenStream {
    let node = &names.topology[topic];
    let (method, parameter) = (names.handler(topic), parameter(names, topic, consumer));
    let title = match consumer.batch {
        None => format!(" Handles a record from `{}`.", node.name),
        Some(max_records) => format!(
            " Handles up to {max_records} records from one partition of `{}`, in order. If the batch fails, its records \
             are redelivered one at a time.",
            node.name
        ),
    };
    let about = about(node.doc.as_deref());
    let tombstone =
        node.tombstones.then(|| quote!(#[doc = ""] #[doc = " A value of `None` is a tombstone: the key was deleted."]));
    let output = output.map(|output| quote!(output: #output<'_>,));
    quote! {
        #[doc = #title]
        #about
        #tombstone
        fn #method(
            &self,
            #parameter,
            context: &Context,
            #output
        ) -> impl Future<Output = Result<(), HandlerError>> + Send;
    }
}

/// The documentation of a topic, as a further paragraph of a doc comment.
pub(super) fn about(text: Option<&str>) -> Option<TokenStream> {
    let lines = doc::of(Some(text?), "");
    Some(quote!(#[doc = ""] #lines))
}

/// The output type, through which handlers produce records.
fn output_definition(names: &Names<'_>, service: &Service, consumer: &Consumer, output: &Ident) -> TokenStream {
    let title = format!(" Produces records from a handler of `{}`.", service.name);
    let sends = consumer.produces.iter().map(|topic| sends(names, topic.value));
    let delivery_doc = match consumer.batch {
        None => [
            " Records are sent after the handler returns `Ok`, with the timestamp and inherited headers of the input record.",
            " The input offset is committed once the brokers have acknowledged all of them.",
        ],
        Some(_) => [
            " Records are sent after the handler returns `Ok`, and the batch is committed once all are acknowledged.",
            " Call `follows` to give a record the timestamp and inherited headers of one input record.",
        ],
    };
    quote! {
        #[doc = #title]
        #[doc = ""]
        #(#[doc = #delivery_doc])*
        #[derive(Debug)]
        pub struct #output<'a>(&'a mut topology_runtime::Output);

        impl<'a> #output<'a> {
            pub(crate) fn new(output: &'a mut topology_runtime::Output) -> Self {
                Self(output)
            }

            #(#sends)*
        }
    }
}

/// The method that writes to a topic, and the one that deletes a key if the topic allows tombstones.
fn sends(names: &Names<'_>, topic: TopicId) -> TokenStream {
    let node = &names.topology[topic];
    let (constant, send, delete) = (names.constant(topic), names.method("send", topic), names.method("delete", topic));
    let key = Parameter::key(names, node);
    let value = Parameter::value(names, node);
    let (key_parameter, value_parameter) = (&key.declared, &value.declared);
    let (sent_key, sent_value) = (&key.sent, &value.sent);
    let title =
        format!(" Writes a record to `{}`. Use the result to set headers, a timestamp or a partition.", node.name);
    let about = about(node.doc.as_deref());
    let staged = quote!(Result<&mut topology_runtime::Staged, HandlerError>);
    if !node.tombstones {
        return quote! {
            #[doc = #title]
            #about
            pub fn #send(&mut self, #key_parameter #value_parameter) -> #staged {
                self.0.stage(&topics::#constant, #sent_key, #sent_value)
            }
        };
    }
    let delete_title =
        format!(" Writes a tombstone to `{}`, which deletes the key from tables that read the topic.", node.name);
    let (key_format, value_format) = (&key.format, &value.format);
    let as_other =
        |format: &TokenStream| quote!(topology_runtime::Topic::<#key_format, #format>::new(topics::#constant.name()));
    let (values, tombstones) = (as_other(value_format), as_other(&quote!(topology_runtime::format::Nothing)));
    quote! {
        #[doc = #title]
        #about
        pub fn #send(&mut self, #key_parameter #value_parameter) -> #staged {
            use topology_runtime::format;
            self.0.stage(&#values, #sent_key, #sent_value)
        }

        #[doc = #delete_title]
        pub fn #delete(&mut self, #key_parameter) -> #staged {
            use topology_runtime::format;
            self.0.stage(&#tombstones, #sent_key, &())
        }
    }
}
