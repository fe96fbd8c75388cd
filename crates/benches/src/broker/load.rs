//! The workloads: produce and consume throughput, latency, transactions and admin requests.

use std::time::{Duration, Instant};

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, ResourceSpecifier, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::{Message, Offset, TopicPartitionList};

use crate::report::Report;
use topology_bench::cluster::ClusterUnderTest;

const RECORDS: usize = 1_000_000;
const PARTITIONS: i32 = 8;
const SIZE: usize = 100;
const TIMEOUT: Duration = Duration::from_mins(2);

/// Runs all workloads, in an order in which none affects the next.
pub(crate) fn run(cluster: &ClusterUnderTest, report: &mut Report) {
    let admin: AdminClient<DefaultClientContext> = cluster.client().create().expect("a client can be created");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime can be created");
    create(
        &runtime,
        &admin,
        &[("warm", 1), ("latency", 1), ("transactions", PARTITIONS), ("none", PARTITIONS), ("lz4", PARTITIONS)],
    );
    // Warm up first, so that Apache Kafka is measured with JIT-compiled code.
    produce(cluster, "warm", "none");
    consume(cluster, "warm");
    for codec in ["none", "lz4"] {
        let (seconds, cpu) = measured(cluster, || produce(cluster, codec, codec));
        report.add(
            &format!("produce, acks=all, idempotent, {codec}: thousand records/s"),
            RECORDS as f64 / seconds / 1e3,
        );
        report.add(&format!("produce, acks=all, idempotent, {codec}: CPU s per million"), cpu);
        let (seconds, cpu) = measured(cluster, || consume(cluster, codec));
        report.add(&format!("consume, {codec}: thousand records/s"), RECORDS as f64 / seconds / 1e3);
        report.add(&format!("consume, {codec}: CPU s per million"), cpu);
    }
    report.add("memory after 3 million records of 100 B, MB", cluster.resident_megabytes());
    percentiles(report, "produce to consume at 1,000 records/s", latencies(cluster));
    percentiles(report, "commit of a transaction of 10 records", commits(cluster));
    let names: Vec<String> = (0..1000).map(|number| format!("topic-{number}")).collect();
    let started = Instant::now();
    create(&runtime, &admin, &names.iter().map(|name| (name.as_str(), 1)).collect::<Vec<_>>());
    report.add("CreateTopics of 1,000 topics, s", started.elapsed().as_secs_f64());
    let resources: Vec<ResourceSpecifier<'_>> = names.iter().map(|name| ResourceSpecifier::Topic(name)).collect();
    let started = Instant::now();
    let described =
        runtime.block_on(admin.describe_configs(&resources, &AdminOptions::new().request_timeout(Some(TIMEOUT))));
    assert_eq!(described.expect("the cluster responds").iter().filter(|one| one.is_ok()).count(), names.len());
    report.add("DescribeConfigs of 1,000 topics, s", started.elapsed().as_secs_f64());
}

fn create(runtime: &tokio::runtime::Runtime, admin: &AdminClient<DefaultClientContext>, topics: &[(&str, i32)]) {
    let topics: Vec<NewTopic<'_>> =
        topics.iter().map(|(name, partitions)| NewTopic::new(name, *partitions, TopicReplication::Fixed(3))).collect();
    let options = AdminOptions::new().request_timeout(Some(TIMEOUT)).operation_timeout(Some(TIMEOUT));
    let created = runtime.block_on(admin.create_topics(&topics, &options)).expect("the cluster responds");
    assert!(created.iter().all(Result::is_ok), "{created:?}");
}

/// Runs `work`, and returns its wall time and the brokers' CPU time in seconds.
fn measured(cluster: &ClusterUnderTest, work: impl FnOnce()) -> (f64, f64) {
    let (started, before) = (Instant::now(), cluster.cpu_seconds());
    work();
    (started.elapsed().as_secs_f64(), cluster.cpu_seconds() - before)
}

