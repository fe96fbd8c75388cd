//! Where a consumer continues: after markers and deleted records, in the group of another client, and in a recreated topic.

use std::time::Duration;

use broker::Cluster;
use codec::offset_metadata::hash;
use kafka_protocol::messages::MetadataRequest;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_tests::{poll, protocol};

use super::relay::Relay;
use super::subject::Subject;
use super::system::{System, TIMEOUT, numbered, throughout, wait_equal, wait_ready, wait_unready};
use super::{metrics, shutdown};
use crate::admin;
use crate::process::Service;

/// A client library can misread metadata depending on its length, so each partition gets another.
const FOREIGN_PARTITIONS: u8 = 64;

pub(super) fn markers_and_aborted_records_are_no_gap(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let producer: BaseProducer = admin::client(&cluster, &[("transactional.id", "upstream")]);
    producer.init_transactions(TIMEOUT).expect("transactions can be initialized");
    let transact = |partition: i32, job: &str| {
        producer.begin_transaction().expect("a transaction begins");
        producer.send(BaseRecord::to("jobs").partition(partition).key("key").payload(job)).expect("the queue has room");
        producer.flush(TIMEOUT).expect("the record is written");
        let ended =
            if job == "aborted" { producer.abort_transaction(TIMEOUT) } else { producer.commit_transaction(TIMEOUT) };
        ended.expect("the transaction ends");
    };
    for (partition, job) in [(0, "first"), (0, "wait gate"), (0, "aborted"), (1, "aborted")] {
        transact(partition, job);
    }
    commit(&admin::client(&system, &[("group.id", system.group.as_str())]), &[(1, 0, String::new())]);

    // The offset passes markers only together with the records before them.
    let strict = system.start(&[("TOPOLOGY_ON_GAP", "stop")]);
    strict.wait_for("waiting for gate", 1);
    throughout(Duration::from_secs(3), || assert!(system.committed("jobs", 0).0 <= 2, "{}", strict.output()));
    system.put("gate", "");
    system.wait_committed(&strict, 0, 6);
    system.wait_committed(&strict, 1, 2);
    strict.ready_until("there is no lag", |ready| ready["lag"] == 0);

    admin::truncate(&system, "jobs", 0, Offset::End);
    transact(0, "after the deletion");
    system.wait_committed(&strict, 0, 8);
    expire_jobs(&cluster);
    transact(0, "after the retention");
    system.wait_committed(&strict, 0, 10);
    metrics::wait_for(&strict, "topology_records_lost_total{topic=\"jobs\"} 0");
    strict.stop();
    assert_eq!(system.results(), ["first", "wait gate", "after the deletion", "after the retention"]);
}

/// Lets retention delete all records of `jobs`.
fn expire_jobs(cluster: &Cluster) {
    let consumer: BaseConsumer = admin::client(cluster, &[]);
    admin::configure(cluster, "jobs", ("retention.ms", "1"));
    poll::until("the records have expired", 60, || {
        cluster.clean().expect("the logs are writable");
        let (start, end) = consumer.fetch_watermarks("jobs", 0, TIMEOUT).expect("the cluster responds");
        if start == end { Ok(()) } else { Err(format!("{start} to {end}")) }
    });
    admin::configure(cluster, "jobs", ("retention.ms", "-1"));
}

pub(super) fn gaps_are_reported_and_an_emptied_partition_has_none(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    // The group has never read partition 0, and has read a part of partition 1.
    for partition in [0, 1] {
        system.write_jobs(partition, &["deleted"; 15]);
        admin::truncate(&system, "jobs", partition, Offset::End);
    }
    commit(&admin::client(&system, &[("group.id", system.group.as_str())]), &[(1, 5, String::new())]);
    let strict = system.start(&[]);
    // Without an offset, an autoscaler would take the end offset for the lag.
    system.wait_committed(&strict, 0, 15);
    expect_gap(&strict, "5 to 14 of jobs[1]", 10);
    system.wait_committed(&strict, 1, 15);
    for partition in [0, 1] {
        system.write_jobs(partition, &["later"]);
        system.wait_committed(&strict, partition, 16);
    }
    assert_eq!(system.results(), ["later"; 2]);

    // The backlog is larger than what a consumer may prefetch.
    system.write_jobs(2, &["wait gate"]);
    strict.wait_for("waiting for gate", 1);
    system.write_jobs(2, &vec!["x".repeat(100_000); 299]);
    strict.ready_until("the lag includes the whole backlog", |ready| ready["lag"] == 300);
    admin::truncate(&system, "jobs", 2, Offset::Offset(290));
    system.put("gate", "");
    system.wait_committed(&strict, 2, 300);
    let prefetched = admin::end_offset(&system, "results", 0) - 2 - 10;
    expect_gap(&strict, &format!("{prefetched} to 289 of jobs[2]"), 10 + 290 - prefetched);
    let log = strict.stop();
    assert!(!log.contains("of jobs[0] were deleted"), "{log}");
}

#[track_caller]
fn expect_gap(service: &Service, offsets: &str, total: i64) {
    let what = format!("offsets {offsets} were deleted before they were read");
    service.wait_for(&what, 1);
    service.ready_until("the gap is the last error", |ready| ready["last_error"].to_string().contains(&what));
    metrics::wait_for(service, &format!("topology_records_lost_total{{topic=\"jobs\"}} {total}"));
}

