//! State and input offsets are one checkpoint: lost offsets are recovered, and lost state stops the service until it is repaired.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use broker::{Fault, FaultEffect, RequestFault};
use rdkafka::admin::{AdminOptions, AlterConfig, ResourceSpecifier};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::message::{Message as _, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use serde_json::{Value, json};
use tempfile::TempDir;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{binary, poll};

use crate::admin::{self, Servers, administer};
use crate::counts::{BY_CUSTOMER, CUSTOMERS};
use crate::process::{ROLE, Service};
use crate::{gaps, recreated};

const GROUP: &str = "counters";
const CHANGELOG: &str = "counters-orders-changelog";
const ACCOUNTS: &str = "accounts-state-changelog";
const COMPACT: &[(&str, &str)] = &[("cleanup.policy", "compact")];
const PARTITIONS: i32 = 2;
const STRANDED: &str = "the results that stage `seldom` has held back would never reach topic `counts`";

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
        deleted_offsets_are_recovered,
        a_truncated_changelog_stops_the_service_until_a_replay,
        gaps::deleted_records_are_reported,
        gaps::deleted_transaction_markers_are_not_a_gap,
        gaps::a_recreated_topic_is_processed_once,
    ];
    for test in tests {
        test(&cluster);
        cluster.delete_unreserved_topics();
    }
}

pub(crate) fn deleted_offsets_are_recovered(cluster: &dyn Servers) {
    let mut counter = Counter::stopped(cluster);
    for role in ["counter", "late counter"] {
        delete_group(cluster, GROUP);
        let log = counter.count_round(role).stop();
        assert!(log.contains("has expired or was deleted; continuing at offset"), "{log}");
    }
}

pub(crate) fn rewound_offsets_apply_no_record_twice() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    commit(&cluster, &[("orders", 0, 3), ("orders", 1, 0)], "");
    let log = counter.count_round("counter").stop();
    assert!(log.contains("the group's offset was moved back to 3"), "{log}");
    // This metadata marks the offsets as the processor's own commit, so only the restore can detect the rewind.
    commit(&cluster, &[(BY_CUSTOMER.name(), 0, 0), (BY_CUSTOMER.name(), 1, 0)], "host -");
    let log = counter.count_round("counter").stop();
    assert!(log.contains("the group's offset is 0, behind the state"), "{log}");
}

pub(crate) fn advanced_offsets_skip_records() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    admin::write(&cluster, "orders", 0, &["no number"]);
    commit(&cluster, &[("orders", 0, admin::end_offset(&cluster, "orders", 0))], "");
    counter.count_round("counter").stop();
}

pub(crate) fn inputs_recreated_during_downtime_are_read_from_the_beginning() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    for topic in ["orders", BY_CUSTOMER.name()] {
        admin::delete(&cluster, topic);
        admin::create(&cluster, topic, PARTITIONS, &[]);
    }
    let log = counter.count_round("late counter").stop();
    assert!(log.contains("was deleted and recreated since the last checkpoint"), "{log}");
    assert!(log.contains("it is unknown whether that was its end"), "{log}");
}

pub(crate) fn an_offset_of_a_deleted_input_skips_no_record() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    recreated::recreate_before_a_late_commit(&cluster, GROUP, PARTITIONS);
    // The second round takes the topic past the old offsets.
    counter.write_round();
    let log = counter.count_round("counter").stop();
    assert!(log.contains("belongs to a deleted topic"), "{log}");
    // The metadata of an aggregate or an earlier release has no topic id, so only the checkpoint shows the recreation.
    counter.recreate_before_an_unidentified_commit("orders");
    (0..2).for_each(|_| counter.write_round());
    let log = counter.count_round("counter").stop();
    assert!(log.contains("belongs to a deleted topic"), "{log}");
}

