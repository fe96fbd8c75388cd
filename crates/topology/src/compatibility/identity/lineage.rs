//! Computes the digest of a lineage: the stages that an old row passes through when it is retracted, starting at the
//! stores that hold the row.
//!
//! The digest covers the names of stores. It ignores the names of stateless stages, the order of the fields of a
//! mapping, and the order of the inputs of a `merge`. Changelogs record the digest, so the hashed strings must never
//! change.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow::{self, Break, Continue};

use codec::state_identity::{digest, references, tokens};

use super::{Analysis, Renames, function_name, identifier};
use crate::expression::Expression;
use crate::internal::ir::{Aggregate, Deletion, Function, Mapping, Operation, Outcome, Payload, Stage, StageId};
use crate::source::Spanned;

/// The part of a stage's output that an edit must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Need {
    /// The set of keys that have a row.
    Keys,
    /// The keys and their values.
    Values,
}

pub(super) struct Lineage<'a, 't> {
    analysis: &'a Analysis<'t>,
    renames: &'a Renames,
    known: BTreeMap<(StageId, Need), Option<String>>,
    /// Whether a rekeying stage is included even if no deletion passes through it.
    follows_new_keys: bool,
    /// Whether the lineage includes a rekeying stage.
    pub(super) is_rekeyed: bool,
    /// The name and the digest of each included stage, in topological order.
    pub(super) steps: Vec<(String, String)>,
    pub(super) stores: BTreeSet<StageId>,
    /// The included expressions, each with its stage.
    pub(super) expressions: Vec<(StageId, &'t Expression)>,
}

/// A stage whose digest depends on those of its inputs.
struct Visit<'t> {
    inputs: &'t [Spanned<StageId>],
    input_need: Need,
    /// What the stage adds to the digest; `None` if it only forwards the rows that are needed.
    definition: Option<String>,
}

impl<'a, 't> Lineage<'a, 't> {
    pub(super) fn new(analysis: &'a Analysis<'t>, renames: &'a Renames) -> Self {
        let (known, steps, stores, expressions) = (BTreeMap::new(), Vec::new(), BTreeSet::new(), Vec::new());
        Self { analysis, renames, known, follows_new_keys: false, is_rekeyed: false, steps, stores, expressions }
    }

    /// The digest of the stages that determine which keys reach a stage; `None` unless an upstream stage rekeys rows
    /// without forwarding their deletions.
    pub(super) fn new_keys(&mut self, id: StageId) -> Option<String> {
        self.follows_new_keys = true;
        let inputs = self.inputs(id, Need::Keys);
        inputs.filter(|_| self.is_rekeyed)
    }

    /// The digest of the inputs of a stage; `None` if they are append-only.
    pub(super) fn inputs(&mut self, id: StageId, need: Need) -> Option<String> {
        self.combined(id, &self.stage(id).inputs, need)
    }

    fn combined(&mut self, id: StageId, inputs: &[Spanned<StageId>], need: Need) -> Option<String> {
        let mut inputs: Vec<String> = inputs.iter().filter_map(|input| self.rows(input.value, need)).collect();
        if self.stage(id).operation.is_merge() {
            inputs.sort_unstable();
        }
        if inputs.len() > 1 { Some(digest(inputs)) } else { inputs.pop() }
    }

    /// The digest of an aggregation that applies retractions, with its input.
    pub(super) fn retracting(&mut self, id: StageId, aggregate: &'t Aggregate) -> String {
        let input = self.inputs(id, Need::Values).unwrap_or_default();
        let functions = self.results(id, aggregate, |outcome| outcome.input().map(|_| parts(outcome).collect()));
        // An upstream aggregation deletes rows only with a `ttl`, and the accumulator needs more state for deletions.
        let mut stores = self.stores.iter().map(|store| self.stage(*store));
        let expires = stores.any(|store| store.ttl.is_some() && matches!(store.operation, Operation::Aggregate(_)));
        let input = if expires { digest(["ttl", &input]) } else { input };
        self.step(id, [functions.unwrap_or_default(), input])
    }

    /// The digest of the inputs that an aggregation stores only as hashes or ranks, if there are any.
    pub(super) fn compared(&mut self, id: StageId, aggregate: &'t Aggregate) -> Option<String> {
        let functions = self.results(id, aggregate, |outcome| match outcome {
            Outcome::Function { function: Function::CountDistinct, argument, .. } => Some(vec![argument.as_ref()]),
            Outcome::Function { ranking: Some(ranking), .. } => Some(vec![Some(&ranking.by)]),
            _ => None,
        })?;
        // Only primitive input types are added to the digest, because the field types of a row are recorded with its
        // schema.
        let reads_event = self.expressions.iter().any(|(_, expression)| tokens(&expression.text).contains(&"event"));
        let inputs = self.analysis.processor.inputs(self.stage(id)).filter(|_| reads_event);
        let types: BTreeSet<&str> = inputs.filter_map(|input| input.value.primitive_name()).collect();
        Some(self.step(id, [functions, digest(types)]))
    }

