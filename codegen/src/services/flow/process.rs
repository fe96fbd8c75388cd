//! `process` stages: user code that is called for each record, and when a timer that it set fires.

use proc_macro2::TokenStream;
use quote::quote;
use topology::expression::Expression;
use topology::internal::ir::{Payload, StageId};

use super::Flow;
use super::operation::{argument, one_line};

impl Flow<'_> {
    pub(super) fn process(&self, index: usize, from: StageId, step: &Expression, state: Payload) -> TokenStream {
        let (store, call) = (self.stages.stage(index), self.stages.call(index));
        let timers = self.timers(index, from, &TokenStream::new());
        let deletes = quote! {
            if event.is_none() {
                state.#store.forget(key);
                return Ok(());
            }
        };
        let (deletes, event) = if self.properties[from.0].tombstones {
            (Some(deletes), quote!(event))
        } else {
            (None, quote!(Some(event)))
        };
        let body = quote! {
            state.#store.pass_record(key, output.time());
            #timers
            #deletes
            #call(key, #event, state, output)
        };
        let doc = format!(
            " Stage `{}`: evaluates `{}` for each record and whenever a timer fires.",
            self.name(index),
            one_line(&step.text)
        );
        let (all, one) = (self.stage_function(index, &doc, &body), self.call_of_process(index, from, state));
        quote!(#all #one)
    }

    /// The function that buffers the input of a `process` with `grace`.
    pub(super) fn reorder(&self, index: usize) -> TokenStream {
        let (store, name) = (self.stages.stage(index), self.name(index));
        let row = self.to_stored_option(self.processor.flow[index].value, self.properties[index].tombstones);
        let body = quote! {
            state.#store.join_left(key, output.time(), &#row);
            if state.#store.was_late() {
                output.late(#name);
            }
            Ok(())
        };
        self.stage_function(index, &format!(" Stage `{name}`: buffers each record for the grace period."), &body)
    }

    /// Emits the buffered records whose grace period has ended. `before_each` runs before each.
    pub(super) fn emit_reordered(&self, index: usize, from: StageId, before_each: &TokenStream) -> TokenStream {
        let (store, key) = (self.stages.stage(index), self.borrow_key(from, &quote!(due.key)));
        let event = self.borrow_stored(self.processor.flow[index].value, &quote!(row));
        let event = if self.properties[index].tombstones {
            quote!(let event = #event;)
        } else {
            quote!(let Some(event) = #event else { continue };)
        };
        let forward = self.forward(index, &key, &quote!(event));
        quote! {
            for due in state.#store.over(time) {
                #before_each
                let row = due.left.flatten();
                #event
                output.at(due.time, |output| #forward)?;
            }
        }
    }

    /// Fires every timer that is due. `before_each` runs before each timer.
    pub(super) fn timers(&self, index: usize, from: StageId, before_each: &TokenStream) -> TokenStream {
        let (store, call) = (self.stages.stage(index), self.stages.call(index));
        let key = self.borrow_key(from, &quote!(due.key));
        quote! {
            while let Some(due) = state.#store.next_due()? {
                #before_each
                output.at(due.time, |output| #call(#key, None, state, output))?;
            }
        }
    }

    /// The function that calls the user's code for one record or timer.
    fn call_of_process(&self, index: usize, from: StageId, state: Payload) -> TokenStream {
        let (store, call, from) = (self.stages.stage(index), self.stages.call(index), self.processor.stage(from));
        let (key, event) = (self.names.borrowed(from.key), self.names.borrowed(from.value));
        let shared_key = argument("key", from.key);
        let passed = match from.value {
            Payload::Int | Payload::Long => quote!(event.copied()),
            _ => quote!(event),
        };
        let called = |value| quote!(stream::Ending::result(expressions::#store(#shared_key, #passed, &mut #value, &mut kept.stage))?;);
        let called = if self.is_whole(state) {
            let called = called(quote!(row));
            quote! {
                let mut row = kept.value.take().map(|whole| whole.0);
                #called
                kept.value = row.map(stream::Whole);
            }
        } else {
            called(quote!(kept.value))
        };
        let emitted = match self.processor.flow[index].value {
            Payload::String | Payload::Bytes => quote!(event.as_deref()),
            _ => quote!(event.as_ref()),
        };
        let forward = self.forward(index, &quote!(key), &emitted);
        let body = quote! {
            let mut kept = state.#store.turn(key, output.time());
            #called
            state.#store.finish(key, kept).try_for_each(|event| { #forward })
        };
        let doc = format!(" Stage `{}`: evaluates the expression once and forwards its output.", self.name(index));
        self.signature(&quote!(fn #call), &doc, &key, ("event", &quote!(Option<#event>)), index, &body)
    }
}
