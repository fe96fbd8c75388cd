//! Kills the cluster with `kill -9`, twice or a hundred times, while an idempotent and a transactional producer write.
//!
//! After every kill, the cluster restarts on the same data directory and ports. In the end, no acknowledged record may
//! be missing or duplicated, and a `read_committed` consumer may see no record of an aborted transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::producer::{
    BaseRecord, DefaultProducerContext, DeliveryResult, Producer, ProducerContext, ThreadedProducer,
};
use rdkafka::{ClientContext, Message, Offset, TopicPartitionList};
use topology_tests::cluster::Cluster;
use topology_tests::{admin, poll, ports};

const KILLS: usize = 100;
/// The kills are spread over this many concurrent clusters, because most of the time between two kills is spent in
/// client backoff.
const CLUSTERS: usize = 4;
const PARTITIONS: i32 = 3;
/// The number of records in a transaction. They go to two partitions.
const RECORDS: usize = 5;
/// The time in which a client must recover from a restart.
const RESTART_TIMEOUT: Duration = Duration::from_mins(1);

#[test]
fn two_kills_lose_and_duplicate_no_record() {
    survive_kills(0..2);
}

/// Kills a cluster repeatedly while both producers write, and then checks every record.
fn survive_kills(kills: Range<usize>) {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let mut cluster = Cluster::serve(folder.path(), &ports::ephemeral::<3>(), &[]);
    create_topics(&cluster.servers);
    let stop = Arc::new(AtomicBool::new(false));
    let (acknowledged, ended) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
    let idempotent = {
        let (servers, stop, acknowledged) = (cluster.servers.clone(), Arc::clone(&stop), Arc::clone(&acknowledged));
        thread::spawn(move || write_idempotently(&servers, &stop, &acknowledged))
    };
    let transactional = {
        let (servers, stop, ended) = (cluster.servers.clone(), Arc::clone(&stop), Arc::clone(&ended));
        thread::spawn(move || write_transactions(&servers, &stop, &ended))
    };
    for kill in kills {
        let before = (acknowledged.load(Ordering::Relaxed), ended.load(Ordering::Relaxed));
        poll::until(&format!("records and a transaction after kill {kill}"), 60, || {
            let now = (acknowledged.load(Ordering::Relaxed), ended.load(Ordering::Relaxed));
            if now.0 > before.0 + 20 && now.1 > before.1 { Ok(()) } else { Err(format!("{before:?} {now:?}")) }
        });
        // The delay varies, so that each kill hits the producers at another point of their work.
        thread::sleep(Duration::from_millis(u64::try_from(kill * 37 % 29).expect("the number fits")));
        cluster.restart();
    }
    stop.store(true, Ordering::Relaxed);
    let written = idempotent.join().expect("the idempotent producer does not panic");
    let transactions = transactional.join().expect("the transactional producer does not panic");
    check_idempotent(&cluster.servers, written);
    check_transactions(&cluster.servers, &transactions);
}

fn client(servers: &str) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", servers).set("reconnect.backoff.ms", "10").set("reconnect.backoff.max.ms", "50");
    config
}

fn create_topics(servers: &str) {
    let topics =
        ["idempotent", "transactional"].map(|name| NewTopic::new(name, PARTITIONS, TopicReplication::Fixed(3)));
    admin::create_topics(&client(servers), &topics);
}

/// Counts acknowledged records, and panics on a delivery failure.
struct AckCounter(Arc<AtomicUsize>);

impl ClientContext for AckCounter {}

impl ProducerContext for AckCounter {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        if let Err((error, record)) = result {
            panic!("record {:?} was not delivered: {error}", record.payload().map(String::from_utf8_lossy));
        }
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

/// Produces consecutive numbers until `stop` is set, waits until all are acknowledged, and returns their count.
fn write_idempotently(servers: &str, stop: &AtomicBool, acknowledged: &Arc<AtomicUsize>) -> usize {
    let mut config = client(servers);
    config.set("enable.idempotence", "true").set("message.timeout.ms", "120000").set("linger.ms", "1");
    let producer: ThreadedProducer<AckCounter> =
        config.create_with_context(AckCounter(Arc::clone(acknowledged))).expect("a valid client config");
    let mut written = 0;
    while !stop.load(Ordering::Relaxed) {
        if written - acknowledged.load(Ordering::Relaxed) > 500 {
            thread::sleep(Duration::from_millis(1));
            continue;
        }
        let (key, value) = ((written % 7).to_string(), written.to_string());
        let record = BaseRecord::to("idempotent").key(&key).payload(&value);
        if producer.send(record).is_ok() {
            written += 1;
        }
        if written % 10 == 0 {
            thread::sleep(Duration::from_millis(1));
        }
    }
    producer.flush(RESTART_TIMEOUT).expect("everything is acknowledged");
    written
}

type Transactional = ThreadedProducer<DefaultProducerContext>;

/// The outcome of a transaction, as far as its producer knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Committed,
    Aborted,
    Unknown,
}

/// Creates a transactional producer. It polls on its own thread, because an abort waits for the records in flight.
fn transactional(servers: &str) -> Transactional {
    let mut config = client(servers);
    config.set("transactional.id", "crash").set("transaction.timeout.ms", "60000").set("linger.ms", "0");
    let deadline = Instant::now() + RESTART_TIMEOUT;
    loop {
        let producer: Transactional = config.create().expect("a valid client config");
        match producer.init_transactions(Duration::from_secs(20)) {
            Ok(()) => return producer,
            Err(error) => assert!(Instant::now() < deadline, "the producer cannot initialize transactions: {error}"),
        }
    }
}

