//! Edits that remove a stage, or bring one back.

use std::time::Duration;

use rdkafka::message::{Message as _, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::json;
use topology_tests::{binary, poll};

use super::{CHANGELOG, Counter, GROUP, PARTITIONS, commit, delete_group, expect_stop, is_committed, run_admin};
use crate::admin::{self, Servers as _};
use crate::counts::BY_CUSTOMER;

const STRANDED: &str = "the results that stage `seldom` has held back would never reach topic `counts`";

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
        run(&["plan"])
    };
    binary::assert_contains(&expect_refusal(STRANDED).expect_code(0).stdout, &["pending results for `counts`: drop"]);
    commit(&cluster, &counter.offsets(), "host - changelogs1=0123456789abcdef");
    let reason = "a state store that the flow no longer has";
    let plan = expect_refusal(reason).expect_code(1);
    assert!(plan.stdout.contains(reason) && plan.stderr.contains("would lose results"), "{}", plan.transcript());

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
