//! Reads the cluster with plain librdkafka consumers. Every expected value is computed from what they receive.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant, SystemTime};

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::{ClientConfig, Message as _, Offset, TopicPartitionList};

use super::traffic;

pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// A topic and a partition number.
pub(super) type PartitionId = (String, i32);
pub(super) type Logs = BTreeMap<PartitionId, Log>;

#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) offset: i64,
    pub(super) timestamp: i64,
    pub(super) key: String,
    pub(super) value: String,
}

/// One partition.
#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    pub(super) start: i64,
    /// The last stable offset.
    pub(super) stable: i64,
    /// The high watermark.
    pub(super) end: i64,
    /// What a `read_committed` consumer receives.
    pub(super) records: Vec<Record>,
    /// What a `read_uncommitted` consumer receives.
    pub(super) uncommitted: Vec<Record>,
    pub(super) past: Past,
}

/// What the oracle has seen of a partition in all of its reads.
#[derive(Clone, Debug, Default)]
pub(super) struct Past {
    /// The log start offset at the first read.
    pub(super) start: i64,
    /// The offsets of the committed records.
    pub(super) offsets: BTreeSet<i64>,
}

impl Log {
    /// The number of aborted records below the last stable offset.
    pub(super) fn aborted(&self) -> i64 {
        let decided = self.uncommitted.iter().filter(|record| record.offset < self.stable).count();
        decided.saturating_sub(self.records.len()).try_into().expect("a log is short")
    }

    /// The number of offsets below the last stable offset at which no consumer receives anything.
    pub(super) fn gaps(&self) -> i64 {
        (self.stable - self.start).max(0) - self.aborted() - i64::try_from(self.records.len()).expect("a log is short")
    }

    /// The records that a `read_committed` consumer receives from this offset on.
    pub(super) fn from(&self, offset: i64) -> &[Record] {
        &self.records[self.records.partition_point(|record| record.offset < offset)..]
    }
}

/// The replicas of one partition.
#[derive(Clone, Debug)]
pub(super) struct Replicas {
    pub(super) leader: i32,
    pub(super) assigned: Vec<i32>,
    pub(super) in_sync: Vec<i32>,
}

/// The cluster metadata, with internal topics.
#[derive(Clone, Debug)]
pub(super) struct Metadata {
    pub(super) live_brokers: BTreeSet<i32>,
    pub(super) partitions: BTreeMap<PartitionId, Replicas>,
}

/// A consumer of each isolation level.
pub(super) struct Oracle {
    committed: BaseConsumer,
    uncommitted: BaseConsumer,
    past: RefCell<BTreeMap<PartitionId, Past>>,
}

impl Oracle {
    pub(super) fn connect(config: &ClientConfig) -> Self {
        let [committed, uncommitted] = ["read_committed", "read_uncommitted"].map(|level| {
            let mut config = config.clone();
            config.set("group.id", "oracle").set("enable.auto.commit", "false").set("isolation.level", level);
            config
                .set("enable.partition.eof", "true")
                .set("fetch.wait.max.ms", "10")
                .set("auto.offset.reset", "earliest");
            config.create().expect("a valid client config")
        });
        Self { committed, uncommitted, past: RefCell::default() }
    }

    pub(super) fn metadata(&self) -> Result<Metadata, String> {
        let metadata = self.committed.fetch_metadata(None, REQUEST_TIMEOUT).map_err(|error| error.to_string())?;
        let partitions = metadata.topics().iter().flat_map(|topic| {
            topic.partitions().iter().map(|partition| {
                let (assigned, in_sync) = (partition.replicas().to_vec(), partition.isr().to_vec());
                ((topic.name().to_owned(), partition.id()), Replicas { leader: partition.leader(), assigned, in_sync })
            })
        });
        let live_brokers = metadata.brokers().iter().map(rdkafka::metadata::MetadataBroker::id).collect();
        Ok(Metadata { live_brokers, partitions: partitions.collect() })
    }

