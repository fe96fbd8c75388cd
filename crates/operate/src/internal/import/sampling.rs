//! Samples the oldest and the newest committed records of every partition.
//!
//! It sends plain Fetch requests, each for many partitions, so it needs no consumer group, and a topic that it may not
//! read does not affect the others.

use std::collections::{BTreeMap, VecDeque};
use std::ops::{ControlFlow, Range};
use std::time::Duration;

use provision::Connection;
use provision::log::{FetchPosition, Fetched, LogClient, LogEntry, LogError, Visibility};
use records::partitions::PartitionId;
use schema::internal::CollectMap as _;
use topology::import::FoundTopic;
use topology::import::internal::{Catalog, TopicSample};
use topology::internal::ir::Side;

use super::writers::{Classifier, SchemaIndex};
use crate::operations::context::key_placement::add_placement;

/// The values that are sampled at each end of a topic, and the size of a fetch. Its partitions share both.
const TOPIC_VALUES: i64 = 1000;
const TOPIC_BYTES: i32 = 256 << 10;

/// The smallest share of a partition.
const MIN_VALUES: i64 = 20;
const MIN_BYTES: i32 = 16 << 10;

/// The last offsets of a partition are read separately, so that large records before them do not use up the fetches.
const NEWEST_OFFSETS: i64 = 8;

/// The fetches for a range of offsets, and how many it gets while it has only tombstones, markers and aborted records.
const FETCHES: u32 = 2;
const FETCHES_WITHOUT_VALUE: u32 = 32;

const REQUEST_PARTITIONS: usize = 200;
const RESPONSE_BYTES: i32 = 4 << 20;

/// The topics that are read together, which bounds the parsed schemas in memory.
const BATCH_TOPICS: usize = 1000;

const ATTEMPTS: u32 = 4;
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// How many consecutive responses may be empty because of a fetch quota.
const MAX_THROTTLED: u32 = 10;

/// Samples these topics. A topic that cannot be read has the reason in its sample.
pub async fn sample(
    connection: &Connection,
    topics: &BTreeMap<String, FoundTopic>,
    catalog: &Catalog,
) -> BTreeMap<String, TopicSample> {
    let client = LogClient::new(connection);
    let index = SchemaIndex::new(catalog);
    let names: Vec<String> = topics.keys().cloned().collect();
    let mut samples = names.iter().map(|name| (name.clone(), TopicSample::default())).collect_map();
    for names in names.chunks(BATCH_TOPICS) {
        let classifier = Classifier::new(&index);
        let mut batch = Batch { client: &client, topics, classifier, samples: &mut samples, failed: BTreeMap::new() };
        Box::pin(batch.read(names)).await;
    }
    samples
}

/// The state of reading some topics.
struct Batch<'a> {
    client: &'a LogClient,
    topics: &'a BTreeMap<String, FoundTopic>,
    classifier: Classifier<'a>,
    samples: &'a mut BTreeMap<String, TopicSample>,
    failed: BTreeMap<PartitionId, LogError>,
}

/// What remains to be read of a partition.
struct PartitionScan {
    partition: PartitionId,
    /// The ranges of offsets, of which the last is being read.
    ranges: Vec<Range<i64>>,
    max_values: i64,
    max_bytes: i32,
    /// The fetches and the values of the current range.
    fetches: u32,
    values: i64,
}

