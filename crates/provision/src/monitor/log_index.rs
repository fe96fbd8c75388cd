//! Counts the records in the logs of a cluster, without transaction markers, aborted records and watermark markers.
//!
//! Offsets alone cannot tell a record from a marker or from a gap that compaction left, so the logs are read. All
//! groups share one index, and a range is read once, unless compaction changes it. Reading has a budget; a range that
//! has not been read counts as one record per offset, and its count is marked as an upper bound.
//!
//! * `spans`: the counted ranges of a partition; `batches`: counts the batches of a response.
//! * `packs`: estimates the single records in a repartition topic; `compaction`: notices removed records.
//! * `partition`: decides what to read next; `fetch`: sends the requests within the budget.

mod spans;
mod packs;
mod compaction;
mod batches;
pub(super) mod partition;
mod fetch;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use krafka::admin::{ConfigResource, DescribeConfigsOptions};

use self::compaction::LogSize;
use self::fetch::Budget;
use self::partition::PartitionIndex;
use self::spans::{Spans, distance};
use super::lag::backlog::{Appended, TopicRecords};
use super::layout::{Layout, Partition};
use crate::client::cluster::Cluster;
use crate::client::cluster::offsets::PartitionId;
use crate::client::cluster::ownership_log;

/// A topic is dropped from the index if its offsets have not been listed for this long.
const TOPIC_TTL: Duration = Duration::from_mins(15);

/// How long the cleanup policy is cached, for a topic on which a group has lag and for any other.
const BACKLOG_POLICY_TTL: Duration = Duration::from_mins(1);
const POLICY_TTL: Duration = Duration::from_mins(10);

/// The most topics whose cleanup policy one poll requests.
const POLICIES_PER_POLL: usize = 500;

const CLEANUP_POLICY: &str = "cleanup.policy";

/// What is known about the logs of a cluster.
#[derive(Debug, Default)]
pub(crate) struct LogIndex {
    topics: BTreeMap<Arc<str>, Box<TopicIndex>>,
    budget: Budget,
    counts_watermarks: bool,
}

#[derive(Debug)]
struct TopicIndex {
    /// All zeros if the cluster has no topic ids.
    id: [u8; 16],
    is_internal: bool,
    /// By partition number.
    partitions: Vec<PartitionIndex>,
    listed_at: Instant,
    /// Whether the topic is known not to be compacted, and when that was requested.
    policy: Option<(bool, Instant)>,
    cleanup_policy: Option<Arc<str>>,
    appended: Appended,
}

impl TopicIndex {
    fn is_compacted(&self) -> bool {
        self.policy.is_none_or(|(is_uncompacted, _)| !is_uncompacted)
    }
}

/// When offsets were requested.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ListingTime {
    instant: Instant,
    /// In milliseconds since 1970.
    pub(crate) at_ms: u64,
}

impl ListingTime {
    pub(crate) fn now() -> Self {
        Self { instant: Instant::now(), at_ms: ownership_log::now().unsigned_abs() }
    }
}

/// The offsets and sizes of all partitions, copied from a [`Layout`].
#[derive(Debug)]
pub(crate) struct LogBounds {
    time: ListingTime,
    topics: Vec<(Box<str>, Box<[PartitionBounds]>)>,
}

#[derive(Debug)]
struct PartitionBounds {
    start: Option<i64>,
    end: Option<i64>,
    /// The size of all replicas together; 0 if the leader does not report it.
    bytes: u64,
    in_sync_replicas: u64,
}

impl LogBounds {
    pub(crate) fn new(layout: &Layout, time: ListingTime) -> Self {
        let reporting = layout.brokers.iter().filter(|broker| !broker.folders.is_empty());
        let reporting: Vec<_> = reporting.map(|broker| Some(broker.id)).collect();
        let bounds = |partition: &Partition| PartitionBounds {
            start: partition.first,
            end: partition.end,
            bytes: if reporting.contains(&partition.leader) { partition.bytes } else { 0 },
            in_sync_replicas: partition.in_sync.len().max(1) as u64,
        };
        let topics = layout
            .topics
            .iter()
            .map(|(name, partitions)| (name.as_str().into(), partitions.iter().map(bounds).collect()));
        Self { time, topics: topics.collect() }
    }
}

