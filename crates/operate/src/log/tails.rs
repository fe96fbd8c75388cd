//! Reads the newest records of many topics, with a few requests to each broker. No record is read twice.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use provision::Connection;
use provision::log::{FetchPosition, LogClient, LogEntry, LogError, LogRecord, Visibility};
use records::partitions::PartitionId;
use schema::internal::CollectMap as _;

const PARTITION_BYTES: i32 = 1 << 20;
const RESPONSE_BYTES: i32 = 8 << 20;

/// Receives a record with the name of its topic.
type Visitor<'v> = &'v mut (dyn FnMut(&str, &LogRecord<'_>) + Send);

pub(crate) struct Tails {
    client: LogClient,
    /// The next offset to read.
    positions: BTreeMap<PartitionId, i64>,
}

impl Tails {
    pub(crate) fn new(connection: &Connection) -> Self {
        Self { client: LogClient::new(connection), positions: BTreeMap::new() }
    }

    /// Visits the new records among the last `count` of each partition. Returns the topics that have ever had a record
    /// and were read to their end.
    pub(crate) async fn read(&mut self, topics: BTreeSet<String>, count: i64, each: Visitor<'_>) -> BTreeSet<String> {
        if topics.is_empty() {
            return topics;
        }
        let leaders = self.client.leaders(&Vec::from_iter(topics)).await.unwrap_or_default();
        let mut by_leader: BTreeMap<i32, Vec<PartitionId>> = BTreeMap::new();
        for (partition, leader) in &leaders {
            if let Some(leader) = leader {
                by_leader.entry(*leader).or_default().push(partition.clone());
            }
        }
        let mut ends = BTreeMap::new();
        for (leader, partitions) in by_leader {
            let mut ranges = self.unread(leader, partitions, count).await.unwrap_or_default();
            while self.fetch(leader, &mut ranges, each).await {}
            ends.extend(ranges.into_iter().filter(|(_, range)| range.is_empty()).map(|(id, range)| (id, range.end)));
        }
        let mut read: BTreeSet<String> = ends.iter().filter(|(_, end)| **end > 0).map(|(id, _)| id.0.clone()).collect();
        for (topic, _) in leaders.keys().filter(|partition| !ends.contains_key(*partition)) {
            read.remove(topic);
        }
        read
    }

    async fn unread(
        &self,
        leader: i32,
        partitions: Vec<PartitionId>,
        count: i64,
    ) -> Result<BTreeMap<PartitionId, Range<i64>>, LogError> {
        let [earliest, latest] = [LogClient::EARLIEST, LogClient::LATEST]
            .map(|time| partitions.iter().map(|partition| (partition.clone(), time)).collect::<Vec<_>>());
        let starts = self.client.offsets(leader, &earliest, Visibility::All).await?;
        let ends = self.client.offsets(leader, &latest, Visibility::All).await?;
        let ranges = partitions.into_iter().zip(starts).zip(ends).filter_map(|((partition, start), end)| {
            let end = end.ok()?;
            // A position beyond the end is that of a topic that was recreated.
            let position = self.positions.get(&partition).copied().filter(|position| *position <= end);
            Some((partition, start.ok()?.max(end - count).max(position.unwrap_or(0))..end))
        });
        Ok(ranges.collect_map())
    }

    /// Fetches once, and returns whether any range has become shorter.
    async fn fetch(&mut self, leader: i32, ranges: &mut BTreeMap<PartitionId, Range<i64>>, each: Visitor<'_>) -> bool {
        let open: Vec<_> = ranges.iter_mut().filter(|(_, range)| range.start < range.end).collect();
        let positions: Vec<FetchPosition> = open
            .iter()
            .map(|(id, range)| FetchPosition {
                partition: (*id).clone(),
                offset: range.start,
                max_bytes: PARTITION_BYTES,
            })
            .collect();
        if positions.is_empty() {
            return false;
        }
        let responses = self.client.fetch(leader, &positions, Visibility::All, RESPONSE_BYTES).await;
        let mut has_advanced = false;
        for ((partition, range), fetched) in open.into_iter().zip(responses.unwrap_or_default()) {
            let Ok(fetched) = fetched else { continue };
            let start = range.start;
            let visited = fetched.visit(start..range.end, &mut |entry| {
                range.start = match entry {
                    LogEntry::Record(record) => {
                        each(&partition.0, &record);
                        record.offset + 1
                    }
                    LogEntry::Marker(offset) => offset + 1,
                    LogEntry::Compacted(offsets) => offsets.end,
                };
                ControlFlow::Continue(())
            });
            has_advanced |= visited.is_ok() && range.start > start;
            self.positions.insert(partition.clone(), range.start);
        }
        has_advanced
    }
}
