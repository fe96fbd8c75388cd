//! What a stage `aggregate` makes of the records of a key, and over which time.

use std::time::Duration;

use super::Payload;
use crate::expression::Expression;
use crate::source::{Location, Spanned};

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
        /// Over the records of which stage, by its position among those that the aggregate reads.
        input: usize,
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
    /// How many there are; with an argument, how many for which it is not null.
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

    /// Whether it has no value before it has seen a record.
    pub fn needs_a_record(self) -> bool {
        !matches!(self, Self::Count | Self::Sum | Self::Collect | Self::CountDistinct)
    }

    /// Its name in expressions.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, function)| *function == self).map_or("", |(name, _)| name)
    }
}

impl Outcome {
    /// The position of the stage whose records it goes over; none for what all have in common.
    pub fn input(&self) -> Option<usize> {
        match self {
            Self::Function { input, .. } => Some(*input),
            Self::Shared(_) => None,
        }
    }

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
