//! Windowed and unwindowed aggregations, and their late records.

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use topology::internal::ir::{
    Aggregate, Emit, Lateness, Operation, Payload, RecordContext, Stage, StageId, Window, WindowShape,
};

use super::operation::argument;
use super::state::milliseconds;
use super::{Flow, Reader};
use crate::internal::services::aggregate::AggregateResult;
use crate::internal::services::constructor::Value;

impl Flow<'_> {
    pub(super) fn results<'a>(&self, index: usize, aggregate: &'a Aggregate) -> Vec<AggregateResult<'a>> {
        AggregateResult::all((self.names, self.stages), (self.processor, &self.retractions.modes), aggregate, index)
    }

    pub(super) fn aggregate(&self, index: usize, from: StageId, aggregate: &Aggregate) -> TokenStream {
        let results = self.results(index, aggregate);
        let positions = 0..self.processor.flow[index].inputs.len();
        let functions = positions.map(|position| self.aggregation_input((index, position), aggregate, &results));
        let result_function = self.result_function(index, from, aggregate, &results);
        quote!(#(#functions)* #result_function)
    }

    /// The function for one input of an aggregation.
    fn aggregation_input(
        &self,
        (index, position): (usize, usize),
        aggregate: &Aggregate,
        results: &[AggregateResult<'_>],
    ) -> TokenStream {
        let from = self.processor.flow[index].inputs[position].value;
        let change = self.accumulate((index, position), results);
        let (what, body) = self.aggregation_body((index, position), aggregate, &change, None);
        let doc = format!(" Stage `{}`: {what}.", self.processor.flow[index].name);
        let body = if self.consumes_retractions(index) { body } else { self.with_value(index, from, &body) };
        self.input_function(&self.stages.input(index, position), index, from, &doc, &body)
    }

    /// The description and the code of an input that applies the closure `change` to the state. For the variable
    /// `partial`, a partial aggregate, `late` is the code that handles it if it is late.
    pub(super) fn aggregation_body(
        &self,
        (index, position): (usize, usize),
        aggregate: &Aggregate,
        change: &TokenStream,
        late: Option<&TokenStream>,
    ) -> (&'static str, TokenStream) {
        let (store, from) = (self.stages.stage(index), self.processor.flow[index].inputs[position].value);
        let results = self.results(index, aggregate);
        let (delete, check_and_emit) =
            (self.delete_empty_group(index, aggregate), self.check_and_emit(index, aggregate));
        let first = late.map_or_else(|| quote!(time), |_| quote!(partial.first.unwrap_or(time)));
        let windows = aggregate.window.as_ref().map(|window| match window.shape {
            WindowShape::Regular { .. } => quote!(state.#store.of(time)),
            WindowShape::Sliding(_) => quote!(state.#store.of(key, time)),
            WindowShape::Session(_) => {
                let key = results.iter().any(AggregateResult::is_fold).then(|| quote!(key,));
                let (of, times) =
                    late.map_or((quote!(of), quote!(time)), |_| (quote!(of_span), quote!((#first, time))));
                quote!(state.#store.#of(key, #times, |all, one| all.merge(#key one)))
            }
        });
        let windows = windows.zip(aggregate.window.as_ref()).map(|(windows, window)| {
            // The records of a partial aggregate span up to one more gap.
            let previous = self.previous_results(index, window, if late.is_some() { 2 } else { 1 });
            let late = late.cloned().unwrap_or_else(|| self.handle_late(index, from, window.late.value));
            let partly_late = self.report_closed_windows(index, window.shape, &first);
            quote! {
                #previous
                let mut windows = #windows.peekable();
                if windows.peek().is_none() {
                    #late
                } #partly_late
            }
        });
        match aggregate.window.as_ref().map(|window| window.emit) {
            None if self.consumes_retractions(index) => {
                let name = self.name(index);
                (
                    "retracts the old version of a row from the result of its key, and adds the new version",
                    quote! {
                        let time = output.time();
                        let updated = state.#store.update_by(key, time, change, #change);
                        let Some((kept, time)) = updated else { return Err(stream::unknown_row(#name)) };
                        #delete
                        #check_and_emit
                    },
                )
            }
            None if self.has_ttl(index) => {
                let update = quote!(let (kept, time) = state.#store.update(key, time, #change););
                (
                    "aggregates records by key",
                    self.with_expiry(index, &quote!(let time = output.time(); #update #check_and_emit?;)),
                )
            }
            None => (
                "aggregates records by key",
                quote! {
                    let time = output.time();
                    let (kept, time) = state.#store.update(key, time, #change);
                    #check_and_emit
                },
            ),
            Some(Emit::Eager) => (
                "aggregates records by key and window",
                quote! {
                    let time = output.time();
                    #windows
                    for window in windows {
                        let (kept, time) = state.#store.update(key, window, time, #change);
                        #delete
                        #check_and_emit?;
                    }
                    Ok(())
                },
            ),
            Some(Emit::Final) => {
                let emit_closed_windows = self.emit_closed_windows((index, from), aggregate, &TokenStream::new());
                let update = quote!(state.#store.update(key, window, time, #change););
                let update = match self.reject_out_of_range(index) {
                    None if delete.is_none() => update,
                    check => quote!(let (kept, _) = #update #check #delete),
                };
                (
                    "aggregates records by key and window, and emits the result when the window closes",
                    quote! {
                        let time = output.time();
                        #windows
                        for window in windows {
                            #update
                        }
                        #emit_closed_windows
                        Ok(())
                    },
                )
            }
        }
    }

    /// A closure that applies a record or a change from one input to the state of a key.
    fn accumulate(&self, (index, position): (usize, usize), results: &[AggregateResult<'_>]) -> TokenStream {
        let from = self.processor.flow[index].inputs[position].value;
        let arguments = self.arguments(index, from);
        let own = results.iter().filter(|result| result.outcome.input() == Some(position));
        let adds = own.clone().filter_map(|result| result.add(&arguments));
        if !self.consumes_retractions(index) {
            return quote!(|kept| { #(#adds)* });
        }
        let prepares = own.clone().filter_map(AggregateResult::make_retractable);
        let removes = own.filter_map(|result| result.remove(&arguments));
        let borrow = self.borrow_row(self.processor.stage(from).value);
        let [remove_row, add_row] = self.count_rows(index, &arguments).unwrap_or_default();
        quote! {
            |kept| {
                #(#prepares)*
                if let Some(event) = &change.old { #borrow #(#removes)* #remove_row }
                if let Some(event) = &change.new { #borrow #(#adds)* #add_row }
            }
        }
    }

    /// Saves the results of the windows that a record can change, if they have to be retracted. It reaches the
    /// sessions within this many `gaps`.
    fn previous_results(&self, index: usize, window: &Window, gaps: u32) -> Option<TokenStream> {
        self.emits_changes(index).then_some(())?;
        let margin = match window.shape {
            WindowShape::Regular { .. } => quote!(0),
            // A record also creates the window that starts right after it.
            WindowShape::Sliding(_) => quote!(1),
            WindowShape::Session(gap) => milliseconds(gap.saturating_mul(gaps)).into_token_stream(),
        };
        let (store, build_result) = (self.stages.stage(index), self.stages.result(index));
        let row = self.stored(self.processor.flow[index].value, &quote!(#build_result(key, window, kept)));
        let row = self.has_rows(index).map_or(row.clone(), |has_rows| quote!((#has_rows).then(|| #row)));
        Some(
            quote!(let mut previous = stream::WindowResults::around(&state.#store, key, (time, #margin), |window, kept| #row);),
        )
    }

    /// Code that handles a late record, which no open window accepts.
    fn handle_late(&self, index: usize, from: StageId, lateness: Lateness) -> TokenStream {
        let name = self.processor.flow[index].name.as_str();
        match lateness {
            Lateness::Drop => {
                let side_outputs = &self.properties[index].side_outputs;
                let readers = side_outputs.iter().map(|reader| self.call(*reader, &quote!(key), &quote!(event)));
                if self.consumes_retractions(index) && !side_outputs.is_empty() {
                    let borrow = self.borrow_row(self.processor.stage(from).value);
                    return quote!(output.late(#name); if let Some(event) = &change.new { #borrow #(#readers?;)* });
                }
                quote!(output.late(#name); #(#readers?;)*)
            }
            Lateness::DeadLetter => {
                let reason = format!("the record is too late for the windows of stage `{name}`");
                quote!(return Err(HandlerError::reject(#reason));)
            }
        }
    }

    /// The function for the late records that `aggregate` drops.
    pub(super) fn late(&self, index: usize, aggregate: StageId) -> TokenStream {
        let Stage { name, key, value, .. } = &self.processor.flow[index];
        let aggregate = &self.processor.stage(aggregate).name;
        let doc = format!(" Stage `{name}`: forwards the records that are too late for `{aggregate}`.");
        let (key, event) = (self.names.borrowed(*key), self.names.borrowed(*value));
        let (function, forward) = (self.stages.stage(index), self.forward(index, &quote!(key), &quote!(event)));
        self.signature(&quote!(fn #function), &doc, &key, ("event", &event), index, &self.with_count(index, &forward))
    }

    /// Emits the result of the accumulator `kept`, with the event time `time`.
    pub(super) fn check_and_emit(&self, index: usize, aggregate: &Aggregate) -> TokenStream {
        let (check, emit) = (self.reject_out_of_range(index), self.emit_result(index, aggregate));
        quote!(#check #emit)
    }

    /// Whether a stage reads the results of an aggregation.
    pub(super) fn has_readers(&self, index: usize) -> bool {
        !self.properties[index].readers.is_empty() || !self.properties[index].repartitioned.is_empty()
    }

    /// A statement that retracts an out-of-range result only from the stages that consume retractions, so that sinks
    /// retain the last result.
    fn retract_out_of_range(&self, index: usize) -> Option<TokenStream> {
        let (consumers, others): (Vec<Reader>, Vec<Reader>) =
            self.properties[index].readers.iter().partition(|reader| self.consumes_retractions(reader.stage));
        if others.is_empty() || !self.properties[index].tombstones || self.has_rows(index).is_some() {
            return None;
        }
        let emit = self.emit(index, &self.forward_change_to(index, &consumers, &quote!(key)));
        Some(quote!(if change.new.is_none() { return #emit; }))
    }

    fn emit_result(&self, index: usize, aggregate: &Aggregate) -> TokenStream {
        if self.defers_updates(index) {
            return self.defer_update(index, aggregate);
        }
        let (had_result, fits) = (self.has_result(index), self.has_new_result(index));
        if !self.has_readers(index) {
            let check = fits.map(|fits| quote!(let _fits = #fits;));
            return quote!(#check Ok::<(), HandlerError>(()));
        }
        let (store, build_result) = (self.stages.stage(index), self.stages.result(index));
        let window = aggregate.window.is_some().then(|| quote!(window,));
        let result = quote!(#build_result(key, #window kept));
        if !self.emits_changes(index) {
            let emit = self.emit(index, &self.forward(index, &quote!(key), &quote!(&event)));
            let Some(fits) = fits else { return quote!(let event = #result; #emit) };
            return quote!(let event = (#fits).then(|| #result); event.map_or(Ok(()), |event| #emit));
        }
        let row = self.stored(aggregate.into.value, &result);
        let emit = self.emit(index, &self.forward_change(index, &quote!(key)));
        let out_of_range = self.retract_out_of_range(index);
        match aggregate.window.as_ref().map(|window| window.shape) {
            None if fits.is_some() => quote! {
                let (new, previous) = (if #fits { Some(#row) } else { None }, state.#store.previous());
                let change = stream::Change { new, old: previous.filter(|kept| #had_result).map(|kept| #row), time };
                if change.old.is_none() && change.new.is_none() {
                    return Ok(());
                }
                #out_of_range
                #emit
            },
            None => quote! {
                let change = stream::Change { new: Some(#row), old: state.#store.previous().map(|kept| #row), time };
                #emit
            },
            Some(WindowShape::Session(_)) => quote! {
                let change = stream::Change { new: Some(#row), old: previous.take(window), time };
                while let Some(window) = state.#store.next_merged() {
                    let Some(row) = previous.take(window) else { continue };
                    let change = stream::Change { old: Some(row), new: None, time };
                    #emit?;
                }
                #emit
            },
            Some(_) if fits.is_some() => quote! {
                let new = if #fits { Some(#row) } else { None };
                let change = stream::Change { new, old: previous.take(window).flatten(), time };
                let change = (change.old.is_some() || change.new.is_some()).then_some(change);
                change.map_or(Ok(()), |change| #emit)
            },
            Some(_) => quote! {
                let change = stream::Change { new: Some(#row), old: previous.take(window), time };
                #emit
            },
        }
    }

    /// Runs `forward` with the variable `time` as event time, and with `window` if a downstream stage needs it.
    pub(super) fn emit(&self, index: usize, forward: &TokenStream) -> TokenStream {
        let needs_window = |(stage, context): (&Stage, &RecordContext)| {
            (context.has_window || matches!(stage.operation, Operation::Suppress { .. }))
                && self.processor.windows_before(stage).is_some_and(|(aggregate, _)| aggregate.0 == index)
        };
        let timed = quote!(output.at(time, |output| { #forward }));
        if self.processor.flow.iter().zip(&self.contexts).any(needs_window) {
            quote!(stream::in_window(output, window, |output| #timed))
        } else {
            timed
        }
    }

    /// The function that converts an accumulator to the output value. Interactive queries also use it.
    pub(super) fn result_function(
        &self,
        index: usize,
        from: StageId,
        aggregate: &Aggregate,
        results: &[AggregateResult<'_>],
    ) -> Option<TokenStream> {
        let (from, into) = (self.processor.stage(from).key, aggregate.into.value);
        let (key, other) =
            (argument("key", from), if aggregate.window.is_some() { quote!(window) } else { quote!(&()) });
        let shared = quote!(#key, #other);
        let values: Vec<Value<'_>> = results.iter().filter_map(|result| result.field_value(&shared)).collect();
        let value = match into {
            Payload::Schema(schema) if !values.is_empty() => self.names.construct(schema, &values),
            _ => {
                let values = results.iter().map(|result| result.value(&shared));
                quote!(#(#values)*)
            }
        };
        let (name, accumulator) = (self.stages.result(index), self.state.accumulator(index)?);
        let (key, return_type) = (self.names.borrowed(from), self.names.owned(into));
        let window = aggregate.window.is_some().then(|| quote!(window: stream::Window,));
        let doc = format!(" Stage `{}`: builds the result from the accumulator.", self.name(index));
        Some(quote! {
            #[doc = #doc]
            pub(crate) fn #name(key: #key, #window kept: &state::#accumulator) -> #return_type {
                #value
            }
        })
    }

    /// Emits the final results of closed windows. `before_each` runs before each result.
    pub(super) fn emit_closed_windows(
        &self,
        (index, from): (usize, StageId),
        aggregate: &Aggregate,
        before_each: &TokenStream,
    ) -> TokenStream {
        let (store, key) = (self.stages.stage(index), self.borrow_key(from, &quote!(closed.key)));
        let check_and_emit = self.check_and_emit(index, aggregate);
        // Earlier releases stored empty groups.
        let skip = self.is_empty_group(index).map(|is_empty| quote!(if #is_empty { continue; }));
        quote! {
            while let Some(closed) = state.#store.next_final() {
                #before_each
                let (key, window, kept, time) = (#key, closed.window, &closed.value, closed.time);
                #skip
                #check_and_emit?;
            }
        }
    }
}
