//! Reads the committed offsets of a group and the last flow records of changelogs. All methods block.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::metadata::MetadataPartition;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_codec::flow_record::{FlowRecord, TailSearch};

use crate::client::log_offsets;
use crate::client::range_read::{self, Next, OffsetRange, RangeRecord};
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::service::Shutdown;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// How many changelogs are read at a time. Each can prefetch several megabytes.
const MAX_CONCURRENT_PARTITIONS: usize = 16;

/// Where the search of a changelog starts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    /// Before the first open transaction.
    Stable,
    /// After the last written record. The search waits for open transactions.
    Written,
}

pub(super) struct HistoryReader {
    /// Does not wait for open transactions.
    probe: StandaloneConsumer,
    config: ClientConfig,
    shutdown: Shutdown,
}

impl HistoryReader {
    /// `config` must be for a consumer in the processor's group, and must report the end of each partition.
    pub(super) fn new(config: &ClientConfig, shutdown: &Shutdown) -> KafkaResult<Self> {
        let mut probing = config.clone();
        probing.set("isolation.level", "read_uncommitted").set("allow.auto.create.topics", "false");
        let probe = QuietContext::consumer(&probing)?;
        Ok(Self { probe, config: config.clone(), shutdown: shutdown.clone() })
    }

    /// The topics that the service may describe.
    pub(super) fn topics(&self) -> KafkaResult<Vec<String>> {
        let metadata = self.probe.fetch_metadata(None, REQUEST_TIMEOUT)?;
        Ok(metadata.topics().iter().map(|topic| topic.name().to_owned()).collect())
    }

    /// The topics whose partition 0 has no leader, in the order of their names.
    pub(super) fn offline(&self) -> KafkaResult<Vec<String>> {
        let metadata = self.probe.fetch_metadata(None, REQUEST_TIMEOUT)?;
        let is_offline = |partition: &MetadataPartition| partition.id() == 0 && partition.leader() < 0;
        let offline = metadata.topics().iter().filter(|topic| topic.partitions().iter().any(is_offline));
        let mut names: Vec<String> = offline.map(|topic| topic.name().to_owned()).collect();
        names.sort_unstable();
        Ok(names)
    }

    /// The topic and the metadata of each offset that the group has committed in these topics.
    pub(super) fn offset_metadata(&self, topics: &[&str]) -> KafkaResult<Vec<(String, String)>> {
        let mut partitions = TopicPartitionList::new();
        for topic in topics {
            for found in self.probe.fetch_metadata(Some(topic), REQUEST_TIMEOUT)?.topics() {
                found.error().map_or(Ok(()), |error| Err(KafkaError::MetadataFetch(error.into())))?;
                for partition in found.partitions() {
                    partitions.add_partition(topic, partition.id());
                }
            }
        }
        let (committed, mut all) = (self.probe.committed_offsets(partitions, REQUEST_TIMEOUT)?, Vec::new());
        for element in committed.elements() {
            element.error()?;
            all.extend(
                matches!(element.offset(), Offset::Offset(_))
                    .then(|| (element.topic().to_owned(), element.metadata().to_owned())),
            );
        }
        Ok(all)
    }

    /// The last flow record of each changelog that has one, and that the service may read.
    pub(super) fn records(&self, changelogs: &[String], end: End) -> KafkaResult<BTreeMap<String, FlowRecord>> {
        let searches = self.search(changelogs, end)?.into_iter();
        Ok(searches.filter_map(|(search, topic)| Some((topic, search.record()?))).collect())
    }

    /// Whether the service may not read a changelog.
    pub(super) fn is_hidden(&self, changelog: &str) -> KafkaResult<bool> {
        let Some(partitions) = self.partitions(changelog)? else { return Ok(true) };
        Ok(!partitions.is_empty()
            && self.search(&[changelog.to_owned()], End::Stable)?.iter().any(|(search, _)| search.has_given_up()))
    }

    /// Whether anything was ever written to a topic, or the service may not describe it.
    pub(super) fn may_have_had_records(&self, topic: &str) -> KafkaResult<bool> {
        let Some(partitions) = self.partitions(topic)? else { return Ok(true) };
        let partitions: Vec<_> = partitions.into_iter().map(|partition| (topic, partition)).collect();
        Ok(log_offsets::fetch(&self.probe, &partitions, Offset::End, REQUEST_TIMEOUT)?.iter().any(|end| *end > 0))
    }

    /// The partitions of a topic, if it exists; `None` if the service may not describe it.
    fn partitions(&self, topic: &str) -> KafkaResult<Option<Vec<i32>>> {
        let (metadata, mut numbers) = (self.probe.fetch_metadata(Some(topic), REQUEST_TIMEOUT)?, Vec::new());
        for found in metadata.topics() {
            match found.error().map(RDKafkaErrorCode::from) {
                Some(RDKafkaErrorCode::TopicAuthorizationFailed) => return Ok(None),
                Some(code) if !is_unavailable(code) => return Err(KafkaError::MetadataFetch(code)),
                _ => numbers.extend(found.partitions().iter().map(MetadataPartition::id)),
            }
        }
        Ok(Some(numbers))
    }

