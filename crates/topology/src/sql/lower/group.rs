//! Lowers `GROUP BY`, with or without windows, to an `aggregate` stage.

use super::from::check_no_open_windows;
use super::{Block, Lowering};
use crate::internal::ir::Function;
use crate::internal::typing::Type;
use crate::sql::boundary::Mode;
use crate::sql::cast::cast;
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Aggregate, Bound, Comparison, Expr, Op, StepId, Variable, Window};
use crate::sql::kind::{Field, Kind, Storage, fields, named};
use crate::sql::operator::{and, arithmetic, compare};
use crate::sql::plan::{Action, Export, Needs};
use crate::sql::relation::{Column, Fact, Relation, Role};

/// An aggregation that has been added, and the rows that it emits.
pub(super) struct Groups {
    pub(super) step: StepId,
    /// The result, without columns.
    pub(super) result: Relation,
    /// Its window, with the columns of its start, its end and its last millisecond.
    pub(super) window: Option<(Window, [Expr; 3])>,
}

impl Lowering<'_> {
    /// Groups the rows. The columns become expressions over the keys and the results of aggregate functions.
    pub(super) fn group(
        &mut self,
        mut input: Relation,
        keys: Vec<(Expr, Option<String>)>,
        block: &Block,
    ) -> Result<Relation> {
        let block = &block.at(self.query.find("GROUP", block.at));
        let is_session = matches!(input.open_windows, Some((Window::Session { .. }, _)));
        let window = self.split_keys(&mut input, keys, block.at)?;
        // `WHERE` selects among the records of a session, and does not end it.
        let filter = and(if is_session { std::mem::take(&mut input.filters) } else { Vec::new() });
        let is_filtered = filter != Expr::boolean(true);
        let passed = Op::Aggregate(Aggregate { function: Function::Count, limit: None, has_filter: is_filtered });
        let passed = Expr::new(passed, Vec::from_iter(is_filtered.then(|| filter.clone())), Kind::BigInt, false);
        for column in input.columns.iter_mut().filter(|_| is_filtered) {
            column.value = column.value.replaced(&mut |part| filtered(part, &filter));
        }
        let is_aggregate = |part: &Expr| matches!(part.op, Op::Aggregate(_));
        // Only a function makes the stage apply retractions.
        let counts_rows = is_filtered || input.columns.iter().all(|column| column.value.find(&is_aggregate).is_none());
        input.columns.extend(counts_rows.then(|| Column::new("rows", passed, Role::Named, block.at)));
        self.partition(&mut input, Needs::Nothing, block)?;
        let Groups { step, mut result, window } =
            self.aggregate(&input, (None, window), (&block.step("groups"), block.at));
        let mut order: Vec<usize> = (0..input.columns.len()).collect();
        order.sort_by_key(|position| input.columns[*position].role != Role::Named);
        result.columns.clone_from(&input.columns);
        for position in order {
            let column = &input.columns[position];
            let functions = functions_of(&column.value);
            let value = column.value.replaced(&mut |part| match &part.op {
                Op::Aggregate(_) => Some(self.function(step, part, (column, &functions), block)),
                _ => shared(part, (&input, &result), window.as_ref()),
            });
            check_grouped(&value, step).map_err(|name| self.ungrouped(&name, column.at))?;
            result.facts.extend(
                (value.is_nullable && input.is_never_null(&column.value)).then(|| (value.clone(), Fact::NotNull)),
            );
            result.columns[position].value = value;
        }
        if let Some(rows) = result.columns.pop_if(|_| counts_rows).filter(|_| is_filtered) {
            result.filter(
                &compare(&rows.value, Comparison::Greater, &Expr::long(0)).map_err(|error| block.at.mistyped(error))?,
            );
        }
        Ok(result)
    }

    /// Makes the keys that are no bounds of a window the key of the rows. Returns that window.
    pub(super) fn split_keys(
        &self,
        input: &mut Relation,
        keys: Vec<(Expr, Option<String>)>,
        at: Span,
    ) -> Result<Option<Window>> {
        let window = keys.iter().find_map(|(key, _)| input.window_of(key)).map(|(_, window)| window);
        let keys = keys
            .into_iter()
            .filter(|(key, _)| window.is_none() || input.window_of(key).map(|(_, own)| own) != window)
            .collect();
        self.set_key(input, keys, at)?;
        if let Some((Window::Session { .. }, at)) = input.open_windows.filter(|(open, _)| Some(*open) == window) {
            let mut partition = input.facts.iter().filter(|(_, fact)| *fact == Fact::SessionKey);
            let is_key = |value: &Expr| input.key.iter().any(|(_, part)| part == value);
            if !partition.all(|(value, _)| is_key(value))
                || !input.key.iter().all(|(_, part)| input.has(part, Fact::SessionKey))
            {
                return Err(at
                    .inexact("the sessions are formed for other keys than those of their groups")
                    .help("list the same columns in both, as in `SESSION(TABLE clicks PARTITION BY user_id, ...)`"));
            }
        }
        input.open_windows.take_if(|(open, _)| Some(*open) == window);
        check_no_open_windows(input)?;
        Ok(window)
    }

    /// Adds the aggregation of partitioned rows, which so far exports only their key and their window.
    pub(super) fn aggregate(
        &mut self,
        input: &Relation,
        (whole, window): (Option<Expr>, Option<Window>),
        name: (&str, Span),
    ) -> Groups {
        let is_stream = input.mode == Mode::Stream;
        let grace = window.filter(|_| !input.has_waited).and_then(|_| self.grace());
        let ttl = (window.is_none() && is_stream).then(|| self.ttl()).flatten();
        let has_fields = whole.is_none();
        let step = self.plan.add(name, vec![input.step], Action::Aggregate { whole, window, grace, ttl });
        self.uses_emit.set(self.uses_emit.get() || window.is_some());
        let mode = match window {
            None => Mode::Groups { deletes: !is_stream || ttl.is_some() },
            Some(_) if self.environment.options.is_final => Mode::Stream,
            Some(_) => Mode::Updates,
        };
        let mut result = Relation { has_waited: window.is_some(), ..Relation::new(step, mode) };
        let parts = self.plan[step].key.parts(self.types());
        for (name, part) in input.key.iter().filter(|_| has_fields) {
            let Some(position) = input.key_position(part) else { continue };
            let stored = cast(&parts[position].1, &part.kind).unwrap_or_else(|_| parts[position].1.clone());
            let stored = if part.is_nullable { stored } else { stored.required() };
            let value = self.plan.push(step, Export { is_nullable: part.is_nullable, ..Export::new(name, stored) });
            result.facts.push((value.clone(), Fact::Key(position)));
            result.facts.extend(input.is_never_null(part).then(|| (value.clone(), Fact::NotNull)));
            result.key.push((name.clone(), value));
        }
        let window = window.map(|window| {
            let storage = Storage::plain(Type::Logical(schema::avro::Logical::TimestampMillis));
            let [start, end] = ["start", "end"].map(|name| {
                let field = Field { name: name.into(), ident: name.into(), storage: storage.clone() };
                self.plan.export(step, &format!("window_{name}"), &Expr::record(Variable::Window).member(&field))
            });
            let time = arithmetic(&end, '-', &Expr::interval(0, 1000)).unwrap_or_else(|_| end.clone());
            let bounds = [start, end, time];
            let facts =
                bounds.iter().cloned().zip([Bound::Start, Bound::End, Bound::Time].map(|it| Fact::Window(it, window)));
            result.facts.extend(facts.filter(|_| window.tumbling().is_some()));
            (window, bounds)
        });
        Groups { step, result, window }
    }

    /// The result of a function of a column. The alias of the column names its state, if it has no other function.
    fn function(&mut self, step: StepId, call: &Expr, (column, functions): (&Column, &[Expr]), block: &Block) -> Expr {
        let siblings = if functions.len() > 1 { functions.to_vec() } else { Vec::new() };
        if let Some(position) =
            self.plan[step].exports.iter().position(|it| it.value == *call && it.siblings == siblings)
        {
            let known = self.plan.output(step, position);
            return if call.is_nullable { known } else { known.required() };
        }
        let name = if siblings.is_empty() && column.role == Role::Named { column.name.as_str() } else { "" };
        // A function without a result for no records can be added to existing state only if it is nullable.
        let members =
            self.environment.target.value.iter().flat_map(|(value, _)| fields(self.types(), value)).collect::<Vec<_>>();
        let may_be_empty = block.name.is_empty()
            && column.value == *call
            && matches!(&call.op, Op::Aggregate(it) if it.function.needs_a_record() && it.limit.is_none())
            && named(members.iter(), name, |field| &field.name).iter().any(|field| field.storage.is_nullable());
        let is_nullable = call.is_nullable || may_be_empty;
        let column = (column.role == Role::Named).then(|| column.name.clone());
        self.plan.push(step, Export { is_nullable, siblings, column, ..Export::new(name, call.clone()) })
    }

    fn ungrouped(&self, value: &Expr, at: Span) -> crate::sql::Error {
        let name = self.plan.name_of(value);
        let name =
            name.strip_prefix("record_").map_or(name.as_str(), |it| if it == "time" { "event_time" } else { it });
        at.misgrouped(format!("column `{name}` is neither grouped nor aggregated"))
            .note("A group has many rows, which can have different values.")
            .help("add it to `GROUP BY`, or pass it to a function such as `max`")
    }
}

