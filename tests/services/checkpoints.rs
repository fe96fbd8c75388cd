//! State and input offsets are one checkpoint: lost offsets are recovered, and lost state stops the service until it is repaired.
//!
//! * [`offsets`]: missing and moved offsets.
//! * [`inputs`]: recreated input topics.
//! * [`changelogs`]: lost changelogs.
//! * [`edits`]: removed stages.
//! * [`aggregates`]: event-sourced aggregates.
//! * [`mirrored`]: state from another cluster.

pub(crate) mod offsets;
pub(crate) mod inputs;
pub(crate) mod changelogs;
pub(crate) mod edits;
pub(crate) mod aggregates;
pub(crate) mod mirrored;

use std::collections::BTreeMap;
use std::io::Write as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use rdkafka::admin::AdminOptions;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use crate::admin::{self, Servers, administer};
use crate::counts::{BY_CUSTOMER, CUSTOMERS};
use crate::gaps;
use crate::process::{ROLE, Service};

const GROUP: &str = "counters";
const CHANGELOG: &str = "counters-orders-changelog";
const COMPACT: &[(&str, &str)] = &[("cleanup.policy", "compact")];
const PARTITIONS: i32 = 2;

/// A processor whose stateless task feeds a count through a repartition topic. Each customer has had `rounds` orders.
struct Counter<'c> {
    cluster: &'c dyn Servers,
    state: TempDir,
    rounds: i64,
}

impl<'c> Counter<'c> {
    /// Creates the topics, counts one order of each customer, and stops the processor.
    fn stopped(cluster: &'c dyn Servers) -> Self {
        admin::create_all(cluster, &["orders", "counts", "rates", BY_CUSTOMER.name()], PARTITIONS, &[]);
        admin::create_all(cluster, &["counters-rates-changelog", CHANGELOG], PARTITIONS, COMPACT);
        let mut counter =
            Self { cluster, state: tempfile::tempdir().expect("a temporary directory can be created"), rounds: 0 };
        counter.count_round("counter").stop();
        counter
    }

    fn environment(&self) -> [(&str, &str); 1] {
        [("TOPOLOGY_STATE_FOLDER", self.state.path().to_str().expect("the path is UTF-8"))]
    }

    fn start(&self, role: &str) -> Service {
        Service::start(role, self.cluster, &self.environment())
    }

    /// Writes one more order for each customer, starts the processor, and asserts that each order is counted once.
    #[track_caller]
    fn count_round(&mut self, role: &str) -> Service {
        self.write_round();
        let service = self.start(role);
        self.assert_counted(&service);
        service
    }

    fn write_round(&mut self) {
        self.rounds += 1;
        for partition in 0..PARTITIONS {
            let orders: Vec<String> = (partition.into()..CUSTOMERS).step_by(2).map(|order| order.to_string()).collect();
            admin::write(self.cluster, "orders", partition, &orders);
        }
    }

    #[track_caller]
    fn assert_counted(&self, service: &Service) {
        let counts = poll::until("the orders are counted", 60, || {
            if !is_committed(self.cluster, "orders") || !is_committed(self.cluster, BY_CUSTOMER.name()) {
                return Err(service.output());
            }
            let mut counts: BTreeMap<Vec<u8>, Vec<i64>> = BTreeMap::new();
            for (customer, count) in admin::committed_pairs(self.cluster, "counts") {
                let count = i64::from_be_bytes(count.try_into().expect("a count has eight bytes"));
                counts.entry(customer).or_default().push(count / 1000);
            }
            Ok(counts)
        });
        let expected: Vec<i64> = (1..=self.rounds).collect();
        assert_eq!(i64::try_from(counts.len()), Ok(CUSTOMERS), "{}", service.output());
        assert!(counts.values().all(|counts| *counts == expected), "{counts:?}\n{}", service.output());
    }

    fn replay(&self) {
        let request = json!({ "tables": [], "swap": true });
        let log = run_admin(self.cluster, "counter", ("TOPOLOGY_REPLAY", &request));
        assert!(log.contains("replaced"), "{log}");
    }

    /// Rewrites the changelogs and the offsets as a release without checkpoints would have left them.
    fn remove_checkpoints(&self, offsets: &[(&str, i32, i64)]) {
        let producer: BaseProducer = admin::client(self.cluster, &[]);
        for changelog in ["counters-rates-changelog", CHANGELOG] {
            let records = admin::committed_messages(self.cluster, changelog);
            recreate(self.cluster, changelog);
            for record in records.iter().filter(|record| record.key().is_some_and(|key| key[0] != 0xff)) {
                let mut copy = BaseRecord::<[u8], [u8]>::to(changelog).partition(record.partition());
                (copy.key, copy.payload) = (record.key(), record.payload());
                producer.send(copy).expect("the queue has room");
            }
        }
        producer.flush(Duration::from_secs(30)).expect("the records are written");
        delete_group(self.cluster, GROUP);
        commit(self.cluster, offsets, "host 127.0.0.1:8080");
    }

