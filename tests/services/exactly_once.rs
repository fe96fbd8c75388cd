//! Exactly-once processing, as a `read_committed` consumer sees it while services are killed, frozen and fenced.

use std::collections::BTreeMap;
use std::time::Duration;

use broker::{Action, Fault, Mishap, RequestFault};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::producer::{BaseProducer, Producer as _};
use rdkafka::{ClientConfig, Offset, TopicPartitionList};
use rustix::process::Signal;
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::fixtures::GATE;
use crate::fleet::SESSION;
use crate::load::Load;
use crate::process::Service;

/// The number of records to copy, and of kills during the copy.
const RECORDS: usize = 30_000;
const KILLS: usize = 8;
/// How often a copier is frozen.
const FREEZES: usize = 4;

pub(crate) fn an_output_is_seen_while_the_next_record_is_in_work() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    admin::create(&cluster, "copies", 1, &[]);
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let gate = folder.path().join("open");
    let service = Service::start("patient once", &cluster, &[(GATE, gate.to_str().expect("it is text"))]);
    admin::write(&cluster, "orders", 0, &["quick", "wait"]);
    let copies_are = |expected: &[&str]| {
        poll::until("the copies are committed", 30, || {
            let copies = admin::committed_records(&cluster, "copies");
            if copies == expected { Ok(()) } else { Err(format!("{copies:?} {}", service.said())) }
        });
    };
    copies_are(&["quick"]);
    std::fs::write(&gate, "").expect("the folder is writable");
    copies_are(&["quick", "wait"]);
    assert_eq!(service.end(), 0);
}

pub(crate) fn a_copier_that_is_killed_again_and_again_copies_each_record_once() {
    // Each start waits until the session of the killed copier has expired.
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
    admin::create(&cluster, "orders", 4, &[]);
    admin::create(&cluster, "copies", 4, &[]);
    let values: Vec<String> = (0..RECORDS).map(|number| format!("order-{number}")).collect();
    for (partition, part) in (0..4).zip(values.chunks(RECORDS / 4)) {
        admin::write(&cluster, "orders", partition, &part.iter().map(String::as_str).collect::<Vec<_>>());
    }
    let mut copied = 0;
    for kill in 0..KILLS {
        let copier = Service::start("copier once", &cluster, &SESSION);
        // Kill the copier once it has made progress, after a delay that differs in each round.
        copied = poll::until("it goes on", 60, || {
            let now = admin::committed_records(&cluster, "copies").len();
            if now > copied || now == RECORDS { Ok(now) } else { Err(copier.said()) }
        });
        std::thread::sleep(Duration::from_millis(13 * kill as u64));
        drop(copier);
    }
    let copier = Service::start("copier once", &cluster, &SESSION);
    poll::until("everything is copied", 60, || {
        let now = admin::committed_records(&cluster, "copies").len();
        if now >= RECORDS { Ok(()) } else { Err(format!("{now} {}", copier.said())) }
    });
    assert_eq!(copier.end(), 0);
    each_is_there_once(&cluster, "copies", &values);
}

pub(crate) fn a_copier_that_was_frozen_while_another_took_over_doubles_nothing() {
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "500")]);
    admin::create(&cluster, "orders", 4, &[]);
    admin::create(&cluster, "copies", 4, &[]);
    let load = Load::begin(&cluster, "orders", |number| format!("order-{number}"));
    let short = [("TOPOLOGY_KAFKA_SESSION_TIMEOUT_MS", "1000"), ("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "200")];
    let start = |instance| {
        let environment = [short[0], short[1], ("TOPOLOGY_INSTANCE", instance)];
        let copier = Service::start("copier once", &cluster, &environment);
        copier.wait_ready();
        copier
    };
    let copiers = [start("0"), start("1")];
    for freeze in 0..FREEZES {
        let (frozen, other) = (&copiers[freeze % 2], &copiers[(freeze + 1) % 2]);
        let owns_all = "owns orders[0] orders[1] orders[2] orders[3]";
        let before = other.said().matches(owns_all).count();
        frozen.signal(Signal::STOP);
        other.wait_for(owns_all, before + 1);
        let taken = frozen.said().matches("owns orders").count();
        frozen.signal(Signal::CONT);
        frozen.wait_for("owns orders", taken + 1);
    }
    let written = load.end();
    admin::wait_done(&cluster, "copiers", "orders");
    for copier in copiers {
        copier.end_well();
    }
    each_is_there_once(&cluster, "copies", &written);
}

pub(crate) fn a_copier_whose_transaction_timed_out_goes_on() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 4, &[]);
    admin::create(&cluster, "copies", 4, &[]);
    let load = Load::begin(&cluster, "orders", |number| format!("order-{number}"));
    let copier = Service::start("copier once", &cluster, &[]);
    copier.wait_for("owns orders", 1);
    let copied = || admin::committed_records(&cluster, "copies").len();
    poll::until("it copies", 30, || if copied() > 0 { Ok(()) } else { Err(copier.said()) });
    // Simulate brokers that return after half a minute: the coordinator has aborted the open transaction, and fenced
    // its producer.
    let slow = RequestFault::api("EndTxn", Mishap::Delay { millis: 3_000 }).times(1);
    cluster.inject(Fault::Requests(slow)).expect("a fault can be injected");
    std::thread::sleep(Duration::from_secs(1));
    cluster.perform(Action::ShiftClock { millis: 60_000 }).expect("the clock can jump");
    let before = copied();
    poll::until("it goes on", 60, || if copied() > before + 5_000 { Ok(()) } else { Err(copier.said()) });
    let written = load.end();
    admin::wait_done(&cluster, "copiers", "orders");
    copier.end_well();
    each_is_there_once(&cluster, "copies", &written);
}

