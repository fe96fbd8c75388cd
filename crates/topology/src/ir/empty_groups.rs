//! Decides which aggregations can lose all rows of a group. Such a group is deleted, as in SQL.

use super::{ChangelogMode, Deletion, Operation, Processor, Stage, StageId};

impl Processor {
    /// Whether a stage is an aggregation that can retract the last row of a group. `modes` must cover all upstream
    /// stages.
    pub fn groups_can_become_empty(&self, stage: StageId, modes: &[ChangelogMode]) -> bool {
        let input = self.stage(stage).inputs.first().filter(|_| self.applies_retractions(stage, modes));
        let Some((input, updates)) = input.and_then(|input| Some((input.value, modes[input.value.0].updates()?)))
        else {
            return false;
        };
        let (origin, path) = (self.stage(updates.origin), || self.path_to_origin(input, updates));
        let keeps_keys = path().all(is_one_to_one) || path().all(|stage| stage.keeps_rows_of(origin));
        // The last condition covers an upstream aggregation over table rows, which also retracts a result that is out
        // of range.
        updates.deletion != Deletion::Never
            || !keeps_keys
            || self.merges_sessions(updates)
            || self.applies_retractions(updates.origin, modes)
    }
}

/// Whether a stage emits exactly one row for each input row, with the same key.
fn is_one_to_one(stage: &Stage) -> bool {
    matches!(stage.operation, Operation::Map { .. } | Operation::Peek { .. } | Operation::Suppress { .. })
}
