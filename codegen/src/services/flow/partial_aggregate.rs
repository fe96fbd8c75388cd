//! Partial aggregation (a combiner) before repartitioning.
//!
//! An aggregation needs only what its functions take from a record. The task that writes its repartition topic therefore
//! evaluates them, and one record in the topic replaces several. Records are combined only where that is unobservable: no
//! downstream stage sees every intermediate result, and the result does not depend on the order across tasks.
//!
//! Partial aggregates are accepted wherever this manifest or an earlier one may have written them.

use codec::state_identity::{AccumulatorField, DependencyKind};
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use topology::internal::ir::{
    Aggregate, Emit, FlowRole, Function, Gives, Lateness, Operation, Outcome, Payload, Sink, StageId, WindowShape,
};

use super::Flow;
use super::fingerprint::hash;
use super::state::milliseconds;
use crate::internal::services::aggregate::AggregateResult;
use crate::internal::services::syntax::{bare_name, is_field_path};

/// What a stage writes to its repartition topic, if not every record.
enum Combining {
    /// Partial aggregates, with this `stream::Grouping`.
    Partial(TokenStream),
    /// The last record of each key.
    Latest,
}

impl Flow<'_> {
    /// The aggregations that read a stage's repartition topic, if its values differ from partial aggregates.
    pub(super) fn repartitioned_aggregations(&self, stage: usize) -> Vec<(usize, &Aggregate)> {
        let is_distinguishable = matches!(
            self.processor.flow[stage].value,
            Payload::String | Payload::Int | Payload::Long | Payload::Schema(_) | Payload::OneOf(_)
        );
        if !is_distinguishable || self.gives[stage] != Gives::Records {
            return Vec::new();
        }
        let aggregates = self.properties[stage].repartitioned.iter().filter_map(|reader| {
            let Operation::Aggregate(aggregate) = &self.processor.flow[reader.stage].operation else { return None };
            functions(aggregate).next().is_some().then_some((reader.stage, aggregate))
        });
        aggregates.collect()
    }

    /// The aggregations that can merge partial aggregates from a stage's repartition topic.
    fn partial_readers(&self, stage: usize) -> Vec<(usize, &Aggregate)> {
        let can_merge = |(index, aggregate): &(usize, &Aggregate)| {
            !self.emits_changes(stage)
                && !self.consumes_retractions(*index)
                && self.results(*index, aggregate).iter().all(is_mergeable)
        };
        self.repartitioned_aggregations(stage).into_iter().filter(can_merge).collect()
    }

    /// The results of the aggregation `index` that take the records of `stage`. In a cogroup, the others stay empty.
    fn results_of_input<'a>(&self, stage: usize, index: usize, aggregate: &'a Aggregate) -> Vec<AggregateResult<'a>> {
        let (inputs, mut results) = (&self.processor.flow[index].inputs, self.results(index, aggregate));
        results.retain(|result| result.outcome.input().is_some_and(|input| inputs[input].value.0 == stage));
        results
    }

    /// Whether an aggregation forwards or dead-letters its late records, which a partial aggregate does not contain.
    pub(super) fn needs_late_records(&self, index: usize, aggregate: &Aggregate) -> bool {
        !self.properties[index].side_outputs.is_empty()
            || aggregate.window.as_ref().is_some_and(|window| window.late.value != Lateness::Drop)
    }

    /// The aggregation for which a stage combines its records, and how.
    fn combining(&self, stage: usize) -> Option<(usize, &Aggregate, Combining)> {
        let [(index, aggregate)] = self.repartitioned_aggregations(stage)[..] else { return None };
        let properties = &self.properties[stage];
        let reads_headers = self.processor.flow[index].expressions().iter().any(|(it, _)| it.text.contains("header"));
        let needs_record = reads_headers
            || self.contexts[index].has_window
            || properties.tombstones
            || self.needs_late_records(index, aggregate);
        // A failure must stop the service: a partial aggregate cannot be skipped or dead-lettered like one of its records, and
        // an instance of an earlier release cannot decode it.
        if properties.repartitioned.len() > 1 || !self.stops_on_error() || needs_record || self.emits_changes(stage) {
            return None;
        }
        let grouping = self.grouping(stage, index, aggregate);
        let combining = if self.partial_readers(stage).is_empty() {
            let is_latest = aggregate.window.is_none() && self.results(index, aggregate).iter().all(takes_last_record);
            grouping.filter(|_| is_latest).map(|_| Combining::Latest)
        } else {
            // What the functions take from one record is usually smaller than a record with a schema.
            let has_fields = matches!(self.processor.flow[stage].value, Payload::Schema(_) | Payload::OneOf(_));
            grouping.or_else(|| has_fields.then(|| quote!(Record))).map(Combining::Partial)
        };
        Some((index, aggregate, combining?))
    }

    /// The `stream::Grouping` of the records that a stage can combine for the aggregation `index` without changing its output.
    fn grouping(&self, stage: usize, index: usize, aggregate: &Aggregate) -> Option<TokenStream> {
        let is_stateless = self.properties[stage].state.is_none();
        let part = self.parts.iter().find(|part| part.stages.contains(&StageId(stage)))?;
        let is_sink = |stage: &StageId| matches!(self.processor.stage(*stage).operation, Operation::Sink(_));
        // A rejected write fails the input record that caused it, which is unknown for a partial aggregate.
        if is_stateless && part.stages.iter().any(is_sink) {
            return None;
        }
        let Some(window) = &aggregate.window else {
            // A key can expire between two of its records.
            return (!self.has_ttl(index) && self.only_last_value_is_observed(index, false)).then(|| quote!(Key));
        };
        // The records of all tasks are merged by event time, and these functions would show a change of that order.
        let is_ordered = |function| matches!(function, Function::First | Function::Last | Function::Average);
        // The watermark of a stateful task can trail its event time, and then each stamp affects which records are late.
        if !is_stateless || self.results_of_input(stage, index, aggregate).iter().filter_map(function).any(is_ordered) {
            return None;
        }
        match window.shape {
            // The records of a tumbling window are all late or all in time.
            WindowShape::Regular { size, every } if size == every && window.time_zone.is_none() => {
                let [size, offset] = [size, window.offset].map(milliseconds);
                (window.emit == Emit::Final || self.only_last_value_is_observed(index, true))
                    .then(|| quote!(Tumbling { size: #size, offset: #offset }))
            }
            // An eager session shows each of its earlier bounds. The order of merges affects all inputs of a cogroup.
            WindowShape::Session(gap) if window.emit == Emit::Final && !functions(aggregate).any(is_ordered) => {
                let [gap, grace] = [gap, window.grace].map(milliseconds);
                Some(quote!(Session { gap: #gap, grace: #grace }))
            }
            _ => None,
        }
    }

    /// Whether downstream stages observe only the last value, when a stage emits several values for a key and window at once.
    fn only_last_value_is_observed(&self, stage: usize, has_windows: bool) -> bool {
        let reached = self.reached_from(stage, |operation| matches!(operation, Operation::Map { .. }));
        reached.into_iter().all(|reader| match &self.processor.flow[reader].operation {
            // A dynamically chosen topic or partition can depend on a skipped intermediate value.
            Operation::Sink(Sink { topics, choice: None, partition: None, .. }) => {
                if has_windows {
                    // A sink gets every result of a window, and only the consumers of a compacted topic cannot rely on that.
                    topics.iter().all(|topic| self.names.topology[topic.value].tombstones)
                } else {
                    self.processor.writes_updates(StageId(reader))
                }
            }
            Operation::Map { .. } => true,
            _ => false,
        })
    }

    /// Whether a stage calls a [function](Self::partial_aggregate_function) instead of writing its records.
    pub(super) fn combines(&self, stage: usize) -> bool {
        self.combining(stage).is_some()
    }

    /// Whether a stage writes partial aggregates, which hold only what the expressions take from a record.
    pub(super) fn writes_partial_aggregates(&self, stage: usize) -> bool {
        matches!(self.combining(stage), Some((_, _, Combining::Partial(_))))
    }

    /// The function that writes a record's contribution to an aggregation.
    pub(super) fn partial_aggregate_function(&self, stage: usize) -> Option<TokenStream> {
        let (index, aggregate, combining) = self.combining(stage)?;
        let (constant, counter) = (self.stages.constant(FlowRole::Repartition(StageId(stage))), self.counter(index));
        let body = match combining {
            Combining::Latest => quote!(output.send_latest(&state::#constant, (key, event), #counter)),
            Combining::Partial(grouping) => {
                let arguments = self.arguments(index, StageId(stage));
                let results = self.results_of_input(stage, index, aggregate);
                let (adds, name) =
                    (results.iter().filter_map(|result| result.add(&arguments)), self.state.partial(index));
                quote! {
                    let add = |kept: &mut state::#name, time: i64| { #(#adds)* };
                    output.combine(&state::#constant, (key, event), (#counter, stream::Grouping::#grouping), add)
                }
            }
        };
        let doc = format!(" Stage `{}`: combines a record with others before repartitioning.", self.name(index));
        let (function, key) =
            (self.stages.partial_aggregate(stage), self.names.borrowed(self.processor.flow[stage].key));
        Some(self.signature(
            &quote!(fn #function),
            &doc,
            &key,
            ("event", &self.event_type(StageId(stage))),
            stage,
            &body,
        ))
    }

    /// A stage's repartition topic as it is consumed, including partial aggregates.
    pub(super) fn repartition_input(&self, stage: usize) -> TokenStream {
        let constant = self.stages.constant(FlowRole::Repartition(StageId(stage)));
        let totals = self.subtotal_readers(stage).into_iter().map(|(index, _)| self.state.accumulator(index));
        let partials = self.partial_readers(stage).into_iter().map(|(index, _)| self.state.partial(index));
        quote!(state::#constant #(.with_subtotals::<state::#totals>())* #(.with_partials::<state::#partials>())*)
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
        let readers = self.partial_readers(stage);
        if readers.is_empty() && self.subtotal_readers(stage).is_empty() {
            return None;
        }
        Some(readers.into_iter().fold(self.with_subtotals(stage, single), |(value, forward), (index, aggregate)| {
            let (results, stage_name) = (self.results(index, aggregate), self.name(index));
            let merges = results.iter().filter_map(|result| {
                let name = result.name();
                Some(match function(result)? {
                    Function::CountDistinct => quote!(kept.#name.add_partial(&partial.functions.#name);),
                    Function::Average => {
                        quote!(partial.functions.#name.values().for_each(|value| kept.#name.add(value));)
                    }
                    _ => quote!(kept.#name.merge(partial.functions.#name.clone());),
                })
            });
            let late = if self.needs_late_records(index, aggregate) {
                let reason = format!(
                    "it is too late for stage `{stage_name}`, and was written by a flow that dropped late records. Run \
                     that flow with TOPOLOGY_WRITE_FORMAT=plain until this topic has no lag, and then deploy the edit"
                );
                quote!(return Err(HandlerError::fatal(#reason));)
            } else {
                quote!(for _ in 0..partial.records { output.late(#stage_name); })
            };
            let (_, merge) = self.aggregation_body((index, 0), aggregate, &quote!(|kept| { #(#merges)* }), Some(&late));
            let (merge, name) = (self.with_count(index, &merge), self.state.partial(index));
            let body = quote! {
                match event {
                    stream::Subtotal::One(event) => { #forward }
                    stream::Subtotal::Of(partial) => { #merge }
                }
            };
            (quote!(stream::Subtotal<#value, stream::Partial<state::#name>>), body)
        }))
    }

    /// The inputs of a stage whose partial aggregates it can merge.
    pub(super) fn partial_inputs(&self, index: usize) -> impl Iterator<Item = StageId> {
        let inputs = self.processor.flow[index].inputs.iter().map(|input| input.value);
        inputs.filter(move |input| self.partial_readers(input.0).iter().any(|(reader, _)| *reader == index))
    }

    /// The type of the accumulators in a partial aggregate, if an aggregation can merge one.
    pub(super) fn partial_definition(&self, index: usize, aggregate: &Aggregate) -> Option<TokenStream> {
        self.partial_inputs(index).next()?;
        let (name, mut results) = (self.state.partial(index), self.results(index, aggregate));
        results.retain(|result| function(result).is_some());
        let names: Vec<_> = results.iter().map(AggregateResult::name).collect();
        let types = results.iter().map(|result| match function(result) {
            Some(Function::CountDistinct) => Some(quote!(aggregate::PartialDistinct)),
            Some(Function::Average) => Some(quote!(aggregate::PartialAverage)),
            _ => result.accumulator_type(),
        });
        let is_distinct = |result: &AggregateResult<'_>| function(result) == Some(Function::CountDistinct);
        let growths = results.iter().zip(&names).map(|(result, name)| {
            if is_distinct(result) {
                quote!(self.#name.growth())
            } else {
                quote!(aggregate::encoded_growth(&self.#name, scratch))
            }
        });
        let scratch = if results.iter().all(is_distinct) { quote!(_) } else { quote!(scratch) };
        let (stage, ids) = self.ids(index, aggregate, &results)?;
        let positions = (0..names.len()).map(Literal::usize_unsuffixed);
        let doc = format!(" The accumulators in a partial aggregate for stage `{}`.", self.name(index));
        Some(quote! {
            #[doc = #doc]
            #[derive(Debug, Default)]
            pub(crate) struct #name {
                #(pub(crate) #names: #types,)*
            }

            impl stream::PartialFunctions for #name {
                const STAGE: u32 = #stage;
                const FUNCTIONS: &'static [&'static [u32]] = &[#(#ids),*];

                #[inline]
                fn merge(&mut self, later: Self) {
                    #(self.#names.merge(later.#names);)*
                }

                #[inline]
                fn growth(&self, #scratch: &mut Vec<u8>) -> Option<usize> {
                    Some([#(#growths),*].into_iter().sum())
                }

                fn decode_function(&mut self, position: usize, cursor: &mut Cursor<'_>) -> Result<(), DecodeError> {
                    match position {
                        #(#positions => Decode::decode(cursor).map(|decoded| self.#names = decoded),)*
                        _ => unreachable!("the stage has no such function"),
                    }
                }
            }

            impl Encode for #name {
                fn encode(&self, out: &mut Vec<u8>) {
                    #(self.#names.encode(out);)*
                }
            }
        })
    }

    /// The id of an aggregation in its partial aggregates, and the ids of each function. They derive from the identity of
    /// its state, and are stored, so the strings that they are hashed from must never change.
    fn ids(
        &self,
        index: usize,
        aggregate: &Aggregate,
        results: &[AggregateResult<'_>],
    ) -> Option<(Literal, Vec<TokenStream>)> {
        let identity = self.identities.get(&StageId(index))?;
        let mut stage = vec![self.processor.flow[index].origin().to_string()];
        stage.extend(aggregate.window.iter().map(|window| {
            let zone = window.time_zone.as_ref().map_or("UTC", |zone| zone.name());
            format!("{:?} + {} {zone}", window.shape, window.offset.as_millis())
        }));
        let compared = identity.dependencies.values().filter(|one| one.kind == DependencyKind::Comparisons);
        stage.extend(compared.filter_map(|one| one.digests.first().cloned()));
        let ids = |(field, result): (&AccumulatorField, &AggregateResult<'_>)| {
            let format = format!("{} {}", field.format, result.fingerprint_input(self.names).unwrap_or_default());
            let names = [&field.name].into_iter().chain(&field.aliases);
            let ids = names.map(|name| Literal::u32_unsuffixed(hash(&format!("{name} {format}"))));
            quote!(&[#(#ids),*])
        };
        Some((Literal::u32_unsuffixed(hash(&stage.join("\n"))), identity.fields.iter().zip(results).map(ids).collect()))
    }
}

pub(super) fn functions(aggregate: &Aggregate) -> impl Iterator<Item = Function> {
    aggregate.results.iter().filter_map(|(_, outcome)| match outcome {
        Outcome::Function { function, .. } => Some(*function),
        Outcome::Shared(_) => None,
    })
}

fn function(result: &AggregateResult<'_>) -> Option<Function> {
    if let Outcome::Function { function, .. } = result.outcome { Some(*function) } else { None }
}

/// Whether the result is the same if its records arrive in partial aggregates.
fn is_mergeable(result: &AggregateResult<'_>) -> bool {
    function(result).is_none_or(|function| match function {
        Function::Count | Function::CountDistinct | Function::Average | Function::Min | Function::Max => true,
        // Floating-point rounding depends on the order.
        Function::Sum => !result.is_floating_point(),
        // A partial aggregate has no schema ids, so a stored record could not follow a change of its schema.
        Function::First | Function::Last | Function::MinBy | Function::MaxBy => result.stores_scalars(),
        Function::Collect | Function::CollectSet | Function::Fold => false,
    })
}

/// Whether the result depends only on the last record, and cannot fail for an earlier one.
fn takes_last_record(result: &AggregateResult<'_>) -> bool {
    match result.outcome {
        Outcome::Function { function: Function::Last, filter: None, argument: Some(argument), .. } => {
            !result.skips_nulls() && argument.parse().is_ok_and(|it| bare_name(&it).is_some() || is_field_path(&it))
        }
        Outcome::Function { .. } => false,
        Outcome::Shared(_) => true,
    }
}
