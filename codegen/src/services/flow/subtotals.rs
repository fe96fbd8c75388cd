//! Reads version 1 of partial aggregates, which earlier releases may have left in a repartition topic.

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use topology::internal::ir::{Aggregate, Function, Outcome};

use super::Flow;
use super::fingerprint::hash;
use crate::internal::services::aggregate::AggregateResult;

impl Flow<'_> {
    /// The aggregations for which a stage's repartition topic may hold such partial aggregates.
    pub(super) fn subtotal_readers(&self, stage: usize) -> Vec<(usize, &Aggregate)> {
        let is_mergeable = |(index, aggregate): &(usize, &Aggregate)| {
            let results = self.results(*index, aggregate);
            let is_mergeable = |result: &AggregateResult<'_>| match result.outcome {
                Outcome::Function { function: Function::Sum, .. } => !result.is_floating_point(),
                Outcome::Function { function, .. } => {
                    matches!(function, Function::Count | Function::Min | Function::Max)
                }
                Outcome::Shared(_) => true,
            };
            !self.processor.flow[*index].is_cogroup() && aggregate.window.is_none() && results.iter().all(is_mergeable)
        };
        self.repartitioned_aggregations(stage).into_iter().filter(is_mergeable).collect()
    }

    /// Extends a repartition topic's value type, and the code that handles a value, with such partial aggregates.
    pub(super) fn with_subtotals(
        &self,
        stage: usize,
        single: (TokenStream, TokenStream),
    ) -> (TokenStream, TokenStream) {
        self.subtotal_readers(stage).into_iter().fold(single, |(value, forward), (index, aggregate)| {
            let (accumulator, store, check_and_emit) =
                (self.state.accumulator(index), self.stages.stage(index), self.check_and_emit(index, aggregate));
            let body = quote! {
                match event {
                    stream::Subtotal::One(event) => { #forward }
                    stream::Subtotal::Of(other) => {
                        let (kept, time) =
                            state.#store.update(key, output.time(), |kept| stream::Total::merge(kept, other.clone()));
                        #check_and_emit
                    }
                }
            };
            (quote!(stream::Subtotal<#value, state::#accumulator>), body)
        })
    }

    /// Implements `stream::Total` for an accumulator that may arrive as such a partial aggregate.
    pub(super) fn total_impl(
        &self,
        index: usize,
        name: &Ident,
        results: &[AggregateResult<'_>],
    ) -> Option<TokenStream> {
        let is_read = |stage: &usize| self.subtotal_readers(*stage).iter().any(|(reader, _)| *reader == index);
        self.processor.flow[index].inputs.iter().map(|input| input.value.0).find(is_read)?;
        let mut inputs = vec![format!("subtotal {}", self.processor.flow[index].origin())];
        inputs.extend(results.iter().filter_map(|result| result.fingerprint_input(self.names)));
        let fingerprint = Literal::u32_unsuffixed(hash(&inputs.join("\n")));
        let merges = results.iter().filter_map(|result| result.merge(&TokenStream::new()));
        let merges = merges.chain(self.row_count(index).map(|rows| quote!(self.#rows.merge(other.#rows);)));
        Some(quote! {
            impl stream::Total for #name {
                const FORM: u32 = #fingerprint;

                fn merge(&mut self, other: Self) {
                    #(#merges)*
                }
            }
        })
    }
}
