//! What all joins share: their conditions, the choice of their kind, and their result.

use sqlparser::ast::{JoinConstraint, ObjectName};

use super::from::{Conditions, check_no_open_windows, check_no_sessions};
use super::{Block, Lowering};
use crate::internal::ir::JoinKind;
use crate::sql::boundary::Mode;
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Comparison, Expr, Op, Root, Side, StepId};
use crate::sql::kind::named;
use crate::sql::operator::{and, coalesce, compare, scalar};
use crate::sql::parse::{folded, last_part, span};
use crate::sql::plan::{self, Action, Needs};
use crate::sql::relation::{Column, Fact, Relation, Role};

/// The type of a join as it is written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum JoinType {
    Inner,
    Left,
    Right,
    Full,
}

/// A join that is being lowered.
pub(super) struct Join {
    /// The left and the right input of the stage, which may be written in the other order.
    pub(super) sides: [Relation; 2],
    pub(super) kind: JoinKind,
    /// The conditions that no step has taken yet. Each value in them is within a [`Root::Side`].
    pub(super) conditions: Vec<Expr>,
    is_swapped: bool,
    /// The block of the table that is written on the right.
    pub(super) block: Block,
}

/// A condition that compares a value of each side.
#[derive(Clone)]
pub(super) struct Equality {
    pub(super) condition: Expr,
    pub(super) values: [Expr; 2],
}

/// What a kind of join says about its result.
pub(super) struct Outcome {
    pub(super) stage: plan::Join,
    pub(super) mode: Mode,
    /// The parts of the result's key, as values of the left side, each with the value of the right side that matches it.
    pub(super) key: Vec<(String, Expr, Option<Expr>)>,
}

pub(super) const SIDES: [Side; 2] = [Side::Left, Side::Right];

impl JoinType {
    /// Whether it has rows whose left side is null.
    pub(super) fn extends_left(self) -> bool {
        matches!(self, Self::Right | Self::Full)
    }
}

