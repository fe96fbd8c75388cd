//! The code that all generated service libraries share: crate attributes, constants and error-handling configuration.

use std::time::Duration;

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use topology::internal::ir::{FailureRole, Guarantee, OnError, Reading, Service, Start, Then, Topology};
use topology::internal::rust::ident::upper_camel_case;
use topology::name::ServiceName;

use super::names::{Names, ident};
use crate::internal::crates::{events_alias, rust_name};
use crate::internal::events::doc;
use crate::render;

/// The names that generated libraries already use, so that a service's type cannot have them.
const TAKEN: [&str; 34] = [
    "Arc",
    "Box",
    "Clone",
    "Consumer",
    "Context",
    "Copy",
    "Debug",
    "Default",
    "Delivery",
    "Drop",
    "Duration",
    "ExitCode",
    "F",
    "Fn",
    "FnOnce",
    "Fut",
    "Future",
    "HandlerError",
    "Message",
    "OnError",
    "Option",
    "Processor",
    "Producer",
    "ProducerService",
    "Result",
    "Send",
    "SendError",
    "ServiceInfo",
    "Start",
    "String",
    "Sync",
    "Then",
    "Topic",
    "Vec",
];

impl Names<'_> {
    /// The crate's documentation and lint attributes.
    pub(super) fn library_head(&self, service: &Service, usage: &str, example: &TokenStream) -> TokenStream {
        let title = format!(" The service `{}` of `{}`.", service.name, self.topology.name.value);
        let example = render::crate_example(example);
        let about = service.doc.as_deref().map(|text| {
            let lines = doc::plain_text(text.trim());
            let lines = lines.lines().map(|line| format!(" {line}"));
            quote!(#![doc = ""] #(#![doc = #lines])*)
        });
        let usage = format!(" {usage}");
        quote! {
            #![doc = #title]
            #about
            #![doc = ""]
            #![doc = #usage]
            #example
            #![forbid(unsafe_code)]
            #![allow(rustdoc::bare_urls, reason = "documentation comes from the manifest")]
        }
    }

    /// Re-exports the events crate as `events`, and the runtime, so that every type in a signature has a path.
    pub(super) fn crate_exports(&self) -> TokenStream {
        let events = ident(&rust_name(&events_alias(self.topology)));
        quote! {
         pub use #events as events;
         pub use topology_runtime as runtime;
        }
    }

    /// The `SERVICE` constant, which identifies the service to the runtime.
    pub(super) fn service_constant(&self, service: &ServiceName) -> TokenStream {
        let topology = self.topology.name.value.as_str();
        let name = service.as_str();
        quote! {
            /// The names of this service and its topology.
            pub const SERVICE: ServiceInfo = ServiceInfo { topology: #topology, name: #name };
        }
    }
}

/// The type or trait of a service: `Billing`.
pub(crate) fn service_type(service: &ServiceName) -> Ident {
    let name = upper_camel_case(service.as_str());
    if TAKEN.contains(&name.as_str()) { ident(&format!("{name}Service")) } else { ident(&name) }
}

/// The type through which the handlers of a consumer produce records: `BillingOutput`.
pub(crate) fn output_type(service: &ServiceName) -> Ident {
    ident(&format!("{}Output", service_type(service)))
}

/// The runtime's `Start`.
pub(super) fn start(start: Start) -> TokenStream {
    match start {
        Start::Earliest => quote!(Start::Earliest),
        Start::Latest => quote!(Start::Latest),
    }
}

/// The runtime's `OnError`.
pub(super) fn on_error(on_error: &OnError) -> TokenStream {
    let retries = Literal::u32_unsuffixed(on_error.retries);
    let backoff_min = duration(on_error.backoff_min);
    let backoff_max = duration(on_error.backoff_max);
    let then = match on_error.then {
        Then::Stop => quote!(Then::Stop),
        Then::Skip => quote!(Then::Skip),
        Then::DeadLetter => quote!(Then::DeadLetter),
    };
    quote!(OnError { retries: #retries, backoff_min: #backoff_min, backoff_max: #backoff_max, then: #then })
}

/// The builder call that enables exactly-once processing, if configured.
pub(super) fn guarantee(reading: &Reading) -> Option<TokenStream> {
    (reading.guarantee == Guarantee::ExactlyOnce).then(|| quote!(.exactly_once()))
}

/// The constant with the service's retry and dead-letter topics, if any, and the builder call that registers it.
pub(super) fn failure_topics(topology: &Topology, service: &Service) -> Option<[TokenStream; 2]> {
    let names = topology.failure_names(service);
    if names.is_empty() {
        return None;
    }
    let dead_letters = names.iter().find(|(_, role)| *role == FailureRole::DeadLetters);
    let dead_letters = dead_letters.map_or_else(
        || quote!(None),
        |(name, _)| {
            let name = name.as_str();
            quote!(Some(#name))
        },
    );
    let retry = names.iter().filter_map(|(name, role)| match role {
        FailureRole::DeadLetters => None,
        FailureRole::Retry(delay) => {
            let (name, delay) = (name.as_str(), duration(*delay));
            Some(quote!((#name, #delay)))
        }
    });
    let constant = quote! {
        const FAILURE_TOPICS: topology_runtime::FailureTopics =
            topology_runtime::FailureTopics { retry: &[#(#retry),*], dead_letters: #dead_letters };
    };
    Some([constant, quote!(.failure_topics(FAILURE_TOPICS))])
}

/// A sentence that describes the error policy.
pub(super) fn on_error_text(on_error: &OnError) -> String {
    let then = match on_error.then {
        Then::Stop => "the service stops, and the record is redelivered after a restart",
        Then::Skip => "it is logged and skipped",
        Then::DeadLetter => "it is sent to the dead-letter queue",
    };
    let OnError { retries, backoff_min, backoff_max, .. } = on_error;
    let later: Vec<String> = on_error.retry_topics.iter().map(|delay| format!("{delay:?}")).collect();
    let then = match later.as_slice() {
        [] => then.to_owned(),
        delays => format!(
            "it is retried through retry topics after {}, without blocking other records; then {then}",
            delays.join(", ")
        ),
    };
    match retries {
        0 => format!("A failed record is not retried in place: {then}."),
        1 => format!("A failed record is retried once, after {backoff_min:?}; then {then}."),
        _ => format!(
            "A failed record is retried up to {retries} times, with a backoff from {backoff_min:?} to \
             {backoff_max:?}; then {then}."
        ),
    }
}

pub(super) fn duration(duration: Duration) -> TokenStream {
    let whole_seconds = duration.subsec_nanos() == 0;
    if whole_seconds {
        let seconds = Literal::u64_unsuffixed(duration.as_secs());
        return quote!(Duration::from_secs(#seconds));
    }
    let millis = Literal::u64_unsuffixed(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX));
    quote!(Duration::from_millis(#millis))
}
