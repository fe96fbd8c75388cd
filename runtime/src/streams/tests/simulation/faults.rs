//! Totals and windows equal those of a sequential run, both with all faults at once and with a few at a time.

use super::driver::MAX_RECOVERY_STEPS;
use super::sales::{input, of_sales, read, totals};
use super::*;

/// The number of seeds for each test with selected faults.
const FEW_SEEDS: u64 = 3;

fn sales() -> Processor {
    processor(SubTopology::new().input(SALES, sale)).sink(TOTALS).sink(MINUTES)
}

fn check(world: Arc<World>, service: fn() -> Processor) {
    let committed = Simulation::of(world, service, &[SALES.name()]).run(&[TOTALS.name(), MINUTES.name()]);
    let mut expected = (BTreeMap::new(), Vec::new());
    for partition in partitions() {
        let mut harness = harness();
        for record in input().into_iter().filter(|record| record.partition == partition) {
            let (time, shop, value) = read(&record);
            harness.send_at(time, &SALES, &shop, &value);
        }
        expected.0.extend(written(&mut harness, &TOTALS).into_iter().map(|(key, total, _)| (key, total)));
        expected.1.extend(written(&mut harness, &MINUTES).into_iter().map(|(key, total, _)| (key, total)));
    }
    let mut outputs = outputs(committed);
    assert_eq!(totals(&mut outputs, &TOTALS), expected.0);
    let mut minutes: Vec<_> = outputs.take(&MINUTES).into_iter().map(|record| (record.key, record.value)).collect();
    minutes.sort();
    expected.1.sort();
    assert_eq!(minutes, expected.1);
}

/// Runs with exactly these faults, each at least once.
fn check_with(faults: &'static [Fault], service: fn() -> Processor) {
    with_seeds(FEW_SEEDS, |seed| {
        let world = Arc::new(World::new(seed).with_only(faults));
        check(Arc::clone(&world), service);
        let injected = instance::lock(&world.injected);
        assert!(faults.iter().all(|fault| injected.contains(fault)), "only {injected:?} went wrong");
    });
}

#[test]
fn totals_and_windows_equal_a_sequential_run() {
    with_seeds(SEEDS, |seed| check(Arc::new(World::new(seed)), sales));
}

#[test]
fn restored_state_has_only_committed_changes() {
    check_with(&[Fault::Kill, Fault::Compaction], sales);
}

#[test]
fn an_evicted_instance_commits_nothing() {
    check_with(&[Fault::Eviction], sales);
}

#[test]
fn revoking_one_partition_commits_the_output_of_all() {
    check_with(&[Fault::Revocation], sales);
}

#[test]
fn a_transaction_that_is_aborted_leaves_nothing_in_the_state() {
    check_with(&[Fault::Expiry, Fault::Silence], sales);
}

#[test]
fn a_late_request_does_not_act_on_a_later_transaction() {
    // Lost records cause aborts, which can be delayed too. They leave so few commits that some seeds delay no request.
    for faults in [&[Fault::Delay][..], &[Fault::Delay, Fault::LostRecord]] {
        with_seeds(FEW_SEEDS, |seed| {
            let world = Arc::new(World::new(seed).with_only(faults));
            check(Arc::clone(&world), sales);
            assert!(seed > 0 || instance::lock(&world.injected).contains(&Fault::Delay), "no request was delayed");
        });
    }
}

#[test]
fn a_torn_transaction_is_reported_and_not_written_again() {
    with_seeds(FEW_SEEDS, |seed| {
        let world = Arc::new(World::new(seed).with_only(&[Fault::Duplicate]));
        let mut simulation = Simulation::of(Arc::clone(&world), sales, &[SALES.name()]);
        let error = (0..10 * MAX_RECOVERY_STEPS).find_map(|_| {
            if simulation.input.is_empty() {
                simulation.input = of_sales(input());
            }
            simulation.step();
            simulation.stopped.take()
        });
        simulation.end();
        assert!(error.as_ref().is_some_and(|error| error.contains("Its input is sales[")), "{error:?}");
        let broker = world.broker();
        let committed =
            partitions().flat_map(|partition| broker.committed((TOTALS.name(), partition), 0, i64::MAX)).cloned();
        totals(&mut outputs([(TOTALS.name(), committed.collect())].into()), &TOTALS);
    });
}

#[test]
fn a_transaction_with_a_lost_record_is_not_committed() {
    check_with(&[Fault::LostRecord], sales);
}

#[test]
fn a_recommitted_offset_does_not_move_back() {
    check_with(&[Fault::Renewal, Fault::Revocation], sales);
}

#[test]
fn a_partition_resumes_from_its_replica_at_the_last_commit() {
    check_with(&[Fault::Revocation], || sales().standby());
    with_seeds(FEW_SEEDS, |seed| check(Arc::new(World::new(seed)), || sales().standby()));
}
