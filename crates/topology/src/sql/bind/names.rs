//! Resolves columns, the fields of records, and subscripts.

use schema::suggest::nearest;
use sqlparser::ast::{self, AccessExpr, Ident, Subscript};

use super::Binder;
use crate::internal::ir::Setting;
use crate::internal::typing::Type;
use crate::sql::cast::cast;
use crate::sql::error::{Error, Result};
use crate::sql::expr::{Expr, Op, Variable};
use crate::sql::kind::{Kind, Storage, fields, named};
use crate::sql::parse::{folded, span};
use crate::sql::relation::{Column, Role};

impl Binder<'_> {
    /// A column, which the name of its table may precede and the names of fields may follow.
    pub(super) fn path(&mut self, path: &[Ident]) -> Result<Expr> {
        let table = folded(&path[0]);
        let columns = || self.relation.columns.iter().filter(|column| column.role != Role::Record);
        let of_table = columns().filter(|column| column.table.as_ref() == Some(&table));
        let (found, rest) = if path.len() > 1 && of_table.clone().next().is_some() {
            (one_of(&of_table.collect::<Vec<_>>(), &path[1], Some(&table)), &path[2..])
        } else {
            let unqualified: Vec<&Column> = columns().filter(|column| column.role != Role::Qualified).collect();
            let found =
                match (named(unqualified.iter().copied(), &table, |it| &it.name).is_empty(), self.fallback(&table)) {
                    (true, Some(value)) => Ok(value),
                    _ => one_of(&unqualified, &path[0], None),
                };
            (found, &path[1..])
        };
        for name in path {
            self.saw(span(name));
        }
        rest.iter().try_fold(found?, |record, name| self.member(&record, name))
    }

    /// What a name means if the input has no such column.
    fn fallback(&self, name: &str) -> Option<Expr> {
        let alias = self.aliases.iter().find(|column| column.name == name);
        let is_record = |column: &&Column| column.role == Role::Record && column.name == name;
        let record = || {
            self.relation.columns.iter().find(is_record).filter(|_| self.forbidding == Some(super::aggregate::ARGUMENT))
        };
        let settings = || {
            let settings = (name == Setting::VARIABLE).then(|| self.scope.settings_type())??;
            Some(Expr::variable(Variable::Settings, Storage::plain(settings)))
        };
        alias.or_else(record).map(|column| column.value.clone()).or_else(settings)
    }

    fn member(&mut self, record: &Expr, name: &Ident) -> Result<Expr> {
        self.saw(span(name));
        let (fields, known): (_, Vec<String>) = match (&record.op, &record.kind) {
            (Op::Row(names), _) => (Vec::new(), names.clone()),
            (_, Kind::Composite(value)) => {
                let fields = fields(self.types(), value);
                let names = fields.iter().map(|field| field.name.clone()).collect();
                (fields, names)
            }
            _ => (Vec::new(), Vec::new()),
        };
        let found = named(known.iter(), &folded(name), String::as_str);
        match found.first().and_then(|found| known.iter().position(|name| name == *found)) {
            Some(position) if fields.is_empty() => Ok(record.args[position].clone()),
            Some(position) => Ok(self.plan.member(record, &fields[position])),
            None if known.is_empty() => Err(self.at.mistyped(format!("a value of type {} has no fields", record.kind))),
            None => Err(unknown(
                format!("the record has no field `{}`", name.value),
                name,
                known.iter().map(String::as_str),
            )),
        }
    }

    /// A chain of fields and subscripts.
    pub(super) fn access(&mut self, root: &ast::Expr, chain: &[AccessExpr]) -> Result<Expr> {
        let name = |step: &AccessExpr| {
            if let AccessExpr::Dot(ast::Expr::Identifier(name)) = step { Some(name.clone()) } else { None }
        };
        let (mut value, rest) = if let ast::Expr::Identifier(first) = root {
            let path: Vec<Ident> = [first.clone()].into_iter().chain(chain.iter().map_while(name)).collect();
            (self.path(&path)?, &chain[path.len() - 1..])
        } else {
            (self.any(root)?, chain)
        };
        for step in rest {
            value = match (name(step), step) {
                _ if value.depth > super::MAX_DEPTH => return Err(self.at.too_complex()),
                (Some(name), _) => self.member(&value, &name)?,
                (_, AccessExpr::Subscript(Subscript::Index { index })) => {
                    let subscript = self.value(index)?;
                    self.element(&value, &subscript)?
                }
                _ => return Err(self.at.unsupported("this kind of subscript", "write one subscript, as in `tags[1]`")),
            };
        }
        Ok(value)
    }

    pub(super) fn element(&self, collection: &Expr, subscript: &Expr) -> Result<Expr> {
        let (item, subscript) = match &collection.kind {
            Kind::Composite(Type::Vec(_)) if subscript.as_integer().is_some_and(|position| position < 1) => {
                return Err(self.at.mistyped("an array has no such item").help("the first item is `[1]`"));
            }
            Kind::Composite(Type::Vec(item)) if subscript.kind.is_integer() => {
                (item, self.typed(cast(subscript, &Kind::BigInt))?)
            }
            Kind::Composite(Type::Map(value)) if subscript.kind == Kind::Text => (value, subscript.clone()),
            other => return Err(self.at.mistyped(format!("{other} has no subscript of type {}", subscript.kind))),
        };
        let storage = Storage::of(self.types(), (**item).clone());
        Ok(Expr::new(Op::Element(storage.clone()), vec![collection.clone(), subscript], storage.kind(), true))
    }
}

