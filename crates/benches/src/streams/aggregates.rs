//! Measures event-sourced aggregates: command throughput, command latency, restore time, and the rebuild of a read
//! model.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::message::Message;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use topology_bench::meter::Meter;
use topology_bench::node::Node;

use crate::job::{COMMANDS, HISTORY, OWNERS};
use crate::records;
use crate::runner::{self, Peer, Service};

/// The services that [`run`] starts.
pub(crate) const SERVICES: [&str; 3] = ["account", "owner", "ledger"];

const TIMEOUT: Duration = Duration::from_secs(30);
/// The length of each transaction in [`baseline`].
const INTERVAL: Duration = Duration::from_millis(100);
/// The number of concurrent callers, and their total rate in commands per second.
const CALLERS: u32 = 128;
const RATE: u32 = 1000;
const CALLS: u32 = 30 * RATE;
/// The number of warm-up commands, which are not measured.
const WARM_UP: u32 = 5 * RATE;

pub(crate) fn run(node: &Node) {
    println!("\naggregates, exactly once                    k/s   CPU s/M     MB");
    records::fill(node, "commands");
    let print = |name: &str, records: u32, cost: topology_bench::meter::Cost| {
        let records = f64::from(records);
        let (rate, cpu) = (records / cost.seconds / 1e3, cost.cpu_seconds * 1e6 / records);
        println!("{name:<40} {rate:>6.0} {cpu:>9.2} {:>6.0}", cost.peak_megabytes);
    };
    let service = Service::start(node, "account");
    print("commands for 10,000 accounts", COMMANDS, service.cost(COMMANDS));
    let meter = Meter::begin(std::process::id());
    baseline(node);
    print("  plain rdkafka", COMMANDS, meter.end());
    print("  Axon, with its events in memory", COMMANDS, Peer::axon(COMMANDS, 10_000).cost());
    let (median, p99) = call(&service);
    println!("command latency at {RATE} commands/s: {median:.0} ms (p50), {p99:.0} ms (p99)");
    drop(service);
    records::fill(node, "openings");
    let service = Service::start(node, "owner");
    service.cost(OWNERS);
    drop(service);
    let service = Service::start(node, "owner");
    runner::wait_ready(&service);
    println!("startup with one million accounts: {:.1} s", service.cost_since_start().seconds);
    drop(service);
    records::fill(node, "history");
    print("events into a new read model", HISTORY, Service::start(node, "ledger").cost(HISTORY));
}

/// The same aggregate on plain `rdkafka`, tuned for speed: one thread, and ten transactions per second.
fn baseline(node: &Node) {
    let mut config = node.client();
    config.set("group.id", "baseline").set("enable.auto.commit", "false").set("auto.offset.reset", "earliest");
    let consumer: BaseConsumer = config.create().expect("a client can be created");
    consumer.subscribe(&["commands"]).expect("the subscription is valid");
    let mut config = node.client();
    config.set("transactional.id", "baseline").set("linger.ms", "5").set("compression.type", "lz4");
    config.set("partitioner", "murmur2_random");
    let producer: BaseProducer = config.create().expect("a client can be created");
    producer.init_transactions(TIMEOUT).expect("the broker responds");
    let (mut balances, mut handled): (HashMap<Vec<u8>, i64>, u32) = (HashMap::new(), 0);
    while handled < COMMANDS {
        producer.begin_transaction().expect("no transaction is open");
        let (started, before) = (Instant::now(), handled);
        let mut changed: HashMap<Vec<u8>, i64> = HashMap::new();
        while handled < COMMANDS && started.elapsed() < INTERVAL {
            let Some(Ok(record)) = consumer.poll(Duration::from_millis(10)) else { continue };
            handled += 1;
            let key = record.key().unwrap_or_default();
            let amount =
                i64::from_be_bytes(record.payload().and_then(|value| value.try_into().ok()).unwrap_or_default());
            let balance = balances.entry(key.to_vec()).or_default();
            if *balance + amount >= 0 {
                *balance += amount;
                changed.insert(key.to_vec(), *balance);
                write(&producer, "baseline-events", key, amount);
            }
        }
        for (key, balance) in &changed {
            write(&producer, "baseline-balances", key, *balance);
        }
        if handled > before {
            let (positions, group) = (consumer.position(), consumer.group_metadata());
            let group = group.expect("the consumer has a group");
            producer
                .send_offsets_to_transaction(&positions.expect("the consumer has positions"), &group, TIMEOUT)
                .expect("the offsets join the transaction");
        }
        producer.commit_transaction(TIMEOUT).expect("the commit succeeds");
    }
}

fn write(producer: &BaseProducer, topic: &str, key: &[u8], value: i64) {
    let value = value.to_be_bytes();
    let mut record = BaseRecord::<[u8], [u8]>::to(topic).key(key).payload(&value);
    while let Err((_, unsent)) = producer.send(record) {
        producer.poll(Duration::from_millis(5));
        record = unsent;
    }
}

/// Returns the p50 and p99 command latency in milliseconds, measured from each command's scheduled send time.
fn call(service: &Service) -> (f64, f64) {
    let (url, next, started) = (service.url("/commands"), AtomicU32::new(0), Instant::now());
    let caller = || {
        let agent = ureq::Agent::new_with_defaults();
        let mut latencies = Vec::new();
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= CALLS {
                return latencies;
            }
            let due = started + Duration::from_secs(1) * number / RATE;
            thread::sleep(due.saturating_duration_since(Instant::now()));
            let url = format!("{url}?key=k{:05}", number % 10_000);
            let mut response =
                agent.post(&url).content_type("application/json").send("1").expect("the command is accepted");
            response.body_mut().read_to_string().expect("the response is text");
            if number >= WARM_UP {
                latencies.push(due.elapsed().as_secs_f64() * 1000.0);
            }
        }
    };
    let mut latencies: Vec<f64> = thread::scope(|scope| {
        let callers: Vec<_> = (0..CALLERS).map(|_| scope.spawn(caller)).collect();
        callers.into_iter().flat_map(|caller| caller.join().expect("a caller does not panic")).collect()
    });
    latencies.sort_by(f64::total_cmp);
    (latencies[latencies.len() / 2], latencies[latencies.len() * 99 / 100])
}
