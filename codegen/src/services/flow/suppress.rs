//! `suppress` stages, which buffer updates.

use std::time::Duration;

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::StageId;

use super::Flow;

impl Flow<'_> {
    /// Buffers updates for `wait` and emits the latest value per key, or per key and window.
    pub(super) fn suppress(&self, index: usize, from: StageId, wait: Duration) -> TokenStream {
        let (stage, store) = (&self.processor.flow[index], self.stages.stage(index));
        let doc = format!(" Stage `{}`: buffers updates for {wait:?} and emits the latest value per key.", stage.name);
        let stored = self.to_stored_option(stage.value, self.properties[index].tombstones);
        let is_windowed = self.processor.windows_before(stage).is_some();
        let put = if self.consumes_retractions(index) {
            let window = if is_windowed { quote!(output.window()) } else { quote!(()) };
            let updates = self.retractions.modes[index].updates();
            let is_session = updates.is_some_and(|updates| self.processor.merges_sessions(updates));
            let put = if is_session { quote!(put_session) } else { quote!(put_change) };
            quote!(#put(key, #window, stream::Change { time: output.time(), ..change.clone() }))
        } else if is_windowed {
            quote!(put_in(key, output.window(), output.time(), #stored))
        } else {
            quote!(put(key, output.time(), #stored))
        };
        let due = self.emit_due_updates(index, from, &TokenStream::new());
        let body = quote! {
            state.#store.#put;
            #due
            Ok(())
        };
        self.stage_function(index, &doc, &body)
    }

    /// Emits the buffered values of a `suppress` whose wait has elapsed. `before_each` runs before each value.
    pub(super) fn emit_due_updates(&self, index: usize, from: StageId, before_each: &TokenStream) -> TokenStream {
        if self.consumes_retractions(index) {
            let (store, key) = (self.stages.stage(index), self.borrow_key(from, &quote!(key)));
            let forward = self.forward_change(index, &quote!(key));
            return quote! {
                while let Some((key, change)) = state.#store.next_change() {
                    #before_each
                    let key = #key;
                    output.at(change.time, |output| { #forward })?;
                }
            };
        }
        let event = self.borrow_stored(self.processor.flow[index].value, &quote!(due.value));
        let event = if self.properties[index].tombstones {
            quote!(let event = #event;)
        } else {
            quote!(let Some(event) = #event else { continue };)
        };
        let (store, key) = (self.stages.stage(index), self.borrow_key(from, &quote!(due.key)));
        let forward = self.forward(index, &quote!(key), &quote!(event));
        quote! {
            while let Some(due) = state.#store.next_due() {
                #before_each
                let key = #key;
                #event
                output.at(due.time, |output| { #forward })?;
            }
        }
    }
}
