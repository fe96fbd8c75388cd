//! Exactly-once processing, as a `read_committed` consumer sees it while services are killed, frozen and fenced.

use std::collections::BTreeMap;
use std::time::Duration;

use broker::{Action, Coordinator, Fault, FaultEffect, RequestFault};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::producer::{BaseProducer, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use rustix::process::Signal;
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::fixtures::Gate;
use crate::fleet::SHORT_SESSION;
use crate::load::Load;
use crate::process::Service;

/// The number of records to copy, and of kills during the copy.
const RECORDS: usize = 30_000;
const KILLS: usize = 8;
/// How often a copier is frozen.
const FREEZES: usize = 4;

pub(crate) fn output_is_committed_while_the_next_record_is_in_flight() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    let gate = Gate::closed();
    let service = Service::start("patient once", &cluster, &[gate.variable()]);
    admin::write(&cluster, "orders", 0, &["quick", "wait"]);
    let copies_are = |expected: &[&str]| {
        poll::until("the copies are committed", 30, || {
            let copies = admin::committed_values(&cluster, "copies");
            if copies == expected { Ok(()) } else { Err(format!("{copies:?} {}", service.output())) }
        });
    };
    copies_are(&["quick"]);
    gate.open();
    copies_are(&["quick", "wait"]);
    assert_eq!(service.terminate(), 0);
}

pub(crate) fn a_repeatedly_killed_copier_copies_each_record_once() {
    // Each start waits until the session of the killed copier has expired.
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
    admin::create_all(&cluster, &["orders", "copies"], 4, &[]);
    let values: Vec<String> = (0..RECORDS).map(|number| format!("order-{number}")).collect();
    for (partition, part) in (0..4).zip(values.chunks(RECORDS / 4)) {
        admin::write(&cluster, "orders", partition, part);
    }
    let mut copied = 0;
    for kill in 0..KILLS {
        let copier = Service::start("copier once", &cluster, &SHORT_SESSION);
        // Kill the copier once it has made progress, after a delay that differs in each round.
        copied = poll::until("the copier commits", 60, || {
            let now = admin::committed_values(&cluster, "copies").len();
            if now > copied || now == RECORDS { Ok(now) } else { Err(copier.output()) }
        });
        std::thread::sleep(Duration::from_millis(13 * kill as u64));
        drop(copier);
    }
    let copier = Service::start("copier once", &cluster, &SHORT_SESSION);
    poll::until("everything is copied", 60, || {
        let now = admin::committed_values(&cluster, "copies").len();
        if now >= RECORDS { Ok(()) } else { Err(format!("{now} {}", copier.output())) }
    });
    assert_eq!(copier.terminate(), 0);
    assert_exactly_once(&cluster, "copies", &values);
}

pub(crate) fn a_zombie_copier_writes_no_duplicates() {
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "500")]);
    admin::create_all(&cluster, &["orders", "copies"], 4, &[]);
    let load = Load::start(&cluster, "orders", |number| format!("order-{number}"));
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
        let before = other.output().matches(owns_all).count();
        frozen.signal(Signal::STOP);
        other.wait_for(owns_all, before + 1);
        let taken = frozen.output().matches("owns orders").count();
        frozen.signal(Signal::CONT);
        frozen.wait_for("owns orders", taken + 1);
    }
    let written = load.stop();
    admin::wait_caught_up(&cluster, "copiers", "orders");
    for copier in copiers {
        copier.stop();
    }
    assert_exactly_once(&cluster, "copies", &written);
}

/// The client of a static member then rejoins with its remaining partitions, and does not report them as lost.
pub(crate) fn a_session_that_expires_during_a_rebalance_causes_no_duplicates() {
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
    admin::create(&cluster, "orders", 2, &[]);
    admin::create(&cluster, "copies", 1, &[]);
    let write = |values: &[&str]| (0..2).for_each(|partition| admin::write(&cluster, "orders", partition, values));
    let start = |instance, gate: &Gate| {
        let own = [("TOPOLOGY_INSTANCE", instance), ("TOPOLOGY_KAFKA_GROUP_INSTANCE_ID", instance), gate.variable()];
        Service::start("patient once", &cluster, &[&SHORT_SESSION[..], &own].concat())
    };
    let wait_for_copies = |value: &str, copier: &Service| {
        poll::until(&format!("`{value}` is copied from both partitions"), 60, || {
            let copies = admin::committed_values(&cluster, "copies");
            let count = copies.iter().filter(|copy| *copy == value).count();
            if count >= 2 { Ok(copies) } else { Err(format!("{copies:?}\n{}", copier.output())) }
        })
    };
    let (zombie_gate, open_gate) = (Gate::closed(), Gate::closed());
    open_gate.open();
    let zombie = start("0", &zombie_gate);
    write(&["first", "wait"]);
    wait_for_copies("first", &zombie);

    // The revocation of one partition waits for its handler, so the zombie is suspended in the middle of the rebalance.
    let other = start("1", &open_gate);
    other.wait_for("owns no partition", 1);
    zombie.signal(Signal::STOP);
    wait_for_copies("wait", &other);
    other.stop();
    zombie.signal(Signal::CONT);
    zombie_gate.open();

    write(&["last"]);
    let copies = wait_for_copies("last", &zombie);
    assert_eq!(copies, ["first", "first", "wait", "wait", "last", "last"], "{}", zombie.stop());
}