impl Batch<'_> {
    async fn read(&mut self, names: &[String]) {
        let mut pending = Vec::new();
        for name in names {
            pending.extend((0..self.topics[name].partitions.cast_signed()).map(|number| (name.clone(), number)));
        }
        for attempt in 1..=ATTEMPTS {
            self.read_partitions(names, std::mem::take(&mut pending)).await;
            for (partition, error) in std::mem::take(&mut self.failed) {
                if error.is_permanent() || attempt == ATTEMPTS {
                    self.samples.entry(partition.0).or_default().failure = Some(error.to_string());
                } else {
                    pending.push(partition);
                }
            }
            if pending.is_empty() {
                return;
            }
            tokio::time::sleep(RETRY_BACKOFF * attempt).await;
        }
    }

    async fn read_partitions(&mut self, names: &[String], partitions: Vec<PartitionId>) {
        let leaders = match self.client.leaders(names).await {
            Ok(leaders) => leaders,
            Err(error) => return self.fail(partitions, &error),
        };
        let mut by_leader: BTreeMap<i32, Vec<PartitionId>> = BTreeMap::new();
        for partition in partitions {
            match leaders.get(&partition).copied().flatten() {
                Some(leader) => by_leader.entry(leader).or_default().push(partition),
                None => self.fail([partition], &LogError::Unavailable("a partition has no leader".to_owned())),
            }
        }
        for (leader, partitions) in by_leader {
            let mut ends = self.offsets(leader, partitions, LogClient::LATEST).await;
            ends.retain(|_, end| *end > 0);
            let starts = self.offsets(leader, ends.keys().cloned().collect(), LogClient::EARLIEST).await;
            let scans =
                starts.into_iter().map(|(id, start)| PartitionScan::new(start..ends[&id], &self.topics[&id.0], id));
            let scans = scans.filter(|scan| !scan.ranges.is_empty()).collect();
            self.fetch(leader, scans).await;
        }
    }

    async fn offsets(&mut self, leader: i32, partitions: Vec<PartitionId>, time: i64) -> BTreeMap<PartitionId, i64> {
        let mut offsets = BTreeMap::new();
        if partitions.is_empty() {
            return offsets;
        }
        let times: Vec<_> = partitions.into_iter().map(|partition| (partition, time)).collect();
        let results = self.client.offsets(leader, &times, Visibility::Stable).await;
        let results = results.unwrap_or_else(|error| vec![Err(error); times.len()]);
        for ((partition, _), result) in times.into_iter().zip(results) {
            match result {
                Ok(offset) => offsets.extend([(partition, offset)]),
                Err(error) => self.fail([partition], &error),
            }
        }
        offsets
    }

    async fn fetch(&mut self, leader: i32, mut queue: VecDeque<PartitionScan>) {
        let mut throttled = 0;
        while !queue.is_empty() {
            let positions: Vec<_> = queue.iter().take(REQUEST_PARTITIONS).map(PartitionScan::position).collect();
            let results = match self.client.fetch(leader, &positions, Visibility::Stable, RESPONSE_BYTES).await {
                Ok(results) => results,
                Err(LogError::Throttled) if throttled < MAX_THROTTLED => {
                    throttled += 1;
                    continue;
                }
                Err(error) => return self.fail(queue.into_iter().map(|scan| scan.partition), &error),
            };
            throttled = 0;
            // Only the first partition with records is sure to get a whole batch.
            let mut is_first = true;
            for (result, position) in results.into_iter().zip(positions) {
                let mut scan = queue.pop_front().expect("each position has a scan");
                match result.and_then(|fetched| self.visit(&mut scan, fetched)) {
                    Err(error) => {
                        self.fail([scan.partition], &error);
                        continue;
                    }
                    Ok(next) if next > position.offset => {
                        is_first = false;
                        self.samples.entry(position.partition.0).or_default().is_partial |= scan.advance(next);
                    }
                    Ok(_) if is_first => scan.finish_range(),
                    Ok(_) => scan.max_bytes = RESPONSE_BYTES.min(scan.max_bytes * 2),
                }
                queue.extend(Some(scan).filter(|scan| !scan.ranges.is_empty()));
            }
        }
    }

    /// Adds fetched records to the sample, and returns the offset after them.
    fn visit(&mut self, scan: &mut PartitionScan, fetched: Fetched) -> Result<i64, LogError> {
        let sample = self.samples.entry(scan.partition.0.clone()).or_default();
        let count = self.topics[&scan.partition.0].partitions.cast_signed();
        let range = scan.range();
        let mut next = range.start;
        fetched.visit(range, &mut |entry| {
            next = match &entry {
                LogEntry::Record(record) => record.offset + 1,
                LogEntry::Marker(offset) => offset + 1,
                LogEntry::Compacted(offsets) => offsets.end,
            };
            if let LogEntry::Record(record) = entry
                && !record.is_aborted
            {
                self.classifier.add(&scan.partition, &record, Side::Key, &mut sample.keys);
                self.classifier.add(&scan.partition, &record, Side::Value, &mut sample.values);
                if let Some(key) = record.key() {
                    add_placement(key, scan.partition.1, count, &mut sample.placement);
                }
                sample.codecs.extend(record.codec());
                let type_headers = TopicSample::TYPE_HEADERS.into_iter().zip(&mut sample.type_headers);
                for (name, seen) in type_headers.filter(|_| record.value().is_some()) {
                    let last = record.headers().filter(|(key, _)| *key == name.as_bytes()).last();
                    seen.add(last.and_then(|(_, value)| value));
                }
                scan.values += i64::from(record.value().is_some());
            }
            if scan.values < scan.max_values { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        Ok(next)
    }

    fn fail(&mut self, partitions: impl IntoIterator<Item = PartitionId>, error: &LogError) {
        self.failed.extend(partitions.into_iter().map(|partition| (partition, error.clone())));
    }
}

impl PartitionScan {
    fn new(log: Range<i64>, topic: &FoundTopic, partition: PartitionId) -> Self {
        let max_values = MIN_VALUES.max(TOPIC_VALUES / i64::from(topic.partitions));
        let max_bytes = MIN_BYTES.max(TOPIC_BYTES / topic.partitions.cast_signed());
        let recent = log.start.max(log.end - max_values);
        let newest = log.start.max(log.end - NEWEST_OFFSETS);
        let mut ranges = vec![log.start..recent, recent..newest, newest..log.end];
        ranges.retain(|range| !range.is_empty());
        Self { partition, ranges, max_values, max_bytes, fetches: 0, values: 0 }
    }

    fn range(&self) -> Range<i64> {
        self.ranges.last().cloned().expect("a finished scan is dropped")
    }

    fn position(&self) -> FetchPosition {
        FetchPosition { partition: self.partition.clone(), offset: self.range().start, max_bytes: self.max_bytes }
    }

    /// Continues at an offset, or with the next range. Returns whether that skips offsets.
    fn advance(&mut self, next: i64) -> bool {
        let rest = next..self.range().end;
        self.fetches += 1;
        let max_fetches = if self.values == 0 { FETCHES_WITHOUT_VALUE } else { FETCHES };
        if rest.is_empty() || self.fetches >= max_fetches || self.values >= self.max_values {
            self.finish_range();
            return !rest.is_empty();
        }
        self.ranges.pop();
        self.ranges.push(rest);
        false
    }

    fn finish_range(&mut self) {
        self.ranges.pop();
        self.fetches = 0;
        self.values = 0;
    }
}
