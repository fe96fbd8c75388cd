//! The source records of a random pipeline.

use super::engine::{MAIN, SIDE};
use super::graph::{Pipeline, Side};
use crate::record::owned::OwnedRecord;
use crate::streams::tests::simulation::event::Event;
use crate::streams::tests::simulation::world::World;

/// How many records the sources have, at most.
const RECORDS: usize = 70;
/// The event time of the first record, and a time at which all windows have closed.
const START: i64 = 1_000_000;
const END: i64 = 2_000_000;

/// The records of both sources in the order in which they are created, each with its topic and partition.
pub(super) struct Input(Vec<(&'static str, i32, Event)>);

/// Whether a record with this key only advances the watermark.
pub(super) fn is_closing(key: &str) -> bool {
    key.is_empty()
}

/// The record that closes all windows of a partition.
pub(super) fn closing_record(partition: i32) -> OwnedRecord {
    record(partition, &closing(END))
}

fn closing(time: i64) -> Event {
    Event { time, key: String::new(), value: 0 }
}

fn record(partition: i32, event: &Event) -> OwnedRecord {
    let (key, value) = (Some(event.key.clone().into_bytes()), Some(event.value.to_be_bytes().to_vec()));
    OwnedRecord { partition, timestamp: Some(event.time), key, value, ..OwnedRecord::default() }
}

impl Input {
    /// Generates the input. Some records come from a producer whose clock is an hour ahead.
    pub(super) fn draw(rng: &World, world: &World, pipeline: &Pipeline) -> Self {
        let has_side = pipeline.side.is_some_and(|(_, side)| side != Side::Loop);
        // With few keys, some partitions never receive a record.
        let (keys, mut time, mut records) = (1 + rng.below(8), START, Vec::new());
        for _ in 0..20 + rng.below(RECORDS - 20) {
            time += rng.within(1..if rng.below(12) == 0 { 1500 } else { 40 });
            let topic = if has_side && rng.below(5) < 2 { SIDE.name() } else { MAIN.name() };
            let (key, late) = (format!("k{}", rng.below(keys)), rng.within(0..pipeline.disorder + 1));
            let partition = world.partition_of(Some(key.as_bytes()));
            records.push((topic, partition, Event { time: time - late, key, value: rng.within(0..50) }));
        }
        let all = |topic: &'static str| (0..world.partitions).map(move |partition| (topic, partition));
        let mut closed: Vec<_> = records.iter().map(|(topic, partition, _)| (*topic, *partition)).collect();
        // Close all partitions, because unmatched join records hold back the watermark even if one side is empty.
        if let Some((0, Side::Repartitioned | Side::Loop) | (_, Side::Direct)) = pipeline.side {
            closed.extend(all(MAIN.name()).chain(all(SIDE.name()).filter(|_| has_side)));
        }
        // Sometimes close only partition 0. The others follow it if their tasks write a repartition topic.
        if rng.below(3) == 0 {
            closed.clear();
        }
        closed.extend(all(MAIN.name()).filter(|(_, partition)| *partition == 0 || pipeline.chain == Some(1)));
        closed.sort_unstable();
        closed.dedup();
        for _ in 0..rng.below(3) {
            let (topic, ..) = records[rng.below(records.len())];
            let ahead = closing(crate::record::time::now() + 3_600_000);
            records.insert(rng.below(records.len()), (topic, rng.below(world.partitions as usize) as i32, ahead));
        }
        records.extend(closed.into_iter().map(|(topic, partition)| (topic, partition, closing(END))));
        Self(records)
    }

    pub(super) fn events(&self, topic: &str) -> Vec<Event> {
        let own = self.0.iter().filter(|(of, _, event)| *of == topic && !is_closing(&event.key));
        own.map(|(.., event)| event.clone()).collect()
    }

    pub(super) fn records(&self) -> Vec<(&'static str, OwnedRecord)> {
        self.0.iter().map(|(topic, partition, event)| (*topic, record(*partition, event))).collect()
    }
}
