//! The stages of a processor's flow.

use std::num::NonZeroU32;
use std::time::Duration;

use super::{Aggregate, Payload, Results, SchemaId, TopicId};
use crate::expression::Expression;
use crate::name::StageName;
use crate::source::{Location, Spanned};

/// The position of a [`Stage`] in its processor's flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StageId(pub usize);

/// One step of a flow.
#[derive(Clone, Debug)]
pub struct Stage {
    /// Its name.
    pub name: StageName,
    /// The location of its name.
    pub declared: Location,
    /// Its previous name, whose state and internal topics it continues to use.
    pub was: Option<Spanned<StageName>>,
    /// The stages that it reads: none for a source, at least one for every other operation.
    pub inputs: Vec<Spanned<StageId>>,
    /// Its operation.
    pub operation: Operation,
    /// For a source or a table, the expression for the event time. Default: the record's timestamp.
    pub time: Option<Expression>,
    /// For a table or an aggregation, how long a row exists after its last update, in event time. Default: forever.
    pub ttl: Option<Spanned<Duration>>,
    /// For a sink, the headers that it adds, each with the expression for its value.
    pub headers: Vec<FieldMapping>,
    /// The key type of its output.
    pub key: Payload,
    /// The value type of its output.
    pub value: Payload,
}

/// The operation of a stage.
#[derive(Clone, Debug)]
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
    Enrich(Enrich, EnrichInput),
    /// Writes the input of an `enrich` to a repartition topic. The resolver derives this stage.
    Repartition,
    /// Buffers records for the `grace` of a `process`, emits them in event-time order, and drops those that are late.
    /// The resolver derives this stage.
    Reorder {
        /// How far out of order a record may be.
        grace: Duration,
    },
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

/// The destination of a sink.
#[derive(Clone, Debug, PartialEq)]
pub struct Sink {
    /// The target topics; never empty. Each record goes to one of them.
    pub topics: Vec<Spanned<TopicId>>,
    /// The expression for the name of a record's topic; `None` if there is only one topic, or if the type of a record selects it.
    pub choice: Option<Expression>,
    /// An integer expression that gives the partition, modulo the partition count. Default: the partition of the key.
    pub partition: Option<Expression>,
}

/// The settings of an `enrich` stage.
#[derive(Clone, Debug, PartialEq)]
pub struct Enrich {
    /// The maximum number of calls in flight per instance. Default: 16.
    pub concurrency: NonZeroU32,
    /// The timeout of one call. Default: none.
    pub deadline: Option<Duration>,
    /// The output type (`into`).
    pub into: Spanned<Payload>,
}

/// The topic from which an `enrich` stage starts its calls, ahead of the flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EnrichInput {
    /// The topic of a source, with only filters in between.
    Source,
    /// A repartition topic. The stage then has an empty state store, because a task that merges the records of several
    /// upstream tasks records its progress in a changelog.
    Repartition,
}

/// The conversion of a legacy event type to a newer one.
#[derive(Clone, Debug, PartialEq)]
pub struct Upcast {
    /// The legacy event type.
    pub old: Spanned<SchemaId>,
    /// The type that it is converted to, which may be a legacy type too.
    pub new: Spanned<SchemaId>,
}

/// How a map computes the new value.
#[derive(Clone, Debug, PartialEq)]
pub enum Mapping {
    /// One Rust expression whose type is that of `into`.
    Expression(Expression),
    /// One Rust expression for each field of the `into` record.
    Fields(Vec<FieldMapping>),
}

/// The expression for one field of a map, or for one header of a sink.
#[derive(Clone, Debug, PartialEq)]
pub struct FieldMapping {
    /// The name of the field in the schema, or of the header.
    pub field: Spanned<String>,
    /// The Rust expression for its value.
    pub expression: Expression,
}

/// A stage that has `sql`, which the flow has as ordinary stages.
#[derive(Clone, Debug, PartialEq)]
pub struct Query {
    /// The name of the stage, which the last of its stages keeps.
    pub stage: String,
    /// The text of the query in the manifest, or the path of its file.
    pub location: Location,
    /// Its `.sql` file; `None` for an inline query.
    pub file: Option<crate::source::FileId>,
    /// The names of its stages, each with the keys that a manifest would give it.
    pub stages: Vec<(String, serde_json::Map<String, serde_json::Value>)>,
}

impl super::Processor {
    /// The `was` with which a stage continues the stage `old`, and the stage of the manifest that must have it. Only
    /// a query as a whole can be renamed, so its stages continue only those that had the same job.
    pub fn was_for<'a>(&'a self, stage: &'a Stage, old: &'a str) -> Option<(&'a str, &'a str)> {
        let has_stage = |query: &&Query| query.stages.iter().any(|(name, _)| name == stage.name.as_str());
        let Some(query) = self.queries.iter().find(has_stage) else { return Some((old, stage.name.as_str())) };
        let job = stage.origin().as_str().strip_prefix(&query.stage).filter(|job| !job.is_empty())?;
        Some((old.strip_suffix(job)?, &query.stage))
    }
}

