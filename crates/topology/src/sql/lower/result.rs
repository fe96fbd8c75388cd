//! Gives the result of a query the key and the value that its readers require.

use super::from::{check_no_open_windows, check_ranked};
use super::partition::natural_key;
use super::{Block, Lowering};
use crate::internal::ir::Payload;
use crate::internal::rust::record;
use crate::internal::typing::{self, Member, Type};
use crate::sql::boundary::{Input, KeyType, Mode};
use crate::sql::cast::assigned;
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Expr, Op, StepId};
use crate::sql::kind::{Kind, Storage, fields, named};
use crate::sql::operator::{key_text, scalar};
use crate::sql::plan::{Action, Assignment, Mapping, Needs};
use crate::sql::relation::{Column, Fact, Relation, Role};

impl Lowering<'_> {
    /// Returns the last step, and what a query that reads it knows, apart from the type of its values.
    pub(super) fn finish(&mut self, mut relation: Relation, block: &Block) -> Result<(StepId, Input)> {
        check_ranked(&relation.columns)?;
        check_no_open_windows(&relation)?;
        let (target, block) = (&self.environment.target, &block.of("result"));
        let members = target.value.iter().flat_map(|(value, _)| fields(self.types(), value)).collect::<Vec<_>>();
        let is_key = |column: &Column| {
            column.name == "key" && column.role == Role::Named && members.iter().all(|it| it.ident != "key")
        };
        let selected = relation.columns.extract_if(.., |column| is_key(column)).last();
        // A column need not be in the value if it is in the key.
        let is_in = |column: &Column, key: &[(String, Expr)]| key.iter().any(|(_, part)| *part == column.value);
        let mut is_in_key: Vec<bool> = relation.columns.iter().map(|column| is_in(column, &relation.key)).collect();
        let own_key = relation.key.clone();
        if let Some(Column { value, .. }) = &selected {
            relation.key = match &value.op {
                Op::Row(names) => names.iter().cloned().zip(value.args.iter().cloned()).collect(),
                _ => vec![("key".to_owned(), value.clone())],
            };
            is_in_key
                .iter_mut()
                .zip(&relation.columns)
                .for_each(|(is_in_key, column)| *is_in_key = is_in(column, &relation.key));
        }
        let at = selected.as_ref().map_or(block.at, |column| column.at);
        if let Some(key) = &target.key {
            relation.key = self.key_for(&relation, (key, selected.is_some()), at)?;
            for (is_in_key, column) in is_in_key.iter_mut().zip(&relation.columns) {
                *is_in_key |= is_in(column, &relation.key);
            }
        }
        // Only the conversions to the type of the key are known to keep different values apart.
        let has = |new: &Expr, part: &Expr| match selected {
            Some(_) => new.unwidened() == part,
            None => new.find(&|it| it == part).is_some(),
        };
        let lost = own_key.iter().find(|(_, part)| relation.key.iter().all(|(_, new)| !has(new, part)));
        let is_grouped = matches!(relation.mode, Mode::Groups { .. })
            && relation.key.iter().all(|(_, it)| follows_key(&relation, it));
        let is_unused = |part: &Expr| {
            let is_part = |it: &Expr| {
                it == part || relation.key_position(it).is_some_and(|it| relation.key_position(part) == Some(it))
            };
            relation.key.iter().all(|(_, new)| new.find(&is_part).is_none())
        };
        let unused = own_key.iter().find(|(_, part)| is_unused(part));
        if let Some((name, _)) = unused.filter(|_| is_grouped && (selected.is_none() || target.stores_rows)) {
            return Err(at
                .unfit(format!("the key of the result lacks `{name}`, so groups would overwrite each other"))
                .help(format!("add it to the key, or remove it from `GROUP BY` and select `any_value({name})`")));
        }
        relation = self.rekeyed(relation, lost.is_none(), &block.at(at))?;
        if let Mode::Rows { is_unique } = &mut relation.mode {
            *is_unique &= lost.is_none();
        }
        self.flush(&mut relation, block)?;
        let mapping = self.value_for(&relation, &is_in_key, block.at)?;
        let output = self.described(&relation, &mapping);
        Ok((self.plan.add((&block.name, block.at), vec![relation.step], Action::Result(mapping)), output))
    }

    /// What a query that reads the result knows about it.
    fn described(&self, relation: &Relation, mapping: &Mapping) -> Input {
        let fields = if let Mapping::Fields(fields) = mapping { &fields[..] } else { &[] };
        // Nothing is known about a value that was converted.
        let kept = || fields.iter().filter(|field| field.storage.kind() == field.value.kind);
        let times = kept().filter(|field| relation.has(&field.value, Fact::EventTime));
        let mut key = self.plan[relation.step].key.clone();
        if relation.key.is_empty() && !key.is_constant {
            key.value = Type::Unit;
        }
        Input {
            key,
            value: Type::Unknown,
            mode: relation.mode,
            history: None,
            times: times.map(|field| vec![crate::case::snake_case(&field.name)]).collect(),
            key_fields: kept().filter_map(|it| Some((it.name.clone(), relation.key_position(&it.value)?))).collect(),
        }
    }

    /// The parts of a key of the required type. `is_selected` is whether the query has a column `key`.
    fn key_for(
        &self,
        relation: &Relation,
        (key, is_selected): (&KeyType, bool),
        at: Span,
    ) -> Result<Vec<(String, Expr)>> {
        let (own, targets) = (&self.plan[relation.step].key, key.parts(self.types()));
        let has_type =
            self.is_partitioned(relation) && own.is_like(key, self.types()) && relation.key.len() == targets.len();
        let parts: Vec<Expr> = relation.key.iter().map(|(_, part)| part.clone()).collect();
        let help = if key.is_record(self.types()) {
            "select a column for each field of the key"
        } else {
            "select a value `AS key`"
        };
        let mut found = Vec::new();
        for (position, (name, target)) in targets.iter().enumerate() {
            let in_place = parts.iter().find(|part| has_type && relation.key_position(part) == Some(position));
            let of_key =
                in_place.or(named(relation.key.iter(), name, |(name, _)| name).first().map(|(_, part)| part)).cloned();
            // A field of the input does not replace a part of a key that already fits.
            let columns = relation.columns.iter().filter(|column| !has_type || column.role != Role::Field);
            let of_columns = named(columns, name, |column| &column.name).first().map(|it| scalar(&it.value));
            let value = match &parts[..] {
                _ if key.is_record(self.types()) => {
                    if is_selected { of_key.or(of_columns) } else { of_columns.or(of_key) }
                        .or_else(|| parts.first().filter(|_| parts.len() == 1 && targets.len() == 1).cloned())
                }
                [only] => Some(only.clone()),
                [] => (own.is_constant && target.kind == Kind::Text).then(|| Expr::text(KeyType::CONSTANT)),
                _ => key_text(&parts).ok().filter(|_| target.kind == Kind::Text),
            };
            let what =
                if key.is_record(self.types()) { format!("field `{name}` of the key") } else { "the key".to_owned() };
            let value = value.ok_or_else(|| {
                at.unfit(format!("the result has no {} for {what} of its sink", target.kind)).help(help)
            })?;
            if in_place == Some(&value) {
                found.push((name.clone(), value));
                continue;
            }
            if is_rounded(&value.kind, &target.kind) {
                return Err(at
                    .unfit(format!("{what} would be rounded from {} to {}", value.kind, target.kind))
                    .help("add a `CAST`, or change the type of the key"));
            }
            if !target.is_nullable && !relation.is_never_null(&value) {
                let column = relation.name_of(&value).filter(|name| *name != "key").unwrap_or("...");
                return Err(at
                    .unfit(format!("{what} of the result can be null"))
                    .note("Nulls form a group of their own, which needs a key.")
                    .help(format!("add `WHERE {column} IS NOT NULL`, or select `coalesce({column}, ...) AS {name}`")));
            }
            let converted = assigned(&value, &target.kind)
                .map_err(|error| at.unfit(format!("{what} does not fit its sink: {error}")).help(help))?;
            // Storing converts the other kinds, and can then copy a field.
            found.push((name.clone(), if converted.unwidened() == &value { value } else { converted }));
        }
        Ok(found)
    }

    /// Makes the key of the rows that of the records. `is_injective` is whether rows with different keys keep different ones.
    fn rekeyed(&mut self, mut relation: Relation, is_injective: bool, block: &Block) -> Result<Relation> {
        let target = &self.environment.target;
        let has_key = |this: &Self, relation: &Relation| {
            let own = &this.plan[relation.step].key;
            let is_in_order =
                relation.key.iter().enumerate().all(|(position, (_, it))| relation.key_position(it) == Some(position));
            match &target.key {
                Some(key) => this.is_partitioned(relation) && is_in_order && own.is_like(key, this.types()),
                None => relation.key.is_empty() || (this.is_partitioned(relation) && !target.drafts_key),
            }
        };
        // A `key_by` passes the deletions only of an aggregation, and each under the new key of the deleted row.
        let needs_store = match relation.mode {
            Mode::Stream | Mode::Updates | Mode::Global => false,
            Mode::Rows { .. } => true,
            Mode::Table => !has_key(self, &relation),
            Mode::Groups { deletes } => {
                let follows_key = relation.key.iter().all(|(_, part)| follows_key(&relation, part));
                !has_key(self, &relation) && !(follows_key && (is_injective || !deletes))
            }
        };
        let not_null: Vec<bool> = relation.key.iter().map(|(_, part)| relation.is_never_null(part)).collect();
        if needs_store && target.stores_rows {
            let names: Vec<String> = relation.key.iter().map(|(name, _)| name.clone()).collect();
            // Equal parts would be stored as one, so the key travels as columns.
            let own = relation.columns.len();
            relation
                .key
                .iter_mut()
                .zip(&not_null)
                .filter(|(_, is_not_null)| **is_not_null)
                .for_each(|((_, part), _)| *part = part.required());
            relation
                .columns
                .extend(relation.key.iter().map(|(_, part)| Column::new("", part.clone(), Role::Implicit, block.at)));
            relation = self.keyed(relation, block)?;
            relation.key =
                names.into_iter().zip(relation.columns.split_off(own).into_iter().map(|it| it.value)).collect();
        }
        if has_key(self, &relation) {
            return Ok(relation);
        }
        self.carry(&mut relation, Needs::Nothing, block)?;
        let parts = relation.key.iter().zip(not_null).map(|((name, part), is_not_null)| {
            (name.clone(), if is_not_null { part.required() } else { part.clone() })
        });
        let parts: Vec<(String, Expr)> = parts.collect();
        let key = match &target.key {
            Some(key) => key.clone(),
            None if target.drafts_key => {
                let member = |(name, part): &(String, Expr)| {
                    Some(Member::new(name, Storage::for_kind(&part.kind, part.is_nullable)?.value))
                };
                KeyType {
                    value: typing::record("Key", parts.iter().filter_map(member).collect()),
                    payload: None,
                    is_constant: false,
                }
            }
            None => natural_key(&parts),
        };
        self.key_by(&mut relation, key, parts.into_iter().map(|(_, part)| part).collect(), block);
        let facts: Vec<(Expr, Fact)> =
            relation.key.iter().enumerate().map(|(position, (_, part))| (part.clone(), Fact::Key(position))).collect();
        relation.facts.extend(facts);
        relation.mode = if relation.mode.is_table() { Mode::Rows { is_unique: is_injective } } else { relation.mode };
        Ok(relation)
    }

    fn value_for(&self, relation: &Relation, is_in_key: &[bool], at: Span) -> Result<Mapping> {
        let assignment = |column: &Column, name: &str, storage: Storage| {
            let value = scalar(&column.value);
            if !storage.is_nullable() && !relation.is_never_null(&value) {
                return Err(column
                    .at
                    .unfit(format!("`{name}` can be null, but its field cannot"))
                    .help("use `coalesce`, add `WHERE ... IS NOT NULL`, or make the field nullable"));
            }
            Ok(Assignment { name: name.to_owned(), value, storage, at: column.at })
        };
        let Some((value, payload)) = &self.environment.target.value else { return inferred(relation, at) };
        let members = fields(self.types(), value);
        let outside_key =
            relation.columns.iter().zip(is_in_key).filter(|(_, is_in_key)| !**is_in_key).map(|(column, _)| column);
        let whole = match (&relation.columns[..], &outside_key.collect::<Vec<_>>()[..]) {
            ([only], _) | (_, &[only]) if members.is_empty() || only.value.kind == Kind::Composite(value.clone()) => {
                Some(only)
            }
            _ if members.is_empty() => {
                let error = at.unfit(format!(
                    "the values of the sink are {}, but the query selects {} columns",
                    self.types().describe(value),
                    relation.columns.len()
                ));
                return Err(error.help("select one column besides the key, or give the topic a schema"));
            }
            _ => None,
        };
        if let Some(column) = whole {
            return assignment(column, "value", Storage::of(self.types(), value.clone())).map(Mapping::Whole);
        }
        let mut assignments: Vec<Assignment> = Vec::new();
        for (column, is_in_key) in relation.columns.iter().zip(is_in_key) {
            match named(members.iter(), &column.name, |field| &field.name).first() {
                Some(field) if assignments.iter().any(|it| it.name == field.name) => return Err(twice(column)),
                Some(field) => assignments.push(assignment(column, &field.name, field.storage.clone())?),
                None if *is_in_key => {}
                None if column.name.is_empty() => return Err(unnamed(column)),
                None => {
                    let near = schema::suggest::nearest(&column.name, members.iter().map(|field| field.name.as_str()));
                    let help = near.map_or_else(
                        || "name one of its fields with `AS`, or add the field to the schema".to_owned(),
                        |it| format!("did you mean `AS {it}`?"),
                    );
                    return Err(column
                        .at
                        .unfit(format!("{} has no field `{}`", self.types().describe(value), column.name))
                        .help(help));
                }
            }
        }
        let (topology, Payload::Schema(schema)) = (self.types().topology, payload) else {
            return Ok(Mapping::Fields(assignments));
        };
        let required = record::fields(&topology[*schema], &topology.avro).unwrap_or_default();
        match required.iter().find(|field| field.is_required && assignments.iter().all(|it| it.name != field.name)) {
            Some(field) => Err(at
                .unfit(format!(
                    "the query selects nothing for field `{}` of {}",
                    field.name,
                    self.types().describe(value)
                ))
                .help(format!("select a value `AS {}`, or give the field a default", field.name))),
            None => Ok(Mapping::Fields(assignments)),
        }
    }
}

