//! Sorts the stages of a flow topologically.

use indexmap::IndexMap;

use super::super::declared::is_spelling;
use super::super::fields::{Field, list};
use super::stage::Draft;
use super::{Scope, results};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{Operation, Stage, StageId, Topic};
use crate::name::StageName;
use crate::source::Spanned;
use crate::syntax::Value;

/// The stages by name. A broken stage has no draft.
pub(super) type Drafts<'t> = IndexMap<&'t str, (Value<'t>, Option<Draft<'t>>)>;

/// The state of a draft in the depth-first search.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Waiting,
    /// On the current path.
    Visiting,
    Placed(StageId),
    /// The stage or one of its inputs is broken.
    Broken,
}

/// A stage on the current path.
struct Step {
    stage: usize,
    /// Its unvisited inputs, in reverse order.
    left: Vec<usize>,
}

/// Sorts every stage after its inputs.
pub(super) struct Order<'s, 't> {
    drafts: &'s Drafts<'t>,
    scope: &'s Scope<'s, 't>,
    findings: &'s mut Findings,
    states: Vec<State>,
    stages: Vec<Stage>,
}

impl<'s, 't> Order<'s, 't> {
    pub(super) fn new(drafts: &'s Drafts<'t>, scope: &'s Scope<'s, 't>, findings: &'s mut Findings) -> Self {
        let states = vec![State::Waiting; drafts.len()];
        Self { drafts, scope, findings, states, stages: Vec::with_capacity(drafts.len()) }
    }

    pub(super) fn run(mut self) -> Vec<Stage> {
        for start in 0..self.drafts.len() {
            self.follow(start);
        }
        self.stages
    }

    /// Visits a stage after all its inputs. The search is iterative, so that a deep flow cannot overflow the stack.
    fn follow(&mut self, start: usize) {
        if self.states[start] != State::Waiting {
            return;
        }
        let mut path = vec![self.enter(start)];
        while let Some(step) = path.last_mut() {
            let Some(next) = step.left.pop() else {
                let stage = step.stage;
                path.pop();
                self.states[stage] = self.place(stage);
                continue;
            };
            match self.states[next] {
                State::Waiting => path.push(self.enter(next)),
                State::Visiting => {
                    let begin = path.iter().position(|step| step.stage == next).unwrap_or_default();
                    let members: Vec<usize> = path[begin..].iter().map(|step| step.stage).collect();
                    self.report_cycle(&members);
                }
                State::Placed(_) | State::Broken => {}
            }
        }
    }

    /// Starts visiting a stage: resolves its inputs, and reports each unknown name.
    fn enter(&mut self, stage: usize) -> Step {
        self.states[stage] = State::Visiting;
        let draft = self.drafts.get_index(stage).and_then(|(_, (_, draft))| draft.as_ref());
        let inputs = draft.into_iter().flat_map(|draft| &draft.inputs);
        let mut left: Vec<usize> = inputs.filter_map(|input| self.upstream(input)).collect();
        left.reverse();
        Step { stage, left }
    }

    /// The stage that an input names. Reports an unknown name.
    fn upstream(&mut self, input: &Field<'t>) -> Option<usize> {
        let name = input.text("the name of a stage", self.findings)?;
        let found = self.drafts.get_index_of(name.value);
        if found.is_none() {
            self.report_unresolved(input, name.value);
        }
        found
    }

    /// Adds a stage to the flow, if it and all its inputs are valid.
    fn place(&mut self, index: usize) -> State {
        let Some(stage) = self.stage(index) else { return State::Broken };
        let Some((_, (_, Some(draft)))) = self.drafts.get_index(index) else { return State::Broken };
        let result = draft.result.clone().and_then(|map| self.result_stage(&stage, map));
        self.stages.extend([stage].into_iter().chain(result));
        // The stage stays in the flow, so that `lint` reports the errors in its expressions.
        if draft.is_untyped { State::Broken } else { State::Placed(StageId(self.stages.len() - 1)) }
    }