fn one_of(columns: &[&Column], name: &Ident, table: Option<&str>) -> Result<Expr> {
    let found = named(columns.iter().copied(), &folded(name), |column| &column.name);
    // A table that spells the name differently has it too.
    let in_other_table = |first: &Column| {
        let others = columns.iter().copied().filter(|column| column.table != first.table);
        named(others, &folded(name), |column| &column.name).first().copied()
    };
    match (&found[..], found.first().and_then(|first| in_other_table(first)).as_ref()) {
        ([only], None) => Ok(only.value.clone()),
        ([one, other, ..], _) | ([one], Some(other)) => {
            let help = match (&one.table, &other.table) {
                (Some(one), Some(other)) if one != other => format!("write `{one}.{0}` or `{other}.{0}`", name.value),
                _ => "give the columns different names".to_owned(),
            };
            Err(span(name).unknown(format!("column `{}` is ambiguous", name.value)).help(help))
        }
        ([], _) => {
            let written = table.map_or_else(|| name.value.clone(), |table| format!("{table}.{}", name.value));
            let error =
                unknown(format!("column `{written}` does not exist"), name, columns.iter().map(|it| it.name.as_str()));
            let is_key_field = |it: &&Column| matches!(&it.value.op, Op::Row(names) if names.contains(&folded(name)));
            let of_table = table.map_or_default(|table| format!("{table}."));
            Err(match folded(name).as_str() {
                _ if columns.iter().any(is_key_field) => error.help(format!("write `{of_table}key.{}`", name.value)),
                "rowtime" | "proctime" => error.help(format!("write `{of_table}event_time`")),
                "event_time" => {
                    error.note("Only a stream has this column, because the rows of a table have no single time.")
                }
                _ => error,
            })
        }
    }
}

fn unknown<'n>(message: String, name: &Ident, known: impl Iterator<Item = &'n str> + Clone) -> Error {
    const SHOWN: usize = 12;
    let known = known.filter(|name| !name.is_empty());
    let listed = || known.clone().take(SHOWN).map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    let help = match nearest(&folded(name), known.clone()) {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("write one of {}{}", listed(), if known.clone().count() > SHOWN { ", ..." } else { "" }),
    };
    span(name).unknown(message).help(match name.quote_style {
        Some('"') => format!("a string has single quotes, as in `'{}'`; for a column, {help}", name.value),
        _ => help,
    })
}
