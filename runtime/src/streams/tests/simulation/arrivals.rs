//! When the records of live input reach the cluster: each up to `max_producer_delay` after it was created.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::world::World;
use crate::record::owned::OwnedRecord;

/// The `max_producer_delay` of every simulated processor.
pub(super) const PRODUCER_DELAY: Duration = Duration::from_millis(DELAY as u64);
const DELAY: usize = 500;

#[derive(Default)]
pub(super) struct Arrivals {
    /// In the order of their arrival.
    records: VecDeque<(Duration, &'static str, OwnedRecord)>,
    /// For how long a run continues once everything is processed, because an idle partition can still follow its peers.
    pub(super) aftermath: Duration,
}

/// The producer of one partition.
struct Writer {
    /// It sends a batch at every multiple of this many milliseconds.
    linger: usize,
    /// When its last record has arrived, which the next one cannot overtake.
    last: usize,
}

impl Arrivals {
    /// Schedules records that are created in this order.
    pub(super) fn draw(dice: &World, input: Vec<(&'static str, OwnedRecord)>) -> Self {
        let (mut created, mut writers, mut records) = (0, BTreeMap::new(), Vec::new());
        for (topic, record) in input {
            let is_lull = dice.below(25) == 0;
            created += if is_lull { DELAY + dice.below(2 * DELAY) } else { dice.below(40) };
            let new = || Writer { linger: [1, DELAY / 5, DELAY][dice.below(3)], last: 0 };
            let writer = writers.entry((topic, record.partition)).or_insert_with(new);
            let is_retried = dice.below(10) == 0;
            let sent = if is_retried { created + DELAY } else { created.next_multiple_of(writer.linger) };
            writer.last = writer.last.max(sent);
            records.push((Duration::from_millis(writer.last as u64), topic, record));
        }
        records.sort_by_key(|(arrival, ..)| *arrival);
        Self { records: records.into(), aftermath: 3 * PRODUCER_DELAY }
    }

    pub(super) fn write_due(&mut self, world: &World) {
        while let Some((_, topic, record)) = self.records.pop_front_if(|(arrival, ..)| *arrival <= world.elapsed()) {
            world.broker().append(topic, record, None);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }
}
