//! Generates the source records. Some of them are out of order, so that they can reach a closed window.

use super::engine::SOURCE;
use super::flow::{AMOUNTS_PER_KEY, KEYS, MAX_RECORDS};
use crate::record::owned::OwnedRecord;
use crate::streams::tests::simulation::world::World;

const START_TIME: i64 = 1_000_000;
/// The event times of the last records. Each closes all earlier windows.
pub(super) const CLOSING_TIMES: [i64; 2] = [START_TIME + 20_000, START_TIME + 30_000];

pub(super) type Records = Vec<(&'static str, OwnedRecord)>;

#[derive(Default)]
pub(super) struct Traffic {
    /// The event time of each record so far.
    times: Vec<i64>,
}

impl Traffic {
    pub(super) fn draw(&mut self, rng: &World, count: usize) -> Records {
        let record = |index| {
            let latest = self.times.iter().copied().max().unwrap_or(START_TIME);
            // Only the first records after a migration can reach the windows that have closed just before it.
            let is_delayed = rng.below(if index < 2 { 2 } else { 8 }) == 0;
            let time = latest + rng.within(if is_delayed { -250..0 } else { 0..110 });
            // One key is hot, so that its records are often combined.
            let keys = if rng.below(2) == 0 { 1 } else { KEYS };
            self.record(rng.within(0..rng.partitions.into()), time, rng.within(0..keys * AMOUNTS_PER_KEY))
        };
        (0..count).map(record).collect()
    }

    /// Records that pass every filter, and reach every key and partition.
    pub(super) fn closing(&mut self, world: &World) -> Records {
        let all = CLOSING_TIMES.into_iter().flat_map(|time| (0..KEYS).map(move |key| (time, key)));
        all.map(|(time, key)| self.record(key % i64::from(world.partitions), time, key * AMOUNTS_PER_KEY + 1)).collect()
    }

    /// How far the record with this value is behind the latest earlier one.
    pub(super) fn lateness(&self, value: i64) -> i64 {
        let number = (value % MAX_RECORDS) as usize;
        self.times[..=number].iter().map(|time| time - self.times[number]).max().unwrap_or(0)
    }

    fn record(&mut self, partition: i64, time: i64, amount: i64) -> (&'static str, OwnedRecord) {
        let number = self.times.len() as i64;
        assert!(number < MAX_RECORDS, "each record needs its own bit");
        self.times.push(time);
        let record = OwnedRecord {
            partition: partition as i32,
            timestamp: Some(time),
            key: Some(partition.to_string().into_bytes()),
            value: Some((amount * MAX_RECORDS + number).to_be_bytes().to_vec()),
            ..OwnedRecord::default()
        };
        (SOURCE.name(), record)
    }
}
