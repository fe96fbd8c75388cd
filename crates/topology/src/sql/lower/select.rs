//! Lowers a query: its `WITH`, and the clauses of a `SELECT` in the order in which they apply.

use sqlparser::ast::{
    self, BinaryOperator, Distinct, GroupByExpr, SelectItem, SelectItemQualifiedWildcardKind, SetExpr,
};

use super::from::{Conditions, check_ranked};
use super::{Block, Lowering};
use crate::sql::bind::{Binder, operands};
use crate::sql::boundary::Mode;
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Expr, Op};
use crate::sql::kind::{Kind, named};
use crate::sql::parse::{argument, bytes, folded, last_part, span};
use crate::sql::relation::{Column, Relation, Role};

const MAX_COLUMNS: usize = 1_600;

impl Lowering<'_> {
    pub(super) fn query(&mut self, query: &ast::Query, block: &Block) -> Result<Relation> {
        let outer = self.defined.len();
        if query.with.as_ref().is_some_and(|with| with.recursive) {
            return Err(self
                .query
                .find("RECURSIVE", Span::default())
                .unsupported("`WITH RECURSIVE`", "write a `process` stage"));
        }
        for table in query.with.iter().flat_map(|with| &with.cte_tables) {
            let name = folded(&table.alias.name);
            let relation = self.subquery(&table.query, Some(&table.alias), block)?;
            self.defined.push((name, relation));
        }
        let is_distinct_on =
            matches!(&*query.body, SetExpr::Select(select) if matches!(select.distinct, Some(Distinct::On(_))));
        let sorting = [
            ("ORDER", query.order_by.is_some() && !is_distinct_on),
            ("LIMIT", query.limit_clause.is_some()),
            ("FETCH", query.fetch.is_some()),
        ];
        if let Some((keyword, _)) = sorting.iter().rfind(|(_, is_present)| *is_present) {
            let help = "a result has no order; for a top N, filter by `ROW_NUMBER() OVER (ORDER BY ...)` of a subquery";
            return Err(self.query.find(keyword, block.at).unsupported("sorting or limiting a result", help));
        }
        if !query.locks.is_empty() || query.for_clause.is_some() {
            return Err(self.query.find("FOR", block.at).unsupported("`FOR`", "remove the clause"));
        }
        let order = query
            .order_by
            .as_ref()
            .and_then(|it| if let ast::OrderByKind::Expressions(items) = &it.kind { Some(&items[..]) } else { None });
        let relation = self.body(&query.body, order.unwrap_or_default(), block);
        self.defined.truncate(outer);
        // Each subquery can multiply the columns, and what is known about them.
        relation.and_then(|it| {
            if it.columns.len().max(it.facts.len()) > MAX_COLUMNS { Err(block.at.too_complex()) } else { Ok(it) }
        })
    }

    pub(super) fn body(&mut self, body: &SetExpr, order: &[ast::OrderByExpr], block: &Block) -> Result<Relation> {
        match body {
            SetExpr::Select(select) => self.select(select, order, &block.at(bytes(select.select_token.0.span))),
            SetExpr::Query(query) => self.query(query, block),
            SetExpr::SetOperation { .. } => self.union(body, block),
            _ => Err(self
                .query
                .find("VALUES", block.at)
                .unsupported("a query without `SELECT`", "put constant rows into a `global` table")),
        }
    }

    fn select(&mut self, select: &ast::Select, order: &[ast::OrderByExpr], block: &Block) -> Result<Relation> {
        self.check_clauses(select, block.at)?;
        let written = select.selection.iter().flat_map(|condition| operands(condition, &BinaryOperator::And));
        let mut conditions = Conditions::new(written.collect());
        let mut relation = self.from(&select.from, &mut conditions, block)?;
        for (condition, is_applied) in conditions.iter() {
            let condition = self.binder(&relation, "`WHERE`", block.at).predicate(condition)?;
            if is_applied { relation.learn_not_null(&condition) } else { relation.filter(&condition) }
        }
        let items = self.items(select, &mut relation, block)?;
        let keys = self.group_keys(&select.group_by, (&relation, &items), block)?;
        // These are columns until the rows are grouped, so that they are rewritten like the selected ones.
        let mut binder = Binder { aliases: &items, forbidding: None, ..self.binder(&relation, "", block.at) };
        let mut condition =
            |syntax: &Option<ast::Expr>| syntax.as_ref().map_or(Ok(Expr::boolean(true)), |it| binder.predicate(it));
        let (having, qualify) = (condition(&select.having)?, condition(&select.qualify)?);
        let ranking = match &select.distinct {
            Some(Distinct::On(keys)) => distinct_on(&mut binder, keys, order)?,
            _ => Expr::boolean(true),
        };
        let clauses = [("HAVING", having), ("QUALIFY", qualify), ("DISTINCT", ranking)];
        let clauses =
            clauses.map(|(keyword, value)| Column::new("", value, Role::Unnamed, self.query.find(keyword, block.at)));
        let names: Vec<Option<String>> = keys.iter().map(|key| relation.name_of(key).map(str::to_owned)).collect();
        relation.columns = [items, clauses.to_vec()].concat();
        let is_aggregate = |column: &Column| column.value.find(&|part| matches!(part.op, Op::Aggregate(_))).is_some();
        if !keys.is_empty() || select.having.is_some() || relation.columns.iter().any(is_aggregate) {
            relation = self.group(relation, keys.into_iter().zip(names).collect(), block)?;
        }
        relation = self.after_grouping(relation, block)?;
        if select.distinct == Some(Distinct::Distinct) { self.distinct(relation, block) } else { Ok(relation) }
    }

    /// Applies and removes the last three columns: `HAVING`, `QUALIFY`, and the ranking of `DISTINCT ON`.
    fn after_grouping(&mut self, mut relation: Relation, block: &Block) -> Result<Relation> {
        let first = relation.columns.len() - 3;
        let having = relation.columns.remove(first);
        check_ranked(std::slice::from_ref(&having))?;
        relation.filter(&having.value);
        for _ in 0..2 {
            let Column { value, at, .. } = relation.columns[first].clone();
            relation = self.apply_limit(relation, &value.conjuncts(), &block.at(at))?;
            let condition = relation.columns.remove(first);
            check_ranked(std::slice::from_ref(&condition))?;
            condition
                .value
                .conjuncts()
                .iter()
                .filter(|it| !super::top::is_implied(it))
                .for_each(|it| relation.filter(it));
        }
        Ok(relation)
    }

    /// `SELECT DISTINCT`, and the duplicates of a `UNION`.
    pub(super) fn distinct(&mut self, mut relation: Relation, block: &Block) -> Result<Relation> {
        check_ranked(&relation.columns)?;
        let parts = |column: &Column| match &column.value.op {
            Op::Row(names) => column.value.args.iter().cloned().zip(names.iter().cloned().map(Some)).collect(),
            _ => vec![(column.value.clone(), Some(column.name.clone()))],
        };
        let keys: Vec<(Expr, Option<String>)> = relation.columns.iter().flat_map(parts).collect();
        let has_windows = keys.iter().any(|(key, _)| relation.window_of(key).is_some());
        // A subquery must be a table, so that it can be joined.
        if relation.mode == Mode::Stream && block.name.is_empty() && !has_windows {
            self.set_key(&mut relation, keys, block.at)?;
            return self.dedupe(relation, block);
        }
        self.group(relation, keys, &block.of("distinct"))
    }

    fn check_clauses(&self, select: &ast::Select, at: Span) -> Result<()> {
        let clauses = [
            ("TOP", select.top.is_some(), "filter by `ROW_NUMBER() OVER (ORDER BY ...)` of a subquery"),
            ("INTO", select.into.is_some(), "write the result with a `sink` stage"),
            ("LATERAL", !select.lateral_views.is_empty(), "write `CROSS JOIN UNNEST(list) AS u(item)`"),
            ("WINDOW", !select.named_window.is_empty(), "write the window after `OVER`"),
            ("CONNECT", !select.connect_by.is_empty(), "write a `process` stage"),
            ("CLUSTER", !select.cluster_by.is_empty(), "remove it"),
            ("DISTRIBUTE", !select.distribute_by.is_empty(), "select the new key `AS key`"),
            ("SORT", !select.sort_by.is_empty(), "remove it; a result has no order"),
            ("PREWHERE", select.prewhere.is_some(), "write `WHERE`"),
        ];
        match clauses.iter().find(|(_, is_present, _)| *is_present) {
            Some((keyword, _, help)) => Err(self.query.find(keyword, at).unsupported(&format!("`{keyword}`"), *help)),
            None if select.from.is_empty() => Err(at.unsupported("`SELECT` without `FROM`", "add `FROM STAGE`")),
            None => Ok(()),
        }
    }

    /// The selected columns.
    fn items(&mut self, select: &ast::Select, relation: &mut Relation, block: &Block) -> Result<Vec<Column>> {
        let unnested = self.unnest_selected(select, relation, block)?;
        let mut items = Vec::new();
        for (position, item) in select.projection.iter().enumerate() {
            let (syntax, alias) = match item {
                SelectItem::UnnamedExpr(syntax) => (syntax, None),
                SelectItem::ExprWithAlias { expr, alias } => (expr, Some(alias)),
                _ => {
                    items.extend(wildcard(item, relation, block.at)?);
                    continue;
                }
            };
            let (value, at) = match &unnested {
                Some((own, column)) if *own == position => (column.value.clone(), column.at),
                _ => Binder { forbidding: None, ..self.binder(relation, "", block.at) }.column(syntax)?,
            };
            let (name, role) = alias.map_or_else(|| default_name(syntax), |alias| (folded(alias), Role::Named));
            // A column keeps the spelling of its field, and a field named `key` stays a field.
            let same = relation.columns.iter().filter(|it| it.value == value && alias.is_none());
            let (name, role) = match named(same, &name, |it| &it.name).first() {
                Some(column) if column.role == Role::Field => (column.name.clone(), Role::Field),
                _ => (name, role),
            };
            items.push(Column::new(&name, value, role, alias.map_or(at, |alias| at.to(span(alias)))));
        }
        Ok(items)
    }

    /// Repeats the rows for a selected `unnest(list)`. Returns its position, and the item.
    fn unnest_selected(
        &mut self,
        select: &ast::Select,
        relation: &mut Relation,
        block: &Block,
    ) -> Result<Option<(usize, Column)>> {
        let found = select.projection.iter().enumerate().find_map(|(position, item)| {
            let (SelectItem::UnnamedExpr(ast::Expr::Function(call))
            | SelectItem::ExprWithAlias { expr: ast::Expr::Function(call), .. }) = item
            else {
                return None;
            };
            let ast::FunctionArguments::List(ast::FunctionArgumentList { args, .. }) = &call.args else { return None };
            (folded(last_part(&call.name)?) == "unnest" && args.len() == 1)
                .then_some((position, argument(args.first()?)?))
        });
        let is_grouped = !matches!(&select.group_by, GroupByExpr::Expressions(keys, _) if keys.is_empty());
        let Some((position, list)) = found.filter(|_| !is_grouped) else { return Ok(None) };
        let (list, at) = self.binder(relation, "`unnest`", block.at).column(list)?;
        let (item, _) = self.unnest(relation, (&list, false), &block.of("unnest").at(at))?;
        Ok(Some((position, Column::new("", item, Role::Unnamed, at))))
    }

    fn group_keys(
        &mut self,
        clause: &GroupByExpr,
        (relation, items): (&Relation, &[Column]),
        block: &Block,
    ) -> Result<Vec<Expr>> {
        let is_computed = |part: &Expr| matches!(part.op, Op::Aggregate(_) | Op::RowNumber(_));
        let at = self.query.find("GROUP", block.at);
        let keys: Vec<Expr> = match clause {
            GroupByExpr::All(_) => {
                items.iter().map(|it| it.value.clone()).filter(|it| it.find(&is_computed).is_none()).collect()
            }
            GroupByExpr::Expressions(keys, _) => {
                let mut binder = Binder { aliases: items, ..self.binder(relation, "`GROUP BY`", at) };
                let key = |syntax: &ast::Expr| {
                    let (key, at) = binder.column(syntax)?;
                    let position = key.as_integer().filter(|_| matches!(syntax, ast::Expr::Value(_)));
                    let selected = position.map(|it| usize::try_from(it - 1).ok().and_then(|it| items.get(it)));
                    match selected.map_or(Some(&key), |item| item.map(|it| &it.value)) {
                        Some(key) if key.find(&is_computed).is_none() => Ok(key.clone()),
                        Some(_) => Err(at.misgrouped("`GROUP BY` cannot have the result of an aggregate function")),
                        None => Err(at.unknown("the query selects no column at this position")),
                    }
                };
                keys.iter().map(key).collect::<Result<_>>()?
            }
        };
        Ok(keys.into_iter().flat_map(|key| if key.kind == Kind::Row { key.args.clone() } else { vec![key] }).collect())
    }
}

