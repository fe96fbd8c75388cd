//! Which of the stages that read a record gets it first.
//!
//! That is the order of the flow, unless the record is both put into a table and joined with it. The table comes first then, so
//! that the result does not depend on how the stages are listed in the manifest.

use std::collections::BTreeSet;

use topology::ir::{Gives, Operation, Processor, StageId};

use super::Reader;

/// A join of a stream with a table that the flow makes itself, by the stages that lead to each side.
pub(super) struct Lookup {
    /// With the join.
    stream: BTreeSet<StageId>,
    table: BTreeSet<StageId>,
}

pub(super) fn lookups(processor: &Processor, gives: &[Gives]) -> Vec<Lookup> {
    let is_made = |id: &StageId| matches!(processor.stage(*id).operation, Operation::Table { topic: None, .. });
    let lookup = |index: usize| {
        let stage = &processor.flow[index];
        let (Operation::Join(_), [stream, table]) = (&stage.operation, &stage.inputs[..]) else { return None };
        if gives[index] != Gives::Records || gives[table.value.0] != Gives::Rows {
            return None;
        }
        let (mut stream, table) = (processor.leading_to(stream.value), processor.leading_to(table.value));
        stream.insert(StageId(index));
        table.iter().any(is_made).then_some(Lookup { stream, table })
    };
    (0..processor.flow.len()).filter_map(lookup).collect()
}

/// Moves each reader behind those that fill a table which it looks into. Where two wait for each other, the first stays first.
pub(super) fn tables_first(readers: &mut [Reader], lookups: &[Lookup]) {
    let waits_for = |one: &Reader, other: &Reader| {
        let [one, other] = [one, other].map(|reader| StageId(reader.stage));
        one != other && lookups.iter().any(|lookup| lookup.stream.contains(&one) && lookup.table.contains(&other))
    };
    for first in (0..readers.len()).take_while(|_| !lookups.is_empty()) {
        let left = &mut readers[first..];
        let free = left.iter().position(|one| !left.iter().any(|other| waits_for(one, other)));
        left[..=free.unwrap_or_default()].rotate_right(1);
    }
}