/// A coordinator stores a generation only when its rebalance is complete. After a restart it uses the number again, and
/// accepts the offsets that were sent in the forgotten generation.
pub(crate) fn a_coordinator_that_restarts_during_a_rebalance_causes_no_duplicates() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    let start = |instance| {
        let environment = [("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "200"), ("TOPOLOGY_INSTANCE", instance)];
        Service::start("copier once", &cluster, &environment)
    };
    let delay = |api, millis, times| {
        let slow = RequestFault::api(api, FaultEffect::Delay { millis }).times(times);
        cluster.inject(Fault::Requests(slow)).expect("a fault can be injected");
    };
    let wait_until_delayed = || {
        poll::until("the requests arrive", 30, || match cluster.faults() {
            faults if faults.is_empty() => Ok(()),
            faults => Err(format!("{faults:?}")),
        });
    };
    let copier = start("0");
    admin::write(&cluster, "orders", 0, &["first"]);
    admin::wait_caught_up(&cluster, "copiers", "orders");

    delay("SyncGroup", 2_000, 2);
    let other = start("1");
    wait_until_delayed();
    other.kill();
    delay("TxnOffsetCommit", 4_000, 1);
    admin::write(&cluster, "orders", 0, &["late"]);
    wait_until_delayed();
    cluster.forget_coordinator(Coordinator::Group, "copiers").expect("the coordinator reloads its groups");

    admin::write(&cluster, "orders", 0, &["last"]);
    admin::wait_caught_up(&cluster, "copiers", "orders");
    let log = copier.stop();
    assert_eq!(admin::committed_values(&cluster, "copies"), ["first", "late", "last"], "{log}");
}

pub(crate) fn a_copier_recovers_from_a_transaction_timeout() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 4, &[]);
    let load = Load::start(&cluster, "orders", |number| format!("order-{number}"));
    let copier = Service::start("copier once", &cluster, &[]);
    copier.wait_for("owns orders", 1);
    let copied = || admin::committed_values(&cluster, "copies").len();
    poll::until("the copier commits", 30, || if copied() > 0 { Ok(()) } else { Err(copier.output()) });
    // Simulate a long broker outage: the coordinator has aborted the open transaction and fenced its producer.
    let slow = RequestFault::api("EndTxn", FaultEffect::Delay { millis: 3_000 }).times(1);
    cluster.inject(Fault::Requests(slow)).expect("a fault can be injected");
    std::thread::sleep(Duration::from_secs(1));
    cluster.perform(Action::ShiftClock { millis: 60_000 }).expect("the clock can jump");
    let before = copied();
    poll::until("the copier commits", 60, || if copied() > before + 5_000 { Ok(()) } else { Err(copier.output()) });
    let written = load.stop();
    admin::wait_caught_up(&cluster, "copiers", "orders");
    copier.stop();
    assert_exactly_once(&cluster, "copies", &written);
}

