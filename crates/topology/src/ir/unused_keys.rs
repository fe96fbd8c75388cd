//! Finds the source topics whose keys a flow replaces or forwards without using them. Their records may have null keys.

use std::collections::BTreeMap;

use super::{Join, Operation, Payload, Processor, Stage, Then, TopicId, Topology};
use crate::expression::Used;

impl Processor {
    /// A copy of the processor in which each stage whose key is unused has the key type [`Payload::Nothing`].
    #[must_use]
    pub fn without_unused_keys(&self) -> Self {
        self.without_keys(&self.ignoring_keys(forwards_key))
    }

    /// A copy of the processor in which the selected stages have the key type [`Payload::Nothing`].
    #[must_use]
    pub fn without_keys(&self, is_selected: &[bool]) -> Self {
        let mut processor = self.clone();
        for (stage, _) in processor.flow.iter_mut().zip(is_selected).filter(|(_, is_selected)| **is_selected) {
            stage.key = Payload::Nothing;
        }
        processor
    }

    /// For each stage, whether it and all stages that share its key are `indifferent` to that key.
    fn ignoring_keys(&self, indifferent: impl Fn(&Stage) -> bool) -> Vec<bool> {
        let mut is_unused: Vec<bool> = self.flow.iter().map(indifferent).collect();
        // Connected stages must agree on whether the key is used, and so must all sources of one topic.
        let mut dependents: Vec<Vec<usize>> = vec![Vec::new(); self.flow.len()];
        let mut first_sources = BTreeMap::new();
        for (index, stage) in self.flow.iter().enumerate() {
            let replaces_key = matches!(stage.operation, Operation::KeyBy { .. }) && !mentions_key(stage);
            dependents[index].extend(stage.inputs.iter().filter(|_| !replaces_key).map(|input| input.value.0));
            let inputs = if let Operation::Join(_) = stage.operation { &stage.inputs[..1] } else { &stage.inputs[..] };
            for input in inputs {
                dependents[input.value.0].push(index);
            }
            if let Some(topic) = stage.operation.source() {
                let first = *first_sources.entry(topic.value).or_insert(index);
                dependents[first].push(index);
                dependents[index].push(first);
            }
        }
        let mut open: Vec<usize> = (0..is_unused.len()).filter(|index| !is_unused[*index]).collect();
        while let Some(index) = open.pop() {
            open.extend(dependents[index].iter().filter(|other| std::mem::take(&mut is_unused[**other])));
        }
        is_unused
    }
}

impl Topology {
    /// For each stage of a flow without unused keys, whether its key is only written to sinks, and so may be null.
    pub fn optional_keys(&self, processor: &Processor) -> Vec<bool> {
        // A flow that sets failed records aside shields generated readers, which a null key could stop.
        let is_shielded = |id: TopicId| {
            let mut generated = self.services.iter().filter(|service| service.has_generated_code());
            processor.reading.on_error.then != Then::Stop
                && !self[id].has_null_keys()
                && generated.any(|service| service.reads().any(|read| read.value == id))
        };
        // A compacted topic has no null keys.
        let accepts_null = |id: TopicId, key: Payload| {
            let topic = &self[id];
            let is_converted = matches!(topic.key.value, Payload::OneOf(_)) && topic.key.value != key;
            !topic.tombstones && !is_converted && !is_shielded(id)
        };
        processor.ignoring_keys(|stage| match (&stage.operation, stage.inputs.first()) {
            (Operation::Sink(sink), Some(input)) => {
                let key = processor.stage(input.value).key;
                !mentions_key(stage) && sink.topics.iter().all(|topic| accepts_null(topic.value, key))
            }
            (Operation::Source { topic }, _) if self[topic.value].tombstones => false,
            _ => stage.key != Payload::Nothing && forwards_key(stage),
        })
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
