//! The stages of a processor's flow.

use std::num::NonZeroU32;
use std::time::Duration;

use super::{Payload, SchemaId, TopicId};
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
    /// Reads a topic as a table: the last value of each key is the one that it has.
    Table {
        /// The topic.
        topic: Spanned<TopicId>,
        /// For how long a value can still be asked for that another has taken the place of; none if only the last one can.
        history: Option<Duration>,
    },
    /// Reads a topic as a table that every instance has whole, whatever partitions it has of others.
    Global {
        /// The topic.
        topic: Spanned<TopicId>,
    },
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
    /// Puts the records of each key together.
    Aggregate(Aggregate),
    /// Passes on the records that an aggregate leaves out because their windows are over.
    Late,
    /// Puts each record beside what another stage has for its key.
    Join(Join),
    /// Does with each record what a person has written, who can keep something for its key and be called again at a time.
    Process {
        /// A Rust expression that is told of the record, of what is kept and of the stage.
        step: Expression,
        /// What is kept for each key (`keeps`).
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
    Sink {
        /// The topic.
        topic: Spanned<TopicId>,
    },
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

/// What the records of a key come to.
#[derive(Clone, Debug)]
pub struct Aggregate {
    /// Over which stretches of time. Default: over all time.
    pub window: Option<Window>,
    /// What it makes.
    pub results: Results,
    /// What that is (`into`).
    pub into: Spanned<Payload>,
}

/// What an aggregate makes.
#[derive(Clone, Debug)]
pub enum Results {
    /// The value.
    Value(Outcome),
    /// Each field of the `into` record.
    Fields(Vec<(Spanned<String>, Outcome)>),
}

/// What one value of an aggregate is.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// What a function makes of all records.
    Function {
        /// Which.
        function: Function,
        /// The Rust expression that it takes of each record; none where it needs none.
        argument: Option<Expression>,
        /// What two results of a fold come to together; none where it does not say.
        merge: Option<Expression>,
        /// What a result of a fold is without a record that it was made of; none where it does not say.
        remove: Option<Expression>,
    },
    /// A Rust expression over `key` and `window`, which all records have in common.
    Shared(Expression),
}

/// A function over all records of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    /// How many there are.
    Count,
    /// All added up.
    Sum,
    /// The average.
    Average,
    /// The smallest.
    Min,
    /// The largest.
    Max,
    /// That of the earliest record.
    First,
    /// That of the latest record.
    Last,
    /// All of them.
    Collect,
    /// How many different ones there are.
    CountDistinct,
    /// What an expression makes of each record and of what it has made before.
    Fold,
}

/// Stretches of time over which records are put together.
#[derive(Clone, Debug)]
pub struct Window {
    /// Where it is written.
    pub declared: Location,
    /// Which stretches these are.
    pub shape: WindowShape,
    /// For how long after its end it takes late records. Default: 0.
    pub grace: Duration,
    /// When values are passed on. Default: at every change.
    pub emit: Emit,
    /// What becomes of a record that no window takes any more. Default: it is left out.
    pub late: Spanned<Lateness>,
}

/// What becomes of a record that comes too late for its windows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lateness {
    /// The aggregate leaves it out.
    Drop,
    /// It fails, and is given up.
    DeadLetter,
}

/// Which stretches of time windows are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WindowShape {
    /// Of one size, at regular times.
    Regular {
        /// How long one is.
        size: Duration,
        /// How long after it the next one begins: the size, unless they overlap.
        every: Duration,
    },
    /// Any stretch of this length that has records.
    Sliding(Duration),
    /// As long as records of a key come without a pause that is longer than this.
    Session(Duration),
}

/// When the values of a window are passed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Emit {
    /// At every change.
    Eager,
    /// Once, when the window and its grace are over.
    Final,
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

impl Function {
    /// Every function by its name in expressions.
    pub const ALL: [(&'static str, Self); 10] = [
        ("count", Self::Count),
        ("sum", Self::Sum),
        ("avg", Self::Average),
        ("min", Self::Min),
        ("max", Self::Max),
        ("first", Self::First),
        ("last", Self::Last),
        ("collect", Self::Collect),
        ("count_distinct", Self::CountDistinct),
        ("fold", Self::Fold),
    ];

    /// Whether a record can be taken out again that it has taken in, without being told how.
    pub fn can_forget(self) -> bool {
        matches!(self, Self::Count | Self::Sum | Self::Average | Self::Collect)
    }

    /// Its name in expressions.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, function)| *function == self).map_or("", |(name, _)| name)
    }
}

impl Outcome {
    /// Whether a record can be taken out again that it has taken in.
    pub fn can_forget(&self) -> bool {
        match self {
            Self::Function { function, remove, .. } => function.can_forget() || remove.is_some(),
            Self::Shared(_) => true,
        }
    }
}

impl Results {
    /// Each value with the field that it is for; none where it is the whole.
    pub fn iter(&self) -> impl Iterator<Item = (Option<&Spanned<String>>, &Outcome)> {
        let (value, fields) = match self {
            Self::Value(outcome) => (Some((None, outcome)), &[][..]),
            Self::Fields(fields) => (None, &fields[..]),
        };
        value.into_iter().chain(fields.iter().map(|(field, outcome)| (Some(field), outcome)))
    }
}

impl Stage {
    /// The name that its state and its own topics are called after.
    pub fn origin(&self) -> &StageName {
        self.was.as_ref().map_or(&self.name, |was| &was.value)
    }
}

impl Operation {
    /// Its key in the manifest.
    pub fn word(&self) -> &'static str {
        match self {
            Self::Source { .. } => "source",
            Self::Table { .. } => "table",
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
            Self::Sink { .. } => "sink",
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
            Self::Sink { .. } | Self::Peek { .. } => true,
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
            Self::Dedupe { .. }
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
            Self::Source { topic } | Self::Table { topic, .. } | Self::Global { topic } => Some(topic),
            _ => None,
        }
    }
}
