//! Tables and aggregations with a time to live, whose rows are deleted as they expire.
//!
//! The watermark deletes rows before any record of a later time is processed. A record can be ahead of the watermark or
//! far behind it, so its own key is also checked before and after the update.

use proc_macro2::{Ident, TokenStream};
use quote::{format_ident, quote};
use topology::internal::ir::{Operation, StageId};

use super::Flow;
use super::state::milliseconds;

impl Flow<'_> {
    pub(super) fn has_ttl(&self, index: usize) -> bool {
        self.processor.flow[index].ttl.is_some()
    }

    pub(super) fn is_expiring_table(&self, index: usize) -> bool {
        self.has_ttl(index) && self.is_plain_table(StageId(index))
    }

    /// Wraps the type and the constructor of a store, if its stage has a time to live.
    pub(super) fn expiring(&self, id: StageId, (store, new): (TokenStream, TokenStream)) -> (TokenStream, TokenStream) {
        let Some(ttl) = self.processor.stage(id).ttl.as_ref().map(|ttl| milliseconds(ttl.value)) else {
            return (store, new);
        };
        (quote!(stream::Expiring<#store>), quote!(stream::Expiring::new(#new, #ttl)))
    }

    /// The body of a table with a time to live, which stores the row `stored`.
    pub(super) fn expiring_table(&self, index: usize, stored: &TokenStream) -> TokenStream {
        let store = self.stages.stage(index);
        let forward = self.has_readers(index).then(|| self.forward_change(index, &quote!(key))).into_iter();
        self.with_expiry(index, &quote!(let change = state.#store.change(key, output.time(), #stored); #(#forward?;)*))
    }

    /// Surrounds the statements that update the row of the variable `key` with checks of its expiry.
    pub(super) fn with_expiry(&self, index: usize, update: &TokenStream) -> TokenStream {
        let expire = self.expire_name(index);
        quote! {
            #expire(key, output.time(), state, output)?;
            #update
            #expire(key, i64::MIN, state, output)
        }
    }

    /// Deletes the rows that have expired at the watermark `time`. `before_each` runs before each row.
    pub(super) fn expire_due_rows(&self, index: usize, before_each: &TokenStream) -> TokenStream {
        let (store, expire) = (self.stages.stage(index), self.expire_name(index));
        let key = self.borrow_key(StageId(index), &quote!(key));
        quote! {
            while let Some(key) = state.#store.next_due() {
                #before_each
                #expire(#key, time, state, output)?;
            }
        }
    }

    /// The function that deletes an expired row, and forwards the deletion.
    pub(super) fn expire_function(&self, index: usize) -> Option<TokenStream> {
        let (stage, store) = (&self.processor.flow[index], self.stages.stage(index));
        stage.ttl.as_ref()?;
        let body = if self.has_readers(index) && self.emits_changes(index) {
            let build_result = self.stages.result(index);
            let row = if let Operation::Aggregate(_) = stage.operation {
                self.stored(stage.value, &quote!(#build_result(key, &kept)))
            } else {
                quote!(kept)
            };
            let forward = self.forward_change(index, &quote!(key));
            quote! {
                let Some((kept, time)) = state.#store.expire(key, time) else { return Ok(()) };
                let change = stream::Change { old: Some(#row), new: None, time };
                output.at(time, |output| { #forward })
            }
        } else {
            quote!(state.#store.expire(key, time); Ok(()))
        };
        let (name, key) = (self.expire_name(index), self.names.borrowed(stage.key));
        let doc = format!(" Stage `{}`: deletes a row if it has expired at `time` or at the watermark.", stage.name);
        let state = self.properties[index].state.as_ref()?;
        Some(quote! {
            #[doc = #doc]
            fn #name(key: #key, time: i64, state: &mut state::#state, output: &mut Output) -> Result<(), HandlerError> {
                #body
            }
        })
    }

    fn expire_name(&self, index: usize) -> Ident {
        format_ident!("expire_{}", self.stages.stage(index))
    }
}
