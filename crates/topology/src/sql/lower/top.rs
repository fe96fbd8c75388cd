//! Lowers a limit on `ROW_NUMBER`: to `dedupe` for the first record of a key, and otherwise to `min_by` or `max_by`.

use super::group::{Groups, shared};
use super::{Block, Lowering};
use crate::internal::ir::Function;
use crate::internal::typing::record;
use crate::sql::boundary::Mode;
use crate::sql::error::Result;
use crate::sql::expr::{Aggregate, Comparison, Expr, Op, Order, Root, Variable};
use crate::sql::kind::{Kind, Storage};
use crate::sql::operator::{compare, rank};
use crate::sql::plan::{Action, Export, Needs};
use crate::sql::relation::{Column, Fact, Relation, Role};

impl Lowering<'_> {
    /// Keeps the first rows, if a condition limits a row number. Its columns then have the real numbers.
    pub(super) fn apply_limit(&mut self, relation: Relation, conditions: &[Expr], block: &Block) -> Result<Relation> {
        let Some((number, limit)) = conditions.iter().filter_map(limit_of).min_by_key(|(_, limit)| *limit) else {
            return Ok(relation);
        };
        let is_other = |part: &Expr| matches!(part.op, Op::RowNumber(_)) && *part != number;
        if let Some(other) = relation.columns.iter().find(|column| column.value.find(&is_other).is_some()) {
            return Err(other
                .at
                .unsupported("a second `ROW_NUMBER` in one query", "compute each in a subquery of its own"));
        }
        let limit = u32::try_from(limit.max(1)).unwrap_or(u32::MAX);
        self.top(relation, (&number, limit), block)
    }

    /// Keeps one row for each key of the relation, so that a join or a compacted topic gets its changes and deletions.
    pub(super) fn keyed(&mut self, relation: Relation, block: &Block) -> Result<Relation> {
        let parts = relation.key.iter().map(|(_, part)| part.clone()).collect();
        self.top(relation, (&Expr::new(Op::RowNumber(Vec::new()), parts, Kind::BigInt, false), 1), block)
    }

    /// Keeps the first record of each key of a stream.
    pub(super) fn dedupe(&mut self, mut relation: Relation, block: &Block) -> Result<Relation> {
        super::from::check_no_open_windows(&relation)?;
        self.partition(&mut relation, Needs::Nothing, block)?;
        let action = Action::Dedupe { within: self.ttl(), grace: self.grace() };
        relation.step = self.plan.add((&block.step("first"), block.at), vec![relation.step], action);
        Ok(relation)
    }

    fn top(&mut self, mut input: Relation, (number, limit): (&Expr, u32), block: &Block) -> Result<Relation> {
        let Op::RowNumber(orders) = &number.op else { return Ok(input) };
        let (keys, values) = number.args.split_at(number.args.len() - orders.len());
        let name = |key: &Expr| {
            input.key.iter().find(|(name, part)| part == key && name != "key").map(|(name, _)| name.clone())
        };
        let keys = keys.iter().map(|key| (key.clone(), name(key))).collect();
        let is_session = super::from::check_no_sessions(&input).is_err() && !input.filters.is_empty();
        let window = if is_session {
            super::from::check_no_sessions(&input).map(|()| None)
        } else {
            self.split_keys(&mut input, keys, block.at)
        }?;
        let is_by_time =
            limit == 1 && input.mode == Mode::Stream && matches!(values, [time] if is_event_time(&input, time));
        let numbered = |relation: &mut Relation, value: &Expr| {
            relation
                .map(|column| column.replaced(&mut |part| matches!(part.op, Op::RowNumber(_)).then(|| value.clone())));
        };
        if is_by_time && window.is_none() && !orders[0].is_descending {
            numbered(&mut input, &Expr::long(1));
            return self.dedupe(input, block);
        }
        // Of two records with one time, `last` takes the later.
        let is_latest = is_by_time && orders[0].is_descending;
        input.columns.push(Column::new("", number.clone(), Role::Implicit, block.at));
        self.partition(&mut input, Needs::StoredRecord, block)?;
        self.plan.lose(input.step, Variable::Time);
        let number = input.columns.pop().map_or_else(|| number.clone(), |column| column.value);
        let call = first_rows(&number.args[number.args.len() - orders.len()..], orders, (limit, is_latest))
            .map_err(|it| block.at.mistyped(it))?;
        let is_whole = limit == 1 && window.is_none();
        let groups = self.aggregate(&input, (is_whole.then(|| call.clone()), window), (&block.step("top"), block.at));
        if !is_whole {
            return self.listed(&input, groups, &call, block);
        }
        numbered(&mut input, &Expr::long(1));
        input.facts.retain(|(_, fact)| matches!(fact, Fact::NotNull | Fact::Key(_)));
        Ok(Relation { step: groups.step, mode: groups.result.mode, history: None, ..input })
    }

    /// The rows that an aggregation holds in a field.
    fn listed(&mut self, input: &Relation, groups: Groups, call: &Expr, block: &Block) -> Result<Relation> {
        let Groups { step, mut result, mut window } = groups;
        let is_list = call.kind.item().is_some();
        let mut row = self.plan.push(step, Export::new(if is_list { "rows" } else { "row" }, call.clone()));
        let (mut number, key_length) = (Expr::long(1), result.key.len());
        if is_list {
            let bounds = window.iter().flat_map(|(_, bounds)| bounds);
            result.columns = bounds.map(|bound| Column::new("", bound.clone(), Role::Implicit, block.at)).collect();
            (row, number) = self.unnest(&mut result, (&row, false), &block.of("top"))?;
            for (bound, carried) in window.iter_mut().flat_map(|(_, bounds)| bounds).zip(&result.columns) {
                *bound = carried.value.clone();
            }
            result.key.truncate(key_length);
        }
        let stored = |value: &Expr| {
            value.replaced(&mut |part| match part.op {
                Op::RowNumber(_) => Some(number.clone()),
                _ => shared(part, (input, &result), window.as_ref())
                    .or_else(|| part.is_read().then(|| part.within(Root::Record, Some(row.clone())))),
            })
        };
        let columns: Vec<Column> =
            input.columns.iter().map(|it| Column { value: stored(&it.value), ..it.clone() }).collect();
        let not_null: Vec<Expr> =
            input.facts.iter().filter(|(_, fact)| *fact == Fact::NotNull).map(|(value, _)| stored(value)).collect();
        result.facts.extend(not_null.into_iter().map(|value| (value, Fact::NotNull)));
        result.columns = columns;
        if is_list && result.mode != Mode::Stream {
            // The windows of a key are different rows.
            result.key.extend(window.iter().map(|(_, [start, ..])| ("window_start".to_owned(), start.clone())));
            result.mode = Mode::Rows { is_unique: true };
        }
        let name = result.name_of(&number).unwrap_or("row_number").to_owned();
        result.key.extend(is_list.then_some((name, number)));
        Ok(result)
    }
}

