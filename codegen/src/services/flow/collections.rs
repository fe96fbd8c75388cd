//! Aggregations whose accumulators spill large collections, such as the values of `count_distinct`.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::internal::ir::{Aggregate, Emit, Medium};

use super::Flow;
use crate::internal::services::aggregate::AggregateResult;

impl Flow<'_> {
    /// The fields of an accumulator that can spill. Their positions are part of the changelog keys of their elements.
    fn collections(&self, index: usize, aggregate: &Aggregate) -> Vec<Ident> {
        let results = self.results(index, aggregate);
        results.iter().filter(|result| result.is_collection()).map(AggregateResult::name).collect()
    }

    /// Implements `aggregate::Accumulator` for the accumulator `name`, if it has collections.
    pub(super) fn accumulator(&self, index: usize, aggregate: &Aggregate, name: &Ident) -> Option<TokenStream> {
        let fields = self.collections(index, aggregate);
        (!fields.is_empty()).then(|| {
            quote! {
                impl aggregate::Accumulator for #name {
                    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn aggregate::Collection)) {
                        #(visit(&mut self.#fields);)*
                    }
                }
            }
        })
    }

    /// Wraps the type and the constructor of an aggregation's store, if its accumulator has collections.
    pub(super) fn incremental(
        &self,
        index: usize,
        aggregate: &Aggregate,
        (store, new): (TokenStream, TokenStream),
    ) -> (TokenStream, TokenStream) {
        if self.collections(index, aggregate).is_empty() {
            return (store, new);
        }
        let is_final = aggregate.window.as_ref().is_some_and(|window| window.emit == Emit::Final);
        let mode = is_final.then(|| quote!(.emitting_final()));
        let is_on_disk = self.processor.state.as_ref().is_some_and(|state| state.value == Medium::Disk);
        let log = if is_on_disk { quote!(.logging_distinct_on_disk()) } else { quote!(.logging_distinct()) };
        let log = self.results(index, aggregate).iter().any(AggregateResult::counts_distinct_records).then_some(log);
        (quote!(stream::Incremental<#store>), quote!(stream::Incremental::new(#new) #mode #log))
    }
}
