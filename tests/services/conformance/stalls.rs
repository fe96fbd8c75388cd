//! A service that makes no progress is unready and names the cause. It is replaced only if a new client can help.

use std::time::Duration;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use topology_tests::poll;

use super::subject::{Form, Subject};
use super::system::{Services, System, numbered, refuse_writes, statuses, throughout, wait_ready, wait_unready};
use super::tampering::{Tampering, TamperingRelay};
use crate::admin::{self, Servers as _};
use crate::process::Service;

const CORRUPT: Tampering = Tampering::Corrupt { partition: 1, offset: 1 };
const UNDECOMPRESSED: &str = "jobs[1] has a batch at offset 1 that cannot be decompressed";
const UNACKNOWLEDGED: &str = "records for notes[0] have not been acknowledged";
/// Longer than any client waits before it fails its service, and shorter than a producer's delivery timeout.
const LASTING: Duration = Duration::from_secs(75);

pub(super) fn stalls_of_output_and_decompression_name_their_cause(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let relay = TamperingRelay::start(system.servers(), CORRUPT);
    let services = stall_both(&cluster, &system, &relay);

    cluster.lift_all().expect("the faults can be lifted");
    system.wait_committed(&services.consumer, 0, 2);
    assert_eq!(system.committed("jobs", 1).0, 1, "{}", services.consumer.output());
    relay.lift();
    system.wait_committed(&services.consumer, 1, 3);
    services.producer().wait_for("flushed note-", 3);
    services.each().for_each(wait_ready);
    assert_eq!(services.consumer.output().matches(UNDECOMPRESSED).count(), 1, "{}", services.consumer.output());
    services.stop();
    assert_eq!(system.results(), ["readable", "other partition", "wait gate", "corrupt", "behind"]);
    assert_eq!(admin::committed_values(&system, "notes").len(), 3);
}

pub(super) fn stalls_without_an_owner_end_with_a_rebalance(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let relay = TamperingRelay::start(system.servers(), Tampering::Unassigned(2));
    system.write_jobs(0, &["owned"]);
    system.write_jobs(2, &["unowned"]);
    let strict = system.start(&[("TOPOLOGY_BOOTSTRAP_SERVERS", &relay.address)]);
    system.wait_committed(&strict, 0, 1);
    wait_unready(&strict, "jobs[2] has no owner in group `contract-strict`");
    relay.lift();
    poll::until("the partition gets an owner", 120, || {
        if system.committed("jobs", 2).0 == 1 { Ok(()) } else { Err(strict.output()) }
    });
    wait_ready(&strict);
    strict.stop();
    assert_eq!(system.results(), ["owned", "unowned"]);
}

pub(super) fn lasting_stalls_restart_nothing_that_a_restart_cannot_help(subject: Subject) {
    let (cluster, other_cluster) = (admin::cluster(), admin::cluster());
    // Five idle instances share four partitions, and one of them has a slow handler.
    let idle = System::on(&other_cluster, subject, "parallel");
    let instances = ["0", "1", "2", "3", "4"].map(|instance| idle.start(&[("TOPOLOGY_INSTANCE", instance)]));
    instances.iter().for_each(wait_ready);
    idle.write_jobs(0, &["wait gate"]);

    let system = System::on(&cluster, subject, "strict");
    let relay = TamperingRelay::start(system.servers(), CORRUPT);
    let services = stall_both(&cluster, &system, &relay);
    throughout(LASTING, || {
        for service in services.each().chain(&instances) {
            assert_eq!(statuses(service)[0], 200, "{}", service.output());
        }
    });
    cluster.lift_all().expect("the faults can be lifted");
    system.wait_committed(&services.consumer, 0, 2);
    services.producer().wait_for("flushed note-", 3);
    services.stop();
    idle.put("gate", "");
    instances.iter().for_each(wait_ready);
    let log: String = instances.map(Service::stop).concat();
    assert!(!log.contains("has no owner") && log.matches("waiting for gate").count() == 1, "{log}");

    // The remedy for a corrupt batch.
    system.run("offsets reset strict --topic jobs --partition 1 --to 2");
    let strict = system.start(&[("TOPOLOGY_BOOTSTRAP_SERVERS", &relay.address)]);
    system.wait_committed(&strict, 1, 3);
    wait_ready(&strict);
    strict.stop();
    assert_eq!(system.results(), ["readable", "other partition", "wait gate", "behind"]);
}

/// The check of the assignment finds no coordinator, for longer than any of its requests may take.
pub(super) fn lasting_outages_after_a_rebalance_restart_nothing(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let strict = system.start(&[]);
    wait_ready(&strict);
    let unavailable = FaultEffect::Fail { error: "COORDINATOR_NOT_AVAILABLE".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("FindCoordinator", unavailable))).expect("the fault is valid");
    let stays_alive = |time| throughout(time, || assert_eq!(statuses(&strict)[0], 200, "{}", strict.output()));
    stays_alive(Duration::from_secs(10));
    cluster.broker(1).stop().expect("the broker is running");
    stays_alive(LASTING);
    cluster.lift_all().expect("the faults can be lifted");
    system.write_jobs(0, &["job"]);
    system.wait_committed(&strict, 0, 1);
    stays_alive(Duration::from_secs(20));
    wait_ready(&strict);
    strict.stop();
}

/// Clients ignore metadata with a lower leader epoch than they have seen.
pub(super) fn lasting_stalls_of_a_client_that_ignores_the_leader_end(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let relay = TamperingRelay::start(system.servers(), Tampering::Leaderless("results"));
    system.write_jobs(0, &["job"]);
    let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", relay.address.as_str())];
    let mut strict = system.start(&variables);
    wait_unready(&strict, "records for results[0] have not been acknowledged");
    relay.lift();
    let is_written = poll::until("the record is written, or the service fails", 120, || {
        let has_failed = strict.has_exited() || statuses(&strict)[0] == 503;
        let is_written = system.committed("jobs", 0).0 == 1;
        if is_written || has_failed { Ok(is_written) } else { Err(strict.output()) }
    });
    if !is_written {
        assert!(subject.form == Form::Embedded || strict.wait_exit() == 1, "{}", strict.output());
        drop(strict);
        strict = system.start(&variables);
    }
    system.wait_committed(&strict, 0, 1);
    strict.stop();
    assert_eq!(system.results(), ["job"]);
}

/// Starts both services, and waits until they report a corrupt batch and refused writes.
fn stall_both(cluster: &Cluster, system: &System, relay: &TamperingRelay) -> Services {
    for job in ["readable", "corrupt", "behind"] {
        system.write_jobs(1, &[job]);
    }
    let services = system.start_both(&[("TOPOLOGY_BOOTSTRAP_SERVERS", &relay.address)]);
    let strict = &services.consumer;
    wait_unready(strict, UNDECOMPRESSED);
    system.wait_committed(strict, 1, 1);
    system.write_jobs(0, &["other partition"]);
    system.wait_committed(strict, 0, 1);

    system.write_jobs(0, &["wait gate"]);
    strict.wait_for("waiting for gate", 1);
    refuse_writes(cluster, "NOT_ENOUGH_REPLICAS");
    system.put("gate", "");
    system.put("requests", &numbered("call note", 3).join("\n"));
    wait_unready(strict, "records for results[0] have not been acknowledged");
    services.producer().wait_for(UNACKNOWLEDGED, 1);
    if system.subject.form == Form::Standalone || system.subject.shares_probes() {
        wait_unready(services.producer(), UNACKNOWLEDGED);
    }
    services
}
