//! Measures end-to-end latency: from an input record's scheduled send time until a `read_committed` consumer receives
//! its result.

use std::thread;
use std::time::{Duration, Instant};

use rdkafka::error::KafkaError;
use rdkafka::message::Message;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::topic_partition_list::Offset;
use topology_bench::node::Node;

use crate::records::{event, reader};

/// The input rate, in records per second.
const RATE: u32 = 1000;
/// The number of warm-up records, which are not measured.
const WARM_UP: u32 = 10 * RATE;
const TOTAL: u32 = 40 * RATE;

/// The output counts as complete after this long without a record. It exceeds the default `max_producer_delay`.
const IDLE_TIMEOUT: Duration = Duration::from_secs(12);

/// Percentiles in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Latency {
    pub(crate) median: f64,
    pub(crate) p99: f64,
}

/// Writes to `input` at a constant rate, and reads the results from `output`.
pub(crate) fn measure(node: &Node, input: &'static str, output: &str) -> Latency {
    let consumer = reader(node, output, Offset::End);
    let mut ends = 0;
    while ends < 3 {
        ends += u32::from(matches!(consumer.poll(Duration::from_secs(10)), Some(Err(KafkaError::PartitionEOF(_)))));
    }
    let mut config = node.client();
    config.set("linger.ms", "0");
    let producer: BaseProducer = config.create().expect("a client can be created");
    // Wait for a first result, because a new broker's first transaction waits for `__transaction_state` to be created.
    while !matches!(consumer.poll(Duration::from_millis(100)), Some(Ok(_))) {
        producer.send(BaseRecord::<(), str>::to(input).payload("0000000000b")).expect("the queue has room");
        producer.poll(Duration::ZERO);
    }
    let started = Instant::now();
    let sender = thread::spawn(move || {
        let mut rng = fastrand::Rng::with_seed(7);
        let mut expected = 0_usize;
        for number in 0..TOTAL {
            let event = event(&mut rng, number);
            expected += usize::from(number >= WARM_UP && event.as_bytes()[10].is_multiple_of(2));
            thread::sleep(due(started, number).saturating_duration_since(Instant::now()));
            let partition = i32::try_from(number % 3).expect("there are three partitions");
            let record = BaseRecord::<(), str>::to(input).payload(&event).partition(partition);
            producer.send(record).expect("the queue has room");
            producer.poll(Duration::ZERO);
        }
        producer.flush(Duration::from_secs(10)).expect("all records are acknowledged");
        expected
    });
    let mut latencies = Vec::new();
    let mut last = Instant::now();
    while !sender.is_finished() || last.elapsed() < IDLE_TIMEOUT {
        if let Some(Ok(record)) = consumer.poll(Duration::from_millis(100)) {
            last = Instant::now();
            let text = record.payload_view::<str>().and_then(Result::ok).unwrap_or_default();
            let number: u32 = text[..10].parse().expect("a result starts with its number");
            if number >= WARM_UP {
                latencies.push((last - due(started, number)).as_secs_f64() * 1000.0);
            }
        }
    }
    assert_eq!(
        sender.join().expect("the sender does not panic"),
        latencies.len(),
        "every result must arrive exactly once"
    );
    latencies.sort_by(f64::total_cmp);
    Latency { median: latencies[latencies.len() / 2], p99: latencies[latencies.len() * 99 / 100] }
}

fn due(started: Instant, number: u32) -> Instant {
    started + Duration::from_secs(1) * number / RATE
}