    /// Deletes all checkpoints with tombstones, which retains the ids of the changelogs.
    fn remove_checkpoints_in_place(&self) {
        let producer: BaseProducer = admin::client(self.cluster, &[]);
        for changelog in ["counters-rates-changelog", CHANGELOG] {
            for record in admin::committed_messages(self.cluster, changelog) {
                let Some(key) = record.key().filter(|key| key.starts_with(b"\xff\xfftopology-offsets")) else {
                    continue;
                };
                let tombstone = BaseRecord::<[u8], [u8]>::to(changelog).partition(record.partition()).key(key);
                producer.send(tombstone).expect("the queue has room");
            }
        }
        producer.flush(Duration::from_secs(30)).expect("the records are written");
    }

    /// Recreates an input, and commits its old offsets as an earlier release does: without a topic id.
    fn recreate_before_an_unidentified_commit(&self, input: &str) {
        let mut offsets = self.offsets();
        offsets.retain(|(topic, ..)| *topic == input);
        admin::delete(self.cluster, input);
        admin::create(self.cluster, input, PARTITIONS, &[]);
        commit(self.cluster, &offsets, "host -");
    }

    fn offsets(&self) -> Vec<(&'static str, i32, i64)> {
        let partitions = ["orders", BY_CUSTOMER.name()].into_iter().flat_map(|topic| [(topic, 0), (topic, 1)]);
        let committed = |topic, partition| admin::committed_offset(self.cluster, GROUP, topic, partition);
        partitions.filter_map(|(topic, partition)| Some((topic, partition, committed(topic, partition)?))).collect()
    }
}

/// Whether the group has committed every record of a topic, ignoring trailing transaction markers.
fn is_committed(cluster: &dyn Servers, topic: &str) -> bool {
    // A new cluster has no group coordinator yet.
    if admin::group_progress(cluster, GROUP, topic).is_err() {
        return false;
    }
    let committed: Vec<_> =
        (0..PARTITIONS).map(|partition| admin::committed_offset(cluster, GROUP, topic, partition)).collect();
    let is_before =
        |partition: i32, offset| committed[usize::try_from(partition).expect("the partition is not negative")] > offset;
    let records = admin::committed_messages(cluster, topic);
    records.iter().all(|record| is_before(record.partition(), Some(record.offset())))
}

/// Runs the tests that depend on how a broker handles offsets, topic ids and log start offsets.
pub(crate) fn lost_offsets_state_and_records_on_apache_kafka() {
    let cluster = Kafka::shared_exclusively(SharedCluster::Single);
    let tests: [fn(&dyn Servers); 5] = [
        offsets::deleted_offsets_are_recovered,
        changelogs::a_truncated_changelog_stops_the_service_until_a_replay,
        gaps::deleted_records_are_reported,
        gaps::deleted_transaction_markers_are_not_a_gap,
        gaps::a_recreated_topic_is_processed_once,
    ];
    for test in tests {
        test(&cluster);
        cluster.delete_unreserved_topics();
    }
}

#[track_caller]
pub(crate) fn expect_stop(mut service: Service, cause: &str, command: &str) {
    assert_eq!(service.wait_exit(), 1, "{}", service.output());
    service.wait_for(cause, 1);
    service.wait_for(command, 1);
}

/// Runs a service in admin mode, as `topology replay` and `topology aggregates` do, and returns its replies.
#[track_caller]
fn run_admin(cluster: &dyn Servers, role: &str, (variable, request): (&str, &Value)) -> String {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
    command.env(ROLE, role).env("TOPOLOGY_BOOTSTRAP_SERVERS", cluster.servers()).env(variable, request.to_string());
    command.env("TOPOLOGY_STATE_FOLDER", folder.path());
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the service starts");
    // A replay aborts when its stdin is closed, so keep the pipe open.
    let mut stdin = child.stdin.take().expect("stdin is piped");
    stdin.write_all(b"go\n").expect("the process reads its stdin");
    let output = child.wait_with_output().expect("the process exits");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Deletes the group, as the broker does after `offsets.retention.minutes`.
pub(crate) fn delete_group(cluster: &dyn Servers, group: &str) {
    poll::until("the group is deleted", 60, || {
        let deleted = administer(cluster, async |admin, _| admin.delete_groups(&[group], &AdminOptions::new()).await);
        match deleted.map_err(|error| error.to_string())?.remove(0) {
            Ok(_) | Err((_, rdkafka::types::RDKafkaErrorCode::GroupIdNotFound)) => Ok(()),
            Err((_, code)) => Err(code.to_string()),
        }
    });
}

fn commit(cluster: &dyn Servers, offsets: &[(&str, i32, i64)], metadata: &str) {
    let consumer: BaseConsumer = admin::client(cluster, &[("group.id", GROUP)]);
    for (topic, partition, offset) in offsets {
        let mut list = TopicPartitionList::new();
        let mut element = list.add_partition(topic, *partition);
        element.set_offset(Offset::Offset(*offset)).expect("the offset is valid");
        element.set_metadata(metadata);
        consumer.commit(&list, CommitMode::Sync).expect("the group has no members");
    }
}

fn recreate(cluster: &dyn Servers, changelog: &str) {
    admin::delete(cluster, changelog);
    admin::create(cluster, changelog, PARTITIONS, COMPACT);
}
