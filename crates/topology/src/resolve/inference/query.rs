//! Lowers the queries of a flow, as soon as the stages around them are known.

use super::Flow;
use crate::internal::ir::{
    ChangelogMode, Deletion, Join, Mapping, Operation, Outcome, Payload, RowKey, Side, Stage, StageId,
};
use crate::internal::typing::Type;
use crate::resolve::outputs::{Plan, PlannedType, StageKey};
use crate::sql::{self, Environment, Input, KeyType, Mode, Target};

/// What one pass knows about the output of a stage.
#[derive(Clone)]
pub(super) enum Known {
    /// It is final.
    Settled,
    /// It is the placeholder of a query that this pass has lowered.
    Lowered(Box<Input>),
    /// It depends on a placeholder.
    Waiting,
}

impl Flow<'_> {
    pub(super) fn key_of(&self, stage: &Stage) -> StageKey {
        (self.service.name.to_string(), stage.name.to_string())
    }

    /// Lowers the query for which a stage is the placeholder, unless an input is not known yet.
    pub(super) fn query(&self, id: StageId, (known, modes): (&[Known], &[ChangelogMode]), plan: &mut Plan) -> Known {
        let stage = self.processor.stage(id);
        plan.untyped.insert(stage.declared);
        let input = |id: StageId| {
            let input = match &known[id.0] {
                Known::Settled => self.input(id, modes[id.0])?,
                Known::Lowered(input) => (**input).clone(),
                Known::Waiting => return None,
            };
            Some((self.processor.stage(id).name.to_string(), input))
        };
        let Some(inputs) = stage.inputs.iter().map(|it| input(it.value)).collect() else { return Known::Waiting };
        let mut queries = self.outputs.queries.borrow_mut();
        let Some(query) = queries.get_mut(&self.key_of(stage)) else { return Known::Waiting };
        let environment = Environment { scope: &self.scope, inputs, target: self.target(id), options: &query.options };
        let lowered = sql::lower(&query.syntax, &environment);
        plan.has_new_stages = true;
        let output = query.lowered.insert(lowered).as_ref().map(|it| Box::new(it.output.clone()));
        output.map_or(Known::Waiting, Known::Lowered)
    }

    /// The type of one side of a stage's records, with its payload unless that is inferred; `None` after an error.
    fn side(&self, id: StageId, side: Side) -> Option<(Type, Option<Payload>)> {
        let slot = self.slots.of(id, side);
        let payload = match (self.slots.required(slot), self.inferred.get(&slot)) {
            (Some(payload), _) => Some(Some(payload).filter(|payload| self.missing(*payload).is_none())?),
            (_, planned) => match planned?.1.as_ref()? {
                PlannedType::Primitive(payload) => Some(*payload),
                PlannedType::Schema(name) => {
                    self.topology.schemas().find(|(_, it)| it.name == *name).map(|(id, _)| Payload::Schema(id))
                }
            },
        };
        Some((self.type_of(id, side), payload))
    }

    fn input(&self, id: StageId, mode: ChangelogMode) -> Option<Input> {
        let ((key, payload), (value, _)) = (self.side(id, Side::Key)?, self.side(id, Side::Value)?);
        let (mut stage, key) = (self.processor.stage(id), KeyType { value: key, payload, is_constant: false });
        // A query knows more about its result than its stages show.
        let queries = self.outputs.queries.borrow();
        if let Some(Ok(lowered)) = queries.get(&self.key_of(stage)).and_then(|query| query.lowered.as_ref()) {
            let own = &lowered.output.key;
            let key = if own.is_constant || own.value == Type::Unit { own.clone() } else { key };
            return Some(Input { key, value, ..lowered.output.clone() });
        }
        let mode = if matches!(stage.operation, Operation::Global { .. }) { Mode::Global } else { self.mode(mode) };
        while stage.operation.chooses() {
            stage = self.processor.stage(stage.inputs[0].value);
        }
        let history = if let Operation::Table { history, .. } = stage.operation { history } else { None };
        let times = stage.time.iter().map(|time| time.words().split('.').map(str::to_owned).collect()).collect();
        let is_key = |name: &str| match &stage.operation {
            Operation::KeyBy { key: Mapping::Expression(key), .. } => key.words() == crate::case::snake_case(name),
            Operation::Aggregate(aggregate) => aggregate.results.iter().any(|(field, outcome)| {
                field.is_some_and(|field| field.value == name)
                    && matches!(outcome, Outcome::Shared(it) if it.words() == "key")
            }),
            _ => false,
        };
        let members = self.scope.types.members(&value).into_iter();
        let key_fields =
            members.filter(|it| it.value == key.value && is_key(&it.name)).map(|it| (it.name, 0)).collect();
        Some(Input { key, value, mode, history, times, key_fields })
    }

    fn mode(&self, mode: ChangelogMode) -> Mode {
        let Some(updates) = mode.updates() else { return Mode::Stream };
        let aggregate = if let Operation::Aggregate(it) = &self.processor.stage(updates.origin).operation {
            Some(it)
        } else {
            None
        };
        match updates.row_key {
            _ if updates.retractions_lost_in.is_some() || aggregate.is_some_and(|it| it.window.is_some()) => {
                Mode::Updates
            }
            RowKey::Key if updates.is_queryable && aggregate.is_some() => {
                Mode::Groups { deletes: updates.deletion != Deletion::Never }
            }
            RowKey::Key if updates.is_queryable => Mode::Table,
            row_key => Mode::Rows { is_unique: row_key == RowKey::Key },
        }
    }

    fn target(&self, id: StageId) -> Target {
        let [key, value] = [Side::Key, Side::Value].map(|side| self.slots.required(self.slots.of(id, side)));
        let is_missing = |payload: Option<Payload>| payload.is_some_and(|payload| self.missing(payload).is_some());
        let (drafts_key, drafts_value) = (is_missing(key), is_missing(value));
        let mut readers =
            self.processor.flow.iter().filter(|it| it.inputs.iter().any(|input| input.value == id)).peekable();
        let stores_rows = readers.peek().is_some()
            && readers.all(|reader| match &reader.operation {
                Operation::Sink(sink) => sink.topics.iter().all(|topic| self.topology[topic.value].tombstones),
                Operation::Join(Join { within: None, .. }) => reader.inputs[1].value == id,
                operation => matches!(operation, Operation::Table { .. }),
            });
        let key = key.filter(|it| !drafts_key && *it != Payload::Nothing);
        Target {
            key: key.map(|it| KeyType { value: self.scope.seen(it), payload: Some(it), is_constant: false }),
            value: value.filter(|_| !drafts_value).map(|it| (self.scope.seen(it), it)),
            drafts_key,
            drafts_value,
            stores_rows,
        }
    }
}