/// The condition that a row is the first of its keys.
fn distinct_on(binder: &mut Binder<'_>, keys: &[ast::Expr], order: &[ast::OrderByExpr]) -> Result<Expr> {
    let keys = keys.iter().map(|key| binder.column(key).map(|(key, _)| key)).collect::<Result<Vec<_>>>()?;
    let keys: Vec<Expr> =
        keys.into_iter().flat_map(|key| if key.kind == Kind::Row { key.args.clone() } else { vec![key] }).collect();
    let (values, orders) = binder.ordering(order)?;
    let (values, orders): (Vec<Expr>, Vec<_>) =
        values.into_iter().zip(orders).filter(|(value, _)| !keys.contains(value)).unzip();
    let number = Expr::new(Op::RowNumber(orders), [keys, values].concat(), Kind::BigInt, false);
    Ok(Expr::strict(Op::Compare(crate::sql::expr::Comparison::Equal), vec![number, Expr::long(1)], Kind::Boolean))
}

fn wildcard(item: &SelectItem, relation: &Relation, at: Span) -> Result<Vec<Column>> {
    let (table, options) = match item {
        SelectItem::Wildcard(options) => (None, options),
        SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(table), options) => {
            (last_part(table), options)
        }
        _ => return Err(at.unsupported("this kind of selected item", "list its columns")),
    };
    let at = table.map_or(Span::default(), span).to(bytes(options.wildcard_token.0.span));
    let is_selected = |column: &&Column| match table {
        Some(table) => {
            column.table == Some(folded(table))
                && (column.is_listed() || (column.role == Role::Qualified && column.name != "key"))
        }
        None => column.is_listed(),
    };
    let role = |column: &Column| if column.role == Role::Qualified { Role::Field } else { column.role };
    let columns: Vec<Column> = relation
        .columns
        .iter()
        .filter(is_selected)
        .map(|it| Column::new(&it.name, it.value.clone(), role(it), at))
        .collect();
    match table.filter(|_| columns.is_empty()) {
        Some(table) => Err(at.unknown(format!("`{}` is not a table of this `FROM`", table.value))),
        None => Ok(columns),
    }
}

/// The name that PostgreSQL gives a column without an alias.
fn default_name(syntax: &ast::Expr) -> (String, Role) {
    let named = |name: Option<&ast::Ident>, role| (name.map_or_default(folded), role);
    match syntax {
        ast::Expr::Identifier(name) => named(Some(name), Role::Named),
        ast::Expr::CompoundIdentifier(path) => named(path.last(), Role::Named),
        ast::Expr::CompoundFieldAccess { access_chain, .. }
            if let Some(ast::AccessExpr::Dot(field)) = access_chain.last() =>
        {
            default_name(field)
        }
        ast::Expr::Nested(inner) | ast::Expr::Cast { expr: inner, .. } => default_name(inner),
        ast::Expr::Function(call) => named(last_part(&call.name), Role::Unnamed),
        _ => named(None, Role::Unnamed),
    }
}
