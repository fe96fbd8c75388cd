//! Writes the steps of a plan as stages, with the keys that a manifest would have.
//!
//! * `needed`: the steps and exports that the result depends on.
//! * `record`: fields and their types; `state`: aggregations and joins; `name`: the names of stages.

mod name;
mod needed;
mod record;
mod state;

use std::collections::BTreeSet;
use std::time::Duration;

pub(crate) use name::without_digest;
use serde_json::{Map, Value, json};

use super::boundary::{Environment, Input};
use super::error::{Result, Span};
use super::expr::{Expr, Op, StepId, Variable};
use super::kind::fields;
use super::plan::{Action, Mapping, Needs, Plan, Step};
use super::rust::Writer;
use crate::internal::ir::Payload;
use crate::internal::typing::{Named, Type, Types};

/// How long a deduplication without `ttl` remembers a key.
const FOREVER: Duration = Duration::from_hours(24 * 36_500);

/// The stages of a query. The last one has the name of the query's own stage.
#[derive(Debug)]
pub(crate) struct Lowered {
    pub(crate) stages: Vec<Stage>,
    pub(crate) output: Input,
}

#[derive(Debug)]
pub(crate) struct Stage {
    pub(crate) name: String,
    pub(crate) keys: Map<String, Value>,
    /// The clause that it computes.
    pub(crate) at: Span,
}

/// The records that a step emits.
#[derive(Clone, Debug)]
struct Emitted {
    stage: String,
    value: Type,
    /// The step that has built them, and so names their type, unless they come from outside the query.
    builder: Option<String>,
}

/// The state of writing one plan.
struct Stages<'s> {
    plan: &'s Plan,
    environment: &'s Environment<'s>,
    /// For each step, the positions of the exports that are read; `None` if the step is not needed.
    needed: Vec<Option<BTreeSet<usize>>>,
    emitted: Vec<Option<Emitted>>,
    /// For each step, how the records downstream give the values of its exports.
    outputs: Vec<Vec<Option<Expr>>>,
    written: Vec<Stage>,
}

pub(super) fn write(plan: &Plan, (last, output): (StepId, Input), environment: &Environment<'_>) -> Result<Lowered> {
    let outputs = plan.steps.iter().map(|step| vec![None; step.exports.len()]).collect();
    let (needed, emitted) = (needed::find(plan, last), vec![None; plan.steps.len()]);
    let mut stages = Stages { plan, environment, needed, emitted, outputs, written: Vec::new() };
    for id in (0..=last).filter(|id| stages.needed[*id].is_some()).collect::<Vec<_>>() {
        stages.emitted[id] = Some(stages.step(id, last)?);
    }
    let value = stages.emitted(last).value.clone();
    Ok(Lowered { stages: name::finish(stages.written, environment.options), output: Input { value, ..output } })
}

impl<'s> Stages<'s> {
    fn types(&self) -> &'s Types<'s> {
        self.environment.scope.types
    }

    fn emitted(&self, step: StepId) -> &Emitted {
        self.emitted[step].as_ref().expect("a step follows its inputs")
    }

    /// The records of a step's first input.
    fn input(&self, step: &Step) -> &Emitted {
        self.emitted(step.inputs[0])
    }

    /// The Rust names of the fields of a step's first input.
    fn variables(&self, step: &Step) -> Vec<String> {
        fields(self.types(), &self.input(step).value).into_iter().map(|field| field.ident).collect()
    }

    /// An expression over the records as the stages really emit them.
    fn resolved(&self, value: &Expr) -> Expr {
        value.replaced(&mut |part| {
            if let Op::Output(step, position) = part.op { self.outputs[step][position].clone() } else { None }
        })
    }

    fn step(&mut self, id: StepId, last: StepId) -> Result<Emitted> {
        let step = &self.plan[id];
        if let Action::Input(value) = &step.action {
            return Ok(Emitted { stage: step.name.clone(), value: value.clone(), builder: None });
        }
        let (input, variables) = (self.input(step).clone(), self.variables(step));
        let writer = Writer::new(self.types(), &variables);
        let (keys, built) = match &step.action {
            Action::Filter(condition) => {
                (json!({ "filter": record::checked(writer.condition(&self.resolved(condition)), step.at)? }), None)
            }
            Action::Carry { lost, needs } if self.can_omit(id, lost, *needs) => {
                self.inline(id);
                return Ok(input);
            }
            Action::Carry { needs, .. } => {
                let (map, value) = self.exports(id, &writer)?;
                if *needs == Needs::StoredRecord && value.format().is_some_and(|format| format != schema::Format::Avro)
                {
                    let help =
                        "select its fields one by one; to keep the latest record of a key, use a `to_table` stage";
                    return Err(step
                        .at
                        .unsupported("ranking or re-keying rows with a nested Protobuf or JSON record", help));
                }
                (json!({ "map": map }), Some(value))
            }
            Action::KeyBy(mapping) => {
                let mut keys = json!({ "key_by": self.mapping(mapping, &writer, step.key.payload.is_none())? });
                let into = step.key.payload.map(|payload| self.type_name(payload));
                let written = || matches!(mapping, Mapping::Whole(_)).then(|| self.types().display(&step.key.value));
                into.or_else(written).into_iter().for_each(|into| keys["into"] = into.into());
                (keys, None)
            }
            Action::Aggregate { .. } => self.aggregate(id, &writer)?,
            // The join computes the result itself.
            Action::Join(_) if self.plan[last].inputs[0] == id => {
                self.inline(id);
                return Ok(input);
            }
            Action::Join(_) => {
                let (map, value) = self.exports(id, &writer)?;
                (self.join(id, map, &writer)?, Some(value))
            }
            Action::Unnest { items, position, keeps_empty } => {
                let [items, position] = [items, position].map(|it| writer.path(&self.resolved(it)).unwrap_or_default());
                let function = if *keeps_empty { "left_unnest" } else { "unnest" };
                (
                    json!({ "flat_map": format!("sql::{function}(event, |row| (&mut row.{items}, &mut row.{position}))") }),
                    None,
                )
            }
            Action::Merge(_) => {
                (json!({ "merge": step.inputs.iter().map(|it| &self.emitted(*it).stage).collect::<Vec<_>>() }), None)
            }
            Action::Dedupe { within, grace } => {
                let mut keys = json!({ "dedupe": state::duration(within.unwrap_or(FOREVER)) });
                state::set(&mut keys, "grace", *grace);
                (keys, None)
            }
            Action::Result(mapping) => return self.result(step, mapping, &writer),
            Action::Input(_) => return Ok(input),
        };
        Ok(self.add(step, keys, built))
    }

