//! Several Produce requests in flight, to brokers that are distant, slow or failing.

use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use rdkafka::message::Message as _;
use runtime::format::Utf8;
use runtime::producer::Payload::Lent;
use runtime::{ProducerService, ServiceInfo, Topic};
use topology_tests::network::{Delays, Network};
use topology_tests::poll;

use crate::accounts::{KEY_OF_EACH_PARTITION, create_topics};
use crate::admin::{self, Servers as _};
use crate::exactly_once::assert_exactly_once;
use crate::process::Service;

const NUMBERS: Topic<Utf8, Utf8> = Topic::new("numbers");
const RECORDS: usize = 60_000;
/// The Java client writes these keys to these partitions out of 12.
const KEYS: [(&str, i32); 3] = [("tea", 2), ("rice", 5), ("foobar", 6)];
const SINGLE_RECORDS: (&str, &str) = ("TOPOLOGY_KAFKA_BATCH_NUM_MESSAGES", "1");

/// Queues more numbers than its queue holds, and leaves the flush to the shutdown.
pub(crate) fn numberer(info: ServiceInfo) -> ExitCode {
    ProducerService::new(info).topic(NUMBERS).run(async |producer, _| {
        for number in 0..RECORDS {
            producer.queue(&NUMBERS, Lent(KEYS[number % KEYS.len()].0), Lent(number.to_string().as_str())).await?;
        }
        Ok(())
    })
}

/// Sends two records to one partition, 2 s apart, and logs how long the second took.
pub(crate) fn timer_of_sends(info: ServiceInfo) -> ExitCode {
    ProducerService::new(info).topic(NUMBERS).run(async |producer, _| {
        drop(tokio::time::timeout(Duration::from_secs(2), producer.send(&NUMBERS, "tea", "1")).await);
        let started = Instant::now();
        let error = producer.send(&NUMBERS, "tea", "2").await.expect_err("the broker refuses every record");
        tracing::info!("the second send failed after {} s: {error}", started.elapsed().as_secs());
        Ok(())
    })
}

fn fail_next_produce(cluster: &Cluster, effect: FaultEffect) {
    let fault = RequestFault { times: Some(1), ..RequestFault::api("Produce", effect) };
    cluster.inject(Fault::Requests(fault)).expect("a fault can be injected");
}

fn refusal() -> FaultEffect {
    FaultEffect::Fail { error: "NOT_ENOUGH_REPLICAS".to_owned() }
}

fn cluster_with_orders(count: usize) -> (Cluster, Vec<String>) {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    let orders: Vec<String> = (0..count).map(|number| format!("order-{number}")).collect();
    admin::write(&cluster, "orders", 0, &orders);
    (cluster, orders)
}

/// Copies orders in batches of one, of which the broker refuses the first.
fn copy_after_a_refusal(role: &str, variables: &[(&str, &str)]) -> (Cluster, Vec<String>) {
    let (cluster, orders) = cluster_with_orders(4);
    fail_next_produce(&cluster, refusal());
    let network = Network::new(Delays::round_trip_ms(40));
    let copier = Service::start(role, &network.kafka(&cluster.servers()), &[&[SINGLE_RECORDS], variables].concat());
    admin::wait_caught_up(&cluster, "copiers", "orders");
    copier.stop();
    (cluster, orders)
}

pub(crate) fn a_refused_first_batch_is_neither_lost_nor_overtaken() {
    for role in ["copier", "copier once"] {
        let (cluster, orders) = copy_after_a_refusal(role, &[]);
        assert_eq!(admin::committed_values(&cluster, "copies"), orders, "{role}");
    }
}

/// These two overrides together leave the first batch unprotected.
pub(crate) fn an_overtaken_first_batch_is_not_taken_for_written() {
    let variables = [("TOPOLOGY_KAFKA_MAX_IN_FLIGHT", "5"), ("TOPOLOGY_KAFKA_STICKY_PARTITIONING_LINGER_MS", "10")];
    let (cluster, orders) = copy_after_a_refusal("copier", &variables);
    assert_exactly_once(&cluster, "copies", &orders);
}

pub(crate) fn a_refused_first_command_is_not_lost() {
    let cluster = admin::cluster();
    create_topics(&cluster);
    let network = Network::new(Delays::round_trip_ms(40));
    let account = Service::start("account", &network.kafka(&cluster.servers()), &[SINGLE_RECORDS]);
    account.wait_for("owns account-commands", 1);
    account.wait_ready();
    let send = |key: &str| account.post(&format!("/commands?key={key}"), &"withdraw".into()).0;
    // After this reply, the next request to the broker is that of a command.
    assert_eq!(send(KEY_OF_EACH_PARTITION[0]), 422);
    fail_next_produce(&cluster, refusal());
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| assert_eq!(send(KEY_OF_EACH_PARTITION[1]), 422));
        }
    });
    assert_eq!(admin::committed_values(&cluster, "account-commands").len(), 5);
}