    /// Reads these partitions from their start to their end.
    pub(super) fn logs(&self, partitions: &[PartitionId]) -> Result<Logs, String> {
        let read = |consumer| -> Result<_, KafkaError> {
            Ok((offsets(consumer, partitions, Offset::End)?, consume(consumer, partitions)?))
        };
        let (stable, mut records) = read(&self.committed).map_err(|error| error.to_string())?;
        let (ends, mut uncommitted) = read(&self.uncommitted).map_err(|error| error.to_string())?;
        let starts = offsets(&self.committed, partitions, Offset::Beginning).map_err(|error| error.to_string())?;
        let log = |id: &PartitionId| {
            // A broker returns whole batches, even if the log starts inside one.
            let [records, uncommitted]: [Vec<Record>; 2] = [&mut records, &mut uncommitted]
                .map(|all| all.remove(id).into_iter().flatten().filter(|record| record.offset >= starts[id]).collect());
            let (start, mut all) = (starts[id], self.past.borrow_mut());
            let past = all.entry(id.clone()).or_insert_with(|| Past { start, ..Past::default() });
            past.offsets.extend(records.iter().map(|record| record.offset));
            (id.clone(), Log { start, stable: stable[id], end: ends[id], records, uncommitted, past: past.clone() })
        };
        Ok(partitions.iter().map(log).collect())
    }
}

/// The current time, as a record timestamp.
pub(super) fn now() -> i64 {
    let elapsed = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is after 1970");
    elapsed.as_millis().try_into().expect("the time fits in a timestamp")
}

pub(super) fn partition_list<'a>(offsets: impl IntoIterator<Item = (&'a PartitionId, Offset)>) -> TopicPartitionList {
    let mut list = TopicPartitionList::new();
    for ((topic, partition), offset) in offsets {
        list.add_partition_offset(topic, *partition, offset).expect("a valid offset");
    }
    list
}

/// The partitions of a response that have an offset. Fails if any has an error.
pub(super) fn offsets_in(list: &TopicPartitionList) -> Result<BTreeMap<PartitionId, i64>, KafkaError> {
    let mut offsets = BTreeMap::new();
    for element in list.elements() {
        element.error()?;
        if let Offset::Offset(offset) = element.offset() {
            offsets.insert((element.topic().to_owned(), element.partition()), offset);
        }
    }
    Ok(offsets)
}

fn offsets(
    consumer: &BaseConsumer,
    partitions: &[PartitionId],
    which: Offset,
) -> Result<BTreeMap<PartitionId, i64>, KafkaError> {
    let wanted = partition_list(partitions.iter().map(|id| (id, which)));
    let found = offsets_in(&consumer.offsets_for_times(wanted, REQUEST_TIMEOUT)?)?;
    if found.len() == partitions.len() { Ok(found) } else { Err(KafkaError::NoMessageReceived) }
}

/// An EOF event does not name its topic, and the partition with steady traffic reports one after every record. Counted
/// together with the others, these would end the read early, so that partition is read on its own.
fn consume(
    consumer: &BaseConsumer,
    partitions: &[PartitionId],
) -> Result<BTreeMap<PartitionId, Vec<Record>>, KafkaError> {
    let (growing, complete): (Vec<_>, Vec<_>) = partitions.iter().cloned().partition(|id| *id == traffic::partition());
    let mut records = consume_until_eof(consumer, &complete)?;
    records.extend(consume_until_eof(consumer, &growing)?);
    Ok(records)
}

fn consume_until_eof(
    consumer: &BaseConsumer,
    partitions: &[PartitionId],
) -> Result<BTreeMap<PartitionId, Vec<Record>>, KafkaError> {
    consumer.assign(&partition_list(partitions.iter().map(|id| (id, Offset::Beginning))))?;
    let (mut records, mut unfinished) = (BTreeMap::<_, Vec<_>>::new(), partitions.len());
    let deadline = Instant::now() + REQUEST_TIMEOUT;
    let text = |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned();
    while unfinished > 0 && Instant::now() < deadline {
        match consumer.poll(Duration::from_millis(100)) {
            Some(Ok(message)) => {
                let timestamp = message.timestamp().to_millis().expect("every record has a timestamp");
                let (key, value) = (text(message.key()), text(message.payload()));
                let record = Record { offset: message.offset(), timestamp, key, value };
                records.entry((message.topic().to_owned(), message.partition())).or_default().push(record);
            }
            Some(Err(KafkaError::PartitionEOF(_))) => unfinished -= 1,
            // The consumer reports lost connections, and recovers by itself.
            Some(Err(_)) | None => {}
        }
    }
    consumer.unassign()?;
    if unfinished == 0 { Ok(records) } else { Err(KafkaError::NoMessageReceived) }
}
