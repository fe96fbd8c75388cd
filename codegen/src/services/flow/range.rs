//! Checks that an aggregation has a result before emitting it: sums and counts must fit their types, and functions such
//! as `min` need at least one row.
//!
//! A record that takes a result out of range fails, and is rolled back. A change of a row cannot be rolled back that
//! way, because its retraction would still arrive and corrupt the sum. Such a change is applied, and the key has no
//! result until the sum fits again.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{Operation, StageId};

use super::Flow;

impl Flow<'_> {
    /// A statement that fails the record if the state in the variable `kept` is out of range.
    pub(super) fn reject_out_of_range(&self, index: usize) -> Option<TokenStream> {
        let check = self.range_check(index).filter(|_| !self.tolerates_overflow(index))?;
        Some(quote!(#check.map_err(HandlerError::reject)?;))
    }

    /// A `Result` expression that checks that the variable `kept` is in range; `None` if stored state always is.
    pub(super) fn stored_range(&self, index: usize) -> Option<TokenStream> {
        self.range_check(index).filter(|_| self.tolerates_overflow(index))
    }

    /// An expression that tests whether the group in the variable `kept` still has the rows that a result needs; `None`
    /// if no result needs any.
    pub(super) fn has_rows(&self, index: usize) -> Option<TokenStream> {
        let Operation::Aggregate(aggregate) = &self.processor.flow[index].operation else { return None };
        let position = self.processor.deletes_empty_groups(StageId(index), &self.retractions.modes)?;
        let name = self.results(index, aggregate).get(position)?.name();
        Some(quote!(!kept.#name.is_empty()))
    }

    /// An expression that tests whether the state in the variable `kept` has a result; `None` if it always has one.
    pub(super) fn has_result(&self, index: usize) -> Option<TokenStream> {
        both(self.has_rows(index), self.stored_range(index).map(|range| quote!(#range.is_ok())))
    }

    /// Like [`has_result`](Self::has_result), for state that has just changed. Also reports an out-of-range result.
    pub(super) fn has_new_result(&self, index: usize) -> Option<TokenStream> {
        let dropped = self.dropped(index, "OutOfRange");
        let fits = |range| quote!(#range.inspect_err(|error| { error.log(); #dropped }).is_ok());
        both(self.has_rows(index), self.stored_range(index).map(fits))
    }

    fn tolerates_overflow(&self, index: usize) -> bool {
        let operation = &self.processor.flow[index].operation;
        self.consumes_retractions(index)
            && matches!(operation, Operation::Aggregate(aggregate) if aggregate.window.is_none())
    }

    fn range_check(&self, index: usize) -> Option<TokenStream> {
        let stage = &self.processor.flow[index];
        let Operation::Aggregate(aggregate) = &stage.operation else { return None };
        let results = self.results(index, aggregate);
        results.iter().filter_map(|result| result.range_check(stage)).reduce(|all, check| quote!(#all.and(#check)))
    }
}

fn both(first: Option<TokenStream>, second: Option<TokenStream>) -> Option<TokenStream> {
    first.into_iter().chain(second).reduce(|first, second| quote!(#first && #second))
}