pub(crate) fn held_records_keep_their_order_and_partition_and_fill_batches() {
    let cluster = admin::cluster();
    admin::create(&cluster, "numbers", 12, &[]);
    fail_next_produce(&cluster, FaultEffect::LoseAnswer);
    let network = Network::new(Delays::round_trip_ms(40));
    let mut numberer = Service::start("numberer", &network.kafka(&cluster.servers()), &[]);
    assert_eq!(numberer.wait_exit(), 0, "{}", numberer.output());
    let records = admin::committed_messages(&cluster, "numbers");
    for (first, (key, partition)) in KEYS.into_iter().enumerate() {
        let values =
            records.iter().filter(|record| record.partition() == partition).filter_map(|record| record.payload());
        let expected = (first..RECORDS).step_by(KEYS.len()).map(|number| number.to_string().into_bytes());
        assert!(expected.eq(values), "the numbers of `{key}` differ");
    }
    let requests = network.take_traffic().count("Produce");
    assert!(requests < 600, "{requests} requests");
}

pub(crate) fn held_records_fail_together_without_the_write_permission() {
    let cluster = admin::cluster();
    admin::create(&cluster, "numbers", 12, &[]);
    let denial = FaultEffect::Fail { error: "TOPIC_AUTHORIZATION_FAILED".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("Produce", denial))).expect("a fault can be injected");
    let network = Network::new(Delays::round_trip_ms(40));
    let mut numberer = Service::start("numberer", &network.kafka(&cluster.servers()), &[]);
    assert_eq!(numberer.wait_exit(), 1, "{}", numberer.output());
    let requests = network.take_traffic().count("Produce");
    assert!(requests < 20, "{requests} requests: {}", numberer.output());
}

/// A timeout that began only when the first record failed would end after 18 s.
pub(crate) fn a_configured_timeout_holds_behind_a_first_record() {
    let cluster = admin::cluster();
    admin::create(&cluster, "numbers", 1, &[]);
    cluster.inject(Fault::Requests(RequestFault::api("Produce", refusal()))).expect("a fault can be injected");
    let timer = Service::start("timer of sends", &cluster, &[("TOPOLOGY_KAFKA_DELIVERY_TIMEOUT_MS", "10000")]);
    timer.wait_for("the second send failed", 1);
    let output = timer.output();
    assert!((9..16).any(|seconds| output.contains(&format!("failed after {seconds} s"))), "{output}");
}

pub(crate) fn murmur2_keeps_records_without_a_key_in_one_partition() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 3, &[]);
    admin::write(&cluster, "orders", 0, &vec!["x".repeat(70_000); 3]);
    let _copier = Service::start("copier", &cluster, &[("TOPOLOGY_KAFKA_PARTITIONER", "murmur2")]);
    admin::wait_caught_up(&cluster, "copiers", "orders");
    assert!((0..3).any(|partition| admin::end_offset(&cluster, "copies", partition) == 3));
}

pub(crate) fn a_slow_transaction_keeps_its_timeout_if_the_brokers_allow_no_more() {
    let cluster = admin::cluster_with(&[("transaction.max.timeout.ms", "40000")]);
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    admin::write(&cluster, "orders", 0, &["early"; 72]);
    let delay = RequestFault::api("Produce", FaultEffect::Delay { millis: 250 });
    cluster.inject(Fault::Requests(delay)).expect("a fault can be injected");
    let copier = Service::start("copier once", &cluster, &[SINGLE_RECORDS]);
    admin::wait_caught_up(&cluster, "copiers", "orders");
    admin::write(&cluster, "orders", 0, &["late"]);
    copier.wait_for("has failed and is replaced", 1);
    admin::wait_caught_up(&cluster, "copiers", "orders");
    assert_eq!(admin::committed_values(&cluster, "copies").len(), 73);
}

/// The requests of one batch of input take 40 s, and the default timeout is 30 s.
pub(crate) fn a_slow_transaction_gets_a_longer_timeout() {
    let (cluster, orders) = cluster_with_orders(160);
    let delay = RequestFault::api("Produce", FaultEffect::Delay { millis: 250 });
    cluster.inject(Fault::Requests(delay)).expect("a fault can be injected");
    let copier = Service::start("copier once", &cluster, &[SINGLE_RECORDS]);
    poll::until("the orders are copied", 150, || {
        admin::check_caught_up(&cluster, "copiers", "orders").map_err(|_| copier.output())
    });
    assert!(copier.stop().contains("its timeout is raised"));
    assert_eq!(admin::committed_values(&cluster, "copies"), orders);
}
