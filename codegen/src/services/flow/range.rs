//! Checks that sums and counts fit their types before an aggregate emits them.
//!
//! A record that takes a result out of range fails, which undoes it. A change of a row cannot be undone that way: its retraction
//! would still arrive, and corrupt the sum. Such a change is applied, and the key has no result until the sum fits again.

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::Operation;

use super::Flow;
use crate::services::aggregate::Result;

impl Flow<'_> {
    /// A statement that fails the record if the state in the variable `kept` is out of range.
    pub(super) fn reject_out_of_range(&self, index: usize) -> Option<TokenStream> {
        let check = self.range_check(index).filter(|_| !self.tolerates_overflow(index))?;
        Some(quote!(#check.map_err(HandlerError::reject)?;))
    }

    /// A `Result` that says whether the state in the variable `kept` is in range; none where stored state always is.
    pub(super) fn stored_range(&self, index: usize) -> Option<TokenStream> {
        self.range_check(index).filter(|_| self.tolerates_overflow(index))
    }

    fn tolerates_overflow(&self, index: usize) -> bool {
        let operation = &self.processor.flow[index].operation;
        self.follows_rows(index) && matches!(operation, Operation::Aggregate(aggregate) if aggregate.window.is_none())
    }

    fn range_check(&self, index: usize) -> Option<TokenStream> {
        let stage = &self.processor.flow[index];
        let Operation::Aggregate(aggregate) = &stage.operation else { return None };
        let results = Result::all((self.names, self.stages), self.processor, aggregate, index);
        results.iter().filter_map(|result| result.range_check(stage)).reduce(|all, check| quote!(#all.and(#check)))
    }
}
