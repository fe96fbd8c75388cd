//! Stateful processors under load and random kills: each count is correct, and is emitted once.

use std::collections::BTreeMap;
use std::fs::File;
use std::thread;
use std::time::Duration;

use fastrand::Rng;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use runtime::format::{Long, Nothing, Nullable, Utf8};
use runtime::stream::aggregate::Count;
use runtime::stream::{State, Store, SubTopology, Table};
use runtime::{HandlerError, Output, Processor, ServiceInfo, Topic};
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::clusters::{self, Embedded, Killable};
use crate::fleet::Fleet;
use crate::interchange;
use crate::kills::number;
use crate::load::Load;

const ORDERS: Topic<Nothing, Utf8> = Topic::new("orders");
pub(crate) const BY_CUSTOMER: Topic<Utf8, Utf8> = Topic::new("counters-by-customer-repartition");
const RATES: Topic<Utf8, Nullable<Long>> = Topic::new("rates");
const COUNTS: Topic<Utf8, Long> = Topic::new("counts");
pub(crate) const DEAD_LETTERS: &str = "counters-dlq";

/// An order that fails after it is repartitioned.
pub(crate) const POISON: &str = "+1";
pub(crate) const CUSTOMERS: i64 = 40;
const PARTITIONS: i32 = 6;
/// Each output value is the count times this unit, plus the customer's rate.
const UNIT: i64 = 1000;

/// A table of rates, and the number of orders of each customer, which is stored on disk.
struct Counts {
    rates: Table<Utf8, i64>,
    orders: Table<Utf8, Count>,
}

impl State for Counts {
    fn new() -> Self {
        Self { rates: Table::new(1), orders: Table::new(2).on_disk() }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("counters-rates-changelog", &mut self.rates);
        visit("counters-orders-changelog", &mut self.orders);
    }
}

pub(crate) fn counter(info: ServiceInfo) -> Processor {
    Processor::new(info, "counters")
        .flow(ORDERS, by_customer)
        .part(SubTopology::<Counts>::new().input(RATES, rate).input(BY_CUSTOMER, count))
        .repartition(BY_CUSTOMER)
        .sink(COUNTS)
}

/// The processor [`counter`], after an edit has removed the count and its repartition topic.
pub(crate) fn without_counts(info: ServiceInfo) -> Processor {
    struct Rates(Table<Utf8, i64>);
    impl State for Rates {
        fn new() -> Self {
            Self(Table::new(1))
        }

        fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
            visit("counters-rates-changelog", &mut self.0);
        }
    }
    stateless(info).part(SubTopology::<Rates>::new().input(RATES, |_, _, _, _| Ok(())))
}

/// The processor [`counter`], after an edit has removed the rates, whose changelog is the first.
pub(crate) fn without_rates(info: ServiceInfo) -> Processor {
    struct Orders(Counts);
    impl State for Orders {
        fn new() -> Self {
            Self(Counts::new())
        }

        fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
            visit("counters-orders-changelog", &mut self.0.orders);
        }
    }
    let counts = SubTopology::<Orders>::new()
        .input(BY_CUSTOMER, |customer, order, orders, output| count(customer, order, &mut orders.0, output));
    Processor::new(info, "counters").flow(ORDERS, by_customer).part(counts).repartition(BY_CUSTOMER).sink(COUNTS)
}

/// The processor [`counter`], after an edit has removed all state. The group and the sink stay the same.
pub(crate) fn stateless(info: ServiceInfo) -> Processor {
    Processor::new(info, "counters").flow(ORDERS, |(), order, output| output.send(&COUNTS, order, &0)).sink(COUNTS)
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "handlers take keys by reference")]
fn by_customer((): &(), order: &str, output: &mut Output) -> Result<(), HandlerError> {
    let number: i64 = order.parse().map_err(HandlerError::reject)?;
    output.send(&BY_CUSTOMER, &customer(number), order)
}

#[expect(clippy::ref_option, clippy::unnecessary_wraps, reason = "handlers have this signature")]
fn rate(customer: &str, rate: &Option<i64>, counts: &mut Counts, output: &mut Output) -> Result<(), HandlerError> {
    counts.rates.replace(customer, output.time(), *rate);
    Ok(())
}

fn count(customer: &str, order: &str, counts: &mut Counts, output: &mut Output) -> Result<(), HandlerError> {
    if order == POISON {
        return Err(HandlerError::reject("the order has a sign"));
    }
    let rate = counts.rates.get(customer).copied().unwrap_or_default();
    let (orders, time) = counts.orders.update(customer, output.time(), Count::add);
    let emitted = orders.value::<i64>() * UNIT + rate;
    output.at(time, |output| output.send(&COUNTS, customer, &emitted))
}

