//! How long after it was due to be written a record's result is seen by a reader of committed records.

use std::thread;
use std::time::{Duration, Instant};

use rdkafka::error::KafkaError;
use rdkafka::message::Message;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::topic_partition_list::Offset;
use topology_bench::node::Node;

use crate::records::{Dice, reader};

/// How many records are written a second.
const RATE: u32 = 1000;
/// How many come before those that count.
const WARM: u32 = 10 * RATE;
const ALL: u32 = 40 * RATE;

/// The output is complete after a pause this long, which exceeds the default `max_producer_delay`.
const LONGEST_PAUSE: Duration = Duration::from_secs(12);

/// Percentiles in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Latency {
    pub(crate) median: f64,
    pub(crate) high: f64,
}

/// Writes to `input` at a steady rate and reads what comes of it in `output`.
pub(crate) fn measure(node: &Node, input: &'static str, output: &str) -> Latency {
    let consumer = reader(node, output, Offset::End);
    let mut ends = 0;
    while ends < 3 {
        ends += u32::from(matches!(consumer.poll(Duration::from_secs(10)), Some(Err(KafkaError::PartitionEOF(_)))));
    }
    let mut config = node.client();
    config.set("linger.ms", "0");
    let producer: BaseProducer = config.create().expect("a client can be made");
    // The first transaction of a new broker waits for a topic of the broker's own.
    while !matches!(consumer.poll(Duration::from_millis(100)), Some(Ok(_))) {
        producer.send(BaseRecord::<(), str>::to(input).payload("0000000000b")).expect("the queue has room");
        producer.poll(Duration::ZERO);
    }
    let began = Instant::now();
    let sender = thread::spawn(move || {
        let mut dice = Dice::new(7);
        let mut kept = 0_usize;
        for number in 0..ALL {
            let event = dice.event(number);
            kept += usize::from(number >= WARM && event.as_bytes()[10].is_multiple_of(2));
            thread::sleep(due(began, number).saturating_duration_since(Instant::now()));
            let partition = i32::try_from(number % 3).expect("there are three");
            let record = BaseRecord::<(), str>::to(input).payload(&event).partition(partition);
            producer.send(record).expect("the queue has room");
            producer.poll(Duration::ZERO);
        }
        producer.flush(Duration::from_secs(10)).expect("the broker takes everything");
        kept
    });
    let mut waits = Vec::new();
    let mut last = Instant::now();
    while !sender.is_finished() || last.elapsed() < LONGEST_PAUSE {
        if let Some(Ok(record)) = consumer.poll(Duration::from_millis(100)) {
            last = Instant::now();
            let text = record.payload_view::<str>().and_then(Result::ok).unwrap_or_default();
            let number: u32 = text[..10].parse().expect("it begins with its number");
            if number >= WARM {
                waits.push((last - due(began, number)).as_secs_f64() * 1000.0);
            }
        }
    }
    assert_eq!(sender.join().expect("it does not panic"), waits.len(), "every record comes once");
    waits.sort_by(f64::total_cmp);
    Latency { median: waits[waits.len() / 2], high: waits[waits.len() * 99 / 100] }
}

fn due(began: Instant, number: u32) -> Instant {
    began + Duration::from_secs(1) * number / RATE
}
