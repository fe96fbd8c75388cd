//! Which stages of a flow give the rows of a table, where others give one record after the other.
//!
//! A record says something new. A row takes the place of the one that its key had before, so whoever reads rows has to know what
//! that was: a row that no longer passes a filter is gone behind it, and a total has to be rid of the old value.

use super::{Join, Operation, Processor, Sink, Stage, StageId};

/// What the records of a stage are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gives {
    /// Each says something new.
    Records,
    /// What a key has from then on, or that it has nothing any more.
    Rows,
    /// Rows by new keys, of which each can have several.
    Groups,
}

impl Processor {
    /// What each stage gives.
    pub fn gives(&self) -> Vec<Gives> {
        let mut all: Vec<Gives> = Vec::with_capacity(self.flow.len());
        for stage in &self.flow {
            let input = |position: usize| stage.inputs.get(position).map_or(Gives::Records, |input| all[input.value.0]);
            let gives = match &stage.operation {
                Operation::Table { .. } | Operation::Global { .. } => Gives::Rows,
                Operation::Filter { .. } | Operation::Else | Operation::Peek { .. } | Operation::Map { .. } => input(0),
                Operation::KeyBy { .. } if input(0) != Gives::Records => Gives::Groups,
                Operation::Join(Join { within: None, is_global: false, .. })
                    if [input(0), input(1)] == [Gives::Rows; 2] =>
                {
                    Gives::Rows
                }
                _ => Gives::Records,
            };
            all.push(gives);
        }
        all
    }

    /// Whether a record that a sink writes takes the place of the one before it with the same key. Where several sinks write a
    /// topic, or the partition is not that of the key, the one before may say something else.
    pub fn writes_updates(&self, sink: StageId) -> bool {
        let Stage { operation: Operation::Sink(Sink { topics, partition: None, .. }), inputs, .. } = self.stage(sink)
        else {
            return false;
        };
        let written = self.flow.iter().flat_map(|stage| stage.operation.sinks());
        let is_alone =
            written.filter(|other| topics.iter().any(|own| own.value == other.value)).count() == topics.len();
        is_alone && inputs.first().is_some_and(|input| self.gives_updates(input.value))
    }

    /// Whether what a stage gives for a key is its new value.
    fn gives_updates(&self, stage: StageId) -> bool {
        let Stage { operation, inputs, .. } = self.stage(stage);
        match operation {
            Operation::Table { .. } => true,
            Operation::Aggregate(aggregate) => aggregate.window.is_none(),
            Operation::Filter { .. }
            | Operation::Else
            | Operation::Peek { .. }
            | Operation::Map { .. }
            | Operation::Suppress { .. } => inputs.first().is_some_and(|input| self.gives_updates(input.value)),
            Operation::Join(Join { within: None, .. }) => self.gives()[stage.0] == Gives::Rows,
            _ => false,
        }
    }

    /// Whether a stage is an aggregate that takes back what a row was when it changes.
    pub fn adds_up_rows(&self, stage: StageId) -> bool {
        matches!(self.stage(stage).operation, Operation::Aggregate(_)) && self.follows_rows(stage, &self.gives())
    }

    /// Whether a stage has to know what a row was before: `gives` is what those give that it reads `from`.
    pub fn follows_rows(&self, stage: StageId, gives: &[Gives]) -> bool {
        let Stage { operation, inputs, .. } = self.stage(stage);
        let reads = inputs.first().map_or(Gives::Records, |input| gives[input.value.0]);
        match operation {
            Operation::Filter { .. }
            | Operation::Else
            | Operation::Peek { .. }
            | Operation::Map { .. }
            | Operation::KeyBy { .. }
            | Operation::Aggregate(_) => reads != Gives::Records,
            Operation::Join(_) => gives[stage.0] == Gives::Rows,
            _ => false,
        }
    }
}
