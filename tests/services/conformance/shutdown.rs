//! Handlers that are still running: how the probes report them, and what a shutdown commits.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rustix::process::Signal;
use serde_json::json;
use topology_tests::binary::assert_contains;
use topology_tests::poll;

use super::metrics;
use super::subject::Subject;
use super::system::{System, TIMEOUT, wait_ready, wait_unready};
use crate::admin;
use crate::process::Service;

const STUCK_AFTER: (&str, &str) = ("TOPOLOGY_STUCK_AFTER", "1s");

pub(super) fn stuck_handlers_are_reported_and_do_not_block_a_shutdown(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let strict = start_with_jobs(&system, &["first", "fail 1", "wait gate", "last"].map(|job| ("key", job)), 2);
    expect_stuck(&system, &strict, 2);
    let ready = strict.ready_until("it stays stuck", |ready| ready["stuck"][0]["seconds"].as_u64() >= Some(2));
    let fields: BTreeSet<&str> = ready.as_object().expect("it is an object").keys().map(String::as_str).collect();
    assert_eq!(fields, BTreeSet::from(["lag", "last_error", "ready", "reasons", "stuck", "waits", "watermarks"]));
    assert_contains(&ready["last_error"].to_string(), &["try 1 failed"]);
    metrics::wait_for(&strict, "topology_consumer_lag{topic=\"jobs\",partition=\"1\"} 2");
    metrics::wait_for(&strict, "topology_records_retried_total{topic=\"jobs\"} 1");
    metrics::wait_for(&strict, "topology_records_produced_total{topic=\"results\"} 2");
    assert_eq!(strict.output().matches("offset 2 has been in flight for").count(), 1, "{}", strict.output());
    system.put("gate", "");
    system.wait_committed(&strict, 1, 4);
    wait_ready(&strict);

    system.write_jobs(1, &["wait forever", "never"]);
    expect_stuck(&system, &strict, 4);
    stop_in_time(&system, strict, 4);
    assert_eq!(system.results(), ["first", "fail 1", "wait gate", "last"]);
}

pub(super) fn concurrent_handlers_keep_the_order_of_keys_and_commits(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "parallel");
    let round = |number: usize| [("a", format!("a {number}")), ("b", format!("fail 1 {number}"))];
    let mut jobs: Vec<(&str, String)> = (0..30).flat_map(round).collect();
    let last = [("d", "reject"), ("b", "wait gate"), ("b", "behind"), ("c", "wait forever"), ("a", "ahead")];
    jobs.extend(last.map(|(key, job)| (key, job.to_owned())));
    let parallel = start_with_jobs(&system, &jobs, 61);

    // Other keys pass a stuck record, but neither its own key nor the offset does.
    system.wait_committed(&parallel, 1, 61);
    wait_unready(&parallel, "the record at jobs[1] offset 61 has been in flight for ");
    metrics::wait_for(&parallel, "topology_records_produced_total{topic=\"results\"} 61");
    metrics::wait_for(&parallel, "topology_records_skipped_total{topic=\"jobs\"} 1");
    system.put("gate", "");
    expect_stuck(&system, &parallel, 63);
    stop_in_time(&system, parallel, 63);

    let results = admin::committed_pairs(&system, "results");
    assert_eq!(results.len(), 63);
    for key in ["a", "b"] {
        let found = results.iter().filter(|result| result.0 == key.as_bytes()).map(|result| result.1.as_slice());
        let expected = jobs.iter().filter(|job| job.0 == key).map(|job| job.1.as_bytes());
        assert!(found.eq(expected), "the results of `{key}` are out of order: {:?}", system.results());
    }
}

/// Asserts that a shutdown finishes and commits the running handler, starts no other, and leaves the group.
pub(super) fn check_handover(system: &System, mut service: Service, empty_partition: i32) {
    system.write_jobs(empty_partition, &["wait shutdown", "never"]);
    service.wait_for("waiting for shutdown", 1);
    service.signal(Signal::TERM);
    wait_unready(&service, "stopping");
    system.put("shutdown", "");
    assert_eq!(service.wait_exit(), 0, "{}", service.output());
    let client: BaseConsumer = admin::client(system, &[]);
    let groups = client.fetch_group_list(Some(&system.group), TIMEOUT).expect("the cluster responds");
    assert_eq!(groups.groups()[0].state(), "Empty");
    assert_eq!(system.committed("jobs", empty_partition).0, 1, "{}", service.output());
    assert_eq!(system.results().last().map(String::as_str), Some("wait shutdown"));
}

/// Starts the consumer, and writes these jobs to partition 1.
fn start_with_jobs(system: &System, jobs: &[(&str, impl AsRef<[u8]>)], stuck_offset: u8) -> Service {
    if !system.subject.commits_in_bulk() {
        system.write("jobs", 1, jobs);
        return system.start(&[STUCK_AFTER]);
    }
    let service = system.start(&[STUCK_AFTER]);
    let (before, rest) = jobs.split_at(stuck_offset.into());
    system.write("jobs", 1, before);
    system.wait_committed(&service, 1, stuck_offset.into());
    system.write("jobs", 1, rest);
    service
}

/// Waits until only the job at this offset of partition 1 is reported as stuck, and those before it are committed.
#[track_caller]
fn expect_stuck(system: &System, service: &Service, offset: i64) {
    wait_unready(service, &format!("the record at jobs[1] offset {offset} has been in flight for "));
    service.ready_until("the record is listed as stuck", |ready| {
        let seconds = ready["stuck"][0]["seconds"].as_u64();
        ready["stuck"] == json!([{ "topic": "jobs", "partition": 1, "offset": offset, "seconds": seconds }])
    });
    system.wait_committed(service, 1, offset);
}

/// A shutdown does not wait for a handler forever, and does not commit its record.
#[track_caller]
fn stop_in_time(system: &System, service: Service, stuck_offset: i64) {
    let start = Instant::now();
    let log = service.stop();
    poll::assert_within(start, Duration::from_secs(28));
    assert_eq!(system.committed("jobs", 1).0, stuck_offset, "{log}");
}
