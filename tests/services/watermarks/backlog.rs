//! Processes a day of backlog on Apache Kafka, while three instances are killed in turn.

use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use super::batch::{HOUR, Input, SECOND};
use super::{GROUP, Project, expect_results, late_records, producer, write};
use crate::admin;
use crate::fleet::Fleet;

pub(crate) fn a_day_of_backlog_matches_a_batch_computation_on_apache_kafka() {
    let project = Project::shared();
    let kafka = Kafka::shared_exclusively(SharedCluster::Single);
    project.apply(&kafka);
    let input = Input::generate(24 * HOUR, SECOND, 400).closed();
    write(&producer(&kafka), &input);

    let mut fleet = Fleet::start_program(&project.program, 3, &kafka);
    let progress = || admin::end_offset(&kafka, "paid", 0);
    let mut at_kills = Vec::new();
    for instance in 0..fleet.count() {
        let before = at_kills.last().copied().unwrap_or_default();
        poll::until("the join emits more results", 120, || {
            let has_advanced = progress() > before + 500 || admin::check_caught_up(&kafka, GROUP, "payments").is_ok();
            if has_advanced { Ok(()) } else { Err(fleet.output_tails()) }
        });
        // Check the instance's counters now, because the kill resets them.
        assert_eq!(late_records(fleet.instance(instance)), [0, 0], "{}", fleet.output_tails());
        fleet.kill(instance);
        at_kills.push(progress());
    }

    admin::wait_caught_up(&kafka, GROUP, "orders");
    expect_results(&kafka, &input, || fleet.output_tails());
    assert!(at_kills[0] < progress() / 2, "the first kill came early in the backlog: {at_kills:?} of {}", progress());
    for instance in 0..fleet.count() {
        fleet.instance(instance).wait_ready();
        assert_eq!(late_records(fleet.instance(instance)), [0, 0], "{}", fleet.output_tails());
    }
    fleet.stop();
}