/// A stateful task sees its checkpoint only after the restore, and the member commits the offset again before that.
pub(crate) fn an_offset_of_a_deleted_input_is_still_ignored_after_an_interrupted_restore() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    counter.recreate_before_an_unidentified_commit(BY_CUSTOMER.name());
    let failure = FaultEffect::Fail { error: "NOT_LEADER_OR_FOLLOWER".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("Fetch", failure))).expect("a fault can be injected");
    counter.state = tempfile::tempdir().expect("a temporary directory can be created");
    let restoring = counter.start("counter");
    let consumer: BaseConsumer = admin::client(&cluster, &[("group.id", GROUP)]);
    poll::until("the offsets are renewed", 30, || {
        let mut request = TopicPartitionList::new();
        request.add_partition_range(BY_CUSTOMER.name(), 0, PARTITIONS - 1);
        let offsets = consumer.committed_offsets(request, Duration::from_secs(30)).expect("the cluster responds");
        let is_renewed = offsets.elements().iter().all(|offset| offset.metadata() != "host -");
        if is_renewed { Ok(()) } else { Err(restoring.output()) }
    });
    restoring.stop();
    cluster.lift_all().expect("the fault can be lifted");
    (0..2).for_each(|_| counter.write_round());
    let log = counter.count_round("counter").stop();
    assert!(log.contains("belongs to a deleted topic"), "{log}");
}

/// Stateless tasks write their checkpoints to the first changelog, which an edit can remove.
pub(crate) fn an_offset_that_is_lost_with_a_removed_changelog_stops_the_service() {
    const WITHOUT: &str = "counter without rates";
    const CHECKPOINT: &[u8] = b"\xff\xfftopology-offsets/orders/1";
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let mut before = admin::committed_messages(&cluster, CHANGELOG);
    let position = |record: &OwnedMessage| (record.partition(), record.offset());
    // Every task commits once without a record, after which its offset can be recovered.
    let edited = counter.start(WITHOUT);
    poll::until("both stateless and both stateful tasks have committed", 60, || {
        let mut records = admin::committed_messages(&cluster, CHANGELOG);
        records.retain(|record| !before.iter().any(|old| position(old) == position(record)));
        let is_written = |key: &[u8], partition| {
            records.iter().any(|record| record.key() == Some(key) && record.partition() == partition)
        };
        let is_done = is_written(CHECKPOINT, 1)
            && is_written(b"\xff\xfftopology-offsets/orders/0", 0)
            && (0..PARTITIONS).all(|partition| is_written(b"\xff\xfftopology-offsets", partition));
        if is_done { Ok(()) } else { Err(edited.output()) }
    });
    edited.stop();
    delete_group(&cluster, GROUP);
    counter.count_round(WITHOUT).stop();

    // The changelog is now as if the task of one partition had not committed since the edit.
    before.retain(|record| record.key().is_some_and(|key| key.starts_with(CHECKPOINT)));
    admin::copy(&cluster, &before, CHANGELOG);
    let producer: BaseProducer = admin::client(&cluster, &[]);
    producer.send(BaseRecord::<[u8], [u8]>::to(CHANGELOG).partition(1).key(CHECKPOINT)).expect("the queue has room");
    producer.flush(Duration::from_secs(30)).expect("the record is written");
    delete_group(&cluster, GROUP);
    let mut refused = counter.start(WITHOUT);
    poll::until("the service stops or reads the partition again", 60, || {
        if refused.has_exited() || is_committed(&cluster, "orders") { Ok(()) } else { Err(refused.output()) }
    });
    assert!(refused.has_exited(), "{}", refused.output());
    expect_stop(refused, "has offsets for `orders[1]`", "`topology offsets reset counter");
    commit(&cluster, &[("orders", 1, admin::end_offset(&cluster, "orders", 1))], "");
    counter.count_round(WITHOUT).stop();
}

/// A restored or mirrored topic has a new id, and a tool sets the offsets that the group had before.
pub(crate) fn an_offset_that_a_tool_has_set_in_a_restored_input_is_used() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let mut offsets = counter.offsets();
    offsets.retain(|(topic, ..)| *topic == BY_CUSTOMER.name());
    admin::delete(&cluster, BY_CUSTOMER.name());
    admin::create(&cluster, BY_CUSTOMER.name(), PARTITIONS, &[]);
    for (topic, partition, offset) in &offsets {
        let processed: Vec<String> = (0..*offset).map(|order| order.to_string()).collect();
        admin::write(&cluster, topic, *partition, &processed);
    }
    commit(&cluster, &offsets, "");
    let log = counter.count_round("counter").stop();
    assert!(log.contains("since the last checkpoint") && !log.contains("belongs to a deleted topic"), "{log}");
}

