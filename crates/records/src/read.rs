//! Reads records from given offsets, without a consumer group.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{pending, poll_fn};
use std::task::Poll;

use auth::kafka::Authenticated;
use rdkafka::consumer::{Consumer as _, StreamConsumer};
use rdkafka::error::KafkaError;
use rdkafka::types::RDKafkaErrorCode;
use rdkafka::{Message as _, Offset, TopicPartitionList};

use crate::cluster::{Cluster, Error, Listener};
use crate::growth::Growth;
use crate::headers::{Header, headers};
use crate::partitions::PartitionId;
use crate::point::Place;

/// A record as the broker stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Its topic, partition and offset.
    pub place: Place,
    /// Its timestamp in epoch milliseconds; `None` in very old message formats.
    pub timestamp: Option<i64>,
    /// The bytes of its key.
    pub key: Option<Vec<u8>>,
    /// The bytes of its value; `None` in a tombstone.
    pub value: Option<Vec<u8>>,
    /// Its headers, in order.
    pub headers: Vec<Header>,
}

impl Record {
    /// Whether this is a watermark record, which a processor sends through an internal topic and which carries no data.
    pub fn is_watermark(&self) -> bool {
        self.key.is_none() && self.headers.iter().any(|header| header.name == b"topology-watermark")
    }
}

/// The range of offsets to read from a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    /// The first offset.
    pub from: i64,
    /// The exclusive end. If `None`, reading continues indefinitely.
    pub to: Option<i64>,
}

/// What a client has received.
enum Received {
    Record(Record),
    /// A partition has no more records for now.
    End(PartitionId),
    Failed(KafkaError),
}

/// Reads several partitions at once.
pub struct Reader {
    /// One client for each unfinished topic, because the end-of-partition event does not name its topic.
    clients: BTreeMap<String, Authenticated<StreamConsumer<Listener>>>,
    listener: Listener,
    ranges: BTreeMap<PartitionId, Range>,
    /// The partitions that have not been read to the end of their range.
    open: BTreeSet<PartitionId>,
    growth: Option<Growth>,
}

impl std::fmt::Debug for Reader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Reader").field("ranges", &self.ranges).field("open", &self.open).finish_non_exhaustive()
    }
}

impl Reader {
    /// Starts reading. Must be called inside a tokio runtime.
    pub fn open(cluster: &Cluster, ranges: BTreeMap<PartitionId, Range>) -> Result<Self, Error> {
        let listener = Listener::default();
        let failed = |error| listener.error("return the records", error);
        let has_records = |range: &Range| range.to.is_none_or(|to| range.from < to);
        let open: BTreeSet<PartitionId> =
            ranges.iter().filter(|(_, range)| has_records(range)).map(|(partition, _)| partition.clone()).collect();
        let mut assigned: BTreeMap<&str, TopicPartitionList> = BTreeMap::new();
        for id @ (topic, partition) in &open {
            let of_topic = assigned.entry(topic).or_default();
            of_topic.add_partition_offset(topic, *partition, Offset::Offset(ranges[id].from)).map_err(failed)?;
        }
        let mut clients = BTreeMap::new();
        for (topic, partitions) in assigned {
            let client = connect(cluster, &listener)?;
            client.assign(&partitions).map_err(failed)?;
            clients.insert(topic.to_owned(), client);
        }
        Ok(Self { clients, listener, ranges, open, growth: None })
    }

    /// Also reads partitions that are added to `topic` later, from their start. Reading then continues indefinitely.
    pub fn with_new_partitions(mut self, cluster: &Cluster, topic: &str) -> Result<Self, Error> {
        let known = self.ranges.keys().filter(|(of, _)| of == topic).map(|(_, partition)| *partition).collect();
        self.growth = Some(Growth::of(cluster, topic, known)?);
        if !self.clients.contains_key(topic) {
            self.clients.insert(topic.to_owned(), connect(cluster, &self.listener)?);
        }
        Ok(self)
    }