/// Produces a million records, in which a third of the bytes vary.
fn produce(cluster: &ClusterUnderTest, topic: &str, codec: &str) {
    let mut config = cluster.client();
    config.set("enable.idempotence", "true").set("compression.type", codec).set("linger.ms", "5");
    config.set("queue.buffering.max.messages", "200000");
    let producer: BaseProducer = config.create().expect("a client can be created");
    let mut value = [b'x'; SIZE];
    for number in 0..RECORDS {
        let hash = (number as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        value[..16].copy_from_slice(format!("{hash:016x}").as_bytes());
        value[16..32].copy_from_slice(format!("{:016x}", hash.rotate_left(17)).as_bytes());
        let mut record = BaseRecord::<(), [u8]>::to(topic).payload(&value);
        while let Err((_, unsent)) = producer.send(record) {
            producer.poll(Duration::from_millis(1));
            record = unsent;
        }
        if number % 1024 == 0 {
            producer.poll(Duration::ZERO);
        }
    }
    producer.flush(TIMEOUT).expect("all records are acknowledged");
}

fn assigned(cluster: &ClusterUnderTest, topic: &str, offset: Offset) -> BaseConsumer {
    let mut config = cluster.client();
    config.set("group.id", "bench").set("enable.auto.commit", "false").set("fetch.wait.max.ms", "500");
    // librdkafka pauses fetching for a second when its queue is full, which would dominate the measurement.
    config.set("queued.min.messages", "1000000").set("queued.max.messages.kbytes", "1000000");
    let consumer: BaseConsumer = config.create().expect("a client can be created");
    let metadata = consumer.fetch_metadata(Some(topic), TIMEOUT).expect("the cluster responds");
    let mut partitions = TopicPartitionList::new();
    for partition in metadata.topics()[0].partitions() {
        partitions.add_partition_offset(topic, partition.id(), offset).expect("the offset is valid");
    }
    consumer.assign(&partitions).expect("partitions can be assigned");
    consumer
}

fn consume(cluster: &ClusterUnderTest, topic: &str) {
    let consumer = assigned(cluster, topic, Offset::Beginning);
    let mut seen = 0;
    while seen < RECORDS {
        if let Some(record) = consumer.poll(TIMEOUT) {
            record.expect("records can be read");
            seen += 1;
        }
    }
}

/// Measures the end-to-end latency of each record in milliseconds, from just before `send` until `poll` returns it.
fn latencies(cluster: &ClusterUnderTest) -> Vec<f64> {
    const COUNT: usize = 10_000;
    let consumer = assigned(cluster, "latency", Offset::End);
    let mut config = cluster.client();
    config.set("enable.idempotence", "true").set("linger.ms", "0");
    let producer: BaseProducer = config.create().expect("a client can be created");
    let epoch = Instant::now();
    let reader = std::thread::spawn(move || {
        let mut found = Vec::new();
        while found.len() < COUNT {
            let Some(Ok(record)) = consumer.poll(TIMEOUT) else { continue };
            let payload = record.payload().and_then(|bytes| bytes.first_chunk::<8>()).copied();
            let sent = u64::from_be_bytes(payload.expect("every record has its send time"));
            let now = u64::try_from(epoch.elapsed().as_nanos()).expect("this run is short");
            if sent > 0 {
                found.push((now - sent) as f64 / 1e6);
            }
        }
        found
    });
    // Records with timestamp 0 are not counted. They open both connections and let the consumer find the end offset.
    for _ in 0..100 {
        send(&producer, 0);
        producer.poll(Duration::from_millis(20));
    }
    let started = Instant::now();
    for number in 0..COUNT {
        while started.elapsed() < Duration::from_millis(number as u64) {
            producer.poll(Duration::from_micros(100));
        }
        send(&producer, u64::try_from(epoch.elapsed().as_nanos()).expect("this run is short"));
    }
    producer.flush(TIMEOUT).expect("all records are acknowledged");
    reader.join().expect("the reader does not panic")
}

fn send(producer: &BaseProducer, sent_at: u64) {
    let mut value = [0; SIZE];
    value[..8].copy_from_slice(&sent_at.to_be_bytes());
    producer.send(BaseRecord::<(), [u8]>::to("latency").payload(&value)).expect("the queue has room");
}

/// Measures `commit_transaction` in milliseconds, after all records are acknowledged: a processor's commit latency.
fn commits(cluster: &ClusterUnderTest) -> Vec<f64> {
    let mut config = cluster.client();
    config.set("transactional.id", "bench").set("linger.ms", "0");
    let producer: BaseProducer = config.create().expect("a client can be created");
    producer.init_transactions(TIMEOUT).expect("transactions are initialized");
    let one = || {
        producer.begin_transaction().expect("a transaction begins");
        for number in 0..10 {
            let record = BaseRecord::<(), [u8]>::to("transactions").partition(number % PARTITIONS).payload(b"record");
            producer.send(record).expect("the queue has room");
        }
        while producer.in_flight_count() > 0 {
            producer.poll(Duration::from_millis(1));
        }
        let started = Instant::now();
        producer.commit_transaction(TIMEOUT).expect("the transaction is committed");
        started.elapsed().as_secs_f64() * 1e3
    };
    // The first 20 transactions are a warm-up.
    (0..220).map(|_| one()).skip(20).collect()
}

fn percentiles(report: &mut Report, name: &str, mut figures: Vec<f64>) {
    figures.sort_by(f64::total_cmp);
    for (percent, index) in [(50, figures.len() / 2), (99, figures.len() * 99 / 100)] {
        report.add(&format!("{name}: p{percent}, ms"), figures[index]);
    }
}