pub(crate) fn an_input_that_is_recreated_under_the_processor_is_counted_once() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let running = counter.count_round("counter");
    admin::delete(&cluster, "orders");
    admin::create(&cluster, "orders", PARTITIONS, &[]);
    (0..3).for_each(|_| counter.write_round());
    counter.assert_counted(&running);
    running.stop();
}

pub(crate) fn a_truncated_changelog_stops_the_service_until_a_replay(cluster: &dyn Servers) {
    let mut counter = Counter::stopped(cluster);
    let records = admin::committed_messages(cluster, CHANGELOG);
    let first_row =
        records.iter().find(|record| record.partition() == 0 && record.key().is_some_and(|key| key[0] != 0xff));
    // The state files are complete. Only the first truncation leaves the last checkpoint in the changelog.
    for start in [Offset::Offset(first_row.expect("the store has a row").offset() + 1), Offset::End] {
        truncate(cluster, start);
        expect_stop(counter.start("counter"), "has lost its records before offset", "`topology replay counter`");
    }
    counter.replay();
    let running = counter.count_round("counter");
    truncate(cluster, Offset::End);
    expect_stop(running, "has lost its records before offset", "`topology replay counter`");
}

pub(crate) fn a_deleted_or_recreated_changelog_stops_the_service_until_a_replay() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    admin::delete(&cluster, CHANGELOG);
    expect_stop(counter.start("counter"), "was deleted:", "`topology apply`");
    admin::create(&cluster, CHANGELOG, PARTITIONS, COMPACT);
    expect_stop(counter.start("counter"), "was deleted and recreated", "`topology replay counter`");
    // Without the group's offsets, the other changelog still reveals that this one was recreated.
    delete_group(&cluster, GROUP);
    expect_stop(counter.start("counter"), "was deleted and recreated", "`topology replay counter`");
    counter.replay();
    let running = counter.count_round("counter");
    recreate(&cluster, CHANGELOG);
    expect_stop(running, "was deleted", "`topology replay counter`");
    expect_stop(counter.start("counter"), "was deleted and recreated", "`topology replay counter`");
}

pub(crate) fn state_without_a_checkpoint_is_adopted_only_with_its_offsets() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    let offsets = counter.offsets();
    counter.remove_checkpoints(&[]);
    expect_stop(counter.start("counter"), "could apply the same records twice", "`topology offsets reset counter");

    counter.remove_checkpoints(&offsets);
    let adopting = counter.start("counter");
    poll::until("each task has written its checkpoint", 60, || {
        let records = admin::committed_pairs(&cluster, "counters-rates-changelog");
        let is_checkpoint = |key: &[u8]| key.starts_with(b"\xff\xfftopology-offsets") && !key.ends_with(b"/first");
        let count = records.iter().filter(|(key, _)| is_checkpoint(key)).count();
        if count >= offsets.len() { Ok(()) } else { Err(adopting.output()) }
    });
    adopting.stop();
    delete_group(&cluster, GROUP);
    counter.count_round("counter").stop();
}

pub(crate) fn a_flow_that_would_strand_results_stops_until_a_replay() {
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    counter.count_round("delaying counter").stop();
    // A refused start does not change the offsets, so the second start is refused too.
    for _ in 0..2 {
        expect_stop(counter.start("counter"), STRANDED, "`topology replay counter`");
    }
    let dry_run = || run_admin(&cluster, "counter", ("TOPOLOGY_REPLAY", &json!({ "tables": [], "swap": false })));
    assert!(dry_run().contains(STRANDED));
    counter.replay();
    assert!(!dry_run().contains("refusals"));
    counter.count_round("counter").stop();
}