pub(super) fn groups_of_other_clients_are_taken_over(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    admin::increase_partitions(&system, "jobs", FOREIGN_PARTITIONS.into());
    for partition in 0..3 {
        system.write_jobs(partition, &numbered(&partition.to_string(), 2));
    }
    let settings = [
        ("group.id", system.group.as_str()),
        ("partition.assignment.strategy", "range"),
        ("enable.auto.commit", "false"),
    ];
    let other: BaseConsumer = admin::client(&system, &settings);
    let id = topic_id_hash(&cluster);
    // Offsets of Kafka Streams, of a service in another language, and of a deleted topic with the same name.
    let mut offsets =
        vec![(0, 1, "AgAAAZQ8x1sA".to_owned()), (1, 1, metadata(&cluster, id, 1)), (2, 2, metadata(&cluster, !id, 2))];
    offsets.extend((3..FOREIGN_PARTITIONS).map(|partition| (i32::from(partition), 0, "m".repeat(partition.into()))));
    commit(&other, &offsets);
    other.subscribe(&["jobs"]).expect("a client can subscribe");
    poll::until("the other client has joined", 60, || {
        other.poll(Duration::from_secs(1)).map(drop).ok_or_else(String::new)
    });

    let strict = system.start(&[]);
    let remedy = "stop all of those members";
    wait_unready(&strict, remedy);
    drop(other);
    wait_ready(&strict);
    for partition in 0..3 {
        wait_equal(&strict, "the offset with its metadata", &(2, metadata(&cluster, id, 2)), || {
            let (offset, metadata) = system.committed("jobs", partition);
            (offset, metadata.trim_end_matches([' ', '\0']).to_owned())
        });
    }
    let mut results = system.results();
    results.sort();
    assert_eq!(results, ["0-1", "1-1", "2-0", "2-1"]);
    assert_eq!(strict.output().matches(remedy).count(), 1, "{}", strict.output());
    shutdown::check_handover(&system, strict, 3);
}

pub(super) fn topics_are_read_again_only_if_they_are_recreated(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    let relay = Relay::start(cluster.bootstrap_servers());
    let strict = system.start(&[("TOPOLOGY_BOOTSTRAP_SERVERS", relay.address.as_str())]);
    let mut jobs = numbered("old", 30);
    system.write_jobs(0, &jobs);
    system.wait_committed(&strict, 0, 30);
    let id = format!("topic1={:08x}", topic_id_hash(&cluster));
    assert!(!system.committed("jobs", 0).1.contains(&id), "the relay hides the id");

    relay.upgrade();
    poll::until("an offset is committed with the id of its topic", 60, || {
        let job = format!("old-{}", jobs.len());
        system.write_jobs(0, &[&job]);
        jobs.push(job);
        system.wait_committed(&strict, 0, jobs.len().try_into().expect("the count fits"));
        if system.committed("jobs", 0).1.contains(&id) { Ok(()) } else { Err(strict.output()) }
    });
    assert_eq!(system.results(), jobs, "{}", strict.output());

    // The consumer's old offset is first beyond the end of the new topic, and then within it.
    for (prefix, count) in [("shorter", 3_u8), ("longer", 30)] {
        admin::delete(&system, "jobs");
        admin::create(&system, "jobs", 4, &[]);
        let jobs = numbered(prefix, count.into());
        system.write_jobs(0, &jobs);
        let id = format!("topic1={:08x}", topic_id_hash(&cluster));
        wait_equal(&strict, "the offset, and whether it has the new id,", &(i64::from(count), true), || {
            let (offset, metadata) = system.committed("jobs", 0);
            (offset, metadata.contains(&id))
        });
        let results = system.results();
        assert!(results.ends_with(&jobs), "{results:?}\n{}", strict.output());
    }
    strict.wait_for("was deleted and recreated", 2);
    strict.stop();
}

/// Commits the offset and the metadata of partitions of `jobs`.
fn commit(consumer: &BaseConsumer, offsets: &[(i32, i64, String)]) {
    let mut list = TopicPartitionList::new();
    for (partition, offset, metadata) in offsets {
        let mut entry = list.add_partition("jobs", *partition);
        entry.set_offset(Offset::Offset(*offset)).expect("the offset is valid");
        entry.set_metadata(metadata);
    }
    poll::until("the offsets are committed", 60, || {
        consumer.commit(&list, CommitMode::Sync).map_err(|error| error.to_string())
    });
}

/// The metadata that every language commits with an offset of `jobs`.
fn metadata(cluster: &Cluster, topic_id_hash: u32, offset: i64) -> String {
    let scope = hash(format!("{} jobs {offset}", cluster.started().cluster_id).as_bytes());
    format!(" changelogs1= topic1={topic_id_hash:08x}:{scope:08x}")
}

fn topic_id_hash(cluster: &Cluster) -> u32 {
    let response = protocol::request(&cluster.bootstrap_servers(), 12, &MetadataRequest::default().with_topics(None));
    let jobs = response.topics.iter().find(|topic| topic.name.as_ref().is_some_and(|name| name.0.as_str() == "jobs"));
    hash(jobs.expect("the topic exists").topic_id.as_bytes())
}
