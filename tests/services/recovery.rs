//! When brokers fence a producer, time out or hang, services recover without a restart, report the problem in `/ready`,
//! and shut down in time.

use std::time::{Duration, Instant};

use broker::{Action, Cluster, Fault, FaultEffect, RequestFault};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rustix::process::Signal;
use topology_tests::poll;

use crate::exactly_once::assert_exactly_once;
use crate::fleet::SHORT_SESSION;
use crate::load::Load;
use crate::process::Service;
use crate::{admin, counts};

/// The longest shutdown that the manual allows.
const SHUTDOWN_LIMIT: Duration = Duration::from_secs(20);
const REPLACED: &str = "the transactional producer has failed and is replaced";

/// Runs a copier under load while `disrupt` injects faults, and asserts that it copies each record once.
fn copies_once_despite(environment: &[(&str, &str)], disrupt: impl FnOnce(&Cluster, &Service)) {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 2, &[]);
    let load = Load::start(&cluster, "orders", |number| format!("order-{number}"));
    let copier = Service::start("copier once", &cluster, &[&[SHORT_SESSION[1]], environment].concat());
    wait_for_commit(&cluster, &copier);
    disrupt(&cluster, &copier);
    wait_for_commit(&cluster, &copier);
    let written = load.stop();
    admin::wait_caught_up(&cluster, "copiers", "orders");
    copier.stop();
    assert_exactly_once(&cluster, "copies", &written);
}

/// Waits until the copier has committed the records that were written before this call.
fn wait_for_commit(cluster: &Cluster, copier: &Service) {
    let progress = || admin::group_progress(cluster, "copiers", "orders");
    let before = poll::until("the cluster responds", 60, progress);
    poll::until("the copier commits", 60, || {
        if progress()?.committed > before.committed + before.lag { Ok(()) } else { Err(copier.output()) }
    });
}

pub(crate) fn a_copier_recovers_from_repeated_fencing() {
    copies_once_despite(&[], |cluster, copier| {
        poll::until("the copier is fenced three times", 120, || {
            // Simulate a long pause, after which any open transaction has timed out.
            cluster.perform(Action::ShiftClock { millis: 60_000 }).expect("the clock can jump");
            wait_for_commit(cluster, copier);
            if copier.output().matches(REPLACED).count() >= 3 { Ok(()) } else { Err(copier.output()) }
        });
    });
}

pub(crate) fn a_copier_recovers_from_end_txn_timeouts() {
    copies_once_despite(&[], |cluster, copier| {
        let timeout = RequestFault::api("EndTxn", FaultEffect::Fail { error: "REQUEST_TIMED_OUT".to_owned() });
        cluster.inject(Fault::Requests(timeout.times(4))).expect("a fault can be injected");
        copier.wait_for(REPLACED, 2);
    });
}

/// Apache Kafka lists no broker for a moment after a long pause, while all of them are fenced. The fault gives the same response.
pub(crate) fn a_copier_reconnects_after_metadata_without_brokers() {
    // A producer looks for its group coordinator again when an idle connection closes.
    let environment = [
        ("TOPOLOGY_KAFKA_TOPIC_METADATA_REFRESH_INTERVAL_MS", "100"),
        ("TOPOLOGY_KAFKA_CONNECTIONS_MAX_IDLE_MS", "2000"),
    ];
    copies_once_despite(&environment, |cluster, copier| {
        let empty = RequestFault::api("Metadata", FaultEffect::Fail { error: "LEADER_NOT_AVAILABLE".to_owned() });
        let empty = Fault::Requests(RequestFault { client_id: Some("copier-0".to_owned()), ..empty });
        cluster.inject(empty.clone()).expect("a fault can be injected");
        poll::until("all of its clients have had time to refresh their metadata", 60, || {
            if cluster.faults().iter().any(|fault| fault.hits >= 10) { Ok(()) } else { Err(copier.output()) }
        });
        cluster.lift(&empty).expect("the fault is active");
    });
}

/// The waiting consumer reports no statistics, so only the producers show whether a broker is reachable.
pub(crate) fn a_copier_that_waits_for_its_offsets_reports_the_end_of_an_outage() {
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    let copier = Service::start("copier once", &cluster, &SHORT_SESSION);
    // Each of its two producers commits offsets.
    for order in ["first", "second"] {
        admin::write(&cluster, "orders", 0, &[order]);
        admin::wait_caught_up(&cluster, "copiers", "orders");
    }
    let outage = Fault::BrokerStopped { broker: 1 };
    cluster.inject(outage.clone()).expect("a fault can be injected");
    copier.wait_for("no broker can be reached", 1);
    copier.ready_until("its session expires", |ready| ready["reasons"].to_string().contains("rejoining group"));
    let loading = FaultEffect::Fail { error: "COORDINATOR_LOAD_IN_PROGRESS".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("OffsetFetch", loading))).expect("a fault can be injected");
    cluster.lift(&outage).expect("the fault is active");

    poll::until_stable("the copier reports only its offsets", 60, Duration::from_secs(6), || {
        let reasons = copier.ready_until("the copier responds", |_| true)["reasons"].to_string();
        let is_accurate = reasons.contains("waiting for the committed offsets") && !reasons.contains("no broker");
        if is_accurate { Ok(()) } else { Err(reasons) }
    });
}

