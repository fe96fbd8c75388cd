//! The views of an aggregation and its functions.

use std::num::NonZeroU32;

use super::view::View;
use crate::expression::Expression;
use crate::internal::ir::{self, Payload, Ranking, Window};
use crate::source::Spanned;

view! {
    /// An aggregation of the records of each key.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Aggregate {
        /// The window. Default: no window.
        pub window: Option<Window>,
        /// The output type (`into`).
        pub into: Spanned<Payload>,
        /// The fields of that type that can be null.
        pub nullable_fields: Box<[String]>,
    }
    converted {
        /// The results that it computes.
        pub results: Results,
    }
    retained {}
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
    /// The number of distinct values.
    CountDistinct,
    /// A custom expression over each record and the previous result.
    Fold,
    /// The value of the record with the smallest rank, or a list of the N smallest.
    MinBy,
    /// The value of the record with the largest rank, or a list of the N largest.
    MaxBy,
}

impl View for Results {
    type Model = ir::Results;

    fn of(model: &ir::Results) -> Self {
        match model {
            ir::Results::Value(outcome) => Self::Value(Outcome::of(outcome)),
            ir::Results::Fields(fields) => {
                Self::Fields(fields.iter().map(|(field, outcome)| (field.clone(), Outcome::of(outcome))).collect())
            }
        }
    }

    fn to_model(&self, original: Option<&ir::Results>) -> ir::Results {
        let convert = |field: Option<&Spanned<String>>, outcome: &Outcome| {
            let mut originals = original.into_iter().flat_map(ir::Results::iter);
            let found = originals.find(|(own, _)| own.map(|own| &own.value) == field.map(|field| &field.value));
            outcome.to_model(found.map(|(_, outcome)| outcome))
        };
        match self {
            Self::Value(outcome) => ir::Results::Value(convert(None, outcome)),
            Self::Fields(fields) => ir::Results::Fields(
                fields.iter().map(|(field, outcome)| (field.clone(), convert(Some(field), outcome))).collect(),
            ),
        }
    }
}

impl View for Outcome {
    type Model = ir::Outcome;

    fn of(model: &ir::Outcome) -> Self {
        match model.clone() {
            ir::Outcome::Function { function, input, argument, merge, remove, filter, ranking } => {
                Self::Function { function: Function::of(&function), input, argument, merge, remove, filter, ranking }
            }
            ir::Outcome::Shared(expression) => Self::Shared(expression),
        }
    }

    fn to_model(&self, original: Option<&ir::Outcome>) -> ir::Outcome {
        match self.clone() {
            Self::Function { function, input, argument, merge, remove, filter, ranking } => {
                let original =
                    if let Some(ir::Outcome::Function { function, .. }) = original { Some(function) } else { None };
                let function = function.to_model(original);
                ir::Outcome::Function { function, input, argument, merge, remove, filter, ranking }
            }
            Self::Shared(expression) => ir::Outcome::Shared(expression),
        }
    }
}

impl View for Function {
    type Model = ir::Function;

    /// `collect_set` is shown as `collect`, which has the same type.
    fn of(model: &ir::Function) -> Self {
        Self::ALL.iter().find(|(name, _)| *name == model.name()).map_or(Self::Collect, |(_, function)| *function)
    }

    fn to_model(&self, original: Option<&ir::Function>) -> ir::Function {
        let named = ir::Function::ALL.iter().find(|(name, _)| *name == self.name()).map(|(_, function)| function);
        *original.filter(|original| Self::of(original) == *self).or(named).unwrap_or(&ir::Function::Collect)
    }
}

impl Function {
    /// Every function by its name in expressions.
    pub const ALL: [(&'static str, Self); 12] = [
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
        ("count_distinct", Self::CountDistinct),
        ("fold", Self::Fold),
    ];

    /// Whether the function supports retraction without a `remove` expression.
    pub fn can_forget(self) -> bool {
        self.to_model(None).can_forget()
    }

    /// Whether the function can support retraction by storing every input value.
    pub fn retracts_with_all_values(self) -> bool {
        self.to_model(None).retracts_with_all_values()
    }

    /// Whether the function has no result before its first record.
    pub fn needs_a_record(self) -> bool {
        self.to_model(None).needs_a_record()
    }

    /// Its name in expressions.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, function)| *function == self).map_or("", |(name, _)| name)
    }
}

impl Outcome {
    forward! {
        |outcome| outcome.to_model(None);

        /// Whether it supports retraction.
        fn can_forget() -> bool;

        /// The index of the input stage that it aggregates; `None` for a shared expression.
        fn input() -> Option<usize>;

        /// The N of a top N.
        fn limit() -> Option<NonZeroU32>;

        /// Its `filter`, ranking and limit as text that ignores formatting; empty if it has none of them.
        fn selection() -> String;
    }

    /// The function to use for type checking. A top N is typed like `collect`, because its result is a list.
    pub fn typed_as(&self) -> Option<Function> {
        self.to_model(None).typed_as().as_ref().map(Function::of)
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
