//! Stream-stream joins: records of two streams with the same key and event times within the join window.

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::{Join, JoinKind, Payload, StageId};

use super::Flow;
use super::operation::argument;

impl Flow<'_> {
    /// Joins two streams: a function for each side, and the value joiner.
    pub(super) fn pairs(&self, index: usize, sides: [StageId; 2], join: &Join) -> TokenStream {
        let stage = &self.processor.flow[index];
        let (store, pair) = (self.stages.stage(index), self.stages.pair(index));
        let names = [self.stages.stage(index), self.stages.other(index)];
        let (stage_name, expired) = (stage.name.as_str(), self.dropped(index, "ExpiredPartner"));
        let methods = [quote!(left), quote!(right)];
        let functions = sides.iter().zip(names).zip(methods).map(|((side, name), method)| {
            let from = self.processor.stage(*side);
            let doc =
                format!(" Stage `{}`: joins each record of `{}` with the other stream by key.", stage.name, from.name);
            let kept = self.keep(from.value, &quote!(event));
            let body = quote! {
                let pairs = state.#store.#method(key, output.time(), #kept);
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
            self.reading(&name, index, *side, &doc, &self.with_value(index, *side, &body))
        });
        let both = self.pair(index, sides, join);
        quote!(#(#functions)* #both)
    }

    /// The value joiner, called for two matching records or one unmatched record.
    fn pair(&self, index: usize, [left, right]: [StageId; 2], join: &Join) -> TokenStream {
        let (left, right) = (self.processor.stage(left), self.processor.stage(right));
        let lend = |payload, kept: TokenStream| match payload {
            Payload::Int | Payload::Long => kept,
            _ => self.lend_on(payload, &kept),
        };
        let (event, other) = (lend(left.value, quote!(pair.left)), lend(right.value, quote!(pair.right)));
        let seen = match join.kind.value {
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
        let made = self.mapped(index, &join.mapping, join.into.value, &quote!(#shared_key, event, other));
        let onward = self.onward(index, &quote!(key), &quote!(&event));
        let name = self.stages.pair(index);
        let doc =
            format!(" Stage `{}`: emits the result for a joined pair of records.", self.processor.flow[index].name);
        let types = [self.names.owned(left.key), self.kept_type(left.value), self.kept_type(right.value)];
        let types = types.map(|kept| quote!(#kept));
        let state = self.facts[index].state.as_ref().map(|state| quote!(state: &mut state::#state,));
        quote! {
            #[doc = #doc]
            fn #name(pair: &stream::Joined<#(#types),*>, #state output: &mut Output) -> Result<(), HandlerError> {
                let key = #key;
                #seen
                let event = #made;
                output.at(pair.time, |output| { #onward })
            }
        }
    }
}
