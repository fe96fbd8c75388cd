//! `EndTxn` requests that reach the broker during a later transaction.

use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::late_requests::{Proxy, Symptom};

use crate::admin::{self, Servers};
use crate::exactly_once::assert_exactly_once;
use crate::load::Load;
use crate::process::Service;

/// Starts exactly-once copiers behind a proxy, and the load for them.
fn start<const INSTANCES: usize>(cluster: &dyn Servers) -> (Proxy, [Service; INSTANCES], Load) {
    admin::create(cluster, "orders", i32::try_from(2 * INSTANCES).expect("the count fits"), &[]);
    admin::create(cluster, "copies", 2, &[]);
    let proxy = Proxy::start(&cluster.servers());
    let copiers = std::array::from_fn(|instance| {
        let instance = instance.to_string();
        let environment = [("TOPOLOGY_KAFKA_SOCKET_TIMEOUT_MS", "2000"), ("TOPOLOGY_INSTANCE", &instance)];
        Service::start("copier once", &proxy.servers(), &environment)
    });
    copiers.iter().for_each(Service::wait_ready);
    (proxy, copiers, Load::start(cluster, "orders", |number| format!("order-{number}")))
}

/// Delays `late` requests. The client sees a timeout for one in five, and a disconnect for the others.
fn copies_once<const INSTANCES: usize>(cluster: &dyn Servers, late: usize) {
    let (proxy, copiers, load) = start::<INSTANCES>(cluster);
    for (count, symptom) in [(late - late / 5, Symptom::Disconnect), (late / 5, Symptom::Timeout)] {
        let total = proxy.delivered() + count;
        proxy.delay(count, symptom);
        proxy.expect_refused(total, || copiers.iter().map(Service::output).collect());
    }
    let written = load.stop();
    admin::wait_caught_up(cluster, "copiers", "orders");
    for copier in copiers {
        copier.stop();
    }
    assert_exactly_once(cluster, "copies", &written);
}

pub(crate) fn a_late_commit_cannot_end_a_later_transaction() {
    copies_once::<1>(&admin::cluster(), 5);
}

/// Each late request pauses its instance for about a second, so several instances share them.
pub(crate) fn two_hundred_late_commits_duplicate_nothing_on_apache_kafka() {
    copies_once::<8>(&Kafka::shared_exclusively(SharedCluster::Single), 200);
}

/// The proxy duplicates a request without any symptom, so the client cannot detect the copy.
pub(crate) fn a_torn_transaction_stops_the_service() {
    let cluster = admin::cluster();
    let (proxy, [mut copier], load) = start(&cluster);
    proxy.delay(usize::MAX, Symptom::None);
    let (code, log) = (copier.wait_exit(), copier.output());
    load.stop();
    assert!(code == 1 && log.contains("a transaction is torn") && log.contains("Its input is orders["), "{log}");
    let mut copies = admin::committed_values(&cluster, "copies");
    copies.sort();
    assert!(!copies.is_empty() && copies.windows(2).all(|pair| pair[0] != pair[1]), "output was written again: {log}");
}
