//! Lowers a join of two streams, whose conditions must bound the difference of their event times.

use super::Lowering;
use super::from::check_no_open_windows;
use super::join::{Equality, Join, Outcome, SIDES, side_of, unwrapped};
use crate::internal::ir::JoinKind;
use crate::sql::boundary::{KeyType, Mode};
use crate::sql::error::Result;
use crate::sql::expr::{Call, Comparison, Expr, Literal, Op, Root, Side, Variable};
use crate::sql::kind::Kind;
use crate::sql::operator::{and, case, is_not_null, key_text};
use crate::sql::plan::{self, Needs};
use crate::sql::relation::Fact;

const MILLISECOND: i64 = 1000;

/// A sum of multiples of the two event times, and of a constant.
#[derive(Clone, Copy, Default)]
struct Linear {
    factors: [i64; 2],
    micros: i64,
    /// Whether it has a column that can differ from the event time, because it is nullable or more precise.
    is_approximate: bool,
}

impl Lowering<'_> {
    pub(super) fn interval_join(&mut self, join: &mut Join) -> Result<Outcome> {
        let at = join.block.at;
        if join.sides[0].mode != Mode::Stream {
            return Err(at
                .inexact(format!(
                    "rows that change cannot be joined with the stream `{}` in an outer join",
                    join.table(Side::Right)
                ))
                .help("put the stream on the preserved side, or make it a table with `GROUP BY` or `DISTINCT ON`"));
        }
        check_no_open_windows(&join.sides[0])?;
        let is_self_join = self.plan.origin(join.sides[0].step) == self.plan.origin(join.sides[1].step);
        for (side, needs) in
            SIDES.into_iter().zip([Needs::Other, if is_self_join { Needs::Fields } else { Needs::Nothing }])
        {
            self.carry_side(join, side, needs)?;
            self.plan.lose(join.sides[side as usize].step, Variable::Time);
        }
        let within = time_bounds(join)?;
        let (equalities, left_key) = (self.key_streams(join)?, join.left_key());
        if join.kind != JoinKind::Inner && !join.conditions.is_empty() {
            return Err(at.inexact("an outer join of two streams can compare them only by equalities and by their event times")
                .note("A record counts as matched as soon as it has a partner with its key in the time range, which must include its own time.")
                .help("write an inner join, or include the equal time with `BETWEEN`, `>=` or `<=`"));
        }
        let has_nulls = equalities.iter().any(|it| !join.sides[0].is_never_null(&it.values[0]));
        let named = equalities.into_iter().enumerate().map(|(position, Equality { values: [left, right], .. })| {
            (
                join.sides[0].name_of(&left).map_or_else(|| format!("key_{}", position + 1), str::to_owned),
                left,
                Some(right),
            )
        });
        let key = if has_nulls && join.kind == JoinKind::Left { left_key } else { named.collect() };
        Ok(Outcome {
            stage: plan::Join { kind: join.kind, on: Vec::new(), within: Some(within), grace: self.grace() },
            mode: Mode::Stream,
            key,
        })
    }

    /// Gives both streams the same key. Returns the equalities that it decides.
    fn key_streams(&mut self, join: &mut Join) -> Result<Vec<Equality>> {
        let all = join.equalities();
        if all.is_empty() {
            return Err(join
                .block
                .at
                .inexact("a join of two streams needs an equality of their columns")
                .help("add one to `ON`, such as `a.key = b.key`"));
        }
        let keys = join.sides.each_ref().map(|side| self.plan[side.step].key.clone());
        let is_key = |it: &Equality, side: usize| {
            join.sides[side].key_position(&it.values[side]).is_some() && !keys[side].is_record(self.types())
        };
        let same = self.key_equalities(join, Side::Right).filter(|found| {
            let is_aligned =
                |(position, it): (usize, &Equality)| join.sides[0].key_position(&it.values[0]) == Some(position);
            keys[0].is_like(&keys[1], self.types()) && !found.is_empty() && found.iter().enumerate().all(is_aligned)
        });
        // An inner join can test its other equalities afterwards, and so spare a repartition topic.
        let one = all.iter().find(|it| is_key(it, 0) || is_key(it, 1)).or(all.first().filter(|_| all.len() == 1));
        let primitive = one.and_then(|it| KeyType::primitive(&it.values[0].kind.stored()?));
        let chosen = same.clone().or_else(|| one.filter(|_| primitive.is_some()).map(|it| vec![it.clone()]));
        let may_not_match = |side: Side| {
            let has_nulls = all.iter().any(|it| it.values[side as usize].is_nullable);
            join.preserves(side) && (has_nulls || join.conditions.iter().any(|it| side_of(it) == Some(side)))
        };
        let chosen = chosen.filter(|it| {
            join.kind == JoinKind::Inner || (it.len() == all.len() && !SIDES.into_iter().any(may_not_match))
        });
        let is_keyed = [0, 1].map(|side| chosen.as_ref().is_some_and(|it| same.is_some() || is_key(&it[0], side)));
        let (primitive, used) = (primitive.filter(|_| chosen.is_some()), chosen.unwrap_or(all));
        join.conditions.retain(|condition| used.iter().all(|it| it.condition != *condition));
        for side in SIDES {
            self.key_stream(join, side, &used, (primitive.as_ref(), is_keyed[side as usize]))?;
        }
        Ok(used)
    }

    fn key_stream(
        &mut self,
        join: &mut Join,
        side: Side,
        equalities: &[Equality],
        (primitive, is_keyed): (Option<&KeyType>, bool),
    ) -> Result<()> {
        let (block, is_preserved) = (join.block.of(side.name()), join.preserves(side));
        let values: Vec<Expr> = equalities.iter().map(|it| it.values[side as usize].clone()).collect();
        let own = join.conditions.extract_if(.., |it| side_of(it) == Some(side)).map(|it| unwrapped(&it));
        let can_match = and(values.iter().map(is_not_null).chain(own).collect());
        let relation = &mut join.sides[side as usize];
        if !is_preserved {
            relation.filter(&can_match);
            self.flush(relation, &block)?;
        }
        match primitive {
            _ if is_keyed => {}
            Some(key) => {
                self.key_by(relation, key.clone(), vec![values[0].required()], &block);
                relation.facts.push((values[0].clone(), Fact::Key(0)));
            }
            None => {
                let mut key = key_text(&values);
                if is_preserved && can_match != Expr::boolean(true) {
                    // No record of the other side has this key.
                    key = key.and_then(|key| case(vec![(can_match, key)], Expr::text(side.name())));
                }
                self.key_by(relation, KeyType::text(), vec![key.map_err(|error| block.at.mistyped(error))?], &block);
            }
        }
        Ok(())
    }
}

