//! Stages that consume retractions: they receive the previous version of a row with the new one.
//!
//! A lookup in a stage that is not materialized recomputes the row from the upstream table.

use proc_macro2::TokenStream;
use quote::quote;
use topology::internal::ir::{FlowRole, Join, JoinKind, Mapping, Operation, Payload, RowKey, Stage, StageId};

use super::operation::argument;
use super::{Flow, Reader};

impl Flow<'_> {
    /// Whether a stage consumes changes, each with the row that it retracts.
    pub(super) fn consumes_retractions(&self, stage: usize) -> bool {
        self.retractions.are_consumed_by(StageId(stage))
    }

    /// Whether a stage emits changes, each with the row that it retracts.
    pub(super) fn emits_changes(&self, stage: usize) -> bool {
        self.retractions.are_emitted_by(StageId(stage))
    }

    pub(super) fn change_type(&self, stage: usize) -> TokenStream {
        let row = self.store_value_type(self.processor.flow[stage].value);
        quote!(stream::Change<#row>)
    }

    /// Code that forwards the variable `change` downstream.
    pub(super) fn forward_change(&self, index: usize, key: &TokenStream) -> TokenStream {
        self.forward_change_to(index, &self.properties[index].readers, key)
    }

    /// Forwards the variable `change` to the stage's repartition topic, and directly to `readers`.
    pub(super) fn forward_change_to(&self, index: usize, readers: &[Reader], key: &TokenStream) -> TokenStream {
        // A stage that forwards its input unchanged already holds a reference.
        let is_borrowed = matches!(self.processor.flow[index].operation, Operation::Else | Operation::Peek { .. });
        let change = if is_borrowed { quote!(change) } else { quote!(&change) };
        let calls = self.change_calls(index, readers, key, &change);
        if self.properties[index].repartitioned.is_empty() {
            return calls;
        }
        let constant = self.stages.constant(FlowRole::Repartition(StageId(index)));
        let send = quote!(output.send(&state::#constant, #key, #change));
        if readers.is_empty() { send } else { quote!(#send?; #calls) }
    }

    /// The calls that forward a change. Stages that do not consume retractions receive only the new row.
    pub(super) fn change_calls(
        &self,
        index: usize,
        readers: &[Reader],
        key: &TokenStream,
        change: &TokenStream,
    ) -> TokenStream {
        let origin = self.retractions.modes[index].updates().map(|updates| self.processor.stage(updates.origin));
        let is_aggregated = origin.is_some_and(|origin| matches!(origin.operation, Operation::Aggregate(_)));
        let deletes_groups = self.retractions.modes[index].updates().is_some_and(|updates| {
            updates.row_key != RowKey::Regrouped
                && self.processor.groups_can_become_empty(updates.origin, &self.retractions.modes)
        });
        let calls = readers.iter().map(|reader| {
            if self.consumes_retractions(reader.stage) {
                return self.call(*reader, key, change);
            }
            let call = self.calls(index, &[*reader], key, &quote!(event));
            if !self.properties[index].tombstones {
                quote!(event.map_or(Ok(()), |event| #call))
            } else if is_aggregated && !self.retractions.stores_deletions(StageId(reader.stage)) {
                // The input of a `process` must not depend on whether another reader of the aggregate needs deletions.
                let dropped = deletes_groups.then(|| self.dropped(reader.stage, "Tombstone")).into_iter();
                quote!(#(if event.is_none() { #dropped })* event.map_or(Ok(()), |_| #call))
            } else {
                call
            }
        });
        let calls: Vec<TokenStream> = calls.collect();
        let event = readers.iter().any(|reader| !self.consumes_retractions(reader.stage)).then(|| {
            let event = self.borrow_stored(self.processor.flow[index].value, &quote!(change.new));
            quote!(let event = #event;)
        });
        match calls.split_last() {
            None => quote!(Ok(())),
            Some((last, others)) => quote!(#event #(#others?;)* #last),
        }
    }

    /// Rebinds the stored row in the variable `event` to the type that expressions take.
    pub(super) fn borrow_row(&self, payload: Payload) -> TokenStream {
        match payload {
            Payload::String => quote!(let event = event.as_str();),
            Payload::Bytes => quote!(let event = event.as_slice();),
            _ if self.is_whole(payload) => quote!(let event = &event.0;),
            _ => TokenStream::new(),
        }
    }

    /// Converts an owned value to the store's value type.
    pub(super) fn stored(&self, payload: Payload, computed: &TokenStream) -> TokenStream {
        if self.is_whole(payload) { quote!(stream::Whole(#computed)) } else { computed.clone() }
    }

    /// Applies a filter to a row, yielding the row or `None`.
    fn filter_row(&self, from: StageId, call: &TokenStream) -> TokenStream {
        let borrow = self.borrow_row(self.processor.stage(from).value);
        let owned_row = owned_row(self.processor.stage(from).value);
        // A `Copy` value needs no closure.
        let passed = match self.processor.stage(from).value {
            Payload::Int | Payload::Long => quote!(then_some(#owned_row)),
            _ => quote!(then(|| #owned_row)),
        };
        quote!({ let row = event; #borrow #call.#passed })
    }

    fn map_row(&self, index: usize, from: StageId, mapping: &Mapping, into: Payload) -> TokenStream {
        let borrow = self.borrow_row(self.processor.stage(from).value);
        let computed = self.stored(into, &self.mapped(index, mapping, into, &self.arguments(index, from)));
        quote!({ #borrow Some(#computed) })
    }

    /// Applies a `filter`, `else` or `map` stage to the input row `event`.
    pub(super) fn apply_to_row(&self, index: usize, from: StageId) -> Option<TokenStream> {
        let Stage { operation, inputs, .. } = &self.processor.flow[index];
        match operation {
            Operation::Filter { .. } => Some(self.filter_row(from, &self.call_expression(index, from))),
            Operation::Else => {
                let call = self.call_expression(inputs.first()?.value.0, from);
                Some(self.filter_row(from, &quote!((!#call))))
            }
            Operation::Map { mapping, into } => Some(self.map_row(index, from, mapping, into.value)),
            _ => None,
        }
    }

    /// The function of a filter or a map over rows.
    pub(super) fn filter_or_map_rows(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        let Some(computed) = self.apply_to_row(index, from) else { return TokenStream::new() };
        let (key, side_outputs) = (quote!(key), &self.properties[index].side_outputs);
        let forward = self.forward_change(index, &key);
        let body = if side_outputs.is_empty() {
            quote! {
                let Some(change) = change.then(|event| #computed) else { return Ok(()) };
                #forward
            }
        } else {
            // A row that switches branches is retracted from one before it is added to the other.
            let (borrow, call) = (self.borrow_row(self.processor.stage(from).value), self.call_expression(index, from));
            let others = self.change_calls(index, side_outputs, &key, &quote!(&change));
            quote! {
                change.clone().by(|event| { #borrow #call }).try_for_each(|(passes, change)| {
                    if passes { #forward } else { #others }
                })
            }
        };
        self.stage_function(index, doc, &body)
    }

    /// The body of a `flat_map` over rows: it retracts the items of the old row, then inserts those of the new row.
    pub(super) fn flat_map_rows(&self, index: usize, from: StageId, into: Payload, item: &TokenStream) -> TokenStream {
        let (borrow, call) = (self.borrow_row(self.processor.stage(from).value), self.call_expression(index, from));
        let (borrowed, row) = (self.names.borrowed(into), self.to_stored(into, &quote!(event)));
        let forward = self.forward_change(index, &quote!(key));
        quote! {
            for (row, is_retracted) in [(&change.old, true), (&change.new, false)] {
                let Some(event) = row else { continue };
                #borrow
                for event in #call {
                    let event: #borrowed = #item;
                    let (row, time) = (Some(#row), change.time);
                    let change = if is_retracted {
                        stream::Change { old: row, new: None, time }
                    } else {
                        stream::Change { old: None, new: row, time }
                    };
                    #forward?;
                }
            }
            Ok(())
        }
    }

    /// A table-table join: a function for the changes of each side, and the value joiner.
    pub(super) fn join_rows(&self, index: usize, sides: [StageId; 2], join: &Join) -> TokenStream {
        if self.subscribes(index) {
            let (subscriber, both) = (self.subscriber(index), self.value_joiner(index, sides, join));
            return quote!(#subscriber #both);
        }
        let both = self.stages.pair(index);
        let names = [self.stages.stage(index), self.stages.other(index)];
        let forward = self.forward_change(index, &quote!(key));
        let active_sides = if self.has_downstream(index) { &sides[..] } else { &[] };
        let functions = active_sides.iter().enumerate().map(|(position, side)| {
            let other = sides[1 - position];
            let [from, with] = [*side, other].map(|side| self.processor.stage(side).name.as_str());
            let doc =
                format!(" Stage `{}`: joins each changed row of `{from}` with the row of `{with}`.", self.name(index));
            let (row, joined) = (
                self.look_up_row(other, &quote!(i64::MAX)),
                if position == 0 {
                    quote!(|event, other| #both(key, event, other))
                } else {
                    quote!(|other, event| #both(key, event, other))
                },
            );
            let body = quote! {
                let row = #row;
                let row = row.as_ref().map(|(row, time)| (row, *time));
                let Some(change) = change.join(row, #joined) else { return Ok(()) };
                output.at(change.time, |output| { #forward })
            };
            self.input_function(&names[position], index, *side, &doc, &body)
        });
        let functions: Vec<TokenStream> = functions.collect();
        let both = self.value_joiner(index, sides, join);
        quote!(#(#functions)* #both)
    }

    /// The value joiner: combines two rows, one of which may be missing.
    pub(super) fn value_joiner(&self, index: usize, [left, right]: [StageId; 2], join: &Join) -> TokenStream {
        let (left, right) = (self.processor.stage(left), self.processor.stage(right));
        let (event, other) =
            (self.stored_as_argument(left.value, &quote!(event)), self.stored_as_argument(right.value, &quote!(other)));
        let bindings = match join.kind.value {
            JoinKind::Inner => quote!(let (event, other) = (#event?, #other?);),
            JoinKind::Left => quote!(let (event, other) = (#event?, #other);),
            JoinKind::Outer => quote! {
                event.map(|_| ()).or(other.map(|_| ()))?;
                let (event, other) = (#event, #other);
            },
        };
        let key = argument("key", left.key);
        let computed = self.mapped(index, &join.mapping, join.into.value, &quote!(#key, event, other));
        let computed = self.stored(join.into.value, &computed);
        let [first, second, row] = [left.value, right.value, join.into.value].map(|value| self.store_value_type(value));
        let (name, key) = (self.stages.pair(index), self.names.borrowed(left.key));
        let doc = format!(" Stage `{}`: builds the joined row.", self.name(index));
        quote! {
            #[doc = #doc]
            fn #name(key: #key, event: Option<&#first>, other: Option<&#second>) -> Option<#row> {
                #bindings
                Some(#computed)
            }
        }
    }

    /// Looks up a stage's row for `key` as of `time`, with its timestamp.
    pub(super) fn look_up_row(&self, stage: StageId, time: &TokenStream) -> TokenStream {
        let name = self.stages.row(stage.0);
        quote!(#name(key, #time, state))
    }

    /// The lookup functions of the stages whose rows other stages read.
    pub(super) fn row_functions(&self) -> Vec<TokenStream> {
        let mut wanted = vec![false; self.processor.flow.len()];
        for index in (0..wanted.len()).rev() {
            let inputs = if wanted[index] { self.row_inputs(index) } else { Vec::new() };
            for stage in inputs.into_iter().chain(self.looked_up_by(index)) {
                wanted[stage.0] = true;
            }
        }
        (0..wanted.len()).filter(|index| wanted[*index]).filter_map(|index| self.row_function(index)).collect()
    }

    /// The stages whose row functions a stage calls when it receives a record.
    fn looked_up_by(&self, index: usize) -> Vec<StageId> {
        let Stage { operation, inputs, .. } = &self.processor.flow[index];
        let inputs = inputs.iter().map(|input| input.value);
        match operation {
            Operation::Join(Join { within: None, .. }) if !self.consumes_retractions(index) => {
                inputs.skip(1).filter(|table| !self.is_plain_table(*table)).collect()
            }
            _ if operation.refers() => inputs.collect(),
            _ if !self.has_downstream(index) => Vec::new(),
            _ if self.subscribes(index) => self.looked_up_by_subscriber(index),
            Operation::Join(Join { within: None, .. }) => inputs.collect(),
            _ => Vec::new(),
        }
    }

    /// The stages from whose rows the rows of this stage are computed. An `else` tests the input of its filter.
    pub(super) fn row_inputs(&self, index: usize) -> Vec<StageId> {
        let stage = &self.processor.flow[index];
        match (&stage.operation, stage.inputs.first()) {
            (Operation::Else, Some(filter)) => self.row_inputs(filter.value.0),
            _ if stage.is_view() => stage.inputs.iter().map(|input| input.value).collect(),
            _ => Vec::new(),
        }
    }

    fn row_function(&self, index: usize) -> Option<TokenStream> {
        let stage = &self.processor.flow[index];
        let from = self.row_inputs(index).first().copied();
        let is_timed = stage.ttl.is_some() || matches!(stage.operation, Operation::Table { history: Some(_), .. });
        let read = if is_timed { quote!(row_at(key, time)) } else { quote!(row(key)) };
        let body = match (&stage.operation, from) {
            (Operation::Peek { .. }, Some(from)) => self.look_up_row(from, &quote!(time)),
            (Operation::Table { .. }, _) => {
                let store = self.stages.stage(index);
                let owned_row = owned_row(stage.value);
                quote!(state.#store.#read.map(|(row, time)| (#owned_row, time)))
            }
            (Operation::Aggregate(_), _) => {
                let (store, computed) = (self.stages.stage(index), self.stages.result(index));
                let row = self.stored(stage.value, &quote!(#computed(key, kept)));
                let exists = self.has_result(index).map(|has_result| quote!(.filter(|(kept, _)| #has_result)));
                quote!(state.#store.#read #exists .map(|(kept, time)| (#row, time)))
            }
            (Operation::Join(Join { on: Some(_), .. }), _) => {
                let (store, owned_row) = (self.stages.stage(index), owned_row(stage.value));
                quote!(state.#store.row(key).map(|(row, time)| (#owned_row, time)))
            }
            (Operation::Join(_), Some(left)) => {
                let right = stage.inputs.get(1)?.value;
                let both = self.stages.pair(index);
                let [left, right] = [left, right].map(|side| self.look_up_row(side, &quote!(time)));
                quote! {
                    let (left, right) = (#left, #right);
                    let time = left.as_ref().map(|(_, time)| *time).max(right.as_ref().map(|(_, time)| *time))?;
                    let row = #both(key, left.as_ref().map(|(row, _)| row), right.as_ref().map(|(row, _)| row))?;
                    Some((row, time))
                }
            }
            (_, Some(from)) => {
                let (row, computed) = (self.look_up_row(from, &quote!(time)), self.apply_to_row(index, from)?);
                quote! {
                    let (row, time) = #row?;
                    let event = &row;
                    let row = #computed?;
                    Some((row, time))
                }
            }
            (_, None) => return None,
        };
        let (name, key, row) =
            (self.stages.row(index), self.names.borrowed(stage.key), self.store_value_type(stage.value));
        let doc = format!(" Stage `{}`: looks up the row of a key and its timestamp.", stage.name);
        let state = self.properties[index].state.as_ref()?;
        Some(quote! {
            #[doc = #doc]
            fn #name(key: #key, time: i64, state: &mut state::#state) -> Option<(#row, i64)> {
                #body
            }
        })
    }

    /// Whether a stage is a materialized `table` or `global`.
    pub(super) fn is_plain_table(&self, stage: StageId) -> bool {
        matches!(self.processor.stage(stage).operation, Operation::Table { .. } | Operation::Global { .. })
    }

    pub(super) fn has_downstream(&self, index: usize) -> bool {
        self.properties[index].has_downstream()
    }

    pub(super) fn name(&self, index: usize) -> &str {
        self.processor.flow[index].name.as_str()
    }
}

/// An owned copy of the borrowed variable `row`.
pub(super) fn owned_row(payload: Payload) -> TokenStream {
    if matches!(payload, Payload::Int | Payload::Long) { quote!(*row) } else { quote!(row.clone()) }
}