pub(crate) fn customer(number: i64) -> String {
    format!("customer-{}", number % CUSTOMERS)
}

pub(crate) fn counts_survive_kills_on_the_embedded_cluster() {
    let mut cluster = Embedded::start();
    create_topics(&cluster);
    write_rates(&cluster);
    let (_, log) = kill_loop("the embedded cluster", &mut cluster, ("counter", 3), 12, kill_one);
    assert!(log.contains(" keys) and "), "no instance has restored from another's snapshot: {log}");
}

/// Responses are lost and coordinators lose their state during transactions. `TOPOLOGY_TEST_SEED` sets the order.
pub(crate) fn counts_survive_cluster_faults() {
    let mut cluster = Embedded::start();
    create_topics(&cluster);
    write_rates(&cluster);
    kill_loop("the embedded cluster with faults", &mut cluster, ("counter", 3), 12, |_, cluster, counters, random| {
        for _ in 0..3 {
            cluster.disrupt(random, &["counters"], &[BY_CUSTOMER.name(), "counts", "counters-orders-changelog"]);
        }
        if random.usize(..4) == 0 {
            counters.restart(random.usize(..counters.count()));
        }
    });
}

pub(crate) fn corrupt_stores_of_tasks_and_standby_replicas_are_rebuilt() {
    let mut cluster = Embedded::start();
    create_topics(&cluster);
    write_rates(&cluster);
    let (_, log) =
        kill_loop("the embedded cluster", &mut cluster, ("counter on standby", 2), 1, |_, _, counters, _| {
            let stores = poll::until("all active and standby stores have files", 120, || {
                Some(counters.store_files()).filter(|stores| stores.len() >= 12).ok_or_else(|| counters.output_tails())
            });
            for path in stores.iter().flatten() {
                // A compaction may have deleted the file.
                File::options().write(true).truncate(true).open(path).ok();
            }
            for repair in
                ["rebuilding a state store from its changelog", "rebuilding a state store of a standby replica"]
            {
                poll::until(repair, 120, || {
                    let is_logged =
                        (0..counters.count()).any(|instance| counters.instance(instance).output().contains(repair));
                    if is_logged { Ok(()) } else { Err(counters.output_tails()) }
                });
            }
        });
    assert!(!log.contains("stopped standby replicas"), "{log}");
}

pub(crate) fn counts_survive_kills_on_apache_kafka() {
    kill_loop_with_java(&mut clusters::apache(), kill_one);
}

/// Kills only instances, because broker kills need a dedicated cluster.
pub(crate) fn kafka_streams_joins_the_counts_of_killed_instances_on_apache_kafka() {
    let mut kafka = Kafka::shared_exclusively(SharedCluster::Single);
    kill_loop_with_java(&mut kafka, |round, _, counters, random| kill_instance(round, counters, random));
}

/// Runs the kill loop between two Java programs: one writes the rates, and Kafka Streams joins the counts with them.
fn kill_loop_with_java(kafka: &mut Kafka, disrupt: impl Fn(usize, &mut Kafka, &mut Fleet, &mut Rng)) {
    create_topics(kafka);
    interchange::write_rates(kafka);
    let (emitted, log) = kill_loop("Apache Kafka", kafka, ("counter on standby", 5), 4, disrupt);
    assert!(log.contains("restored state from a standby replica and "), "no standby was used: {log}");
    interchange::assert_kafka_streams_joins(kafka, &emitted);
}

pub(crate) fn create_topics(cluster: &dyn Servers) {
    admin::create_all(cluster, &["orders", "counts", BY_CUSTOMER.name()], PARTITIONS, &[]);
    admin::create_all(
        cluster,
        &["rates", "counters-rates-changelog", "counters-orders-changelog"],
        PARTITIONS,
        &[("cleanup.policy", "compact")],
    );
}

/// Kills a broker or an instance, or restarts an instance.
fn kill_one(number: usize, cluster: &mut impl Killable, counters: &mut Fleet, random: &mut Rng) {
    if number % 4 == 3 {
        cluster.kill(random.usize(..3));
    } else {
        kill_instance(number, counters, random);
    }
}

fn kill_instance(number: usize, counters: &mut Fleet, random: &mut Rng) {
    if number % 4 == 2 {
        // After a graceful restart, state is restored from the snapshot files, and the rest from the changelog.
        counters.restart(random.usize(..counters.count()));
    } else {
        counters.kill(random.usize(..counters.count()));
    }
}

