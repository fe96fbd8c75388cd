//! With distant brokers, services keep the order of their writes, and fetch a backlog only once.

use std::time::Duration;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use topology_tests::network::{Delays, Network};
use topology_tests::poll;

use super::subject::{Language, Subject};
use super::system::{System, numbered, throughout};
use crate::admin::{self, Servers as _};

/// More than a consumer prefetches.
const BACKLOG: usize = 400;
const JOB_BYTES: usize = 100_000;

pub(super) fn distant_brokers_get_a_refused_first_batch_before_the_second(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let network = Network::new(Delays::round_trip_ms(40));
    let servers = network.kafka(&system.servers());
    // Each record is a batch of its own.
    let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", servers.as_str()), ("TOPOLOGY_KAFKA_BATCH_SIZE", "1")];
    let jobs = numbered("job", 20);
    system.write_jobs(0, &jobs);
    refuse_first_batch(&cluster, "strict-0");
    let services = system.start_both(&variables);
    system.wait_committed(&services.consumer, 0, 20);
    assert_eq!(system.results(), jobs);

    refuse_first_batch(&cluster, "source-0");
    system.put("requests", &(numbered("queue note", 19).join("\n") + "\nsend note-19"));
    services.producer().wait_for("confirmed note-19", 1);
    assert_eq!(admin::committed_values(&system, "notes"), numbered("note", 20));
    assert!(cluster.faults().iter().all(|fault| fault.hits == 1), "{:?}", cluster.faults());
    services.stop();
}

pub(super) fn distant_backlogs_are_fetched_once_and_block_no_other_partition(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "parallel");
    let network = Network::new(Delays::round_trip_ms(40));
    let servers = network.kafka(&system.servers());
    let service = system.start(&[("TOPOLOGY_BOOTSTRAP_SERVERS", servers.as_str())]);
    let block = |partition, gate: &str| {
        system.write_jobs(partition, &[format!("wait {gate}")]);
        service.wait_for(&format!("waiting for {gate}"), 1);
        system.write_jobs(partition, &vec!["x".repeat(JOB_BYTES); BACKLOG - 1]);
        service.ready_until("the lag includes the whole backlog", |ready| ready["lag"] == BACKLOG);
        throughout(Duration::from_secs(3), || assert_eq!(system.committed("jobs", partition).0, 0));
    };
    let release = |partition, gate| {
        system.put(gate, "");
        system.wait_committed(&service, partition, i64::try_from(BACKLOG).expect("the backlog is small"));
    };

    block(0, "first");
    release(0, "first");
    let fetched = network.take_traffic().received_by_api["Fetch"];
    assert!(fetched < (BACKLOG * JOB_BYTES * 11 / 10) as u64, "{fetched} bytes were fetched");

    block(1, "second");
    system.write("jobs", 2, &[("other", "job")]);
    system.wait_committed(&service, 2, 1);
    release(1, "second");
    assert_eq!(system.results().len(), 2 * BACKLOG + 1);

    if subject.language == Language::Java {
        poll::until("the idle consumer fetches only twice a second", 60, || {
            network.take_traffic();
            throughout(Duration::from_secs(3), || assert_eq!(system.committed("jobs", 2).0, 1));
            let fetches = network.take_traffic().count("Fetch");
            if fetches <= 7 { Ok(()) } else { Err(format!("{fetches} fetches in 3 s")) }
        });
    }
    service.stop();
}

fn refuse_first_batch(cluster: &Cluster, client: &str) {
    let mut fault = RequestFault::api("Produce", FaultEffect::Fail { error: "NOT_ENOUGH_REPLICAS".to_owned() });
    fault.client_id = Some(client.to_owned());
    cluster.inject(Fault::Requests(fault.times(1))).expect("a fault can be injected");
}