impl LogIndex {
    /// An index in which watermark markers are records. They can close windows, so a drain must wait for them.
    pub(crate) fn with_watermarks() -> Self {
        Self { counts_watermarks: true, ..Self::default() }
    }

    /// Adds the offsets of all topics, unless later ones are known, and drops the topics that no longer exist.
    pub(crate) fn add_bounds(&mut self, cluster: &Cluster, LogBounds { time, topics }: LogBounds) {
        let at = Instant::now();
        for (name, bounds) in topics {
            let topic = self.topic(cluster, &name, bounds.len(), time);
            let is_latest = topic.listed_at == time.instant;
            let is_compacted = topic.is_compacted();
            for (index, bounds) in topic.partitions.iter_mut().zip(bounds) {
                let PartitionBounds { start, end, bytes, in_sync_replicas } = bounds;
                let filled = end.filter(|_| is_compacted && start < end);
                index.set_size(filled.map(|end| LogSize { end, bytes, in_sync_replicas, at }));
                if is_latest {
                    index.set_end(end);
                }
                index.start = if is_latest { start } else { index.start.max(start) };
                let offsets = start.zip(end).map(|(start, end)| distance(start, end));
                if let Some(size) = offsets
                    .and_then(|offsets| (bytes / in_sync_replicas).checked_div(offsets))
                    .filter(|_| index.spans.is_empty())
                {
                    index.bytes_per_offset = size;
                }
            }
        }
        self.topics.retain(|_, topic| topic.listed_at >= time.instant);
    }

    /// Starts a poll with these end offsets. A partition of a listed topic that has none is unavailable.
    pub(crate) fn add_ends(&mut self, cluster: &Cluster, ends: &BTreeMap<PartitionId, i64>, time: ListingTime) {
        self.topics.retain(|_, topic| topic.listed_at + TOPIC_TTL > time.instant);
        let ends: Vec<_> = ends.iter().map(|((topic, number), end)| (topic.as_str(), *number, *end)).collect();
        for ends in ends.chunk_by(|one, other| one.0 == other.0) {
            let count = usize::try_from(ends[ends.len() - 1].1).map_or(0, |last| last + 1);
            for (number, index) in (0..).zip(&mut self.topic(cluster, ends[0].0, count, time).partitions) {
                index.set_end(ends.binary_search_by_key(&number, |entry| entry.1).ok().map(|found| ends[found].2));
            }
        }
    }

    /// Reads what the positions of the groups and the counts of the topics need, as far as the budget allows.
    pub(crate) async fn read(&mut self, cluster: &Cluster, now: Instant) {
        self.update_policies(cluster, now).await;
        self.partitions_mut().for_each(|index| index.stable = None);
        self.fetch_missing(cluster, now).await;
        self.partitions_mut().for_each(PartitionIndex::check_size);
    }

    /// Ends a poll, and returns the record counts of all topics.
    pub(crate) fn finish(&mut self, now: Instant) -> BTreeMap<Arc<str>, TopicRecords> {
        let records = |(name, topic): (&Arc<str>, &mut Box<TopicIndex>)| {
            let partitions: Box<[_]> = topic.partitions.iter().map(|index| index.records(now)).collect();
            topic.partitions.iter_mut().for_each(|index| index.finish(&mut topic.appended, now));
            let end: Option<i64> = topic.partitions.iter().map(|index| index.end).sum();
            let appended = end.map(|end| Appended { end, ..topic.appended });
            let (at_ms, cleanup_policy) = (topic.appended.at_ms, topic.cleanup_policy.clone());
            (Arc::clone(name), TopicRecords { partitions, appended, at_ms, cleanup_policy })
        };
        self.topics.iter_mut().map(records).collect()
    }

    pub(crate) fn partition(&self, topic: &str, partition: i32) -> Option<&PartitionIndex> {
        self.topics.get(topic)?.partitions.get(usize::try_from(partition).ok()?)
    }

    pub(crate) fn partition_mut(&mut self, topic: &str, partition: i32) -> Option<&mut PartitionIndex> {
        self.topics.get_mut(topic)?.partitions.get_mut(usize::try_from(partition).ok()?)
    }

    pub(crate) fn partitions_mut(&mut self) -> impl Iterator<Item = &mut PartitionIndex> {
        self.topics.values_mut().flat_map(|topic| &mut topic.partitions)
    }

