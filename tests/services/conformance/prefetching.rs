//! Prefetching stays within its budget, and keeps the order, with many partitions on a slow network.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use broker::Cluster;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::network::{Delays, Network};
use topology_tests::poll;

use super::subject::{self, Form, Language, Subject};
use super::system::{System, TIMEOUT, throughout};
use crate::admin::{self, Servers as _};
use crate::process::Service;

const PARTITIONS: i32 = 1000;
/// The backlog takes over 400 MB in a client, and a ninetieth of that in the log.
const JOBS: usize = 100;
const JOB_BYTES: usize = 4000;
const QUOTA: &str = "access: { quotas: [{ client_id: throttled, consumer_byte_rate: 256KiB }] }\n";
/// A batch takes 29 kB in librdkafka, whose buffer for lz4 has room to spare. The budget admits about 4,400 batches, and
/// 2,000 more on a busy machine. Each partition adds two of the smallest responses, which have two batches each.
/// The whole backlog has 20,000.
const MAX_RUST_GROWTH_MEGABYTES: u64 = 320;
/// The budget, two batches of 20 kB for each partition, and the allocator's overhead.
const MAX_GROWTH_MEGABYTES: u64 = 200;
/// Python cannot resize the fetches of a running client, which decompresses 2 MiB of responses at once.
const MAX_PYTHON_GROWTH_MEGABYTES: u64 = 280;
/// Each blocked Java handler occupies a thread, and their stacks take 67 MB.
const MAX_JAVA_GROWTH_MEGABYTES: u64 = MAX_GROWTH_MEGABYTES + 67;

pub(super) fn prefetching_is_bounded_and_keeps_the_order(subject: Subject) {
    let builder = Cluster::builder().brokers(3).config("group.initial.rebalance.delay.ms", "0");
    let cluster = builder.start().expect("a cluster starts");
    let system = System::on(&cluster, subject, "strict");
    let manifest = fs::read_to_string(subject::fixture().join("topology.yaml")).expect("the fixture has a manifest");
    system.put("topology.yaml", &(manifest + QUOTA));
    system.run("apply --yes");
    admin::increase_partitions(&system, "jobs", PARTITIONS as usize);
    let delay = Duration::from_millis(15);
    let network = Network::new(Delays { jitter: delay, slow_broker: delay * 2, ..Delays::round_trip_ms(10) });
    let servers = network.kafka(&system.servers());
    let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", servers.as_str()), ("TOPOLOGY_KAFKA_CLIENT_ID", "throttled")];
    let idle = system.start(&variables);
    idle.wait_ready();
    let baseline = idle.peak_megabytes();
    idle.stop();

    write_backlog(&system);
    let service = system.start(&variables);
    service.wait_for("waiting for release", 1);
    if subject.language != Language::Python {
        poll::until("blocked partitions starve no other", 180, || {
            let progress = (service.output().matches("waiting for release").count(), system.committed("jobs", 0).0);
            let is_complete = progress.0 == PARTITIONS as usize - 1 && usize::try_from(progress.1) == Ok(JOBS);
            if is_complete { Ok(()) } else { Err(format!("{progress:?}")) }
        });
    }
    let growth = match subject.language {
        Language::Rust => MAX_RUST_GROWTH_MEGABYTES,
        Language::Other => MAX_GROWTH_MEGABYTES,
        Language::Python => MAX_PYTHON_GROWTH_MEGABYTES,
        Language::Java => MAX_JAVA_GROWTH_MEGABYTES,
    };
    throughout(Duration::from_secs(10), || {
        let peak = service.peak_megabytes();
        assert!(peak < baseline + growth, "{peak} MB with stalled handlers, and {baseline} MB when idle");
    });

    system.put("release", "");
    expect_results(&system, service, &[JOBS; PARTITIONS as usize], job);
}

/// A second instance joins and is killed while the handlers of all partitions but one are blocked. One fetch for each
/// blocked partition exceeds Java's heap, and has more records than one poll returns.
pub(super) fn prefetching_starves_no_partition_and_survives_a_rebalance(subject: Subject) {
    const BLOCKED: i32 = 160;
    const BACKLOG: usize = 2200;
    if subject.language == Language::Python {
        // A waiting handler occupies its only thread. `test_backpressure.py` covers it.
        return;
    }
    let protocol =
        ("TOPOLOGY_KAFKA_GROUP_PROTOCOL", if subject.form == Form::Embedded { "classic" } else { "consumer" });
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    admin::increase_partitions(&system, "jobs", BLOCKED as usize + 1);
    let job = |partition: i32, number: usize| {
        if number == 0 && partition > 0 { "wait release".to_owned() } else { number.to_string() + &"x".repeat(420) }
    };
    let writer: BaseProducer = admin::client(&system, &[("max.in.flight", "1"), ("retries", "0")]);
    let write = |partition: i32| {
        let key = partition.to_string();
        for value in (0..BACKLOG).map(|number| job(partition, number)) {
            let record = BaseRecord::to("jobs").partition(partition).key(&key).payload(&value);
            writer.send(record).expect("the queue has room");
        }
        writer.flush(TIMEOUT).expect("the records are written");
    };
    (1..=BLOCKED).for_each(write);
    let service = system.start(&[protocol, ("_JAVA_OPTIONS", "-Xmx128m")]);
    service.wait_for("waiting for release", BLOCKED as usize);
    write(0);
    system.wait_committed(&service, 0, i64::try_from(BACKLOG).expect("the backlog is small"));
    let other = system.start(&[protocol, ("TOPOLOGY_INSTANCE", "1")]);
    other.wait_for("waiting for release", 1);
    other.kill();

    system.put("release", "");
    expect_results(&system, service, &[BACKLOG; BLOCKED as usize + 1], job);
}

/// Waits for this many results of each partition, stops the service, and compares them with the jobs.
fn expect_results(system: &System, service: Service, expected: &[usize], job: fn(i32, usize) -> String) {
    let total: usize = expected.iter().sum();
    poll::until("every job has a result", 300, || {
        let end = admin::end_offset(system, "results", 0);
        if usize::try_from(end).is_ok_and(|end| end >= total) { Ok(()) } else { Err(format!("{end} of {total}")) }
    });
    service.stop();
    let mut counts = BTreeMap::new();
    for (key, value) in admin::committed_pairs(system, "results") {
        let partition: i32 = String::from_utf8_lossy(&key).parse().expect("the key is the partition");
        let next = counts.entry(partition).or_insert(0);
        assert!(value == job(partition, *next).as_bytes(), "result {next} of partition {partition} is out of order");
        *next += 1;
    }
    assert_eq!(counts.into_values().collect::<Vec<_>>(), expected);
}

/// Every partition but the first starts with a job that blocks its handler.
fn job(partition: i32, number: usize) -> String {
    if number == 0 && partition > 0 { "wait release".to_owned() } else { number.to_string() + &"x".repeat(JOB_BYTES) }
}

fn write_backlog(system: &System) {
    let settings = [("compression.type", "lz4"), ("batch.num.messages", "5"), ("max.in.flight", "1"), ("retries", "0")];
    let writer: BaseProducer = admin::client(system, &settings);
    for partition in 0..PARTITIONS {
        let key = partition.to_string();
        for value in (0..JOBS).map(|number| job(partition, number)) {
            let record = BaseRecord::to("jobs").partition(partition).key(&key).payload(&value);
            writer.send(record).expect("the queue has room");
        }
        if partition % 100 == 99 {
            writer.flush(TIMEOUT * 4).expect("the records are written");
        }
    }
}
