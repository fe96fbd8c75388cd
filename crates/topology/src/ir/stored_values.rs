//! Decides when `min`, `max`, `count_distinct`, `min_by` and `max_by` store all their inputs to support retraction.
//!
//! Storing the values costs state for every row. It is avoided where earlier versions of a row cannot change the
//! result, as in the `max` of a count.

use super::{
    Aggregate, ChangelogMode, Deletion, Function, Mapping, Operation, Outcome, Processor, RowKey, Stage, StageId,
    Updates, Window,
};
use crate::case::snake_case;
use crate::expression::Expression;

impl Processor {
    /// Whether an aggregate function stores all its input values, so that it can find the next result when the current
    /// one is retracted.
    pub fn stores_all_values(&self, stage: StageId, outcome: &Outcome) -> bool {
        self.stores_all(stage, outcome, &self.changelog_modes())
    }

    /// The index of a non-nullable result that has no value once all rows of its group are retracted. If there is one,
    /// an empty group has no output row, even if its state is still stored.
    pub fn deletes_empty_groups(&self, stage: StageId, modes: &[ChangelogMode]) -> Option<usize> {
        let Operation::Aggregate(Aggregate { results, nullable_fields, .. }) = &self.stage(stage).operation else {
            return None;
        };
        results.iter().position(|(field, outcome)| {
            field.is_none_or(|field| !nullable_fields.contains(&field.value))
                && outcome.typed_as().is_some_and(Function::needs_a_record)
                && self.stores_all(stage, outcome, modes)
        })
    }

    /// As [`stores_all_values`](Self::stores_all_values), with the changelog modes of the flow.
    pub fn stores_all(&self, stage: StageId, outcome: &Outcome, modes: &[ChangelogMode]) -> bool {
        let is_ranked = matches!(outcome, Outcome::Function { ranking: Some(_), .. });
        (is_ranked || self.needs_all_values(stage, outcome, modes)) && self.applies_retractions(stage, modes)
    }

    /// Whether a result is a `min`, `max` or `count_distinct` that would be wrong unless earlier versions of a row are
    /// retracted.
    pub(super) fn needs_all_values(&self, stage: StageId, outcome: &Outcome, modes: &[ChangelogMode]) -> bool {
        outcome.typed_as().is_some_and(Function::retracts_with_all_values)
            && !self.ignores_earlier_versions(stage, outcome, modes)
    }

    /// Whether a function gives the same result even if the earlier versions of each row are never retracted.
    pub(crate) fn ignores_earlier_versions(&self, stage: StageId, outcome: &Outcome, modes: &[ChangelogMode]) -> bool {
        let Outcome::Function { function, input, argument, filter: None, .. } = outcome else { return false };
        let input = self.stage(stage).inputs[*input].value;
        let Some(updates) = modes[input.0].updates() else { return false };
        let origin = self.stage(updates.origin);
        let is_unchanged = self.path_to_origin(input, updates).all(|stage| match stage.operation {
            Operation::Map { .. } => *function == Function::Last && updates.row_key != RowKey::Regrouped,
            _ => stage.keeps_rows_of(origin),
        });
        let argument = argument.as_ref().map_or_default(Expression::words);
        let argument = argument.strip_prefix("event.").unwrap_or(&argument);
        let source = origin.functions().find(|(name, _)| *name == argument).map(|(_, function)| function);
        let is_monotonic = matches!(
            (function, source),
            (Function::Max, Some(Function::Count | Function::CountDistinct | Function::Max))
                | (Function::Min, Some(Function::Min))
        );
        // The results of an upstream aggregate that applies retractions are not monotonic.
        let only_adds = || !self.applies_retractions(updates.origin, modes);
        // If an upstream window spans two windows of this stage, the first of them would keep an intermediate result.
        let is_split =
            origin.window().and(self.stage(stage).window()).is_some_and(|window| !updates.stay_within(window));
        is_unchanged
            && !is_split
            && updates.deletion == Deletion::Never
            && (*function == Function::Last || (is_monotonic && only_adds()))
    }

    /// The stages from `stage` upstream to the origin of its `updates`, excluding the origin.
    pub(crate) fn path_to_origin(&self, stage: StageId, updates: Updates) -> impl Iterator<Item = &Stage> {
        let stages = std::iter::once((stage, self.stage(stage))).chain(self.upstream(self.stage(stage)));
        stages.take_while(move |(id, _)| *id != updates.origin).map(|(_, stage)| stage)
    }
}

impl Stage {
    /// Its window, if it is a windowed aggregation.
    pub(crate) fn window(&self) -> Option<&Window> {
        if let Operation::Aggregate(aggregate) = &self.operation { aggregate.window.as_ref() } else { None }
    }

    /// The aggregate functions of the stage, by the names of their results in downstream expressions.
    pub(crate) fn functions(&self) -> impl Iterator<Item = (&str, Function)> {
        let aggregate = if let Operation::Aggregate(aggregate) = &self.operation { Some(aggregate) } else { None };
        aggregate.into_iter().flat_map(|aggregate| aggregate.results.iter()).filter_map(|(field, outcome)| {
            let Outcome::Function { function, .. } = outcome else { return None };
            Some((field.map_or("event", |field| field.value.as_str()), *function))
        })
    }

    /// Whether the stage forwards every row of `aggregate` unchanged, and gives all versions of a row the same key.
    pub(crate) fn keeps_rows_of(&self, aggregate: &Self) -> bool {
        let is_constant = |key: &Expression| {
            let mut words = key.text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
            words.all(|word| {
                word != "event"
                    && aggregate.functions().all(|(name, _)| snake_case(name).trim_start_matches("r#") != word)
            })
        };
        match &self.operation {
            Operation::Peek { .. } | Operation::Suppress { .. } => true,
            Operation::KeyBy { key: Mapping::Expression(key), .. } => is_constant(key),
            Operation::KeyBy { key: Mapping::Fields(fields), .. } => {
                fields.iter().all(|field| is_constant(&field.expression))
            }
            _ => false,
        }
    }
}