impl super::Topology {
    /// Whether a location is in the text of a query, and so belongs to a stage that the manifest does not spell out.
    pub fn is_in_query(&self, location: Location) -> bool {
        self.processors().flat_map(|(_, processor)| &processor.queries).any(|query| query.location.contains(location))
    }
}

/// A join of the stage's first input with its second input.
#[derive(Clone, Debug, PartialEq)]
pub struct Join {
    /// The join type, which determines whether unmatched records are emitted.
    pub kind: Spanned<JoinKind>,
    /// The foreign key, as an expression over the first input; `None` if the inputs have the same key.
    pub on: Option<Expression>,
    /// Whether the other stage is a global table.
    pub is_global: bool,
    /// The join window of a stream-stream join; `None` if the other stage is a table.
    pub within: Option<Within>,
    /// How long a stream-table join delays a record, to wait for out-of-order rows. Default: not at all.
    pub grace: Option<Spanned<Duration>>,
    /// How the output value is computed from both sides.
    pub mapping: Mapping,
    /// The output type (`into`).
    pub into: Spanned<Payload>,
}

/// The join type, which determines whether unmatched records are emitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    /// Emits no unmatched records.
    Inner,
    /// Emits the unmatched records of the `from` side.
    Left,
    /// Emits the unmatched records of both sides.
    Outer,
}

/// The window of a stream-stream join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Within {
    /// How much earlier than the first input's record the other record can be.
    pub before: Duration,
    /// How much later than the first input's record the other record can be.
    pub after: Duration,
    /// The grace period for out-of-order records.
    pub grace: Duration,
}

impl Stage {
    /// The base name of its state store and internal topics: `was` if the stage was renamed, and otherwise its name.
    pub fn origin(&self) -> &StageName {
        self.was.as_ref().map_or(&self.name, |was| &was.value)
    }

    /// Whether it is an aggregate over several stages.
    pub fn is_cogroup(&self) -> bool {
        matches!(self.operation, Operation::Aggregate(_)) && self.inputs.len() > 1
    }
}

impl Operation {
    /// Its key in the manifest.
    pub fn word(&self) -> &'static str {
        match self {
            Self::Source { .. } => "source",
            Self::Table { topic: Some(_), .. } => "table",
            Self::Table { topic: None, .. } => "to_table",
            Self::ToStream => "to_stream",
            Self::Global { .. } => "global",
            Self::Filter { .. } => "filter",
            Self::Else => "else",
            Self::Peek { .. } => "peek",
            Self::Map { .. } => "map",
            Self::FlatMap { .. } => "flat_map",
            Self::Enrich(..) => "enrich",
            Self::Repartition => "repartition",
            Self::Reorder { .. } => "grace",
            Self::KeyBy { .. } => "key_by",
            Self::Merge => "merge",
            Self::Dedupe { .. } => "dedupe",
            Self::Suppress { .. } => "suppress",
            Self::Aggregate(_) => "aggregate",
            Self::Late => "late",
            Self::Join(_) => "join",
            Self::Process { .. } => "process",
            Self::Decide { .. } => "decide",
            Self::Sink(_) => "sink",
        }
    }

    /// Whether it merges several stages.
    pub fn is_merge(&self) -> bool {
        matches!(self, Self::Merge)
    }

    /// Whether it emits the records that its input stage drops.
    pub fn is_left_out(&self) -> bool {
        matches!(self, Self::Late | Self::Else)
    }

    /// Whether it has an effect even if no other stage reads its output.
    pub fn is_an_end(&self) -> bool {
        match self {
            Self::Sink(_) | Self::Peek { .. } => true,
            // These stages are stateful, but their state affects only their output.
            Self::Dedupe { .. } | Self::Suppress { .. } | Self::Enrich(..) => false,
            _ => self.has_state(),
        }
    }

    /// Whether it is stateful.
    pub fn has_state(&self) -> bool {
        match self {
            Self::Table { .. }
            | Self::Dedupe { .. }
            | Self::Suppress { .. }
            | Self::Aggregate(_)
            | Self::Process { .. }
            | Self::Reorder { .. }
            | Self::Enrich(_, EnrichInput::Repartition)
            | Self::Decide { .. } => true,
            Self::Join(join) => join.within.is_some() || join.grace.is_some() || self.refers(),
            Self::Source { .. }
            | Self::Global { .. }
            | Self::ToStream
            | Self::Filter { .. }
            | Self::Else
            | Self::Peek { .. }
            | Self::Map { .. }
            | Self::FlatMap { .. }
            | Self::Enrich(_, EnrichInput::Source)
            | Self::Repartition
            | Self::KeyBy { .. }
            | Self::Merge
            | Self::Late
            | Self::Sink(_) => false,
        }
    }

    /// Whether `store: disk` applies to it, which is true of every stateful operation.
    pub fn fits_on_disk(&self) -> bool {
        self.has_state()
    }

    /// Whether it is a foreign-key join.
    pub fn refers(&self) -> bool {
        matches!(self, Self::Join(Join { on: Some(_), is_global: false, .. }))
    }

    /// Whether it needs all records of a key in one partition.
    pub fn needs_keys(&self) -> bool {
        match self {
            Self::Table { topic, .. } => topic.is_none(),
            Self::Join(join) => !join.is_global,
            _ => self.has_state(),
        }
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
}