    /// The `map` that follows an aggregation, which is the next stage to be added.
    fn result_stage(&self, aggregation: &Stage, operation: Operation) -> Option<Stage> {
        let Operation::Map { into, .. } = &operation else { return None };
        let name = |name: &StageName| results::stage_name(name.as_str()).parse().ok();
        Some(Stage {
            name: name(&aggregation.name)?,
            was: aggregation.was.as_ref().and_then(|was| Some(Spanned::new(name(&was.value)?, was.location))),
            inputs: vec![Spanned::new(StageId(self.stages.len()), aggregation.declared)],
            value: into.value,
            ttl: None,
            operation,
            ..aggregation.clone()
        })
    }

    fn stage(&mut self, index: usize) -> Option<Stage> {
        let (_, (_, draft)) = self.drafts.get_index(index)?;
        let draft = draft.as_ref()?;
        let inputs = draft.inputs.iter().map(|input| self.input(draft, input)).collect::<Option<Vec<_>>>()?;
        let passed = inputs.first().map(|input| &self.stages[input.value.0]).map(|stage| (stage.key, stage.value));
        if draft.operation.is_merge() && !self.scope.outputs.has_placeholders() {
            self.check_same_types(draft, &inputs)?;
        }
        let mut operation = draft.operation.clone();
        if let Some(passed) = passed {
            super::mapping::keep_key_type(&mut operation, passed, self.scope.contracts);
        }
        let (key, value) = match (&operation, passed) {
            (
                Operation::Source { topic } | Operation::Table { topic: Some(topic), .. } | Operation::Global { topic },
                _,
            ) => {
                let Topic { key, value, .. } = &self.scope.topics[topic.value.index()];
                (key.value, value.value)
            }
            (
                Operation::Map { into, .. } | Operation::FlatMap { into, .. } | Operation::Process { into, .. },
                Some((key, _)),
            ) => (key, into.value),
            (Operation::Aggregate(aggregate), Some((key, _))) => (key, aggregate.into.value),
            (Operation::Enrich(enrich, _), Some((key, _))) => (key, enrich.into.value),
            (Operation::Join(join), Some((key, _))) => (key, join.into.value),
            // Late records have the types of the aggregate's input.
            (Operation::Late, Some(passed)) => {
                let read = self.stages[inputs.first()?.value.0].inputs.first();
                read.map_or(passed, |read| (self.stages[read.value.0].key, self.stages[read.value.0].value))
            }
            (Operation::KeyBy { into, .. }, Some((_, value))) => (into.value, value),
            (
                Operation::Table { topic: None, .. }
                | Operation::ToStream
                | Operation::Filter { .. }
                | Operation::Else
                | Operation::Peek { .. }
                | Operation::Merge
                | Operation::Dedupe { .. }
                | Operation::Suppress { .. }
                | Operation::Repartition
                | Operation::Reorder { .. }
                | Operation::Decide { .. }
                | Operation::Sink(_),
                Some(passed),
            ) => passed,
            (_, None) => return None,
        };
        let was = draft.was.clone();
        if let (Operation::Join(join), Some(other)) = (&mut operation, inputs.get(1)) {
            join.is_global = matches!(self.stages[other.value.0].operation, Operation::Global { .. });
        }
        let (name, time, headers) = (draft.name.clone(), draft.time.clone(), draft.headers.clone());
        let (declared, ttl) = (draft.declared, draft.ttl.clone());
        Some(Stage { name, declared, was, inputs, operation, time, ttl, headers, key, value })
    }

