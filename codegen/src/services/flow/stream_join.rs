//! Stream-stream joins: records of two streams with the same key and event times within the join window.

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::{Join, JoinKind, Payload, StageId};

use super::Flow;
use super::operation::argument;

impl Flow<'_> {
    /// Joins two streams: a function for each side, and the value joiner.
    pub(super) fn stream_join(&self, index: usize, sides: [StageId; 2], join: &Join) -> TokenStream {
        let stage = &self.processor.flow[index];
        let (store, pair) = (self.stages.stage(index), self.stages.pair(index));
        let names = [self.stages.stage(index), self.stages.other(index)];
        let (stage_name, expired) = (stage.name.as_str(), self.dropped(index, "ExpiredPartner"));
        let methods = [quote!(left), quote!(right)];
        let functions = sides.iter().zip(names).zip(methods).map(|((side, name), method)| {
            let from = self.processor.stage(*side);
            let doc =
                format!(" Stage `{}`: joins each record of `{}` with the other stream by key.", stage.name, from.name);
            let stored = self.to_stored(from.value, &quote!(event));
            let body = quote! {
                let pairs = state.#store.#method(key, output.time(), #stored);
                if state.#store.was_late() {
                    output.late(#stage_name);
                } else if state.#store.has_expired(output.time()) {
                    #expired
                }
                for pair in pairs {
                    #pair(&pair, state, output)?;
                }
                Ok(())
            };
            self.input_function(&name, index, *side, &doc, &self.with_value(index, *side, &body))
        });
        let both = self.stream_joiner(index, sides, join);
        quote!(#(#functions)* #both)
    }

    /// The value joiner, called for two matching records or one unmatched record.
    fn stream_joiner(&self, index: usize, [left, right]: [StageId; 2], join: &Join) -> TokenStream {
        let (left, right) = (self.processor.stage(left), self.processor.stage(right));
        let borrow = |payload, stored: TokenStream| match payload {
            Payload::Int | Payload::Long => stored,
            _ => self.borrow_stored(payload, &stored),
        };
        let (event, other) = (borrow(left.value, quote!(pair.left)), borrow(right.value, quote!(pair.right)));
        let bindings = match join.kind.value {
            JoinKind::Inner => quote!(let (Some(event), Some(other)) = (#event, #other) else { return Ok(()) };),
            JoinKind::Left => quote! {
                let Some(event) = #event else { return Ok(()) };
                let other = #other;
            },
            JoinKind::Outer => quote!(let (event, other) = (#event, #other);),
        };
        let key = match left.key {
            Payload::String => quote!(pair.key.as_str()),
            Payload::Bytes => quote!(pair.key.as_slice()),
            _ => quote!(&pair.key),
        };
        let shared_key = argument("key", left.key);
        let mapped = self.mapped(index, &join.mapping, join.into.value, &quote!(#shared_key, event, other));
        let forward = self.forward(index, &quote!(key), &quote!(&event));
        let name = self.stages.pair(index);
        let doc =
            format!(" Stage `{}`: emits the result for a joined pair of records.", self.processor.flow[index].name);
        let types = [self.names.owned(left.key), self.store_value_type(left.value), self.store_value_type(right.value)];
        let types = types.map(|stored| quote!(#stored));
        let state = self.properties[index].state.as_ref().map(|state| quote!(state: &mut state::#state,));
        quote! {
            #[doc = #doc]
            fn #name(pair: &stream::Joined<#(#types),*>, #state output: &mut Output) -> Result<(), HandlerError> {
                let key = #key;
                #bindings
                let event = #mapped;
                output.at(pair.time, |output| { #forward })
            }
        }
    }
}
