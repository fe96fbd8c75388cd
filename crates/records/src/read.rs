//! Reads records from given offsets, without a consumer group.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{pending, poll_fn};
use std::task::Poll;

use auth::kafka::Authenticated;
use rdkafka::consumer::{Consumer as _, StreamConsumer};
use rdkafka::error::KafkaError;
use rdkafka::types::RDKafkaErrorCode;
use rdkafka::{Message as _, Offset, TopicPartitionList};

use crate::cluster::{Cluster, Error, ErrorCollector};
use crate::headers::{Header, headers};
use crate::partition_watcher::PartitionWatcher;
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

/// The result of polling a consumer.
enum Received {
    Record(Record),
    /// The consumer has reached the current end of a partition.
    End(PartitionId),
    Failed(KafkaError),
}

/// Reads several partitions at once.
pub struct Reader {
    /// One client for each unfinished topic, because the end-of-partition event does not name its topic.
    clients: BTreeMap<String, Authenticated<StreamConsumer<ErrorCollector>>>,
    errors: ErrorCollector,
    ranges: BTreeMap<PartitionId, Range>,
    /// The partitions that have not been read to the end of their range.
    open: BTreeSet<PartitionId>,
    watcher: Option<PartitionWatcher>,
    /// The partition of the last record. It is kept so that looking up its range does not allocate.
    current: PartitionId,
}

impl std::fmt::Debug for Reader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Reader").field("ranges", &self.ranges).field("open", &self.open).finish_non_exhaustive()
    }
}

impl Reader {
    /// Starts reading. Must be called inside a Tokio runtime.
    pub fn open(cluster: &Cluster, ranges: BTreeMap<PartitionId, Range>) -> Result<Self, Error> {
        let errors = ErrorCollector::default();
        let failed = |error| errors.error("return the records", error);
        let has_records = |range: &Range| range.to.is_none_or(|to| range.from < to);
        let open: BTreeSet<PartitionId> =
            ranges.iter().filter(|(_, range)| has_records(range)).map(|(partition, _)| partition.clone()).collect();
        let mut assigned: BTreeMap<&str, TopicPartitionList> = BTreeMap::new();
        for id @ (topic, partition) in &open {
            let topic_partitions = assigned.entry(topic).or_default();
            topic_partitions
                .add_partition_offset(topic, *partition, Offset::Offset(ranges[id].from))
                .map_err(failed)?;
        }
        let mut clients = BTreeMap::new();
        for (topic, partitions) in assigned {
            let client = connect(cluster, &errors)?;
            client.assign(&partitions).map_err(failed)?;
            clients.insert(topic.to_owned(), client);
        }
        Ok(Self { clients, errors, ranges, open, watcher: None, current: PartitionId::default() })
    }

    /// Also reads partitions that are added to `topic` later, from their start. Reading then continues indefinitely.
    pub fn with_new_partitions(mut self, cluster: &Cluster, topic: &str) -> Result<Self, Error> {
        let known = self.ranges.keys().filter(|(of, _)| of == topic).map(|(_, partition)| *partition).collect();
        self.watcher = Some(PartitionWatcher::start(cluster, topic, known)?);
        if !self.clients.contains_key(topic) {
            self.clients.insert(topic.to_owned(), connect(cluster, &self.errors)?);
        }
        Ok(self)
    }

    /// Returns the next record, or `None` when all ranges have been read. Offset gaps from compaction and transactions
    /// are skipped.
    pub async fn next(&mut self) -> Result<Option<Record>, Error> {
        while !self.open.is_empty() || self.watcher.is_some() {
            let watcher = async {
                match &mut self.watcher {
                    Some(watcher) => watcher.next().await,
                    None => pending().await,
                }
            };
            let received = tokio::select! {
                received = receive(&self.clients) => received,
                partition = watcher => {
                    self.add(partition)?;
                    continue;
                }
            };
            match received {
                Received::Record(record) => {
                    if self.advance(&record) {
                        return Ok(Some(record));
                    }
                }
                Received::End(partition) => self.reach_end(&partition),
                // Harmless: the client looks up the group coordinator, but never joins the group.
                Received::Failed(error)
                    if error.rdkafka_error_code() == Some(RDKafkaErrorCode::GroupAuthorizationFailed) => {}
                Received::Failed(error) if is_transient(&error) => {}
                Received::Failed(error) => return Err(self.errors.error("return the records", error)),
            }
        }
        Ok(None)
    }

    fn add(&mut self, partition: PartitionId) -> Result<(), Error> {
        let failed = |error| self.errors.error("return the records", error);
        let mut added = TopicPartitionList::new();
        added.add_partition_offset(&partition.0, partition.1, Offset::Beginning).map_err(failed)?;
        self.clients[&partition.0].incremental_assign(&added).map_err(failed)?;
        self.open.insert(partition.clone());
        self.ranges.insert(partition, Range { from: 0, to: None });
        Ok(())
    }

    /// Returns whether a record is within its partition's range, and closes the partition at the end of the range.
    fn advance(&mut self, record: &Record) -> bool {
        self.current.0.clone_from(&record.place.topic);
        self.current.1 = record.place.partition;
        let to = self.ranges.get(&self.current).and_then(|range| range.to);
        if to.is_some_and(|to| record.place.offset + 1 >= to) {
            self.close(&self.current.clone());
        }
        to.is_none_or(|to| record.place.offset < to)
    }

    /// Closes a bounded partition at the end of its log, because the last offsets of a range may have no records.
    fn reach_end(&mut self, partition: &PartitionId) {
        if self.ranges.get(partition).is_some_and(|range| range.to.is_some()) {
            self.close(partition);
        }
    }

    /// Closes a partition. Drops the consumer of a finished topic, which would keep fetching beyond the ranges.
    fn close(&mut self, partition: &PartitionId) {
        self.open.remove(partition);
        if self.watcher.is_none() && !self.open.iter().any(|(topic, _)| *topic == partition.0) {
            self.clients.remove(&partition.0);
        }
    }
}

fn connect(cluster: &Cluster, errors: &ErrorCollector) -> Result<Authenticated<StreamConsumer<ErrorCollector>>, Error> {
    let client = cluster.consumer_config("topology").create_with_context(errors.clone());
    client.map_err(|error| errors.error("return the records", error))
}

/// Waits for the next event of any consumer. Cancellation safe, because `StreamConsumer::recv` is.
async fn receive(clients: &BTreeMap<String, Authenticated<StreamConsumer<ErrorCollector>>>) -> Received {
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

/// Whether librdkafka recovers from this error by itself, as after a broker restart.
fn is_transient(error: &KafkaError) -> bool {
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
