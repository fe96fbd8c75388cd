//! Writes the stages that have state: aggregations and joins.

use std::time::Duration;

use serde_json::{Map, Value, json};

use super::record::{checked, record_of};
use super::{Stages, name};
use crate::case::snake_case;
use crate::internal::ir::{Function, JoinKind, format_duration};
use crate::internal::typing::Type;
use crate::sql::cast::stored;
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Expr, Op, Root, Side, StepId, Variable, Window};
use crate::sql::kind::Storage;
use crate::sql::plan::{Action, Export};
use crate::sql::rust::Writer;

pub(super) fn duration(length: Duration) -> String {
    if length.as_millis() == 0 { "0s".to_owned() } else { format_duration(length) }
}

/// Adds a key to a mapping, if there is a duration for it.
pub(super) fn set(keys: &mut Value, key: &str, length: Option<Duration>) {
    if let Some(length) = length {
        keys[key] = duration(length).into();
    }
}

fn of_micros(length: i64) -> String {
    duration(Duration::from_micros(length.unsigned_abs()))
}

impl Stages<'_> {
    /// The keys of an aggregation, and the type of its results unless they are records of its input.
    pub(super) fn aggregate(&mut self, id: StepId, writer: &Writer<'_>) -> Result<(Value, Option<Type>)> {
        let step = &self.plan[id];
        let Action::Aggregate { whole, window, grace, ttl } = &step.action else { return Ok((Value::Null, None)) };
        let (mut keys, record) = match whole {
            Some(call) => (json!({ "aggregate": self.function(&self.resolved(call), writer, step.at)? }), None),
            None => self.results(id, writer).map(|(fields, record)| (json!({ "aggregate": fields }), Some(record)))?,
        };
        if let Some(window) = *window {
            let mut written = match window {
                Window::Regular { size, every, .. } if size == every => json!({ "tumbling": of_micros(size) }),
                Window::Regular { size, every, .. } => json!({ "hopping": of_micros(size), "every": of_micros(every) }),
                Window::Session { gap } => json!({ "session": of_micros(gap) }),
            };
            if let Window::Regular { every, offset, .. } = window
                && offset % every != 0
            {
                written["offset"] = of_micros(offset.rem_euclid(every)).into();
            }
            set(&mut written, "grace", *grace);
            if self.environment.options.is_final {
                written["emit"] = "final".into();
            }
            keys["window"] = written;
        }
        set(&mut keys, "ttl", *ttl);
        Ok((keys, record))
    }

    fn results(&mut self, id: StepId, writer: &Writer<'_>) -> Result<(Map<String, Value>, Type)> {
        let (mut written, mut fields, shared) = (Map::new(), Vec::new(), Writer::new(self.types(), &[]));
        for (position, value) in self.needed_exports(id) {
            let mut field = self.assignment(id, position, value);
            let code = match &field.value.op {
                Op::Aggregate(_) => self.function(&field.value, writer, field.at)?,
                _ => self.assigned(&field, &shared)?,
            };
            if let (Op::Aggregate(call), true) = (&field.value.op, field.name.is_empty()) {
                let Export { siblings, column, .. } = &self.plan[id].exports[position];
                let siblings = siblings.iter().map(|it| self.function(&self.resolved(it), writer, field.at));
                let mut texts = siblings.collect::<Result<Vec<String>>>()?;
                texts.sort();
                let digest = name::short_digest([&code].into_iter().chain(&texts).map(String::as_str));
                let column = column.as_ref().map_or_default(|name| snake_case(name).replace("r#", "") + "_");
                field.name = format!("{column}{}_{digest}", call.function.name());
            }
            written.insert(field.name.clone(), self.typed(code, &field, &shared));
            fields.push(field);
        }
        let record = record_of(&fields);
        self.read_from(id, &record)?;
        Ok((written, record))
    }

    /// The call of an aggregate function.
    fn function(&self, call: &Expr, writer: &Writer<'_>, at: Span) -> Result<String> {
        let Op::Aggregate(function) = &call.op else { return checked(writer.value(call), at) };
        let (values, filter) = call.args.split_at(call.args.len() - usize::from(function.has_filter));
        let is_counted = matches!(function.function, Function::Count | Function::CountDistinct);
        let argument = |(position, value): (usize, &Expr)| {
            let storage = Storage::for_kind(&value.kind, value.is_nullable).filter(|_| position == 0 && !is_counted);
            match storage {
                Some(_) if matches!(value.op, Op::Variable(Variable::Event, _)) => {
                    writer.path(value).ok_or("the field `event` hides the record".to_owned())
                }
                Some(storage) => {
                    match value.storage().filter(|own| own.is_like(&storage)).and_then(|_| writer.path(value)) {
                        Some(path) => Ok(path),
                        None => writer.value(&stored(self.types(), value, &storage)?),
                    }
                }
                None => writer.value(value),
            }
        };
        let limit = function.limit.map(|limit| Ok(format!("limit = {limit}")));
        let filter = filter.iter().map(|filter| Ok(format!("filter = {}", writer.condition(filter)?)));
        let arguments: std::result::Result<Vec<String>, String> =
            values.iter().enumerate().map(argument).chain(limit).chain(filter).collect();
        checked(arguments.map(|arguments| format!("{}({})", function.function.name(), arguments.join(", "))), at)
    }

    /// The keys of a join with this `map`.
    pub(super) fn join(&self, id: StepId, map: Value, writer: &Writer<'_>) -> Result<Value> {
        let step = &self.plan[id];
        let Action::Join(join) = &step.action else { return Ok(Value::Null) };
        let mut keys = json!({ "join": self.emitted(step.inputs[1]).stage });
        match join.kind {
            JoinKind::Inner => {}
            JoinKind::Left => keys["kind"] = "left".into(),
            JoinKind::Outer => keys["kind"] = "outer".into(),
        }
        if let Some((storage, probe)) =
            join.on.first().and_then(|(part, probe)| Some((part.storage()?, self.resolved(probe))))
        {
            keys["on"] =
                checked(stored(self.types(), &probe, storage).and_then(|it| writer.value(&it)), step.at)?.into();
        }
        if let Some((before, after)) = join.within {
            keys["within"] = json!({ "before": of_micros(before), "after": of_micros(after) });
        }
        set(if join.within.is_some() { &mut keys["within"] } else { &mut keys }, "grace", join.grace);
        keys["map"] = map;
        Ok(keys)
    }

    /// In a join with `on`, `key` is that of the left side. So the key of the right side is the value that was looked up.
    pub(super) fn with_left_key(&self, id: StepId, value: &Expr) -> Expr {
        let Action::Join(join) = &self.plan[id].action else { return value.clone() };
        let Some((key, probe)) = join.on.first() else { return value.clone() };
        let probe = self.resolved(probe).within(Root::Side(Side::Left), None);
        let probe = if key.is_nullable { probe } else { probe.required() };
        value.replaced(&mut |part| {
            let Op::Within(root @ (Root::Side(Side::Right) | Root::OptionalSide(Side::Right))) = part.op else {
                return None;
            };
            let guard = part.args.get(1).map(|guard| self.with_left_key(id, guard));
            Some(part.args[0].replaced(&mut |it| (it == key).then(|| probe.clone())).within(root, guard))
        })
    }
}