/// Runs transactions until `stop` is set, and aborts every third one.
fn write_transactions(servers: &str, stop: &AtomicBool, ended: &AtomicUsize) -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    let mut producer = transactional(servers);
    while !stop.load(Ordering::Relaxed) {
        let outcome = transaction(&producer, outcomes.len());
        if outcome == Outcome::Unknown {
            producer = transactional(servers);
        }
        outcomes.push(outcome);
        ended.store(outcomes.len(), Ordering::Relaxed);
    }
    outcomes
}

fn transaction(producer: &Transactional, number: usize) -> Outcome {
    if producer.begin_transaction().is_err() {
        return Outcome::Unknown;
    }
    for record in 0..RECORDS {
        let value = format!("{number}-{record}");
        let partition = i32::try_from(record % 2).expect("the number fits");
        let record = BaseRecord::<(), _>::to("transactional").partition(partition).payload(&value);
        if producer.send(record).is_err() {
            return abort(producer);
        }
    }
    if number % 3 == 2 {
        return abort(producer);
    }
    finish(|| producer.commit_transaction(Duration::from_secs(20)), Outcome::Committed)
        .unwrap_or_else(|| abort(producer))
}

fn abort(producer: &Transactional) -> Outcome {
    finish(|| producer.abort_transaction(Duration::from_secs(20)), Outcome::Aborted).unwrap_or(Outcome::Unknown)
}

/// Retries a commit or an abort until it has an outcome. Returns `None` if the transaction must be aborted.
fn finish(mut attempt: impl FnMut() -> Result<(), KafkaError>, outcome: Outcome) -> Option<Outcome> {
    let deadline = Instant::now() + RESTART_TIMEOUT;
    loop {
        match attempt() {
            Ok(()) => return Some(outcome),
            Err(KafkaError::Transaction(error)) if error.txn_requires_abort() => return None,
            Err(KafkaError::Transaction(error)) if error.is_retriable() && Instant::now() < deadline => {}
            Err(_) => return Some(Outcome::Unknown),
        }
    }
}

/// The values in each partition of a topic, in order, as a consumer with this isolation level reads them.
fn read(servers: &str, topic: &str, isolation: &str) -> BTreeMap<i32, Vec<String>> {
    let mut config = client(servers);
    config.set("group.id", "reader").set("enable.auto.commit", "false").set("enable.partition.eof", "true");
    let consumer: BaseConsumer = config.set("isolation.level", isolation).create().expect("a valid client config");
    let mut all = TopicPartitionList::new();
    for partition in 0..PARTITIONS {
        all.add_partition_offset(topic, partition, Offset::Beginning).expect("a valid offset");
    }
    consumer.assign(&all).expect("partitions can be assigned");
    let mut values: BTreeMap<i32, Vec<String>> = BTreeMap::new();
    let mut at_end = BTreeSet::new();
    let deadline = Instant::now() + RESTART_TIMEOUT;
    while at_end.len() < usize::try_from(PARTITIONS).expect("the number fits") {
        assert!(Instant::now() < deadline, "timed out before the end of {topic}: {at_end:?}");
        match consumer.poll(Duration::from_millis(200)) {
            Some(Ok(record)) => {
                let value = String::from_utf8_lossy(record.payload().unwrap_or_default()).into_owned();
                values.entry(record.partition()).or_default().push(value);
            }
            Some(Err(KafkaError::PartitionEOF(partition))) => {
                at_end.insert(partition);
            }
            _ => {}
        }
    }
    values
}

fn check_idempotent(servers: &str, written: usize) {
    let mut all: Vec<usize> = Vec::new();
    for (partition, values) in read(servers, "idempotent", "read_uncommitted") {
        let numbers: Vec<usize> = values.iter().map(|value| value.parse().expect("numbers were written")).collect();
        assert!(
            numbers.is_sorted_by(|previous, next| previous < next),
            "partition {partition} is out of order or has duplicates"
        );
        all.extend(numbers);
    }
    all.sort_unstable();
    assert_eq!(all, (0..written).collect::<Vec<_>>(), "each number occurs once");
}

fn check_transactions(servers: &str, outcomes: &[Outcome]) {
    let mut seen: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for value in read(servers, "transactional", "read_committed").into_values().flatten() {
        let (number, record) = value.split_once('-').expect("values have two parts");
        let record = record.parse().expect("a number");
        seen.entry(number.parse().expect("a number")).or_default().push(record);
    }
    let complete: Vec<usize> = (0..RECORDS).collect();
    for (number, outcome) in outcomes.iter().enumerate() {
        let mut records = seen.remove(&number).unwrap_or_default();
        records.sort_unstable();
        match outcome {
            Outcome::Committed => assert_eq!(records, complete, "transaction {number} was committed"),
            Outcome::Aborted => assert!(records.is_empty(), "transaction {number} was aborted: {records:?}"),
            Outcome::Unknown => {
                assert!(records.is_empty() || records == complete, "transaction {number} is torn: {records:?}");
            }
        }
    }
    let known = outcomes.iter().filter(|outcome| **outcome != Outcome::Unknown).count();
    assert!(known * 2 > outcomes.len(), "most transactions have a known outcome: {known} of {}", outcomes.len());
}

#[cfg(test)]
mod long {
    use super::*;

    #[test]
    fn a_hundred_kills_lose_and_duplicate_no_record() {
        const EACH: usize = KILLS / CLUSTERS;
        thread::scope(|scope| {
            for first in (0..KILLS).step_by(EACH) {
                scope.spawn(move || survive_kills(first..first + EACH));
            }
        });
    }
}