/// Whether a conversion can give one result for different values.
fn is_rounded(from: &Kind, to: &Kind) -> bool {
    match to.scale() {
        Some(scale) => from.is_float() || from.scale().is_some_and(|own| own > scale),
        None => matches!((from, to), (Kind::Timestamp(_), Kind::Date) | (Kind::Double, Kind::Real)),
    }
}

/// Whether a value is computed only from the record key.
fn follows_key(relation: &Relation, value: &Expr) -> bool {
    relation.key_position(value).is_some()
        || (!value.is_read() && value.args.iter().all(|it| follows_key(relation, it)))
}

/// A record with one field for each column.
fn inferred(relation: &Relation, at: Span) -> Result<Mapping> {
    let mut assignments: Vec<Assignment> = Vec::new();
    for column in &relation.columns {
        let is_name = |name: &str| {
            name.starts_with(|it: char| !it.is_ascii_digit())
                && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
        };
        if !is_name(&column.name) && column.role != Role::Field {
            return Err(unnamed(column));
        }
        let name = if is_name(&column.name) {
            column.name.clone()
        } else {
            crate::case::snake_case(&column.name).replace("r#", "")
        };
        if assignments.iter().any(|it| crate::case::snake_case(&it.name) == crate::case::snake_case(&name)) {
            return Err(twice(column));
        }
        let (value, is_nullable) = (scalar(&column.value), !relation.is_never_null(&scalar(&column.value)));
        // An enum and the digits of a decimal stay as they are, if the column is a field.
        let own = value
            .storage()
            .filter(|it| it.is_nullable() == is_nullable && it.encoding == crate::sql::kind::Encoding::Plain)
            .cloned();
        let storage = own
            .filter(|it| it.value.stored().as_ref() == Some(&it.value))
            .or_else(|| Storage::for_kind(&value.kind, is_nullable));
        assignments.push(Assignment {
            name,
            storage: storage.unwrap_or(Storage::plain(Type::Unknown)),
            value,
            at: column.at,
        });
    }
    if assignments.is_empty() {
        return Err(at.unfit("the query selects only its key").help("select a column for the value too"));
    }
    Ok(Mapping::Fields(assignments))
}

fn unnamed(column: &Column) -> crate::sql::Error {
    column.at.unfit("this column needs a name of letters, digits and `_`").help("add `AS NAME`")
}

fn twice(column: &Column) -> crate::sql::Error {
    column
        .at
        .unfit(format!("the result has two columns `{}`", column.name))
        .help("select one of them, or rename the other with `AS`")
}
