//! Stages over the rows of tables: they get what a row was as well as what it is.
//!
//! Whoever looks up a row of a stage that keeps none has it made again from the table that it comes from.

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::{Aggregate, FlowRole, Gives, Join, JoinKind, Mapping, Operation, Payload, Stage, StageId};

use super::operation::argument;
use super::{Flow, Reader};
use crate::services::aggregate::Result;

impl Flow<'_> {
    /// Whether a stage gets changes of rows.
    pub(super) fn follows_rows(&self, stage: usize) -> bool {
        self.processor.follows_rows(StageId(stage), &self.gives)
    }

    /// The type of a change of the rows that a stage gives.
    pub(super) fn change_type(&self, stage: usize) -> TokenStream {
        let row = self.kept_type(self.processor.flow[stage].value);
        quote!(stream::Change<#row>)
    }

    /// What follows for the variable `change` after a stage.
    pub(super) fn onward_change(&self, index: usize, key: &TokenStream) -> TokenStream {
        let facts = &self.facts[index];
        // Who passes on what it got has it lent.
        let is_lent = matches!(self.processor.flow[index].operation, Operation::Else | Operation::Peek { .. });
        let change = if is_lent { quote!(change) } else { quote!(&change) };
        let calls = self.change_calls(index, &facts.readers, key, &change);
        if facts.apart.is_empty() {
            return calls;
        }
        let constant = self.stages.constant(FlowRole::Repartition(StageId(index)));
        let send = quote!(output.send(&state::#constant, #key, #change));
        if facts.readers.is_empty() { send } else { quote!(#send?; #calls) }
    }

    /// The calls of stages that read one with rows. Those that know no changes get what the row is now.
    pub(super) fn change_calls(
        &self,
        index: usize,
        readers: &[Reader],
        key: &TokenStream,
        change: &TokenStream,
    ) -> TokenStream {
        let (following, others): (Vec<Reader>, Vec<Reader>) =
            readers.iter().partition(|reader| self.follows_rows(reader.stage));
        let following = following.iter().map(|reader| self.call(*reader, key, change));
        let following: Vec<TokenStream> = following.collect();
        if others.is_empty() {
            return match following.split_last() {
                None => quote!(Ok(())),
                Some((last, first)) => quote!(#(#first?;)* #last),
            };
        }
        let event = self.lend_on(self.processor.flow[index].value, &quote!(change.new));
        let calls = self.calls(index, &others, key, &quote!(event));
        // What leaves a group is not the end of the group.
        let calls = if self.facts[index].tombstones {
            quote!(let event = #event; #calls)
        } else {
            quote!(let Some(event) = #event else { return Ok(()) }; #calls)
        };
        quote!(#(#following?;)* #calls)
    }

    /// A row of a stage as expressions get it, from the variable `event`.
    pub(super) fn lent(&self, payload: Payload) -> TokenStream {
        match payload {
            Payload::String => quote!(let event = event.as_str();),
            Payload::Bytes => quote!(let event = event.as_slice();),
            _ if self.is_whole(payload) => quote!(let event = &event.0;),
            _ => TokenStream::new(),
        }
    }

    /// A value that was made, as a store has it.
    fn stored(&self, payload: Payload, made: &TokenStream) -> TokenStream {
        if self.is_whole(payload) { quote!(stream::Whole(#made)) } else { made.clone() }
    }

    /// What a filter makes of a row: itself or nothing.
    fn passed(&self, from: StageId, call: &TokenStream) -> TokenStream {
        let lent = self.lent(self.processor.stage(from).value);
        let own = own(self.processor.stage(from).value);
        // What is copied needs no closure.
        let passed = match self.processor.stage(from).value {
            Payload::Int | Payload::Long => quote!(then_some(#own)),
            _ => quote!(then(|| #own)),
        };
        quote!({ let row = event; #lent #call.#passed })
    }

    /// What a map makes of a row.
    fn made_of_row(&self, index: usize, from: StageId, mapping: &Mapping, into: Payload) -> TokenStream {
        let lent = self.lent(self.processor.stage(from).value);
        let made = self.stored(into, &self.mapped(index, mapping, into, &self.arguments(from)));
        quote!({ #lent Some(#made) })
    }

    /// What a stage makes of the row `event` that it reads.
    fn then(&self, index: usize, from: StageId) -> Option<TokenStream> {
        let Stage { operation, inputs, .. } = &self.processor.flow[index];
        match operation {
            Operation::Filter { .. } => Some(self.passed(from, &self.call_expression(index, from))),
            Operation::Else => {
                let call = self.call_expression(inputs.first()?.value.0, from);
                Some(self.passed(from, &quote!((!#call))))
            }
            Operation::Map { mapping, into } => Some(self.made_of_row(index, from, mapping, into.value)),
            _ => None,
        }
    }

    /// The function of a filter or a map over rows.
    pub(super) fn changed(&self, index: usize, from: StageId, doc: &str) -> TokenStream {
        let Some(made) = self.then(index, from) else { return TokenStream::new() };
        let (key, left_out) = (quote!(key), &self.facts[index].left_out);
        let onward = self.onward_change(index, &key);
        let body = if left_out.is_empty() {
            quote! {
                let Some(change) = change.then(|event| #made) else { return Ok(()) };
                #onward
            }
        } else {
            // A row that goes over to the others leaves the one side before it comes to the other.
            let (lent, call) = (self.lent(self.processor.stage(from).value), self.call_expression(index, from));
            let others = self.change_calls(index, left_out, &key, &quote!(&change));
            quote! {
                change.clone().by(|event| { #lent #call }).try_for_each(|(passes, change)| {
                    if passes { #onward } else { #others }
                })
            }
        };
        self.stage_function(index, doc, &body)
    }

    /// The function of an aggregate over rows: it is rid of the old one before it gets the new one.
    pub(super) fn aggregate_rows(&self, index: usize, from: StageId, aggregate: &Aggregate) -> TokenStream {
        let store = self.stages.stage(index);
        let results = Result::all(self.names, aggregate, self.stages, index);
        let (arguments, lent) = (self.arguments(from), self.lent(self.processor.stage(from).value));
        let removes: Vec<TokenStream> = results.iter().filter_map(|result| result.remove(&arguments)).collect();
        let adds: Vec<TokenStream> = results.iter().filter_map(|result| result.add(&arguments)).collect();
        let pass_on = self.pass_on(index, aggregate);
        let name = self.name(index);
        let body = quote! {
            let updated = state.#store.update_by(key, output.time(), change, |kept| {
                if let Some(event) = &change.old { #lent #(#removes)* }
                if let Some(event) = &change.new { #lent #(#adds)* }
            });
            let Some((kept, time)) = updated else { return Err(stream::unknown_row(#name)) };
            #pass_on
        };
        let doc = format!(" Stage `{}`: puts the rows of each key together.", self.processor.flow[index].name);
        let (function, made) = (self.stage_function(index, &doc, &body), self.made(index, from, aggregate, &results));
        quote!(#function #made)
    }

    /// Joins two tables: a function for the changes of each, and one for what two rows make.
    pub(super) fn join_rows(&self, index: usize, sides: [StageId; 2], join: &Join) -> TokenStream {
        let both = self.stages.pair(index);
        let names = [self.stages.stage(index), self.stages.other(index)];
        let onward = self.onward_change(index, &quote!(key));
        let sides_told = if self.leads_somewhere(index) { &sides[..] } else { &[] };
        let functions = sides_told.iter().enumerate().map(|(position, side)| {
            let other = sides[1 - position];
            let [from, with] = [*side, other].map(|side| self.processor.stage(side).name.as_str());
            let doc =
                format!(" Stage `{}`: puts each changed row of `{from}` beside that of `{with}`.", self.name(index));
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
                output.at(change.time, |output| { #onward })
            };
            self.reading(&names[position], index, *side, &doc, &body)
        });
        let functions: Vec<TokenStream> = functions.collect();
        let both = self.both_rows(index, sides, join);
        quote!(#(#functions)* #both)
    }

    /// The function that makes a row of two, of which one may be missing.
    pub(super) fn both_rows(&self, index: usize, [left, right]: [StageId; 2], join: &Join) -> TokenStream {
        let (left, right) = (self.processor.stage(left), self.processor.stage(right));
        let (event, other) = (self.lend(left.value, &quote!(event)), self.lend(right.value, &quote!(other)));
        let seen = match join.kind.value {
            JoinKind::Inner => quote!(let (event, other) = (#event?, #other?);),
            JoinKind::Left => quote!(let (event, other) = (#event?, #other);),
            JoinKind::Outer => quote! {
                event.map(|_| ()).or(other.map(|_| ()))?;
                let (event, other) = (#event, #other);
            },
        };
        let key = argument("key", left.key);
        let made = self.mapped(index, &join.mapping, join.into.value, &quote!(#key, event, other));
        let made = self.stored(join.into.value, &made);
        let [first, second, row] = [left.value, right.value, join.into.value].map(|value| self.kept_type(value));
        let (name, key) = (self.stages.pair(index), self.names.borrowed(left.key));
        let doc = format!(" Stage `{}`: the row that two others make.", self.name(index));
        quote! {
            #[doc = #doc]
            fn #name(key: #key, event: Option<&#first>, other: Option<&#second>) -> Option<#row> {
                #seen
                Some(#made)
            }
        }
    }

    /// The row of a stage for `key` with its time, as it was at a time.
    pub(super) fn look_up_row(&self, stage: StageId, time: &TokenStream) -> TokenStream {
        let name = self.stages.row(stage.0);
        quote!(#name(key, #time, state))
    }

    /// The functions that find the rows of stages which others look up.
    pub(super) fn row_functions(&self) -> Vec<TokenStream> {
        let mut wanted = vec![false; self.processor.flow.len()];
        for (index, stage) in self.processor.flow.iter().enumerate().rev() {
            let Operation::Join(Join { within: None, .. }) = &stage.operation else {
                if let (true, Some(from)) = (wanted[index], self.seen_rows(index)) {
                    wanted[from.0] = true;
                }
                continue;
            };
            let is_needed = stage.operation.refers() || wanted[index] || self.leads_somewhere(index);
            let is_of_rows = self.gives[index] == Gives::Rows && is_needed;
            for (position, input) in stage.inputs.iter().enumerate() {
                wanted[input.value.0] |= is_of_rows || (position == 1 && !self.is_plain_table(input.value));
            }
        }
        (0..wanted.len()).filter(|index| wanted[*index]).filter_map(|index| self.row_function(index)).collect()
    }

    /// The stage whose rows a stage looks at: those that a filter leaves out are not among its own, and a table has its own.
    fn seen_rows(&self, index: usize) -> Option<StageId> {
        let Stage { operation, inputs, .. } = &self.processor.flow[index];
        let from = inputs.first()?.value;
        match operation {
            Operation::Else => self.seen_rows(from.0),
            Operation::Table { .. } => None,
            _ => Some(from),
        }
    }

    fn row_function(&self, index: usize) -> Option<TokenStream> {
        let stage = &self.processor.flow[index];
        let from = self.seen_rows(index);
        let body = match (&stage.operation, from) {
            (Operation::Peek { .. }, Some(from)) => self.look_up_row(from, &quote!(time)),
            (Operation::Table { history, .. }, _) => {
                let store = self.stages.stage(index);
                let row = if history.is_some() { quote!(row_at(key, time)) } else { quote!(row(key)) };
                let own = own(stage.value);
                quote!(state.#store.#row.map(|(row, time)| (#own, time)))
            }
            (Operation::Join(Join { on: Some(_), .. }), _) => {
                let (store, own) = (self.stages.stage(index), own(stage.value));
                quote!(state.#store.row(key).map(|(row, time)| (#own, time)))
            }
            (Operation::Join(_), Some(left)) => {
                let right = stage.inputs.get(1)?.value;
                let both = self.stages.pair(index);
                let [left, right] = [left, right].map(|side| self.look_up_row(side, &quote!(time)));
                quote! {
                    let (left, right) = (#left, #right);
                    let times = [left.as_ref(), right.as_ref()].map(|row| row.map_or(i64::MIN, |(_, time)| *time));
                    let row = #both(key, left.as_ref().map(|(row, _)| row), right.as_ref().map(|(row, _)| row))?;
                    Some((row, times[0].max(times[1])))
                }
            }
            (_, Some(from)) => {
                let (row, made) = (self.look_up_row(from, &quote!(time)), self.then(index, from)?);
                quote! {
                    let (row, time) = #row?;
                    let event = &row;
                    let row = #made?;
                    Some((row, time))
                }
            }
            (_, None) => return None,
        };
        let (name, key, row) = (self.stages.row(index), self.names.borrowed(stage.key), self.kept_type(stage.value));
        let doc = format!(" Stage `{}`: the row of a key, and when it came.", stage.name);
        let state = self.facts[index].state.as_ref()?;
        Some(quote! {
            #[doc = #doc]
            fn #name(key: #key, time: i64, state: &mut state::#state) -> Option<(#row, i64)> {
                #body
            }
        })
    }

    /// Whether a stage keeps its rows itself.
    pub(super) fn is_plain_table(&self, stage: StageId) -> bool {
        matches!(self.processor.stage(stage).operation, Operation::Table { .. } | Operation::Global { .. })
    }

    pub(super) fn leads_somewhere(&self, index: usize) -> bool {
        self.facts[index].leads_somewhere()
    }

    pub(super) fn name(&self, index: usize) -> &str {
        self.processor.flow[index].name.as_str()
    }
}

/// The borrowed row `row` as an own value.
pub(super) fn own(payload: Payload) -> TokenStream {
    if matches!(payload, Payload::Int | Payload::Long) { quote!(*row) } else { quote!(row.clone()) }
}
