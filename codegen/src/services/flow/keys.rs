//! Keys that expressions compute: `key_by`, and lookups in global tables.
//!
//! Such a key may be null. `key_by` then drops the record, and a join finds no row for it.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{Join, JoinKind, Mapping, Operation, Payload, StageId, TopicId};

use super::Flow;
use crate::internal::services::expressions::may_be_null;
use crate::internal::services::fields;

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
            Operation::KeyBy { key, .. } if !matches!(key, Mapping::Expression(key) if may_be_null(self.names, key, stage.key)) => {
                NewKey::Required(self.mapped(index, key, stage.key, &self.arguments(index, from)))
            }
            _ => NewKey::Optional(self.nullable_key(stage.key, &self.call_expression(index, from))),
        }
    }

    pub(super) fn key_by(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        if self.consumes_retractions(index) {
            return self.regrouped(index, from, doc);
        }
        let same = self.key_of_tombstone(index).filter(|_| self.properties[index].tombstones);
        let dropped = self.dropped(index, "NullKey");
        let key = match (self.new_key(index, from), &same) {
            (NewKey::Required(key), None) => quote!(let key = #key;),
            (NewKey::Optional(key), None) => quote!(let Some(key) = #key else { #dropped return Ok(()) };),
            (NewKey::Required(key), Some(same)) => {
                quote!(let key = if let Some(event) = event { #key } else { #same };)
            }
            (NewKey::Optional(key), Some(same)) => quote! {
                let key = if let Some(event) = event { #key } else { Some(#same) };
                let Some(key) = key else { #dropped return Ok(()) };
            },
        };
        let forward = self.forward(index, &quote!(&key), &quote!(event));
        let body = quote!(#key #forward);
        self.stage_function(index, doc, &if same.is_some() { body } else { self.with_value(index, from, &body) })
    }

    /// The new key of a tombstone, if the stage is `key_by: key`, which needs no value, and a downstream stage deletes the key.
    pub(super) fn key_of_tombstone(&self, index: usize) -> Option<TokenStream> {
        let stage = &self.processor.flow[index];
        let Operation::KeyBy { key: Mapping::Expression(key), .. } = &stage.operation else { return None };
        let from = self.processor.stage(stage.inputs.first()?.value);
        let is_hidden = || fields::in_scope(self.names, from.value).iter().any(|field| field.ident == "key");
        let deletes = || self.retractions.stores_deletions(StageId(index)) || self.leads_to_process(index);
        if key.text.trim() != "key" || is_hidden() || !deletes() {
            return None;
        }
        match (from.key, stage.key) {
            (Payload::Int, Payload::Int) | (Payload::Long, Payload::Long) => Some(quote!(*key)),
            (Payload::Int, Payload::Long) => Some(quote!(i64::from(*key))),
            (Payload::Int | Payload::Long, Payload::String) => Some(quote!(key.to_string())),
            (Payload::String, Payload::Bytes) => Some(quote!(key.as_bytes().to_vec())),
            (Payload::Nothing, _) => None,
            (before, after) => self.names.topology.is_same_key(before, after).then(|| quote!(key.to_owned())),
        }
    }

    /// Whether a `process` stage, in which a tombstone deletes the state of its key, is downstream of a stage.
    fn leads_to_process(&self, index: usize) -> bool {
        let drops =
            |it: &Operation| matches!(it, Operation::Aggregate(_) | Operation::FlatMap { .. } | Operation::Join(_));
        let mut reached = self.reached_from(index, |operation| !drops(operation)).into_iter();
        reached.any(|reader| matches!(self.processor.flow[reader].operation, Operation::Process { .. }))
    }

    /// `key_by` over a table: a row is retracted from its previous group, and is in no group while its key is null.
    fn regrouped(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        let borrow = self.borrow_row(self.processor.stage(from).value);
        let dropped = self.dropped(index, "NullKey");
        let (key, not_null) = match self.new_key(index, from) {
            NewKey::Required(key) => (key, None),
            NewKey::Optional(key) => {
                let skip = quote!(if change.new.is_some() { #dropped } return Ok(()));
                (key, Some(quote!(let Some(group) = group else { #skip };)))
            }
        };
        let forward = self.forward_change(index, &quote!(&group));
        let body =
            quote!(change.clone().by(|event| { #borrow #key }).try_for_each(|(group, change)| { #not_null #forward }));
        self.stage_function(index, doc, &body)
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
        let key = join.on.as_ref().map(|_| {
            let arguments = self.arguments(index, from);
            self.nullable_key(table.key, &quote!(expressions::#on(#arguments)))
        });
        let dropped = self.dropped(index, "NullJoinKey");
        let row = match (key, self.processor.has_globals_on_disk()) {
            (Some(key), is_on_disk) if join.kind.value == JoinKind::Inner => {
                let row = if is_on_disk {
                    quote!(output.try_look_up(&topics::#constant, &foreign_key)?)
                } else {
                    quote!(output.look_up(&topics::#constant, &foreign_key))
                };
                quote!(let Some(foreign_key) = #key else { #dropped return Ok(()) }; let row = #row;)
            }
            (Some(key), false) => quote!(let row = #key.and_then(|key| output.look_up(&topics::#constant, &key));),
            (Some(key), true) => {
                quote!(let row = #key.map_or(Ok(None), |key| output.try_look_up(&topics::#constant, &key))?;)
            }
            (None, false) => quote!(let row = output.look_up(&topics::#constant, key);),
            (None, true) => quote!(let row = output.try_look_up(&topics::#constant, key)?;),
        };
        let found = quote!(row.as_deref());
        let found = if self.properties[with.0].tombstones { quote!(#found.and_then(Option::as_ref)) } else { found };
        let other = match table.value {
            Payload::Int | Payload::Long => quote!(#found.copied()),
            Payload::String => quote!(#found.map(String::as_str)),
            Payload::Bytes => quote!(#found.map(Vec::as_slice)),
            _ => found,
        };
        self.joined(index, from, with, join, (&row, &other))
    }
}
