//! Reads, replays and deletes the records in the dead-letter queue of a group.

use std::collections::BTreeMap;

use auth::kafka::Authenticated;
use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::topic_partition_list::TopicPartitionListElem;
use rdkafka::{Offset, TopicPartitionList};
use schema::internal::CollectMap as _;

use crate::cluster::{Cluster, Error, REQUEST_TIMEOUT};
use crate::copy::Original;
use crate::partitions::{Bounds, PartitionId, Partitions};
use crate::read::Range;
use crate::replayed::{PADDING, Replayed};

/// The dead-letter queue of a group, and which of its records were replayed.
#[derive(Debug)]
pub struct DeadLetterQueue {
    client: Partitions,
    /// The start and end offsets of each partition.
    pub bounds: BTreeMap<PartitionId, Bounds>,
    /// The replayed offsets of each partition.
    pub replayed: BTreeMap<PartitionId, Replayed>,
    /// Whether the group's retry topic exists.
    pub has_retry_topic: bool,
    /// The length of the longest offset metadata that the cluster has accepted so far.
    max_accepted_length: Option<usize>,
}

impl DeadLetterQueue {
    /// Opens a dead-letter topic, or returns `None` if it does not exist. Records are replayed to `retry_topic`.
    pub fn open(cluster: &Cluster, topic: &str, retry_topic: &str) -> Result<Option<Self>, Error> {
        Self::open_as(cluster, &format!("{topic}-replay"), topic, retry_topic)
    }

    /// As [`Self::open`], with the group whose offsets track the replays.
    #[doc(hidden)]
    pub fn open_as(cluster: &Cluster, group: &str, topic: &str, retry_topic: &str) -> Result<Option<Self>, Error> {
        let client = Partitions::connect(cluster, Some(group))?;
        let Some(numbers) = client.of(topic)? else { return Ok(None) };
        let partitions: Vec<PartitionId> = numbers.into_iter().map(|number| (topic.to_owned(), number)).collect();
        let bounds = client.bounds(&partitions)?;
        let replayed = client.replayed(&bounds)?;
        let has_retry_topic = client.of(retry_topic)?.is_some();
        Ok(Some(Self { client, bounds, replayed, has_retry_topic, max_accepted_length: None }))
    }

    /// The current offset range of each partition.
    pub fn ranges(&self) -> BTreeMap<PartitionId, Range> {
        let range = |bounds: &Bounds| Range { from: bounds.first, to: Some(bounds.end) };
        self.bounds.iter().map(|(partition, bounds)| (partition.clone(), range(bounds))).collect_map()
    }

    /// Whether a dead letter was replayed.
    pub fn is_replayed(&self, partition: &PartitionId, offset: i64) -> bool {
        self.replayed.get(partition).is_some_and(|replayed| replayed.contains(offset))
    }

    /// How many of these dead letters, counted from the first, can be recorded as replayed. The cluster limits the size
    /// of offset metadata and who may commit, so this is checked with the cluster before any record is replayed.
    pub fn room(&mut self, letters: &[Original]) -> Result<usize, Error> {
        let (mut accepted, mut rejected, mut count) = (0, letters.len() + 1, letters.len());
        while accepted + 1 < rejected {
            *(if self.accepts(&letters[..count])? { &mut accepted } else { &mut rejected }) = count;
            count = usize::midpoint(accepted, rejected);
        }
        Ok(accepted)
    }

    /// Whether the cluster accepts offset metadata that is long enough to record these dead letters as replayed.
    fn accepts(&mut self, letters: &[Original]) -> Result<bool, Error> {
        for (partition, planned) in self.after_replaying(letters) {
            let length = planned.metadata().len();
            if self.max_accepted_length >= Some(length) {
                continue;
            }
            let current = self.replayed.get(&partition).cloned().unwrap_or_default();
            match self.client.save(&partition, &current, length) {
                Err(error) if error.is_metadata_too_large() => return Ok(false),
                saved => saved?,
            }
            self.max_accepted_length = Some(length);
        }
        Ok(true)
    }

    /// Records that these dead letters were replayed.
    pub fn remember(&mut self, letters: &[Original]) -> Result<(), Error> {
        for (partition, replayed) in self.after_replaying(letters) {
            self.client.save(&partition, &replayed, 0)?;
            self.replayed.insert(partition, replayed);
        }
        Ok(())
    }

    /// The replayed offsets that each affected partition would have after replaying these dead letters.
    fn after_replaying(&self, letters: &[Original]) -> BTreeMap<PartitionId, Replayed> {
        let mut planned = BTreeMap::new();
        for Original { partition, offsets } in letters {
            let current = || self.replayed.get(partition).cloned().unwrap_or_default();
            planned.entry(partition.clone()).or_insert_with(current).insert(offsets.clone());
        }
        planned
    }
}

impl Partitions {
    fn replayed(&self, bounds: &BTreeMap<PartitionId, Bounds>) -> Result<BTreeMap<PartitionId, Replayed>, Error> {
        let failed = |error| self.errors.error("return which DLQ records were replayed", error);
        let mut request = TopicPartitionList::with_capacity(bounds.len());
        for (topic, partition) in bounds.keys() {
            request.add_partition(topic, *partition);
        }
        let committed = self.client.committed_offsets(request, REQUEST_TIMEOUT).map_err(failed)?;
        let mut replayed = BTreeMap::new();
        for element in committed.elements() {
            let partition = (element.topic().to_owned(), element.partition());
            let first = bounds.get(&partition).map_or(0, |bounds| bounds.first);
            let found = match element.offset() {
                Offset::Offset(offset) => Replayed::read(offset, element.metadata()).trimmed(first),
                _ => Replayed::before(first),
            };
            replayed.insert(partition, found);
        }
        Ok(replayed)
    }

    /// Commits the replayed offsets of one partition, with the metadata padded to at least `length` bytes.
    ///
    /// Partitions are committed one by one, because librdkafka reports only one error for a whole request.
    fn save(&self, (topic, partition): &PartitionId, replayed: &Replayed, length: usize) -> Result<(), Error> {
        let failed = |error| self.errors.error("record which DLQ records were replayed", error);
        let mut list = TopicPartitionList::with_capacity(1);
        let mut element = list.add_partition(topic, *partition);
        element.set_offset(Offset::Offset(replayed.position())).map_err(failed)?;
        let mut metadata = replayed.metadata();
        metadata.extend((metadata.len()..length).map(|_| PADDING));
        element.set_metadata(metadata);
        self.client.commit(&list, CommitMode::Sync).map_err(failed)
    }
}

/// Permanently deletes the records before these offsets.
pub async fn delete_before(cluster: &Cluster, offsets: &BTreeMap<PartitionId, i64>) -> Result<(), Error> {
    let errors = crate::cluster::ErrorCollector::default();
    let failed = |error| errors.error("delete the records", error);
    let mut list = TopicPartitionList::with_capacity(offsets.len());
    for ((topic, partition), offset) in offsets {
        list.add_partition_offset(topic, *partition, Offset::Offset(*offset)).map_err(failed)?;
    }
    let admin: Authenticated<AdminClient<DefaultClientContext>> =
        cluster.producer_config().create_with_context(DefaultClientContext).map_err(failed)?;
    let options = AdminOptions::new().request_timeout(Some(REQUEST_TIMEOUT)).operation_timeout(Some(REQUEST_TIMEOUT));
    let deleted = admin.delete_records(&list, &options).await.map_err(failed)?;
    deleted.elements().iter().try_for_each(TopicPartitionListElem::error).map_err(failed)
}