pub(crate) fn services_report_a_hanging_broker_and_shut_down_in_time() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    let mut services = ["reader", "copier once"].map(|role| Service::start(role, &cluster, &[]));
    services.iter().for_each(Service::wait_ready);
    let refusal = RequestFault::api("EndTxn", FaultEffect::Fail { error: "COORDINATOR_LOAD_IN_PROGRESS".to_owned() });
    cluster.inject(Fault::Requests(refusal)).expect("a fault can be injected");
    admin::write(&cluster, "orders", 0, &["first"]);
    admin::wait_caught_up(&cluster, "readers", "orders");
    services[1].ready_until("the copier reports that its output is not committed", |ready| {
        ready["reasons"].to_string().contains("the brokers have not accepted the output of orders[0]")
    });
    cluster.inject(Fault::BrokerFrozen { broker: 1 }).expect("a fault can be injected");
    let start_time = Instant::now();
    for service in &services {
        service.signal(Signal::TERM);
    }
    for service in &mut services {
        assert_eq!(service.wait_exit(), 0, "{}", service.output());
    }
    poll::assert_within(start_time, SHUTDOWN_LIMIT);
}

pub(crate) fn a_producer_that_blocks_its_thread_exits_in_time_and_reports_its_lost_record() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    let refusal = RequestFault::api("Produce", FaultEffect::Fail { error: "NOT_ENOUGH_REPLICAS".to_owned() });
    cluster.inject(Fault::Requests(refusal)).expect("a fault can be injected");
    let mut blocker = Service::start("blocker", &cluster, &[]);
    blocker.wait_ready();
    let start_time = Instant::now();
    blocker.signal(Signal::TERM);
    assert_eq!(blocker.wait_exit(), 1);
    poll::assert_within(start_time, SHUTDOWN_LIMIT);
    blocker.wait_for("error: 1 records were not acknowledged", 1);
}

pub(crate) fn a_service_whose_fetches_fail_is_not_ready() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    let failing =
        Fault::Requests(RequestFault::api("Fetch", FaultEffect::Fail { error: "NOT_LEADER_OR_FOLLOWER".to_owned() }));
    cluster.inject(failing.clone()).expect("a fault can be injected");
    admin::write(&cluster, "orders", 0, &["order"]);
    let reader = Service::start("reader", &cluster, &[]);
    reader.ready_until("the failing fetches are reported", |ready| {
        ready["reasons"].to_string().contains("orders[0] has new records")
    });
    cluster.lift(&failing).expect("the fault is active");
    reader.wait_for("handled order", 1);
    reader.wait_ready();
}

/// Without committed offsets, the service searches its changelogs for checkpoints.
pub(crate) fn an_open_transaction_that_blocks_a_first_start_is_reported() {
    reports_an_open_changelog_transaction(|_| {});
}

pub(crate) fn an_open_transaction_that_blocks_a_restore_is_reported() {
    reports_an_open_changelog_transaction(|cluster| {
        let counter = Service::start("counter", cluster, &[]);
        wait_for_counts(cluster, &counter, 2);
        counter.stop();
    });
}

/// Asserts that a counter which starts after `prepare` names an open transaction in its changelog, and continues when
/// that transaction ends.
fn reports_an_open_changelog_transaction(prepare: impl FnOnce(&Cluster)) {
    const CHANGELOG: &str = "counters-orders-changelog";
    const TIMEOUT: Duration = Duration::from_secs(30);
    let cluster = admin::cluster();
    counts::create_topics(&cluster);
    counts::write_rates(&cluster);
    admin::write(&cluster, "orders", 0, &["0", "1"]);
    prepare(&cluster);

    let offset = admin::end_offset(&cluster, CHANGELOG, 3);
    let producer: BaseProducer =
        admin::client(&cluster, &[("transactional.id", "other"), ("transaction.timeout.ms", "600000")]);
    producer.init_transactions(TIMEOUT).and_then(|()| producer.begin_transaction()).expect("a transaction begins");
    producer.send(BaseRecord::to(CHANGELOG).partition(3).key("key").payload("value")).expect("there is room");
    producer.flush(TIMEOUT).expect("the record is written");
    let counter = Service::start("counter", &cluster, &[]);
    let warning = format!("reading {CHANGELOG}[3] has waited at offset {offset} of");
    counter.wait_for(&warning, 1);

    producer.abort_transaction(TIMEOUT).expect("the transaction is aborted");
    counter.wait_ready();
    admin::write(&cluster, "orders", 0, &["2", "3"]);
    wait_for_counts(&cluster, &counter, 4);
    let log = counter.stop();
    assert_eq!(log.matches(&warning).count(), 1, "{log}");
}

fn wait_for_counts(cluster: &Cluster, counter: &Service, orders: usize) {
    let emitted = poll::until("every order is counted", 60, || {
        let emitted = counts::emitted_counts(cluster);
        if emitted.len() >= orders { Ok(emitted) } else { Err(counter.output()) }
    });
    counts::assert_exact(&emitted, orders);
}