fn is_event_time(relation: &Relation, value: &Expr) -> bool {
    relation.has(value, Fact::EventTime) && !value.is_nullable && matches!(value.kind, Kind::BigInt | Kind::EVENT_TIME)
}

/// The call of the function that keeps the first records.
fn first_rows(values: &[Expr], orders: &[Order], (limit, is_latest): (u32, bool)) -> std::result::Result<Expr, String> {
    let (rank, is_largest_first) = rank(values, orders)?;
    let row = record("Row", Vec::new());
    let event = Expr::variable(Variable::Event, Storage::plain(row.clone()));
    let (function, arguments) = match (is_latest, is_largest_first) {
        (true, _) => (Function::Last, vec![event]),
        (_, true) => (Function::MaxBy, vec![event, rank]),
        (_, false) => (Function::MinBy, vec![event, rank]),
    };
    let op = Op::Aggregate(Aggregate { function, limit: (limit > 1).then_some(limit), has_filter: false });
    Ok(Expr::new(op, arguments, Kind::Composite(if limit > 1 { row.list() } else { row }), false))
}

/// The row number that a condition limits, and its largest value.
fn limit_of(condition: &Expr) -> Option<(Expr, i64)> {
    let (Op::Compare(comparison), [left, right]) = (&condition.op, &condition.args[..]) else { return None };
    let (number, comparison, limit) = match (left.as_integer(), right.as_integer()) {
        (_, Some(limit)) => (left, *comparison, limit),
        (limit, _) => (right, comparison.mirrored(), limit?),
    };
    let limit = match comparison {
        Comparison::Equal | Comparison::AtMost => limit,
        Comparison::Less => limit.saturating_sub(1),
        _ => return None,
    };
    matches!(number.op, Op::RowNumber(_)).then(|| (number.clone(), limit))
}

/// Whether a condition compares two integers, and holds.
pub(super) fn is_implied(condition: &Expr) -> bool {
    let (Op::Compare(comparison), [left, right]) = (&condition.op, &condition.args[..]) else { return false };
    compare(left, *comparison, right).is_ok_and(|folded| folded == Expr::boolean(true))
}
