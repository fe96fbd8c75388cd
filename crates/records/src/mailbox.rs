//! Reads, replays and deletes the records in the dead-letter queue of a group.

use std::collections::BTreeMap;

use auth::kafka::Authenticated;
use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::topic_partition_list::TopicPartitionListElem;
use rdkafka::{Offset, TopicPartitionList};

use crate::cluster::{Cluster, Error, REQUEST_TIMEOUT};
use crate::copy::Original;
use crate::partitions::{Bounds, PartitionId, Partitions};
use crate::read::Range;
use crate::replayed::{PADDING, Replayed};

/// The dead-letter queue of a group, and which of its records were replayed.
#[derive(Debug)]
pub struct Mailbox {
    client: Partitions,
    /// The start and end offsets of each partition.
    pub bounds: BTreeMap<PartitionId, Bounds>,
    /// The replayed offsets of each partition.
    pub replayed: BTreeMap<PartitionId, Replayed>,
    /// Whether the group's retry topic exists.
    pub has_retry_topic: bool,
    /// The length of the longest offset metadata that the cluster has accepted so far.
    taken: Option<usize>,
}

impl Mailbox {
    /// Opens a dead-letter topic, or returns `None` if it does not exist. Records are replayed to `retry_topic`.
    pub fn open(cluster: &Cluster, topic: &str, retry_topic: &str) -> Result<Option<Self>, Error> {
        let client = Partitions::connect(cluster, Some(&format!("{topic}-replay")))?;
        let Some(numbers) = client.of(topic)? else { return Ok(None) };
        let partitions: Vec<PartitionId> = numbers.into_iter().map(|number| (topic.to_owned(), number)).collect();
        let bounds = client.bounds(&partitions)?;
        let replayed = client.replayed(&bounds)?;
        let has_retry_topic = client.of(retry_topic)?.is_some();
        Ok(Some(Self { client, bounds, replayed, has_retry_topic, taken: None }))
    }

    /// The current offset range of each partition.
    pub fn ranges(&self) -> BTreeMap<PartitionId, Range> {
        let range = |bounds: &Bounds| Range { from: bounds.first, to: Some(bounds.end) };
        self.bounds.iter().map(|(partition, bounds)| (partition.clone(), range(bounds))).collect()
    }

    /// Whether a dead letter was replayed.
    pub fn is_replayed(&self, partition: &PartitionId, offset: i64) -> bool {
        self.replayed.get(partition).is_some_and(|replayed| replayed.contains(offset))
    }

    /// How many of these dead letters, counted from the first, can be recorded as replayed. The cluster limits the size
    /// of offset metadata and who may commit, so this is checked with the cluster before any record is replayed.
    pub fn room(&mut self, letters: &[Original]) -> Result<usize, Error> {
        let (mut fitting, mut too_many, mut asked) = (0, letters.len() + 1, letters.len());
        while fitting + 1 < too_many {
            *(if self.takes(&letters[..asked])? { &mut fitting } else { &mut too_many }) = asked;
            asked = usize::midpoint(fitting, too_many);
        }
        Ok(fitting)
    }

    /// Whether the cluster takes as much as it needs to remember these letters.
    fn takes(&mut self, letters: &[Original]) -> Result<bool, Error> {
        for (partition, planned) in self.with(letters) {
            let length = planned.metadata().len();
            if self.taken >= Some(length) {
                continue;
            }
            let now = self.replayed.get(&partition).cloned().unwrap_or_default();
            match self.client.save(&partition, &now, length) {
                Err(error) if error.is_too_much_metadata() => return Ok(false),
                saved => saved?,
            }
            self.taken = Some(length);
        }
        Ok(true)
    }

    /// Records that these dead letters were replayed.
    pub fn remember(&mut self, letters: &[Original]) -> Result<(), Error> {
        for (partition, replayed) in self.with(letters) {
            self.client.save(&partition, &replayed, 0)?;
            self.replayed.insert(partition, replayed);
        }
        Ok(())
    }

    /// What was handled again of the partitions of these letters, once they are, too.
    fn with(&self, letters: &[Original]) -> BTreeMap<PartitionId, Replayed> {
        let mut planned = BTreeMap::new();
        for Original { partition, offsets } in letters {
            let now = || self.replayed.get(partition).cloned().unwrap_or_default();
            planned.entry(partition.clone()).or_insert_with(now).insert(offsets.clone());
        }
        planned
    }
}

impl Partitions {
    fn replayed(&self, bounds: &BTreeMap<PartitionId, Bounds>) -> Result<BTreeMap<PartitionId, Replayed>, Error> {
        let failed = |error| self.listener.error("return which DLQ records were replayed", error);
        let mut asked = TopicPartitionList::with_capacity(bounds.len());
        for (topic, partition) in bounds.keys() {
            asked.add_partition(topic, *partition);
        }
        let committed = self.client.committed_offsets(asked, REQUEST_TIMEOUT).map_err(failed)?;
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

    /// Commits what was handled again of one partition: of several, the client tells no error as long as one of them is fine.
    /// The metadata is made `length` bytes long at least.
    fn save(&self, (topic, partition): &PartitionId, replayed: &Replayed, length: usize) -> Result<(), Error> {
        let failed = |error| self.listener.error("record which DLQ records were replayed", error);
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
    let listener = crate::cluster::Listener::default();
    let failed = |error| listener.error("delete the records", error);
    let mut list = TopicPartitionList::with_capacity(offsets.len());
    for ((topic, partition), offset) in offsets {
        list.add_partition_offset(topic, *partition, Offset::Offset(*offset)).map_err(failed)?;
    }
    let admin: Authenticated<AdminClient<DefaultClientContext>> =
        cluster.writing().create_with_context(DefaultClientContext).map_err(failed)?;
    let options = AdminOptions::new().request_timeout(Some(REQUEST_TIMEOUT)).operation_timeout(Some(REQUEST_TIMEOUT));
    let deleted = admin.delete_records(&list, &options).await.map_err(failed)?;
    deleted.elements().iter().try_for_each(TopicPartitionListElem::error).map_err(failed)
}
