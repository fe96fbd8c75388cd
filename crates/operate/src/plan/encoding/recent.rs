//! Reads the last records of many topics, with a few requests for each broker.
//!
//! Every plan does this for every topic, so it cannot afford the consumer for each topic that `sample` starts.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use provision::internal::join_all;
use provision::log::{FetchPosition, LogClient, LogEntry, LogError, LogRecord, Visibility};
use records::internal::SchemaHeader;
use records::partitions::PartitionId;
use schema::internal::CollectMap as _;
use topology::internal::ir::Side;

/// The time limit for all topics.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES: i32 = 32 << 20;
/// The number of brokers that are fetched from at a time, which bounds the memory for responses.
const CONCURRENT_FETCHES: usize = 3;
/// The number of topics whose metadata and offsets are in memory at a time.
const TOPICS_PER_LOOKUP: usize = 2_000;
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

/// Where the last records of topics are.
pub(in crate::operations::plan) struct TopicTails {
    pub(super) client: LogClient,
    depth: Depth,
    empty: BTreeSet<String>,
    by_leader: BTreeMap<i32, Vec<FetchPosition>>,
    /// The leaders that are not asked again, because each attempt can cost a timeout.
    failed: BTreeSet<i32>,
    /// The used part of [`READ_TIMEOUT`].
    elapsed: Duration,
}

