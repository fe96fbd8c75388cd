//! Watermarks under adversarial schedules: random flows with several repartitions, in one processor or a chain of two.
//!
//! If the producers stay within their limits, every stage must equal the [`batch`](super::batch) reference and drop
//! nothing. Otherwise the dropped records must explain every difference, and the metrics must count them.
//!
//! * `graph`, `input`: the flow and the records of a seed.
//! * `engine`: builds the flow as generated code would. `partial`: its partial aggregates.
//! * `losses`: which differences a dropped record explains.

mod engine;
mod graph;
mod input;
mod losses;
pub(super) mod partial;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::arrivals::{Arrivals, Retries};
use super::driver::Simulation;
use super::event::Event;
use super::instance::lock;
use super::world::{Fault, World};
use super::{outputs, with_seeds};
use engine::{CHAINED, EMITTED, MAIN, REASONS, SIDE};
use graph::{Limits, NAMES, Pipeline, Side, rekeyed};
use input::{Input, closing_record};
use losses::{StageOutput, unexplained};

const FLOWS: u64 = 40;

/// A finished simulation.
struct Outcome {
    pipeline: Pipeline,
    input: Input,
    world: Arc<World>,
    /// The output of each stage, by name.
    stages: BTreeMap<String, StageOutput>,
}

/// Generates the pipeline of a seed, applies `edit` to it, and runs it.
fn simulate(seed: u64, limits: Limits, edit: fn(&mut Pipeline)) -> Outcome {
    let rng = World::new(seed);
    let mut pipeline = Pipeline::draw(&rng, limits);
    edit(&mut pipeline);
    let mut world = match rng.below(3) {
        0 => World::new(seed).with_only(&[Fault::Stall, Fault::Kill]),
        1 if limits == Limits::Exceeded => World::new(seed).with_only(&[Fault::Stall]),
        _ => World::new(seed),
    };
    // A small buffer makes tasks drop the records of fast channels, and read them again.
    (world.partitions, world.buffer) = (rng.within(2..5) as i32, [0, 2000, usize::MAX][rng.below(3)]);
    let (input, world) = (Input::draw(&rng, &world, &pipeline), Arc::new(world));
    let retries = if limits == Limits::Respected { Retries::InTime } else { Retries::Overdue };
    engine::install(&pipeline);
    let mut last = start(&world, &pipeline, 0);
    last.arrivals = Arrivals::draw(&rng, &world, input.records(), retries);
    if let Some(level) = pipeline.chain {
        // A stall of the first processor can exceed the producer delay of the second, unless the second starts later.
        let is_backlog = rng.below(3) == 0 || (limits == Limits::Respected && pipeline.chain_merges());
        last = run_first_processor(last, (!is_backlog).then(|| start(&world, &pipeline, level)))
            .unwrap_or_else(|| start(&world, &pipeline, level));
        (0..world.partitions)
            .for_each(|partition| world.broker().append(CHAINED.name(), closing_record(partition), None));
    }
    let mut stages = BTreeMap::<String, StageOutput>::new();
    for record in outputs(last.run(&[EMITTED.name()])).take(&EMITTED) {
        let [stage, label, key] = record.key.split(' ').collect::<Vec<_>>().try_into().expect("it names its stage");
        let event = Event { time: record.timestamp.unwrap_or_default(), key: key.to_owned(), value: record.value };
        let output = stages.entry(stage.to_owned()).or_default();
        match REASONS.into_iter().find(|reason| reason.label() == label) {
            Some(reason) => output.dropped.push((reason, event)),
            None => output.emitted.push(event),
        }
    }
    Outcome { pipeline, input, world, stages }
}

/// Starts the processor that begins at `level`.
fn start(world: &Arc<World>, pipeline: &Pipeline, level: usize) -> Simulation {
    let service = if level == 0 { engine::first_processor } else { engine::second_processor };
    let mut simulation = Simulation::without_input(world, service, &pipeline.topics(pipeline.processor_of(level)));
    simulation.stall();
    simulation
}

