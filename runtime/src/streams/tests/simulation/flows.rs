//! Randomly generated flows: stateful stages of any kind, in sequence and in parallel.
//!
//! Each stage exists twice: built from the stores of the [`engine`] as generated code builds it, and in the
//! [`reference`](mod@reference) implementation. Every stage writes its output and its dropped records with their
//! reasons, so a difference shows in the stage where it starts.
//!
//! * `graph`: the kinds of stages, and how they are connected.
//! * `collections`, `groups`: the accumulators of two kinds of stages, each with its reference.

mod collections;
mod engine;
mod graph;
mod groups;
mod reference;

use super::event::Event;
use super::sales::{of_sales, read};
use super::*;
use engine::{DRAWN, EngineStage, IS_ON_DISK, PASSED, SHARED, drawn};
use graph::{Flow, Kind, LATEST, Stage, UNIT, label, units};
use reference::ReferenceStage;

/// How many flows are simulated with faults, and how many are only compared with the reference.
const FLOWS: u64 = 25;
/// The flows for each seed of the comparison that needs no cluster.
const COMPARED: u64 = 50;

/// Records that arrive late, in bursts, or after a pause.
fn input(rng: &World) -> Vec<OwnedRecord> {
    let mut time = 0;
    let mut records = Vec::new();
    for number in 0..RECORDS {
        time += if rng.below(15) == 0 { units(rng, 200) } else { units(rng, 12) };
        let late = if rng.below(4) == 0 { units(rng, 60).min(LATEST) } else { 0 };
        for partition in partitions() {
            // No key is in two partitions.
            let key = ["tea", "rice", ""][rng.below(3)].to_owned() + &"@".repeat(partition as usize);
            records.push(OwnedRecord {
                partition,
                timestamp: i64::try_from(number).ok().map(|number| (time - late).max(0) + number),
                key: Some(key.into_bytes()),
                value: Some(units(rng, 40).wrapping_div(UNIT).to_be_bytes().to_vec()),
                ..OwnedRecord::default()
            });
        }
    }
    records
}

/// The output and the drops of each stage, by [`label`].
type Passed = BTreeMap<String, Vec<(i64, i64)>>;

/// The output of a flow when each record is processed once, in order.
fn passed<S: Stage>(flow: &Flow, input: &[OwnedRecord], new: fn(Kind) -> S) -> Passed {
    let mut all = Passed::new();
    for partition in partitions() {
        let mut stages: Vec<S> = flow.0.iter().map(|(_, kind)| new(*kind)).collect();
        for record in input.iter().filter(|record| record.partition == partition) {
            let (mut passed, (time, key, value)) = (Vec::new(), read(record));
            let outcome = flow.process(&mut stages, (0, &Event { time, key, value }), &mut |stage, event, dropped| {
                passed.push((label(stage, event, dropped), (event.time, event.value)));
                Ok(())
            });
            if outcome.is_ok() {
                passed.into_iter().for_each(|(key, event)| all.entry(key).or_default().push(event));
            }
            stages.iter_mut().for_each(|stage| if outcome.is_ok() { stage.keep() } else { stage.undo() });
        }
    }
    all
}

/// Asserts that two outputs are equal, and reports the first stage that differs.
fn agree(flow: &Flow, found: &Passed, expected: &Passed) {
    let keys = expected.keys().chain(found.keys());
    let differing = keys.filter(|key| found.get(*key) != expected.get(*key)).min();
    let [found, expected] = [found, expected].map(|all| differing.and_then(|key| all.get(key)));
    assert_eq!(found, expected, "stage and key `{}` of {flow:?}", differing.map_or("", |key| key));
}

#[test]
fn stages_equal_their_reference() {
    with_seeds(2, |seed| {
        for rng in (seed * COMPARED..(seed + 1) * COMPARED).map(World::new) {
            let (flow, input) = (Flow::draw(&rng), input(&rng));
            agree(&flow, &passed(&flow, &input, EngineStage::new), &passed(&flow, &input, ReferenceStage::new));
        }
    });
}

#[test]
fn drop_counters_equal_the_losses_of_the_reference() {
    with_seeds(FLOWS, |seed| {
        let rng = World::new(seed);
        let (flow, mut input) = (Arc::new(Flow::draw(&rng)), input(&rng));
        input.retain(|record| record.partition == 0);
        *SHARED.lock().expect("the lock is not poisoned") = Some(Arc::clone(&flow));
        DRAWN.set(Arc::clone(&flow));
        let mut harness = Harness::from(drawn());
        for (time, key, value) in input.iter().map(read) {
            harness.send_at(time, &SALES, &key, &value);
        }
        let mut expected = BTreeMap::<String, usize>::new();
        for (label, events) in passed(&flow, &input, ReferenceStage::new) {
            if let [stage, reason, _] = label.split(' ').collect::<Vec<_>>()[..]
                && reason != "emitted"
            {
                *expected.entry(format!(r#"{{stage="{stage}",reason="{reason}"}}"#)).or_default() += events.len();
            }
        }
        let metrics = harness.metrics();
        let series =
            metrics.lines().filter_map(|line| line.strip_prefix("topology_records_dropped_total")?.split_once(' '));
        let series = series.filter(|(labels, _)| !labels.contains("skipped"));
        let found: BTreeMap<_, _> =
            series.map(|(labels, count)| (labels.to_owned(), count.parse().unwrap_or(0))).collect();
        assert_eq!(found, expected, "{flow:?}");
    });
}

/// Asserts that the flow of a seed has the same output in the simulation as in the reference.
fn check(seed: u64, world: World, service: fn() -> Processor) {
    let rng = World::new(seed);
    let (flow, input) = (Arc::new(Flow::draw(&rng)), input(&rng));
    DRAWN.set(Arc::clone(&flow));
    let simulation =
        Simulation { input: of_sales(input.clone()), ..Simulation::of(Arc::new(world), service, &[SALES.name()]) };
    let mut found = Passed::new();
    for record in outputs(simulation.run(&[PASSED.name()])).take(&PASSED) {
        found.entry(record.key).or_default().push((record.timestamp.unwrap_or_default(), record.value));
    }
    agree(&flow, &found, &passed(&flow, &input, ReferenceStage::new));
}

#[test]
fn any_flow_equals_a_sequential_run() {
    with_seeds(FLOWS, |seed| check(seed, World::new(seed), drawn));
}

#[test]
fn any_flow_on_disk_equals_a_sequential_run() {
    IS_ON_DISK.set(true);
    with_seeds(FLOWS, |seed| check(seed, World::new(seed), drawn));
}

/// Tasks resume from their checkpoints, and from stores that they handed over to a standby replica.
#[test]
fn any_flow_on_disk_resumes_from_local_state() {
    IS_ON_DISK.set(true);
    let faults = &[Fault::Kill, Fault::Revocation, Fault::Compaction];
    with_seeds(FLOWS, |seed| check(seed, World::new(seed).with_only(faults), || drawn().standby()));
}

/// A standby replica applies changelogs to stores that an active task has used before.
#[test]
fn any_flow_resumes_from_a_standby_replica() {
    let faults = &[Fault::Revocation, Fault::Compaction];
    with_seeds(FLOWS, |seed| check(seed, World::new(seed).with_only(faults), || drawn().standby()));
}
