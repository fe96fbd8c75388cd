//! Derives from the changelog modes which stages emit tables, and which stages need the previous versions of table
//! rows.

use super::{ChangelogMode, Operation, Processor, RowKey, Sink, Stage, StageId};

/// Whether the output of a stage is a table that comes from `table` or `to_table`. Unlike [`ChangelogMode`], it treats
/// the updates of aggregates as plain records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gives {
    /// A stream, or the updates of an aggregate.
    Records,
    /// One row per key.
    Rows,
    /// The rows of a table under new keys, which several rows can share.
    Groups,
}

impl From<ChangelogMode> for Gives {
    fn from(mode: ChangelogMode) -> Self {
        match mode.updates().filter(|updates| updates.is_table) {
            None => Self::Records,
            Some(updates) if updates.row_key == RowKey::Key => Self::Rows,
            Some(_) => Self::Groups,
        }
    }
}

impl Processor {
    /// For each stage, whether its output is a declared table.
    pub fn gives(&self) -> Vec<Gives> {
        self.changelog_modes().into_iter().map(Gives::from).collect()
    }

    /// Whether a record that a sink writes replaces the previous record with the same key. That does not hold if several sinks
    /// write the topic, or if the sink chooses the partition.
    pub fn writes_updates(&self, sink: StageId) -> bool {
        let Stage { operation: Operation::Sink(Sink { topics, partition: None, .. }), inputs, .. } = self.stage(sink)
        else {
            return false;
        };
        let written = self.flow.iter().flat_map(|stage| stage.operation.sinks());
        let is_alone =
            written.filter(|other| topics.iter().any(|own| own.value == other.value)).count() == topics.len();
        let updates = || self.changelog_modes()[inputs.first()?.value.0].retractable();
        is_alone && updates().is_some_and(|updates| updates.row_key == RowKey::Key)
    }

    /// Whether a stage is an aggregate that retracts the previous version of a row when the row changes.
    pub fn adds_up_rows(&self, stage: StageId) -> bool {
        self.applies_retractions(stage, &self.changelog_modes())
    }

    /// Whether a stage reads the previous versions of a declared table's rows. To include the updates of aggregates,
    /// use [`Retractions::are_consumed_by`](super::Retractions::are_consumed_by).
    pub fn follows_rows(&self, stage: StageId, gives: &[Gives]) -> bool {
        let Stage { operation, inputs, .. } = self.stage(stage);
        match operation {
            Operation::Table { .. } | Operation::Global { .. } => false,
            Operation::Aggregate(_) => inputs.first().is_some_and(|input| gives[input.value.0] != Gives::Records),
            _ => gives[stage.0] != Gives::Records,
        }
    }
}
