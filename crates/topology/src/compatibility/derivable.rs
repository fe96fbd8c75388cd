//! Finds the branches of a flow whose state and output are a function of the current rows of one store.
//!
//! A migration recomputes such a branch by passing each stored row through it once, in any order.

use std::collections::BTreeSet;

use codec::internal::reported::{DERIVABLE, DERIVED_FROM, READS_VALUES, record};
use codec::state_identity::{Dependency, DependencyKind, digest, tokens};

use super::identity::StateIdentities;
use crate::internal::ir::{
    Aggregate, Function, Operation, Outcome, Part, Processor, RecordContext, Retractions, RowKey, Service, Sink, Stage,
    StageId, Topology,
};

/// A stage that reads a table or an unwindowed aggregation, with all stages downstream of it.
#[derive(Clone, Debug)]
pub struct DerivableBranch {
    /// The store whose rows determine the results. It is in no derivable branch itself.
    pub base: StageId,
    /// The stage that reads `base`.
    pub first: StageId,
    /// That stage and those downstream of it.
    pub stages: BTreeSet<StageId>,
}

struct Search<'t> {
    processor: &'t Processor,
    topology: &'t Topology,
    retractions: Retractions,
    parts: Vec<Part>,
    /// The stages whose internal topics are read in event-time order.
    shuffled: Vec<StageId>,
    /// The compacted topics that no other service writes.
    tables: Vec<&'t str>,
}

/// The branches of a processor that a migration can recompute. No stage is in two of them.
pub fn derivable_branches(topology: &Topology, service: &Service) -> Vec<DerivableBranch> {
    let Some(processor) = service.processor().filter(|processor| processor.has_state() && !service.is_aggregate())
    else {
        return Vec::new();
    };
    let search = Search {
        processor,
        topology,
        retractions: topology.retractions(processor),
        parts: processor.parts(),
        shuffled: processor.event_time().shuffles.iter().map(|shuffle| shuffle.role.stage()).collect(),
        tables: topology.rebuilt_tables(service),
    };
    let mut branches: Vec<DerivableBranch> = Vec::new();
    for first in (0..processor.flow.len()).map(StageId) {
        if !branches.iter().any(|branch| branch.stages.contains(&first)) {
            branches.extend(search.branch(first));
        }
    }
    branches
}

/// Records in each identity what its store is derived from, or which of its dependencies are derived from it.
pub(super) fn mark(all: &mut StateIdentities, processor: &Processor, branches: &[DerivableBranch]) {
    for (id, identity) in all {
        if let Some(branch) = branches.iter().find(|branch| branch.stages.contains(id)) {
            let base = processor.stage(branch.base);
            record(identity, DERIVED_FROM, vec![(base.name.to_string(), base.origin().to_string())]);
        }
        let stages = branches.iter().filter(|branch| branch.base == *id).flat_map(|branch| &branch.stages);
        let stages: Vec<&str> = stages.map(|stage| processor.stage(*stage).name.as_str()).collect();
        let derivable = identity.dependencies.iter().filter(|(_, one)| stages.contains(&one.stage.as_str()));
        let need = |one: &Dependency| if reads_values(one, processor.stage(*id)) { READS_VALUES } else { "" };
        let derivable: Vec<_> = derivable.map(|(name, one)| (name.clone(), need(one).to_owned())).collect();
        if !derivable.is_empty() {
            record(identity, DERIVABLE, derivable);
        }
    }
}

/// Whether a retraction or a deletion depends on the values of a store's old rows. The step of a lineage that needs only
/// their keys has the digest of the stage's name.
pub(super) fn reads_values(dependency: &Dependency, store: &Stage) -> bool {
    let only_keys = digest([store.origin().to_string()]);
    matches!(dependency.kind, DependencyKind::Retractions | DependencyKind::Deletions)
        && dependency.steps.iter().any(|(name, step)| name == store.name.as_str() && *step != only_keys)
}

impl Search<'_> {
    fn branch(&self, first: StageId) -> Option<DerivableBranch> {
        let base = self.processor.stage(first).inputs.first()?.value;
        let has_rows = matches!(
            self.processor.stage(base).operation,
            Operation::Table { history: None, .. } | Operation::Aggregate(Aggregate { window: None, .. })
        );
        self.parts.iter().find(|part| has_rows && part.stages.contains(&base) && part.stages.contains(&first))?;
        let mut stages = BTreeSet::from([first]);
        for (index, stage) in self.processor.flow.iter().enumerate() {
            if stage.inputs.iter().any(|input| stages.contains(&input.value)) {
                stages.insert(StageId(index));
            }
        }
        // The sub-topology of a derived store starts empty, so it must have no other stage.
        let is_separate = |part: &Part| {
            part.stages.iter().all(|id| stages.contains(id))
                || !part.stages.iter().any(|id| stages.contains(id) && self.processor.stage(*id).operation.has_state())
        };
        let is_derivable = stages.iter().all(|id| self.depends_only_on_rows(*id)) && self.parts.iter().all(is_separate);
        is_derivable.then_some(DerivableBranch { base, first, stages })
    }

    fn depends_only_on_rows(&self, id: StageId) -> bool {
        let stage = self.processor.stage(id);
        let [input] = &stage.inputs[..] else { return false };
        let Some(updates) = self.retractions.modes[input.value.0].retractable() else { return false };
        if uses_time_or_headers(stage) || self.shuffled.contains(&id) {
            return false;
        }
        match &stage.operation {
            Operation::Filter { .. }
            | Operation::Else
            | Operation::Map { .. }
            | Operation::FlatMap { .. }
            | Operation::KeyBy { .. } => true,
            Operation::Aggregate(Aggregate { window: None, results, .. }) => {
                self.retractions.are_consumed_by(id) && results.iter().all(|(_, outcome)| self.forgets(id, outcome))
            }
            Operation::Sink(Sink { topics, choice: None, partition: None }) => {
                let [topic] = &topics[..] else { return false };
                let written = self.processor.flow.iter().flat_map(|other| other.operation.sinks());
                updates.row_key == RowKey::Key
                    && self.topology[topic.value].key.value == self.processor.stage(input.value).key
                    && self.tables.contains(&self.topology[topic.value].name.as_str())
                    && written.filter(|other| other.value == topic.value).count() == 1
            }
            _ => false,
        }
    }

    /// Whether the result of a function depends neither on retracted rows nor on the order of the rows.
    fn forgets(&self, id: StageId, outcome: &Outcome) -> bool {
        let Outcome::Function { function, .. } = outcome else { return true };
        matches!(function, Function::Count | Function::Sum | Function::Average | Function::MinBy | Function::MaxBy)
            || (function.retracts_with_all_values() && self.processor.stores_all_values(id, outcome))
    }
}

/// Whether a stage needs more of a record than its key and value, or writes more.
fn uses_time_or_headers(stage: &Stage) -> bool {
    let mut words = stage.expressions().into_iter().flat_map(|(expression, _)| tokens(&expression.text));
    !stage.headers.is_empty() || words.any(|word| [RecordContext::TIME, "header"].contains(&word))
}
