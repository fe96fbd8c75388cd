//! Aggregations that emit one update for each changed key and commit.
//!
//! An update is deferred only if that is unobservable: every path from the aggregation ends in a sink in which an update replaces the
//! previous one. A path may lead through a repartition topic to an aggregation that retracts, which then receives one change from
//! the first old row to the last new row. No state downstream of a deferred update is in the same task.

use proc_macro2::{Literal, TokenStream};
use quote::quote;
use topology::internal::ir::{Aggregate, Function, Operation, Outcome, Sink, StageId, Then};

use super::Flow;
use super::partial_aggregate::functions;

impl Flow<'_> {
    /// Whether an aggregation emits its updates with `Output::defer`.
    pub(super) fn defers_updates(&self, index: usize) -> bool {
        // Any other policy continues without a record whose update fails, so each update has to be tried.
        self.stops_on_error() && self.has_readers(index) && self.hides_intermediate_results(index)
    }

    /// Whether every failed record stops the service.
    pub(super) fn stops_on_error(&self) -> bool {
        let on_error = self.service.reading().map(|reading| &reading.on_error);
        on_error.is_some_and(|on_error| on_error.then == Then::Stop && on_error.retry_topics.is_empty())
    }

    /// Whether a stage is an aggregation of which only the last result of each key has an effect.
    fn hides_intermediate_results(&self, index: usize) -> bool {
        let can_delete = self.is_empty_group(index).is_some() || self.has_rows(index).is_some();
        let Operation::Aggregate(aggregate) = &self.processor.flow[index].operation else { return false };
        aggregate.window.is_none()
            // The last update of a key has to precede its expiry.
            && !self.has_ttl(index)
            // The output of a batch must fit in memory, and lists can be much larger than the changes of their state.
            && functions(aggregate).all(|function| !matches!(function, Function::Collect | Function::CollectSet))
            // Where a result is out of range or its deletion is dropped, a sink retains the previous result.
            && self.stored_range(index).is_none()
            && (!can_delete || self.emits_changes(index))
            && self.readers_need_only_last_row(index, can_delete)
    }

    fn readers_need_only_last_row(&self, stage: usize, can_delete: bool) -> bool {
        let mut open = vec![(stage, can_delete)];
        while let Some((stage, can_delete)) = open.pop() {
            for &reader in &self.properties[stage].declared_readers {
                let retracts = self.consumes_retractions(reader);
                let is_deleted =
                    self.properties[stage].tombstones && self.retractions.stores_deletions(StageId(reader));
                let needs_only_last_row = match &self.processor.flow[reader].operation {
                    Operation::Sink(Sink { topics, choice: None, .. }) => {
                        matches!(&topics[..], [topic] if !can_delete || self.names.topology[topic.value].tombstones)
                            && self.processor.writes_updates(StageId(reader))
                    }
                    Operation::Map { .. } => {
                        open.push((reader, can_delete));
                        true
                    }
                    Operation::KeyBy { .. } => {
                        open.push((reader, true));
                        retracts
                    }
                    Operation::Aggregate(aggregate) => {
                        retracts
                            && self.properties[stage].repartitioned.iter().any(|other| other.stage == reader)
                            && self.depends_only_on_current_rows(reader, aggregate)
                            && self.hides_intermediate_results(reader)
                    }
                    _ => false,
                };
                if !(needs_only_last_row && (!can_delete || retracts || is_deleted)) {
                    return false;
                }
            }
        }
        true
    }

    /// Whether a retraction leaves no trace in any function of an aggregation.
    fn depends_only_on_current_rows(&self, index: usize, aggregate: &Aggregate) -> bool {
        aggregate.results.iter().all(|(_, outcome)| match outcome {
            Outcome::Shared(_) | Outcome::Function { function: Function::Count | Function::Average, .. } => true,
            Outcome::Function { .. } => self.processor.stores_all(StageId(index), outcome, &self.retractions.modes),
        })
    }

    /// An expression that emits or defers the update of the variable `key`, with the event time `time`. It must directly follow the
    /// update of the store.
    pub(super) fn defer_update(&self, index: usize, aggregate: &Aggregate) -> TokenStream {
        let (store, build_result) = (self.stages.stage(index), self.stages.result(index));
        let result = quote!(#build_result(key, kept));
        let (previous, emit) = if self.emits_changes(index) {
            let (row, had_result) = (self.stored(aggregate.into.value, &result), self.has_rows(index).into_iter());
            let is_empty = self.is_empty_group(index).map(|is_empty| quote!(!#is_empty));
            let has_result = is_empty.into_iter().chain(self.has_rows(index));
            let forward = self.forward_change(index, &quote!(key));
            (
                quote!(|state| state.#store.previous() #(.filter(|kept| #had_result))* .map(|kept| #row)),
                quote! {
                    |key, old, state, output| {
                        let new = state.#store.get(key) #(.filter(|kept| #has_result))* .map(|kept| #row);
                        let change = stream::Change { old, new, time: output.time() };
                        if change.old.is_none() && change.new.is_none() {
                            return Ok(());
                        }
                        #forward
                    }
                },
            )
        } else {
            let forward = self.forward(index, &quote!(key), &quote!(&event));
            (
                quote!(|_| ()),
                quote! {
                    |key, (), state, output| {
                        let Some(kept) = state.#store.get(key) else { return Ok(()) };
                        let event = #result;
                        #forward
                    }
                },
            )
        };
        let (key, stage) = (self.names.key_format(self.processor.flow[index].key), Literal::usize_unsuffixed(index));
        quote!(output.defer::<#key, _, _>((#stage, key, time), state, #previous, #emit))
    }
}