    /// Adds the stage of a step. `built` is the type of its values, if it builds them.
    fn add(&mut self, step: &Step, keys: Value, built: Option<Type>) -> Emitted {
        let input = self.input(step).clone();
        let name = match (&step.action, &input.builder) {
            (Action::KeyBy(_), Some(builder)) => {
                let fields = fields(self.types(), &input.value).into_iter();
                let fields = fields.map(|it| format!("{}: {}", it.name, self.types().display(&it.storage.value)));
                name::of_key_by(&step.name, builder, fields.collect())
            }
            _ => step.name.clone(),
        };
        let mut all =
            Map::from_iter((!matches!(step.action, Action::Merge(_))).then(|| ("from".to_owned(), input.stage.into())));
        all.extend(if let Value::Object(keys) = keys { keys } else { Map::new() });
        let stage = name::joined(&self.environment.options.stage, &name);
        self.written.push(Stage { name, keys: all, at: step.at });
        match built {
            Some(value) => Emitted { stage, value, builder: Some(step.name.clone()) },
            None => Emitted { stage, value: input.value, builder: input.builder },
        }
    }

    /// The needed exports of a step, with their positions and their values.
    fn needed_exports(&self, id: StepId) -> Vec<(usize, Expr)> {
        let value = |position: usize| self.with_left_key(id, &self.resolved(&self.plan[id].exports[position].value));
        self.needed[id].iter().flatten().map(|position| (*position, value(*position))).collect()
    }

    /// Lets the next steps compute the exports of this one themselves.
    fn inline(&mut self, id: StepId) {
        for (position, value) in self.needed_exports(id) {
            self.outputs[id][position] = Some(value);
        }
    }

    fn can_omit(&self, id: StepId, lost: &[Variable], needs: Needs) -> bool {
        let (input, variables) = (&self.input(&self.plan[id]).value, self.variables(&self.plan[id]));
        let is_hidden = |name: &str| variables.iter().any(|variable| variable == name);
        let is_accepted = match needs {
            Needs::Nothing => true,
            Needs::Other => !is_hidden("other") && !is_hidden("event"),
            Needs::StoredRecord => {
                let is_avro = matches!(input, Type::Named(Named::Avro(_) | Named::Record(_)))
                    && input.format().is_none_or(|format| format == schema::Format::Avro);
                is_avro && !variables.is_empty() && !is_hidden("event")
            }
            Needs::Fields => false,
        };
        let is_lost = |part: &Expr| matches!(part.op, Op::Variable(variable, _) if lost.contains(&variable));
        is_accepted && self.needed_exports(id).iter().all(|(_, value)| value.find(&is_lost).is_none())
    }

    fn result(&mut self, step: &Step, mapping: &Mapping, writer: &Writer<'_>) -> Result<Emitted> {
        let (previous, target) = (&self.plan[step.inputs[0]], self.environment.target.value.as_ref());
        let is_join = matches!(previous.action, Action::Join(_));
        if !is_join && self.copies_input(step, mapping, writer) {
            let is_only_stage = self.written.is_empty();
            return Ok(if is_only_stage {
                self.add(step, json!({ "filter": "true" }), None)
            } else {
                self.input(step).clone()
            });
        }
        let (map, value) = match target {
            Some((value, _)) => (self.mapping(mapping, writer, false)?, value.clone()),
            None => self.record(self.assignments(mapping), true, writer)?,
        };
        Ok(if is_join {
            let keys = self.join(step.inputs[0], map, writer)?;
            self.add(previous, keys, Some(value))
        } else {
            self.add(step, json!({ "map": map }), Some(value))
        })
    }

    /// Whether the result is the unchanged record of a stage that the query reads.
    fn copies_input(&self, step: &Step, mapping: &Mapping, writer: &Writer<'_>) -> bool {
        let input = self.input(step);
        let copied: Vec<_> =
            mapping.assignments().iter().map(|it| (it.name.clone(), writer.path(&self.resolved(&it.value)))).collect();
        let own = match mapping {
            Mapping::Whole(_) => vec![("value".to_owned(), Some("event".to_owned()))],
            Mapping::Fields(_) => {
                fields(self.types(), &input.value).into_iter().map(|it| (it.name, Some(it.ident))).collect()
            }
        };
        let target = &self.environment.target;
        input.builder.is_none()
            && !target.drafts_value
            && copied == own
            && target.value.as_ref().is_none_or(|(value, _)| *value == input.value)
    }

    /// A type as `into` names it.
    fn type_name(&self, payload: Payload) -> String {
        let primitive = match payload {
            Payload::Schema(id) => return self.types().topology[id].name.to_string(),
            Payload::String => "string",
            Payload::Int => "int",
            Payload::Long => "long",
            _ => "bytes",
        };
        primitive.to_owned()
    }
}
