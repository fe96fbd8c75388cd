//! Looks up the partitions of a topic and their offsets.

use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::{Duration, Instant};

use auth::kafka::Authenticated;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::metadata::MetadataPartition;
use rdkafka::topic_partition_list::TopicPartitionListElem;
use rdkafka::types::RDKafkaErrorCode;
use rdkafka::{Offset, TopicPartitionList};
use schema::internal::CollectMap as _;

use crate::cluster::{Cluster, Error, ErrorCollector, REQUEST_TIMEOUT};
use crate::point::Point;

/// Kafka's limit for the name of a topic.
const MAX_NAME_LENGTH: usize = 249;

/// A topic name and a partition number.
pub type PartitionId = (String, i32);

/// The offset range of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The log start offset.
    pub first: i64,
    /// The end offset, which the next record will get.
    pub end: i64,
}

/// A client for partition metadata, and for the committed offsets of one group.
pub struct Partitions {
    pub(crate) client: Authenticated<BaseConsumer<ErrorCollector>>,
    pub(crate) errors: ErrorCollector,
}

impl std::fmt::Debug for Partitions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Partitions").finish_non_exhaustive()
    }
}

/// The special timestamps with which `ListOffsets` requests the earliest and the latest offset.
const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

/// The backoff before retrying a request for a partition without a leader.
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

impl Partitions {
    /// Connects to a cluster. `group` selects whose committed offsets are used; the client never joins that group.
    pub fn connect(cluster: &Cluster, group: Option<&str>) -> Result<Self, Error> {
        let errors = ErrorCollector::default();
        let client = cluster.consumer_config(group.unwrap_or("topology")).create_with_context(errors.clone());
        Ok(Self { client: client.map_err(|error| errors.error("accept the client settings", error))?, errors })
    }

    /// The partition numbers of a topic, or `None` if it does not exist.
    pub fn of(&self, topic: &str) -> Result<Option<Vec<i32>>, Error> {
        let failed = |error| self.errors.error(format!("return the partitions of `{topic}`"), error);
        let metadata = self.client.fetch_metadata(Some(topic), REQUEST_TIMEOUT).map_err(failed)?;
        let Some(found) = metadata.topics().iter().find(|found| found.name() == topic) else { return Ok(None) };
        match found.error().map(RDKafkaErrorCode::from) {
            None => {
                let mut numbers: Vec<i32> = found.partitions().iter().map(MetadataPartition::id).collect();
                numbers.sort_unstable();
                Ok(Some(numbers))
            }
            Some(RDKafkaErrorCode::UnknownTopicOrPartition | RDKafkaErrorCode::UnknownTopic) => Ok(None),
            // No topic can have this name, such as that of the dead-letter topic of a very long group id.
            Some(RDKafkaErrorCode::InvalidTopic) if topic.len() > MAX_NAME_LENGTH => Ok(None),
            Some(code) => Err(failed(KafkaError::MetadataFetch(code))),
        }
    }

    /// The names of all topics.
    pub fn topics(&self) -> Result<Vec<String>, Error> {
        let metadata = self.client.fetch_metadata(None, REQUEST_TIMEOUT);
        let metadata = metadata.map_err(|error| self.errors.error("list its topics", error))?;
        Ok(metadata.topics().iter().map(|topic| topic.name().to_owned()).collect())
    }

    /// The start and end offsets of these partitions.
    pub fn bounds(&self, partitions: &[PartitionId]) -> Result<BTreeMap<PartitionId, Bounds>, Error> {
        let (first, end) = (self.offsets(partitions, EARLIEST)?, self.offsets(partitions, LATEST)?);
        let bounds = first.into_iter().filter_map(|(partition, first)| {
            let end = *end.get(&partition)?;
            Some((partition, Bounds { first, end }))
        });
        Ok(bounds.collect_map())
    }

    /// For each partition, the offset of the first record at or after a timestamp, or the end offset if there is none.
    pub fn at_time(
        &self,
        bounds: &BTreeMap<PartitionId, Bounds>,
        millis: i64,
    ) -> Result<BTreeMap<PartitionId, i64>, Error> {
        let partitions: Vec<PartitionId> = bounds.keys().cloned().collect();
        // Brokers cannot look up a time before 1970, and 0 would skip the records that have one.
        let mut offsets = self.offsets(&partitions, if millis < 0 { EARLIEST } else { millis })?;
        for (partition, offset) in &mut offsets {
            if *offset < 0 {
                *offset = bounds[partition].end;
            }
        }
        Ok(offsets)
    }

    /// Resolves a point to an offset in each partition, clamped to its bounds. Relative points count from the end.
    pub fn resolve(
        &self,
        point: Point,
        bounds: &BTreeMap<PartitionId, Bounds>,
    ) -> Result<BTreeMap<PartitionId, i64>, Error> {
        if let Point::Time(millis) = point {
            return self.at_time(bounds, millis);
        }
        let resolved = bounds.iter().map(|(partition, bounds)| {
            let offset = match point {
                Point::Earliest => bounds.first,
                Point::Offset(offset) => offset,
                Point::Relative(count) => bounds.end.saturating_add(count),
                Point::Latest | Point::Time(_) => bounds.end,
            };
            (partition.clone(), offset.clamp(bounds.first, bounds.end))
        });
        Ok(resolved.collect_map())
    }

    fn offsets(&self, partitions: &[PartitionId], time: i64) -> Result<BTreeMap<PartitionId, i64>, Error> {
        let failed = |error| self.errors.error("return the offsets of its partitions", error);
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut request = TopicPartitionList::with_capacity(partitions.len());
        for (topic, partition) in partitions {
            request.add_partition_offset(topic, *partition, Offset::from_raw(time)).map_err(failed)?;
        }
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let response = loop {
            match self.list_offsets(&request) {
                Err(error) if error.rdkafka_error_code().is_some_and(is_leaderless) && Instant::now() < deadline => {
                    sleep(RETRY_BACKOFF);
                }
                response => break response.map_err(failed)?,
            }
        };
        let offset = |element: TopicPartitionListElem<'_>| {
            let partition = (element.topic().to_owned(), element.partition());
            (partition, element.offset().to_raw().unwrap_or(LATEST))
        };
        Ok(response.elements().into_iter().map(offset).collect_map())
    }

    fn list_offsets(&self, partitions: &TopicPartitionList) -> Result<TopicPartitionList, KafkaError> {
        let response = self.client.offsets_for_times(partitions.clone(), REQUEST_TIMEOUT)?;
        response.elements().iter().try_for_each(TopicPartitionListElem::error)?;
        Ok(response)
    }
}

/// Whether the partition has no leader yet. A broker can learn that it is the leader shortly after other brokers do.
fn is_leaderless(code: RDKafkaErrorCode) -> bool {
    matches!(code, RDKafkaErrorCode::NotLeaderForPartition | RDKafkaErrorCode::LeaderNotAvailable)
}
