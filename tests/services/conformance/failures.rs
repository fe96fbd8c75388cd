//! What `on_error` does with a record that fails: retries, retry topics, dead letters, the circuit breaker, and a stop.

use rdkafka::message::{Headers as _, Message as _, OwnedMessage};
use rdkafka::topic_partition_list::Offset;
use serde_json::{Value, json};
use topology_tests::binary::assert_contains;

use super::metrics;
use super::subject::Subject;
use super::system::{DEAD_LETTERS, System, numbered, wait_equal, wait_unready};
use crate::admin;
use crate::process::Service;

const RETRY_TOPIC: &str = "contract-worker-retry-3s";
const REPLAY_TOPIC: &str = "contract-worker-retry";

pub(super) fn failures_are_retried_dead_lettered_and_counted(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "worker");
    // A record gets two attempts at once, and two more from the retry topic.
    let jobs: [&[u8]; 7] = [b"first", b"reject", b"\xff", b"fail 1", b"fail 2", b"fail 4", b"last"];
    system.write_jobs(0, &jobs);
    let jobs = admin::committed_messages(&system, "jobs");
    let worker = system.start(&[]);
    system.wait_committed(&worker, 0, 7);
    wait_equal(&worker, "the offset in the retry topic", &2, || {
        admin::group_progress(&system, &system.group, RETRY_TOPIC).map_or(0, |progress| progress.committed)
    });
    check_dead_letters(&system, &jobs);
    metrics::check_all(subject, &worker);

    system.run("dlq replay worker --kind failed");
    wait_equal(&worker, "the number of results", &5, || system.results().len());
    // A failed attempt has no output, and the retry topic blocks nothing. A result inherits from the original record.
    for (result, offset) in admin::committed_messages(&system, "results").iter().zip([0_usize, 3, 6, 4, 5]) {
        let job = &jobs[offset];
        assert_eq!((result.key(), result.payload(), result.timestamp()), (job.key(), job.payload(), job.timestamp()));
        assert_eq!(headers(result), ["trace=\\xff".to_owned(), format!("origin=0:{offset}")]);
    }
    check_unusual_failures(&system, &worker);

    system.write_jobs(2, &numbered("fail 99 outage", 100));
    wait_unready(&worker, "all records fail: ");
    let moved = admin::committed_values(&system, RETRY_TOPIC).len() - 2;
    assert!((15..25).contains(&moved), "the circuit breaker has let {moved} of 100 records pass");
    worker.stop();
}

fn check_dead_letters(system: &System, jobs: &[OwnedMessage]) {
    let expected = [(1_usize, "rejected", 1, "not this job"), (2, "poison", 1, "value"), (5, "failed", 4, "not yet")];
    let letters = admin::committed_messages(system, DEAD_LETTERS);
    let listed = list_dead_letters(system);
    assert_eq!((letters.len(), listed.len()), (3, 3), "{listed:?}");
    for ((letter, listed), (offset, kind, tries, error)) in letters.iter().zip(listed).zip(expected) {
        let job = &jobs[offset];
        assert_eq!((letter.key(), letter.payload()), (job.key(), job.payload()));
        let timestamp = job.timestamp().to_millis().expect("a job has a timestamp");
        let start = format!(
            "trace=\\xff topology-topic=jobs topology-partition=0 topology-offset={offset} \
             topology-timestamp={timestamp} topology-tries={tries} topology-kind={kind} topology-error="
        );
        let headers = headers(letter);
        assert!(headers.len() == 10 && headers.join(" ").starts_with(&start), "{headers:?}");
        assert_eq!(headers[8], "topology-service=worker");
        assert_eq!(headers[9].replace(char::is_numeric, "0"), "topology-failed-at=0000000000000");
        assert_eq!(json!([listed["offset"], listed["kind"], listed["tries"]]), json!([offset, kind, tries]));
        // The error of an exception may also name its class.
        assert_contains(&listed["error"].to_string(), &[error]);
    }
}

/// An output that the broker refuses fails only its own record, and a stray record in a retry topic is dead-lettered.
fn check_unusual_failures(system: &System, worker: &Service) {
    system.write_jobs(1, &["before", "future", "after"]);
    system.wait_committed(worker, 1, 3);
    assert_contains(&system.results().join(" "), &["before", "after"]);
    system.write(REPLAY_TOPIC, 0, &[("key", "stray")]);
    wait_equal(worker, "the number of dead letters", &5, || admin::committed_values(system, DEAD_LETTERS).len());
    let letters = admin::committed_messages(system, DEAD_LETTERS);
    assert_eq!(letters[3].payload(), Some(&b"future"[..]));
    assert_contains(&headers(&letters[3]).join(" "), &["topology-kind=refused", "`results`"]);
    assert_contains(&headers(&letters[4]).join(" "), &["it lacks valid `topology-*` failure headers"]);
}

pub(super) fn stops_name_their_record_and_a_remedy_that_works(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let jobs: [&[u8]; 7] = [b"deleted", b"deleted", b"first", b"\xff", b"second", b"fail 2", b"future"];
    system.write_jobs(0, &jobs);
    system.run("offsets reset strict --to earliest");
    admin::truncate(&system, "jobs", 0, Offset::Offset(2));
    let stops: [(&[&str], i64, &str); 4] = [
        (
            &["offsets 0 to 1 of jobs[0] were deleted"],
            0,
            "offsets reset strict --topic jobs --partition 0 --to earliest",
        ),
        (&["record at jobs[0] offset 3 with key `key`"], 3, "offsets skip strict jobs:0:3"),
        (&["record at jobs[0] offset 5 with key `key`", "not yet"], 5, "offsets skip strict jobs:0:5"),
        (
            &["record at jobs[0] offset 6 with key `key`", "topic `results` did not accept"],
            6,
            "offsets skip strict jobs:0:6",
        ),
    ];
    for (round, (texts, offset, remedy)) in stops.into_iter().enumerate() {
        let strict = system.start(&[("TOPOLOGY_ON_GAP", "stop")]);
        let command = format!("`topology {remedy}`");
        system.expect_failure(strict, &[texts, &[command.as_str()]].concat());
        assert_eq!(system.committed("jobs", 0).0, offset);
        assert_eq!(system.results()[..], ["first", "second"][..round.min(2)]);
        system.run(remedy);
    }
    assert_eq!(system.committed("jobs", 0).0, 7);
}

fn list_dead_letters(system: &System) -> Vec<Value> {
    let output = system.run("dlq list worker --format json");
    let mut letters: Vec<Value> = output.lines().map(|line| serde_json::from_str(line).expect("it is JSON")).collect();
    letters.sort_by_key(|letter| letter["offset"].as_u64());
    letters
}

/// Each header as `name=value`.
fn headers(record: &OwnedMessage) -> Vec<String> {
    let headers = record.headers().into_iter().flat_map(|headers| headers.iter());
    headers.map(|header| format!("{}={}", header.key, header.value.unwrap_or_default().escape_ascii())).collect()
}
