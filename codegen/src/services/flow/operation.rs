//! The function of each operation.

use proc_macro2::{Ident, TokenStream};
use quote::quote;
use topology::internal::ir::{FieldMapping, Mapping, Operation, Payload, SchemaId, StageId};

use super::{Flow, StageProperties};
use crate::internal::services::constructor::Value;
use crate::internal::services::context;
use crate::internal::services::fields::{self, Field};
use crate::internal::services::names::ident;

impl Flow<'_> {
    /// The function of a stage; `None` if its output is unused.
    pub(super) fn function(&self, index: usize) -> Option<TokenStream> {
        let stage = &self.processor.flow[index];
        let properties = &self.properties[index];
        let from = stage.inputs.first().map(|input| input.value);
        let name = &stage.name;
        match (&stage.operation, from) {
            (Operation::Source { topic }, _) => {
                let doc = format!(" Stage `{name}`: reads the topic `{}`.", self.names.topology[topic.value].name);
                let forward = self.forward(index, &quote!(key), &quote!(event));
                Some(self.source(&self.stages.stage(index), &doc, [index; 2], &self.with_count(index, &forward)))
            }
            (Operation::Table { history, .. }, _) => Some(self.table(index, history.is_some())),
            (Operation::Global { .. }, _) | (_, None) => None,
            (Operation::Join(join), Some(from)) => Some(self.join(index, from, join)),
            (Operation::Sink(sink), Some(from)) => Some(self.sink(index, from, sink)),
            (Operation::Aggregate(aggregate), Some(from)) => Some(self.aggregate(index, from, aggregate)),
            (Operation::Process { step, keeps, .. }, Some(from)) => Some(self.process(index, from, step, keeps.value)),
            (Operation::Decide { .. }, Some(from)) => {
                let (decide, apply_event) = (self.decide(index, from), self.apply_event(index));
                Some(quote!(#decide #apply_event))
            }
            (Operation::Peek { effect }, Some(from)) => {
                let doc = format!(" Stage `{name}`: evaluates `{}` and forwards every record.", one_line(&effect.text));
                Some(self.peek(index, from, &doc))
            }
            _ if !self.is_reached(index) => None,
            (Operation::Dedupe { within }, Some(_)) => {
                let doc = format!(" Stage `{name}`: drops duplicates within {within:?}.");
                let (store, forward) = (self.stages.stage(index), self.forward(index, &quote!(key), &quote!(event)));
                let is_known = quote!(!state.#store.is_first(key, output.time()));
                // A tombstone is never a duplicate of the record that it deletes.
                let is_known = if properties.tombstones { quote!(event.is_some() && #is_known) } else { is_known };
                let has_expired = quote!(state.#store.has_expired(output.time()));
                let has_expired =
                    if properties.tombstones { quote!(event.is_some() && #has_expired) } else { has_expired };
                let dropped = self.dropped(index, "ExpiredKey");
                let body = quote! {
                    if #is_known {
                        return Ok(());
                    }
                    if #has_expired {
                        #dropped
                    }
                    #forward
                };
                Some(self.stage_function(index, &doc, &body))
            }
            (Operation::Suppress { wait }, Some(from)) => Some(self.suppress(index, from, *wait)),
            (Operation::Enrich(..), Some(from)) => Some(self.enrich(index, from)),
            (Operation::Reorder { .. }, Some(_)) => Some(self.reorder(index)),
            (Operation::Repartition, Some(_)) => {
                let doc = format!(" Stage `{name}`: writes the input of an `enrich` to a repartition topic.");
                Some(self.stage_function(index, &doc, &self.forward(index, &quote!(key), &quote!(event))))
            }
            (Operation::Filter { predicate }, Some(from)) => {
                let doc =
                    format!(" Stage `{name}`: forwards the records for which `{}` is true.", one_line(&predicate.text));
                Some(self.filter(index, from, &doc))
            }
            (Operation::Else, Some(filter)) => {
                let doc = format!(" Stage `{name}`: forwards the records that `{}` filters out.", self.name(filter.0));
                let forward = if self.consumes_retractions(index) {
                    self.forward_change(index, &quote!(key))
                } else {
                    self.forward(index, &quote!(key), &quote!(event))
                };
                Some(self.stage_function(index, &doc, &forward))
            }
            (Operation::Merge, Some(_)) if self.subscribes(index) => self.subscriber(index),
            (Operation::Merge | Operation::ToStream, Some(_)) => {
                let what =
                    if stage.operation.is_merge() { "the records of several stages" } else { "each change of a row" };
                let doc = format!(" Stage `{name}`: forwards {what}.");
                let forward = self.forward(index, &quote!(key), &quote!(event));
                Some(self.stage_function(index, &doc, &forward))
            }
            (Operation::Late, Some(aggregate)) => Some(self.late(index, aggregate)),
            (Operation::Map { mapping, into }, Some(from)) => Some(self.map(index, from, mapping, into.value)),
            (Operation::FlatMap { values, into }, Some(from)) => {
                let doc = format!(" Stage `{name}`: emits one record per item of `{}`.", one_line(&values.text));
                Some(self.flat_map(index, from, into.value, &doc))
            }
            (Operation::KeyBy { key, .. }, Some(from)) => {
                let doc = match key {
                    Mapping::Expression(key) => format!(" Stage `{name}`: sets the key to `{}`.", one_line(&key.text)),
                    Mapping::Fields(_) => format!(" Stage `{name}`: builds a composite key."),
                };
                Some(self.key_by(index, from, &doc))
            }
        }
    }

    fn filter(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        if self.consumes_retractions(index) {
            return self.filter_or_map_rows(index, from, doc);
        }
        let StageProperties { tombstones, side_outputs, .. } = &self.properties[index];
        let [key, event] = [quote!(key), quote!(event)];
        let (call, forward) = (self.call_expression(index, from), self.forward(index, &key, &event));
        let body = match (tombstones, side_outputs.is_empty()) {
            (false, false) => {
                let others = self.calls(index, side_outputs, &key, &event);
                quote!(if #call { #forward } else { #others })
            }
            // A tombstone goes to both branches: the deleted record may have taken either.
            (true, false) => {
                let others = side_outputs.iter().map(|reader| self.call(*reader, &key, &event));
                quote! {
                    let passes = event.map(|event| #call);
                    if passes != Some(true) {
                        #(#others?;)*
                    }
                    if passes == Some(false) {
                        return Ok(());
                    }
                    #forward
                }
            }
            (_, true) => {
                let refused = if *tombstones { quote!(event.is_some_and(|event| !#call)) } else { quote!(!#call) };
                quote! {
                    if #refused {
                        return Ok(());
                    }
                    #forward
                }
            }
        };
        self.stage_function(index, doc, &body)
    }

    fn peek(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        let call = self.call_expression(index, from);
        let body = if self.consumes_retractions(index) {
            let (borrow, forward) =
                (self.borrow_row(self.processor.stage(from).value), self.forward_change(index, &quote!(key)));
            quote! {
                if let Some(event) = &change.new { #borrow #call; }
                #forward
            }
        } else {
            let forward = self.forward(index, &quote!(key), &quote!(event));
            let effect_call = if self.properties[index].tombstones {
                quote!(if let Some(event) = event { #call; })
            } else {
                quote!(#call;)
            };
            quote!(#effect_call #forward)
        };
        self.stage_function(index, doc, &body)
    }

    fn map(&self, index: usize, from: StageId, mapping: &Mapping, into: Payload) -> TokenStream {
        let stage = &self.processor.flow[index];
        let doc = match into {
            Payload::Schema(schema) => {
                format!(" Stage `{}`: maps each value to `{}`.", stage.name, self.names.topology[schema].name)
            }
            _ => format!(" Stage `{}`: maps each value.", stage.name),
        };
        if self.consumes_retractions(index) {
            return self.filter_or_map_rows(index, from, &doc);
        }
        let mapped = self.mapped(index, mapping, into, &self.arguments(index, from));
        let (mapped, passed) = match (self.properties[index].tombstones, into) {
            (false, _) => (mapped, quote!(&event)),
            (true, Payload::String | Payload::Bytes) => (quote!(event.map(|event| #mapped)), quote!(event.as_deref())),
            (true, _) => (quote!(event.map(|event| #mapped)), quote!(event.as_ref())),
        };
        let forward = self.forward(index, &quote!(key), &passed);
        let body = quote! {
            let event = #mapped;
            #forward
        };
        self.stage_function(index, &doc, &body)
    }

    /// An expression that applies a mapping to `arguments`.
    pub(super) fn mapped(
        &self,
        index: usize,
        mapping: &Mapping,
        into: Payload,
        arguments: &TokenStream,
    ) -> TokenStream {
        let function = self.stages.stage(index);
        match (mapping, into) {
            (Mapping::Fields(fields), Payload::Schema(schema)) => self.record(index, fields, schema, arguments),
            (_, Payload::String | Payload::Bytes) => {
                let owned = self.names.owned(into);
                quote!(Into::<#owned>::into(expressions::#function(#arguments)))
            }
            _ => quote!(expressions::#function(#arguments)),
        }
    }

    fn record(&self, index: usize, fields: &[FieldMapping], into: SchemaId, arguments: &TokenStream) -> TokenStream {
        let targets = fields.iter().enumerate().filter_map(|(position, mapping)| {
            Some((self.stages.field(index, position), fields::target(self.names, into, &mapping.field.value)?))
        });
        let targets: Vec<(Ident, Field)> = targets.collect();
        let values = targets.iter().map(|(function, field)| Value {
            field,
            code: quote!(expressions::#function(#arguments)),
            is_converted: field.is_converted,
        });
        self.names.construct(into, &values.collect::<Vec<_>>())
    }

    fn flat_map(&self, index: usize, from: StageId, into: Payload, doc: &str) -> TokenStream {
        let call = self.call_expression(index, from);
        let event = match into {
            Payload::String | Payload::Bytes => quote!(event.as_ref()),
            _ => quote!(&event),
        };
        if self.consumes_retractions(index) {
            return self.stage_function(index, doc, &self.flat_map_rows(index, from, into, &event));
        }
        let forward = self.forward(index, &quote!(key), &event);
        let body = quote! {
            for event in #call {
                #forward?;
            }
            Ok(())
        };
        self.stage_function(index, doc, &self.with_value(index, from, &body))
    }

    /// Borrows a key returned by a state store as a stage argument.
    pub(super) fn borrow_key(&self, from: StageId, key: &TokenStream) -> TokenStream {
        match self.processor.stage(from).key {
            Payload::String => quote!(#key.as_str()),
            Payload::Bytes => quote!(#key.as_slice()),
            _ => quote!(&#key),
        }
    }

    pub(super) fn call_expression(&self, index: usize, from: StageId) -> TokenStream {
        let function = self.stages.stage(index);
        let arguments = self.arguments(index, from);
        quote!(expressions::#function(#arguments))
    }

    /// The arguments of the expressions of a stage that reads `from`: the key, the event and their context. Numbers are passed by value.
    pub(super) fn arguments(&self, index: usize, from: StageId) -> TokenStream {
        let stage = self.processor.stage(from);
        let key = if self.optional_keys[from.0] { quote!(&()) } else { argument("key", stage.key) };
        let event = argument("event", stage.value);
        let context = context::arguments(self.contexts[index]);
        quote!(#key, #event #context)
    }
}

/// A variable as an expression argument.
pub(super) fn argument(name: &str, payload: Payload) -> TokenStream {
    let name = ident(name);
    if matches!(payload, Payload::Int | Payload::Long) { quote!(*#name) } else { quote!(#name) }
}

/// An expression shortened to one line, for a generated doc comment.
pub(super) fn one_line(text: &str) -> String {
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ").replace('`', "'");
    if line.chars().count() <= 80 { line } else { line.chars().take(77).chain("...".chars()).collect() }
}
