//! Generates the events with Nexmark's proportions, sizes and skew, in Avro with a schema id.
//!
//! There is one event per millisecond. Every timestamp is therefore unique, and every ranking has exactly one correct
//! result.

use std::time::Duration;

use codec::Encode as _;
use fastrand::Rng;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_bench::node::Node;

use crate::service::Project;

/// The timestamp of the first event, at midnight UTC.
pub(crate) const START: i64 = 1_767_225_600_000;
pub(crate) const PARTITIONS: i32 = 4;
pub(crate) const TOPICS: [&str; 3] = ["persons", "auctions", "bids"];

/// Of every 50 events, 1 is a person, 3 are auctions and 46 are bids.
const CYCLE: i64 = 50;
const ACTIVE_PERSONS: i64 = 1000;
const OPEN_AUCTIONS: i64 = 100;
/// How far references can run ahead of the latest id.
const LEAD: i64 = 10;
const FIRST_ID: i64 = 1000;

const NAMES: [&str; 6] = ["Peter Shultz", "Paul Abrams", "Luke Spencer", "Kate White", "Julie Walton", "Sarah Jones"];
const CITIES: [&str; 6] = ["Phoenix", "Los Angeles", "Boise", "Portland", "Seattle", "Cheyenne"];
const STATES: [&str; 6] = ["AZ", "CA", "ID", "OR", "WA", "WY"];
const CHANNELS: [&str; 4] = ["Google", "Facebook", "Baidu", "Apple"];

pub(crate) struct Generator {
    random: Rng,
    /// The schema id of each topic.
    schema_ids: [u8; 3],
    value: Vec<u8>,
}

pub(crate) struct Event<'g> {
    pub(crate) topic: &'static str,
    pub(crate) key: [u8; 8],
    pub(crate) value: &'g [u8],
    pub(crate) time: i64,
}

pub(crate) fn write(node: &Node, project: &Project, count: u32) {
    produce(node, project, (0..i64::from(count)).map(|number| (number, None)));
}

/// Closes all windows, by writing an event that is two days later to every partition.
pub(crate) fn close_windows(node: &Node, project: &Project) {
    let of_partition = |partition| [0, 1, 4].map(|kind| (2 * 86_400_000 + kind, Some(partition)));
    produce(node, project, (0..PARTITIONS).flat_map(of_partition));
}

/// Writes the events with these numbers, each to a partition or else to that of its key.
fn produce(node: &Node, project: &Project, events: impl Iterator<Item = (i64, Option<i32>)>) {
    let mut config = node.client();
    config.set("partitioner", "murmur2").set("enable.idempotence", "true").set("linger.ms", "100");
    let producer: BaseProducer = config.create().expect("a client can be created");
    let mut generator = Generator::new(TOPICS.map(|topic| project.schema_id(topic)));
    for (number, partition) in events {
        let Event { topic, key, value, time } = generator.event(number);
        let mut record = BaseRecord { partition, ..BaseRecord::to(topic).key(&key).payload(value).timestamp(time) };
        while let Err((error, unsent)) = producer.send(record) {
            assert!(matches!(error, KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull)), "{error}");
            producer.poll(Duration::from_millis(20));
            record = unsent;
        }
    }
    producer.flush(Duration::from_mins(5)).expect("the events are written");
}

impl Generator {
    pub(crate) fn new(schema_ids: [u8; 3]) -> Self {
        Self { random: Rng::with_seed(1), schema_ids, value: Vec::new() }
    }

    pub(crate) fn event(&mut self, number: i64) -> Event<'_> {
        let (time, person, kind) = (START + number, number / CYCLE, number % CYCLE);
        let auction = 3 * person + kind.min(3) - 1;
        let topic = usize::from(kind > 0) + usize::from(kind > 3);
        self.value.clear();
        self.value.extend([0, 0, 0, 0, self.schema_ids[topic]]);
        let key = match topic {
            0 => self.person(person, time),
            1 => self.auction(auction, person, time),
            _ => self.bid(auction, person, time),
        };
        Event { topic: TOPICS[topic], key: key.to_be_bytes(), value: &self.value, time }
    }

    /// Encodes a person of about 200 bytes. Like `auction` and `bid`, it returns the record's key.
    fn person(&mut self, person: i64, time: i64) -> i64 {
        self.numbers([FIRST_ID + person]);
        self.one_of(&NAMES);
        for length in [17, 19] {
            self.text(length);
        }
        self.one_of(&CITIES);
        self.one_of(&STATES);
        self.numbers([time]);
        self.text(130);
        FIRST_ID + person
    }

    /// Encodes an auction of about 500 bytes.
    fn auction(&mut self, auction: i64, person: i64, time: i64) -> i64 {
        self.numbers([FIRST_ID + auction]);
        for length in [20, 100] {
            self.text(length);
        }
        let (initial, lifetime) = (self.price(), 2 * OPEN_AUCTIONS * CYCLE / 3);
        let (reserve, expires) = (initial + self.price(), time + 1 + self.random.i64(0..lifetime));
        let (seller, category) = (self.choose(person, ACTIVE_PERSONS, 4), 10 + self.random.i64(0..5));
        self.numbers([initial, reserve, time, expires, seller, category]);
        self.text(340);
        FIRST_ID + auction
    }

    /// Encodes a bid of about 100 bytes, plus its channel and URL.
    fn bid(&mut self, auction: i64, person: i64, time: i64) -> i64 {
        let (auction, bidder, price) =
            (self.choose(auction, OPEN_AUCTIONS, 2), self.choose(person, ACTIVE_PERSONS, 4), self.price());
        self.numbers([auction, bidder, price]);
        let channel = self.random.usize(..2 * CHANNELS.len());
        let channel =
            CHANNELS.get(channel).map_or_else(|| format!("channel-{}", self.random.u32(..10_000)), ToString::to_string);
        channel.encode(&mut self.value);
        self.text(60);
        self.numbers([time]);
        self.text(68);
        auction
    }

    /// Picks a skewed id. With probability `1 / hot_ratio`, it is one of the latest `active` ids. Otherwise it is the
    /// hot id, which changes every 100 ids.
    fn choose(&mut self, latest: i64, active: i64, hot_ratio: u8) -> i64 {
        let is_hot = self.random.u8(..hot_ratio) > 0;
        FIRST_ID + if is_hot { latest / 100 * 100 } else { self.random.i64((latest - active).max(0)..=latest + LEAD) }
    }

    /// From 100 to 100,000,000, with each power of ten equally likely.
    fn price(&mut self) -> i64 {
        let scale = 10_i64.pow(self.random.u32(2..8));
        self.random.i64(scale..10 * scale)
    }

    fn numbers(&mut self, numbers: impl IntoIterator<Item = i64>) {
        numbers.into_iter().for_each(|number| number.encode(&mut self.value));
    }

    fn one_of(&mut self, texts: &[&str]) {
        codec::encode::string(texts[self.random.usize(..texts.len())], &mut self.value);
    }

    fn text(&mut self, length: usize) {
        let mut letters = vec![0; length];
        self.random.fill(&mut letters);
        for letter in &mut letters {
            *letter = b'a' + *letter % 26;
        }
        codec::encode::bytes(&letters, &mut self.value);
    }
}
