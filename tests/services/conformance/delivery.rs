//! No record is lost when processes are killed, frozen and restarted: neither a consumer's input nor a confirmed send.

use std::collections::{BTreeMap, BTreeSet};

use broker::{Fault, FaultEffect, RequestFault};
use rustix::process::Signal;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use super::subject::Subject;
use super::system::{DEAD_LETTERS, System, numbered, refuse_writes};
use crate::admin;
use crate::fleet::Fleet;
use crate::kills::number;
use crate::load::Load;

pub(super) fn kills_lose_and_reorder_nothing_on_apache_kafka(subject: Subject) {
    let kafka = Kafka::shared_exclusively(SharedCluster::Single);
    kill_loop(&System::on(&kafka, subject, "worker"));
}

pub(super) fn kills_lose_and_reorder_nothing_on_the_embedded_cluster(subject: Subject) {
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
    kill_loop(&System::on(&cluster, subject, "worker"));
}

fn kill_loop(system: &System) {
    // With this delay, an instance nearly always has unacknowledged output when it is killed.
    let variables = [&system.environment()[..], &[("TOPOLOGY_KAFKA_LINGER_MS", "300")]].concat();
    let mut fleet = Fleet::start_shell(&system.command, &variables, 2, system);
    let load = Load::keyed(system, "jobs", job);
    let mut random = fastrand::Rng::with_seed(number("TOPOLOGY_TEST_SEED", 11) as u64);
    // The six subjects share the kills.
    for round in 0..number("TOPOLOGY_TEST_KILLS", 12).div_ceil(6) {
        let instance = random.usize(..2);
        wait_for_progress(system, &fleet);
        // Both make the group rebalance. A frozen instance wakes up with records of partitions that it has lost.
        if round % 2 == 0 {
            fleet.freeze(instance);
        } else {
            fleet.restart(instance);
        }
        wait_for_progress(system, &fleet);
        fleet.kill(1 - instance);
    }
    let (rejected, accepted): (BTreeSet<_>, BTreeSet<_>) =
        load.stop().into_iter().partition(|job| job.starts_with("reject"));
    poll::until("the group catches up", 120, || {
        admin::check_caught_up(system, &system.group, "jobs").map_err(|lag| lag + &fleet.output_tails())
    });
    (0..fleet.count()).for_each(|instance| fleet.instance(instance).wait_ready());
    fleet.stop();
    let dead: BTreeSet<String> = admin::committed_values(system, DEAD_LETTERS).into_iter().collect();
    for (expected, found) in [(accepted, ordered_results(system)), (rejected, dead)] {
        let wrong: Vec<_> = expected.symmetric_difference(&found).take(20).collect();
        assert!(wrong.is_empty(), "{} of {} records: {wrong:?}", found.len(), expected.len());
    }
}

fn job(number: usize) -> String {
    if number.is_multiple_of(200) { format!("reject {number}") } else { format!("job {number:09}") }
}

/// The distinct results. Asserts that those of each key first appear in the order of their jobs.
fn ordered_results(system: &System) -> BTreeSet<String> {
    let mut results = BTreeSet::new();
    let mut latest = BTreeMap::new();
    for (key, value) in admin::committed_pairs(system, "results") {
        let value = String::from_utf8(value).expect("a result is text");
        if results.insert(value.clone())
            && let Some(previous) = latest.insert(key, value.clone())
        {
            assert!(previous < value, "`{previous}` has overtaken `{value}`");
        }
    }
    results
}

/// Waits until both instances are ready, and the group has committed more records.
fn wait_for_progress(system: &System, fleet: &Fleet) {
    (0..fleet.count()).for_each(|instance| fleet.instance(instance).wait_ready());
    let committed = || (0..4).map(|partition| system.committed("jobs", partition).0).sum::<i64>();
    let before = committed();
    poll::until("the group commits", 60, || if committed() > before { Ok(()) } else { Err(fleet.output_tails()) });
}

pub(super) fn sends_are_confirmed_only_once_they_are_written(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let producer = system.start_producer(&[]);

    // A lost response duplicates nothing, and the kill comes while a send is being retried.
    let lost = RequestFault::api("Produce", FaultEffect::LoseAnswer).times(2);
    cluster.inject(Fault::Requests(lost)).expect("a fault can be injected");
    let notes = numbered("note", 10_000);
    system.put("requests", &numbered("send note", notes.len()).join("\n"));
    producer.wait_for("confirmed ", 20);
    refuse_writes(&cluster, "NOT_ENOUGH_REPLICAS");
    poll::until("a send is retried", 60, || {
        if cluster.faults().iter().any(|fault| fault.hits >= 3) { Ok(()) } else { Err(producer.output()) }
    });
    let log = producer.kill();
    let written = admin::committed_values(&system, "notes");
    assert_eq!(written[..], notes[..written.len()]);
    let confirmed: Vec<&str> = log.lines().filter_map(|line| line.strip_prefix("confirmed ")).collect();
    let expected: Vec<String> =
        written.iter().enumerate().map(|(offset, note)| format!("{note} at 0:{offset}")).collect();
    assert_eq!(confirmed, expected, "{log}");

    // A refused send fails its caller and no other. A refused queued record fails the shutdown.
    cluster.lift_all().expect("the faults can be lifted");
    refuse_writes(&cluster, "INVALID_TIMESTAMP");
    let mut producer = system.start_producer(&[]);
    system.put("requests", "send refused");
    producer.wait_for("unsent refused: ", 1);
    cluster.lift_all().expect("the faults can be lifted");
    system.put("requests", "send accepted");
    producer.wait_for("confirmed accepted", 1);
    refuse_writes(&cluster, "INVALID_TIMESTAMP");
    system.put("requests", "queue lost");
    producer.wait_for("queued lost", 1);
    producer.signal(Signal::TERM);
    assert_eq!(producer.wait_exit(), 1, "{}", producer.output());
    assert_eq!(admin::committed_values(&system, "notes").last().map(String::as_str), Some("accepted"));
}
