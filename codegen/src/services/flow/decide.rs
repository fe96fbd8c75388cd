//! The command-handling stage of an event-sourced aggregate.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{Payload, StageId};

use super::Flow;
use crate::internal::services::decider;

impl Flow<'_> {
    pub(super) fn decide(&self, index: usize, from: StageId) -> TokenStream {
        let (store, aggregate) = (self.stages.stage(index), decider::aggregate(self.service));
        let forward = self.forward(index, &quote!(key), &quote!(&event));
        let stored = decider::event(self.service).map(|_| {
            let stored = self.names.owned(self.processor.flow[index].value);
            quote!(let event = #stored::from(event);)
        });
        let body = quote! {
            state.#store.decide::<crate::#aggregate>(key, event, output).into_iter().try_for_each(
                |(version, event)| output.of_version(version, |output| { #stored #forward }),
            )
        };
        let doc = format!(
            " Stage `{}`: executes each command on `{aggregate}` and emits the resulting events.",
            self.name(index)
        );
        self.stage_function(index, &doc, &self.with_value(index, from, &body))
    }

    /// The function that applies a stored event during replay.
    pub(super) fn apply_event(&self, index: usize) -> TokenStream {
        let stage = &self.processor.flow[index];
        let (store, aggregate) = (self.stages.stage(index), decider::aggregate(self.service));
        let (key, event) = (self.names.borrowed(stage.key), self.names.borrowed(stage.value));
        let owned = matches!(stage.value, Payload::String | Payload::Bytes).then(|| quote!(.to_owned()));
        let event_value = match (decider::event(self.service), owned) {
            (Some(current_event), _) => quote!(&crate::#current_event::from(event.clone())),
            (None, Some(owned)) => quote!(&event #owned),
            (None, None) => quote!(event),
        };
        let body = quote!(state.#store.happen::<crate::#aggregate>(key, #event_value, output));
        let doc = format!(" Applies a stored event to `{aggregate}` when its history is replayed.");
        let name = self.stages.read_back(index);
        self.signature(&quote!(pub(crate) fn #name), &doc, &key, ("event", &event), index, &body)
    }
}