pub(crate) fn a_flow_that_loses_its_only_store_stops_until_a_reset() {
    const MANIFEST: &str = "\
topology: tests
version: 1
environments: { local: { cluster: { provider: embedded, brokers: 1 } } }
defaults: { topics: { partitions: 2, replication_factor: 1 } }
topics: { orders: { value: string }, counts: { value: string } }
processors: { counter: { group: counters, flow: { orders: { source: orders }, out: { from: orders, sink: counts } } } }
";
    let (cluster, project) = (admin::cluster(), tempfile::tempdir().expect("a temporary directory can be created"));
    std::fs::write(project.path().join("topology.yaml"), MANIFEST).expect("the manifest is writable");
    let run = |arguments: &[&str]| {
        binary::run(project.path(), &[arguments, &["--bootstrap-servers", &cluster.servers()]].concat())
    };
    let mut counter = Counter::stopped(&cluster);
    counter.count_round("delaying counter").stop();
    let expect_refusal = |reason: &str| {
        let remedy = "`topology processors reset counter --to TIME`";
        expect_stop(counter.start("stateless counter"), reason, remedy);
        let plan = run(&["plan"]).expect_code(1);
        assert!(plan.stdout.contains(reason) && plan.stderr.contains("would lose results"), "{}", plan.transcript());
    };
    expect_refusal(STRANDED);
    commit(&cluster, &counter.offsets(), "host - changelogs1=0123456789abcdef");
    expect_refusal("a state store that the flow no longer has");

    run(&["processors", "reset", "counter", "--to", "+0"]).expect_code(0);
    run(&["plan"]).expect_code(0);
    let stateless = counter.start("stateless counter");
    admin::write(&cluster, "orders", 0, &["1"]);
    poll::until("the order is processed", 60, || {
        is_committed(&cluster, "orders").then_some(()).ok_or_else(|| stateless.output())
    });
    stateless.stop();
}

pub(crate) fn a_removed_and_restored_stage_does_not_reuse_its_old_state() {
    const OUTDATED: &str = "lacks the records that were processed while the flow did not have its stage";
    let cluster = admin::cluster();
    let counter = Counter::stopped(&cluster);
    let process = |role: &str| {
        let service = counter.start(role);
        admin::write(&cluster, "orders", 0, &["0"]);
        poll::until("the order is processed", 60, || {
            let is_done = is_committed(&cluster, "orders") && is_committed(&cluster, BY_CUSTOMER.name());
            is_done.then_some(()).ok_or_else(|| service.output())
        });
        service.stop();
    };
    let mut orders = 1;
    for edits in [&["stateless counter", "stateless counter"][..], &["stateless counter once"]] {
        for role in edits {
            process(role);
        }
        expect_stop(counter.start("counter"), OUTDATED, "`topology replay counter`");
        assert!(
            run_admin(&cluster, "counter", ("TOPOLOGY_REPLAY", &json!({ "tables": [], "swap": false })))
                .contains(OUTDATED)
        );
        counter.replay();
        process("counter");
        orders += 1 + i64::try_from(edits.len()).expect("the count fits");
        let (_, count) = admin::committed_pairs(&cluster, "counts")
            .into_iter()
            .rfind(|(key, _)| key == b"customer-0")
            .expect("the customer has a count");
        assert_eq!(i64::from_be_bytes(count.try_into().expect("a count has eight bytes")) / 1000, orders);
    }
}

pub(crate) fn a_removed_stage_is_detected_after_the_offsets_have_expired() {
    const WITHOUT: &str = "counter without counts";
    const OUTDATED: &str = "changelog `counters-orders-changelog` lacks the records";
    let cluster = admin::cluster();
    let mut counter = Counter::stopped(&cluster);
    delete_group(&cluster, GROUP);
    expect_stop(
        counter.start(WITHOUT),
        "no longer has a state store of its last checkpoint",
        "`topology replay counter`",
    );
    counter.count_round("counter").stop();

    // The second run recovers its offsets, and does not know which changelog the first has retired.
    for _ in 0..2 {
        (0..PARTITIONS).for_each(|partition| admin::write(&cluster, "orders", partition, &["0"]));
        let service = counter.start(WITHOUT);
        poll::until("the orders are processed", 60, || {
            is_committed(&cluster, "orders").then_some(()).ok_or_else(|| service.output())
        });
        service.stop();
        expect_stop(counter.start("counter"), OUTDATED, "`topology replay counter`");
        delete_group(&cluster, GROUP);
        expect_stop(counter.start("counter"), OUTDATED, "`topology replay counter`");
    }
    counter.replay();
    admin::write(&cluster, "orders", 0, &["0"]);
    let service = counter.start("counter");
    poll::until("all seven orders of the customer are counted", 60, || {
        let last = admin::committed_pairs(&cluster, "counts").into_iter().rfind(|(key, _)| key == b"customer-0");
        last.filter(|(_, count)| *count == 7000_i64.to_be_bytes()).ok_or_else(|| service.output())
    });
    service.stop();
}

