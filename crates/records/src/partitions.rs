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

use crate::cluster::{Cluster, Error, Listener, REQUEST_TIMEOUT};
use crate::point::Point;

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
    pub(crate) client: Authenticated<BaseConsumer<Listener>>,
    pub(crate) listener: Listener,
}

impl std::fmt::Debug for Partitions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Partitions").finish_non_exhaustive()
    }
}

/// What ListOffsets has in place of a time.
const FIRST: i64 = -2;
const END: i64 = -1;

/// How long it takes until a partition that nobody leads is asked about again.
const PAUSE: Duration = Duration::from_millis(100);

impl Partitions {
    /// Connects to a cluster. `group` selects whose committed offsets are used; the client never joins that group.
    pub fn connect(cluster: &Cluster, group: Option<&str>) -> Result<Self, Error> {
        let listener = Listener::default();
        let client = cluster.reading(group.unwrap_or("topology")).create_with_context(listener.clone());
        Ok(Self { client: client.map_err(|error| listener.error("accept the client settings", error))?, listener })
    }

    /// The partition numbers of a topic, or `None` if it does not exist.
    pub fn of(&self, topic: &str) -> Result<Option<Vec<i32>>, Error> {
        let failed = |error| self.listener.error(format!("return the partitions of `{topic}`"), error);
        let metadata = self.client.fetch_metadata(Some(topic), REQUEST_TIMEOUT).map_err(failed)?;
        let Some(found) = metadata.topics().iter().find(|found| found.name() == topic) else { return Ok(None) };
        match found.error().map(RDKafkaErrorCode::from) {
            None => {
                let mut numbers: Vec<i32> = found.partitions().iter().map(MetadataPartition::id).collect();
                numbers.sort_unstable();
                Ok(Some(numbers))
            }
            Some(RDKafkaErrorCode::UnknownTopicOrPartition | RDKafkaErrorCode::UnknownTopic) => Ok(None),
            Some(code) => Err(failed(KafkaError::MetadataFetch(code))),
        }
    }

    /// The names of all topics.
    pub fn topics(&self) -> Result<Vec<String>, Error> {
        let metadata = self.client.fetch_metadata(None, REQUEST_TIMEOUT);
        let metadata = metadata.map_err(|error| self.listener.error("list its topics", error))?;
        Ok(metadata.topics().iter().map(|topic| topic.name().to_owned()).collect())
    }

    /// The start and end offsets of these partitions.
    pub fn bounds(&self, partitions: &[PartitionId]) -> Result<BTreeMap<PartitionId, Bounds>, Error> {
        let (first, end) = (self.offsets(partitions, FIRST)?, self.offsets(partitions, END)?);
        let bounds = first.into_iter().filter_map(|(partition, first)| {
            let end = *end.get(&partition)?;
            Some((partition, Bounds { first, end }))
        });
        Ok(bounds.collect())
    }

    /// For each partition, the offset of the first record at or after a timestamp, or the end offset if there is none.
    pub fn at_time(
        &self,
        bounds: &BTreeMap<PartitionId, Bounds>,
        millis: i64,
    ) -> Result<BTreeMap<PartitionId, i64>, Error> {
        let partitions: Vec<PartitionId> = bounds.keys().cloned().collect();
        let mut offsets = self.offsets(&partitions, millis.max(0))?;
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
        Ok(resolved.collect())
    }

    fn offsets(&self, partitions: &[PartitionId], time: i64) -> Result<BTreeMap<PartitionId, i64>, Error> {
        let failed = |error| self.listener.error("return the offsets of its partitions", error);
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut asked = TopicPartitionList::with_capacity(partitions.len());
        for (topic, partition) in partitions {
            asked.add_partition_offset(topic, *partition, Offset::from_raw(time)).map_err(failed)?;
        }
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let answer = loop {
            match self.ask_offsets(&asked) {
                Err(error) if error.rdkafka_error_code().is_some_and(is_unled) && Instant::now() < deadline => {
                    sleep(PAUSE);
                }
                answer => break answer.map_err(failed)?,
            }
        };
        let offset = |element: TopicPartitionListElem<'_>| {
            let partition = (element.topic().to_owned(), element.partition());
            (partition, element.offset().to_raw().unwrap_or(END))
        };
        Ok(answer.elements().into_iter().map(offset).collect())
    }

    fn ask_offsets(&self, partitions: &TopicPartitionList) -> Result<TopicPartitionList, KafkaError> {
        let answer = self.client.offsets_for_times(partitions.clone(), REQUEST_TIMEOUT)?;
        answer.elements().iter().try_for_each(TopicPartitionListElem::error)?;
        Ok(answer)
    }
}

/// Whether nobody leads a partition yet: a broker hears that it does a moment after others know.
fn is_unled(code: RDKafkaErrorCode) -> bool {
    matches!(code, RDKafkaErrorCode::NotLeaderForPartition | RDKafkaErrorCode::LeaderNotAvailable)
}
