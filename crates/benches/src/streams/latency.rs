//! Measures end-to-end latency: from an input record's scheduled send time until a `read_committed` consumer receives
//! its result.

use std::thread;
use std::time::{Duration, Instant};

use rdkafka::error::KafkaError;
use rdkafka::message::Message;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::topic_partition_list::Offset;
use topology_bench::node::Node;
use topology_bench::options;

use crate::records::{event, reader};

/// The input rate, in records per second.
const RATE: u32 = 1000;
/// The default number of measured records. A third as many precede them as a warm-up.
const RECORDS: u32 = 30 * RATE;

/// The input topics with 64 partitions, of the service and of Kafka Streams. Their records have keys, so that the results
/// are spread over all partitions too.
pub(crate) const WIDE_INPUTS: [&str; 2] = ["wide-ticks", "peer-wide-ticks"];

/// How long to wait for the next result while some are missing, and for duplicates once all have arrived.
const RESULT_TIMEOUT: Duration = Duration::from_mins(1);
const DUPLICATE_TIMEOUT: Duration = Duration::from_secs(2);

/// Percentiles in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Latency {
    pub(crate) median: f64,
    pub(crate) p99: f64,
}

/// Writes to `input` at a constant rate, and reads the results from `output`, which has as many partitions.
pub(crate) fn measure(node: &Node, input: &'static str, output: &str) -> Latency {
    let records = options::records().unwrap_or(RECORDS);
    let warm_up = records.div_ceil(3);
    let mut rng = fastrand::Rng::with_seed(7);
    let events: Vec<String> = (0..warm_up + records).map(|number| event(&mut rng, number)).collect();
    let expected = events[warm_up as usize..].iter().filter(|event| event.as_bytes()[10].is_multiple_of(2)).count();
    let consumer = reader(node, output, Offset::End);
    let partitions = node.partitions(input);
    let mut ends = 0;
    while ends < partitions {
        ends += i32::from(matches!(consumer.poll(Duration::from_secs(10)), Some(Err(KafkaError::PartitionEOF(_)))));
    }
    let mut config = node.client();
    config.set("linger.ms", "0");
    let producer: BaseProducer = config.create().expect("a client can be created");
    // Wait for a first result, because a new broker's first transaction waits for `__transaction_state` to be created.
    while !matches!(consumer.poll(Duration::from_millis(100)), Some(Ok(_))) {
        producer.send(record(input, "0000000000b")).expect("the queue has room");
        producer.poll(Duration::ZERO);
    }
    let started = Instant::now();
    let sender = thread::spawn(move || {
        for (event, number) in events.iter().zip(0_u32..) {
            thread::sleep(due(started, number).saturating_duration_since(Instant::now()));
            producer
                .send(record(input, event).partition(number.cast_signed() % partitions))
                .expect("the queue has room");
            producer.poll(Duration::ZERO);
        }
        producer.flush(Duration::from_secs(10)).expect("all records are acknowledged");
    });
    let mut latencies = Vec::new();
    let mut last = Instant::now();
    while last.elapsed() < if latencies.len() < expected { RESULT_TIMEOUT } else { DUPLICATE_TIMEOUT } {
        if let Some(Ok(record)) = consumer.poll(Duration::from_millis(100)) {
            last = Instant::now();
            let text = record.payload_view::<str>().and_then(Result::ok).unwrap_or_default();
            let number: u32 = text[..10].parse().expect("a result starts with its number");
            if number >= warm_up {
                latencies.push((last - due(started, number)).as_secs_f64() * 1000.0);
            }
        }
    }
    sender.join().expect("the sender does not panic");
    assert_eq!(expected, latencies.len(), "every result must arrive exactly once");
    latencies.sort_by(f64::total_cmp);
    Latency { median: latencies[latencies.len() / 2], p99: latencies[latencies.len() * 99 / 100] }
}

fn record<'a>(input: &'a str, event: &'a str) -> BaseRecord<'a, str, str> {
    let record = BaseRecord::to(input).payload(event);
    if WIDE_INPUTS.contains(&input) { record.key(&event[..10]) } else { record }
}

fn due(started: Instant, number: u32) -> Instant {
    started + Duration::from_secs(1) * number / RATE
}