    /// The digest of the stages that determine which keys of a foreign-key join have a row, and which rows of the right
    /// table those keys subscribe to.
    pub(super) fn foreign_key_join(&mut self, id: StageId) -> Option<String> {
        let (stage, Analysis { topology, processor, .. }) = (self.stage(id), self.analysis);
        let (Operation::Join(join), [left, right]) = (&stage.operation, &stage.inputs[..]) else { return None };
        let inputs = digest([self.rows(left.value, Need::Values)?, self.rows(right.value, Need::Keys)?]);
        // Without schema ids, a subscription identifies its row by a hash of the encoded row, so the digest must cover
        // the row's Protobuf or JSON schema.
        let schemas = topology.schemas_of(processor.stage(left.value).value).into_iter().map(|id| &topology[id]);
        let hashed = schemas.filter(|schema| schema.avro_root().is_none() && !topology.frames_rows(processor));
        let (hashed, on) =
            (digest(hashed.map(|schema| schema.document.normalized())), self.expression(id, join.on.as_ref()?));
        Some(self.step(id, [format!("{:?}", join.kind.value), on, hashed, inputs]))
    }

    /// The digest of a stage's output. The search is iterative, so that a deep flow cannot overflow the stack.
    fn rows(&mut self, id: StageId, need: Need) -> Option<String> {
        let mut open = vec![(id, need, None)];
        while let Some((id, need, visit)) = open.pop() {
            let rows = match visit {
                None if self.known.contains_key(&(id, need)) => continue,
                None => match self.visit(id, need) {
                    Break(rows) => rows,
                    Continue(visit) => {
                        let (inputs, input_need) = (visit.inputs, visit.input_need);
                        open.push((id, need, Some(visit)));
                        open.extend(inputs.iter().rev().map(|input| (input.value, input_need, None)));
                        continue;
                    }
                },
                Some(Visit { inputs, input_need, definition: None }) => self.combined(id, inputs, input_need),
                Some(Visit { inputs, input_need, definition: Some(definition) }) => {
                    let inputs = self.combined(id, inputs, input_need).unwrap_or_default();
                    Some(self.step(id, [self.stage(id).operation.word().to_owned(), definition, inputs]))
                }
            };
            self.known.insert((id, need), rows);
        }
        self.known[&(id, need)].clone()
    }

