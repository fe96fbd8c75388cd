//! Finds the downstream stages that each stage calls.

use std::collections::BTreeSet;

use topology::internal::ir::{Join, Operation, StageId};

use super::{Flow, Reader, StageProperties};

impl Flow<'_> {
    /// Finds the readers of each stage, in the order in which they are called.
    pub(super) fn connect(&mut self) {
        let repartitions = self.processor.repartitions();
        for (index, stage) in self.processor.flow.iter().enumerate().rev() {
            if !stage.operation.is_an_end() && !self.has_downstream(index) {
                continue;
            }
            if self.subscribes(index) {
                for store in self.schedule.subscriptions(StageId(index)) {
                    self.properties[store.0].readers.push(Reader {
                        stage: index,
                        position: 0,
                        subscription: Some(store.0),
                    });
                }
                continue;
            }
            // A stream-table join looks the table up, and is not called when the table changes.
            let looks_up = matches!(stage.operation, Operation::Join(Join { within: None, .. }))
                && !self.consumes_retractions(index);
            for (position, input) in stage.inputs.iter().enumerate().take(if looks_up { 1 } else { usize::MAX }).rev() {
                let position = if stage.operation.is_merge() { 0 } else { position };
                let is_repartitioned =
                    repartitions.get(&input.value).is_some_and(|readers| readers.contains(&StageId(index)));
                let StageProperties { readers, repartitioned, side_outputs, .. } = &mut self.properties[input.value.0];
                let readers = match is_repartitioned {
                    _ if stage.operation.is_left_out() => side_outputs,
                    true => repartitioned,
                    false => readers,
                };
                readers.push(Reader { stage: index, position, subscription: None });
            }
        }
        for StageProperties { readers, repartitioned, side_outputs, .. } in &mut self.properties {
            for readers in [readers, repartitioned, side_outputs] {
                self.schedule.sort(readers, |reader| StageId(reader.stage));
            }
        }
    }

    /// The stages downstream of `stage`. The search continues only past those for which `passes` is true.
    pub(super) fn reached_from(&self, stage: usize, passes: impl Fn(&Operation) -> bool) -> BTreeSet<usize> {
        let (mut reached, mut open) = (BTreeSet::new(), vec![stage]);
        while let Some(stage) = open.pop() {
            let new = self.properties[stage].declared_readers.iter().filter(|reader| reached.insert(**reader));
            open.extend(new.filter(|reader| passes(&self.processor.flow[**reader].operation)));
        }
        reached
    }
}
