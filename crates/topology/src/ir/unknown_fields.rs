//! Finds the values that a flow only routes, and which can therefore keep what their schema does not declare.

use schema::Format;

use super::{Operation, Processor, Stage, StageId, Topology};

/// What a sink does with the undeclared JSON properties and unknown Protobuf fields of a value that no stage has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnknownFields {
    /// It writes the bytes of the input.
    Keep,
    /// It encodes the value again.
    Drop,
}

impl Topology {
    /// The sources whose original bytes a sink writes: those with only filters, branches and merges on a path to it.
    pub fn routed_sources(&self, processor: &Processor, stage: &Stage) -> Vec<StageId> {
        match processor.unknown_fields.unwrap_or(self.service_defaults.unknown_fields) {
            UnknownFields::Keep => self.unchanged_sources(processor, stage),
            UnknownFields::Drop => Vec::new(),
        }
    }

    /// Whether `unknown_fields` has an effect on a processor.
    pub(crate) fn routes_unknown_fields(&self, processor: &Processor) -> bool {
        processor.flow.iter().any(|stage| !self.unchanged_sources(processor, stage).is_empty())
    }

    fn unchanged_sources(&self, processor: &Processor, sink: &Stage) -> Vec<StageId> {
        let (Operation::Sink(_), Some(input)) = (&sink.operation, sink.inputs.first().map(|input| input.value)) else {
            return Vec::new();
        };
        // Avro has no unknown fields without the writer's schema.
        if self.schemas_of(processor.stage(input).value).into_iter().all(|id| self[id].format() == Format::Avro) {
            return Vec::new();
        }
        // Every stage comes after its inputs.
        let mut reached = vec![false; processor.flow.len()];
        reached[input.0] = true;
        let mut sources = Vec::new();
        for (index, stage) in processor.flow.iter().enumerate().rev() {
            match &stage.operation {
                _ if !reached[index] => {}
                Operation::Source { .. } => sources.push(StageId(index)),
                operation if operation.chooses() || operation.is_merge() => {
                    stage.inputs.iter().for_each(|input| reached[input.value.0] = true);
                }
                _ => {}
            }
        }
        sources
    }
}