pub(crate) fn a_copier_that_has_lost_its_partitions_goes_on_at_once() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 4, &[]);
    admin::create(&cluster, "copies", 4, &[]);
    let load = Load::begin(&cluster, "orders", |number| format!("order-{number}"));
    let copier = Service::start("copier once", &cluster, &[("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "200")]);
    let copied = || admin::committed_records(&cluster, "copies").len();
    let goes_on = |from| {
        poll::until("it copies", 30, || if copied() > from { Ok(()) } else { Err(copier.said()) });
    };
    goes_on(0);
    // Many records are processed during a slow commit. When the session expires, they all belong to another member.
    let slow = RequestFault::api("EndTxn", Mishap::Delay { millis: 4_000 }).times(1);
    cluster.inject(Fault::Requests(slow)).expect("a fault can be injected");
    std::thread::sleep(Duration::from_secs(2));
    cluster.perform(Action::ShiftClock { millis: 15_000 }).expect("the clock can jump");
    copier.wait_for("partitions were lost", 1);
    goes_on(copied() + 5_000);
    let written = load.end();
    admin::wait_done(&cluster, "copiers", "orders");
    let said = copier.end_well();
    let aborted = said.matches("a transaction was aborted").count();
    assert!(aborted <= 2, "{aborted} transactions were aborted: {said}");
    each_is_there_once(&cluster, "copies", &written);
}

/// A process has died during a commit, and the group rebalances before its transaction times out.
pub(crate) fn copiers_that_wait_for_an_open_transaction_do_not_begin_anew() {
    let cluster = admin::cluster_with(&[("transaction.abort.timed.out.transaction.cleanup.interval.ms", "200")]);
    admin::create(&cluster, "orders", 4, &[]);
    admin::create(&cluster, "copies", 4, &[]);
    let mut written = Vec::new();
    let mut copy_more = |word: &str| {
        for partition in 0..4 {
            written.push(format!("{word}-{partition}"));
            admin::write(&cluster, "orders", partition, &[&format!("{word}-{partition}")]);
        }
        admin::wait_done(&cluster, "copiers", "orders");
    };
    let start = |instance| {
        let environment = [("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "200"), ("TOPOLOGY_INSTANCE", instance)];
        Service::start("copier once", &cluster, &environment)
    };
    let copier = start("0");
    copy_more("early");
    copier.end_well();

    let _dead = leave_positions_open(&cluster, Duration::from_secs(6));
    let first = start("0");
    poll::until("it has joined", 30, || {
        let said = first.said();
        if said.contains("owns orders") || said.contains("still open") { Ok(()) } else { Err(said) }
    });
    let copiers = [first, start("1")];
    copy_more("late");
    for copier in copiers {
        copier.end_well();
    }
    each_is_there_once(&cluster, "copies", &written);
}

/// Adds the copiers' current offsets to a transaction that stays open until the broker aborts it after `timeout`.
fn leave_positions_open(cluster: &dyn Servers, lasts: Duration) -> BaseProducer {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", cluster.servers());
    let outsider: BaseConsumer = config.clone().set("group.id", "copiers").create().expect("a client can be made");
    config.set("transactional.id", "dead").set("transaction.timeout.ms", lasts.as_millis().to_string());
    let producer: BaseProducer = config.create().expect("a client can be made");
    let mut positions = TopicPartitionList::new();
    positions.add_partition_range("orders", 0, 3);
    positions.set_all_offsets(Offset::Offset(1)).expect("it is an offset");
    let group = outsider.group_metadata().expect("it has a group");
    producer.init_transactions(lasts).and_then(|()| producer.begin_transaction()).expect("a transaction begins");
    producer.send_offsets_to_transaction(&positions, &group, lasts).expect("the group has no members");
    producer
}

pub(crate) fn of_two_copiers_with_one_identity_the_later_stays() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 4, &[]);
    admin::create(&cluster, "copies", 4, &[]);
    let load = Load::begin(&cluster, "orders", |number| format!("order-{number}"));
    let mut first = Service::start("copier once", &cluster, &[]);
    first.wait_for("owns orders", 1);
    let second = Service::start("copier once", &cluster, &[]);
    assert_eq!(first.wait_end(), 1);
    assert!(first.said().contains("fenced by a newer instance"), "{}", first.said());
    let written = load.end();
    admin::wait_done(&cluster, "copiers", "orders");
    second.end_well();
    each_is_there_once(&cluster, "copies", &written);
}

/// Asserts that a `read_committed` consumer sees each of `values` once, and no other value.
#[track_caller]
pub(crate) fn each_is_there_once(cluster: &dyn Servers, topic: &str, values: &[String]) {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for value in admin::committed_records(cluster, topic) {
        *counts.entry(value).or_default() += 1;
    }
    let lost: Vec<_> = values.iter().filter(|value| !counts.contains_key(*value)).collect();
    let doubled: Vec<_> = counts.iter().filter(|(_, count)| **count > 1).collect();
    let first = (lost.iter().take(5).collect::<Vec<_>>(), doubled.iter().take(5).collect::<Vec<_>>());
    assert_eq!((lost.len(), doubled.len(), counts.len()), (0, 0, values.len()), "{topic}: {first:?}");
}