/// Runs the first processor of a chain to completion. Returns the second processor, if it ran concurrently.
fn run_first_processor(first: Simulation, second: Option<Simulation>) -> Option<Simulation> {
    let mut all: Vec<Simulation> = [first].into_iter().chain(second).collect();
    // The simulations share one clock, so each advances it by only its share of a tick.
    let count = all.len() as u64;
    all.iter_mut().for_each(|simulation| simulation.tick /= count);
    Simulation::finish(&mut all);
    all.remove(0).end();
    all.pop().map(|second| Simulation { fault_steps: 0, tick: second.tick * count, ..second })
}

impl Outcome {
    fn has_drops(&self) -> bool {
        self.stages.values().any(|stage| !stage.dropped.is_empty())
    }

    /// Compares each stage with the reference, computed over the actual input of that stage.
    fn assert_results(&self) {
        let (pipeline, mut events, none) = (&self.pipeline, self.input.events(MAIN.name()), StageOutput::default());
        let side: Vec<Event> = match pipeline.side {
            Some((_, Side::Repartitioned)) => self.input.events(SIDE.name()).iter().map(rekeyed).collect(),
            Some((_, Side::Loop)) => events.iter().map(rekeyed).collect(),
            _ => self.input.events(SIDE.name()),
        };
        for (level, operators) in pipeline.levels.iter().enumerate() {
            if level > 0 && pipeline.chain != Some(level) {
                events = events.iter().map(rekeyed).collect();
            }
            for (operator, stage) in operators.iter().zip(NAMES[level]) {
                let output = self.stages.get(stage).unwrap_or(&none);
                let [emitted, expected] = unexplained(*operator, &events, &side, output);
                assert_eq!(emitted, expected, "stage {stage}, which has dropped {:?}, of {pipeline:?}", output.dropped);
                events.clone_from(&output.emitted);
            }
        }
    }

    /// Compares the committed drops with the sum of `topology_records_dropped_total` over all processes. A record that is processed again
    /// after a fault is counted again.
    fn assert_counters(&self) {
        let is_exact = lock(&self.world.injected).iter().all(|fault| *fault == Fault::Stall);
        for (stage, reason) in NAMES.into_iter().flatten().flat_map(|stage| REASONS.map(|reason| (stage, reason))) {
            let drops = self.stages.get(stage).into_iter().flat_map(|output| &output.dropped);
            let dropped = drops.filter(|(of, _)| *of == reason).count() as u64;
            let counted: u64 =
                lock(&self.world.metrics).iter().map(|of| of.drops(stage, reason).load(Ordering::Relaxed)).sum();
            let is_right = if is_exact { counted == dropped } else { counted >= dropped };
            assert!(is_right, "{counted} of {dropped} are counted as {reason:?} in {stage} of {:?}", self.pipeline);
        }
    }
}

#[test]
fn any_pipeline_equals_its_batch_reference_under_any_schedule() {
    with_seeds(FLOWS, |seed| {
        let outcome = simulate(seed, Limits::Respected, |_| {});
        for (stage, output) in &outcome.stages {
            assert_eq!(output.dropped, [], "stage {stage} of {:?} has dropped records", outcome.pipeline);
        }
        outcome.assert_results();
    });
}

#[test]
fn any_pipeline_on_disk_equals_its_batch_reference_under_any_schedule() {
    engine::IS_ON_DISK.set(true);
    any_pipeline_equals_its_batch_reference_under_any_schedule();
}

#[test]
fn any_pipeline_beyond_the_limits_counts_all_its_losses() {
    with_seeds(FLOWS, |seed| {
        let outcome = simulate(seed, Limits::Exceeded, |_| {});
        outcome.assert_results();
        outcome.assert_counters();
    });
}

