//! Lowers `FROM`: stages, subqueries, windows and `UNNEST`, which it joins from left to right.

use sqlparser::ast::{self, BinaryOperator, FunctionArg, Ident, JoinConstraint, JoinOperator, TableAlias, TableFactor};

use super::join::JoinType;
use super::{Block, Lowering};
use crate::internal::typing::Type;
use crate::sql::bind::{operands, window, window_columns};
use crate::sql::boundary::{Input, Mode};
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Expr, Literal, Op, Variable};
use crate::sql::kind::{Kind, Storage, fields};
use crate::sql::operator::{case, coalesce, compare};
use crate::sql::parse::{argument, folded, is_window_function, last_part, names_stage, span, table_function};
use crate::sql::plan::{Action, Export, Needs, Step};
use crate::sql::relation::{Column, Fact, Relation, Role};

/// The conditions of a `WHERE`, of which the joins apply some.
pub(super) struct Conditions<'q>(Vec<(&'q ast::Expr, bool)>);

impl<'q> Conditions<'q> {
    pub(super) fn new(written: Vec<&'q ast::Expr>) -> Self {
        Self(written.into_iter().map(|condition| (condition, false)).collect())
    }

    /// Each condition, and whether it has been applied.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&'q ast::Expr, bool)> + '_ {
        self.0.iter().copied()
    }

    /// Offers each remaining condition to `apply`, which returns whether it has taken it.
    pub(super) fn offer(&mut self, mut apply: impl FnMut(&ast::Expr) -> bool) {
        self.0
            .iter_mut()
            .filter(|(_, is_applied)| !is_applied)
            .for_each(|(condition, is_applied)| *is_applied = apply(condition));
    }
}

