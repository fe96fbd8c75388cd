//! Reduces the committed output of a query to a digest of its final results. Both sides encode a row in the same Avro bytes.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hasher as _};
use std::time::Duration;

use codec::{Cursor, DecodeError, Encode as _};
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::{Message as _, Offset, TopicPartitionList};
use topology_bench::node::Node;

use crate::Query;
use crate::events::PARTITIONS;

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

/// An order-independent digest of a multiset of rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Digest {
    pub(crate) count: u64,
    sum: u64,
}

pub(crate) fn of_service(node: &Node, query: Query) -> Digest {
    read(node, query.name, (query.outcome, FRAME))
}

/// Reads a topic and returns its digest. `frame` is the length of the header to skip in each value.
pub(crate) fn read(node: &Node, topic: &str, (outcome, frame): (Outcome, usize)) -> Digest {
    let mut config = node.client();
    config.set("group.id", "results").set("enable.partition.eof", "true").set("enable.auto.commit", "false");
    let (consumer, mut partitions): (BaseConsumer, _) =
        (config.create().expect("a client can be created"), TopicPartitionList::new());
    partitions.add_partition_range(topic, 0, PARTITIONS - 1);
    partitions
        .set_all_offsets(Offset::Beginning)
        .and_then(|()| consumer.assign(&partitions))
        .expect("the topic exists");
    let (mut records, mut rows, mut unfinished) = (Digest::default(), HashMap::new(), PARTITIONS);
    while unfinished > 0 {
        match consumer.poll(Duration::from_mins(1)).expect("the broker responds") {
            Err(KafkaError::PartitionEOF(_)) => unfinished -= 1,
            Err(error) => panic!("cannot read `{topic}`: {error}"),
            Ok(record) => {
                let digest = record.payload().map(|value| Digest::of(&value[frame..], outcome)).unwrap_or_default();
                if outcome == Outcome::Records {
                    records = records.and(digest);
                } else {
                    rows.insert(record.key().unwrap_or_default().to_vec(), digest);
                }
            }
        }
    }
    rows.into_values().fold(records, Digest::and)
}

impl Digest {
    fn of(value: &[u8], outcome: Outcome) -> Self {
        if outcome == Outcome::Rankings {
            let ranked = Cursor::new(value).array(bid).expect("the value is a list of bids").into_iter().zip(1_i64..);
            return ranked.fold(Self::default(), |all, (bid, rank)| {
                let mut row = bid.to_vec();
                rank.encode(&mut row);
                all.and(Self::of(&row, Outcome::Rows))
            });
        }
        let mut hasher = DefaultHasher::new();
        hasher.write(value);
        Self { count: 1, sum: hasher.finish() }
    }

    fn and(self, other: Self) -> Self {
        Self { count: self.count + other.count, sum: self.sum.wrapping_add(other.sum) }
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