impl Lowering<'_> {
    /// Joins two relations. `filters` are the conditions of `WHERE`, if they may be applied here.
    pub(super) fn join(
        &mut self,
        sides: [Relation; 2],
        (kind, constraint): (JoinType, &JoinConstraint),
        filters: Option<&mut Conditions<'_>>,
        block: &Block,
    ) -> Result<Relation> {
        let (table, at) = (sides[1].columns[0].table.clone(), self.place_of(&sides[1], block));
        if table.is_some() && sides[0].columns.iter().any(|column| column.table == table) {
            return Err(at
                .unknown(format!("two tables have the name `{}`", table.unwrap_or_default()))
                .help("give each its own alias"));
        }
        let block = block.of(&table.unwrap_or_default()).at(at);
        let kinds = [JoinKind::Inner, JoinKind::Left, JoinKind::Left, JoinKind::Outer];
        let mut join = Join { sides, kind: kinds[kind as usize], conditions: Vec::new(), is_swapped: false, block };
        let both = join.both();
        let using = if let JoinConstraint::Using(names) = constraint { &names[..] } else { &[] };
        if let JoinConstraint::On(condition) = constraint {
            join.conditions = self.binder(&both, "`ON`", at).predicate(condition)?.conjuncts();
        }
        for name in using {
            let [left, right] =
                shared_column(&both.columns, join.sides[0].columns.len(), name, at)?.map(|it| &both.columns[it].value);
            join.conditions
                .extend(compare(left, Comparison::Equal, right).map_err(|error| at.mistyped(error))?.conjuncts());
        }
        if let Some(filters) = filters {
            filters.offer(|filter| self.binder(&both, "`WHERE`", at).predicate(filter).is_ok_and(|it| join.take(&it)));
        }
        if kind == JoinType::Right || (kind == JoinType::Inner && self.suits_other_order(&join)) {
            join.swap();
        }
        join.push_down();
        let left_columns = join.sides[usize::from(join.is_swapped)].columns.len();
        check_no_sessions(&join.sides[0])?;
        check_no_open_windows(&join.sides[1])?;
        let outcome =
            if join.sides[1].mode == Mode::Stream { self.interval_join(&mut join) } else { self.lookup(&mut join) }?;
        let mut result = self.joined(join, outcome);
        for name in using.iter().rev() {
            merge_columns(&mut result, left_columns, (name, kind), at)?;
        }
        Ok(result)
    }

    fn place_of(&self, relation: &Relation, block: &Block) -> Span {
        let step = &self.plan[relation.step];
        if step.inputs.is_empty() && step.at.start > block.at.start {
            step.at
        } else {
            self.query.find("JOIN", block.at)
        }
    }

    /// Whether an inner join is possible only with its inputs exchanged.
    fn suits_other_order(&self, join: &Join) -> bool {
        let [left, right] = join.sides.each_ref().map(|side| side.mode);
        let is_looked_up = |side: Side| {
            let mode = join.sides[side as usize].mode;
            (mode.is_table() || mode == Mode::Global) && self.key_equalities(join, side).is_some()
        };
        left == Mode::Global
            || (left != Mode::Stream && right == Mode::Stream)
            || (!is_looked_up(Side::Right) && is_looked_up(Side::Left))
    }

    /// For each part of a side's record key, an equality that gives its value; `None` if a part has none.
    pub(super) fn key_equalities(&self, join: &Join, side: Side) -> Option<Vec<Equality>> {
        let (relation, equalities) = (&join.sides[side as usize], join.equalities());
        let of_part = |position| {
            equalities
                .iter()
                .find(|it| relation.key_position(it.values[side as usize].unwidened()) == Some(position))
                .cloned()
        };
        let key = &self.plan[relation.step].key;
        let found: Vec<Equality> = (0..key.parts(self.types()).len()).map(of_part).collect::<Option<_>>()?;
        (key.is_constant || !found.is_empty()).then_some(found)
    }

    /// Adds an [`Action::Carry`] to one input.
    pub(super) fn carry_side(&mut self, join: &mut Join, side: Side, needs: Needs) -> Result<()> {
        let step = self.carry(&mut join.sides[side as usize], needs, &join.block.of(side.name()))?;
        for condition in &mut join.conditions {
            *condition = condition.replaced(&mut |part| match part.op {
                Op::Within(Root::Side(own)) if own == side => {
                    Some(self.plan.carried(step, &part.args[0]).within(Root::Side(side), None))
                }
                Op::Within(_) => Some(part.clone()),
                _ => None,
            });
        }
        Ok(())
    }

    /// Adds the step of a join. The remaining conditions filter an inner join, and decide about the matches of a left one.
    fn joined(&mut self, mut join: Join, Outcome { stage, mode, key }: Outcome) -> Relation {
        let (keeps_time, keeps_right_key) =
            (stage.within.is_none(), stage.on.is_empty() && join.kind == JoinKind::Inner);
        let inputs = join.sides.iter().map(|side| side.step).collect();
        let step = self.plan.add((&join.block.step("join"), join.block.at), inputs, Action::Join(stage));
        let has_guard = join.kind == JoinKind::Left && !join.conditions.is_empty();
        let guard = has_guard.then(|| and(std::mem::take(&mut join.conditions)));
        let is_optional = [join.kind == JoinKind::Outer, join.kind != JoinKind::Inner];
        let within = |value: &Expr, side: Side| match (is_optional[side as usize], side) {
            (false, _) => value.within(Root::Side(side), None),
            (true, _) => value.within(Root::OptionalSide(side), guard.clone().filter(|_| side == Side::Right)),
        };
        let mut result = Relation { open_windows: join.sides[0].open_windows, ..Relation::new(step, mode) };
        let first = join.sides[usize::from(join.is_swapped)].columns.iter().find_map(|column| column.table.as_deref());
        for side in if join.is_swapped { [Side::Right, Side::Left] } else { SIDES } {
            let relation = &join.sides[side as usize];
            for column in &relation.columns {
                // The columns of the first table keep their names, so that neither its alias nor a new join affects state.
                let name = match column.table.as_deref() {
                    table if table == first && !column.name.is_empty() => column.name.clone(),
                    table => format!("{}_{}", table.unwrap_or(side.name()), column.name),
                };
                let value = self.plan.export(step, &name, &within(&column.value, side));
                result.facts.extend(
                    (!is_optional[side as usize] && relation.is_never_null(&column.value))
                        .then(|| (value.clone(), Fact::NotNull)),
                );
                result.columns.push(Column { value, ..column.clone() });
            }
        }
        for (side, relation) in SIDES.into_iter().zip(&join.sides).filter(|(side, _)| !is_optional[*side as usize]) {
            let holds = |fact: &Fact| match fact {
                Fact::NotNull => true,
                Fact::Key(_) => side == Side::Left || keeps_right_key,
                _ => side == Side::Left && keeps_time,
            };
            for (value, fact) in relation.facts.iter().filter(|(_, fact)| holds(fact)) {
                result.facts.push((self.exported(step, &within(value, side)), *fact));
            }
        }
        for (name, left, right) in key {
            let mut value = within(&left, Side::Left);
            if let Some(right) = right.filter(|_| join.kind == JoinKind::Outer) {
                let is_present = [&left, &right].iter().zip(&join.sides).all(|(value, side)| side.is_never_null(value));
                value = coalesce(&[value.clone(), within(&right, Side::Right)]).unwrap_or(value);
                value = if is_present { value.required() } else { value };
                let position = join.sides[0].key_position(&left);
                result.facts.extend(position.map(|it| (self.plan.export(step, &name, &value), Fact::Key(it))));
            }
            result.key.push((name.clone(), self.plan.export(step, &name, &value)));
        }
        for condition in &join.conditions {
            result.filter(
                &condition.replaced(&mut |part| matches!(part.op, Op::Within(_)).then(|| self.exported(step, part))),
            );
        }
        result
    }

    fn exported(&mut self, step: StepId, value: &Expr) -> Expr {
        self.plan.export(step, &self.plan.name_of(value), value)
    }
}

impl Join {
    /// The columns of both sides, for binding conditions.
    fn both(&self) -> Relation {
        let columns = SIDES.into_iter().zip(&self.sides).flat_map(|(side, relation)| {
            relation
                .columns
                .iter()
                .map(move |it| Column { value: it.value.within(Root::Side(side), None), ..it.clone() })
        });
        Relation { columns: columns.collect(), ..Relation::new(self.sides[0].step, Mode::Stream) }
    }

