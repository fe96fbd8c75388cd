//! Groups the keys and values of a flow that must have the same type, and finds the type that each group requires.

use crate::internal::ir::{Mapping, Operation, Payload, Processor, Side, Stage, StageId, Topology};

/// A group of keys or values of one type, named by one of its members.
pub(super) type Slot = usize;

/// A union-find structure, with two members for each stage.
pub(super) struct Slots {
    parents: Vec<Slot>,
    required: Vec<Option<Payload>>,
}

/// The side of a record that a stage computes, if any.
pub(super) fn computed_side(stage: &Stage) -> Option<Side> {
    match &stage.operation {
        // Without `into`, a `key_by: key` keeps a key type that has no string form.
        Operation::KeyBy { key: Mapping::Expression(key), into }
            if into.location == key.location && into.value != Payload::String =>
        {
            None
        }
        Operation::KeyBy { .. } => Some(Side::Key),
        Operation::Map { .. }
        | Operation::FlatMap { .. }
        | Operation::Enrich(..)
        | Operation::Aggregate(_)
        | Operation::Join(_)
        | Operation::Process { .. }
        | Operation::Decide { .. } => Some(Side::Value),
        _ => None,
    }
}

fn member(stage: StageId, side: Side) -> Slot {
    2 * stage.0 + usize::from(side == Side::Value)
}

impl Slots {
    pub(super) fn new(
        topology: &Topology,
        processor: &Processor,
        lacks_type: impl Fn(&Stage) -> bool,
        is_query: impl Fn(&Stage) -> bool,
    ) -> Self {
        let count = 2 * processor.flow.len();
        let mut slots = Self { parents: (0..count).collect(), required: vec![None; count] };
        let (mut declared, mut of_sinks) = (Vec::new(), Vec::new());
        for (index, stage) in processor.flow.iter().enumerate() {
            for (side, payload) in [(Side::Key, stage.key), (Side::Value, stage.value)] {
                let own = member(StageId(index), side);
                if side == Side::Key && is_query(stage) {
                    continue;
                }
                if stage.inputs.is_empty() || computed_side(stage) == Some(side) {
                    declared.extend((stage.inputs.is_empty() || !lacks_type(stage)).then_some((own, payload)));
                    continue;
                }
                let inputs = match &stage.operation {
                    Operation::Join(join) if join.on.is_some() || join.is_global => &stage.inputs[..1],
                    Operation::Late => &processor.stage(stage.inputs[0].value).inputs,
                    _ => &stage.inputs,
                };
                for input in inputs {
                    slots.unite(member(input.value, side), own);
                }
                let mut written = stage.operation.sinks().iter().map(|topic| topology[topic.value].payload(side).value);
                let shared = written.next().filter(|first| written.all(|other| other == *first));
                let is_usable = |payload: &Payload| !matches!(payload, Payload::Nothing | Payload::OneOf(_));
                of_sinks.extend(shared.filter(is_usable).map(|payload| (own, payload)));
            }
        }
        for (own, payload) in declared.into_iter().chain(of_sinks) {
            let slot = slots.root(own);
            slots.required[slot].get_or_insert(payload);
        }
        slots
    }

    fn root(&self, mut slot: Slot) -> Slot {
        while self.parents[slot] != slot {
            slot = self.parents[slot];
        }
        slot
    }

    /// The earlier root stays the root, so a chain of stages has the depth 1.
    fn unite(&mut self, one: Slot, other: Slot) {
        let (one, other) = (self.root(one), self.root(other));
        self.parents[one.max(other)] = one.min(other);
    }

    pub(super) fn of(&self, stage: StageId, side: Side) -> Slot {
        self.root(member(stage, side))
    }

    /// The type that a stage of the group declares, or else that of a sink's topic.
    pub(super) fn required(&self, slot: Slot) -> Option<Payload> {
        self.required[slot]
    }
}