impl Lowering<'_> {
    pub(super) fn from(
        &mut self,
        items: &[ast::TableWithJoins],
        conditions: &mut Conditions<'_>,
        block: &Block,
    ) -> Result<Relation> {
        let mut joins = Vec::new();
        for (position, item) in items.iter().enumerate() {
            joins.extend((position > 0).then_some((&item.relation, JoinType::Inner, &JoinConstraint::None)));
            for join in &item.joins {
                let at = self.query.find("JOIN", block.at);
                let (kind, constraint) = kind_of(&join.join_operator)
                    .filter(|(kind, _)| position == 0 || !kind.extends_left())
                    .ok_or_else(|| {
                        at.unsupported(
                            "this kind of join",
                            "write `JOIN`, `LEFT JOIN`, `RIGHT JOIN` or `FULL JOIN`, and no comma",
                        )
                    })?;
                joins.push((&join.relation, kind, constraint));
            }
        }
        let written: Vec<&ast::Expr> = conditions.iter().map(|(condition, _)| condition).collect();
        let on = |constraint: &'_ JoinConstraint, kind: JoinType| {
            matches!(constraint, JoinConstraint::On(_)) && !kind.extends_left()
        };
        let mut relation = self.factor(&items[0].relation, &written, block)?;
        for (position, &(factor, kind, constraint)) in joins.iter().enumerate() {
            if self.unnest_joined(&mut relation, factor, (kind, constraint), block)? {
                continue;
            }
            let own = match constraint {
                JoinConstraint::On(condition) if on(constraint, kind) => operands(condition, &BinaryOperator::And),
                _ => Vec::new(),
            };
            let right = self.factor(factor, &[&written[..], &own].concat(), block)?;
            self.check_system_time(&relation, factor, block.at)?;
            // `WHERE` must still see the rows that a later join extends with nulls.
            let is_last_outer = joins[position..].iter().all(|(_, kind, _)| !kind.extends_left());
            relation =
                self.join([relation, right], (kind, constraint), is_last_outer.then_some(&mut *conditions), block)?;
        }
        Ok(relation)
    }

    /// One table of `FROM`. `conditions` may limit its row numbers.
    fn factor(&mut self, factor: &TableFactor, conditions: &[&ast::Expr], block: &Block) -> Result<Relation> {
        let relation = match (factor, table_function(factor)) {
            (_, Some((name, arguments, alias))) if is_window_function(name) => {
                self.windowed((name, arguments), alias, block)?
            }
            (TableFactor::Table { name, alias, args: None, sample: None, .. }, _)
                if let Some(name) = last_part(name) =>
            {
                aliased(self.table(name), alias.as_ref())?
            }
            (TableFactor::Derived { lateral: false, subquery, alias, sample: None }, _) => {
                self.subquery(subquery, alias.as_ref(), block)?
            }
            (TableFactor::NestedJoin { table_with_joins, alias }, _) => {
                let items = std::slice::from_ref(&**table_with_joins);
                aliased(self.from(items, &mut Conditions::new(Vec::new()), block)?, alias.as_ref())?
            }
            (TableFactor::Derived { lateral: true, .. }, _) => {
                return Err(self
                    .query
                    .find("LATERAL", block.at)
                    .unsupported("a `LATERAL` subquery", "join a subquery that does not refer to other tables"));
            }
            (_, function) => {
                let at = function.map_or_else(|| self.query.find("FROM", block.at), |(name, ..)| span(name));
                return Err(at.unsupported(
                    "this kind of table",
                    "read a stage or a subquery, and `CROSS JOIN UNNEST(list)` for its arrays",
                ));
            }
        };
        let mut binder = self.binder(&relation, "`WHERE`", block.at);
        let limits: Vec<Expr> =
            conditions.iter().filter_map(|it| binder.predicate(it).ok()).flat_map(|it| it.conjuncts()).collect();
        let ranked = relation.columns.iter().find(|column| is_ranked(column));
        let block = ranked.map_or_else(
            || block.clone(),
            |it| it.table.as_ref().map_or_else(|| block.clone(), |table| block.of(table)).at(it.at),
        );
        let relation = self.apply_limit(relation, &limits, &block)?;
        check_ranked(&relation.columns)?;
        Ok(relation)
    }

    /// A result of `WITH`, or else a stage.
    fn table(&mut self, name: &Ident) -> Relation {
        if let Some((_, relation)) = self.defined.iter().rfind(|(known, _)| *known == folded(name)) {
            return relation.clone();
        }
        let found = self.environment.inputs.iter().find(|(stage, _)| names_stage(name, stage));
        let (stage, input) = found.expect("the inputs of a query are the tables that it names");
        let (name, at) = (folded(name), span(name));
        let action = Action::Input(input.value.clone());
        self.plan.steps.push(Step {
            name: stage.clone(),
            at,
            inputs: Vec::new(),
            action,
            exports: Vec::new(),
            key: input.key.clone(),
        });
        let mut relation = self.read(input, at);
        let record = Expr::variable(Variable::Event, Storage::of(self.types(), input.value.clone()));
        relation.columns.push(Column::new(&name, record, Role::Record, at));
        relation.columns.iter_mut().for_each(|column| column.table = Some(name.clone()));
        relation
    }

    /// The rows of the step that was added last, which is a stage.
    fn read(&self, input: &Input, at: Span) -> Relation {
        let mut relation = Relation { history: input.history, ..Relation::new(self.plan.steps.len() - 1, input.mode) };
        let (event, members) = (
            Expr::variable(Variable::Event, Storage::of(self.types(), input.value.clone())),
            fields(self.types(), &input.value),
        );
        relation.columns =
            members.iter().map(|field| Column::new(&field.name, event.member(field), Role::Field, at)).collect();
        if members.is_empty() {
            relation.columns.push(Column::new("value", event.clone(), Role::Field, at));
        }
        relation.key = input.key.parts(self.types());
        relation
            .facts
            .extend(relation.key.iter().enumerate().map(|(position, (_, part))| (part.clone(), Fact::Key(position))));
        for (name, position) in &input.key_fields {
            relation.facts.extend(
                members.iter().filter(|it| it.name == *name).map(|it| (event.member(it), Fact::Key(*position))),
            );
        }
        for path in input.times.iter().filter(|_| input.mode == Mode::Stream) {
            let field = |value: Expr, ident: &String| {
                let Kind::Composite(record) = &value.kind else { return None };
                Some(value.member(fields(self.types(), record).iter().find(|it| it.ident == *ident)?))
            };
            relation.facts.extend(path.iter().try_fold(event.clone(), field).map(|time| (time, Fact::EventTime)));
        }
        Self::add_implicit(&mut relation, input.key.is_record(self.types()), at);
        relation
    }

    /// Adds the columns `key` and `event_time`, unless the relation has such columns.
    fn add_implicit(relation: &mut Relation, has_key_fields: bool, at: Span) {
        let (names, parts): (Vec<String>, Vec<Expr>) = relation.key.iter().cloned().unzip();
        let key = match &parts[..] {
            [] => None,
            [only] if !has_key_fields => Some(only.clone()),
            _ => Some(Expr::new(Op::Row(names), parts, Kind::Row, false)),
        };
        let time =
            Expr::variable(Variable::Time, Storage::plain(Type::Logical(schema::avro::Logical::TimestampMillis)));
        let time = (relation.mode == Mode::Stream).then_some(time);
        relation.facts.extend(time.iter().map(|time| (time.clone(), Fact::EventTime)));
        for (name, value) in [("key", key), ("event_time", time)] {
            let is_free = relation.columns.iter().all(|column| crate::case::snake_case(&column.name) != name);
            relation
                .columns
                .extend(value.filter(|_| is_free).map(|value| Column::new(name, value, Role::Implicit, at)));
        }
    }

    /// A query in `FROM` or `WITH`. Its steps are named after its alias.
    pub(super) fn subquery(
        &mut self,
        query: &ast::Query,
        alias: Option<&TableAlias>,
        block: &Block,
    ) -> Result<Relation> {
        let name = alias.map_or_default(|alias| folded(&alias.name));
        let mut relation = self.query(query, &Block { name: String::new(), at: block.at }.of(&name))?;
        let has_key_fields = relation.key.first().is_some_and(|(name, _)| name != "key");
        Self::add_implicit(&mut relation, has_key_fields, block.at);
        aliased(relation, alias)
    }

    /// `TUMBLE`, `HOP` or `SESSION` of a table.
    fn windowed(
        &mut self,
        (name, arguments): (&Ident, &[FunctionArg]),
        alias: Option<&TableAlias>,
        block: &Block,
    ) -> Result<Relation> {
        let (at, mut arguments) = (span(name), arguments.iter().collect::<Vec<_>>());
        let order = |name: &Ident| {
            ["data", "timecol", "slide", "size", "gap", "offset"].iter().position(|it| *it == folded(name))
        };
        arguments.sort_by_key(|it| if let FunctionArg::Named { name, .. } = it { order(name) } else { None });
        let arguments: Vec<&ast::Expr> = arguments.into_iter().filter_map(argument).collect();
        let descriptor = arguments.iter().enumerate().find_map(|(position, it)| match it {
            ast::Expr::Function(ast::Function { name, args: ast::FunctionArguments::List(list), .. })
                if folded(last_part(name)?) == "descriptor" =>
            {
                Some((position, argument(list.args.first()?)?))
            }
            _ => None,
        });
        let (mut relation, (position, time)) = match arguments.first().zip(descriptor) {
            Some((ast::Expr::Identifier(table), descriptor)) => (self.table(table), descriptor),
            Some((ast::Expr::Subquery(query), descriptor)) => (self.subquery(query, None, block)?, descriptor),
            _ => {
                let help = "write `TABLE(TUMBLE(TABLE orders, DESCRIPTOR(event_time), INTERVAL '1' MINUTE))`";
                return Err(at.syntax(format!("`{}` needs a table and a `DESCRIPTOR`", name.value)).help(help));
            }
        };
        check_ranked(&relation.columns)?;
        check_no_open_windows(&relation)?;
        let keys = arguments[1..position]
            .iter()
            .flat_map(|it| if let ast::Expr::Tuple(keys) = it { keys.iter().collect() } else { vec![*it] });
        let mut binder = self.binder(&relation, "a window", at);
        let mut values =
            |all: Vec<&ast::Expr>| all.into_iter().map(|it| Ok(binder.column(it)?.0)).collect::<Result<Vec<Expr>>>();
        let (keys, time, intervals) =
            (values(keys.collect())?, values(vec![time])?.remove(0), values(arguments[position + 1..].to_vec())?);
        let window = window(&relation, (&folded(name), at), &time, &intervals)?;
        self.flush(&mut relation, block)?;
        let table = relation.columns[0].table.clone();
        for (name, value) in window_columns(window, &time) {
            relation.columns.retain(|column| column.name != name);
            let Op::Window(bound, _) = value.op else { continue };
            relation.facts.push((value.clone(), Fact::Window(bound, window)));
            relation.columns.push(Column { table: table.clone(), ..Column::new(name, value, Role::Named, at) });
        }
        let keys = keys.into_iter().flat_map(|key| if key.kind == Kind::Row { key.args.clone() } else { vec![key] });
        relation.facts.extend(keys.map(|key| (key, Fact::SessionKey)));
        relation.open_windows = window.tumbling().is_none().then_some((window, at));
        aliased(relation, alias)
    }

    /// `FOR SYSTEM_TIME AS OF` says what a join of a stream does anyway.
    fn check_system_time(&mut self, left: &Relation, factor: &TableFactor, at: Span) -> Result<()> {
        let TableFactor::Table { version: Some(version), .. } = factor else { return Ok(()) };
        if let ast::TableVersion::ForSystemTimeAsOf(time) = version
            && left.has(&self.binder(left, "`AS OF`", at).column(time)?.0, Fact::EventTime)
        {
            return Ok(());
        }
        let error = self
            .query
            .find("SYSTEM_TIME", at)
            .inexact("a table can be looked up only as of the event time of a stream");
        Err(error.help("write `AS OF` the stream's `event_time`, or remove the clause"))
    }

    /// Repeats the rows for the items of an array, if the table is an `UNNEST`.
    fn unnest_joined(
        &mut self,
        relation: &mut Relation,
        factor: &TableFactor,
        (kind, constraint): (JoinType, &JoinConstraint),
        block: &Block,
    ) -> Result<bool> {
        let (lists, alias, has_position) = match factor {
            TableFactor::UNNEST { array_exprs, alias, with_ordinality, with_offset: false, .. } => {
                (array_exprs.iter().collect(), alias, with_ordinality)
            }
            TableFactor::Function { name, args, alias, with_ordinality, .. }
                if last_part(name).is_some_and(|it| folded(it) == "unnest") =>
            {
                (args.iter().filter_map(argument).collect::<Vec<_>>(), alias, with_ordinality)
            }
            _ => return Ok(false),
        };
        let at = self.query.find("UNNEST", block.at);
        let [list] = lists[..] else {
            return Err(at.unsupported("`UNNEST` of several arrays", "write one `UNNEST` for each"));
        };
        let (list, at) = self.binder(relation, "`UNNEST`", at).column(list)?;
        let table = alias.as_ref().map_or_else(|| "unnest".to_owned(), |alias| folded(&alias.name));
        let (item, position) = self.unnest(relation, (&list, kind == JoinType::Left), &block.of(&table).at(at))?;
        let names: Vec<String> =
            alias.iter().flat_map(|alias| &alias.columns).map(|column| folded(&column.name)).collect();
        let members = if let Kind::Composite(record) = &item.kind { fields(self.types(), record) } else { Vec::new() };
        let is_expanded = !members.is_empty()
            && (names.len() != 1 + usize::from(*has_position) || members.len() == 1 && names.is_empty());
        let mut columns =
            vec![Column::new(&table, item.clone(), if is_expanded { Role::Implicit } else { Role::Named }, at)];
        columns.extend(
            members.iter().filter(|_| is_expanded).map(|it| Column::new(&it.name, item.member(it), Role::Field, at)),
        );
        columns.extend(has_position.then(|| Column::new("ordinality", position, Role::Named, at)));
        columns.iter_mut().filter(|it| it.is_listed()).zip(names).for_each(|(column, name)| column.name = name);
        relation.columns.extend(columns.into_iter().map(|column| Column { table: Some(table.clone()), ..column }));
        let condition = match constraint {
            JoinConstraint::On(condition) => self.binder(relation, "`ON`", at).predicate(condition)?,
            _ => Expr::boolean(true),
        };
        if kind.extends_left()
            || matches!(constraint, JoinConstraint::Using(_))
            || (kind == JoinType::Left && condition != Expr::boolean(true))
        {
            return Err(at.unsupported(
                "this join with `UNNEST`",
                "write `CROSS JOIN UNNEST(list)` or `LEFT JOIN UNNEST(list) ON TRUE`",
            ));
        }
        relation.filter(&condition);
        Ok(true)
    }

    /// Repeats each row for the items of an array. Returns the item and its position.
    pub(super) fn unnest(
        &mut self,
        relation: &mut Relation,
        (list, keeps_empty): (&Expr, bool),
        block: &Block,
    ) -> Result<(Expr, Expr)> {
        let item =
            list.kind.item().ok_or_else(|| block.at.mistyped(format!("`UNNEST` needs an array, not {}", list.kind)))?;
        let storage = Storage::of(self.types(), item.clone());
        check_no_sessions(relation)?;
        let step = self.carry(relation, Needs::Fields, block)?;
        let typed = |result: std::result::Result<Expr, String>| result.map_err(|error| block.at.mistyped(error));
        let list = typed(coalesce(&[list.clone(), Expr::literal(Literal::EmptyArray, list.kind.clone())]))?;
        let mut pin = |name, value| self.plan.push(step, Export { is_pinned: true, ..Export::new(name, value) });
        let (items, mut position) = (pin("items", list), pin("position", Expr::long(0)));
        let action = Action::Unnest { items: items.clone(), position: position.clone(), keeps_empty };
        relation.step = self.plan.add((&block.step("items"), block.at), vec![step], action);
        if relation.mode != Mode::Stream {
            let is_unique = relation.mode.is_table() || relation.mode == Mode::Rows { is_unique: true };
            relation.mode = if relation.mode == Mode::Updates { Mode::Updates } else { Mode::Rows { is_unique } };
            relation.key.push(("ordinality".to_owned(), position.clone()));
        }
        if !keeps_empty {
            return Ok((
                Expr::new(Op::OnlyItem(storage.clone()), vec![items], storage.kind(), storage.is_nullable()),
                position,
            ));
        }
        let exists = typed(compare(&position, crate::sql::expr::Comparison::Greater, &Expr::long(0)))?;
        position = typed(case(vec![(exists, position)], Expr::null(Kind::Null)))?;
        Ok((Expr::new(Op::Element(storage.clone()), vec![items, Expr::long(1)], storage.kind(), true), position))
    }
}

