//! Lowers a join with a table, whose row is found by its key.
//!
//! A record of a stream looks the row up once. A row of another table follows its changes: directly if both have the same
//! key, and otherwise as a foreign-key join.

use super::Lowering;
use super::join::{Equality, Join, Outcome};
use crate::internal::ir::JoinKind;
use crate::sql::boundary::{KeyType, Mode};
use crate::sql::cast::{OnFailure, cast_with};
use crate::sql::error::{Error, Result};
use crate::sql::expr::{Comparison, Expr, Literal, Op, Root, Side};
use crate::sql::kind::Kind;
use crate::sql::operator::{coalesce, is_not_null, key_text};
use crate::sql::plan::{self, Needs};
use crate::sql::relation::Fact;

impl Lowering<'_> {
    pub(super) fn lookup(&mut self, join: &mut Join) -> Result<Outcome> {
        self.key_rows(join)?;
        let [left, right] = join.sides.each_ref().map(|side| side.mode);
        let follows = left.is_table() && right != Mode::Global;
        self.carry_side(join, Side::Left, Needs::Other)?;
        let mut equalities = self.key_equalities(join, Side::Right).ok_or_else(|| self.not_by_key(join))?;
        let mut key = self.plan[join.sides[1].step].key.clone();
        let is_plain =
            !key.is_record(self.types()) || key.payload.is_some_and(|it| self.types().topology.is_plain_key(it));
        let is_copartitioned = right != Mode::Global
            && self.plan[join.sides[0].step].key.is_like(&key, self.types())
            && self.plan[join.sides[0].step].key.is_constant == key.is_constant
            && equalities
                .iter()
                .enumerate()
                .all(|(position, it)| join.sides[0].key_position(&it.values[0]) == Some(position));
        if follows && !is_copartitioned && !is_plain {
            (equalities, key) = (self.key_as_text(join, &equalities)?, KeyType::text());
        }
        if right == Mode::Global {
            let filters = std::mem::take(&mut join.sides[1].filters);
            join.conditions.extend(filters.iter().map(|filter| filter.within(Root::Side(Side::Right), None)));
        } else {
            self.flush(&mut join.sides[1], &join.block.of("right"))?;
        }
        let (mut stage, mut result_key) =
            (plan::Join { kind: join.kind, on: Vec::new(), within: None, grace: None }, join.left_key());
        let probes = self.probes(join, &equalities, &key)?;
        if is_copartitioned {
            let matching =
                |left: &Expr| equalities.iter().find(|it| it.values[0] == *left).map(|it| it.values[1].clone());
            let of_key =
                |part: &Expr| equalities.get(join.sides[0].key_position(part)?).and_then(|it| matching(&it.values[0]));
            for (_, left, right) in &mut result_key {
                *right = of_key(left);
            }
        } else if follows || (right == Mode::Global && is_plain) {
            let parts = if key.is_constant { KeyType::text() } else { key.clone() }.parts(self.types());
            let probes = if key.is_constant { vec![Expr::text(KeyType::CONSTANT)] } else { probes };
            stage.on = parts.into_iter().map(|(_, part)| part).zip(probes).collect();
        } else {
            result_key = self.look_up_by(join, probes, key, &equalities)?;
        }
        if join.kind == JoinKind::Outer && !(follows && is_copartitioned && join.conditions.is_empty()) {
            return Err(join
                .block
                .at
                .inexact("a `FULL JOIN` with a table needs two tables with the same key, and no other condition")
                .help("write `ON a.key = b.key`, or a `LEFT JOIN`"));
        }
        stage.grace = join.sides[1].history.filter(|_| left == Mode::Stream).and_then(|_| self.grace());
        if matches!(left, Mode::Groups { .. }) && stage.on.is_empty() && join.sides[1].history.is_some() {
            let error = join.block.at.inexact("groups cannot follow the changes of a table that has `history`");
            return Err(error.help("remove `history`, or join before grouping"));
        }
        let mode = match left {
            Mode::Stream => Mode::Stream,
            Mode::Table if follows => Mode::Table,
            Mode::Groups { .. } if follows => Mode::Groups { deletes: true },
            _ => Mode::Updates,
        };
        Ok(Outcome { stage, mode, key: result_key })
    }

    /// Gives each input that has several rows for a record key the key of its rows, or refuses it.
    fn key_rows(&mut self, join: &mut Join) -> Result<()> {
        for side in [Side::Left, Side::Right] {
            let (mode, at) = (join.sides[side as usize].mode, join.block.at);
            match (side, mode) {
                (_, Mode::Rows { is_unique: true }) => self.store_side(join, side)?,
                (_, Mode::Rows { .. }) => {
                    return Err(at
                        .inexact(format!(
                            "`{}` can have several rows for a key, which a join cannot follow",
                            join.table(side)
                        ))
                        .help("join before the `UNION` or the new key, or `GROUP BY` a key first"));
                }
                (Side::Right, Mode::Updates) => {
                    return Err(at
                        .inexact(format!(
                            "`{}` has results of open windows, which a join cannot look up",
                            join.table(side)
                        ))
                        .help("add `emit: final` beside `sql`, and join by the key and `window_start`"));
                }
                _ => {}
            }
        }
        if join.sides[0].mode.is_table() && join.sides[1].mode == Mode::Global {
            let error = join.block.at.inexact("rows that change cannot follow the changes of a global table");
            return Err(error.help("read its topic with `table` instead of `global`"));
        }
        Ok(())
    }

    /// Stores the rows of an input under the key of its relation.
    fn store_side(&mut self, join: &mut Join, side: Side) -> Result<()> {
        // As columns, the values in the conditions follow the rows.
        let mut relation = join.sides[side as usize].clone();
        let own = relation.columns.len();
        let is_own = |part: &Expr| part.op == Op::Within(Root::Side(side));
        for condition in &join.conditions {
            condition.replaced(&mut |part| {
                let column = crate::sql::relation::Column::new(
                    "",
                    part.args.first()?.clone(),
                    crate::sql::relation::Role::Implicit,
                    join.block.at,
                );
                is_own(part).then(|| relation.columns.push(column)).map(|()| part.clone())
            });
        }
        relation = self.keyed(relation, &join.block.of(side.name()))?;
        let mut values = relation.columns.split_off(own).into_iter();
        for condition in &mut join.conditions {
            *condition = condition
                .replaced(&mut |part| Some(is_own(part).then(|| values.next())??.value.within(Root::Side(side), None)));
        }
        join.sides[side as usize] = relation;
        Ok(())
    }

    /// Stores the table under its key as text, because `on` cannot build a key with a schema.
    fn key_as_text(&mut self, join: &mut Join, equalities: &[Equality]) -> Result<Vec<Equality>> {
        let text = |side: Side| {
            let parts: Vec<Expr> = equalities.iter().map(|it| it.values[side as usize].clone()).collect();
            key_text(&parts).map_err(|error| join.block.at.mistyped(error))
        };
        let (left, right) = (text(Side::Left)?, text(Side::Right)?);
        join.sides[1].key = vec![("key".to_owned(), right.clone())];
        let operands = vec![left.within(Root::Side(Side::Left), None), right.within(Root::Side(Side::Right), None)];
        // The equalities stay, because a null equals itself in a key.
        join.conditions.push(Expr::strict(Op::Compare(Comparison::Equal), operands, Kind::Boolean));
        self.store_side(join, Side::Right)?;
        self.key_equalities(join, Side::Right).ok_or_else(|| self.not_by_key(join))
    }

    /// The values to look up, in the types of the table's key. Removes the equalities that the lookup decides.
    fn probes(&self, join: &mut Join, equalities: &[Equality], key: &KeyType) -> Result<Vec<Expr>> {
        let mut probes = Vec::new();
        for (Equality { condition, values: [left, right] }, (_, part)) in equalities.iter().zip(key.parts(self.types()))
        {
            let left = if left.unwidened().kind == part.kind { left.unwidened() } else { left };
            probes.push(cast_with(left, &part.kind, OnFailure::Null).map_err(|error| join.block.at.mistyped(error))?);
            // A fraction would be rounded, and a null would find the group of nulls.
            let is_exact = left.kind.scale() == part.kind.scale()
                && left.kind.is_point_in_time() == (left.kind == part.kind && part.kind.is_point_in_time());
            if is_exact && !(left.is_nullable && right.is_nullable) {
                join.conditions.retain(|other| other != condition);
            }
            if join.kind == JoinKind::Inner {
                join.sides[0].learn_not_null(left);
            }
        }
        Ok(probes)
    }

    /// Moves the records of a stream to the rows that they look up. Returns the key of the result.
    fn look_up_by(
        &mut self,
        join: &mut Join,
        probes: Vec<Expr>,
        key: KeyType,
        equalities: &[Equality],
    ) -> Result<Vec<(String, Expr, Option<Expr>)>> {
        let (block, mut parts) = (join.block.of("left"), Vec::new());
        let keeps_nulls = join.kind != JoinKind::Inner && probes.iter().any(|probe| probe.is_nullable);
        for probe in &probes {
            if keeps_nulls {
                // A record without a value passes any partition, and the row that it finds there does not count.
                join.conditions.extend(is_not_null(&probe.within(Root::Side(Side::Left), None)).conjuncts());
                parts.push(
                    coalesce(&[probe.clone(), placeholder(&probe.kind)]).map_err(|error| block.at.mistyped(error))?,
                );
            } else {
                join.sides[0].filter(&is_not_null(probe));
                parts.push(probe.required());
            }
        }
        self.flush(&mut join.sides[0], &block)?;
        let names: Vec<String> = key.parts(self.types()).into_iter().map(|(name, _)| name).collect();
        let keeps_key =
            keeps_nulls || key.is_constant || join.sides[1].mode == Mode::Global || join.sides[0].mode != Mode::Stream;
        self.key_by(&mut join.sides[0], key, parts, &block);
        let left = &mut join.sides[0];
        left.facts.extend(
            probes.iter().enumerate().filter(|_| !keeps_nulls).map(|(position, it)| (it.clone(), Fact::Key(position))),
        );
        let named = probes.into_iter().zip(names).zip(equalities).map(|((probe, name), equality)| {
            (left.name_of(equality.values[0].unwidened()).map_or(name, str::to_owned), probe, None)
        });
        Ok(if keeps_key { join.left_key() } else { named.collect() })
    }

    fn not_by_key(&self, join: &Join) -> Error {
        let (table, right) = (join.table(Side::Right), &join.sides[1]);
        let is_key =
            |column: &&crate::sql::relation::Column| column.is_listed() && right.key_position(&column.value).is_some();
        let mut key: Vec<String> =
            right.columns.iter().filter(is_key).map(|column| format!("`{table}.{}`", column.name)).collect();
        if key.is_empty() {
            let name = |(name, _): (String, Expr)| {
                if name == "key" { format!("`{table}.key`") } else { format!("`{table}.key.{name}`") }
            };
            key = self.plan[right.step].key.parts(self.types()).into_iter().map(name).collect();
        }
        join.block.at.inexact(format!("`{table}` is a table, but is not joined by its key"))
            .note("A join finds one row of a table, by its key. It has no index of other columns, even if one repeats the key.")
            .help(format!(
                "compare {} with `=`; to join by another column, join a subquery that has it in `GROUP BY` or `DISTINCT ON`",
                key.join(" and ")
            ))
    }
}

/// Any value of a type.
fn placeholder(kind: &Kind) -> Expr {
    let literal = match kind {
        Kind::Text => Literal::Text(String::new()),
        Kind::Boolean => Literal::Boolean(false),
        Kind::Numeric(_) => Literal::Decimal(codec::AnyDecimal::default()),
        Kind::Real | Kind::Double => Literal::Float(0),
        Kind::Bytes => Literal::EmptyArray,
        _ => Literal::Integer(0),
    };
    Expr::literal(literal, kind.clone())
}
