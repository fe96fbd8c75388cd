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
    parse_quote! {
        #![doc = #title]

        use std::sync::Arc;

        #events
        use topology_runtime::format;

        #(#routes)*
    }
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
    let (owned_key, owned_value) = (names.topic_key(topic), names.topic_value(topic));
    let message = quote!(topology_runtime::Message<#owned_key, #owned_value>);
    let (implemented, name, message) = match consumer.batch {
        None => (quote!(Handler), quote!(message), message),
        Some(_) => (quote!(BatchHandler), quote!(messages), quote!(Vec<#message>)),
    };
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
                self.0.#method(#name, context #argument)
            }
        }
    }
}
