//! The trait that the user implements for an event-sourced aggregate, typed by its schemas.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use syn::parse_quote;
use topology::internal::ir::{Payload, Processor, Service};
use topology::internal::rust::ident::snake_case;

use super::names::{Names, ident};
use crate::internal::events::one_of::alternatives;

pub(super) const PATH: &str = "src/aggregate.rs";

/// The Rust name of an aggregate: `Account`.
pub(super) fn aggregate(service: &Service) -> Ident {
    ident(&topology::internal::rust::aggregate(&service.name))
}

/// The name of the enum of current events, if the aggregate upcasts old events.
pub(super) fn event(service: &Service) -> Option<Ident> {
    let has_old = service.processor().is_some_and(|processor| !processor.upcasts().is_empty());
    has_old.then(|| quote::format_ident!("{}Event", aggregate(service)))
}

/// Generates the module; `None` unless the processor is an event-sourced aggregate.
pub(super) fn module(names: &Names<'_>, service: &Service) -> Option<syn::File> {
    let processor = service.processor()?;
    let (stage, state) = processor.aggregate()?;
    let commands = processor.inputs(stage).next()?;
    let name = aggregate(service);
    let (id, command) = (unborrowed(names, stage.key), unborrowed(names, commands.value));
    let upcasts = event(service).map(|event| Upcasts::of(names, processor, stage.value, &name, event));
    let (event, borrowed_event) = match &upcasts {
        Some(Upcasts { event, .. }) => (quote!(#event), quote!(#event)),
        None => (names.owned(stage.value), unborrowed(names, stage.value)),
    };
    let (methods, events) = upcasts.map(|upcasts| (upcasts.methods, upcasts.definition)).unzip();
    let owned = names.owned(state);
    let is_whole = super::flow::is_whole(names, state);
    let stored_state = if is_whole { quote!(stream::Whole<#owned>) } else { owned.clone() };
    let (borrowed, unwrapped, wrapper) = if is_whole {
        (quote!(state.map(|state| &state.0)), quote!(state.map(|state| state.0)), quote!(stream::Whole))
    } else {
        (quote!(state), quote!(state), TokenStream::new())
    };
    let evolved = quote!(<Self as Aggregate>::evolve(#unwrapped, event));
    let evolved = if is_whole { quote!(#wrapper(#evolved)) } else { evolved };
    let title = format!(" The decider of the aggregate `{}`.", service.name);
    let about =
        format!(" The aggregate `{}`. It is implemented in `{}`.", service.name, processor.functions.as_ref()?.path);
    Some(parse_quote! {
        #![doc = #title]
        #![allow(unused_imports, reason = "not every payload has a generated event type")]

        use crate::events;
        use topology_runtime::stream::{self, Rejection};

        #[doc = #about]
        #[derive(Clone, Copy, Debug)]
        pub struct #name;

        /// Turns commands into events, and events into state. Both functions must be pure.
        pub trait Aggregate {
            /// Returns the events that a command causes. `state` is `None` before the first event.
            ///
            /// # Errors
            ///
            /// Returns a rejection to refuse the command. A caller that awaits the command receives the reason.
            fn decide(id: &#id, state: Option<&#owned>, command: &#command) -> Result<Vec<#event>, Rejection>;

            /// Applies an event and returns the new state. `state` is `None` for the first event.
            fn evolve(state: Option<#owned>, event: &#borrowed_event) -> #owned;

            #methods
        }

        #events

        impl stream::Decider for #name {
            type Id = #id;
            type State = #stored_state;
            type Command = #command;
            type Event = #event;

            fn decide(id: &#id, state: Option<&#stored_state>, command: &#command) -> Result<Vec<#event>, Rejection> {
                <Self as Aggregate>::decide(id, #borrowed, command)
            }

            fn evolve(state: Option<#stored_state>, event: &#event) -> #stored_state {
                #evolved
            }
        }
    })
}

/// The code that upcasts old events to current ones.
struct Upcasts {
    event: Ident,
    /// The upcast methods that the user implements.
    methods: TokenStream,
    /// The type of the events that remain after upcasting.
    definition: TokenStream,
}

impl Upcasts {
    fn of(names: &Names<'_>, processor: &Processor, events: Payload, aggregate: &Ident, event: Ident) -> Self {
        let all = match events {
            Payload::OneOf(choice) => alternatives(names.topology, &names.catalog, choice),
            _ => Vec::new(),
        };
        let (stored, mut methods, mut old) = (names.owned(events), TokenStream::new(), TokenStream::new());
        let (mut docs, mut variants, mut types) = (Vec::new(), Vec::new(), Vec::new());
        for alternative in all {
            let (variant, schema) = (ident(&alternative.variant), alternative.schema);
            let of_schema = names.schema(schema);
            let Some(upcast) = processor.upcasts().iter().find(|upcast| upcast.old.value == schema) else {
                docs.push(format!(" The event `{}`.", names.topology[schema].name));
                variants.push(variant);
                types.push(of_schema);
                continue;
            };
            let [before, after] = [&upcast.old, &upcast.new].map(|schema| &names.topology[schema.value].name);
            let method = ident(&format!("upcast_{}", snake_case(before.as_str()).trim_start_matches("r#")));
            let doc = format!(" Upcasts the legacy event `{before}` to `{after}`.");
            let new = names.schema(upcast.new.value);
            methods.extend(quote!(#[doc = #doc] fn #method(event: #of_schema) -> #new;));
            old.extend(quote! {
                #stored::#variant(event) => Self::from(#stored::from(<#aggregate as Aggregate>::#method(event))),
            });
        }
        let doc = format!(" The events of `{aggregate}`, after legacy events have been upcast.");
        let definition = quote! {
            #[doc = #doc]
            #[derive(Clone, Debug, PartialEq)]
            pub enum #event {
                #(#[doc = #docs] #variants(#types),)*
            }

            #(
                impl From<#types> for #event {
                    fn from(event: #types) -> Self {
                        Self::#variants(event)
                    }
                }
            )*

            impl From<#stored> for #event {
                fn from(event: #stored) -> Self {
                    match event {
                        #old
                        #(#stored::#variants(event) => Self::#variants(event),)*
                    }
                }
            }

            impl From<#event> for #stored {
                fn from(event: #event) -> Self {
                    match event {
                        #(#event::#variants(event) => Self::#variants(event),)*
                    }
                }
            }
        };
        Self { event, methods, definition }
    }
}

/// The `T` of the `&T` that a payload is borrowed as.
fn unborrowed(names: &Names<'_>, payload: Payload) -> TokenStream {
    match payload {
        Payload::String => quote!(str),
        Payload::Bytes => quote!([u8]),
        _ => names.owned(payload),
    }
}
