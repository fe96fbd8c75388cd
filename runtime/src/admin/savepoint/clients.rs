//! Gives the savepoint algorithm access to the cluster, through the clients of a service. Everything here blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_codec::internal::savepoint::{
    GroupTopics, MessageGroup, Partition, ProcessorGroup, Ranges, SavepointError, SavepointNotice,
};

use crate::admin::driver::{Driver, blocking};
use crate::admin::reader::REQUEST_TIMEOUT;
use crate::admin::terminal::note;
use crate::client::range_read::{self, Next, OffsetRange, RangeRecord};
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::engine::savepoint::cleanup::delete_group;
use crate::engine::savepoint::follower::message_config;
use crate::librdkafka::group_members;
use crate::service::ServiceError;

const POLL_TIMEOUT: Duration = Duration::from_millis(100);

/// The group of the processor.
pub(in crate::admin) struct GroupClient<'d, O> {
    pub(super) driver: &'d Driver<O>,
    topics: GroupTopics,
    /// Waits for no open transaction.
    offsets: StandaloneConsumer,
    records: Arc<StandaloneConsumer>,
}

/// The group that carries the messages.
struct MessageClient {
    client: StandaloneConsumer,
    config: ClientConfig,
}

impl<'d, O> GroupClient<'d, O> {
    pub(in crate::admin) fn connect(driver: &'d Driver<O>) -> Result<Self, ServiceError> {
        blocking(|| Self::open(driver))
    }

    fn open(driver: &'d Driver<O>) -> KafkaResult<Self> {
        let records = Arc::new(QuietContext::consumer(&driver.config)?);
        let offsets = QuietContext::consumer(driver.config.clone().set("isolation.level", "read_uncommitted"))?;
        let counts = &driver.partition_counts;
        // The running flow may read other topics than this one, and each of its tasks commits an offset when it starts.
        let firsts: Vec<Partition> = counts.keys().map(|topic| (topic.clone(), 0)).collect();
        let read = committed(&offsets, &firsts)?.into_keys();
        let inputs = read.flat_map(|(topic, _)| (0..counts[&topic]).map(move |partition| (topic.clone(), partition)));
        Ok(Self { driver, topics: GroupTopics::new(driver.group, counts.keys(), inputs.collect()), offsets, records })
    }

    pub(super) fn member_count(&self) -> KafkaResult<usize> {
        Ok(group_members(self.offsets.client(), self.driver.group, REQUEST_TIMEOUT)?.len())
    }

    /// Whether a topic has a record from the start of one of its ranges on.
    fn has_record(&self, topic: &str, ranges: &Ranges) -> KafkaResult<bool> {
        let own = ranges.iter().filter(|(id, range)| id.0 == topic && !range.is_empty());
        let mut unread: Vec<_> =
            own.map(|(id, range)| OffsetRange { topic, partition: id.1, next: Some(range.start), end: None }).collect();
        let (start, mut is_found) = (Instant::now(), false);
        let search = |_, record: KafkaResult<RangeRecord<'_>>| {
            is_found = true;
            record.map(|_| Next::Stop)
        };
        let outcome = range_read::read(&self.records, &mut unread, || start.elapsed() > REQUEST_TIMEOUT, search);
        self.records.unassign()?;
        outcome.map(|()| is_found)
    }
}

impl<O> ProcessorGroup for GroupClient<'_, O> {
    fn topics(&self) -> &GroupTopics {
        &self.topics
    }

    fn messages(&self) -> Result<Box<dyn MessageGroup>, SavepointError> {
        let config = message_config(self.driver.config.clone());
        Ok(Box::new(MessageClient { client: QuietContext::consumer(&config).map_err(failed)?, config }))
    }

    fn has_members(&self) -> Result<bool, SavepointError> {
        Ok(self.member_count().map_err(failed)? > 0)
    }

    fn unprocessed(&self, partitions: &[Partition]) -> Result<Ranges, SavepointError> {
        let offsets = committed(&self.offsets, partitions).map_err(failed)?;
        let range = |id: &Partition| {
            let (first, end) = self.offsets.fetch_watermarks(&id.0, id.1, REQUEST_TIMEOUT).map_err(failed)?;
            Ok((id.clone(), offsets.get(id).map_or(first, |(offset, _)| first.max(*offset))..end))
        };
        partitions.iter().map(range).collect()
    }

    fn topic_with_record(&self, ranges: &Ranges) -> Result<Option<String>, SavepointError> {
        for topic in ranges.keys().map(|(topic, _)| topic).collect::<BTreeSet<_>>() {
            if self.has_record(topic, ranges).map_err(failed)? {
                return Ok(Some(topic.clone()));
            }
        }
        Ok(None)
    }

    fn is_interrupted(&self) -> bool {
        self.driver.service.shutdown().is_set()
    }

    fn notify(&self, notice: SavepointNotice) {
        if self.driver.terminal.is_some() {
            note(&notice.text(self.driver.service.context().service().name, self.driver.group));
        }
    }
}

impl MessageClient {
    /// A denied search for the coordinator is reported only as an event, and the request then times out.
    fn denied_or_failed(&self, error: KafkaError) -> SavepointError {
        use RDKafkaErrorCode::{GroupAuthorizationFailed, TopicAuthorizationFailed};
        let events = std::iter::from_fn(|| self.client.poll(POLL_TIMEOUT)?.err()).take(10);
        let mut codes = std::iter::once(error.clone()).chain(events).filter_map(|error| error.rdkafka_error_code());
        let is_denied = codes.any(|code| matches!(code, GroupAuthorizationFailed | TopicAuthorizationFailed));
        if is_denied { SavepointError::Denied } else { failed(error) }
    }
}

impl MessageGroup for MessageClient {
    fn read(&self, partitions: &[Partition]) -> Result<BTreeMap<Partition, String>, SavepointError> {
        let found = committed(&self.client, partitions).map_err(|error| self.denied_or_failed(error))?;
        Ok(found.into_iter().map(|(partition, (_, metadata))| (partition, metadata)).collect())
    }

    fn write(&self, offsets: &BTreeMap<Partition, i64>, metadata: &str) -> Result<(), SavepointError> {
        let mut list = TopicPartitionList::new();
        for ((topic, partition), offset) in offsets {
            let mut element = list.add_partition(topic, *partition);
            element.set_offset(Offset::Offset(*offset)).map_err(failed)?;
            element.set_metadata(metadata);
        }
        self.client.commit(&list, CommitMode::Sync).map_err(|error| self.denied_or_failed(error))
    }

    fn delete(&self) -> Result<(), SavepointError> {
        delete_group(&self.config).map_err(failed)
    }
}

/// The offset and the metadata of those partitions that have them.
fn committed(client: &StandaloneConsumer, partitions: &[Partition]) -> KafkaResult<BTreeMap<Partition, (i64, String)>> {
    let mut list = TopicPartitionList::new();
    for (topic, partition) in partitions {
        list.add_partition(topic, *partition);
    }
    let mut found = BTreeMap::new();
    for element in client.committed_offsets(list, REQUEST_TIMEOUT)?.elements() {
        if let Offset::Offset(offset) = element.offset() {
            found.insert((element.topic().to_owned(), element.partition()), (offset, element.metadata().to_owned()));
        }
    }
    Ok(found)
}

fn failed(error: impl std::error::Error) -> SavepointError {
    SavepointError::Cluster(error.to_string())
}
