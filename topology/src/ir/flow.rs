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
    /// Where its name is written.
    pub declared: Location,
    /// What it was called before, where it goes on with the state and the topics of that time.
    pub was: Option<Spanned<StageName>>,
    /// The stages that it reads: none for a source, at least one for every other operation.
    pub inputs: Vec<Spanned<StageId>>,
    /// What it does.
    pub operation: Operation,
    /// Of a source or a table, the Rust expression for the time of a record. Default: the time that it was written with.
    pub time: Option<Expression>,
    /// Of a sink, the headers that it adds, each with the Rust expression for its text.
    pub headers: Vec<FieldMapping>,
    /// What keys are after it.
    pub key: Payload,
    /// What values are after it.
    pub value: Payload,
}

/// What a stage does.
#[derive(Clone, Debug)]
pub enum Operation {
    /// Reads a topic.
    Source {
        /// The topic.
        topic: Spanned<TopicId>,
    },
    /// Reads records as a table: the last value of each key is the one that it has.
    Table {
        /// The topic that has them; none where they are those of a stage (`to_table`).
        topic: Option<Spanned<TopicId>>,
        /// For how long a value can still be asked for that another has taken the place of; none if only the last one can.
        history: Option<Duration>,
    },
    /// Reads a topic as a table that every instance has whole, whatever partitions it has of others.
    Global {
        /// The topic.
        topic: Spanned<TopicId>,
    },
    /// Passes on each change of a table as a record.
    ToStream,
    /// Passes on what an expression holds for.
    Filter {
        /// A Rust expression of type `bool`.
        predicate: Expression,
    },
    /// Passes on what a filter leaves out.
    Else,
    /// Passes on everything once an expression has seen it.
    Peek {
        /// A Rust expression, evaluated for what it does.
        effect: Expression,
    },
    /// Makes a new value of each value.
    Map {
        /// How.
        mapping: Mapping,
        /// What the new value is (`into`).
        into: Spanned<Payload>,
    },
    /// Makes any number of new values of each value.
    FlatMap {
        /// A Rust expression that can be iterated over.
        values: Expression,
        /// What each new value is (`into`).
        into: Spanned<Payload>,
    },
    /// Makes a new value of each value by a method of the service, which can wait for other systems.
    Enrich(Enrich),
    /// Gives each record a new key.
    KeyBy {
        /// How the key is made: field by field only if it has a schema.
        key: Mapping,
        /// What it is.
        into: Spanned<Payload>,
    },
    /// Passes on the records of several stages.
    Merge,
    /// Leaves out records whose key has come shortly before.
    Dedupe {
        /// How near in time two records are the same.
        within: Duration,
    },
    /// Passes on only the last value of each key that came within a while.
    Suppress {
        /// How long that is, by the clock of the records, from the first of them.
        wait: Duration,
    },
    /// Puts the records of each key together: those of one stage, or of several (`cogroup`).
    Aggregate(Aggregate),
    /// Passes on the records that an aggregate leaves out because their windows are over.
    Late,
    /// Puts each record beside what another stage has for its key.
    Join(Join),
    /// Does with each record what a person has written, who can keep something for its key and be called again at a time.
    Process {
        /// A Rust expression that is told of the record, of what is kept and of the stage.
        step: Expression,
        /// The type of the state of each key (`state`).
        keeps: Spanned<Payload>,
        /// What it sends (`into`).
        into: Spanned<Payload>,
    },
    /// Lets an aggregate decide about each command: its events follow from that, and what it is follows from them.
    Decide {
        /// What an aggregate is (`state`).
        state: Spanned<Payload>,
        /// Which old events read as others today (`upcast`).
        upcasts: Vec<Upcast>,
    },
    /// Writes a topic.
    Sink(Sink),
}

/// Where records are written.
#[derive(Clone, Debug)]
pub struct Sink {
    /// The topic, or those of which each record goes to one; not empty.
    pub topics: Vec<Spanned<TopicId>>,
    /// The Rust expression for the name of the topic of a record; none where there is only one.
    pub choice: Option<Expression>,
    /// The Rust expression for a whole number, whose remainder is the partition. Default: that of the key.
    pub partition: Option<Expression>,
}

