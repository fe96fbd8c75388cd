//! Generates the input records, and reduces outputs to digests, so that the generated service can be compared with
//! Kafka Streams.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::{Duration, SystemTime};

use fastrand::Rng;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::Message;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_bench::node::Node;
use topology_bench::options;

use crate::job::{COMMANDS, EVENTS, HISTORY, LINES, MEMBERS, ORDERS, OWNERS, Outcome, READINGS, USERS, WORDS};

const TIMEOUT: Duration = Duration::from_mins(1);
const MINUTE: i64 = 60_000;

/// A word from a Zipf distribution: the second word is about half as frequent as the first, the third a third, and so on.
fn word(rng: &mut Rng) -> String {
    format!("w{:04.0}", 10_000_f64.powf(rng.f64()).floor())
}

/// A string of 200 characters: `number` in ten digits, and then random letters.
pub(crate) fn event(rng: &mut Rng, number: u32) -> String {
    format!("{number:010}").chars().chain((0..190).map(|_| rng.lowercase())).collect()
}

/// Fills an input topic. The timestamps span the last hour, except those of the table `users`, which span the hour
/// before.
pub(crate) fn fill(node: &Node, topic: &str) {
    let mut config = node.client();
    config.set("partitioner", "murmur2_random").set("linger.ms", "20").set("batch.num.messages", "5000");
    let producer: BaseProducer = config.create().expect("a client can be created");
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("the clock is after 1970").as_millis();
    let hour = (i64::try_from(now).expect("the timestamp fits in an i64") / MINUTE - 60) * MINUTE;
    let mut rng = Rng::with_seed(u64::from(topic.as_bytes()[0]));
    let count = match topic {
        "lines" => options::records().unwrap_or(LINES),
        "readings" => options::records().unwrap_or(READINGS),
        "orders" => options::records().unwrap_or(ORDERS),
        "users" => USERS,
        "members" => MEMBERS,
        "commands" => COMMANDS,
        "openings" => OWNERS,
        "history" => HISTORY,
        _ => options::records().unwrap_or(EVENTS),
    };
    for number in 0..count {
        let time = hour + i64::from(number) * 60 * MINUTE / i64::from(count);
        let (key, value, time) = match topic {
            "lines" => {
                let words: Vec<String> = (0..WORDS).map(|_| word(&mut rng)).collect();
                (None, words.join(" ").into_bytes(), time)
            }
            "readings" | "commands" | "history" => {
                (Some(format!("k{:05}", rng.u32(..10_000))), long(rng.u32(..1000)), time)
            }
            "orders" => (Some(format!("u{:06}", rng.u32(..USERS))), long(rng.u32(..100_000)), time),
            "users" => {
                let city = format!("city-{:03}-tier-{}", rng.u32(..1000), rng.u32(..10));
                (Some(format!("u{number:06}")), city.into_bytes(), time - 60 * MINUTE)
            }
            "members" => (Some(format!("m{number:08}")), long(rng.u32(..1000)), time),
            "openings" => (Some(format!("o{number:07}")), long(1), time),
            _ => (None, event(&mut rng, number).into_bytes(), time),
        };
        let mut record = BaseRecord::<[u8], [u8]>::to(topic).payload(&value).timestamp(time);
        record.key = key.as_deref().map(str::as_bytes);
        while let Err((error, unsent)) = producer.send(record) {
            assert_eq!(error, KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull));
            producer.poll(Duration::from_millis(10));
            record = unsent;
        }
    }
    producer.flush(TIMEOUT).expect("all records are acknowledged");
}

fn long(number: u32) -> Vec<u8> {
    i64::from(number).to_be_bytes().to_vec()
}

/// An order-independent digest of an output: the number of results, and the sum of their hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Digest {
    pub(crate) count: usize,
    sum: u64,
}

/// The digest of the committed records in a topic.
pub(crate) fn digest(node: &Node, topic: &str, outcome: Outcome) -> Digest {
    let (mut last, mut digest) = (HashMap::new(), Digest { count: 0, sum: 0 });
    read(node, topic, |key, value, minute| match outcome {
        Outcome::Records => digest.add(&(key, value)),
        Outcome::LastOfKey => drop(last.insert((key.to_vec(), 0), value.to_vec())),
        Outcome::LastOfMinute => drop(last.insert((key.to_vec(), minute), value.to_vec())),
    });
    for entry in &last {
        digest.add(&entry);
    }
    digest
}

/// The expected digest of the job `rekeyed`, computed in one batch: the sum of the readings for each value and minute.
pub(crate) fn rekeyed_digest(node: &Node) -> Digest {
    let mut sums: HashMap<(Vec<u8>, i64), i64> = HashMap::new();
    read(node, "readings", |_, value, minute| {
        let value = i64::from_be_bytes(value.try_into().expect("a reading is a long"));
        *sums.entry((value.to_string().into_bytes(), minute)).or_default() += value;
    });
    let mut digest = Digest { count: 0, sum: 0 };
    for (window, sum) in sums {
        digest.add(&(window, sum.to_be_bytes().to_vec()));
    }
    digest
}

/// Calls `visit` with the key, the value and the minute of each committed record of a topic.
fn read(node: &Node, topic: &str, mut visit: impl FnMut(&[u8], &[u8], i64)) {
    let consumer = reader(node, topic, Offset::Beginning);
    let mut ends = 0;
    while ends < 3 {
        match consumer.poll(TIMEOUT).expect("a record or an EOF arrives in time") {
            Err(KafkaError::PartitionEOF(_)) => ends += 1,
            Err(error) => panic!("{topic}: {error}"),
            Ok(record) => {
                let minute = record.timestamp().to_millis().unwrap_or_default() / MINUTE;
                visit(record.key().unwrap_or_default(), record.payload().unwrap_or_default(), minute);
            }
        }
    }
}

impl Digest {
    /// The digest after the same output has been written `times` times.
    pub(crate) fn repeated(self, times: u32, outcome: Outcome) -> Self {
        if outcome != Outcome::Records {
            return self;
        }
        Self { count: self.count * times as usize, sum: self.sum.wrapping_mul(times.into()) }
    }

    fn add(&mut self, item: &impl Hash) {
        let mut hasher = DefaultHasher::new();
        item.hash(&mut hasher);
        self.count += 1;
        self.sum = self.sum.wrapping_add(hasher.finish());
    }
}

/// A `read_committed` consumer of all partitions of a topic, with `PartitionEOF` events enabled.
pub(crate) fn reader(node: &Node, topic: &str, from: Offset) -> BaseConsumer {
    let mut config = node.client();
    config.set("group.id", "reader").set("enable.auto.commit", "false").set("enable.partition.eof", "true");
    let consumer: BaseConsumer = config.create().expect("a client can be created");
    let mut partitions = TopicPartitionList::new();
    for partition in 0..node.partitions(topic) {
        partitions.add_partition_offset(topic, partition, from).expect("the offset is valid");
    }
    consumer.assign(&partitions).expect("the partitions can be assigned");
    consumer
}
