//! The records that both sides read, and what is left of those that they write.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::{Duration, SystemTime};

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::Message;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_bench::node::Node;

use crate::job::{COMMANDS, EVENTS, HISTORY, LINES, MEMBERS, ORDERS, OWNERS, Outcome, READINGS, USERS, WORDS};

const PATIENCE: Duration = Duration::from_mins(1);
const MINUTE: i64 = 60_000;

/// Numbers that look random and are the same each time.
pub(crate) struct Dice(u64);

impl Dice {
    /// `seed` is not 0.
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub(crate) fn below(&mut self, sides: u32) -> u32 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        u32::try_from((self.0 >> 32) % u64::from(sides)).expect("it is below a u32")
    }

    /// A word: the second is half as frequent as the first, the third a third, and so on.
    fn word(&mut self) -> String {
        let exponent = f64::from(self.below(1 << 20)) / f64::from(1 << 20);
        format!("w{:04.0}", 10_000_f64.powf(exponent).floor())
    }

    /// A text of 200 letters that begins with a number.
    pub(crate) fn event(&mut self, number: u32) -> String {
        let letters = (0..190).map(|_| char::from(b'a' + u8::try_from(self.below(26)).unwrap_or_default()));
        format!("{number:010}").chars().chain(letters).collect()
    }
}

/// Fills a topic that both sides read. The records are of the last hour, and those of tables of the one before.
pub(crate) fn fill(node: &Node, topic: &str) {
    let mut config = node.client();
    config.set("partitioner", "murmur2_random").set("linger.ms", "20").set("batch.num.messages", "5000");
    let producer: BaseProducer = config.create().expect("a client can be made");
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("it is after 1970").as_millis();
    let hour = (i64::try_from(now).expect("it is a time") / MINUTE - 60) * MINUTE;
    let mut dice = Dice::new(u64::from(topic.as_bytes()[0]));
    let count = match topic {
        "lines" => LINES,
        "readings" => READINGS,
        "orders" => ORDERS,
        "users" => USERS,
        "members" => MEMBERS,
        "commands" => COMMANDS,
        "openings" => OWNERS,
        "history" => HISTORY,
        _ => EVENTS,
    };
    for number in 0..count {
        let time = hour + i64::from(number) * 60 * MINUTE / i64::from(count);
        let (key, value, time) = match topic {
            "lines" => {
                let words: Vec<String> = (0..WORDS).map(|_| dice.word()).collect();
                (None, words.join(" ").into_bytes(), time)
            }
            "readings" | "commands" | "history" => {
                (Some(format!("k{:05}", dice.below(10_000))), long(dice.below(1000)), time)
            }
            "orders" => (Some(format!("u{:06}", dice.below(USERS))), long(dice.below(100_000)), time),
            "users" => {
                let city = format!("city-{:03}-tier-{}", dice.below(1000), dice.below(10));
                (Some(format!("u{number:06}")), city.into_bytes(), time - 60 * MINUTE)
            }
            "members" => (Some(format!("m{number:08}")), long(dice.below(1000)), time),
            "openings" => (Some(format!("o{number:07}")), long(1), time),
            _ => (None, dice.event(number).into_bytes(), time),
        };
        let mut record = BaseRecord::<[u8], [u8]>::to(topic).payload(&value).timestamp(time);
        record.key = key.as_deref().map(str::as_bytes);
        while let Err((error, back)) = producer.send(record) {
            assert_eq!(error, KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull));
            producer.poll(Duration::from_millis(10));
            record = back;
        }
    }
    producer.flush(PATIENCE).expect("the broker takes everything");
}

fn long(number: u32) -> Vec<u8> {
    i64::from(number).to_be_bytes().to_vec()
}

/// How many different things an output comes to, and a sum of their hashes, which is the same in any order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Digest {
    pub(crate) count: usize,
    sum: u64,
}

/// What is committed in a topic.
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

/// What the job `rekeyed` must write, computed from all readings at once: their sum for each value and minute.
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

/// Calls `see` with the key, the value and the minute of each committed record of a topic.
fn read(node: &Node, topic: &str, mut see: impl FnMut(&[u8], &[u8], i64)) {
    let consumer = reader(node, topic, Offset::Beginning);
    let mut ends = 0;
    while ends < 3 {
        match consumer.poll(PATIENCE).expect("there is a record or an end") {
            Err(KafkaError::PartitionEOF(_)) => ends += 1,
            Err(error) => panic!("{topic}: {error}"),
            Ok(record) => {
                let minute = record.timestamp().to_millis().unwrap_or_default() / MINUTE;
                see(record.key().unwrap_or_default(), record.payload().unwrap_or_default(), minute);
            }
        }
    }
}

impl Digest {
    /// What it is when all was written so many times.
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

/// Reads what is committed in the three partitions of a topic, and says where they end.
pub(crate) fn reader(node: &Node, topic: &str, from: Offset) -> BaseConsumer {
    let mut config = node.client();
    config.set("group.id", "reader").set("enable.auto.commit", "false").set("enable.partition.eof", "true");
    let consumer: BaseConsumer = config.create().expect("a client can be made");
    let mut partitions = TopicPartitionList::new();
    for partition in 0..3 {
        partitions.add_partition_offset(topic, partition, from).expect("it is an offset");
    }
    consumer.assign(&partitions).expect("they are partitions");
    consumer
}
