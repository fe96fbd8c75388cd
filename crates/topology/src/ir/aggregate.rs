//! The `aggregate` stage: its functions and its window.

use std::num::NonZeroU32;
use std::time::Duration;

use super::{Payload, TimeZone};
use crate::expression::Expression;
use crate::source::{Location, Spanned};

/// An aggregation of the records of each key.
#[derive(Clone, Debug, PartialEq)]
pub struct Aggregate {
    /// The window. Default: no window.
    pub window: Option<Window>,
    /// The results that it computes.
    pub results: Results,
    /// The output type (`into`).
    pub into: Spanned<Payload>,
    /// The fields of that type that can be null.
    pub nullable_fields: Box<[String]>,
}

/// The results of an aggregation.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "the large variant is the usual one")]
pub enum Results {
    /// A single value.
    Value(Outcome),
    /// Each field of the `into` record.
    Fields(Vec<(Spanned<String>, Outcome)>),
}

/// How one result of an aggregation is computed.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "the large variant is the usual one")]
pub enum Outcome {
    /// An aggregate function over the records.
    Function {
        /// The function.
        function: Function,
        /// The index of the input stage whose records it aggregates.
        input: usize,
        /// The expression that is evaluated for each record, if the function takes one.
        argument: Option<Expression>,
        /// The expression that combines two results of a fold, if declared.
        merge: Option<Expression>,
        /// The expression that retracts a record from the result of a fold, if declared.
        remove: Option<Expression>,
        /// The condition that selects the records of this function, if declared.
        filter: Option<Expression>,
        /// How `max_by` and `min_by` order the records.
        ranking: Option<Box<Ranking>>,
    },
    /// A Rust expression over `key` and `window`, which has the same value for all records of a group.
    Shared(Expression),
}

/// The order of `max_by` or `min_by`.
#[derive(Clone, Debug, PartialEq)]
pub struct Ranking {
    /// The expression that is compared.
    pub by: Expression,
    /// The length of the result, if that is a list (top N).
    pub limit: Option<NonZeroU32>,
}

/// An aggregate function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    /// The number of records; with an argument, the number for which it is not null.
    Count,
    /// The sum.
    Sum,
    /// The average.
    Average,
    /// The minimum.
    Min,
    /// The maximum.
    Max,
    /// The value of the earliest record.
    First,
    /// The value of the latest record.
    Last,
    /// A list of all values.
    Collect,
    /// A sorted list of the distinct values.
    CollectSet,
    /// The number of distinct values.
    CountDistinct,
    /// A custom expression over each record and the previous result.
    Fold,
    /// The value of the record with the smallest rank, or a list of the N smallest.
    MinBy,
    /// The value of the record with the largest rank, or a list of the N largest.
    MaxBy,
}

/// The window of an aggregation.
#[derive(Clone, Debug, PartialEq)]
pub struct Window {
    /// Its source location.
    pub declared: Location,
    /// The window type and size.
    pub shape: WindowShape,
    /// The offset of tumbling and hopping windows from a multiple of their advance interval. Default: 0.
    pub offset: Duration,
    /// The time zone to whose local time the windows are aligned. Default: UTC.
    pub time_zone: Option<TimeZone>,
    /// The grace period: how long after its end a window accepts out-of-order records. Default: 0.
    pub grace: Duration,
    /// When results are emitted. Default: on every update.
    pub emit: Emit,
    /// How late records are handled. Default: they are dropped.
    pub late: Spanned<Lateness>,
}

/// The handling of a late record, whose windows have all closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lateness {
    /// It is dropped.
    Drop,
    /// It fails and is dead-lettered.
    DeadLetter,
}

/// A window type with its size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WindowShape {
    /// Tumbling or hopping windows.
    Regular {
        /// The window size.
        size: Duration,
        /// The advance interval, which equals the size for tumbling windows.
        every: Duration,
    },
    /// Sliding windows of this size.
    Sliding(Duration),
    /// Session windows with this inactivity gap.
    Session(Duration),
}

/// When the results of a window are emitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Emit {
    /// On every update.
    Eager,
    /// Once, when the window closes after its grace period.
    Final,
}

impl Function {
    /// Every function by its name in expressions.
    pub const ALL: [(&'static str, Self); 13] = [
        ("count", Self::Count),
        ("sum", Self::Sum),
        ("avg", Self::Average),
        ("min", Self::Min),
        ("max", Self::Max),
        ("min_by", Self::MinBy),
        ("max_by", Self::MaxBy),
        ("first", Self::First),
        ("last", Self::Last),
        ("collect", Self::Collect),
        ("collect_set", Self::CollectSet),
        ("count_distinct", Self::CountDistinct),
        ("fold", Self::Fold),
    ];

    /// Whether the function supports retraction without a `remove` expression.
    pub fn can_forget(self) -> bool {
        matches!(
            self,
            Self::Count | Self::Sum | Self::Average | Self::Collect | Self::CollectSet | Self::MinBy | Self::MaxBy
        )
    }

    /// Whether the function can support retraction by storing every input value. The values are stored only in flows
    /// where a retraction can change the result.
    pub fn retracts_with_all_values(self) -> bool {
        matches!(self, Self::Min | Self::Max | Self::CountDistinct)
    }

    /// Whether the function has no result before its first record.
    pub fn needs_a_record(self) -> bool {
        !matches!(self, Self::Count | Self::Sum | Self::Collect | Self::CollectSet | Self::CountDistinct)
    }

    /// Its name in expressions.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, function)| *function == self).map_or("", |(name, _)| name)
    }
}

impl Outcome {
    /// The index of the input stage that it aggregates; `None` for a shared expression.
    pub fn input(&self) -> Option<usize> {
        match self {
            Self::Function { input, .. } => Some(*input),
            Self::Shared(_) => None,
        }
    }

    /// The N of a top N.
    pub fn limit(&self) -> Option<NonZeroU32> {
        match self {
            Self::Function { ranking, .. } => ranking.as_ref()?.limit,
            Self::Shared(_) => None,
        }
    }

    /// The function to use for type checking. A top N and a set are typed like `collect`, because they are lists.
    pub fn typed_as(&self) -> Option<Function> {
        let Self::Function { function, .. } = self else { return None };
        Some(if self.limit().is_some() || *function == Function::CollectSet { Function::Collect } else { *function })
    }

    /// Its `filter`, ranking and limit as text that ignores formatting; empty if it has none of them.
    pub fn selection(&self) -> String {
        let Self::Function { filter, ranking, .. } = self else { return String::new() };
        let filter = filter.iter().map(|filter| format!(" filter {}", filter.words()));
        let rank = ranking.iter().map(|ranking| format!(" by {}", ranking.by.words()));
        filter.chain(rank).chain(self.limit().map(|limit| format!(" limit {limit}"))).collect()
    }

    /// Whether it supports retraction.
    pub fn can_forget(&self) -> bool {
        match self {
            Self::Function { function, remove, .. } => function.can_forget() || remove.is_some(),
            Self::Shared(_) => true,
        }
    }
}

impl Results {
    /// Each result with its field name; `None` for a single value.
    pub fn iter(&self) -> impl Iterator<Item = (Option<&Spanned<String>>, &Outcome)> {
        let (value, fields) = match self {
            Self::Value(outcome) => (Some((None, outcome)), &[][..]),
            Self::Fields(fields) => (None, &fields[..]),
        };
        value.into_iter().chain(fields.iter().map(|(field, outcome)| (Some(field), outcome)))
    }
}
