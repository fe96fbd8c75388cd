//! Watermarks under adversarial schedules: drawn flows with several repartitions have to equal the [`batch`](super::batch)
//! reference, stage by stage, with no late record.
//!
//! A flow is up to three sub-topologies with a `key_by` between them. One stage may have a second input, which is read directly,
//! through a repartition, or in a loop from the flow's own source. `engine` builds the flow as generated code would.

mod engine;

use std::collections::BTreeMap;
use std::sync::Arc;

use super::arrivals::Arrivals;
use super::batch::{Operator, evaluate};
use super::event::Event;
use super::world::{Fault, World};
use super::{OwnedRecord, Simulation, outputs, with_seeds};

/// How many flows are simulated.
const FLOWS: u64 = 40;
/// How many records the sources have, at most.
const RECORDS: usize = 70;
/// The event time of the first record.
const START: i64 = 1_000_000;
/// The value of a record that only advances the watermark.
const CLOSING: i64 = -1;

#[derive(Clone, Debug, Default)]
struct Pipeline {
    /// The stages of each sub-topology. Only the first may have none.
    levels: Vec<Vec<Operator>>,
    /// The sub-topology with a second input, and how that gets there.
    side: Option<(usize, Side)>,
    /// By how much each source partition is out of order, and the grace period of every stage.
    disorder: i64,
    /// Whether the flow declares its watermarks. Without that it runs as it did in `d97618be`.
    has_watermarks: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Direct,
    Repartitioned,
    /// The main source again, with new keys.
    Loop,
}

fn below(dice: &World, limit: usize) -> i64 {
    dice.below(limit) as i64
}

impl Pipeline {
    fn draw(dice: &World) -> Self {
        let disorder = if dice.below(4) == 0 { 1 + below(dice, 150) } else { 0 };
        let mut new = Self { disorder, has_watermarks: true, ..Self::default() };
        // Whether events have distinct times and arrive in their order, which dedupe, timers and lookups need to be defined.
        let mut is_ordered = disorder == 0;
        for level in 0..2 + dice.below(2) {
            let count = if level == 0 { dice.below(3) } else { 1 + dice.below(2) };
            let mut stages = Vec::new();
            while stages.len() < count {
                let operator = new.draw_operator(dice, level, is_ordered);
                // A sub-topology downstream of a repartition has state.
                if matches!(operator, Operator::Filter(_)) && stages.is_empty() {
                    continue;
                }
                is_ordered &= matches!(operator, Operator::Filter(_) | Operator::Dedupe(_) | Operator::Lookup);
                stages.push(operator);
            }
            new.levels.push(stages);
        }
        new
    }

    fn draw_operator(&mut self, dice: &World, level: usize, is_ordered: bool) -> Operator {
        let size = 20 + below(dice, 300);
        match dice.below(11) {
            0 => Operator::Filter(2 + below(dice, 3)),
            1 => Operator::Window { size, every: size / 2 },
            2 => Operator::Session(size / 2),
            3 => Operator::Sliding(size / 3),
            4 | 5 if is_ordered => Operator::Dedupe(size),
            6 if is_ordered => Operator::Timeout(size),
            7 if is_ordered && self.side.is_none() => {
                self.side = Some((level, [Side::Direct, Side::Repartitioned][dice.below(2)]));
                if size % 2 == 0 { Operator::Lookup } else { Operator::DelayedLookup(size) }
            }
            8 | 9 if self.side.is_none() => {
                let side = [Side::Direct, Side::Repartitioned, Side::Loop][dice.below(if level == 0 { 3 } else { 2 })];
                self.side = Some((level, side));
                let kind = dice.below(3);
                Operator::Join { before: below(dice, 100), after: size / 2, is_left: kind > 0, is_right: kind > 1 }
            }
            _ if size % 3 == 0 => Operator::Zoned(size),
            _ => Operator::Window { size, every: size },
        }
    }

    /// What each stage emits according to the batch reference.
    fn expected(&self, main: &[Event], side: &[Event]) -> Emitted {
        let side: Vec<Event> = match self.side {
            Some((_, Side::Repartitioned)) => side.iter().map(rekeyed).collect(),
            Some((_, Side::Loop)) => main.iter().map(rekeyed).collect(),
            _ => side.to_vec(),
        };
        let (mut events, mut emitted) = (main.to_vec(), Emitted::new());
        for (level, stages) in self.levels.iter().enumerate() {
            for (index, operator) in stages.iter().enumerate() {
                events = evaluate(*operator, &events, &side);
                emitted.extend((!events.is_empty()).then(|| (engine::NAMES[level][index].to_owned(), events.clone())));
            }
            events = events.iter().map(rekeyed).collect();
        }
        emitted
    }
}

/// Applies a `key_by` to an event.
fn rekeyed(event: &Event) -> Event {
    Event { key: format!("k{}", event.value.rem_euclid(7) % 5), ..event.clone() }
}

/// The events of each stage, in event-time order.
type Emitted = BTreeMap<String, Vec<Event>>;