    /// Returns the next record, or `None` when all ranges have been read. Offset gaps from compaction and transactions
    /// are skipped.
    pub async fn next(&mut self) -> Result<Option<Record>, Error> {
        while !self.open.is_empty() || self.growth.is_some() {
            let growth = async {
                match &mut self.growth {
                    Some(growth) => growth.next().await,
                    None => pending().await,
                }
            };
            let received = tokio::select! {
                received = receive(&self.clients) => received,
                partition = growth => {
                    self.add(partition)?;
                    continue;
                }
            };
            match received {
                Received::Record(record) => {
                    if self.note(&record) {
                        return Ok(Some(record));
                    }
                }
                Received::End(partition) => self.note_end(&partition),
                // The client looks for the coordinator of a group that it is no member of.
                Received::Failed(error)
                    if error.rdkafka_error_code() == Some(RDKafkaErrorCode::GroupAuthorizationFailed) => {}
                Received::Failed(error) if is_passing(&error) => {}
                Received::Failed(error) => return Err(self.listener.error("return the records", error)),
            }
        }
        Ok(None)
    }

    /// Reads one more partition from its beginning.
    fn add(&mut self, partition: PartitionId) -> Result<(), Error> {
        let failed = |error| self.listener.error("return the records", error);
        let mut added = TopicPartitionList::new();
        added.add_partition_offset(&partition.0, partition.1, Offset::Beginning).map_err(failed)?;
        self.clients[&partition.0].incremental_assign(&added).map_err(failed)?;
        self.open.insert(partition.clone());
        self.ranges.insert(partition, Range { from: 0, to: None });
        Ok(())
    }

    /// Whether a record is one of those that are read; its partition is done after the last one.
    fn note(&mut self, record: &Record) -> bool {
        let partition = (record.place.topic.clone(), record.place.partition);
        let to = self.ranges.get(&partition).and_then(|range| range.to);
        if to.is_some_and(|to| record.place.offset + 1 >= to) {
            self.close(&partition);
        }
        to.is_none_or(|to| record.place.offset < to)
    }

    /// Nothing follows: the last offsets of a range may have no records.
    fn note_end(&mut self, partition: &PartitionId) {
        if self.ranges.get(partition).is_some_and(|range| range.to.is_some()) {
            self.close(partition);
        }
    }

    /// A partition is done. The client of a topic that is done would go on with what is behind its ranges.
    fn close(&mut self, partition: &PartitionId) {
        self.open.remove(partition);
        if self.growth.is_none() && !self.open.iter().any(|(topic, _)| *topic == partition.0) {
            self.clients.remove(&partition.0);
        }
    }
}

fn connect(cluster: &Cluster, listener: &Listener) -> Result<Authenticated<StreamConsumer<Listener>>, Error> {
    let client = cluster.reading("topology").create_with_context(listener.clone());
    client.map_err(|error| listener.error("return the records", error))
}

/// What comes next of any topic. Cancel-safe, as each client is.
async fn receive(clients: &BTreeMap<String, Authenticated<StreamConsumer<Listener>>>) -> Received {
    let mut receiving: Vec<_> = clients.iter().map(|(topic, client)| (topic, Box::pin(client.recv()))).collect();
    let (topic, received) = poll_fn(|context| {
        let ready = receiving.iter_mut().find_map(|(topic, next)| match next.as_mut().poll(context) {
            Poll::Ready(received) => Some((*topic, received)),
            Poll::Pending => None,
        });
        ready.map_or(Poll::Pending, Poll::Ready)
    })
    .await;
    match received {
        Ok(message) => Received::Record(record(&message)),
        Err(KafkaError::PartitionEOF(partition)) => Received::End((topic.clone(), partition)),
        Err(error) => Received::Failed(error),
    }
}

/// Whether the client goes on by itself: brokers come and go.
fn is_passing(error: &KafkaError) -> bool {
    use RDKafkaErrorCode::{
        AllBrokersDown, BrokerTransportFailure, LeaderNotAvailable, NotLeaderForPartition, OperationTimedOut,
        RequestTimedOut, Resolve,
    };
    matches!(
        error.rdkafka_error_code(),
        Some(
            AllBrokersDown
                | BrokerTransportFailure
                | LeaderNotAvailable
                | NotLeaderForPartition
                | OperationTimedOut
                | RequestTimedOut
                | Resolve
        )
    )
}

fn record(message: &rdkafka::message::BorrowedMessage<'_>) -> Record {
    Record {
        place: Place { topic: message.topic().to_owned(), partition: message.partition(), offset: message.offset() },
        timestamp: message.timestamp().to_millis(),
        key: message.key().map(<[u8]>::to_vec),
        value: message.payload().map(<[u8]>::to_vec),
        headers: headers(message),
    }
}
