//! Decides which stages emit retractions.
//!
//! An aggregate can always retract its previous result, but that costs a second evaluation of every downstream stage
//! and larger records in repartition topics. Retractions are therefore emitted only where they change a result:
//!
//! * upstream of an aggregate or a join that applies them;
//! * upstream of a filter whose deletions reach a compacted topic or a table.

use std::collections::BTreeSet;

use super::{ChangelogMode, Deletion, Join, Operation, Processor, RowKey, Stage, StageId, Topology};

/// Where the updates of a flow carry the previous version of their row.
#[derive(Clone, Debug)]
pub struct Retractions {
    /// The changelog mode of each stage.
    pub modes: Vec<ChangelogMode>,
    emits: Vec<bool>,
    consumes: Vec<bool>,
    stores_deletions: Vec<bool>,
}

impl Retractions {
    /// Whether a stage emits the previous version of a row with each update.
    pub fn are_emitted_by(&self, stage: StageId) -> bool {
        self.emits[stage.0]
    }

    /// Whether a stage reads the previous version of a row with each update.
    pub fn are_consumed_by(&self, stage: StageId) -> bool {
        self.consumes[stage.0]
    }

    /// Whether a tombstone that reaches a stage is eventually written to a compacted topic or a table.
    pub fn stores_deletions(&self, stage: StageId) -> bool {
        self.stores_deletions[stage.0]
    }
}

impl Topology {
    /// Where the flow of a processor needs retractions.
    pub fn retractions(&self, processor: &Processor) -> Retractions {
        let (modes, stores_deletions) = (processor.changelog_modes(), self.stores_deletions(processor));
        let (mut emits, mut consumes) = (vec![false; modes.len()], vec![false; modes.len()]);
        for (index, stage) in processor.flow.iter().enumerate().rev() {
            let updates = modes[index].retractable();
            emits[index] |= updates.is_some_and(|updates| {
                let deletes = updates.deletion == Deletion::Tombstone && stores_deletions[index];
                match stage.operation {
                    _ if updates.is_table => true,
                    Operation::Join(_) => true,
                    Operation::Filter { .. } | Operation::Else | Operation::KeyBy { .. } | Operation::Merge => deletes,
                    // An aggregate drops the tombstones of its input, but emits one when it deletes a group. Check
                    // whether a reader stores that deletion.
                    Operation::Aggregate(_) => {
                        let reads = |reader: &Stage| reader.inputs.iter().any(|input| input.value.0 == index);
                        let mut readers = processor.flow.iter().zip(&stores_deletions);
                        updates.deletion == Deletion::Tombstone
                            && readers.any(|(reader, stores)| *stores && reads(reader))
                    }
                    Operation::Suppress { .. } => {
                        updates.row_key == RowKey::Window && processor.merges_sessions(updates)
                    }
                    _ => false,
                }
            });
            consumes[index] = match stage.operation {
                Operation::Aggregate(_) => processor.applies_retractions(StageId(index), &modes),
                Operation::Table { .. } | Operation::Global { .. } => false,
                _ => emits[index],
            };
            for input in stage.inputs.iter().filter(|_| consumes[index]) {
                emits[input.value.0] = true;
            }
        }
        // A filter and its `else` split one update, so the `else` needs retractions exactly if the filter emits them.
        for (index, stage) in processor.flow.iter().enumerate() {
            if let (Operation::Else, Some(filter)) = (&stage.operation, stage.inputs.first()) {
                (emits[index], consumes[index]) = (emits[filter.value.0], emits[filter.value.0]);
            }
        }
        Retractions { modes, emits, consumes, stores_deletions }
    }

    fn stores_deletions(&self, processor: &Processor) -> Vec<bool> {
        let mut stores = vec![false; processor.flow.len()];
        for (index, stage) in processor.flow.iter().enumerate().rev() {
            stores[index] = match &stage.operation {
                Operation::Sink(sink) => sink.topics.iter().any(|topic| self[topic.value].tombstones),
                Operation::Table { .. } => true,
                Operation::Aggregate(_)
                | Operation::FlatMap { .. }
                | Operation::Process { .. }
                | Operation::Late
                | Operation::Join(Join { within: Some(_), .. }) => false,
                _ => stores[index],
            };
            // Only the `from` side of a join determines the keys of its result.
            let inputs = if let Operation::Join(_) = stage.operation { &stage.inputs[..1] } else { &stage.inputs[..] };
            for input in inputs {
                stores[input.value.0] |= stores[index];
            }
        }
        stores
    }
}

impl Processor {
    /// The stages that store the rows of `stage`. That is `stage` itself unless it is a view ([`Stage::is_view`]), and
    /// otherwise the nearest upstream stages that are not views.
    pub fn stores_of(&self, stage: StageId) -> BTreeSet<StageId> {
        let mut stages = self.walk_back(stage, Stage::is_view);
        stages.retain(|stage| !self.stage(*stage).is_view());
        stages
    }
}

impl Stage {
    /// Whether the stage is a view of updating inputs: its rows for a key can be computed from its inputs' rows for
    /// that key.
    pub fn is_view(&self) -> bool {
        self.operation.chooses()
            || matches!(
                self.operation,
                Operation::Map { .. }
                    | Operation::Merge
                    | Operation::Join(Join { within: None, on: None, is_global: false, .. })
            )
    }
}