/// The records of both sources in the order in which they are created, each with its topic and partition. Some are from a producer whose
/// clock is an hour ahead.
fn input(dice: &World, world: &World, pipeline: &Pipeline) -> Vec<(&'static str, i32, Event)> {
    let has_side = pipeline.side.is_some_and(|(_, side)| side != Side::Loop);
    // With few keys, some partitions never receive a record.
    let (keys, mut time, mut records) = (1 + dice.below(8), START, Vec::new());
    for _ in 0..20 + dice.below(RECORDS - 20) {
        time += 1 + below(dice, if dice.below(12) == 0 { 1500 } else { 40 });
        let topic = if has_side && dice.below(5) < 2 { engine::SIDE.name() } else { engine::MAIN.name() };
        let (key, late) = (format!("k{}", dice.below(keys)), below(dice, pipeline.disorder as usize + 1));
        records.push((
            topic,
            world.partition_of(Some(key.as_bytes())),
            Event { time: time - late, key, value: below(dice, 50) },
        ));
    }
    let mut used: Vec<(&'static str, i32)> = records.iter().map(|(topic, partition, _)| (*topic, *partition)).collect();
    // A join's partition holds back the watermark for as long as it has unmatched records, even if they are all of one side.
    if let Some((0, Side::Repartitioned | Side::Loop) | (_, Side::Direct)) = pipeline.side {
        used.extend((0..world.partitions).map(|partition| (engine::MAIN.name(), partition)));
        used.extend((0..world.partitions).filter(|_| has_side).map(|partition| (engine::SIDE.name(), partition)));
    }
    // The other partitions then follow their peer.
    if dice.below(3) == 0 {
        used.clear();
    }
    used.push((engine::MAIN.name(), 0));
    used.sort_unstable();
    used.dedup();
    let closing = Event { time: time + 100_000, key: String::new(), value: CLOSING };
    for _ in 0..dice.below(3) {
        let (topic, ..) = records[dice.below(records.len())];
        let ahead = Event { time: crate::record::time::now() + 3_600_000, ..closing.clone() };
        records.insert(dice.below(records.len()), (topic, below(dice, world.partitions as usize) as i32, ahead));
    }
    records.extend(used.into_iter().map(|(topic, partition)| (topic, partition, closing.clone())));
    records
}

/// Runs the flow of a seed. Returns it, what its stages emitted, and what they should have.
fn simulate(seed: u64, has_watermarks: bool) -> (Pipeline, Emitted, Emitted) {
    const MILD: &[Fault] = &[Fault::Stall, Fault::Kill];
    let dice = World::new(seed);
    let pipeline = Pipeline { has_watermarks, ..Pipeline::draw(&dice) };
    let mut world = if dice.below(3) == 0 { World::new(seed).with_only(MILD) } else { World::new(seed) };
    // A small buffer makes tasks drop the records of fast channels, and read them again.
    (world.partitions, world.buffer) = (2 + below(&dice, 3) as i32, [0, 2000, usize::MAX][dice.below(3)]);
    let records = input(&dice, &world, &pipeline);
    let of = |wanted: &str| -> Vec<Event> {
        let all = records.iter().filter(|(topic, _, event)| *topic == wanted && event.value != CLOSING);
        all.map(|(.., event)| event.clone()).collect()
    };
    let expected = pipeline.expected(&of(engine::MAIN.name()), &of(engine::SIDE.name()));
    let given = |(topic, partition, event): &(&'static str, i32, Event)| {
        let (key, value) = (Some(event.key.clone().into_bytes()), Some(event.value.to_be_bytes().to_vec()));
        (
            *topic,
            OwnedRecord { partition: *partition, timestamp: Some(event.time), key, value, ..OwnedRecord::default() },
        )
    };
    let mut input: Vec<_> = records.iter().map(given).collect();
    // A backlog, live input, or one followed by the other.
    let backlog = [input.len(), 0, dice.below(input.len())][dice.below(3)];
    input.drain(..backlog).for_each(|(topic, record)| world.broker().append(topic, record, None));
    let topics = engine::install(&pipeline);
    let arrivals = Arrivals::draw(&dice, input);
    let mut simulation = Simulation {
        input: Vec::new(),
        arrivals,
        storm: 1500,
        ..Simulation::of(Arc::new(world), engine::processor, &topics)
    };
    simulation.stall();
    let mut emitted = Emitted::new();
    for record in outputs(simulation.run(&[engine::EMITTED.name()])).take(&engine::EMITTED) {
        let (stage, key) = record.key.split_once(' ').expect("it names its stage");
        let event = Event { time: record.timestamp.unwrap_or_default(), key: key.to_owned(), value: record.value };
        emitted.entry(stage.to_owned()).or_default().push(event);
    }
    emitted.values_mut().for_each(|events| events.sort());
    (pipeline, emitted, expected)
}

#[test]
fn any_pipeline_equals_its_batch_reference_under_any_schedule() {
    with_seeds(FLOWS, |seed| {
        let (pipeline, emitted, expected) = simulate(seed, true);
        for stage in engine::NAMES.iter().flatten().copied().chain([engine::LATE]) {
            assert_eq!(emitted.get(stage), expected.get(stage), "stage {stage} of {pipeline:?}");
        }
    });
}

#[test]
fn any_pipeline_on_disk_equals_its_batch_reference_under_any_schedule() {
    engine::IS_ON_DISK.set(true);
    any_pipeline_equals_its_batch_reference_under_any_schedule();
}

/// The schedules are adversarial enough: the released engine, which has no watermarks, drops records in them.
#[test]
fn without_watermarks_pipelines_drop_records_as_late() {
    assert!((0..20).any(|seed| simulate(seed, false).1.contains_key(engine::LATE)));
}
