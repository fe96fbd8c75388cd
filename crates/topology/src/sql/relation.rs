//! An intermediate result: the records of a step, the columns that are computed from them, and what is known about those.

use std::time::Duration;

use super::boundary::Mode;
use super::error::Span;
use super::expr::{Bound, Call, Expr, Op, StepId, Window};

#[derive(Clone, Debug)]
pub(super) struct Relation {
    pub(super) step: StepId,
    pub(super) mode: Mode,
    pub(super) columns: Vec<Column>,
    /// The conditions that no step has applied yet.
    pub(super) filters: Vec<Expr>,
    /// The key of its rows, in named parts. It may differ from the key of the records.
    pub(super) key: Vec<(String, Expr)>,
    pub(super) facts: Vec<(Expr, Fact)>,
    /// Hopping or session windows, which only an aggregation can form, with the place that asks for them.
    pub(super) open_windows: Option<(Window, Span)>,
    /// Whether its rows are the results of windows, which have waited for the grace period.
    pub(super) has_waited: bool,
    /// The `history` of a versioned table.
    pub(super) history: Option<Duration>,
}

#[derive(Clone, Debug)]
pub(super) struct Column {
    /// The name or the alias of its table.
    pub(super) table: Option<String>,
    /// Empty for an expression without a name.
    pub(super) name: String,
    pub(super) value: Expr,
    pub(super) role: Role,
    pub(super) at: Span,
}

/// How a column can be named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// A field of a value.
    Field,
    /// A selected expression whose name is an alias or that of another column.
    Named,
    /// A selected call that has the name of its function.
    Unnamed,
    /// `key` or `event_time`, which `*` omits.
    Implicit,
    /// A column that `USING` has merged, and that needs the name of its table.
    Qualified,
    /// The whole value, which an aggregate function can take by the name of its table.
    Record,
}

/// What is known about a value in every row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fact {
    NotNull,
    EventTime,
    /// It is a bound of the window that contains the event time.
    Window(Bound, Window),
    /// It equals this part of the record key.
    Key(usize),
    /// The open session windows are formed for each of its values.
    SessionKey,
}

impl Column {
    pub(super) fn new(name: &str, value: Expr, role: Role, at: Span) -> Self {
        Self { table: None, name: name.to_owned(), value, role, at }
    }

    /// Whether `*` selects it.
    pub(super) fn is_listed(&self) -> bool {
        matches!(self.role, Role::Field | Role::Named | Role::Unnamed)
    }
}

impl Relation {
    pub(super) fn new(step: StepId, mode: Mode) -> Self {
        let (columns, filters, key, facts) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        Self { step, mode, columns, filters, key, facts, open_windows: None, has_waited: false, history: None }
    }

    /// Replaces every expression.
    pub(super) fn map(&mut self, mut map: impl FnMut(&Expr) -> Expr) {
        let values = self.columns.iter_mut().map(|column| &mut column.value).chain(&mut self.filters);
        let values = values.chain(self.key.iter_mut().map(|(_, part)| part));
        values.chain(self.facts.iter_mut().map(|(value, _)| value)).for_each(|value| *value = map(value));
    }

    /// Keeps only the rows for which a condition is true.
    pub(super) fn filter(&mut self, condition: &Expr) {
        for condition in condition.conjuncts() {
            self.learn_not_null(&condition);
            if let Mode::Groups { deletes } = &mut self.mode {
                *deletes = true;
            }
            self.filters.push(condition);
        }
    }

    /// Notes that a value is not null, and so neither is anything that would make it null.
    pub(super) fn learn_not_null(&mut self, value: &Expr) {
        match &value.op {
            Op::Not if value.args[0].op == Op::IsNull => self.learn_not_null(&value.args[0].args[0]),
            Op::Call(..) | Op::Compare(_) | Op::Quotient | Op::Member(..) => {
                value.args.iter().for_each(|it| self.learn_not_null(it));
            }
            _ => {}
        }
        if value.is_nullable && !self.has(value, Fact::NotNull) {
            self.facts.push((value.clone(), Fact::NotNull));
        }
    }

    pub(super) fn has(&self, value: &Expr, fact: Fact) -> bool {
        self.facts_of(value).any(|known| known == fact)
    }

    pub(super) fn facts_of<'r>(&'r self, value: &'r Expr) -> impl Iterator<Item = Fact> + 'r {
        self.facts.iter().filter(move |(known, _)| known == value).map(|(_, fact)| *fact)
    }

    /// Whether the conditions so far show that a value is not null. If they are wrong, its record fails.
    pub(super) fn is_never_null(&self, value: &Expr) -> bool {
        let mut arguments = value.args.iter();
        !value.is_nullable
            || self.has(value, Fact::NotNull)
            || match &value.op {
                Op::Call(_, Call::Partial) | Op::Aggregate(super::expr::Aggregate { has_filter: true, .. }) => false,
                Op::Call(..)
                | Op::Compare(_)
                | Op::Quotient
                | Op::Not
                | Op::And
                | Op::Or
                | Op::Aggregate(_)
                | Op::Window(..) => arguments.all(|argument| self.is_never_null(argument)),
                Op::Coalesce => arguments.any(|argument| self.is_never_null(argument)),
                Op::Member(_, storage) => !storage.is_nullable() && self.is_never_null(&value.args[0]),
                Op::Case => self.has_no_null_branch(value),
                _ => false,
            }
    }

    /// Whether no result of a `CASE` is null when it is chosen.
    fn has_no_null_branch(&self, case: &Expr) -> bool {
        let mut known = Self { facts: self.facts.clone(), ..Self::new(self.step, self.mode) };
        case.args.chunks(2).all(|branch| match branch {
            [condition, result] => {
                let mut chosen = Self { facts: known.facts.clone(), ..Self::new(self.step, self.mode) };
                chosen.filter(condition);
                if condition.op == Op::IsNull {
                    known.learn_not_null(&condition.args[0]);
                }
                chosen.is_never_null(result)
            }
            otherwise => known.is_never_null(&otherwise[0]),
        })
    }

    /// The part of the record key that a value equals.
    pub(super) fn key_position(&self, value: &Expr) -> Option<usize> {
        self.facts_of(value).find_map(|fact| if let Fact::Key(position) = fact { Some(position) } else { None })
    }

    /// The window of which a value is a bound, if a stage can form such windows from these rows.
    pub(super) fn window_of(&self, value: &Expr) -> Option<(Bound, Window)> {
        let known = self
            .facts_of(value)
            .find_map(|it| if let Fact::Window(bound, window) = it { Some((bound, window)) } else { None });
        let written = match value.op {
            Op::Window(bound, window) if self.is_time_for(&value.args[0], window) => Some((bound, window)),
            _ => None,
        };
        known.or(written).filter(|_| matches!(self.mode, Mode::Stream | Mode::Updates))
    }

    /// Whether the windows of a value are those of the event time.
    pub(super) fn is_time_for(&self, value: &Expr, window: Window) -> bool {
        self.facts_of(value).any(|fact| match fact {
            Fact::EventTime => true,
            Fact::Window(Bound::Start | Bound::Time, inner) => inner.fits_into(window),
            _ => false,
        })
    }

    /// The name of the column that has a value, or else of the part of the key.
    pub(super) fn name_of(&self, value: &Expr) -> Option<&str> {
        let column = self.columns.iter().find(|column| column.value == *value && !column.name.is_empty());
        let part = || self.key.iter().find(|(_, part)| part == value).map(|(name, _)| name.as_str());
        column.map(|column| column.name.as_str()).or_else(part)
    }
}