/// What a value is after an aggregation, if it is a part of the key or a bound of the window.
pub(super) fn shared(
    value: &Expr,
    (input, result): (&Relation, &Relation),
    window: Option<&(Window, [Expr; 3])>,
) -> Option<Expr> {
    let is_same = |part: &Expr| {
        part == value
            || input.key_position(value).is_some_and(|it| input.key_position(part) == Some(it))
                && part.kind == value.kind
                && part.is_nullable == value.is_nullable
    };
    if let Some(position) = input.key.iter().position(|(_, part)| is_same(part)) {
        return Some(result.key.get(position)?.1.clone());
    }
    let (bound, own) = input.window_of(value)?;
    window.filter(|(window, _)| *window == own).map(|(_, bounds)| bounds[bound as usize].clone())
}

/// The different calls of aggregate functions in a value.
fn functions_of(value: &Expr) -> Vec<Expr> {
    let mut calls: Vec<Expr> = Vec::new();
    value.replaced(&mut |part| {
        let is_call = matches!(part.op, Op::Aggregate(_));
        calls.extend((is_call && !calls.contains(part)).then(|| part.clone()));
        is_call.then(|| part.clone())
    });
    calls
}

/// Finds what a column still reads of the rows before the aggregation `step`.
fn check_grouped(value: &Expr, step: StepId) -> std::result::Result<(), Expr> {
    let is_ungrouped = |part: &Expr| match part.op {
        Op::Output(own, _) => own != step,
        Op::Variable(..) => part.is_read(),
        _ => false,
    };
    value.find(&is_ungrouped).cloned().map_or(Ok(()), Err)
}

/// A call of an aggregate function with a further filter, which some record of its group passes.
fn filtered(call: &Expr, filter: &Expr) -> Option<Expr> {
    let Op::Aggregate(function) = &call.op else { return None };
    let mut arguments = call.args.clone();
    let own = arguments.pop_if(|_| function.has_filter);
    arguments.push(and([filter.clone()].into_iter().chain(own).collect()));
    let needs_record = function.function.needs_a_record() && function.limit.is_none();
    let filtered = Expr::new(
        Op::Aggregate(Aggregate { has_filter: true, ..function.clone() }),
        arguments,
        call.kind.clone(),
        call.is_nullable || needs_record,
    );
    Some(if call.is_nullable { filtered } else { filtered.required() })
}
