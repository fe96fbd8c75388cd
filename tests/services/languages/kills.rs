//! Python and Java services lose no record when instances are killed, frozen and restarted under load.

use std::collections::BTreeSet;

use rdkafka::message::Message as _;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use super::{System, group, text};
use crate::admin;
use crate::fleet::Fleet;
use crate::kills::number;
use crate::load::Load;

pub(crate) fn python_and_java_survive_kills_and_rebalances_on_apache_kafka() {
    let kafka = Kafka::shared_exclusively(SharedCluster::Single);
    let mut system = System::on(&kafka);
    // With this delay, an instance nearly always has unacknowledged output when it is killed.
    system.variables = [system.variables, &[("TOPOLOGY_KAFKA_LINGER_MS", "300")]].concat().leak();
    let mut fleets = ["python", "java"]
        .map(|language| (language, Fleet::start_program(&system.program(language, "copier"), 2, &system)));
    let load = Load::start(&system, "jobs", job);
    let mut random = fastrand::Rng::with_seed(number("TOPOLOGY_TEST_SEED", 11) as u64);
    for round in 0..number("TOPOLOGY_TEST_KILLS", 4).div_ceil(fleets.len()) {
        for (language, fleet) in &mut fleets {
            let instance = random.usize(..2);
            wait_for_progress(&system, language, fleet);
            // Both make the group rebalance. A frozen instance wakes up with records of partitions that it has lost.
            if round % 2 == 0 {
                fleet.freeze(instance);
            } else {
                fleet.restart(instance);
            }
            wait_for_progress(&system, language, fleet);
            fleet.kill(1 - instance);
        }
    }
    let (rejected, accepted): (BTreeSet<_>, BTreeSet<_>) =
        load.stop().into_iter().partition(|job| job.starts_with("reject"));
    for (language, fleet) in fleets {
        poll::until(&format!("{language} catches up"), 120, || {
            admin::check_caught_up(&system, &group(language), "jobs").map_err(|lag| lag + &fleet.output_tails())
        });
        (0..fleet.count()).for_each(|instance| fleet.instance(instance).wait_ready());
        fleet.stop();
        let copied = BTreeSet::from_iter(system.copied_jobs(language));
        let dead: BTreeSet<String> =
            system.dead_letters(language).iter().map(|letter| text(letter.payload())).collect();
        for (expected, found) in [(&accepted, &copied), (&rejected, &dead)] {
            let wrong: Vec<_> = expected.symmetric_difference(found).take(20).collect();
            assert!(wrong.is_empty(), "{language} has {} of {} records: {wrong:?}", found.len(), expected.len());
        }
    }
}

fn job(number: usize) -> String {
    if number.is_multiple_of(200) { format!("reject {number}") } else { format!("job {number}") }
}

/// Waits until both instances are ready, and the group has committed more records.
fn wait_for_progress(system: &System, language: &str, fleet: &Fleet) {
    (0..fleet.count()).for_each(|instance| fleet.instance(instance).wait_ready());
    let committed = || admin::group_progress(system, &group(language), "jobs").map(|progress| progress.committed);
    let before = poll::until("the cluster responds", 60, committed);
    poll::until(&format!("{language} commits"), 60, || {
        if committed()? > before { Ok(()) } else { Err(fleet.output_tails()) }
    });
}
