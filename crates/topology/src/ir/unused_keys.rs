//! Finds the source topics whose keys a flow replaces without using them. Their records may have null keys.

use super::{Join, Operation, Payload, Processor, Stage, StageId};
use crate::expression::Used;

impl Processor {
    /// A copy of the processor in which each stage whose key is unused has the key type [`Payload::Nothing`].
    #[must_use]
    pub fn without_unused_keys(&self) -> Self {
        let mut is_unused: Vec<bool> = self.flow.iter().map(forwards_key).collect();
        // Propagate until nothing changes: connected stages must agree on whether the key is used, and so must all
        // sources of one topic.
        while let Some(index) =
            (0..is_unused.len()).find(|index| is_unused[*index] && self.needs_key(*index, &is_unused))
        {
            is_unused[index] = false;
        }
        let mut processor = self.clone();
        for (stage, _) in processor.flow.iter_mut().zip(is_unused).filter(|(_, is_unused)| *is_unused) {
            stage.key = Payload::Nothing;
        }
        processor
    }

    fn needs_key(&self, index: usize, is_unused: &[bool]) -> bool {
        let stage = &self.flow[index];
        let topic = |stage: &Stage| stage.operation.source().map(|topic| topic.value);
        let needs = |(other, is_unused): (&Stage, &bool)| {
            let is_reader = other.inputs.iter().any(|input| input.value == StageId(index));
            let replaces_key = matches!(other.operation, Operation::KeyBy { .. }) && !mentions_key(other);
            !is_unused && ((is_reader && !replaces_key) || (topic(stage).is_some() && topic(other) == topic(stage)))
        };
        let inputs = if let Operation::Join(_) = stage.operation { &stage.inputs[..1] } else { &stage.inputs[..] };
        inputs.iter().any(|input| !is_unused[input.value.0]) || self.flow.iter().zip(is_unused).any(needs)
    }
}

/// Whether a stage forwards its key without using it.
fn forwards_key(stage: &Stage) -> bool {
    let is_stateless = matches!(
        stage.operation,
        Operation::Source { .. }
            | Operation::Map { .. }
            | Operation::FlatMap { .. }
            | Operation::Merge
            | Operation::Join(Join { is_global: true, on: Some(_), .. })
    );
    (is_stateless || stage.operation.chooses()) && !mentions_key(stage)
}

fn mentions_key(stage: &Stage) -> bool {
    let expressions = stage.expressions();
    expressions
        .iter()
        .any(|(expression, _)| expression.parse().ok().is_none_or(|syntax| Used::of(&syntax).contains("key")))
}
