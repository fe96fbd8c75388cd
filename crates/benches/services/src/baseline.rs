//! The baseline: the same workloads written directly on `rdkafka`.

use std::process::ExitCode;
use std::time::Duration;

use codec::{Encode, from_bytes};
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::message::Message;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, FutureProducer, FutureRecord, Producer};
use shop_events::Payment;
use topology_bench::meter::Meter;
use topology_bench::remote;

use crate::events::{COUNT, order, payment};
use crate::senders;

/// The wire format headers, with schema ids 1 and 2. The benchmark registers the order schema first.
const ORDER: [u8; 5] = [0, 0, 0, 0, 1];
const PAYMENT: [u8; 5] = [0, 0, 0, 0, 2];
const TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) fn run(workload: &str) -> ExitCode {
    match workload {
        "produce" => produce(),
        "send" => senders::runtime().block_on(send_and_wait()),
        "process" => process(),
        _ => consume(),
    }
    // Stay alive until the driver terminates this process.
    std::thread::sleep(TIMEOUT);
    ExitCode::SUCCESS
}

fn produce() {
    let (producer, mut buffer) = (producer(), Vec::new());
    let mut meter = Meter::begin(std::process::id());
    for number in 0..*COUNT {
        let order = order(number);
        buffer.clear();
        buffer.extend_from_slice(&ORDER);
        order.encode(&mut buffer);
        send(&producer, "orders", &order.id, &buffer);
        if number == 0 {
            // Connecting and obtaining a producer id are not measured.
            producer.flush(TIMEOUT).expect("the record is acknowledged");
            meter = Meter::begin(std::process::id());
        } else if number.is_multiple_of(512) {
            producer.poll(Duration::ZERO);
        }
    }
    producer.flush(TIMEOUT).expect("all records are acknowledged");
    meter.report();
}

async fn send_and_wait() {
    let mut config = producer_config();
    // As in generated services: with more requests in flight, an idempotent client busy-polls between small batches.
    tune(&mut config, &[("max.in.flight.requests.per.connection", "1")]);
    let producer: FutureProducer = config.create().expect("a client can be created");
    producer.client().fetch_metadata(Some("orders"), TIMEOUT).expect("the cluster responds");
    let sender = |numbers: std::ops::Range<u32>| {
        let (producer, mut buffer) = (producer.clone(), ORDER.to_vec());
        async move {
            for order in numbers.map(order) {
                buffer.truncate(ORDER.len());
                order.encode(&mut buffer);
                let headers = OwnedHeaders::new().insert(Header { key: "source", value: Some("web") });
                let record = FutureRecord::to("orders").key(&order.id).payload(&buffer).headers(headers);
                producer.send(record, TIMEOUT).await.expect("the brokers accept every record");
            }
        }
    };
    senders::measure(sender).await;
}

fn consume() {
    let consumer = consumer("payments");
    let (mut count, mut meter) = (0, None);
    while count < *COUNT {
        let Some(Ok(message)) = consumer.poll(Duration::from_millis(100)) else { continue };
        let payment: Payment = decode(&message);
        if payment.amount.unscaled() > 0 {
            count += 1;
        }
        meter.get_or_insert_with(|| Meter::begin(std::process::id()));
    }
    meter.expect("there were records").report();
}

fn process() {
    let (consumer, producer, mut buffer) = (consumer("orders"), producer(), Vec::new());
    for count in 0..u32::MAX {
        if let Some(Ok(message)) = consumer.poll(Duration::from_millis(100))
            && let Some(payment) = payment(decode(&message))
        {
            buffer.clear();
            buffer.extend_from_slice(&PAYMENT);
            payment.encode(&mut buffer);
            let key = std::str::from_utf8(message.key().unwrap_or_default()).expect("keys are UTF-8");
            send(&producer, "payments", key, &buffer);
        }
        if count.is_multiple_of(512) {
            producer.poll(Duration::ZERO);
        }
    }
}

fn decode<T: codec::Record>(message: &impl Message) -> T {
    let payload = message.payload().and_then(|payload| payload.get(ORDER.len()..));
    from_bytes(payload.unwrap_or_default()).expect("the value has this schema")
}

fn send(producer: &BaseProducer, topic: &str, key: &str, value: &[u8]) {
    let mut record = BaseRecord::to(topic).key(key).payload(value);
    while let Err((error, unsent)) = producer.send(record) {
        assert!(matches!(error, KafkaError::MessageProduction(_)), "{error}");
        producer.poll(Duration::from_millis(5));
        record = unsent;
    }
}

fn client() -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set(
        "bootstrap.servers",
        std::env::var("TOPOLOGY_BOOTSTRAP_SERVERS").expect("the driver sets the bootstrap servers"),
    );
    config
}

/// Applies settings for speed on loopback. On a remote cluster, the baseline has librdkafka's defaults.
fn tune(config: &mut ClientConfig, settings: &[(&str, &str)]) {
    if !remote::is_enabled() {
        for &(name, value) in settings {
            config.set(name, value);
        }
    }
}

fn producer() -> BaseProducer {
    producer_config().create().expect("a client can be created")
}

fn producer_config() -> ClientConfig {
    let mut config = client();
    config.set("enable.idempotence", "true").set("partitioner", "murmur2_random");
    tune(&mut config, &[("compression.type", "lz4"), ("queue.buffering.max.messages", "50000")]);
    config
}

fn consumer(topic: &str) -> BaseConsumer {
    let mut config = client();
    config.set("group.id", format!("baseline-{}", std::process::id())).set("auto.offset.reset", "earliest");
    tune(&mut config, &[("auto.commit.interval.ms", "1000"), ("queued.max.messages.kbytes", "16384")]);
    tune(&mut config, &[("partition.assignment.strategy", "cooperative-sticky")]);
    let consumer: BaseConsumer = config.create().expect("a client can be created");
    consumer.subscribe(&[topic]).expect("the subscription is valid");
    consumer
}