/// How other systems are asked about records.
#[derive(Clone, Debug)]
pub struct Enrich {
    /// How many calls of an instance are under way at most. Default: 16.
    pub concurrency: NonZeroU32,
    /// How long one may take. Default: as long as it needs.
    pub deadline: Option<Duration>,
    /// What the new value is (`into`).
    pub into: Spanned<Payload>,
}

/// An event that nobody writes any more, and the one that it reads as.
#[derive(Clone, Debug)]
pub struct Upcast {
    /// The old one.
    pub old: Spanned<SchemaId>,
    /// What it is today; that may be an old one too.
    pub new: Spanned<SchemaId>,
}

/// How a map makes the new value.
#[derive(Clone, Debug)]
pub enum Mapping {
    /// One Rust expression whose type is that of `into`.
    Expression(Expression),
    /// One Rust expression for each field of the `into` record.
    Fields(Vec<FieldMapping>),
}

/// How a map makes one field, or a sink one header.
#[derive(Clone, Debug)]
pub struct FieldMapping {
    /// The field's name in the schema, which has it, or that of the header.
    pub field: Spanned<String>,
    /// The Rust expression for its value.
    pub expression: Expression,
}

/// How records are put beside others of their keys. The second input of the stage has them.
#[derive(Clone, Debug)]
pub struct Join {
    /// Which records are passed on that have no other.
    pub kind: Spanned<JoinKind>,
    /// The key of the other row, as an expression over the first; none where they have the same key.
    pub on: Option<Expression>,
    /// Whether the other stage is a global table.
    pub is_global: bool,
    /// How near their times must be; none where the other stage is a table, which has one value for each key.
    pub within: Option<Within>,
    /// What it makes of both.
    pub mapping: Mapping,
    /// What that is (`into`).
    pub into: Spanned<Payload>,
}

/// Which records a join passes on that have no other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    /// None.
    Inner,
    /// Those of the stage that it reads `from`.
    Left,
    /// Those of both.
    Outer,
}

/// How near the times of two records must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Within {
    /// How much earlier than the first the other can be.
    pub before: Duration,
    /// How much later it can be.
    pub after: Duration,
    /// For how long after that late records are waited for.
    pub grace: Duration,
}

impl Stage {
    /// The name that its state and its own topics are called after.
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
            Self::Enrich(_) => "enrich",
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

    /// Whether it passes on what several stages give it.
    pub fn is_merge(&self) -> bool {
        matches!(self, Self::Merge)
    }

    /// Whether its records are those that the stage leaves out which it reads.
    pub fn is_left_out(&self) -> bool {
        matches!(self, Self::Late | Self::Else)
    }

    /// Whether it is worth something by itself, and not only for those that read it.
    pub fn is_an_end(&self) -> bool {
        match self {
            Self::Sink(_) | Self::Peek { .. } => true,
            // What they keep says nothing but what they pass on.
            Self::Dedupe { .. } | Self::Suppress { .. } => false,
            _ => self.has_state(),
        }
    }

    /// Whether it keeps something for each key.
    pub fn has_state(&self) -> bool {
        matches!(
            self,
            Self::Table { .. }
                | Self::Dedupe { .. }
                | Self::Suppress { .. }
                | Self::Aggregate(_)
                | Self::Process { .. }
                | Self::Decide { .. }
                | Self::Join(Join { within: Some(_), .. } | Join { on: Some(_), is_global: false, .. })
        )
    }

    /// Whether what it keeps can be on disk: one value for each key, for as long as the key is there.
    pub fn fits_on_disk(&self) -> bool {
        matches!(
            self,
            Self::Table { history: None, .. }
                | Self::Aggregate(Aggregate { window: None, .. })
                | Self::Join(Join { on: Some(_), is_global: false, .. })
        )
    }

    /// Whether it is a join of rows with those that they refer to.
    pub fn refers(&self) -> bool {
        matches!(self, Self::Join(Join { on: Some(_), is_global: false, .. }))
    }

    /// Whether it needs all records of a key in one partition.
    pub fn needs_keys(&self) -> bool {
        matches!(
            self,
            Self::Table { topic: None, .. }
                | Self::Dedupe { .. }
                | Self::Suppress { .. }
                | Self::Aggregate(_)
                | Self::Process { .. }
                | Self::Decide { .. }
                | Self::Join(Join { is_global: false, .. })
        )
    }

    /// The topic that it reads, if it reads one and no stage.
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

    /// The fields that it makes one by one, and of what.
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
