//! Compares the output of a stage with the batch reference, ignoring differences that dropped records explain.
//!
//! An aggregation ignores a late record, so the reference omits that record too. Any other dropped record may be
//! missing from the results that it belongs to, but must not affect other results.

use std::ops::RangeInclusive;

use crate::DropReason;
use crate::streams::tests::simulation::batch::{Operator, evaluate};
use crate::streams::tests::simulation::event::Event;

#[derive(Debug, Default)]
pub(super) struct StageOutput {
    pub(super) emitted: Vec<Event>,
    pub(super) dropped: Vec<(DropReason, Event)>,
}

/// The emitted and the expected events that have to be equal, in event-time order.
pub(super) fn unexplained(
    operator: Operator,
    input: &[Event],
    side: &[Event],
    output: &StageOutput,
) -> [Vec<Event>; 2] {
    let (mut input, mut incomplete) = (input.to_vec(), Vec::new());
    for (reason, event) in &output.dropped {
        if *reason == DropReason::Late && !matches!(operator, Operator::Join { .. }) {
            let position = input.iter().position(|other| other == event);
            input.swap_remove(position.expect("a stage drops only its input, and each record once"));
        } else {
            incomplete.push(event);
        }
    }
    let affected: Vec<_> = incomplete.into_iter().map(|event| (&event.key, reach(operator, &input, event))).collect();
    [output.emitted.clone(), evaluate(operator, &input, side)].map(|mut events| {
        events.retain(|event| !affected.iter().any(|(key, times)| **key == event.key && times.contains(&event.time)));
        events.sort();
        events
    })
}

/// The event times of the results that a record can affect.
fn reach(operator: Operator, input: &[Event], record: &Event) -> RangeInclusive<i64> {
    let around = |distance: i64| record.time - distance..=record.time + distance;
    match operator {
        Operator::Window { size, every } if every < size => around(size - 1),
        // The last window of a record starts 1 ms after that record.
        Operator::Sliding(size) => around(size + 1),
        Operator::Join { before, after, .. } => around(before.max(after)),
        Operator::Session(gap) => {
            let mut times: Vec<i64> =
                input.iter().filter(|other| other.key == record.key).map(|other| other.time).collect();
            times.sort_unstable();
            let mut sessions = times.chunk_by(|earlier, later| later - earlier <= gap);
            let session = sessions.find(|session| session.contains(&record.time)).expect("the record is in the input");
            session[0]..=session[session.len() - 1]
        }
        _ => panic!("{operator:?} cannot lose a part of {record:?}"),
    }
}
