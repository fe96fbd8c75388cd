//! The view of a stage's operation.

use std::time::Duration;

use super::aggregate::{Aggregate, Outcome, Results};
use super::view::View;
use crate::expression::Expression;
use crate::internal::ir::{
    self, Enrich, EnrichInput, ExpressionRole, Join, Mapping, Payload, Sink, TopicId, Upcast, mapped,
};
use crate::source::Spanned;

/// The operation of a stage.
#[derive(Clone, Debug, PartialEq)]
pub enum Operation {
    /// Reads a topic.
    Source {
        /// The topic.
        topic: Spanned<TopicId>,
    },
    /// Reads records as a table, in which the last value of each key is current.
    Table {
        /// The source topic; `None` if the input is a stage (`to_table`).
        topic: Option<Spanned<TopicId>>,
        /// How long a versioned table retains replaced values; `None` if the table is not versioned.
        history: Option<Duration>,
    },
    /// Reads a topic as a global table, of which every instance has a full copy.
    Global {
        /// The topic.
        topic: Spanned<TopicId>,
    },
    /// Emits each change of a table as a record.
    ToStream,
    /// Emits the records that match a predicate.
    Filter {
        /// A Rust expression of type `bool`.
        predicate: Expression,
    },
    /// Emits the records that a filter rejects.
    Else,
    /// Evaluates an expression for each record, and emits the record unchanged.
    Peek {
        /// A Rust expression that is evaluated for its side effects.
        effect: Expression,
    },
    /// Transforms each value.
    Map {
        /// The transformation.
        mapping: Mapping,
        /// The output type (`into`).
        into: Spanned<Payload>,
    },
    /// Transforms each value into any number of values.
    FlatMap {
        /// A Rust expression that can be iterated over.
        values: Expression,
        /// The type of each output value (`into`).
        into: Spanned<Payload>,
    },
    /// Transforms each value with an async method of the service, which can call external systems.
    Enrich(Enrich),
    /// Gives each record a new key.
    KeyBy {
        /// How the key is computed. Only a key with a schema can be mapped field by field.
        key: Mapping,
        /// The type of the new key.
        into: Spanned<Payload>,
    },
    /// Emits the records of several stages.
    Merge,
    /// Drops records whose key has occurred recently.
    Dedupe {
        /// The time within which two records with the same key are duplicates.
        within: Duration,
    },
    /// Buffers updates, and emits only the last value of each key per interval.
    Suppress {
        /// The interval, measured in event time from the first buffered record.
        wait: Duration,
    },
    /// Aggregates the records of each key, from one stage or from several (`cogroup`).
    Aggregate(Aggregate),
    /// Emits the records that an aggregate drops because their windows have closed.
    Late,
    /// Joins each record with the records or rows of another stage.
    Join(Join),
    /// Runs custom code for each record, with per-key state and timers.
    Process {
        /// A Rust expression with access to the record, the state and the stage.
        step: Expression,
        /// The type of the state of each key (`state`).
        keeps: Spanned<Payload>,
        /// The type of the emitted records (`into`).
        into: Spanned<Payload>,
    },
    /// Runs the decider of an event-sourced aggregate, which turns commands into events and applies them to its state.
    Decide {
        /// The type of the aggregate's state (`state`).
        state: Spanned<Payload>,
        /// The conversions of legacy events (`upcast`).
        upcasts: Vec<Upcast>,
    },
    /// Writes a topic.
    Sink(Sink),
}

/// Converts the variants that both enums have. The arms after the semicolon convert the others.
macro_rules! convert {
    ($value:expr, $from:ident => $to:ident; $($other:tt)*) => {
        match $value {
            $from::Source { topic } => $to::Source { topic },
            $from::Table { topic, history } => $to::Table { topic, history },
            $from::Global { topic } => $to::Global { topic },
            $from::ToStream => $to::ToStream,
            $from::Filter { predicate } => $to::Filter { predicate },
            $from::Else => $to::Else,
            $from::Peek { effect } => $to::Peek { effect },
            $from::Map { mapping, into } => $to::Map { mapping, into },
            $from::FlatMap { values, into } => $to::FlatMap { values, into },
            $from::KeyBy { key, into } => $to::KeyBy { key, into },
            $from::Merge => $to::Merge,
            $from::Dedupe { within } => $to::Dedupe { within },
            $from::Suppress { wait } => $to::Suppress { wait },
            $from::Late => $to::Late,
            $from::Join(settings) => $to::Join(settings),
            $from::Process { step, keeps, into } => $to::Process { step, keeps, into },
            $from::Decide { state, upcasts } => $to::Decide { state, upcasts },
            $from::Sink(settings) => $to::Sink(settings),
            $($other)*
        }
    };
}

