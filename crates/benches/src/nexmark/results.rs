//! Reduces the committed output of a query to a digest of its final results, with their keys.
//!
//! Both sides encode a row in the same Avro bytes, and a key of one column in the same eight bytes.

use std::collections::HashMap;
use std::fmt;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::thread;
use std::time::Duration;

use codec::{Cursor, DecodeError, Encode as _};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::{Message as _, Offset, TopicPartitionList};
use topology_bench::node::Node;

use crate::Query;
use crate::events::PARTITIONS;
use crate::sql::Section;

/// The length of the wire format header in a service's output.
const FRAME: usize = 5;

/// Which records of an output topic are its results.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// Every record.
    Records,
    /// The last record of each key.
    Rows,
    /// The last record of each key, whose value is a list of bids. In SQL, each bid is a separate row with its rank.
    Rankings,
}

/// An order-independent digest of a multiset of keys and rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Digest {
    pub(crate) count: u64,
    pub(crate) sum: u64,
}

/// The end offset of each partition of a topic.
pub(crate) type Ends = Vec<i64>;

/// The digest of the records of a service that precede `ends`.
pub(crate) fn of_service(node: &Node, query: Query, ends: Ends) -> Digest {
    read(node, (query.name, ends), query.outcome, &|key, value| {
        let value = &value[FRAME..];
        if query.outcome != Outcome::Rankings {
            return Digest::of(key, value);
        }
        let ranked = Cursor::new(value).array(bid).expect("the value is a list of bids").into_iter().zip(1_i64..);
        ranked.fold(Digest::default(), |all, (bid, rank)| {
            let mut row = bid.to_vec();
            rank.encode(&mut row);
            all.and(Digest::of(key, &row))
        })
    })
}

/// The digest of the topic of a Flink job that has finished.
pub(crate) fn of_flink(node: &Node, query: Query, topic: &str) -> Digest {
    let outcome = if Section::of(query.name).is_updating { Outcome::Rows } else { Outcome::Records };
    read(node, (topic, (0..PARTITIONS).map(|_| i64::MAX).collect()), outcome, &|key, value| {
        let converted = service_key(query, key).expect("the key has the columns of the query");
        Digest::of(converted.as_deref().unwrap_or(key), value)
    })
}

/// Converts a key of Flink that has several columns, in Avro, to the key that the service gives the same row.
fn service_key(query: Query, key: &[u8]) -> Result<Option<Vec<u8>>, DecodeError> {
    let mut columns = Cursor::new(key);
    Ok(match query.name {
        "q16" => Some(format!("{}/{}", String::from_utf8_lossy(columns.byte_slice()?), columns.long()?).into_bytes()),
        "q18" => Some(format!("{}/{}", columns.long()?, columns.long()?).into_bytes()),
        // The second column, the day or the rank, is compared as a part of the row.
        "q17" | "q19" => Some(columns.long()?.to_be_bytes().into()),
        _ => None,
    })
}

/// The digest of the key and the value of one record.
type RecordDigest<'a> = &'a (dyn Fn(&[u8], &[u8]) -> Digest + Sync);

fn read(node: &Node, (topic, ends): (&str, Ends), outcome: Outcome, digest: RecordDigest<'_>) -> Digest {
    thread::scope(|scope| {
        let start =
            |(partition, end)| scope.spawn(move || read_partition(node, (topic, partition, end), outcome, digest));
        let readers: Vec<_> = (0..PARTITIONS).zip(ends).map(start).collect();
        readers
            .into_iter()
            .map(|reader| reader.join().expect("the partition can be read"))
            .fold(Digest::default(), Digest::and)
    })
}

fn read_partition(
    node: &Node,
    (topic, partition, end): (&str, i32, i64),
    outcome: Outcome,
    digest: RecordDigest<'_>,
) -> Digest {
    let mut config = node.client();
    config.set("group.id", "results").set("enable.partition.eof", "true").set("enable.auto.commit", "false");
    config.set("fetch.queue.backoff.ms", "10").set("fetch.wait.max.ms", "10");
    let (consumer, mut partitions): (BaseConsumer, _) =
        (config.create().expect("a client can be created"), TopicPartitionList::new());
    partitions
        .add_partition_offset(topic, partition, Offset::Beginning)
        .and_then(|()| consumer.assign(&partitions))
        .expect("the topic exists");
    let (mut records, mut rows) = (Digest::default(), HashMap::new());
    loop {
        let record = match consumer.poll(Duration::from_mins(1)).expect("the broker responds") {
            Ok(record) if record.offset() < end => record,
            Ok(_) | Err(KafkaError::PartitionEOF(_)) => return rows.into_values().fold(records, Digest::and),
            Err(error) => panic!("cannot read `{topic}`: {error}"),
        };
        let key = record.key().unwrap_or_default();
        let digest = record.payload().map_or_default(|value| digest(key, value));
        if outcome == Outcome::Records {
            records = records.and(digest);
        } else {
            rows.insert(key.to_vec(), digest);
        }
    }
}

impl Digest {
    fn of(key: &[u8], row: &[u8]) -> Self {
        Self { count: 1, sum: BuildHasherDefault::<DefaultHasher>::new().hash_one((key, row)) }
    }

    fn and(self, other: Self) -> Self {
        Self { count: self.count + other.count, sum: self.sum.wrapping_add(other.sum) }
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{:016x}", self.count, self.sum)
    }
}

/// The bytes of the next bid.
fn bid<'a>(cursor: &mut Cursor<'a>) -> Result<&'a [u8], DecodeError> {
    let start = cursor.rest();
    for is_text in [false, false, false, true, true, false, true] {
        if is_text { cursor.byte_slice().map(drop) } else { cursor.long().map(drop) }?;
    }
    Ok(&start[..start.len() - cursor.rest().len()])
}
