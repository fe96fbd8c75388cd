//! Stream-stream joins: records of two streams with the same key and event times within the join window.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{Join, JoinKind, Payload, StageId};

use super::Flow;
use super::operation::argument;

impl Flow<'_> {
    /// Joins two streams: a function for each side, and the value joiner.
    pub(super) fn stream_join(&self, index: usize, sides: [StageId; 2], join: &Join) -> TokenStream {
        let stage = &self.processor.flow[index];
        let (store, joiner) = (self.stages.stage(index), self.stages.call(index));
        let (stage_name, expired) = (stage.name.as_str(), self.dropped(index, "ExpiredPartner"));
        let (unmatched, pair) = (join.kind.value != JoinKind::Inner, self.stages.pair(index));
        let close = unmatched.then(|| quote!(let unmatched = state.#store.over(output.time());));
        let emit_closed = unmatched.then(|| quote!(for pair in unmatched { #pair(&pair, state, output)?; }));
        let functions = [0, 1].map(|position| {
            let (side, other) = (sides[position], self.processor.stage(sides[1 - position]));
            let from = self.processor.stage(side);
            let doc =
                format!(" Stage `{}`: joins each record of `{}` with the other stream by key.", stage.name, from.name);
            let row = if matches!(from.value, Payload::String | Payload::Bytes) || self.is_whole(from.value) {
                let stored = self.to_stored(from.value, &quote!(event));
                quote!(&#stored)
            } else {
                quote!(event)
            };
            let own = argument("event", from.value);
            let partner = self.stored_as_argument(other.value, &quote!(partner.row.as_deref()));
            let (name, method, rows) = match position {
                0 => (self.stages.stage(index), quote!(match_left), quote!(Some(#own), #partner)),
                _ => (self.stages.other(index), quote!(match_right), quote!(#partner, Some(#own))),
            };
            let body = quote! {
                #close
                let partners = state.#store.#method(key, output.time(), #row);
                if state.#store.was_late() {
                    output.late(#stage_name);
                } else if state.#store.has_expired(output.time()) {
                    #expired
                }
                #emit_closed
                for partner in partners {
                    #joiner(key, #rows, partner.time, state, output)?;
                }
                Ok(())
            };
            self.input_function(&name, index, side, &doc, &self.with_value(index, side, &body))
        });
        let (both, alone) = (self.stream_joiner(index, sides, join), unmatched.then(|| self.unmatched(index, sides)));
        quote!(#(#functions)* #both #alone)
    }

    /// The function that passes a record whose window has closed without a match to the value joiner.
    fn unmatched(&self, index: usize, [left, right]: [StageId; 2]) -> TokenStream {
        let (left, right) = (self.processor.stage(left), self.processor.stage(right));
        let borrow = |payload, stored: TokenStream| match payload {
            Payload::Int | Payload::Long => stored,
            _ => self.borrow_stored(payload, &stored),
        };
        let (event, other) = (borrow(left.value, quote!(pair.left)), borrow(right.value, quote!(pair.right)));
        let (name, joiner) = (self.stages.pair(index), self.stages.call(index));
        let doc = format!(" Stage `{}`: emits the result for an unmatched record.", self.name(index));
        let types = [self.names.owned(left.key), self.store_value_type(left.value), self.store_value_type(right.value)];
        let state = self.properties[index].state.as_ref().map(|state| quote!(state: &mut state::#state,));
        quote! {
            #[doc = #doc]
            fn #name(pair: &stream::Joined<#(#types),*>, #state output: &mut Output) -> Result<(), HandlerError> {
                #joiner(&pair.key, #event, #other, pair.time, state, output)
            }
        }
    }

    /// The value joiner, called for two matching records or one unmatched record.
    fn stream_joiner(&self, index: usize, [left, right]: [StageId; 2], join: &Join) -> TokenStream {
        let (left, right) = (self.processor.stage(left), self.processor.stage(right));
        let bindings = match join.kind.value {
            JoinKind::Inner => quote!(let (Some(event), Some(other)) = (event, other) else { return Ok(()) };),
            JoinKind::Left => quote!(let Some(event) = event else { return Ok(()) };),
            JoinKind::Outer => quote!(),
        };
        let shared_key = argument("key", left.key);
        let mapped = self.mapped(index, &join.mapping, join.into.value, &quote!(#shared_key, event, other));
        let forward = self.forward(index, &quote!(key), &quote!(&event));
        let (name, key) = (self.stages.call(index), self.names.borrowed(left.key));
        let doc = format!(" Stage `{}`: emits the result for a joined pair of records.", self.name(index));
        let [event, other] = [left.value, right.value].map(|payload| self.names.passed(payload));
        let state = self.properties[index].state.as_ref().map(|state| quote!(state: &mut state::#state,));
        quote! {
            #[doc = #doc]
            fn #name(
                key: #key,
                event: Option<#event>,
                other: Option<#other>,
                time: i64,
                #state
                output: &mut Output,
            ) -> Result<(), HandlerError> {
                #bindings
                let event = #mapped;
                output.at(time, |output| { #forward })
            }
        }
    }
}