    /// Reports a `merge` of stages with different key or value types.
    fn check_same_types(&mut self, draft: &Draft<'t>, inputs: &[Spanned<StageId>]) -> Option<()> {
        let first = &self.stages[inputs.first()?.value.0];
        let other = inputs.iter().find(|input| {
            let stage = &self.stages[input.value.0];
            (stage.key, stage.value) != (first.key, first.value)
        });
        let Some(other) = other else { return Some(()) };
        let stage = &self.stages[other.value.0];
        let what = if stage.value == first.value { "key types" } else { "value types" };
        let message = format!("`merge` of stage `{}` has inputs with different {what}", draft.name);
        self.findings.push(
            Diagnostic::error("flow::merge-mismatch", message)
                .label(other.location, format!("the type of `{}`", stage.name))
                .label(inputs[0].location, format!("differs from the type of `{}`", first.name))
                .note("Downstream stages need one key type and one value type.")
                .help("convert the inputs to one type with a `map` or a `key_by` first"),
        );
        None
    }

    /// The stage that an input of a draft names, if it is in the flow and emits records.
    fn input(&mut self, draft: &Draft<'t>, input: &Field<'t>) -> Option<Spanned<StageId>> {
        let (index, _, (_, read)) = self.drafts.get_full(input.value.text())?;
        let State::Placed(id) = self.states[index] else { return None };
        // Late records leave an aggregation before its `map`.
        let is_before_map = matches!(draft.operation, Operation::Late) && read.as_ref()?.result.is_some();
        let id = StageId(id.0.checked_sub(is_before_map.into())?);
        let stage = &self.stages[id.0];
        if let Operation::Sink(_) = stage.operation {
            let message = format!("stage `{}` reads `{}`, which is a sink", draft.name, stage.name);
            let finding = input.point(Diagnostic::error("flow::reads-sink", message), "a sink emits no records");
            let finding = finding.label(stage.declared, "the sink");
            self.findings.push(finding.help("read the sink's input stage instead"));
            return None;
        }
        Some(Spanned::new(id, input.location()))
    }

    fn report_cycle(&mut self, members: &[usize]) {
        const SHOWN: usize = 6;
        let stages: Vec<_> = members.iter().filter_map(|index| self.drafts.get_index(*index)).collect();
        let names: Vec<_> = stages.iter().map(|(name, _)| **name).collect();
        let message = match names[..] {
            [only] => format!("stage `{only}` reads itself"),
            _ => format!("stages {} form a cycle", list(&names[..names.len().min(SHOWN)])),
        };
        let mut finding = Diagnostic::error("flow::cycle", message)
            .note("Records flow from sources to sinks, so no record would ever reach a stage in the cycle.")
            .help("change one of the stages to read a source, or a stage downstream of a source");
        let next = names.iter().cycle().skip(1);
        for ((name, (_, draft)), next) in stages.iter().zip(next).take(SHOWN) {
            let inputs = draft.iter().flat_map(|draft| &draft.inputs);
            for input in inputs.filter(|input| input.value.text() == *next) {
                finding = finding.label(input.location(), format!("`{name}` reads `{next}`"));
            }
        }
        self.findings.push(finding);
    }

    fn report_unresolved(&mut self, from: &Field<'t>, name: &str) {
        let finding = Diagnostic::error("reference::unresolved", format!("stage `{name}` is not declared"));
        let finding = from.point(finding, "no such stage");
        let nearest = self.findings.nearest(name, self.drafts.keys().copied());
        let finding = match nearest.and_then(|nearest| self.drafts.get(nearest)) {
            _ if self.scope.declared.place(name).is_some() => finding
                .note("`from` names a stage of this flow. To read a topic, add a `source` stage.")
                .help(format!("add the stage `{name}: {{ source: {name} }}`")),
            Some((key, _)) => {
                let finding = finding.label(key.location(), format!("`{}` is declared here", key.text()));
                let finding = finding.help(format!("did you mean `{}`?", key.text()));
                if is_spelling(name, key.text()) { finding.fix(from.location(), key.text()) } else { finding }
            }
            None => finding.help("write the name of another stage of this flow"),
        };
        self.findings.push_absence(finding);
    }
}