/// Calls `disrupt` under load in each of `rounds` rounds, and asserts that each customer's count rose one by one to its
/// number of orders. Returns all counts, and the output of the instances.
pub(crate) fn kill_loop<C: Servers>(
    name: &str,
    cluster: &mut C,
    (role, instances): (&'static str, usize),
    rounds: usize,
    disrupt: impl Fn(usize, &mut C, &mut Fleet, &mut Rng),
) -> (Vec<(String, i64)>, String) {
    let (rounds, seed) = (number("TOPOLOGY_TEST_KILLS", rounds), number("TOPOLOGY_TEST_SEED", 7));
    let load = Load::start(cluster, "orders", |number| number.to_string());
    let mut counters = Fleet::start(role, instances, cluster);
    let mut random = Rng::with_seed(seed as u64);
    let mut crashes = 0;
    for round in 1..=rounds {
        let counted =
            || admin::group_progress(cluster, "counters", BY_CUSTOMER.name()).map(|progress| progress.committed);
        let before = poll::until("the cluster responds", 60, counted);
        poll::until("the counters make progress", 120, || {
            crashes += counters.supervise();
            let now = counted()?;
            if now > before { Ok(()) } else { Err(format!("{now}: {}", counters.output_tails())) }
        });
        // The pause randomizes the moment of the kill.
        thread::sleep(Duration::from_millis(random.u64(..300)));
        disrupt(round, cluster, &mut counters, &mut random);
    }
    let written = load.stop().len();
    let emitted = poll::until("everything is counted", 180, || {
        crashes += counters.supervise();
        let emitted = emitted_counts(cluster);
        if emitted.len() >= written {
            Ok(emitted)
        } else {
            Err(format!("{} of {written}: {}", emitted.len(), counters.output_tails()))
        }
    });
    let log = counters.stop();
    if emitted.len() != written {
        let stored = admin::committed_values(cluster, "orders").len();
        println!("{log}\n{written} orders were sent, and their topic has {stored}");
    }
    assert_exact(&emitted, written);
    println!("{name}, seed {seed}, {rounds} faults: {written} records, each counted once; {crashes} crashes");
    (emitted, log)
}

/// Asserts that each customer's count went up one by one to its share of `written` orders.
pub(crate) fn assert_exact(emitted: &[(String, i64)], written: usize) {
    let orders = i64::try_from(written).expect("the count fits");
    let mut by_customer: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
    for (customer, count) in emitted {
        by_customer.entry(customer).or_default().push(*count);
    }
    let errors = (0..CUSTOMERS).filter_map(|number| {
        let orders = (orders + CUSTOMERS - 1 - number) / CUSTOMERS;
        let emitted = by_customer.get(&*customer(number)).map_or(&[][..], Vec::as_slice);
        mismatch(emitted, number, orders).map(|mismatch| format!("customer-{number}: {mismatch}"))
    });
    let errors: Vec<String> = errors.collect();
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

/// Describes how a customer's counts differ from those expected for its `rate` and number of `orders`.
fn mismatch(emitted: &[i64], rate: i64, orders: i64) -> Option<String> {
    let expected: Vec<i64> = (1..=orders).map(|count| count * UNIT + rate).collect();
    let same = emitted.iter().zip(&expected).take_while(|(emitted, expected)| emitted == expected).count();
    (emitted != expected).then(|| {
        let next = &emitted[same..emitted.len().min(same + 3)];
        format!("{} counts for {orders} orders; the first {same} are correct, followed by {next:?}", emitted.len())
    })
}

/// Writes a rate for each customer, with a timestamp before all orders.
pub(crate) fn write_rates(cluster: &dyn Servers) {
    let producer: BaseProducer = admin::client(cluster, &[("partitioner", "murmur2_random")]);
    for number in 0..CUSTOMERS {
        let (key, value) = (customer(number), number.to_be_bytes());
        let record = BaseRecord::to("rates").key(&key).payload(&value[..]).timestamp(1);
        assert!(producer.send(record).is_ok(), "there is room");
    }
    producer.flush(Duration::from_secs(30)).expect("the records are delivered");
}

/// All emitted counts as pairs of customer and value, in order for each customer.
pub(crate) fn emitted_counts(cluster: &dyn Servers) -> Vec<(String, i64)> {
    let records = admin::committed_pairs(cluster, "counts").into_iter();
    let number = |value: Vec<u8>| i64::from_be_bytes(value.try_into().expect("counts have eight bytes"));
    records.map(|(key, value)| (String::from_utf8(key).expect("the key is UTF-8"), number(value))).collect()
}
