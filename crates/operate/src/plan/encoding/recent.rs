//! Reads the last records of many topics, with a few requests for each broker.
//!
//! Every plan does this for every topic, so it cannot afford the consumer for each topic that `sample` starts.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::time::Duration;

use provision::log::{FetchPosition, LogClient, LogEntry, LogError, LogRecord, Visibility};
use records::internal::SchemaHeader;
use records::partitions::PartitionId;
use topology::ir::Side;

/// The time limit for all topics.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES: i32 = 32 << 20;
/// Enough for a schema id and the indexes of a Protobuf message.
const HEAD_BYTES: usize = 32;

/// How much of a topic is read.
#[derive(Clone, Copy)]
pub(super) struct Depth {
    partitions: usize,
    /// The offsets at the end of each partition. Some of them can be transaction markers.
    offsets: i64,
    partition_bytes: i32,
    /// The partitions in one request. Few of them reach their size limit.
    request_partitions: usize,
}

impl Depth {
    /// Enough to confirm that a topic is as declared.
    pub(super) const SHALLOW: Self =
        Self { partitions: 1, offsets: 2, partition_bytes: 32 << 10, request_partitions: 512 };
    /// Enough to find the newest record.
    pub(super) const FULL: Self =
        Self { partitions: usize::MAX, offsets: 10, partition_bytes: 1 << 20, request_partitions: 128 };
}

/// The last records of each topic that is not known to be empty, oldest first. A topic that cannot be read has none.
pub(super) type RecentRecords = BTreeMap<String, Vec<RecordOutline>>;

/// What a record reveals about its encoding.
pub(super) struct RecordOutline {
    timestamp: Option<i64>,
    key: Option<PayloadOutline>,
    value: Option<PayloadOutline>,
}

/// What a key or a value reveals about its encoding.
pub(super) struct PayloadOutline {
    pub(super) head: Vec<u8>,
    pub(super) length: usize,
    pub(super) is_utf8: bool,
    pub(super) has_id_header: bool,
}

impl RecordOutline {
    fn of(record: &LogRecord<'_>) -> Self {
        let outline = |bytes: &[u8], header: &str| PayloadOutline {
            head: bytes[..bytes.len().min(HEAD_BYTES)].to_vec(),
            length: bytes.len(),
            is_utf8: str::from_utf8(bytes).is_ok(),
            has_id_header: record.headers().any(|(name, _)| name == header.as_bytes()),
        };
        Self {
            timestamp: record.timestamp(),
            key: record.key().map(|bytes| outline(bytes, SchemaHeader::KEY)),
            value: record.value().map(|bytes| outline(bytes, SchemaHeader::VALUE)),
        }
    }

    pub(super) fn payload(&self, side: Side) -> Option<&PayloadOutline> {
        if side == Side::Key { self.key.as_ref() } else { self.value.as_ref() }
    }
}

impl PayloadOutline {
    /// The schema id that it starts with. No schema has id 0, but small numbers start like that.
    pub(super) fn schema_id(&self) -> Option<u32> {
        let [0, id @ ..] = self.head.first_chunk::<5>()? else { return None };
        Some(u32::from_be_bytes(*id)).filter(|id| *id > 0)
    }
}

/// Reads the last records of these topics. Planning must work without the Read ACL, so this never fails.
pub(super) async fn read(client: &LogClient, topics: Vec<String>, depth: Depth) -> RecentRecords {
    let mut recent: RecentRecords = topics.iter().map(|topic| (topic.clone(), Vec::new())).collect();
    if !topics.is_empty() {
        tokio::time::timeout(READ_TIMEOUT, Box::pin(fill(client, &topics, depth, &mut recent))).await.ok();
    }
    for records in recent.values_mut() {
        records.sort_by_key(|record| record.timestamp);
    }
    recent
}

async fn fill(client: &LogClient, topics: &[String], depth: Depth, recent: &mut RecentRecords) -> Result<(), LogError> {
    let mut by_leader: BTreeMap<i32, Vec<PartitionId>> = BTreeMap::new();
    let mut possibly_filled: BTreeMap<String, usize> = BTreeMap::new();
    for (partition, leader) in client.leaders(topics).await? {
        *possibly_filled.entry(partition.0.clone()).or_default() += 1;
        if let Some(leader) = leader {
            by_leader.entry(leader).or_default().push(partition);
        }
    }
    let mut chosen: BTreeMap<String, usize> = BTreeMap::new();
    let mut positions: BTreeMap<i32, Vec<FetchPosition>> = BTreeMap::new();
    for (leader, partitions) in by_leader {
        for (partition, offsets) in bounds(client, leader, partitions).await.unwrap_or_default() {
            if offsets.is_empty() {
                possibly_filled.entry(partition.0).and_modify(|count| *count -= 1);
                continue;
            }
            let count = chosen.entry(partition.0.clone()).or_default();
            *count += 1;
            if *count <= depth.partitions {
                let offset = offsets.start.max(offsets.end - depth.offsets);
                let position = FetchPosition { partition, offset, max_bytes: depth.partition_bytes };
                positions.entry(leader).or_default().push(position);
            }
        }
    }
    recent.retain(|topic, _| possibly_filled.get(topic) != Some(&0));
    for (leader, positions) in positions {
        fetch(client, (leader, &positions), depth, recent).await;
    }
    Ok(())
}

/// The offsets of each partition for which its leader returns them.
async fn bounds(
    client: &LogClient,
    leader: i32,
    partitions: Vec<PartitionId>,
) -> Result<Vec<(PartitionId, Range<i64>)>, LogError> {
    let mut times: Vec<_> = partitions.into_iter().map(|partition| (partition, LogClient::LATEST)).collect();
    let ends = client.offsets(leader, &times, Visibility::Stable).await?;
    for (_, time) in &mut times {
        *time = LogClient::EARLIEST;
    }
    let is_unwritten = ends.iter().all(|end| *end == Ok(0));
    let starts = if is_unwritten { ends.clone() } else { client.offsets(leader, &times, Visibility::Stable).await? };
    let all = times.into_iter().zip(starts).zip(ends);
    Ok(all.filter_map(|(((partition, _), start), end)| Some((partition, start.ok()?..end.ok()?))).collect())
}

async fn fetch(
    client: &LogClient,
    (leader, positions): (i32, &[FetchPosition]),
    depth: Depth,
    recent: &mut RecentRecords,
) {
    for positions in positions.chunks(depth.request_partitions) {
        let Ok(parts) = client.fetch(leader, positions, Visibility::Stable, RESPONSE_BYTES).await else { return };
        for (position, part) in positions.iter().zip(parts) {
            let (Ok(part), Some(records)) = (part, recent.get_mut(&position.partition.0)) else { continue };
            let visited = part.visit(position.offset..position.offset + depth.offsets, &mut |entry| {
                if let LogEntry::Record(record) = entry
                    && !record.is_aborted
                {
                    records.push(RecordOutline::of(&record));
                }
                ControlFlow::Continue(())
            });
            // A corrupt batch counts as unread.
            visited.ok();
        }
    }
}
