//! Keys that expressions compute: `key_by`, and lookups in global tables.
//!
//! Such a key may be null. `key_by` then drops the record, and a join finds no row for it.

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::{Join, Mapping, Operation, Payload, StageId, TopicId};

use super::Flow;
use crate::services::expressions::may_be_null;

/// The code for the new key of a record.
enum NewKey {
    Required(TokenStream),
    /// An `Option` of the key.
    Optional(TokenStream),
}

impl Flow<'_> {
    /// An `Option` of the key that the function of an expression returns.
    pub(super) fn nullable_key(&self, key: Payload, call: &TokenStream) -> TokenStream {
        match key {
            Payload::String => quote!(#call.into_option().map(|key| key.to_string())),
            payload => {
                let owned = self.names.owned(payload);
                quote!(#call.into_option().map(Into::<#owned>::into))
            }
        }
    }

    fn new_key(&self, index: usize, from: StageId) -> NewKey {
        let stage = &self.processor.flow[index];
        match &stage.operation {
            Operation::KeyBy { key, .. } if !matches!(key, Mapping::Expression(key) if may_be_null(key, stage.key)) => {
                NewKey::Required(self.mapped(index, key, stage.key, &self.arguments(from)))
            }
            _ => NewKey::Optional(self.nullable_key(stage.key, &self.call_expression(index, from))),
        }
    }

    pub(super) fn key_by(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        if self.follows_rows(index) {
            return self.regrouped(index, from, doc);
        }
        let key = match self.new_key(index, from) {
            NewKey::Required(key) => quote!(let key = #key;),
            NewKey::Optional(key) => quote!(let Some(key) = #key else { return Ok(()) };),
        };
        let onward = self.onward(index, &quote!(&key), &quote!(event));
        self.stage_function(index, doc, &self.with_value(from, &quote!(#key #onward)))
    }

    /// `key_by` over a table: a row is retracted from its previous group, and is in no group while its key is null.
    fn regrouped(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        let lent = self.lent(self.processor.stage(from).value);
        let groups = match self.new_key(index, from) {
            NewKey::Required(key) => quote!(by(|event| { #lent #key })),
            NewKey::Optional(key) => {
                quote!(by(|event| { #lent #key }).filter_map(|(group, change)| Some((group?, change))))
            }
        };
        let onward = self.onward_change(index, &quote!(&group));
        self.stage_function(index, doc, &quote!(change.clone().#groups.try_for_each(|(group, change)| { #onward })))
    }

    /// Joins each record with a row of a global table.
    pub(super) fn look_up_global(
        &self,
        index: usize,
        from: StageId,
        (with, topic): (StageId, TopicId),
        join: &Join,
    ) -> TokenStream {
        let table = self.processor.stage(with);
        let (constant, on) = (self.names.constant(topic), self.stages.on(index));
        let row = if join.on.is_some() {
            let arguments = self.arguments(from);
            let key = self.nullable_key(table.key, &quote!(expressions::#on(#arguments)));
            quote!(let row = #key.and_then(|key| output.look_up(&topics::#constant, &key));)
        } else {
            quote!(let row = output.look_up(&topics::#constant, key);)
        };
        let found = quote!(row.as_deref());
        let found = if self.facts[with.0].tombstones { quote!(#found.and_then(Option::as_ref)) } else { found };
        let other = match table.value {
            Payload::Int | Payload::Long => quote!(#found.copied()),
            Payload::String => quote!(#found.map(String::as_str)),
            Payload::Bytes => quote!(#found.map(Vec::as_slice)),
            _ => found,
        };
        self.joined(index, from, with, join, (&row, &other))
    }
}
