//! Keys that expressions compute: `key_by`, and lookups in global tables.

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::{Join, Operation, Payload, StageId, TopicId};

use super::Flow;

impl Flow<'_> {
    /// The new key of a record.
    pub(super) fn new_key(&self, index: usize, from: StageId) -> TokenStream {
        let stage = &self.processor.flow[index];
        match (&stage.operation, stage.key) {
            (Operation::KeyBy { key, .. }, Payload::Schema(_)) => {
                self.mapped(index, key, stage.key, &self.arguments(from))
            }
            _ => self.as_key(stage.key, &self.call_expression(index, from)),
        }
    }

    /// What an expression makes as a key of its own.
    pub(super) fn as_key(&self, key: Payload, call: &TokenStream) -> TokenStream {
        match key {
            Payload::String => quote!(#call.to_string()),
            payload => {
                let owned = self.names.owned(payload);
                quote!(Into::<#owned>::into(#call))
            }
        }
    }

    pub(super) fn key_by(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        if self.follows_rows(index) {
            return self.regrouped(index, from, doc);
        }
        let key = self.new_key(index, from);
        let onward = self.onward(index, &quote!(&key), &quote!(event));
        let body = quote! {
            let key = #key;
            #onward
        };
        self.stage_function(index, doc, &self.with_value(from, &body))
    }

    /// The function of a new key for rows: a row leaves the group that it was in.
    fn regrouped(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        let (lent, new_key) = (self.lent(self.processor.stage(from).value), self.new_key(index, from));
        let onward = self.onward_change(index, &quote!(&group));
        let body = quote! {
            change.clone().by(|event| { #lent #new_key }).try_for_each(|(group, change)| { #onward })
        };
        self.stage_function(index, doc, &body)
    }

    /// Puts each record beside a row of a global table.
    pub(super) fn look_up_global(
        &self,
        index: usize,
        from: StageId,
        (with, topic): (StageId, TopicId),
        join: &Join,
    ) -> TokenStream {
        let table = self.processor.stage(with);
        let (constant, on) = (self.names.constant(topic), self.stages.on(index));
        let key = if join.on.is_some() {
            let arguments = self.arguments(from);
            let key = self.as_key(table.key, &quote!(expressions::#on(#arguments)));
            quote!(&#key)
        } else {
            quote!(key)
        };
        let found = quote!(row.as_deref());
        let found = if self.facts[with.0].tombstones { quote!(#found.and_then(Option::as_ref)) } else { found };
        let other = match table.value {
            Payload::Int | Payload::Long => quote!(#found.copied()),
            Payload::String => quote!(#found.map(String::as_str)),
            Payload::Bytes => quote!(#found.map(Vec::as_slice)),
            _ => found,
        };
        let row = quote!(let row = output.look_up(&topics::#constant, #key););
        self.joined(index, from, with, join, (&row, &other))
    }
}