/// What a record reveals about its encoding.
pub(super) struct RecordOutline {
    timestamp: Option<i64>,
    /// Orders records with equal timestamps, whichever broker responds first.
    leader: i32,
    pub(super) partition: i32,
    /// Empty for a null key.
    pub(super) key_bytes: Vec<u8>,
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
    fn of(record: &LogRecord<'_>, partition: i32, leader: i32) -> Self {
        let outline = |bytes: &[u8], header: &str| PayloadOutline {
            head: bytes[..bytes.len().min(HEAD_BYTES)].to_vec(),
            length: bytes.len(),
            is_utf8: str::from_utf8(bytes).is_ok(),
            has_id_header: record.headers().any(|(name, _)| name == header.as_bytes()),
        };
        Self {
            timestamp: record.timestamp(),
            leader,
            partition,
            key_bytes: record.key().unwrap_or_default().to_vec(),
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
    TopicTails::locate(client.clone(), &topics, depth).await.read(topics).await
}

impl TopicTails {
    pub(super) async fn locate(client: LogClient, topics: &[String], depth: Depth) -> Self {
        let mut tails = Self {
            client,
            depth,
            empty: BTreeSet::new(),
            by_leader: BTreeMap::new(),
            failed: BTreeSet::new(),
            elapsed: Duration::ZERO,
        };
        tails.look_up(topics).await;
        tails
    }

    async fn look_up(&mut self, topics: &[String]) {
        let started_at = Instant::now();
        let remaining = READ_TIMEOUT.saturating_sub(self.elapsed);
        let lookups = async {
            for topics in topics.chunks(TOPICS_PER_LOOKUP) {
                self.add(topics).await.ok();
            }
            let connections = self.by_leader.keys().map(|leader| self.client.prepare_fetch(*leader)).collect();
            join_all(connections).await;
        };
        tokio::time::timeout(remaining, Box::pin(lookups)).await.ok();
        self.elapsed += started_at.elapsed();
    }

    /// Reads the records of some of the located topics.
    pub(super) async fn read(&mut self, topics: Vec<String>) -> RecentRecords {
        let (mut recent, retriable) = self.read_once(topics).await;
        // A leader or a log start offset may have moved since the lookup.
        let unread: Vec<String> =
            retriable.into_iter().filter(|topic| recent.get(topic).is_some_and(Vec::is_empty)).collect();
        if !unread.is_empty() {
            self.look_up(&unread).await;
            recent.retain(|topic, _| !self.empty.contains(topic));
            recent.extend(self.read_once(unread).await.0);
        }
        recent
    }

    /// Also returns the topics for which a fetch has failed with a retriable error.
    async fn read_once(&mut self, mut topics: Vec<String>) -> (RecentRecords, BTreeSet<String>) {
        let started_at = Instant::now();
        topics.retain(|topic| !self.empty.contains(topic));
        let recent: RecentRecords = topics.into_iter().map(|topic| (topic, Vec::new())).collect_map();
        let mut leaders = Vec::from_iter(std::mem::take(&mut self.by_leader));
        for (_, positions) in &mut leaders {
            positions.retain(|position| recent.contains_key(&position.partition.0));
        }
        let recent = Mutex::new(recent);
        let mut retriable = BTreeSet::new();
        let fetches = async {
            for leaders in leaders.chunks(CONCURRENT_FETCHES) {
                let each = leaders
                    .iter()
                    .map(|(leader, positions)| fetch(&self.client, (*leader, positions), self.depth, &recent))
                    .collect();
                retriable.extend(join_all(each).await.into_iter().flatten());
            }
        };
        tokio::time::timeout(READ_TIMEOUT.saturating_sub(self.elapsed), Box::pin(fetches)).await.ok();
        self.elapsed += started_at.elapsed();
        let mut recent = recent.into_inner().unwrap_or_else(PoisonError::into_inner);
        for records in recent.values_mut() {
            records.sort_by_key(|record| (record.timestamp, record.leader));
        }
        (recent, retriable)
    }

    pub(super) fn has_timed_out(&self) -> bool {
        self.elapsed >= READ_TIMEOUT
    }

    async fn add(&mut self, topics: &[String]) -> Result<(), LogError> {
        let mut by_leader: BTreeMap<i32, Vec<PartitionId>> = BTreeMap::new();
        let mut possibly_filled: BTreeMap<String, usize> = BTreeMap::new();
        for (partition, leader) in self.client.leaders(topics).await? {
            *possibly_filled.entry(partition.0.clone()).or_default() += 1;
            if let Some(leader) = leader.filter(|leader| !self.failed.contains(leader)) {
                by_leader.entry(leader).or_default().push(partition);
            }
        }
        let leaders: Vec<i32> = by_leader.keys().copied().collect();
        let lookups =
            by_leader.into_iter().map(|(leader, partitions)| bounds(&self.client, leader, partitions)).collect();
        let responses = join_all(lookups).await;
        let mut chosen: BTreeMap<String, usize> = BTreeMap::new();
        for (leader, response) in leaders.into_iter().zip(responses) {
            self.failed.extend(response.is_err().then_some(leader));
            for (partition, offsets) in response.unwrap_or_default() {
                if offsets.is_empty() {
                    possibly_filled.entry(partition.0).and_modify(|count| *count -= 1);
                    continue;
                }
                let count = chosen.entry(partition.0.clone()).or_default();
                *count += 1;
                if *count <= self.depth.partitions {
                    let offset = offsets.start.max(offsets.end - self.depth.offsets);
                    let position = FetchPosition { partition, offset, max_bytes: self.depth.partition_bytes };
                    self.by_leader.entry(leader).or_default().push(position);
                }
            }
        }
        self.empty.extend(possibly_filled.into_iter().filter(|(_, count)| *count == 0).map(|(topic, _)| topic));
        Ok(())
    }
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

/// Returns the topics with a retriable error.
async fn fetch(
    client: &LogClient,
    (leader, positions): (i32, &[FetchPosition]),
    depth: Depth,
    recent: &Mutex<RecentRecords>,
) -> Vec<String> {
    let mut retriable = Vec::new();
    for chunk in positions.chunks(depth.request_partitions) {
        let parts = match client.fetch(leader, chunk, Visibility::Stable, RESPONSE_BYTES).await {
            Ok(parts) => parts,
            Err(error) if error.is_permanent() => break,
            Err(_) => return positions.iter().map(|position| position.partition.0.clone()).collect(),
        };
        let mut recent = recent.lock().unwrap_or_else(PoisonError::into_inner);
        for (position, part) in chunk.iter().zip(parts) {
            if part.as_ref().is_err_and(|error| !error.is_permanent()) {
                retriable.push(position.partition.0.clone());
            }
            let (Ok(part), Some(records)) = (part, recent.get_mut(&position.partition.0)) else { continue };
            let visited = part.visit(position.offset..position.offset + depth.offsets, &mut |entry| {
                if let LogEntry::Record(record) = entry
                    && !record.is_aborted
                {
                    records.push(RecordOutline::of(&record, position.partition.1, leader));
                }
                ControlFlow::Continue(())
            });
            // A corrupt batch counts as unread.
            visited.ok();
        }
    }
    retriable
}
