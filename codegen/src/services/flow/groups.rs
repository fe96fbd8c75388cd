//! Deletes a group of an aggregation when its last row is retracted.
//!
//! A function that counts every row detects the last one, so most accumulators need no further state. The others end
//! with a `RowCount`. An empty group that an earlier release stored was also emitted, so it is treated as existing, and
//! is retracted like any other group.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::internal::ir::{Aggregate, Emit, Operation, StageId};

use super::Flow;
use crate::internal::services::aggregate::AggregateResult;
use crate::internal::services::names::ident;

impl Flow<'_> {
    /// The results of an aggregation whose groups can become empty.
    fn results_of_groups(&self, index: usize) -> Option<Vec<AggregateResult<'_>>> {
        let Operation::Aggregate(aggregate) = &self.processor.flow[index].operation else { return None };
        let can_become_empty = self.processor.groups_can_become_empty(StageId(index), &self.retractions.modes);
        can_become_empty.then(|| self.results(index, aggregate))
    }

    /// The field of the accumulator that counts the rows of a group, if it needs one. It must be encoded last.
    pub(super) fn row_count(&self, index: usize) -> Option<Ident> {
        let results = self.results_of_groups(index)?;
        if results.iter().any(AggregateResult::counts_every_row) || self.has_rows(index).is_some() {
            return None;
        }
        let mut names = (0..=results.len()).map(|count| ident(&format!("rows{}", "_".repeat(count))));
        names.find(|name| results.iter().all(|result| result.name() != *name))
    }

    /// The statements that count a retracted row and an added row, after the functions have seen it.
    pub(super) fn count_rows(&self, index: usize, arguments: &TokenStream) -> Option<[TokenStream; 2]> {
        let (field, stage, results) = (self.row_count(index)?, self.name(index), self.results_of_groups(index)?);
        let proofs = results.iter().filter_map(|result| result.has_lost_last_row(arguments));
        let was_last = proofs.reduce(|all, one| quote!(#all.or(#one))).unwrap_or_else(|| quote!(None));
        Some([quote!(kept.#field.remove(#stage, || #was_last);), quote!(kept.#field.add();)])
    }

    /// An expression that tests whether the group in the variable `kept` has no rows; `None` if it cannot become empty.
    pub(super) fn is_empty_group(&self, index: usize) -> Option<TokenStream> {
        let counting =
            self.results_of_groups(index)?.iter().find(|result| result.counts_every_row()).map(AggregateResult::name);
        let field = counting.or_else(|| self.row_count(index))?;
        Some(quote!(kept.#field.is_empty()))
    }

    /// A statement that deletes the group in the variable `kept` if the change has left it empty, and then skips its result.
    pub(super) fn delete_empty_group(&self, index: usize, aggregate: &Aggregate) -> Option<TokenStream> {
        let (is_empty, store) = (self.is_empty_group(index)?, self.stages.stage(index));
        let (remove, skip) = match aggregate.window.as_ref().map(|window| window.emit) {
            None => (quote!(state.#store.remove(key, time);), quote!(return Ok(());)),
            Some(Emit::Eager) => (quote!(state.#store.remove(key, window, time);), quote!(continue;)),
            Some(Emit::Final) => return Some(quote!(if #is_empty { state.#store.remove(key, window, time); })),
        };
        if !self.has_readers(index) {
            return Some(quote!(if #is_empty { #remove #skip }));
        }
        if self.defers_updates(index) {
            let emit = self.defer_update(index, aggregate);
            return Some(quote!(if #is_empty { #emit?; #remove #skip }));
        }
        if !self.emits_changes(index) {
            let dropped = self.dropped(index, "Tombstone");
            return Some(quote!(if #is_empty { #remove #dropped #skip }));
        }
        let old = if aggregate.window.is_some() {
            let flatten = self.has_rows(index).map(|_| quote!(.flatten()));
            quote!(previous.take(window) #flatten)
        } else {
            let (build_result, had_result) = (self.stages.result(index), self.has_result(index).into_iter());
            let row = self.stored(aggregate.into.value, &quote!(#build_result(key, kept)));
            quote!(state.#store.previous() #(.filter(|kept| #had_result))* .map(|kept| #row))
        };
        let emit = self.emit(index, &self.forward_change(index, &quote!(key)));
        Some(quote! {
            if #is_empty {
                let change = stream::Change { old: #old, new: None, time };
                #remove
                if change.old.is_some() {
                    #emit?;
                }
                #skip
            }
        })
    }
}
