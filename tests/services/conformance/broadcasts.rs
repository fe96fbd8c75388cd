//! Consumers with `broadcast`: every instance gets all records, without a group.

use std::fs;

use broker::{Cluster, Listener, Protocol};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use super::metrics;
use super::subject::{self, Subject};
use super::system::{System, TIMEOUT, wait_ready, wait_unready};
use crate::admin;
use crate::process::Service;

pub(super) fn broadcasts_reach_every_instance_on_apache_kafka(subject: Subject) {
    let kafka = Kafka::shared_exclusively(SharedCluster::Single);
    reach_every_instance(&System::on(&kafka, subject, "cache"));
}

pub(super) fn broadcasts_reach_every_instance_on_the_embedded_cluster(subject: Subject) {
    let cluster = admin::cluster();
    reach_every_instance(&System::on(&cluster, subject, "cache"));
}

fn reach_every_instance(system: &System) {
    // No partition but the first ends with a record that a handler gets.
    system.write_jobs(0, &["old", "wait gate"]);
    let upstream: BaseProducer = admin::client(system, &[("transactional.id", "broadcast-upstream")]);
    upstream.init_transactions(TIMEOUT).expect("transactions can be initialized");
    let begin = |partition: i32, job: &str| {
        upstream.begin_transaction().expect("a transaction begins");
        upstream.send(BaseRecord::to("jobs").partition(partition).key("key").payload(job)).expect("the queue has room");
        upstream.flush(TIMEOUT).expect("the record is written");
    };
    begin(1, "aborted");
    upstream.abort_transaction(TIMEOUT).expect("the transaction ends");
    system.write_jobs(2, &["deleted"]);
    admin::truncate(system, "jobs", 2, Offset::End);
    begin(3, "open");

    let variables = [("TOPOLOGY_ON_GAP", "stop")];
    let caches = [system.start(&variables), system.start(&variables)];
    let feed = system.start(&[("SUBJECT_SERVICE", "feed")]);
    wait_ready(&feed);
    for cache in &caches {
        cache.wait_for("waiting for gate", 1);
        wait_unready(cache, "catching up with jobs[0] to offset 2");
    }
    system.put("gate", "");
    caches.iter().for_each(wait_ready);

    upstream.commit_transaction(TIMEOUT).expect("the transaction ends");
    system.write_jobs(0, &["new"]);
    admin::increase_partitions(system, "jobs", 6);
    system.write_jobs(5, &["added"]);
    for cache in &caches {
        wait_for_jobs(cache, &["added", "new", "old", "open", "wait gate"]);
    }
    wait_for_jobs(&feed, &["added", "new", "open"]);
    feed.ready_until("there is no lag", |ready| ready["ready"] == true && ready["lag"] == 0);
    feed.stop();

    let [stopped, failed] = caches;
    stopped.stop();
    system.write_jobs(4, &["reject this"]);
    system.expect_failure(failed, &["record at jobs[4] offset 0", "A broadcast consumer has no offsets to move"]);
    let client: BaseConsumer = admin::client(system, &[]);
    let groups = client.fetch_group_list(None, TIMEOUT).expect("the cluster responds");
    let mut names = groups.groups().iter().map(rdkafka::groups::GroupInfo::name);
    assert_eq!(names.find(|name| ["contract-cache", "contract-feed"].contains(name)), None);
}

pub(super) fn broadcasts_follow_compacted_and_recreated_topics_with_derived_acls(subject: Subject) {
    let cluster = Cluster::builder()
        .brokers(1)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslPlaintext))
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS")
        .user("contract-cache", "secret");
    let cluster = cluster.start().expect("a cluster starts");
    let system = System::on(&cluster, subject, "cache");
    // The grant is for the producer of a host application.
    let access = "access: { grants: [{ principal: 'User:contract-cache', write: [notes, profiles, members] }] }\n";
    let manifest = fs::read_to_string(subject::fixture().join("topology.yaml")).expect("the fixture has the file");
    system.put("topology.yaml", &(manifest + access));
    system.run("apply --yes");
    compact_away_the_end(&cluster, &system);

    let servers = cluster.bootstrap_servers_of("SASL_PLAINTEXT");
    let cache = system.start(&[
        ("TOPOLOGY_BOOTSTRAP_SERVERS", servers.as_str()),
        ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext"),
        ("TOPOLOGY_SASL_MECHANISM", "plain"),
        ("TOPOLOGY_SASL_USERNAME", "contract-cache"),
        ("TOPOLOGY_SASL_PASSWORD", "secret"),
    ]);
    wait_ready(&cache);
    wait_for_jobs(&cache, &["kept"]);
    cache.ready_until("there is no error", |ready| ready["last_error"].is_null() && ready["lag"] == 0);

    admin::delete(&system, "jobs");
    admin::create(&system, "jobs", 2, &[]);
    system.write_jobs(0, &["recreated"]);
    // This record may arrive twice, if the client reads the new topic before the service knows of it.
    cache.wait_for("got recreated", 1);
    poll::until("the deleted partitions are dropped", 60, || {
        let text = cache.get("/metrics")?;
        if text.matches("topology_consumer_lag{").count() == 2 { Ok(()) } else { Err(text + &cache.output()) }
    });
    wait_ready(&cache);
    admin::increase_partitions(&system, "jobs", 4);
    system.write_jobs(3, &["returned"]);
    cache.wait_for("got returned", 1);
    metrics::wait_for(&cache, "topology_records_lost_total{topic=\"jobs\"} 0");
    cache.stop();
}

/// Leaves `jobs[0]` with one record, and then an empty batch: compaction removes a record that has no key.
fn compact_away_the_end(cluster: &Cluster, system: &System) {
    system.write_jobs(0, &["kept"]);
    let writer: BaseProducer = admin::client(system, &[("enable.idempotence", "true")]);
    writer.send(BaseRecord::<str, str>::to("jobs").partition(0).payload("gone")).expect("the queue has room");
    writer.flush(TIMEOUT).expect("the record is written");
    admin::configure(cluster, "jobs", ("cleanup.policy", "compact"));
    poll::until("the last record is removed", 60, || {
        cluster.clean().expect("the logs are writable");
        let reader: BaseConsumer = admin::client(system, &[("group.id", "reader"), ("enable.partition.eof", "true")]);
        let mut rest = TopicPartitionList::new();
        rest.add_partition_offset("jobs", 0, Offset::Offset(1)).expect("the offset is valid");
        reader.assign(&rest).expect("the partition can be assigned");
        match reader.poll(TIMEOUT) {
            Some(Err(KafkaError::PartitionEOF(_))) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
}

/// Waits until the handler has got exactly these jobs, which are sorted.
#[track_caller]
fn wait_for_jobs(service: &Service, expected: &[&str]) {
    poll::until(&format!("the handler has got {expected:?}"), 60, || {
        if jobs(service) == expected { Ok(()) } else { Err(service.output()) }
    });
}

/// The sorted texts that the subject has printed after `got`.
pub(super) fn jobs(service: &Service) -> Vec<String> {
    let output = service.output();
    let mut jobs: Vec<String> =
        output.lines().filter_map(|line| line.strip_prefix("got ")).map(str::to_owned).collect();
    jobs.sort();
    jobs
}