    /// The entry of a topic that was listed at `time`, with at least `count` partitions. A recreated topic starts empty.
    fn topic(&mut self, cluster: &Cluster, name: &str, count: usize, time: ListingTime) -> &mut TopicIndex {
        let metadata = krafka::__private::kafka_metadata(&cluster.kafka).topic_arc(name);
        let is_same = |topic: &TopicIndex| metadata.as_ref().is_none_or(|metadata| metadata.topic_id == topic.id);
        if !self.topics.get(name).is_some_and(|topic| is_same(topic)) {
            let (id, is_internal) =
                metadata.as_ref().map_or_else(Default::default, |topic| (topic.topic_id, topic.is_internal));
            let (partitions, appended) = (Vec::new(), Appended::default());
            self.topics.insert(
                name.into(),
                Box::new(TopicIndex {
                    id,
                    is_internal,
                    partitions,
                    listed_at: time.instant,
                    policy: None,
                    cleanup_policy: None,
                    appended,
                }),
            );
        }
        let topic = self.topics.get_mut(name).expect("it was inserted");
        let count = count.max(metadata.as_ref().map_or(topic.partitions.len(), |metadata| metadata.partition_count()));
        topic.partitions.reserve_exact(count.saturating_sub(topic.partitions.len()));
        topic.partitions.resize_with(count, || {
            let mut index = PartitionIndex::of_topic(name);
            index.skips_watermarks &= !self.counts_watermarks;
            index
        });
        for info in
            metadata.iter().flat_map(|metadata| metadata.partitions_iter()).filter(|info| info.leader_epoch >= 0)
        {
            if let Some(index) =
                usize::try_from(info.partition).ok().and_then(|number| topic.partitions.get_mut(number))
            {
                index.set_leader_epoch(info.leader_epoch);
            }
        }
        if time.instant >= topic.listed_at {
            (topic.listed_at, topic.appended.at_ms) = (time.instant, time.at_ms);
        }
        topic
    }

    /// Finds out which topics are compacted, the counted ones first. One whose configuration is hidden counts as compacted.
    async fn update_policies(&mut self, cluster: &Cluster, now: Instant) {
        let is_due = |topic: &TopicIndex| {
            let has_lag =
                |index: &PartitionIndex| index.positions.iter().any(|position| Some(position.offset) < index.end);
            let ttl = if topic.partitions.iter().any(has_lag) { BACKLOG_POLICY_TTL } else { POLICY_TTL };
            topic.policy.is_none_or(|(_, at)| now >= at + ttl)
        };
        let mut due: Vec<_> = self.topics.iter_mut().filter(|(_, topic)| is_due(topic)).collect();
        due.sort_by_cached_key(|(_, topic)| {
            (topic.partitions.iter().all(|index| index.spans.is_empty()), topic.policy.map(|(_, at)| at))
        });
        due.truncate(POLICIES_PER_POLL);
        if !due.is_empty() {
            let options = DescribeConfigsOptions::default().config_names(vec![CLEANUP_POLICY.to_owned()]);
            let resources: Vec<_> = due.iter().map(|(name, _)| ConfigResource::topic(name.to_string())).collect();
            let request =
                tokio::time::timeout(cluster.timeouts.request, cluster.admin.describe_configs(resources, options));
            let mut responses = request.await.ok().and_then(Result::ok).unwrap_or_default();
            for (name, topic) in due {
                let entries = responses.remove(&ConfigResource::topic(name.to_string())).and_then(Result::ok);
                let policy = entries
                    .into_iter()
                    .flatten()
                    .find(|entry| entry.name == CLEANUP_POLICY)
                    .and_then(|entry| entry.value);
                topic.cleanup_policy = policy.as_deref().map(Arc::from).or(topic.cleanup_policy.take());
                let was_uncompacted = topic.policy.map(|(is_uncompacted, _)| is_uncompacted);
                let is_uncompacted =
                    policy.map(|policy| !policy.contains("compact")).or(was_uncompacted).unwrap_or(false);
                if is_uncompacted && was_uncompacted == Some(false) {
                    topic.partitions.iter_mut().for_each(|index| index.spans = Spans::default());
                }
                topic.policy = Some((is_uncompacted, now));
            }
        }
        for topic in self.topics.values_mut() {
            let is_compacted = topic.is_compacted();
            topic.partitions.iter_mut().for_each(|index| index.is_compacted = is_compacted);
        }
    }
}

#[cfg(test)]
mod tests;
