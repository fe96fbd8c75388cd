//! Lowers `UNION ALL` to a `merge` of one `map` for each query, and `UNION` to the distinct rows of that.

use sqlparser::ast::{SetExpr, SetOperator, SetQuantifier};

use super::from::{check_no_open_windows, check_ranked};
use super::{Block, Lowering};
use crate::sql::boundary::{KeyType, Mode};
use crate::sql::cast::unified;
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Expr, StepId};
use crate::sql::kind::Kind;
use crate::sql::plan::{Action, Export, Needs};
use crate::sql::relation::{Column, Fact, Relation};

impl Lowering<'_> {
    pub(super) fn union(&mut self, body: &SetExpr, block: &Block) -> Result<Relation> {
        let (mut first, mut others, mut is_distinct) = (body, Vec::new(), None);
        while let SetExpr::SetOperation { left, op, set_quantifier, right } = first {
            let at = self.query.find(&op.to_string(), block.at);
            let own = match (op, set_quantifier) {
                (SetOperator::Union, SetQuantifier::All) => false,
                (SetOperator::Union, SetQuantifier::Distinct | SetQuantifier::None) => true,
                _ => {
                    return Err(
                        at.unsupported(&format!("`{op}`"), "write a `JOIN`, or a `LEFT JOIN` with a test for null")
                    );
                }
            };
            // A later `UNION` removes the duplicates of the earlier ones too.
            if own && !*is_distinct.get_or_insert(own) {
                break;
            }
            is_distinct.get_or_insert(own);
            others.insert(0, &**right);
            first = left;
        }
        let block = &block.at(self.query.find("UNION", block.at));
        let branches = [first]
            .into_iter()
            .chain(others)
            .zip(1..)
            .map(|(branch, number)| self.body(branch, &[], &block.of(&format!("union{number}"))));
        let branches = branches.collect::<Result<Vec<Relation>>>()?;
        let merged = self.merge(branches, block)?;
        if is_distinct == Some(true) { self.distinct(merged, block) } else { Ok(merged) }
    }

    fn merge(&mut self, mut branches: Vec<Relation>, block: &Block) -> Result<Relation> {
        let mode = mode_of(&branches, block.at)?;
        let key = self.plan[branches[0].step].key.clone();
        let is_alike =
            key.payload.is_some() && branches.iter().all(|it| self.plan[it.step].key.is_like(&key, self.types()));
        let mut maps = Vec::new();
        for (branch, number) in branches.iter_mut().zip(1..) {
            check_ranked(&branch.columns)?;
            check_no_open_windows(branch)?;
            let block = block.of(&format!("union{number}"));
            self.flush(branch, &block)?;
            let carry = Action::Carry { lost: Vec::new(), needs: Needs::Fields };
            maps.push(self.plan.add((&block.step("columns"), block.at), vec![branch.step], carry));
        }
        let mut result = Relation::new(0, mode);
        for (position, column) in branches[0].columns.iter().enumerate() {
            let values: Vec<Expr> = branches.iter().map(|it| it.columns[position].value.clone()).collect();
            let value = self.merged((&branches, &maps), (&column.name, &values), &mut result, is_alike);
            let value = value
                .map_err(|error| column.at.mistyped(format!("column {} of the `UNION`: {error}", position + 1)))?;
            result.columns.push(Column { value, ..column.clone() });
        }
        // The rows keep their keys, if those have the same types.
        let parts = |position: usize| {
            branches.iter().map(|it| Some(it.key.get(position)?.1.clone())).collect::<Option<Vec<Expr>>>()
        };
        let key = branches[0].key.iter().enumerate().map(|(position, (name, _))| {
            let parts =
                parts(position).filter(|parts| parts.iter().all(|part| part.kind.common(&parts[0].kind).is_some()))?;
            Some((name.clone(), self.merged((&branches, &maps), (name, &parts), &mut result, is_alike).ok()?))
        });
        let key = key.collect::<Option<Vec<_>>>().filter(|key| branches.iter().all(|it| it.key.len() == key.len()));
        result.key = key.unwrap_or_default();
        let mut inputs = Vec::new();
        for (&map, number) in maps.iter().zip(1..) {
            let mut branch = Relation::new(map, mode);
            if !is_alike {
                self.key_by(&mut branch, KeyType::text(), vec![Expr::text("")], &block.of(&format!("union{number}")));
            }
            inputs.push(branch.step);
        }
        result.step = self.plan.add((&block.step("union"), block.at), inputs, Action::Merge(maps));
        Ok(result)
    }

    /// Exports one value of each branch as the same field, and notes what is known about all of them.
    fn merged(
        &mut self,
        (branches, maps): (&[Relation], &[StepId]),
        (name, values): (&str, &[Expr]),
        result: &mut Relation,
        keeps_keys: bool,
    ) -> std::result::Result<Expr, String> {
        let values: Vec<Expr> = values.iter().map(crate::sql::operator::scalar).collect();
        let cast = unified(&values)?;
        if cast[0].kind == Kind::Row {
            return Err("select the fields of the key one by one".to_owned());
        }
        let (is_nullable, name) =
            (cast.iter().any(|value| value.is_nullable), if name.is_empty() { "column" } else { name });
        let outputs = maps
            .iter()
            .zip(&cast)
            .map(|(map, value)| self.plan.push(*map, Export { is_nullable, ..Export::new(name, value.clone()) }));
        let output = outputs.collect::<Vec<Expr>>().remove(0);
        let holds = |fact: &Fact| branches.iter().zip(&cast).all(|(branch, value)| branch.has(value, *fact));
        let facts =
            branches[0].facts_of(&cast[0]).filter(holds).filter(|fact| keeps_keys || !matches!(fact, Fact::Key(_)));
        result.facts.extend(facts.map(|fact| (output.clone(), fact)));
        if branches.iter().zip(&cast).all(|(branch, value)| branch.is_never_null(value)) {
            result.learn_not_null(&output);
        }
        Ok(output)
    }
}

fn mode_of(branches: &[Relation], at: Span) -> Result<Mode> {
    if branches.iter().any(|branch| branch.columns.len() != branches[0].columns.len()) {
        return Err(at.mistyped("the queries of a `UNION` must have the same number of columns"));
    }
    let count = |mode: Mode| branches.iter().filter(|branch| branch.mode == mode).count();
    match count(Mode::Stream) {
        0 if count(Mode::Updates) > 0 => Ok(Mode::Updates),
        0 => Ok(Mode::Rows { is_unique: false }),
        streams if streams == branches.len() => Ok(Mode::Stream),
        _ => Err(at
            .inexact("a `UNION` cannot combine a stream with rows that change")
            .help("make them alike first, with a `to_stream` or a `to_table` stage")),
    }
}
