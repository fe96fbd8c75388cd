//! What records come to before they are in the partitions of their new keys.
//!
//! A stage that adds up records needs none of them alone. So those that have got new keys are added up before they are written
//! to the topic between, and one record there stands for several. That is done only where nobody can tell: no stage behind sees
//! each value that the aggregate has on its way, and each order of adding up comes to the same.
//!
//! Subtotals are read wherever they may have been written, by this manifest or by an earlier one.

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use syn::Expr;
use topology::ir::{Aggregate, FlowRole, Function, Gives, Operation, Outcome, Payload, Sink, StageId, Then};

use super::Flow;
use super::form::number;
use crate::services::aggregate::Result;

impl Flow<'_> {
    /// The aggregates that can read subtotals from the topic in which a stage hands on its records.
    fn added_up(&self, stage: usize) -> Vec<(usize, &Aggregate)> {
        let is_told_apart = matches!(
            self.processor.flow[stage].value,
            Payload::String | Payload::Int | Payload::Long | Payload::Schema(_) | Payload::OneOf(_)
        );
        if !is_told_apart || self.gives[stage] != Gives::Records {
            return Vec::new();
        }
        let aggregates = self.facts[stage].apart.iter().filter_map(|reader| {
            let Operation::Aggregate(aggregate) = &self.processor.flow[reader.stage].operation else { return None };
            self.adds_up(reader.stage, aggregate).then_some((reader.stage, aggregate))
        });
        aggregates.collect()
    }

    /// Whether what an aggregate keeps can be added up in any order. That follows from what its form says, so that a stage which
    /// goes on with what it has kept also reads the subtotals that were on their way to it.
    fn adds_up(&self, index: usize, aggregate: &Aggregate) -> bool {
        let results = Result::all(self.names, aggregate, self.stages, index);
        let mut functions = results.iter().filter_map(|result| match result.outcome {
            Outcome::Function { function, .. } => Some((*function, result.kept.to_string())),
            Outcome::Shared(_) => None,
        });
        let is_exact = |(function, kept): (Function, String)| match function {
            Function::Count | Function::Min | Function::Max => true,
            // What is rounded depends on the order.
            Function::Sum => !matches!(kept.as_str(), "f32" | "f64"),
            _ => false,
        };
        let is_plain = aggregate.window.is_none() && !self.processor.flow[index].is_cogroup();
        is_plain && functions.clone().next().is_some() && functions.all(is_exact)
    }

    /// The aggregate for which a stage writes subtotals instead of records.
    pub(super) fn subtotal(&self, stage: usize) -> Option<usize> {
        let [(index, aggregate)] = self.added_up(stage)[..] else { return None };
        let facts = &self.facts[stage];
        let on_error = &self.service.reading()?.on_error;
        // An instance of an earlier release refuses them, and must not go on without them.
        let stops = on_error.then == Then::Stop && on_error.retry_topics.is_empty();
        let part = self.parts.iter().find(|part| part.stages.contains(&StageId(stage)))?;
        let is_sink = |stage: &StageId| matches!(self.processor.stage(*stage).operation, Operation::Sink(_));
        // What a topic refuses is given up with the record that it follows from, which nobody knows of a subtotal.
        let can_be_refused = facts.state.is_none() && part.stages.iter().any(is_sink);
        let is_sent = facts.apart.len() == 1 && !facts.tombstones && stops && !can_be_refused;
        (is_sent && takes_plain_values(aggregate) && self.tells_the_last_value(index)).then_some(index)
    }

    /// Whether only the last of several values of a key that a stage gives at once can be seen behind it.
    fn tells_the_last_value(&self, stage: usize) -> bool {
        let reads = |index: &usize| self.processor.flow[*index].inputs.iter().any(|input| input.value.0 == stage);
        (0..self.processor.flow.len()).filter(reads).all(|reader| match self.processor.flow[reader].operation {
            // Which topic is chosen can depend on a value that is passed over.
            Operation::Sink(Sink { choice: None, .. }) => self.processor.writes_updates(StageId(reader)),
            Operation::Map { .. } => self.tells_the_last_value(reader),
            _ => false,
        })
    }

    /// The function that writes what a record adds to an aggregate.
    pub(super) fn subtotal_function(&self, stage: usize) -> Option<TokenStream> {
        let index = self.subtotal(stage)?;
        let (function, kept) = (self.stages.subtotal(index), self.state.kept(index)?);
        let Operation::Aggregate(aggregate) = &self.processor.flow[index].operation else { return None };
        let arguments = self.arguments(StageId(stage));
        let results = Result::all(self.names, aggregate, self.stages, index);
        let adds = results.iter().filter_map(|result| result.add(&arguments));
        let constant = self.stages.constant(FlowRole::Repartition(StageId(stage)));
        let body = quote! {
            let mut kept = state::#kept::default();
            #(#adds)*
            output.subtotal(&state::#constant, key, kept)
        };
        let doc = format!(" Stage `{}`: adds a record to a partial aggregate before repartitioning.", self.name(index));
        let key = self.names.borrowed(self.processor.flow[stage].key);
        let event = ("event", &self.given(StageId(stage)));
        Some(self.signature(&quote!(fn #function), &doc, &key, event, stage, &self.counting(index, &body)))
    }

    /// The topic in which a stage hands on its records, for whoever reads it.
    pub(super) fn handed_on(&self, stage: usize) -> TokenStream {
        let constant = self.stages.constant(FlowRole::Repartition(StageId(stage)));
        let kept = self.added_up(stage).into_iter().filter_map(|(index, _)| self.state.kept(index));
        quote!(state::#constant #(.with_subtotals::<state::#kept>())*)
    }

    /// What is done with what comes from such a topic: its type, and code for the variable `event`. `onward` is what follows for a
    /// record. None where only records come.
    pub(super) fn subtotals(&self, stage: usize, onward: &TokenStream) -> Option<(TokenStream, TokenStream)> {
        let value = self.names.owned(self.processor.flow[stage].value);
        let value = if self.facts[stage].tombstones { quote!(Option<#value>) } else { value };
        let lent = self.lent_value(stage);
        self.or_subtotals(stage, (value, quote!(#lent #onward)))
    }

    /// Extends the type of a repartition topic's values, and the code that handles one, by the subtotals that the topic may hold.
    pub(super) fn or_subtotals(
        &self,
        stage: usize,
        single: (TokenStream, TokenStream),
    ) -> Option<(TokenStream, TokenStream)> {
        let aggregates = self.added_up(stage);
        if aggregates.is_empty() {
            return None;
        }
        Some(aggregates.into_iter().fold(single, |(value, onward), (index, aggregate)| {
            let (kept, store, pass_on) =
                (self.state.kept(index), self.stages.stage(index), self.pass_on(index, aggregate));
            let body = quote! {
                match event {
                    stream::Subtotal::One(event) => { #onward }
                    stream::Subtotal::Of(other) => {
                        let (kept, time) =
                            state.#store.update(key, output.time(), |kept| stream::Total::merge(kept, other.clone()));
                        #pass_on
                    }
                }
            };
            (quote!(stream::Subtotal<#value, state::#kept>), body)
        }))
    }

    /// Lets what an aggregate keeps for a key be added to what has come before, if it may come so.
    pub(super) fn total(&self, index: usize, name: &Ident, results: &[Result<'_>]) -> Option<TokenStream> {
        let is_read = |stage: &usize| self.added_up(*stage).iter().any(|(reader, _)| *reader == index);
        (0..self.processor.flow.len()).find(is_read)?;
        let mut meaning = vec![format!("subtotal {}", self.processor.flow[index].origin())];
        meaning.extend(results.iter().filter_map(|result| result.form(self.names)));
        let form = Literal::u32_unsuffixed(number(&meaning.join("\n")));
        let merges = results.iter().filter_map(|result| result.merge(&TokenStream::new()));
        Some(quote! {
            impl stream::Total for #name {
                const FORM: u32 = #form;

                fn merge(&mut self, other: Self) {
                    #(#merges)*
                }
            }
        })
    }
}

/// Whether an aggregate only looks at values: an expression that computes one may fail, and then for one record alone.
fn takes_plain_values(aggregate: &Aggregate) -> bool {
    aggregate.results.iter().all(|(_, outcome)| match outcome {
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
