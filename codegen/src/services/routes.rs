//! The module of a consumer that routes each topic's records to its handler method.

use std::collections::BTreeSet;

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{Consumer, Service, TopicId};
use topology::internal::rust::ident::{self as rust_ident, upper_camel_case};

use super::names::{Names, ident};
use super::preamble;

/// Generates `routes.rs`: one type for each topic, which wraps the user's handler.
pub(super) fn module(names: &Names<'_>, service: &Service, consumer: &Consumer) -> syn::File {
    let title = format!(
        " Routes the records of each topic to the matching method of [`{}`](crate::{0}).",
        preamble::service_type(&service.name)
    );
    let has_records = consumer.topics.iter().any(|topic| names.has_records(topic.value));
    let events = has_records.then(|| {
        quote!(
            use crate::events;
        )
    });
    let types = types(names, consumer);
    let routes =
        consumer.topics.iter().zip(&types).map(|(topic, name)| route(names, service, consumer, (topic.value, name)));
    let handler = preamble::service_type(&service.name);
    let forwards = consumer.topics.iter().map(|topic| forward(names, service, consumer, topic.value));
    parse_quote! {
        #![doc = #title]

        use std::sync::Arc;

        #events
        use topology_runtime::format;

        #(#routes)*

        impl<H: crate::#handler> crate::#handler for Arc<H> {
            #(#forwards)*
        }
    }
}

/// The method with which an `Arc` passes the records of a topic to the handler that it holds.
fn forward(names: &Names<'_>, service: &Service, consumer: &Consumer, topic: TopicId) -> TokenStream {
    let (method, (name, message)) = (names.handler(topic), input(names, consumer, topic));
    let output = (!consumer.produces.is_empty()).then(|| preamble::output_type(&service.name));
    let (parameter, argument) = output.map(|output| (quote!(output: crate::#output<'_>,), quote!(, output))).unzip();
    quote! {
        fn #method(
            &self,
            #name: #message,
            context: &topology_runtime::Context,
            #parameter
        ) -> impl Future<Output = Result<(), topology_runtime::HandlerError>> + Send {
            H::#method(self, #name, context #argument)
        }
    }
}

/// The name and the type of the parameter with the records.
fn input(names: &Names<'_>, consumer: &Consumer, topic: TopicId) -> (TokenStream, TokenStream) {
    let (key, value) = (names.topic_key(topic), names.topic_value(topic));
    let message = quote!(topology_runtime::Message<#key, #value>);
    if consumer.batch.is_some() { (quote!(messages), quote!(Vec<#message>)) } else { (quote!(message), message) }
}

/// The names of the route types, in the order of the consumer's topics: `PaymentsRoute`.
pub(super) fn types(names: &Names<'_>, consumer: &Consumer) -> Vec<Ident> {
    let topics: Vec<&str> = consumer.topics.iter().map(|topic| names.topology[topic.value].name.as_str()).collect();
    let types = rust_ident::allocate(&topics, |name| upper_camel_case(&format!("{name}-route")), &BTreeSet::new());
    types.iter().map(|name| ident(name)).collect()
}

fn route(names: &Names<'_>, service: &Service, consumer: &Consumer, (topic, route): (TopicId, &Ident)) -> TokenStream {
    let node = &names.topology[topic];
    let (method, handler) = (names.handler(topic), preamble::service_type(&service.name));
    let (key, value) = (names.key_format(node.key.value), names.value_format(node));
    let value = if node.tombstones { quote!(format::Nullable<#value>) } else { value };
    let key = if node.has_null_keys() { quote!(format::Nullable<#key>) } else { key };
    let (name, message) = input(names, consumer, topic);
    let implemented = if consumer.batch.is_some() { quote!(BatchHandler) } else { quote!(Handler) };
    let doc = format!(" The route for `{}`.", node.name);
    let (parameter, argument) = if consumer.produces.is_empty() {
        (quote!(_), TokenStream::new())
    } else {
        let output = preamble::output_type(&service.name);
        (quote!(output), quote!(, crate::#output::new(output)))
    };
    quote! {
        #[doc = #doc]
        pub(crate) struct #route<H>(pub(crate) Arc<H>);

        impl<H: crate::#handler> topology_runtime::#implemented<#key, #value> for #route<H> {
            fn handle(
                &self,
                #name: #message,
                context: &topology_runtime::Context,
                #parameter: &mut topology_runtime::Output,
            ) -> impl Future<Output = Result<(), topology_runtime::HandlerError>> + Send {
                H::#method(&self.0, #name, context #argument)
            }
        }
    }
}