/// A window counts the deletions too, so none may be late.
#[test]
fn any_pipeline_with_a_time_to_live_equals_its_batch_reference() {
    use super::batch::Operator::{ExpiringLookup, ExpiringSum, Window};
    let edit = |pipeline: &mut Pipeline| {
        let (sum, window) = (ExpiringSum(120), Window { size: 200, every: 200 });
        let (levels, side) = match (pipeline.levels.len(), pipeline.levels[0].len()) {
            (2, 0) => (vec![vec![], vec![sum], vec![window]], None),
            (2, _) => (vec![vec![sum], vec![window]], None),
            (_, 0) => (vec![vec![], vec![ExpiringLookup(150), sum], vec![window]], Some((1, Side::Repartitioned))),
            _ => (vec![vec![ExpiringLookup(150)], vec![sum, window]], Some((0, Side::Direct))),
        };
        *pipeline = Pipeline { levels, side, has_watermarks: true, ..Pipeline::default() };
    };
    with_seeds(FLOWS, |seed| {
        engine::IS_ON_DISK.set(seed % 2 == 1);
        let outcome = simulate(seed, Limits::Respected, edit);
        assert!(!outcome.has_drops(), "{:?} has dropped records", outcome.pipeline);
        outcome.assert_results();
    });
}

#[test]
fn partial_aggregates_of_tumbling_windows_lose_only_the_late_records() {
    let edit = |pipeline: &mut Pipeline| {
        (pipeline.side, pipeline.chain) = (None, None);
        pipeline.levels = vec![Vec::new(), vec![super::batch::Operator::Window { size: 300, every: 300 }]];
    };
    with_seeds(FLOWS / 4, |seed| {
        let limits = if seed % 2 == 0 { Limits::Respected } else { Limits::Exceeded };
        let outcome = simulate(seed, limits, edit);
        assert!(limits == Limits::Exceeded || !outcome.has_drops());
        outcome.assert_results();
        outcome.assert_counters();
    });
}

#[test]
fn partial_aggregates_of_sessions_lose_only_the_late_records() {
    let edit = |pipeline: &mut Pipeline| {
        (pipeline.side, pipeline.chain, pipeline.grace) = (None, None, pipeline.grace.max(300));
        pipeline.levels = vec![Vec::new(), vec![super::batch::Operator::Session(200)]];
    };
    with_seeds(FLOWS / 4, |seed| {
        let limits = if seed % 2 == 0 { Limits::Respected } else { Limits::Exceeded };
        let outcome = simulate(seed, limits, edit);
        assert!(limits == Limits::Exceeded || !outcome.has_drops());
        assert!(seed != FLOWS / 4 - 1 || engine::SPANS.get() > 0, "no records were combined");
        outcome.assert_results();
        outcome.assert_counters();
    });
}

/// In these seeds, upstream tasks become idle only after the last marker, and no record follows that would advance the watermark.
#[test]
fn the_last_results_do_not_wait_for_a_repeated_marker() {
    for (seed, limits) in
        [(3988, Limits::Respected), (4844, Limits::Respected), (2514, Limits::Exceeded), (3783, Limits::Exceeded)]
    {
        simulate(seed, limits, |_| {}).assert_results();
    }
}

/// Checks that `Limits::Exceeded` causes losses to count, even if every source partition is in order.
#[test]
fn overdue_records_are_dropped() {
    let in_order = |pipeline: &mut Pipeline| (pipeline.disorder, pipeline.chain) = (0, None);
    assert!((0..40).any(|seed| simulate(seed, Limits::Exceeded, in_order).has_drops()));
}

/// Checks that the schedules are adversarial: the engine of 0.1.0, without watermarks, drops records in them.
#[test]
fn without_watermarks_pipelines_drop_records_as_late() {
    let edit = |pipeline: &mut Pipeline| pipeline.has_watermarks = false;
    let is_late = |stage: &StageOutput| stage.dropped.iter().any(|(reason, _)| *reason == crate::DropReason::Late);
    assert!((0..20).any(|seed| simulate(seed, Limits::Respected, edit).stages.values().any(is_late)));
}