    fn search(&self, changelogs: &[String], end: End) -> KafkaResult<Vec<(TailSearch, String)>> {
        let mut all = Vec::new();
        for changelogs in changelogs.chunks(MAX_CONCURRENT_PARTITIONS) {
            let client = Arc::new(QuietContext::consumer(&self.config)?);
            let starts = offsets(&client, changelogs, Offset::Beginning)?;
            let ends = offsets(if end == End::Stable { &client } else { &self.probe }, changelogs, Offset::End)?;
            let search = |(topic, start): (String, i64)| Some((TailSearch::new(start..*ends.get(&topic)?), topic));
            let mut searches: Vec<(TailSearch, String)> = starts.into_iter().filter_map(search).collect();
            while self.read_next_ranges(&client, &mut searches)? {}
            all.extend(searches);
        }
        Ok(all)
    }

    /// Returns `false` if all searches have ended.
    fn read_next_ranges(
        &self,
        client: &Arc<StandaloneConsumer>,
        searches: &mut [(TailSearch, String)],
    ) -> KafkaResult<bool> {
        let (mut ranges, mut unfinished) = (Vec::new(), Vec::new());
        for (search, topic) in searches {
            let Some(offsets) = search.next_range() else { continue };
            ranges.push(OffsetRange { topic, partition: 0, next: Some(offsets.start), end: Some(offsets.end) });
            unfinished.push(search);
        }
        if ranges.is_empty() {
            return Ok(false);
        }
        let is_final = |code| is_unavailable(code) || is_undecodable(code);
        let add = |index: usize, record: KafkaResult<RangeRecord<'_>>| {
            match record {
                Ok(record) => unfinished[index].add(record.key, record.value),
                Err(error) if error.rdkafka_error_code().is_some_and(is_final) => unfinished[index].give_up(),
                Err(error) => return Err(error),
            }
            Ok(Next::Continue)
        };
        range_read::read(client, &mut ranges, || self.shutdown.is_set(), add).map(|()| true)
    }
}

/// The log start offsets (`Offset::Beginning`) or end offsets (`Offset::End`) of partition 0.
fn offsets(client: &StandaloneConsumer, topics: &[String], which: Offset) -> KafkaResult<BTreeMap<String, i64>> {
    let mut request = TopicPartitionList::new();
    topics.iter().try_for_each(|topic| request.add_partition_offset(topic, 0, which))?;
    let (response, mut found) = (client.offsets_for_times(request, REQUEST_TIMEOUT)?, BTreeMap::new());
    for element in response.elements() {
        match (element.error(), element.offset()) {
            (Err(error), _) if error.rdkafka_error_code().is_some_and(is_unavailable) => {}
            (Err(error), _) => return Err(error),
            (Ok(()), Offset::Offset(offset)) => found.extend([(element.topic().to_owned(), offset)]),
            (Ok(()), _) => return Err(KafkaError::OffsetFetch(RDKafkaErrorCode::OffsetNotAvailable)),
        }
    }
    Ok(found)
}

/// Whether a topic has been deleted, or the service may not read it.
fn is_unavailable(code: RDKafkaErrorCode) -> bool {
    use RDKafkaErrorCode::{TopicAuthorizationFailed, UnknownPartition, UnknownTopic, UnknownTopicOrPartition};
    matches!(code, TopicAuthorizationFailed | UnknownPartition | UnknownTopic | UnknownTopicOrPartition)
}

/// Whether this build can never decode a batch, such as one that another application has compressed with zstd.
fn is_undecodable(code: RDKafkaErrorCode) -> bool {
    use RDKafkaErrorCode::{BadCompression, BadMessage, NotImplemented, UnsupportedCompressionType};
    matches!(code, BadCompression | BadMessage | NotImplemented | UnsupportedCompressionType)
}

#[cfg(test)]
mod tests {
    use rdkafka::mocking::MockCluster;
    use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
    use rdkafka::types::{RDKafkaApiKey, RDKafkaRespErr};

    use super::*;
    use crate::client::standalone::for_bulk_reads;

    #[test]
    fn a_changelog_with_an_unsupported_compression_type_is_skipped() {
        let (cluster, topic) = (MockCluster::new(1).unwrap(), "other-changelog");
        cluster.create_topic(topic, 1, 1).unwrap();
        let producer: BaseProducer =
            rdkafka::ClientConfig::new().set("bootstrap.servers", cluster.bootstrap_servers()).create().unwrap();
        producer.send(BaseRecord::<str, str>::to(topic).key("k").payload("v")).unwrap();
        producer.flush(Duration::from_mins(1)).unwrap();
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", cluster.bootstrap_servers()).set("group.id", "shop");
        let reader = HistoryReader::new(&for_bulk_reads(config), &Shutdown::new()).unwrap();
        cluster.request_errors(RDKafkaApiKey::Fetch, &[RDKafkaRespErr::RD_KAFKA_RESP_ERR_UNSUPPORTED_COMPRESSION_TYPE]);
        assert_eq!(reader.records(&[topic.to_owned()], End::Stable), Ok(BTreeMap::new()));
    }
}