pub(crate) fn a_copier_recovers_promptly_after_losing_its_partitions() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 4, &[]);
    let load = Load::start(&cluster, "orders", |number| format!("order-{number}"));
    let copier = Service::start("copier once", &cluster, &[("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "200")]);
    let copied = || admin::committed_values(&cluster, "copies").len();
    let wait_for_copies = |from| {
        poll::until("the copier commits", 30, || if copied() > from { Ok(()) } else { Err(copier.output()) });
    };
    wait_for_copies(0);
    // Many records are processed during a slow commit. When the session expires, they all belong to another member.
    let slow = RequestFault::api("EndTxn", FaultEffect::Delay { millis: 4_000 }).times(1);
    cluster.inject(Fault::Requests(slow)).expect("a fault can be injected");
    std::thread::sleep(Duration::from_secs(2));
    cluster.perform(Action::ShiftClock { millis: 15_000 }).expect("the clock can jump");
    copier.wait_for("partitions were lost", 1);
    wait_for_copies(copied() + 5_000);
    let written = load.stop();
    admin::wait_caught_up(&cluster, "copiers", "orders");
    let log = copier.stop();
    let aborted = log.matches("a transaction was aborted").count();
    assert!(aborted <= 2, "{aborted} transactions were aborted: {log}");
    assert_exactly_once(&cluster, "copies", &written);
}

/// A process has died during a commit, and the group rebalances before its transaction times out.
pub(crate) fn copiers_wait_for_pending_offsets_instead_of_resetting() {
    let cluster = admin::cluster_with(&[("transaction.abort.timed.out.transaction.cleanup.interval.ms", "200")]);
    admin::create_all(&cluster, &["orders", "copies"], 4, &[]);
    let mut written = Vec::new();
    let mut copy_more = |prefix: &str| {
        for partition in 0..4 {
            written.push(format!("{prefix}-{partition}"));
            admin::write(&cluster, "orders", partition, &[&format!("{prefix}-{partition}")]);
        }
        admin::wait_caught_up(&cluster, "copiers", "orders");
    };
    let start = |instance| {
        let environment = [("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "200"), ("TOPOLOGY_INSTANCE", instance)];
        Service::start("copier once", &cluster, &environment)
    };
    let copier = start("0");
    copy_more("early");
    copier.stop();

    let _dead = leave_offsets_pending(&cluster, Duration::from_secs(6));
    let first = start("0");
    poll::until("the copier has joined the group", 30, || {
        let log = first.output();
        if log.contains("owns orders") || log.contains("still open") { Ok(()) } else { Err(log) }
    });
    let copiers = [first, start("1")];
    copy_more("late");
    for copier in copiers {
        copier.stop();
    }
    assert_exactly_once(&cluster, "copies", &written);
}

/// Adds the copiers' current offsets to a transaction that stays open until the broker aborts it after `timeout`.
fn leave_offsets_pending(cluster: &dyn Servers, timeout: Duration) -> BaseProducer {
    let outsider: BaseConsumer = admin::client(cluster, &[("group.id", "copiers")]);
    let timeout_ms = timeout.as_millis().to_string();
    let producer: BaseProducer =
        admin::client(cluster, &[("transactional.id", "dead"), ("transaction.timeout.ms", &timeout_ms)]);
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_range("orders", 0, 3);
    offsets.set_all_offsets(Offset::Offset(1)).expect("the offset is valid");
    let group = outsider.group_metadata().expect("the consumer has a group id");
    producer.init_transactions(timeout).and_then(|()| producer.begin_transaction()).expect("a transaction begins");
    producer.send_offsets_to_transaction(&offsets, &group, timeout).expect("the group has no members");
    producer
}

pub(crate) fn a_newer_copier_with_the_same_instance_id_fences_the_older() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 4, &[]);
    let load = Load::start(&cluster, "orders", |number| format!("order-{number}"));
    let mut first = Service::start("copier once", &cluster, &[]);
    first.wait_for("owns orders", 1);
    let second = Service::start("copier once", &cluster, &[]);
    assert_eq!(first.wait_exit(), 1);
    assert!(first.output().contains("fenced by a newer instance"), "{}", first.output());
    let written = load.stop();
    admin::wait_caught_up(&cluster, "copiers", "orders");
    second.stop();
    assert_exactly_once(&cluster, "copies", &written);
}

/// Asserts that a `read_committed` consumer sees each of `values` once, and no other value.
#[track_caller]
pub(crate) fn assert_exactly_once(cluster: &dyn Servers, topic: &str, values: &[String]) {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for value in admin::committed_values(cluster, topic) {
        *counts.entry(value).or_default() += 1;
    }
    let lost: Vec<_> = values.iter().filter(|value| !counts.contains_key(*value)).collect();
    let duplicated: Vec<_> = counts.iter().filter(|(_, count)| **count > 1).collect();
    let first = (lost.iter().take(5).collect::<Vec<_>>(), duplicated.iter().take(5).collect::<Vec<_>>());
    assert_eq!((lost.len(), duplicated.len(), counts.len()), (0, 0, values.len()), "{topic}: {first:?}");
}