    /// Applies a condition of `WHERE`, if that gives the same result here.
    fn take(&mut self, condition: &Expr) -> bool {
        if self.kind == JoinKind::Inner {
            self.conditions.extend(condition.conjuncts());
            return true;
        }
        let is_left = side_of(condition) == Some(Side::Left);
        if is_left {
            self.sides[0].filter(&unwrapped(condition));
        }
        is_left
    }

    fn swap(&mut self) {
        self.sides.swap(0, 1);
        self.is_swapped = true;
        for condition in &mut self.conditions {
            *condition = condition.replaced(&mut |part| {
                let Op::Within(Root::Side(side)) = part.op else { return None };
                Some(part.args[0].within(Root::Side(SIDES[1 - side as usize]), None))
            });
        }
    }

    /// Filters each side by the conditions that concern only it, unless its rows are kept without a match.
    fn push_down(&mut self) {
        for condition in std::mem::take(&mut self.conditions) {
            match side_of(&condition).filter(|side| !self.preserves(*side)) {
                Some(side) => self.sides[side as usize].filter(&unwrapped(&condition)),
                None => self.conditions.push(condition),
            }
        }
    }

    /// Whether the rows of a side are kept without a match.
    pub(super) fn preserves(&self, side: Side) -> bool {
        self.kind == JoinKind::Outer || (self.kind == JoinKind::Left && side == Side::Left)
    }

    pub(super) fn equalities(&self) -> Vec<Equality> {
        let equality = |condition: &Expr| {
            let (Op::Compare(Comparison::Equal), [one, other]) = (&condition.op, &condition.args[..]) else {
                return None;
            };
            let values = match (side_of(one)?, side_of(other)?) {
                (Side::Left, Side::Right) => [one, other],
                (Side::Right, Side::Left) => [other, one],
                _ => return None,
            };
            Some(Equality { condition: condition.clone(), values: values.map(unwrapped) })
        };
        self.conditions.iter().filter_map(equality).collect()
    }

    /// The name of a table of a side, for messages.
    pub(super) fn table(&self, side: Side) -> &str {
        self.sides[side as usize].columns.last().and_then(|column| column.table.as_deref()).unwrap_or("the subquery")
    }

    /// The key of the left side, for a result that keeps it.
    pub(super) fn left_key(&self) -> Vec<(String, Expr, Option<Expr>)> {
        self.sides[0].key.iter().map(|(name, part)| (name.clone(), part.clone(), None)).collect()
    }
}

impl Side {
    pub(super) fn name(self) -> &'static str {
        if self == Self::Left { "left" } else { "right" }
    }
}

/// The side that a value reads, if it reads exactly one.
pub(super) fn side_of(value: &Expr) -> Option<Side> {
    match SIDES.map(|side| value.find(&|part| part.op == Op::Within(Root::Side(side))).is_some()) {
        [true, false] => Some(Side::Left),
        [false, true] => Some(Side::Right),
        _ => None,
    }
}

/// A value of one side, as an expression over that side.
pub(super) fn unwrapped(value: &Expr) -> Expr {
    value.replaced(&mut |part| matches!(part.op, Op::Within(Root::Side(_))).then(|| part.args[0].clone()))
}

/// The positions of the left and the right column that `USING` names.
fn shared_column(columns: &[Column], left_count: usize, name: &ObjectName, at: Span) -> Result<[usize; 2]> {
    let (name, at) = last_part(name).map_or((String::new(), at), |name| (folded(name), span(name)));
    let find = |range: std::ops::Range<usize>| {
        let visible = columns[range.clone()].iter().filter(|it| !matches!(it.role, Role::Qualified | Role::Record));
        let [found] = named(visible, &name, |column| &column.name)[..] else { return None };
        range.into_iter().find(|position| std::ptr::eq(&raw const columns[*position], found))
    };
    let found = find(0..left_count).zip(find(left_count..columns.len()));
    found.map(Into::into).ok_or_else(|| at.unknown(format!("each side of `USING` must have one column `{name}`")))
}

/// Puts one column first in place of the two that `USING` names.
fn merge_columns(
    result: &mut Relation,
    left_count: usize,
    (name, kind): (&ObjectName, JoinType),
    at: Span,
) -> Result<()> {
    let merged_so_far = result.columns.iter().take_while(|column| column.table.is_none() && column.at == at).count();
    let positions = shared_column(&result.columns, left_count + merged_so_far, name, at)?;
    let [left, right] = positions.map(|position| result.columns[position].clone());
    let value = match kind {
        JoinType::Right => right.value,
        JoinType::Full => coalesce(&[scalar(&left.value), scalar(&right.value)]).map_err(|error| at.mistyped(error))?,
        JoinType::Inner | JoinType::Left => left.value,
    };
    for position in positions {
        result.columns[position].role = Role::Qualified;
    }
    result.columns.insert(0, Column::new(&left.name, value, left.role, at));
    Ok(())
}
