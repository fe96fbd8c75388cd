//! Aggregates: how many commands they take, how soon a caller is answered, and how soon they and their read models are back.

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
use crate::side::{self, Peer, Service};

/// The services that [`run`] starts.
pub(crate) const SERVICES: [&str; 3] = ["account", "owner", "ledger"];

const PATIENCE: Duration = Duration::from_secs(30);
/// How much one transaction of the loop by hand takes.
const INTERVAL: Duration = Duration::from_millis(100);
/// How many callers there are, and how many commands they send a second in all.
const CALLERS: u32 = 128;
const RATE: u32 = 1000;
const CALLS: u32 = 30 * RATE;
/// How many come before those that count.
const WARM: u32 = 5 * RATE;

pub(crate) fn run(node: &Node) {
    println!("\naggregates, exactly once                    k/s   CPU s/M     MB");
    records::fill(node, "commands");
    let print = |name: &str, records: u32, cost: topology_bench::meter::Cost| {
        let records = f64::from(records);
        let (rate, processor) = (records / cost.seconds / 1e3, cost.processor_seconds * 1e6 / records);
        println!("{name:<40} {rate:>6.0} {processor:>9.2} {:>6.0}", cost.peak_megabytes);
    };
    let service = Service::start(node, "account");
    print("commands for 10,000 accounts", COMMANDS, service.cost(COMMANDS));
    let meter = Meter::begin(std::process::id());
    by_hand(node);
    print("  by hand, on rdkafka", COMMANDS, meter.end());
    print("  Axon, with its events in memory", COMMANDS, Peer::axon(COMMANDS, 10_000).cost());
    let (median, high) = call(&service);
    println!("a caller is answered, {RATE} commands a second: {median:.0} ms (p50), {high:.0} ms (p99)");
    drop(service);
    records::fill(node, "openings");
    let service = Service::start(node, "owner");
    service.cost(OWNERS);
    drop(service);
    let service = Service::start(node, "owner");
    side::ready(&service);
    println!("a million accounts are there after {:.1} s", service.so_far().seconds);
    drop(service);
    records::fill(node, "history");
    print("events into a new read model", HISTORY, Service::start(node, "ledger").cost(HISTORY));
}

/// The same as a person would write it for speed: one thread, and a transaction ten times a second.
fn by_hand(node: &Node) {
    let mut config = node.client();
    config.set("group.id", "by-hand").set("enable.auto.commit", "false").set("auto.offset.reset", "earliest");
    let consumer: BaseConsumer = config.create().expect("a client can be made");
    consumer.subscribe(&["commands"]).expect("it is a topic");
    let mut config = node.client();
    config.set("transactional.id", "by-hand").set("linger.ms", "5").set("compression.type", "lz4");
    config.set("partitioner", "murmur2_random");
    let producer: BaseProducer = config.create().expect("a client can be made");
    producer.init_transactions(PATIENCE).expect("the broker answers");
    let (mut balances, mut handled): (HashMap<Vec<u8>, i64>, u32) = (HashMap::new(), 0);
    while handled < COMMANDS {
        producer.begin_transaction().expect("there is none");
        let (began, before) = (Instant::now(), handled);
        let mut changed: HashMap<Vec<u8>, i64> = HashMap::new();
        while handled < COMMANDS && began.elapsed() < INTERVAL {
            let Some(Ok(record)) = consumer.poll(Duration::from_millis(10)) else { continue };
            handled += 1;
            let key = record.key().unwrap_or_default();
            let amount =
                i64::from_be_bytes(record.payload().and_then(|value| value.try_into().ok()).unwrap_or_default());
            let balance = balances.entry(key.to_vec()).or_default();
            if *balance + amount >= 0 {
                *balance += amount;
                changed.insert(key.to_vec(), *balance);
                write(&producer, "by-hand-events", key, amount);
            }
        }
        for (key, balance) in &changed {
            write(&producer, "by-hand-balances", key, *balance);
        }
        if handled > before {
            let (positions, group) = (consumer.position(), consumer.group_metadata());
            let group = group.expect("it is a member");
            producer
                .send_offsets_to_transaction(&positions.expect("it has some"), &group, PATIENCE)
                .expect("they are taken");
        }
        producer.commit_transaction(PATIENCE).expect("it is committed");
    }
}

fn write(producer: &BaseProducer, topic: &str, key: &[u8], value: i64) {
    let value = value.to_be_bytes();
    let mut record = BaseRecord::<[u8], [u8]>::to(topic).key(key).payload(&value);
    while let Err((_, back)) = producer.send(record) {
        producer.poll(Duration::from_millis(5));
        record = back;
    }
}

/// Percentiles in milliseconds, from when each command was due.
fn call(service: &Service) -> (f64, f64) {
    let (url, next, began) = (service.url("/commands"), AtomicU32::new(0), Instant::now());
    let caller = || {
        let agent = ureq::Agent::new_with_defaults();
        let mut waits = Vec::new();
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= CALLS {
                return waits;
            }
            let due = began + Duration::from_secs(1) * number / RATE;
            thread::sleep(due.saturating_duration_since(Instant::now()));
            let url = format!("{url}?key=k{:05}", number % 10_000);
            let mut answer = agent.post(&url).content_type("application/json").send("1").expect("it is accepted");
            answer.body_mut().read_to_string().expect("it is a text");
            if number >= WARM {
                waits.push(due.elapsed().as_secs_f64() * 1000.0);
            }
        }
    };
    let mut waits: Vec<f64> = thread::scope(|scope| {
        let callers: Vec<_> = (0..CALLERS).map(|_| scope.spawn(caller)).collect();
        callers.into_iter().flat_map(|caller| caller.join().expect("it does not panic")).collect()
    });
    waits.sort_by(f64::total_cmp);
    (waits[waits.len() / 2], waits[waits.len() * 99 / 100])
}
