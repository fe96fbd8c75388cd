//! The steps that precede a stateful one: they apply the filters, and move the rows to the partition of their key.

use super::{Block, Lowering};
use crate::case::snake_case;
use crate::internal::typing::{Member, Type, record};
use crate::sql::boundary::{KeyType, Mode};
use crate::sql::cast::cast;
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Expr, Op, StepId, Variable};
use crate::sql::kind::{Kind, Storage};
use crate::sql::operator::and;
use crate::sql::plan::{Action, Assignment, Mapping, Needs};
use crate::sql::relation::{Fact, Relation};

impl Lowering<'_> {
    /// Adds a step for the filters of a relation.
    pub(super) fn flush(&mut self, relation: &mut Relation, block: &Block) -> Result<()> {
        if relation.mode == Mode::Global {
            let error =
                self.plan[relation.step].at.inexact("a global table can only be looked up, in a join with a stream");
            return Err(error.help("read its topic with `table` instead of `global`"));
        }
        if !relation.filters.is_empty() {
            let filter = Action::Filter(and(std::mem::take(&mut relation.filters)));
            relation.step = self.plan.add((&block.step("where"), block.at), vec![relation.step], filter);
        }
        Ok(())
    }

    /// Adds a step that can copy what the relation reads into a record of its own.
    pub(super) fn carry(&mut self, relation: &mut Relation, needs: Needs, block: &Block) -> Result<StepId> {
        self.flush(relation, block)?;
        let step = self.plan.add(
            (&block.step("columns"), block.at),
            vec![relation.step],
            Action::Carry { lost: Vec::new(), needs },
        );
        // Afterwards, a field is no longer known to belong to a record that is not null.
        let values =
            relation.columns.iter().map(|column| &column.value).chain(relation.key.iter().map(|(_, part)| part));
        let fields =
            values.filter(|it| it.is_nullable && matches!(it.op, Op::Member(..)) && relation.is_never_null(it));
        let known: Vec<_> = fields.map(|field| (field.clone(), Fact::NotNull)).collect();
        relation.facts.extend(known);
        relation.map(|value| self.plan.carried(step, value));
        relation.step = step;
        Ok(step)
    }

    /// Sets the key of a relation's rows, and finds a name for each part.
    pub(super) fn set_key(&self, relation: &mut Relation, parts: Vec<(Expr, Option<String>)>, at: Span) -> Result<()> {
        let mut key: Vec<(String, Expr)> = Vec::new();
        for (position, (part, name)) in parts.into_iter().enumerate() {
            if !part.kind.is_scalar() || part.kind == Kind::Interval {
                return Err(at
                    .mistyped(format!("rows cannot be grouped by a value of type {}", part.kind))
                    .help("group by numbers, text or times"));
            }
            let name = name.or_else(|| relation.name_of(&part).map(str::to_owned)).filter(|name| !name.is_empty());
            let name = name
                .or_else(|| part.is_read().then(|| self.plan.name_of(&part)))
                .unwrap_or_else(|| format!("key_{}", position + 1));
            let is_taken = key.iter().any(|(known, _)| snake_case(known) == snake_case(&name));
            if key.iter().all(|(_, known)| *known != part) {
                key.push((if is_taken { format!("{name}_{}", position + 1) } else { name }, part));
            }
        }
        relation.key = key;
        Ok(())
    }

    /// Whether the key of the records consists of exactly the key of the rows.
    pub(super) fn is_partitioned(&self, relation: &Relation) -> bool {
        let key = &self.plan[relation.step].key;
        let positions: Option<Vec<usize>> = relation.key.iter().map(|(_, part)| relation.key_position(part)).collect();
        let covers =
            |positions: Vec<usize>| (0..key.parts(self.types()).len()).all(|position| positions.contains(&position));
        key.value != Type::Unit && positions.is_some_and(covers)
    }

    /// Makes the key of the rows that of the records, unless it is.
    pub(super) fn partition(&mut self, relation: &mut Relation, needs: Needs, block: &Block) -> Result<()> {
        self.carry(relation, needs, block)?;
        if self.is_partitioned(relation) {
            return Ok(());
        }
        let parts: Vec<Expr> = relation.key.iter().map(|(_, part)| part.clone()).collect();
        // -0 and 0 are one group, and so are all NaN.
        let canonical = |part: &Expr| match cast(part, &Kind::Double).ok().filter(|_| part.kind.is_float()) {
            Some(number) => Expr::call("sql::canonical({})", [number], Kind::Double),
            None => part.clone(),
        };
        let present = |part: &Expr| if relation.is_never_null(part) { part.required() } else { part.clone() };
        let named: Vec<(String, Expr)> =
            relation.key.iter().map(|(name, part)| (name.clone(), canonical(&present(part)))).collect();
        self.key_by(relation, natural_key(&named), named.into_iter().map(|(_, part)| part).collect(), block);
        relation.facts.extend(parts.into_iter().enumerate().map(|(position, part)| (part, Fact::Key(position))));
        Ok(())
    }

    /// Gives the records a key with these parts. An [`Action::Carry`] must precede it.
    pub(super) fn key_by(&mut self, relation: &mut Relation, key: KeyType, mut parts: Vec<Expr>, block: &Block) {
        let mut targets = key.parts(self.types());
        if key.is_constant {
            (targets, parts) = (KeyType::text().parts(self.types()), vec![Expr::text(KeyType::CONSTANT)]);
        }
        let assignment = |((name, target), value): ((String, Expr), Expr)| {
            Some(Assignment { name, value, storage: target.storage()?.clone(), at: block.at })
        };
        let mut fields: Vec<Assignment> = targets.into_iter().zip(parts).filter_map(assignment).collect();
        let mapping =
            if key.is_record(self.types()) { Mapping::Fields(fields) } else { Mapping::Whole(fields.remove(0)) };
        self.plan.lose(relation.step, Variable::Key);
        relation.step = self.plan.add((&block.step("key"), block.at), vec![relation.step], Action::KeyBy(mapping));
        self.plan[relation.step].key = key;
        relation.facts.retain(|(_, fact)| !matches!(fact, Fact::Key(_)));
    }
}

/// The type of a key with these parts: a primitive one if it can be, or else a record.
pub(super) fn natural_key(parts: &[(String, Expr)]) -> KeyType {
    let stored = |part: &Expr| Storage::for_kind(&part.kind, part.is_nullable).map_or(Type::Unknown, |it| it.value);
    match parts {
        [] => KeyType { is_constant: true, ..KeyType::text() },
        [(_, only)] if let Some(primitive) = KeyType::primitive(&stored(only)) => primitive,
        _ => {
            let member =
                |(name, part): &(String, Expr)| Member::new(snake_case(name).trim_start_matches("r#"), stored(part));
            KeyType { value: record("Key", parts.iter().map(member).collect()), payload: None, is_constant: false }
        }
    }
}
