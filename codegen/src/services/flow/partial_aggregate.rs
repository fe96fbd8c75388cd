//! Partial aggregation (a combiner) before repartitioning.
//!
//! An aggregation does not need the individual records. Re-keyed records are therefore pre-aggregated, and one record
//! in the repartition topic replaces several. This is done only where it is unobservable: no downstream stage sees
//! every intermediate result, and the result does not depend on the order of aggregation.
//!
//! Partial aggregates are accepted wherever this manifest or an earlier one may have written them.

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use syn::Expr;
use topology::ir::{Aggregate, FlowRole, Function, Gives, Operation, Outcome, Payload, Sink, StageId, Then};

use super::Flow;
use super::fingerprint::hash;
use crate::services::aggregate::AggregateResult;

/// The maximum number of functions in a partial aggregate. A reader may have to try every permutation of them.
const MAX_FUNCTIONS: usize = 6;

impl Flow<'_> {
    /// The aggregations that can read partial aggregates from a stage's repartition topic.
    fn partial_aggregate_readers(&self, stage: usize) -> Vec<(usize, &Aggregate)> {
        let is_distinguishable = matches!(
            self.processor.flow[stage].value,
            Payload::String | Payload::Int | Payload::Long | Payload::Schema(_) | Payload::OneOf(_)
        );
        if !is_distinguishable || self.gives[stage] != Gives::Records {
            return Vec::new();
        }
        let aggregates = self.properties[stage].repartitioned.iter().filter_map(|reader| {
            let Operation::Aggregate(aggregate) = &self.processor.flow[reader.stage].operation else { return None };
            self.is_mergeable(reader.stage, aggregate).then_some((reader.stage, aggregate))
        });
        aggregates.collect()
    }

    /// Whether accumulators can be merged in any order. This depends only on the inputs of the state fingerprint, so a
    /// stage that resumes from its state can also read the partial aggregates that were in flight.
    fn is_mergeable(&self, index: usize, aggregate: &Aggregate) -> bool {
        let results = self.results(index, aggregate);
        let mut functions = results.iter().filter_map(|result| match result.outcome {
            Outcome::Function { function, .. } => Some((*function, result.accumulated.to_string())),
            Outcome::Shared(_) => None,
        });
        let is_exact = |(function, value_type): (Function, String)| match function {
            Function::Count | Function::Min | Function::Max => true,
            // Floating-point rounding depends on the order.
            Function::Sum => !matches!(value_type.as_str(), "f32" | "f64"),
            _ => false,
        };
        let is_plain = aggregate.window.is_none() && !self.processor.flow[index].is_cogroup();
        is_plain && functions.clone().next().is_some() && functions.all(is_exact)
    }

    /// The aggregation for which a stage writes partial aggregates instead of records.
    pub(super) fn partial_aggregate(&self, stage: usize) -> Option<usize> {
        let [(index, aggregate)] = self.partial_aggregate_readers(stage)[..] else { return None };
        let properties = &self.properties[stage];
        let on_error = &self.service.reading()?.on_error;
        // An instance of an earlier release rejects partial aggregates, and must stop rather than skip them.
        let stops = on_error.then == Then::Stop && on_error.retry_topics.is_empty();
        let part = self.parts.iter().find(|part| part.stages.contains(&StageId(stage)))?;
        let is_sink = |stage: &StageId| matches!(self.processor.stage(*stage).operation, Operation::Sink(_));
        // A rejected write fails the input record that caused it, which is unknown for a partial aggregate.
        let can_be_rejected = properties.state.is_none() && part.stages.iter().any(is_sink);
        let is_sent = properties.repartitioned.len() == 1 && !properties.tombstones && stops && !can_be_rejected;
        let results = self.results(index, aggregate);
        (is_sent
            && self.identifies_function_order(&results)
            && takes_plain_values(aggregate)
            && self.only_last_value_is_observed(index))
        .then_some(index)
    }

    /// Whether the fingerprint of a partial aggregate identifies the order of its functions, which a deployment can
    /// change while the partial aggregate is in flight.
    fn identifies_function_order(&self, results: &[AggregateResult<'_>]) -> bool {
        let function_inputs: Vec<String> =
            results.iter().filter_map(|result| result.fingerprint_input(self.names)).collect();
        function_inputs.len() <= MAX_FUNCTIONS
            && (0..function_inputs.len())
                .all(|position| !function_inputs[..position].contains(&function_inputs[position]))
    }

    /// Whether downstream stages observe only the last value, when a stage emits several values for a key at once.
    fn only_last_value_is_observed(&self, stage: usize) -> bool {
        let reads = |index: &usize| self.processor.flow[*index].inputs.iter().any(|input| input.value.0 == stage);
        (0..self.processor.flow.len()).filter(reads).all(|reader| match self.processor.flow[reader].operation {
            // A dynamically chosen topic can depend on a skipped intermediate value.
            Operation::Sink(Sink { choice: None, .. }) => self.processor.writes_updates(StageId(reader)),
            Operation::Map { .. } => self.only_last_value_is_observed(reader),
            _ => false,
        })
    }

    /// The function that writes a record's contribution as a partial aggregate.
    pub(super) fn partial_aggregate_function(&self, stage: usize) -> Option<TokenStream> {
        let index = self.partial_aggregate(stage)?;
        let (function, accumulator) = (self.stages.partial_aggregate(index), self.state.accumulator(index)?);
        let Operation::Aggregate(aggregate) = &self.processor.flow[index].operation else { return None };
        let arguments = self.arguments(index, StageId(stage));
        let results = self.results(index, aggregate);
        let adds = results.iter().filter_map(|result| result.add(&arguments));
        let constant = self.stages.constant(FlowRole::Repartition(StageId(stage)));
        let body = quote! {
            let mut kept = state::#accumulator::default();
            #(#adds)*
            output.subtotal(&state::#constant, key, kept)
        };
        let doc = format!(" Stage `{}`: adds a record to a partial aggregate before repartitioning.", self.name(index));
        let key = self.names.borrowed(self.processor.flow[stage].key);
        let event = ("event", &self.event_type(StageId(stage)));
        Some(self.signature(&quote!(fn #function), &doc, &key, event, stage, &self.with_count(index, &body)))
    }

    /// A stage's repartition topic as it is consumed, including partial aggregates.
    pub(super) fn repartition_input(&self, stage: usize) -> TokenStream {
        let constant = self.stages.constant(FlowRole::Repartition(StageId(stage)));
        let accumulator =
            self.partial_aggregate_readers(stage).into_iter().filter_map(|(index, _)| self.state.accumulator(index));
        quote!(state::#constant #(.with_subtotals::<state::#accumulator>())*)
    }

    /// The value type of a repartition topic, and code that handles the variable `event`. `forward` handles an ordinary
    /// record. `None` if the topic cannot hold partial aggregates.
    pub(super) fn partial_aggregates(&self, stage: usize, forward: &TokenStream) -> Option<(TokenStream, TokenStream)> {
        let value = self.names.owned(self.processor.flow[stage].value);
        let value = if self.properties[stage].tombstones { quote!(Option<#value>) } else { value };
        let borrow = self.borrow_nullable_event(stage);
        self.with_partial_aggregates(stage, (value, quote!(#borrow #forward)))
    }

    /// Extends a repartition topic's value type, and the code that handles a value, with the partial aggregates that
    /// the topic may hold.
    pub(super) fn with_partial_aggregates(
        &self,
        stage: usize,
        single: (TokenStream, TokenStream),
    ) -> Option<(TokenStream, TokenStream)> {
        let aggregates = self.partial_aggregate_readers(stage);
        if aggregates.is_empty() {
            return None;
        }
        Some(aggregates.into_iter().fold(single, |(value, forward), (index, aggregate)| {
            let (accumulator, store, check_and_emit) =
                (self.state.accumulator(index), self.stages.stage(index), self.check_and_emit(index, aggregate));
            let body = quote! {
                match event {
                    stream::Subtotal::One(event) => { #forward }
                    stream::Subtotal::Of(other) => {
                        let (kept, time) =
                            state.#store.update(key, output.time(), |kept| stream::Total::merge(kept, other.clone()));
                        #check_and_emit
                    }
                }
            };
            (quote!(stream::Subtotal<#value, state::#accumulator>), body)
        }))
    }

    /// Implements `stream::Total` for an accumulator that may arrive as a partial aggregate.
    pub(super) fn total_impl(
        &self,
        index: usize,
        name: &Ident,
        results: &[AggregateResult<'_>],
    ) -> Option<TokenStream> {
        let is_read = |stage: &usize| self.partial_aggregate_readers(*stage).iter().any(|(reader, _)| *reader == index);
        (0..self.processor.flow.len()).find(is_read)?;
        let mut inputs = vec![format!("subtotal {}", self.processor.flow[index].origin())];
        inputs.extend(results.iter().filter_map(|result| result.fingerprint_input(self.names)));
        let fingerprint = Literal::u32_unsuffixed(hash(&inputs.join("\n")));
        let merges = results.iter().filter_map(|result| result.merge(&TokenStream::new()));
        let merges = merges.chain(self.row_count(index).map(|rows| quote!(self.#rows.merge(other.#rows);)));
        let reordered = (inputs.len() > 2 && self.identifies_function_order(results)).then(|| {
            let (stage, function_inputs) = (&inputs[0], &inputs[1..]);
            let fields = results.iter().filter(|result| result.outcome.input().is_some()).map(AggregateResult::name);
            let positions = (0..function_inputs.len()).map(Literal::usize_unsuffixed);
            let rows = self.row_count(index).map(|rows| quote!(total.#rows = Decode::decode(cursor).ok()?;));
            quote! {
                fn decode_reordered(form: u32, cursor: &mut Cursor<'_>) -> ::core::option::Option<Self> {
                    let mut total = Self::default();
                    for position in stream::operator::partial_aggregate::function_order(form, #stage, &[#(#function_inputs),*])? {
                        match position {
                            #(#positions => total.#fields = Decode::decode(cursor).ok()?,)*
                            _ => return ::core::option::Option::None,
                        }
                    }
                    #rows
                    ::core::option::Option::Some(total)
                }
            }
        });
        Some(quote! {
            impl stream::Total for #name {
                const FORM: u32 = #fingerprint;

                fn merge(&mut self, other: Self) {
                    #(#merges)*
                }

                #reordered
            }
        })
    }
}

/// Whether all arguments are plain variables or fields. A computed one may fail, which must fail only its record.
fn takes_plain_values(aggregate: &Aggregate) -> bool {
    aggregate.results.iter().all(|(_, outcome)| match outcome {
        Outcome::Function { filter: Some(_), .. } => false,
        Outcome::Function { argument: Some(argument), .. } => {
            argument.parse().is_ok_and(|argument| is_plain(&argument))
        }
        Outcome::Function { .. } | Outcome::Shared(_) => true,
    })
}

fn is_plain(expression: &Expr) -> bool {
    match expression {
        Expr::Path(_) => true,
        Expr::Field(field) => is_plain(&field.base),
        _ => false,
    }
}
