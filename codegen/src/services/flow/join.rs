//! Tables and stream-table joins.

use std::collections::BTreeMap;

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use schema::Format;
use topology::internal::ir::{Join, JoinKind, Operation, Part, Payload, Stage, StageId};

use super::Flow;
use crate::internal::services::names::Names;

/// Whether values are stored wrapped in `stream::Whole`, because their type has no state encoding of its own.
pub(in crate::internal::services) fn is_whole(names: &Names<'_>, payload: Payload) -> bool {
    match payload {
        Payload::Schema(schema) => names.topology[schema].format() != Format::Avro,
        Payload::OneOf(_) => true,
        _ => false,
    }
}

impl Flow<'_> {
    /// The state store's value type for a payload.
    pub(super) fn store_value_type(&self, payload: Payload) -> TokenStream {
        let owned = self.names.owned(payload);
        if self.is_whole(payload) { quote!(stream::Whole<#owned>) } else { owned }
    }

    pub(super) fn is_whole(&self, payload: Payload) -> bool {
        is_whole(self.names, payload)
    }

    /// Converts a borrowed value to the store's value type.
    pub(super) fn to_stored(&self, payload: Payload, value: &TokenStream) -> TokenStream {
        match payload {
            Payload::String | Payload::Bytes => quote!(#value.to_owned()),
            Payload::Int | Payload::Long => quote!(*#value),
            _ if self.is_whole(payload) => quote!(topology_runtime::stream::Whole(#value.clone())),
            _ => quote!(#value.clone()),
        }
    }

    /// Converts the variable `event` to an `Option` of the store's value type, where `None` deletes.
    pub(super) fn to_stored_option(&self, payload: Payload, has_tombstones: bool) -> TokenStream {
        let stored = self.to_stored(payload, &quote!(event));
        match payload {
            _ if !has_tombstones => quote!(Some(#stored)),
            Payload::Int | Payload::Long => quote!(event.copied()),
            Payload::String | Payload::Bytes => quote!(event.map(|event| #stored)),
            payload if self.is_whole(payload) => quote!(event.map(|event| #stored)),
            _ => quote!(event.cloned()),
        }
    }

    /// Converts an `Option` of a reference to a stored value into an expression argument.
    pub(super) fn stored_as_argument(&self, payload: Payload, stored: &TokenStream) -> TokenStream {
        match payload {
            Payload::Int | Payload::Long => quote!(#stored.copied()),
            Payload::String => quote!(#stored.map(String::as_str)),
            Payload::Bytes => quote!(#stored.map(Vec::as_slice)),
            _ if self.is_whole(payload) => quote!(#stored.map(|whole| &whole.0)),
            _ => stored.clone(),
        }
    }

    /// Borrows an `Option` of a stored value as a stage argument.
    pub(super) fn borrow_stored(&self, payload: Payload, stored: &TokenStream) -> TokenStream {
        match payload {
            Payload::String | Payload::Bytes => quote!(#stored.as_deref()),
            _ if self.is_whole(payload) => quote!(#stored.as_ref().map(|whole| &whole.0)),
            _ => quote!(#stored.as_ref()),
        }
    }

    pub(super) fn table(&self, index: usize, has_history: bool) -> TokenStream {
        let stage = &self.processor.flow[index];
        let store = self.stages.stage(index);
        let stored = self.to_stored_option(stage.value, self.passes_tombstones(index));
        let is_followed = self.properties[index].readers.iter().any(|reader| self.consumes_retractions(reader.stage));
        let body = if has_history {
            // An out-of-order row updates only the history, and is not forwarded.
            let (forward, dropped) = (self.forward_change(index, &quote!(key)), self.dropped(index, "ExpiredRow"));
            let report = self.report_expired_tombstone(index);
            quote! {
                #report
                let Some(change) = state.#store.change(key, output.time(), #stored) else {
                    if state.#store.has_expired(key, output.time()) {
                        #dropped
                    }
                    return Ok(());
                };
                #forward
            }
        } else if self.has_ttl(index) {
            self.expiring_table(index, &stored)
        } else if is_followed {
            let forward = self.forward_change(index, &quote!(key));
            quote! {
                let change = state.#store.change(key, output.time(), #stored);
                #forward
            }
        } else {
            let forward = self.forward(index, &quote!(key), &quote!(event));
            quote! {
                state.#store.replace(key, output.time(), #stored);
                #forward
            }
        };
        let doc = |read: &str| format!(" Stage `{}`: stores the latest value of `{read}` per key.", stage.name);
        match (stage.operation.source(), stage.inputs.first()) {
            (Some(topic), _) => {
                let doc = doc(self.names.topology[topic.value].name.as_str());
                self.source(&store, &doc, [index; 2], &self.with_count(index, &body))
            }
            (None, from) => self.stage_function(index, &doc(from.map_or("", |from| self.name(from.value.0))), &body),
        }
    }

    pub(super) fn join(&self, index: usize, from: StageId, join: &Join) -> TokenStream {
        let Some(with) = self.processor.flow[index].inputs.get(1).map(|input| input.value) else {
            return TokenStream::new();
        };
        if let Operation::Global { topic } = &self.processor.stage(with).operation {
            self.look_up_global(index, from, (with, topic.value), join)
        } else if join.within.is_some() {
            self.stream_join(index, [from, with], join)
        } else if join.on.is_some() {
            self.foreign_key_join(index, [from, with], join)
        } else if self.consumes_retractions(index) {
            self.join_rows(index, [from, with], join)
        } else {
            self.look_up(index, from, with, join)
        }
    }

    /// A stream-table join: joins each record with the table's row for its key.
    fn look_up(&self, index: usize, from: StageId, with: StageId, join: &Join) -> TokenStream {
        let table = self.processor.stage(with);
        let store = self.stages.stage(with.0);
        let (row, stored) = match table.operation {
            Operation::Table { history: None, .. } if table.ttl.is_none() => (None, quote!(state.#store.get(key))),
            Operation::Table { .. } => (None, quote!(state.#store.get(key, output.time()))),
            _ => {
                let row = self.look_up_row(with, &quote!(output.time()));
                (Some(quote!(let row = #row;)), quote!(row.as_ref().map(|(row, _)| row)))
            }
        };
        let other = self.stored_as_argument(table.value, &stored);
        self.joined(index, from, with, join, (&row.unwrap_or_default(), &other))
    }

    /// The function that joins each record with `other`: an `Option` of the row that the statement `row` looks up.
    pub(super) fn joined(
        &self,
        index: usize,
        from: StageId,
        with: StageId,
        join: &Join,
        (row, other): (&TokenStream, &TokenStream),
    ) -> TokenStream {
        let (stage, table) = (self.name(index), self.name(with.0));
        let what = if join.on.is_some() { "its foreign key" } else { "its key" };
        let doc = format!(" Stage `{stage}`: joins each record with the row of `{table}` for {what}.");
        let other = match join.kind.value {
            JoinKind::Inner => quote!(let Some(other) = #other else { return Ok(()) };),
            JoinKind::Left | JoinKind::Outer => quote!(let other = #other;),
        };
        let arguments = self.arguments(index, from);
        let mapped = self.mapped(index, &join.mapping, join.into.value, &quote!(#arguments, other));
        let expired = self.report_expired_versions(index, with);
        if self.properties[index].tombstones {
            let passed = match join.into.value {
                Payload::String | Payload::Bytes => quote!(event.as_deref()),
                _ => quote!(event.as_ref()),
            };
            let forward = self.forward(index, &quote!(key), &passed);
            let body = quote! {
                let event = match event {
                    Some(event) => { #expired #row #other Some(#mapped) }
                    None => None,
                };
                #forward
            };
            return self.stage_function(index, &doc, &body);
        }
        let forward = self.forward(index, &quote!(key), &quote!(&event));
        let body = quote! {
            #row
            #other
            let event = #mapped;
            #forward
        };
        if join.grace.is_some() {
            return self.delayed(index, [from, with], &doc, &body);
        }
        self.stage_function(index, &doc, &self.with_value(index, from, &quote!(#expired #body)))
    }

    /// A join with a grace period. It buffers each record, and runs `body` for it once the watermark is that period
    /// past the record's time.
    fn delayed(&self, index: usize, [from, with]: [StageId; 2], doc: &str, body: &TokenStream) -> TokenStream {
        let (store, due, look_up) = (self.stages.stage(index), self.stages.pair(index), self.stages.call(index));
        let (name, stream) = (self.name(index), self.processor.stage(from));
        let row = self.to_stored(stream.value, &quote!(event));
        // The table retains the version that a buffered record needs, so it can only expire before buffering.
        let expired = self.report_expired_versions(index, with);
        let buffer = quote! {
            #expired
            for pair in state.#store.left(key, output.time(), #row) {
                #due(&pair, state, output)?;
            }
            Ok(())
        };
        let buffer_doc = format!(" Stage `{name}`: buffers each record for the grace period.");
        let buffer = self.stage_function(index, &buffer_doc, &self.with_value(index, from, &buffer));
        let [key, event] = [stream.key, stream.value].map(|payload| self.names.borrowed(payload));
        let joined = self.signature(&quote!(fn #look_up), doc, &key, ("event", &event), index, body);
        let (key_type, row_type) = (self.names.owned(stream.key), self.store_value_type(stream.value));
        let (key, borrow, state) =
            (self.borrow_key(from, &quote!(pair.key)), self.borrow_row(stream.value), &self.properties[index].state);
        let due_doc = format!(" Stage `{name}`: releases a record whose grace period has ended.");
        quote! {
            #buffer

            #[doc = #due_doc]
            fn #due(
                pair: &stream::Joined<#key_type, #row_type, ()>,
                state: &mut state::#state,
                output: &mut Output,
            ) -> Result<(), HandlerError> {
                let Some(event) = &pair.left else { return Ok(()) };
                #borrow
                output.at(pair.time, |output| #look_up(#key, event, state, output))
            }

            #joined
        }
    }

    /// The statements that keep a sub-topology's versioned tables from expiring rows that delayed records need.
    pub(super) fn retain_versions(&self, part: &Part) -> TokenStream {
        let mut joins: BTreeMap<StageId, Vec<Ident>> = BTreeMap::new();
        for id in &part.stages {
            let Stage { operation: Operation::Join(Join { grace: Some(_), .. }), inputs, .. } =
                self.processor.stage(*id)
            else {
                continue;
            };
            for table in inputs.iter().skip(1).flat_map(|input| self.processor.stores_of(input.value)) {
                joins.entry(table).or_default().push(self.stages.stage(id.0));
            }
        }
        let statements = joins.into_iter().map(|(table, joins)| {
            let (table, first, others) = (self.stages.stage(table.0), &joins[0], &joins[1..]);
            quote!(self.#table.retain_since(self.#first.earliest_left() #(.min(self.#others.earliest_left()))*);)
        });
        statements.collect()
    }
}
