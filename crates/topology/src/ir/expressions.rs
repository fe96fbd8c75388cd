//! Lists the expressions of a stage, each with its role.
//!
//! Lint and code generation both read this list, so a new stage declares its expressions once.

use super::{FieldMapping, Mapping, Operation, Outcome, Payload, Processor, Stage};
use crate::expression::{self, Expression};
use crate::source::Spanned;

/// What a stage uses the value of an expression for.
#[derive(Clone, Copy, Debug)]
pub enum ExpressionRole<'s> {
    /// The event time of a record (`time`).
    Time,
    /// The value of a header that a sink adds.
    Header {
        /// The header's position in `headers`.
        position: usize,
        /// The header's name.
        name: &'s Spanned<String>,
    },
    /// The name of the topic that a sink writes a record to (`choose`).
    Topic,
    /// The partition that a sink writes a record to (`partition`).
    Partition,
    /// The predicate of a `filter`.
    Filter,
    /// The side effect of a `peek`.
    Peek,
    /// The values that a `flat_map` emits.
    FlatMap {
        /// The type of each value.
        into: &'s Spanned<Payload>,
    },
    /// The whole new key of a `key_by`.
    Key {
        /// The type of the key.
        into: &'s Spanned<Payload>,
    },
    /// The key that a `join` looks up in its second input (`on`). The expression sees only the first input.
    ForeignKey,
    /// The whole new value of a `map` or a `join`.
    Value {
        /// The type of the value.
        into: &'s Spanned<Payload>,
    },
    /// One field of the new value of a `map` or a `join`, or of the new key of a `key_by`.
    Field {
        /// The field's position in the mapping.
        position: usize,
        /// The field's name in the schema.
        name: &'s Spanned<String>,
        /// The type that has the field.
        into: &'s Spanned<Payload>,
    },
    /// The body of a `process`.
    Process {
        /// The type of the state of each key.
        state: &'s Spanned<Payload>,
        /// The type of the records that it sends.
        into: &'s Spanned<Payload>,
    },
    /// Part of a result of an `aggregate`; see [`Results::iter`](super::Results::iter).
    Aggregate,
}

impl Stage {
    /// Every expression of the stage: `time`, `headers`, then those of its operation.
    pub fn expressions(&self) -> Vec<(&Expression, ExpressionRole<'_>)> {
        let time = self.time.iter().map(|time| (time, ExpressionRole::Time));
        let headers = self.headers.iter().enumerate();
        let headers = headers
            .map(|(position, header)| (&header.expression, ExpressionRole::Header { position, name: &header.field }));
        time.chain(headers).chain(self.operation.expressions()).collect()
    }
}

impl Operation {
    fn expressions(&self) -> Vec<(&Expression, ExpressionRole<'_>)> {
        match self {
            Self::Source { .. }
            | Self::Table { .. }
            | Self::Global { .. }
            | Self::ToStream
            | Self::Else
            | Self::Enrich(..)
            | Self::Repartition
            | Self::Reorder { .. }
            | Self::Merge
            | Self::Dedupe { .. }
            | Self::Suppress { .. }
            | Self::Late
            | Self::Decide { .. } => Vec::new(),
            Self::Filter { predicate } => vec![(predicate, ExpressionRole::Filter)],
            Self::Peek { effect } => vec![(effect, ExpressionRole::Peek)],
            Self::FlatMap { values, into } => vec![(values, ExpressionRole::FlatMap { into })],
            Self::KeyBy { key: Mapping::Expression(key), into } => vec![(key, ExpressionRole::Key { into })],
            Self::Map { mapping, into } | Self::KeyBy { key: mapping, into } => mapped(mapping, into),
            Self::Join(join) => {
                let on = join.on.iter().map(|on| (on, ExpressionRole::ForeignKey));
                on.chain(mapped(&join.mapping, &join.into)).collect()
            }
            Self::Process { step, keeps, into } => vec![(step, ExpressionRole::Process { state: keeps, into })],
            Self::Aggregate(aggregate) => {
                let parts = aggregate.results.iter().flat_map(|(_, outcome)| match outcome {
                    Outcome::Function { argument, merge, remove, filter, ranking, .. } => {
                        let rank = ranking.as_ref().map(|ranking| &ranking.by);
                        [argument.as_ref(), merge.as_ref(), remove.as_ref(), filter.as_ref(), rank]
                    }
                    Outcome::Shared(expression) => [Some(expression), None, None, None, None],
                });
                parts.flatten().map(|part| (part, ExpressionRole::Aggregate)).collect()
            }
            Self::Sink(sink) => {
                let topic = sink.choice.iter().map(|choice| (choice, ExpressionRole::Topic));
                topic.chain(sink.partition.iter().map(|partition| (partition, ExpressionRole::Partition))).collect()
            }
        }
    }

    /// The type that the manifest declares for the state of each key: `state` of a `process` or of an aggregate.
    pub fn declared_state(&self) -> Option<Payload> {
        match self {
            Self::Process { keeps: state, .. } | Self::Decide { state, .. } => Some(state.value),
            _ => None,
        }
    }
}

impl Processor {
    /// The name by which `step`, the expression of a `process`, refers to its state: `state`, or the alias `kept`.
    pub fn state_variable(&self, step: &Expression) -> &'static str {
        let functions = self.functions.as_ref().map(|functions| &functions.names);
        step.parse().map_or("state", |syntax| expression::state_variable(&syntax, functions))
    }
}

pub(crate) fn mapped<'s>(
    mapping: &'s Mapping,
    into: &'s Spanned<Payload>,
) -> Vec<(&'s Expression, ExpressionRole<'s>)> {
    let field = |(position, mapped): (usize, &'s FieldMapping)| {
        (&mapped.expression, ExpressionRole::Field { position, name: &mapped.field, into })
    };
    match mapping {
        Mapping::Expression(expression) => vec![(expression, ExpressionRole::Value { into })],
        Mapping::Fields(fields) => fields.iter().enumerate().map(field).collect(),
    }
}
