//! The Rust types of the keys and the events that stages pass to each other.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{Payload, StageId};

use super::Flow;

impl Flow<'_> {
    /// The type of the keys that a stage emits.
    pub(super) fn key_type(&self, stage: StageId) -> TokenStream {
        let key = self.processor.stage(stage).key;
        let owned = self.names.owned(key);
        if self.optional_keys[stage.0] { quote!(&Option<#owned>) } else { self.names.borrowed(key) }
    }

    /// The type of the events that a stage emits.
    pub(super) fn event_type(&self, stage: StageId) -> TokenStream {
        let borrowed = self.names.borrowed(self.processor.stage(stage).value);
        if self.properties[stage.0].tombstones { quote!(Option<#borrowed>) } else { borrowed }
    }

    /// Rebinds a nullable `event` as an `Option` of a reference.
    pub(super) fn borrow_nullable_event(&self, stage: usize) -> Option<TokenStream> {
        self.passes_tombstones(stage).then(|| match self.processor.flow[stage].value {
            Payload::String | Payload::Bytes => quote!(let event = event.as_deref();),
            _ => quote!(let event = event.as_ref();),
        })
    }
}