    /// Breaks with the digest of a stage's output, if that needs none of its inputs.
    fn visit(&mut self, id: StageId, need: Need) -> ControlFlow<Option<String>, Visit<'t>> {
        if self.analysis.retractions.modes[id.0].updates().is_none() {
            return Break(None);
        }
        let stage = self.stage(id);
        if stage.operation.has_state() {
            self.stores.insert(id);
        }
        let deletion = self.analysis.retractions.modes[id.0].retractable().map(|updates| updates.deletion);
        let keeps_key = matches!(&stage.operation, Operation::KeyBy { key: Mapping::Expression(key), .. }
            if key.words() == "key" && self.stage(stage.inputs[0].value).key == stage.key);
        let makes_keys = !keeps_key && matches!(stage.operation, Operation::KeyBy { .. } | Operation::FlatMap { .. });
        let mut only_forwards = need == Need::Keys && deletion != Some(Deletion::Tombstone);
        if only_forwards && makes_keys && self.follows_new_keys {
            (only_forwards, self.is_rekeyed) = (false, true);
        }
        let forwarding = |inputs| Continue(Visit { inputs, input_need: need, definition: None });
        let (definition, input_need) = match (&stage.operation, need) {
            // A store retracts its stored rows however they were computed, so the lineage ends here.
            (Operation::Aggregate(aggregate), Need::Values) => {
                let results = self.results(id, aggregate, |outcome| match outcome {
                    Outcome::Shared(expression) => Some(vec![Some(expression)]),
                    Outcome::Function { .. } => Some(Vec::new()),
                });
                return Break(Some(self.step(id, [stage.origin().to_string(), results.unwrap_or_default()])));
            }
            (operation, _) if has_rows(operation) => {
                return Break(Some(self.step(id, [stage.origin().to_string()])));
            }
            (Operation::Global { .. }, _) => return Break(None),
            // A stage whose deletions are hidden emits no tombstones, so no deletion depends on it.
            _ if only_forwards && deletion == Some(Deletion::Hidden) && !self.follows_new_keys => return Break(None),
            // A stage that only forwards keys deletes no row itself, so only its input counts. For a join, that is the
            // left input.
            (Operation::Join(_), _) if only_forwards => return forwarding(&stage.inputs[..1]),
            _ if only_forwards || keeps_key => return forwarding(&stage.inputs),
            (Operation::Suppress { .. }, Need::Values) => (stage.origin().to_string(), need),
            (Operation::KeyBy { key: mapping @ Mapping::Expression(key), into }, Need::Keys)
                if self.follows_new_keys && reads_only_key(key) =>
            {
                (self.mapping(id, mapping, into.value), Need::Keys)
            }
            (Operation::Map { mapping, into }, Need::Values) | (Operation::KeyBy { key: mapping, into }, _) => {
                (self.mapping(id, mapping, into.value), Need::Values)
            }
            (Operation::Filter { predicate: expression } | Operation::FlatMap { values: expression, .. }, _) => {
                (self.expression(id, expression), Need::Values)
            }
            (Operation::Else, _) => (String::new(), Need::Values),
            (Operation::Join(join), Need::Values) => {
                (format!("{:?} {}", join.kind.value, self.mapping(id, &join.mapping, join.into.value)), need)
            }
            (Operation::Join(join), Need::Keys) => (format!("{:?}", join.kind.value), need),
            _ => return forwarding(&stage.inputs),
        };
        Continue(Visit { inputs: &stage.inputs, input_need, definition: Some(definition) })
    }

    /// The digest of an aggregation's results, with the expressions that `chosen` returns for each. A result is skipped
    /// if `chosen` returns `None`; if all are skipped, there is no digest.
    fn results(
        &mut self,
        id: StageId,
        aggregate: &'t Aggregate,
        chosen: fn(&'t Outcome) -> Option<Vec<Option<&'t Expression>>>,
    ) -> Option<String> {
        let mut results = BTreeSet::new();
        for (field, outcome) in aggregate.results.iter() {
            let Some(parts) = chosen(outcome) else { continue };
            let parts = digest(parts.into_iter().map(|part| part.map_or_default(|part| self.expression(id, part))));
            let name = field.map_or_default(|field| identifier(&field.value));
            results.insert(digest([self.renamed(&name), function_name(outcome), &parts]));
        }
        (!results.is_empty()).then(|| digest(results))
    }

    fn mapping(&mut self, id: StageId, mapping: &'t Mapping, into: Payload) -> String {
        let mut parts = BTreeSet::from([into.primitive_name().unwrap_or_default().to_owned()]);
        match mapping {
            Mapping::Expression(expression) => drop(parts.insert(self.expression(id, expression))),
            Mapping::Fields(fields) => {
                for field in fields {
                    let (name, value) = (identifier(&field.field.value), self.expression(id, &field.expression));
                    parts.insert(digest([self.renamed(&name), &value]));
                }
            }
        }
        digest(parts)
    }

    fn expression(&mut self, id: StageId, expression: &'t Expression) -> String {
        self.expressions.push((id, expression));
        digest(tokens(&expression.text).into_iter().map(|token| self.renamed(token)))
    }

    fn renamed<'n>(&'n self, name: &'n str) -> &'n str {
        self.renames.get(name).map_or(name, String::as_str)
    }

    fn step<const N: usize>(&mut self, id: StageId, parts: [String; N]) -> String {
        let digest = digest(parts);
        self.steps.push((self.stage(id).name.to_string(), digest.clone()));
        digest
    }

    fn stage(&self, id: StageId) -> &'t Stage {
        self.analysis.processor.stage(id)
    }
}

/// Whether a stage stores the current rows of its output.
pub(super) fn has_rows(operation: &Operation) -> bool {
    matches!(operation, Operation::Aggregate(_) | Operation::Table { .. }) || operation.refers()
}

/// The expressions of an aggregate function, in fixed positions: argument, `merge`, `remove`, `filter` and rank.
pub(super) fn parts(outcome: &Outcome) -> impl Iterator<Item = Option<&Expression>> {
    let parts = match outcome {
        Outcome::Function { argument, merge, remove, filter, ranking, .. } => {
            let rank = ranking.as_ref().map(|ranking| &ranking.by);
            [argument.as_ref(), merge.as_ref(), remove.as_ref(), filter.as_ref(), rank]
        }
        Outcome::Shared(_) => [None; 5],
    };
    parts.into_iter()
}

/// Whether the only variables that an expression reads are `key` and `window`.
fn reads_only_key(expression: &Expression) -> bool {
    references(&tokens(&expression.text))
        .iter()
        .all(|(name, is_called)| *is_called || matches!(*name, "key" | "window"))
}