/// How much earlier and how much later the right record may be. Removes the conditions that these bounds imply.
fn time_bounds(join: &mut Join) -> Result<(i64, i64)> {
    let (mut lower, mut upper): (Option<i64>, Option<i64>) = (None, None);
    let mut limit =
        |low: Option<i64>, high: Option<i64>| (lower, upper) = (lower.max(low), upper.into_iter().chain(high).min());
    for Equality { values, .. } in join.equalities() {
        let [left, right] = [0, 1].map(|side| join.sides[side].window_of(&values[side]));
        let size = left.filter(|_| left == right).and_then(|(_, window)| window.tumbling());
        limit(size.map(|size| MILLISECOND - size), size.map(|size| size - MILLISECOND));
    }
    for condition in std::mem::take(&mut join.conditions) {
        let Some((low, high, is_approximate)) = range_of(join, &condition) else {
            join.conditions.push(condition);
            continue;
        };
        let slack = if is_approximate { MILLISECOND } else { 0 };
        let [low, high] = [(low, -1), (high, 1)]
            .map(|(bound, sign)| bound.map(|it| sign * (sign * it + slack).div_euclid(MILLISECOND) * MILLISECOND));
        limit(low, high);
        if is_approximate || low.is_some_and(|low| low > 0) || high.is_some_and(|high| high < 0) {
            join.conditions.push(condition);
        }
    }
    lower.zip(upper).map(|(lower, upper)| (-lower.min(0), upper.max(0))).ok_or_else(|| {
        let [left, right] = SIDES.map(|side| join.table(side));
        join.block.at.inexact("a join of two streams needs a lower and an upper bound on their event times")
            .note("Without both, every record would be stored forever. A column is the event time only if the `time` of its source names it.")
            .help(format!("add `AND {right}.event_time BETWEEN {left}.event_time - INTERVAL '1' HOUR AND {left}.event_time + INTERVAL '1' HOUR`; give each `source` the `time` that you compare; or read one topic as a `table`"))
    })
}

/// The inclusive range to which a condition limits the right event time minus the left one.
fn range_of(join: &Join, condition: &Expr) -> Option<(Option<i64>, Option<i64>, bool)> {
    let (Op::Compare(comparison), [left, right]) = (&condition.op, &condition.args[..]) else { return None };
    let difference = linear(join, left, None)?.plus(linear(join, right, None)?, -1)?;
    let (comparison, bound) = match difference.factors {
        [-1, 1] => (*comparison, -difference.micros),
        [1, -1] => (comparison.mirrored(), difference.micros),
        _ => return None,
    };
    let (low, high) = match comparison {
        Comparison::Equal => (Some(bound), Some(bound)),
        Comparison::Less => (None, Some(bound - 1)),
        Comparison::AtMost => (None, Some(bound)),
        Comparison::Greater => (Some(bound + 1), None),
        Comparison::AtLeast => (Some(bound), None),
        Comparison::NotEqual => return None,
    };
    Some((low, high, difference.is_approximate))
}

fn linear(join: &Join, value: &Expr, side: Option<Side>) -> Option<Linear> {
    if let Some(side) = side.filter(|side| join.sides[*side as usize].has(value, Fact::EventTime)) {
        let is_approximate = value.is_nullable || !matches!(value.kind, Kind::BigInt | Kind::EVENT_TIME);
        return Some(Linear { factors: SIDES.map(|own| (own == side).into()), micros: 0, is_approximate });
    }
    let argument = |position: usize| linear(join, &value.args[position], side);
    let constant = |micros: i64| (micros.abs() < i64::MAX >> 8).then(|| Linear { micros, ..Linear::default() });
    match &value.op {
        Op::Within(Root::Side(side)) => linear(join, &value.args[0], Some(*side)),
        Op::Call(_, Call::Widening) => argument(0),
        Op::Call(_, Call::Sum) => argument(0)?.plus(argument(1)?, 1),
        Op::Call(_, Call::Difference) => argument(0)?.plus(argument(1)?, -1),
        Op::Literal(Literal::Interval { months: 0, micros }) => constant(*micros),
        // An event time that is a number counts milliseconds.
        _ => constant(value.as_integer()?.checked_mul(MILLISECOND)?),
    }
}

impl Linear {
    fn plus(self, other: Self, sign: i64) -> Option<Self> {
        let factors = [0, 1].map(|side| self.factors[side] + sign * other.factors[side]);
        Some(Self {
            factors,
            micros: self.micros.checked_add(sign * other.micros)?,
            is_approximate: self.is_approximate || other.is_approximate,
        })
    }
}
