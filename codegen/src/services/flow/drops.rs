//! Reports the records and rows that a stage drops, or whose result may be incomplete. The runtime counts them by stage and reason.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{Operation, StageId, WindowShape};

use super::Flow;
use crate::internal::services::names::ident;

impl Flow<'_> {
    /// A statement that reports a drop. `reason` names a variant of the runtime's `DropReason`.
    pub(super) fn dropped(&self, index: usize, reason: &str) -> TokenStream {
        let (stage, reason) = (self.name(index), ident(reason));
        quote!(output.dropped(#stage, topology_runtime::DropReason::#reason);)
    }

    /// Drops the tombstones of `from` before a body that needs a value.
    pub(super) fn with_value(&self, index: usize, from: StageId, body: &TokenStream) -> TokenStream {
        if !self.properties[from.0].tombstones {
            return body.clone();
        }
        let dropped = self.dropped(index, "Tombstone");
        quote! {
            let Some(event) = event else { #dropped return Ok(()) };
            #body
        }
    }

    /// A statement that reports a lookup in `table` whose version may have expired.
    pub(super) fn report_expired_versions(&self, index: usize, table: StageId) -> Option<TokenStream> {
        let has_history =
            |id: &StageId| matches!(self.processor.stage(*id).operation, Operation::Table { history: Some(_), .. });
        let stores = self.processor.stores_of(table).into_iter().filter(has_history).map(|id| self.stages.stage(id.0));
        let checks = stores.map(|store| quote!(state.#store.has_expired(key, output.time())));
        let (has_expired, dropped) =
            (checks.reduce(|all, one| quote!(#all || #one))?, self.dropped(index, "ExpiredPartner"));
        Some(quote!(if #has_expired { #dropped }))
    }

    /// A statement that reports a row of a versioned table whose key may have had a later tombstone.
    pub(super) fn report_expired_tombstone(&self, index: usize) -> Option<TokenStream> {
        let (store, dropped) = (self.stages.stage(index), self.dropped(index, "ExpiredTombstone"));
        let report = quote!(if event.is_some() && state.#store.may_undo_deletion(key, output.time()) { #dropped });
        self.properties[index].tombstones.then_some(report)
    }

    /// The `else` branch for a record that at least one window accepts. It reports the record if its other windows have
    /// closed.
    /// `first` is the event time of the record, or the earliest one in a partial aggregate.
    pub(super) fn report_closed_windows(
        &self,
        index: usize,
        shape: WindowShape,
        first: &TokenStream,
    ) -> Option<TokenStream> {
        let (store, dropped) = (self.stages.stage(index), self.dropped(index, "PartlyLate"));
        let has_closed = match shape {
            WindowShape::Regular { size, every } if size <= every => return None,
            WindowShape::Regular { .. } | WindowShape::Sliding(_) => quote!(state.#store.has_closed(time)),
            WindowShape::Session(_) => {
                quote!(windows.peek().is_some_and(|window| state.#store.has_closed(*window, #first)))
            }
        };
        Some(quote!(else if #has_closed { #dropped }))
    }
}