fn kind_of(operator: &JoinOperator) -> Option<(JoinType, &JoinConstraint)> {
    use JoinOperator as J;
    let found = match operator {
        J::Join(constraint) | J::Inner(constraint) | J::CrossJoin(constraint) => (JoinType::Inner, constraint),
        J::Left(constraint) | J::LeftOuter(constraint) => (JoinType::Left, constraint),
        J::Right(constraint) | J::RightOuter(constraint) => (JoinType::Right, constraint),
        J::FullOuter(constraint) => (JoinType::Full, constraint),
        _ => return None,
    };
    matches!(found.1, JoinConstraint::On(_) | JoinConstraint::Using(_) | JoinConstraint::None).then_some(found)
}

fn aliased(mut relation: Relation, alias: Option<&TableAlias>) -> Result<Relation> {
    let Some(alias) = alias else { return Ok(relation) };
    let (table, mut names) = (folded(&alias.name), alias.columns.iter());
    for column in &mut relation.columns {
        column.table = Some(table.clone());
        if column.role == Role::Record {
            column.name.clone_from(&table);
        } else if let Some(name) = column.is_listed().then(|| names.next()).flatten() {
            (column.name, column.role) = (folded(&name.name), Role::Named);
        }
    }
    names
        .next()
        .map_or(Ok(relation), |name| Err(span(&name.name).unknown(format!("`{table}` has fewer columns than names"))))
}

fn is_ranked(column: &Column) -> bool {
    column.value.find(&|part| matches!(part.op, Op::RowNumber(_))).is_some()
}

/// Refuses row numbers that no condition has limited.
pub(super) fn check_ranked(columns: &[Column]) -> Result<()> {
    columns.iter().find(|column| is_ranked(column)).map_or(Ok(()), |column| {
        let help = "select it in a subquery, and keep the first rows with `WHERE NAME <= 10`; a `process` stage can number all records";
        Err(column.at.unsupported("`ROW_NUMBER` without a limit", help))
    })
}

/// Refuses hopping and session windows that are not aggregated.
pub(super) fn check_no_open_windows(relation: &Relation) -> Result<()> {
    relation.open_windows.map_or(Ok(()), |(_, at)| {
        Err(at.unsupported(
            "using these windows without aggregating them",
            "add `GROUP BY window_start, window_end` directly over them",
        ))
    })
}

/// Refuses a step that would change the records of which sessions are formed.
pub(super) fn check_no_sessions(relation: &Relation) -> Result<()> {
    if matches!(relation.open_windows, Some((crate::sql::expr::Window::Session { .. }, _))) {
        check_no_open_windows(relation)
    } else {
        Ok(())
    }
}