impl View for Operation {
    type Model = ir::Operation;

    /// A newer operation is shown as the closest released one with the same inputs.
    fn of(model: &ir::Operation) -> Self {
        use ir::Operation as Model;
        convert!(model.clone(), Model => Self;
            Model::Enrich(settings, _) => Self::Enrich(settings),
            Model::Aggregate(settings) => Self::Aggregate(Aggregate::of(&settings)),
            Model::Repartition => Self::ToStream,
            Model::Reorder { grace } => Self::Suppress { wait: grace },
        )
    }

    fn to_model(&self, original: Option<&ir::Operation>) -> ir::Operation {
        use ir::Operation as Model;
        match original {
            Some(original) if Self::of(original) == *self => original.clone(),
            _ => convert!(self.clone(), Self => Model;
                Self::Enrich(settings) => match original {
                    Some(Model::Enrich(_, input)) => Model::Enrich(settings, *input),
                    _ => Model::Enrich(settings, EnrichInput::Source),
                },
                Self::Aggregate(settings) => match original {
                    Some(Model::Aggregate(original)) => Model::Aggregate(settings.to_model(Some(original))),
                    _ => Model::Aggregate(settings.to_model(None)),
                },
            ),
        }
    }
}

impl Operation {
    forward! {
        |operation| operation.to_model(None);

        /// Whether it only forwards or drops records, immediately and unchanged.
        fn chooses() -> bool;

        /// The type that the manifest declares for the state of each key: `state` of a `process` or of an aggregate.
        fn declared_state() -> Option<Payload>;

        /// Whether `store: disk` applies to it, which is true of every stateful operation.
        fn fits_on_disk() -> bool;

        /// Whether its state store has a clock that the watermark advances.
        fn has_clock() -> bool;

        /// Whether it is stateful.
        fn has_state() -> bool;

        /// The longest time by which the stage delays a record after its event time; `None` if it does not wait for
        /// stream time.
        fn holds_back() -> Option<Duration>;

        /// Whether it has an effect even if no other stage reads its output.
        fn is_an_end() -> bool;

        /// Whether it emits the records that its input stage drops.
        fn is_left_out() -> bool;

        /// Whether it merges several stages.
        fn is_merge() -> bool;

        /// Whether it needs all records of a key in one partition.
        fn needs_keys() -> bool;

        /// Whether it is a foreign-key join.
        fn refers() -> bool;

        /// Its key in the manifest.
        fn word() -> &'static str;
    }

    /// The topic that it reads, if its input is a topic.
    pub fn source(&self) -> Option<&Spanned<TopicId>> {
        match self {
            Self::Source { topic } | Self::Global { topic } => Some(topic),
            Self::Table { topic, .. } => topic.as_ref(),
            _ => None,
        }
    }

    /// The topics that it writes.
    pub fn sinks(&self) -> &[Spanned<TopicId>] {
        match self {
            Self::Sink(sink) => &sink.topics,
            _ => &[],
        }
    }

    /// For a field-by-field mapping or aggregation, the field names and the type that they belong to.
    pub fn fields(&self) -> Option<(Vec<&str>, Payload)> {
        match self {
            Self::Map { mapping: Mapping::Fields(fields), into }
            | Self::KeyBy { key: Mapping::Fields(fields), into }
            | Self::Join(Join { mapping: Mapping::Fields(fields), into, .. }) => {
                Some((fields.iter().map(|mapping| mapping.field.value.as_str()).collect(), into.value))
            }
            Self::Aggregate(Aggregate { results: Results::Fields(fields), into, .. }) => {
                Some((fields.iter().map(|(field, _)| field.value.as_str()).collect(), into.value))
            }
            _ => None,
        }
    }

    pub(super) fn expressions(&self) -> Vec<(&Expression, ExpressionRole<'_>)> {
        match self {
            Self::Source { .. }
            | Self::Table { .. }
            | Self::Global { .. }
            | Self::ToStream
            | Self::Else
            | Self::Enrich(_)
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
}
