//! Edits a flow randomly between two runs, under all faults. Either the results equal the batch reference, or the
//! service rejects its state.
//!
//! For a table, the reference is a fresh computation with the edited flow. For a stream, the reference applies the edit
//! from the committed offsets on, as the manual describes. An edit that needs no rebuild must not be rejected.
//!
//! * `flow`: the flows, their edits and the reference.
//! * `engine`: builds both versions as generated code would.

mod engine;
mod flow;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::arrivals::{Arrivals, Retries};
use super::driver::Simulation;
use super::world::{Fault, World};
use super::{outputs, with_seeds};
use crate::record::owned::OwnedRecord;
use engine::{BY_GROUP, Medium, RESULTS, SOURCE, version};
use flow::{Edit, Flow, Kind, Record, Results, reference};

const EDITS: u64 = 40;
/// How many steps each phase takes with faults, at most.
const FAULT_STEPS: usize = 600;

/// How the second version replaces the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Deployment {
    /// After the first version has processed all input so far.
    Drained,
    /// At any moment, with unprocessed records in the repartition topic.
    Abrupt,
    /// One instance after another.
    Rolling,
}

impl Deployment {
    /// An edit of a stream must take effect at one offset of each source partition, or the reference is not defined.
    fn draw(rng: &World, flow: &Flow, edit: Edit) -> Self {
        let count = match edit {
            _ if flow.kind == Kind::Table => 3,
            Edit::Order => 3,
            Edit::Argument | Edit::WindowSize => 1,
            _ => 2,
        };
        [Self::Drained, Self::Abrupt, Self::Rolling][rng.below(count)]
    }
}

/// Generates records in event-time order. The input of a table has tombstones, so that a store is sometimes empty.
fn input(rng: &World, world: &World, flow: &Flow) -> Vec<(&'static str, OwnedRecord)> {
    let (keys, mut time) = (1 + rng.below(8), 1_000_000);
    let record = |_| {
        time += rng.within(1..60);
        let key = format!("k{}", rng.below(keys)).into_bytes();
        let is_tombstone = flow.kind == Kind::Table && rng.below(4) == 0;
        let value = (!is_tombstone).then(|| rng.within(0..100).to_be_bytes().to_vec());
        let partition = world.partition_of(Some(key.as_slice()));
        (
            SOURCE.name(),
            OwnedRecord { partition, timestamp: Some(time), key: Some(key), value, ..OwnedRecord::default() },
        )
    };
    (0..10 + rng.below(30)).map(record).collect()
}

/// The committed offset of each source partition, once the last transactions have their markers.
fn committed_offsets(world: &World) -> Vec<i64> {
    let mut broker = world.broker();
    broker.write_all_markers();
    let offset = |partition| broker.position((SOURCE.name(), partition)).expect("no transaction is open").unwrap_or(0);
    (0..world.partitions).map(offset).collect()
}

/// Runs the edit of a seed, and checks its results. Returns whether it was refused.
fn simulate(seed: u64) -> bool {
    const MILD: &[Fault] = &[Fault::Kill, Fault::Revocation, Fault::Compaction];
    let rng = World::new(seed);
    let old = Flow::draw(&rng);
    let (edit, new) = old.edited(&rng);
    let deployment = Deployment::draw(&rng, &old, edit);
    let medium = if rng.below(5) == 0 { Medium::Disk } else { Medium::Memory };
    let case = format!("{edit:?} of {old:?}, {deployment:?}, {medium:?}");
    let world = Arc::new(if rng.below(3) == 0 { World::new(seed).with_only(MILD) } else { World::new(seed) });
    engine::install([&old, &new], medium);

    let mut before = input(&rng, &world, &old);
    let after = before.split_off(if rng.below(6) == 0 { 0 } else { rng.below(before.len()) });
    let mut simulation = Simulation::without_input(&world, version::<0>, &[SOURCE.name(), BY_GROUP.name()]);
    (simulation.fault_steps, simulation.arrivals) =
        (FAULT_STEPS, Arrivals::draw(&rng, &world, before, Retries::InTime));
    Simulation::finish(std::slice::from_mut(&mut simulation));
    simulation.arrivals = Arrivals::draw(&rng, &world, after, Retries::InTime);
    if deployment != Deployment::Drained {
        world.is_fault_free.store(false, Ordering::Relaxed);
        (0..rng.below(FAULT_STEPS)).for_each(|_| simulation.step());
    }
    assert_eq!(simulation.stopped, None, "the first version refuses its own state: {case}");

    simulation.deploy(version::<1>, if deployment == Deployment::Rolling { FAULT_STEPS / 2 } else { 0 });
    // An edit of a table, or a reordering of fields, gives the same results whenever it takes effect.
    let edited_from = (old.kind != Kind::Table && edit != Edit::Order).then(|| committed_offsets(&world));
    Simulation::finish(std::slice::from_mut(&mut simulation));
    let refusal = simulation.stopped.clone();
    if let Some(refusal) = &refusal {
        let remedy = if matches!(edit, Edit::WindowSize | Edit::LongerGrace) {
            "`topology migrate "
        } else {
            "`topology replay "
        };
        assert!(old.may_refuse(edit) && refusal.contains(remedy), "{refusal}: {case}");
        // The error message suggests a rollback, so the old version must still give correct results.
        if old.kind == Kind::Table {
            simulation.deploy(version::<0>, 0);
            Simulation::finish(std::slice::from_mut(&mut simulation));
        }
    }

    let is_running = simulation.stopped.is_none();
    let mut committed = outputs(simulation.into_committed(&[SOURCE.name(), RESULTS.name()]));
    let records = committed.take(&SOURCE).into_iter().map(|record| {
        let is_edited = edited_from.as_ref().is_none_or(|offsets| record.offset >= offsets[record.partition as usize]);
        let flow = if is_edited && refusal.is_none() { &new } else { &old };
        Record { flow, time: record.timestamp.unwrap_or_default(), key: record.key, value: record.value }
    });
    let expected = reference(&records.collect::<Vec<_>>());
    let mut found = Results::new();
    for record in committed.take(&RESULTS) {
        match record.value {
            Some(value) => found.insert(record.key, value),
            None => found.remove(&record.key),
        };
    }
    if is_running {
        assert_eq!(found, expected, "{case}, after the refusal {refusal:?}");
    }
    refusal.is_some()
}

#[test]
fn any_edit_equals_its_batch_reference_or_is_refused() {
    with_seeds(EDITS, |seed| _ = simulate(seed));
}

#[test]
fn some_edits_are_refused_and_some_are_not() {
    for is_refused in [true, false] {
        assert!((0..EDITS).any(|seed| simulate(seed) == is_refused));
    }
}