pub(crate) fn an_aggregate_survives_a_deleted_group_and_stops_on_a_lost_changelog() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["account-commands", "account-events"], 1, &[]);
    admin::create(&cluster, ACCOUNTS, 1, COMPACT);
    let deposit = |keys: &[&str], version: i64| {
        let account = Service::start("account", &cluster, &[]);
        account.wait_ready();
        for key in keys {
            let (status, response) = account.post(&format!("/commands?key={key}"), &"deposit 1".into());
            assert_eq!((status, &response["version"]), (200, &version.into()), "{response}\n{}", account.output());
        }
        account
    };
    admin::write_keyed(&cluster, "account-commands", 0, "ada", "deposit 1");
    admin::write_keyed(&cluster, "account-commands", 0, "bob", "deposit 1");
    deposit(&["ada", "bob"], 2).stop();
    delete_group(&cluster, "accounts");
    deposit(&["ada", "bob"], 3).stop();

    // Simulate a changelog recreated under a running instance, which then wrote one account and its checkpoint.
    let records = admin::committed_messages(&cluster, ACCOUNTS);
    admin::delete(&cluster, ACCOUNTS);
    admin::create(&cluster, ACCOUNTS, 1, COMPACT);
    let remaining: Vec<_> =
        records.into_iter().filter(|record| !record.key().is_some_and(|key| key.ends_with(b"bob"))).collect();
    admin::copy(&cluster, &remaining, ACCOUNTS);
    let stopping = Service::start("account", &cluster, &[]);
    expect_stop(stopping, "was deleted and recreated", "`topology aggregates rebuild account`");

    run_admin(&cluster, "account", ("TOPOLOGY_HISTORY", &json!({ "rebuild": true })));
    delete_group(&cluster, "accounts");
    deposit(&["ada", "bob"], 4).stop();
    let verified = run_admin(&cluster, "account", ("TOPOLOGY_HISTORY", &json!({ "verify": true })));
    assert!(verified.contains(r#""differ":0"#), "{verified}");
}

pub(crate) fn a_rebuild_includes_events_that_follow_an_open_transaction() {
    let cluster = admin::cluster_with(&[("transaction.abort.timed.out.transaction.cleanup.interval.ms", "200")]);
    admin::create_all(&cluster, &["account-commands", "account-events"], 1, &[]);
    admin::create(&cluster, ACCOUNTS, 1, COMPACT);
    let account = Service::start("account", &cluster, &[]);
    account.wait_ready();
    let deposit = || assert_eq!(account.post("/commands?key=ada", &"deposit 1".into()).0, 200, "{}", account.output());
    deposit();

    // The transaction of a dead producer, which stays open until the broker aborts it.
    let timeout = Duration::from_secs(10);
    let dead: BaseProducer = admin::client(
        &cluster,
        &[("transactional.id", "dead"), ("transaction.timeout.ms", &timeout.as_millis().to_string())],
    );
    dead.init_transactions(timeout).and_then(|()| dead.begin_transaction()).expect("a transaction begins");
    dead.send(BaseRecord::to("account-events").key("eve").payload("aborted")).expect("the queue has room");
    dead.flush(timeout).expect("the record is written");
    deposit();
    account.stop();

    let totals = run_admin(&cluster, "account", ("TOPOLOGY_HISTORY", &json!({ "rebuild": true })));
    assert!(totals.contains(r#""events":2,"aggregates":1"#), "{totals}");
}

#[track_caller]
fn expect_stop(mut service: Service, cause: &str, command: &str) {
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

/// Deletes records of the changelog's first partition, as a wrong `cleanup.policy` does.
fn truncate(cluster: &dyn Servers, start: Offset) {
    let policy = AlterConfig::new(ResourceSpecifier::Topic(CHANGELOG)).set("cleanup.policy", "delete");
    let altered = administer(cluster, async |admin, _| admin.alter_configs([&policy], &AdminOptions::new()).await);
    assert!(altered.is_ok_and(|altered| altered[0].is_ok()));
    let mut first = TopicPartitionList::new();
    first.add_partition_offset(CHANGELOG, 0, start).expect("the offset is valid");
    poll::until("the leader knows the new policy", 60, || {
        let deleted = administer(cluster, async |admin, _| admin.delete_records(&first, &AdminOptions::new()).await);
        deleted.and_then(|deleted| deleted.elements()[0].error()).map_err(|error| error.to_string())
    });
}
