//! Values that are held back for a while: `suppress`.

use std::time::Duration;

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::StageId;

use super::Flow;

impl Flow<'_> {
    /// Passes on the last value that each key had in a while, or each key and window.
    pub(super) fn suppress(&self, index: usize, from: StageId, wait: Duration) -> TokenStream {
        let (stage, store) = (&self.processor.flow[index], self.stages.stage(index));
        let doc = format!(" Stage `{}`: passes on the last value of each key that came within {wait:?}.", stage.name);
        let kept = self.held(stage.value, self.facts[index].tombstones);
        let put = if self.processor.windows_before(stage).is_some() {
            quote!(put_in(key, output.window(), output.time(), #kept))
        } else {
            quote!(put(key, output.time(), #kept))
        };
        let due = self.held_long_enough(index, from, &TokenStream::new());
        let body = quote! {
            state.#store.#put;
            #due
            Ok(())
        };
        self.stage_function(index, &doc, &body)
    }

    /// Passes on what a `suppress` has held back for long enough. `note` comes before each.
    pub(super) fn held_long_enough(&self, index: usize, from: StageId, note: &TokenStream) -> TokenStream {
        let event = self.lend_on(self.processor.flow[index].value, &quote!(due.value));
        let event = if self.facts[index].tombstones {
            quote!(let event = #event;)
        } else {
            quote!(let Some(event) = #event else { continue };)
        };
        let (store, key) = (self.stages.stage(index), self.borrow_key(from, &quote!(due.key)));
        let onward = self.onward(index, &quote!(key), &quote!(event));
        quote! {
            while let Some(due) = state.#store.next_due() {
                #note
                let key = #key;
                #event
                output.at(due.time, |output| { #onward })?;
            }
        }
    }
}
