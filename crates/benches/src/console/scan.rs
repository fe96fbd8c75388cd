//! Measures filtered scans of plain JSON and of Avro, and compares them with a consumer that only counts the records.
//!
//! The filter matches fewer records than a page holds, so every scan reads the whole topic.

use std::thread::sleep;
use std::time::{Duration, Instant};

use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::Value;
use topology_bench::cluster::ClusterUnderTest;
use topology_tests::admin::create_topics;
use topology_tests::registry::Registry;

use crate::console::Console;
use crate::groups::TIMEOUT;

const RECORDS: u32 = 600_000;
const PARTITIONS: i32 = 6;
const RUNS: usize = 3;

/// Amounts repeat with this period, and the filter matches the largest.
const AMOUNTS: u32 = 100_000;
const FILTER: &str = "value.amount >= 99999";

/// The pause between two requests for the progress of a scan.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(20);

const SCHEMA: &str = r#"{ "type": "record", "name": "Order", "fields": [
  { "name": "id", "type": "string" }, { "name": "customer", "type": "string" }, { "name": "status", "type": "string" },
  { "name": "lines", "type": { "type": "array", "items": { "type": "record", "name": "Line", "fields": [
    { "name": "sku", "type": "string" }, { "name": "count", "type": "int" }] } } },
  { "name": "note", "type": "string" }, { "name": "amount", "type": "long" }] }"#;
const NOTE: &str = "Leave the parcel with the neighbours.";

pub(crate) fn measure(cluster: &ClusterUnderTest) {
    let registry = Registry::start(&cluster.servers);
    let schema_id = u32::try_from(registry.register("avro-value", SCHEMA)).expect("a schema id has four bytes");
    let sizes = [fill(cluster, "json", json), fill(cluster, "avro", |number| avro(schema_id, number))];
    let console = Console::without_manifest(cluster, &registry.url);
    console.get("/");
    println!("\nscans of {RECORDS} records in {PARTITIONS} partitions for `{FILTER}`, on {}", cluster.name);
    for (topic, bytes) in ["json", "avro"].into_iter().zip(sizes) {
        let consumer = median_rate(|| consume(cluster, topic));
        println!("  {topic}, {bytes} bytes: a plain consumer reads {consumer:.0} records/s");
        for (direction, from) in [("forward", "earliest"), ("backward", "")] {
            let rate = median_rate(|| scan(&console, topic, from));
            println!("    {direction}: {rate:.0} records/s, {:.2} times the consumer", rate / consumer);
        }
    }
}

/// The median throughput of a function that reads all records, including the time to connect.
fn median_rate(read: impl Fn()) -> f64 {
    let mut seconds = [(); RUNS].map(|()| {
        let started = Instant::now();
        read();
        started.elapsed().as_secs_f64()
    });
    seconds.sort_by(f64::total_cmp);
    f64::from(RECORDS) / seconds[RUNS / 2]
}

fn scan(console: &Console, topic: &str, from: &str) {
    let request = |id: &str| -> Value {
        let request = ureq::get(format!("{}/api/topics/{topic}/scan", console.address));
        let response = request.query_pairs([("filter", FILTER), ("from", from), ("scan", id)]).call();
        let text = response.and_then(|mut response| response.body_mut().read_to_string());
        serde_json::from_str(&text.expect("the console accepts the scan")).expect("the response is JSON")
    };
    let mut report = request("");
    while report["status"] == "running" {
        sleep(PROGRESS_INTERVAL);
        report = request(report["scan"].as_str().expect("a scan has an id"));
    }
    let matches = report["records"].as_array().and_then(|records| u32::try_from(records.len()).ok());
    assert!(report["is_complete"] == true && matches == Some(RECORDS / AMOUNTS), "the scan is wrong: {report:#}");
}

fn consume(cluster: &ClusterUnderTest, topic: &str) {
    let mut config = cluster.client();
    // By default, librdkafka stops fetching for a second whenever its queue is full.
    config.set("group.id", "plain").set("enable.auto.commit", "false").set("fetch.queue.backoff.ms", "5");
    let consumer: BaseConsumer = config.set("fetch.wait.max.ms", "10").create().expect("a client can be created");
    let mut partitions = TopicPartitionList::new();
    for partition in 0..PARTITIONS {
        partitions.add_partition_offset(topic, partition, Offset::Offset(0)).expect("the offset is valid");
    }
    consumer.assign(&partitions).expect("the partitions can be assigned");
    for _ in 0..RECORDS {
        consumer.poll(TIMEOUT).expect("a record arrives").expect("the record can be read");
    }
    // Closing a consumer waits in steps of 100 ms, which is not part of reading.
    std::thread::spawn(move || drop(consumer));
}

/// Creates and fills a topic. Returns the size of its last value.
fn fill(cluster: &ClusterUnderTest, topic: &str, encode: impl Fn(u32) -> Vec<u8>) -> usize {
    create_topics(&cluster.client(), &[NewTopic::new(topic, PARTITIONS, TopicReplication::Fixed(3))]);
    let producer: BaseProducer =
        cluster.client().set("queue.buffering.max.messages", "1000000").create().expect("a client can be created");
    for number in 0..RECORDS {
        let (key, value) = (format!("order-{number}"), encode(number));
        producer.send(BaseRecord::to(topic).key(&key).payload(&value)).expect("the queue has room");
        producer.poll(Duration::ZERO);
    }
    producer.flush(TIMEOUT).expect("all records are acknowledged");
    encode(RECORDS - 1).len()
}

fn json(number: u32) -> Vec<u8> {
    let (customer, amount) = (number % 5_000, number % AMOUNTS);
    let lines = r#"[{"sku":"tea","count":2},{"sku":"kettle","count":1}]"#;
    let head = format!(r#""id":"order-{number}","customer":"customer-{customer}","status":"PAID""#);
    format!(r#"{{{head},"lines":{lines},"note":"{NOTE}","amount":{amount}}}"#).into_bytes()
}

/// The same order as [`json`], in the registry's wire format.
fn avro(schema_id: u32, number: u32) -> Vec<u8> {
    let mut out = [&[0][..], &schema_id.to_be_bytes()].concat();
    for text in [&format!("order-{number}"), &format!("customer-{}", number % 5_000), "PAID"] {
        write_string(&mut out, text);
    }
    write_long(&mut out, 2);
    for (sku, count) in [("tea", 2), ("kettle", 1)] {
        write_string(&mut out, sku);
        write_long(&mut out, count);
    }
    write_long(&mut out, 0);
    write_string(&mut out, NOTE);
    write_long(&mut out, (number % AMOUNTS).into());
    out
}

fn write_string(out: &mut Vec<u8>, text: &str) {
    write_long(out, text.len() as u64);
    out.extend_from_slice(text.as_bytes());
}

/// Writes a number that is not negative as a zigzag varint.
fn write_long(out: &mut Vec<u8>, number: u64) {
    let mut rest = number << 1;
    while rest >= 0x80 {
        out.push(rest.to_le_bytes()[0] | 0x80);
        rest >>= 7;
    }
    out.push(rest.to_le_bytes()[0]);
}
