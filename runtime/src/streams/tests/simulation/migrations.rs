//! Migrates a flow through random edits and rollbacks, with traffic, retention, compaction and crashes. Kept and derived
//! fields must equal a batch computation over the whole history, and the others what their verb says.
//!
//! The tasks, their part in a savepoint and the decisions of the drain are real. So is the whole operation that
//! `topology migrate` starts in the service: verdict, conversion, derivation and transaction. The cluster, the CLI and the
//! transport of the savepoint are simulated, and the generated code is written by hand. There is one processor, without a
//! flow record, and neither `--force` nor `--backfill` is used.
//!
//! * `flow`: the flows and their edits. `traffic`: their input.
//! * `reference`, `windows`: what the results must be.
//! * `build`, `accumulator`, `state`, `engine`: what `topology generate` would write.
//! * `deployment`: the steps of the command. It uses `savepoint` and `migrator`.

mod flow;
mod traffic;
mod reference;
mod windows;
mod build;
mod accumulator;
mod state;
mod engine;
mod deployment;
mod savepoint;
mod migrator;

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Mutex;

use super::admin::Crash;
use super::instance::lock;
use super::with_seeds;
use super::world::{Fault, World};
use build::Build;
use deployment::Deployment;
use flow::{Field, Flow, Function};
use migrator::Migrator;

const SEQUENCES: u64 = 10;
const EDITS_PER_SEQUENCE: usize = 3;
const RECORDS_PER_FLOW: usize = 14;
/// How many steps a flow runs with faults, at most.
const FAULT_STEPS: usize = 300;
/// Few migrations have more steps.
const MIGRATION_STEPS: usize = 40;
const MAX_ATTEMPTS: usize = 4;

/// How the deployment of an edit has ended.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Ending {
    Migrated,
    MigratedAfterFailure,
    /// The operator has kept the old flow after a failure.
    Abandoned,
    Refused,
}

/// Deploys a build. The first attempt often fails.
fn deploy(deployment: &mut Deployment, build: &Rc<Build>, rng: &World) -> Ending {
    for attempt in 0..MAX_ATTEMPTS {
        let mut migrator = Migrator::new(&deployment.world, build);
        let failure = if attempt == 0 { rng.below(10) } else { usize::MAX };
        let crash = Crash::ALL.get(failure).map(|crash| (*crash, rng.below(MIGRATION_STEPS)));
        migrator.process.crash.set(crash);
        let outcome = migrator.proceed().and_then(|()| {
            match failure {
                4 if !deployment.simulation.instances.is_empty() => {
                    deployment.simulation.drain(rng.below(20));
                    deployment.simulation.resume();
                    deployment.run(rng.below(FAULT_STEPS / 3));
                    deployment.stop_at_savepoint();
                }
                5 => deployment.stop(),
                _ => deployment.stop_at_savepoint(),
            }
            deployment.convert(&mut migrator, build)
        });
        let has_crashed = crash.is_some() && migrator.process.crash.get().is_none();
        match outcome {
            Ok(()) => return if attempt == 0 { Ending::Migrated } else { Ending::MigratedAfterFailure },
            Err(error) if error.contains("nothing was changed") && migrator.process.has_committed.get() => {
                panic!("the migration has committed, but reports: {error}");
            }
            Err(_) if has_crashed && !migrator.process.has_committed.get() && rng.below(4) == 0 => {
                return Ending::Abandoned;
            }
            Err(_) if has_crashed => {}
            Err(error) if error.contains("in flight") => deployment.restart(),
            Err(error) => {
                let is_known = deployment.reference.flows.iter().any(|old| build.flow.may_be_refused(old, &error));
                assert!(is_known, "{error}: {:?}", build.flow);
                return Ending::Refused;
            }
        }
    }
    panic!("no savepoint leaves the internal topics empty");
}

/// Runs the sequence of a seed, and checks its results.
fn simulate(seed: u64) -> Vec<Ending> {
    const MILD: &[Fault] = &[Fault::Revocation, Fault::Compaction];
    let rng = World::new(!seed);
    let world = if rng.below(3) == 0 { World::new(seed).with_only(MILD) } else { World::new(seed) };
    let mut deployment = Deployment::new(world, Flow::draw(&rng));
    let mut endings = Vec::new();
    for _ in 0..EDITS_PER_SEQUENCE {
        // Some builds never start.
        if !deployment.is_in_effect || rng.below(4) > 0 {
            if !deployment.is_in_effect || rng.below(2) == 0 {
                deployment.produce(1 + rng.below(RECORDS_PER_FLOW / 2));
                deployment.catch_up();
            }
            deployment.produce(rng.below(RECORDS_PER_FLOW / 2));
            deployment.run(rng.below(FAULT_STEPS));
        }
        let (current, earlier) = deployment.reference.flows.split_last().expect("a flow is deployed");
        let flow = match earlier.get(rng.below(earlier.len())) {
            Some(earlier) if rng.below(3) == 0 && earlier != current => earlier.clone(),
            _ if rng.below(4) == 0 => current.edited(&rng).edited(&rng),
            _ => current.edited(&rng),
        };
        let build = deployment.build(flow);
        endings.push(deploy(&mut deployment, &build, &rng));
        if deployment.simulation.instances.is_empty() && rng.below(3) == 0 {
            deployment.compact();
        }
    }
    deployment.produce(rng.below(RECORDS_PER_FLOW / 2));
    deployment.run(rng.below(FAULT_STEPS / 3));
    deployment.finish();
    endings
}

/// With `--nocapture`, it prints how many edits were refused.
#[test]
fn any_sequence_of_edits_equals_its_batch_reference() {
    let counts: Mutex<BTreeMap<Ending, u32>> = Mutex::default();
    with_seeds(SEQUENCES, |seed| {
        simulate(seed).into_iter().for_each(|ending| *lock(&counts).entry(ending).or_default() += 1);
    });
    let counts = lock(&counts);
    let total: u32 = counts.values().sum();
    let refused = counts.get(&Ending::Refused).copied().unwrap_or(0);
    println!(
        "{refused} of {total} edits were refused ({:.1} %): {counts:?}",
        100.0 * f64::from(refused) / f64::from(total)
    );
}

#[test]
fn a_crash_at_any_step_changes_all_or_nothing() {
    let field = Field::new;
    let old = Flow {
        totals: vec![field(0, Function::Sum), field(1, Function::Max)],
        groups: Some(2),
        single: None,
        windows: None,
        is_on_disk: false,
        ..Flow::draw(&World::new(0))
    };
    let new =
        Flow { totals: vec![field(2, Function::Collect), field(0, Function::Sum)], groups: Some(3), ..old.clone() };
    let mut deployment = Deployment::new(World::new(0), old.clone());
    for (crash, flow) in [(Crash::Kill, new), (Crash::Interrupt, old)] {
        deployment.produce(RECORDS_PER_FLOW);
        deployment.catch_up();
        deployment.stop_at_savepoint();
        let build = deployment.build(flow);
        let before = deployment.world.broker().committed_count();
        for step in 0.. {
            let mut migrator = Migrator::new(&deployment.world, &build);
            migrator.process.crash.set(Some((crash, step)));
            let outcome = migrator.proceed().and_then(|()| deployment.convert(&mut migrator, &build));
            if migrator.process.has_committed.get() {
                break;
            }
            assert_eq!(migrator.process.crash.get(), None, "it has failed by itself: {outcome:?}");
            assert_eq!(deployment.world.broker().committed_count(), before, "{crash:?} at step {step}");
        }
    }
    deployment.finish();
}
