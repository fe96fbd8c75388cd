//! Fetches the parts of logs that the index lacks, within a budget.
//!
//! One request carries many partitions. The budget limits both the bytes and the partition reads, because brokers pay
//! for each. What does not fit is left to later polls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use krafka::BrokerId;

use super::LogIndex;
use super::partition::{PartitionIndex, Purpose, Read};
use crate::client::cluster::Cluster;
use crate::client::log::requests::{FetchLimits, fetch};
use crate::client::log::{FetchPosition, Fetched, LogError, Visibility};
use crate::monitor::lag::backlog::ReadProblem;

/// What the budget gains each second, and the most that it holds.
const RATE: Allowance = Allowance { bytes: 1024 * 1024, reads: 50 };
const BURST: Allowance = Allowance { bytes: 32 * 1024 * 1024, reads: 2_000 };

/// The limits of one request. A leader exceeds the size only to return a single larger batch.
const REQUEST_BYTES: u64 = 1024 * 1024;
const REQUEST_PARTITIONS: usize = 250;

/// A poll starts no request after it has read for this long.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The parts of a response, in the order of its reads.
type Parts = Vec<Result<Fetched, LogError>>;

/// An amount of reading. It is negative after a batch that was larger than the budget.
#[derive(Clone, Copy, Debug, Default)]
struct Allowance {
    bytes: i64,
    reads: i64,
}

impl Allowance {
    fn exceeds(self, reserve: Self) -> bool {
        self.bytes > reserve.bytes && self.reads > reserve.reads
    }

    fn half(self) -> Self {
        Self { bytes: self.bytes.max(0) / 2, reads: self.reads.max(0) / 2 }
    }

    fn spend(&mut self, bytes: u64) {
        (self.bytes, self.reads) = (self.bytes.saturating_sub_unsigned(bytes), self.reads - 1);
    }
}

/// A token bucket for reading.
#[derive(Debug)]
pub(super) struct Budget {
    left: Allowance,
    filled_at: Instant,
}

impl Default for Budget {
    fn default() -> Self {
        Self { left: BURST, filled_at: Instant::now() }
    }
}

impl Budget {
    fn refill(&mut self, now: Instant) {
        let elapsed = i64::try_from(now.duration_since(self.filled_at).as_millis()).unwrap_or(i64::MAX);
        let add = |left: i64, rate: i64, most: i64| most.min(left + rate.saturating_mul(elapsed) / 1000);
        self.left.bytes = add(self.left.bytes, RATE.bytes, BURST.bytes);
        self.left.reads = add(self.left.reads, RATE.reads, BURST.reads);
        self.filled_at = now;
    }

    /// What a purpose must leave to the others.
    fn reserve(&self, purpose: Purpose) -> Allowance {
        match purpose {
            Purpose::NextRecord => Allowance::default(),
            Purpose::Rate => self.left.half(),
            Purpose::Backlog => self.left.half().half(),
            // Totals only get reads that the other purposes have not needed for a while.
            Purpose::Total => Allowance { reads: BURST.half().reads, ..self.left.half() },
        }
    }
}

/// A read of a partition.
#[derive(Clone, Debug)]
struct Wanted {
    topic: Arc<str>,
    partition: i32,
    read: Read,
}

impl LogIndex {
    /// Reads the logs for each purpose in turn, until nothing is missing or the budget is spent.
    pub(super) async fn fetch_missing(&mut self, cluster: &Cluster, now: Instant) {
        self.budget.refill(now);
        let (deadline, mut failed) = (Instant::now() + READ_TIMEOUT, BTreeSet::new());
        for purpose in [Purpose::NextRecord, Purpose::Rate, Purpose::Backlog, Purpose::Total] {
            let (reserve, mut wanted) = (self.budget.reserve(purpose), self.wanted(purpose, now));
            while !wanted.is_empty() && self.budget.left.exceeds(reserve) && Instant::now() < deadline {
                wanted.sort_by_key(|wanted| wanted.read.order);
                let round = take_affordable(&mut wanted, self.budget.left, reserve);
                for (leader, mut reads) in requests(cluster, &round) {
                    if Instant::now() >= deadline || !self.budget.left.exceeds(reserve) {
                        break;
                    }
                    reads.sort_by(|one, other| one.topic.cmp(&other.topic));
                    let response = match leader.filter(|leader| !failed.contains(leader)) {
                        Some(leader) => cluster.fetch(leader, &reads).await,
                        None => None,
                    };
                    failed.extend(leader.filter(|_| response.is_none()));
                    self.add_response(&reads, response, now);
                }
                wanted.extend(round.into_iter().filter_map(|done| {
                    Some(Wanted { read: self.partition(&done.topic, done.partition)?.next_read(purpose, now)?, ..done })
                }));
            }
        }
    }

    fn wanted(&self, purpose: Purpose, now: Instant) -> Vec<Wanted> {
        // Kafka's own topics are compacted and busy, and their record counts are of no interest.
        let topics = self.topics.iter().filter(|(_, topic)| !(topic.is_internal && purpose == Purpose::Total));
        let wanted = topics.flat_map(|(name, topic)| {
            (0..).zip(&topic.partitions).filter_map(move |(partition, index)| {
                Some(Wanted { read: index.next_read(purpose, now)?, topic: Arc::clone(name), partition })
            })
        });
        wanted.collect()
    }

    fn add_response(&mut self, reads: &[Wanted], response: Option<Parts>, now: Instant) {
        let total: u64 = response.iter().flatten().flatten().map(Fetched::size).sum();
        let (mut parts, mut starved) = (response.into_iter().flatten(), Vec::new());
        for Wanted { topic, partition, read } in reads {
            let part = match parts.next() {
                Some(Ok(part)) => Ok(part),
                Some(Err(LogError::Unauthorized)) => Err(ReadProblem::Unauthorized),
                _ => Err(ReadProblem::Unavailable),
            };
            self.budget.left.spend(part.as_ref().map_or(0, Fetched::size));
            let Some(index) = self.partition_mut(topic, *partition) else { continue };
            match part.and_then(|part| add_part(index, read.offset, part, now)) {
                Ok(true) => {}
                Ok(false) => starved.push((topic, *partition, read.max_bytes)),
                Err(problem) => index.failure = Some((problem, now)),
            }
        }
        // A leader returns at least one whole batch if it has any, so the others are worth asking for again.
        let has_progress = total > 0 && starved.len() < reads.len();
        for (topic, partition, max_bytes) in starved {
            let Some(index) = self.partition_mut(topic, partition) else { continue };
            if !has_progress {
                index.failure = Some((ReadProblem::Unavailable, now));
            } else if total + max_bytes <= REQUEST_BYTES {
                index.min_read_bytes = REQUEST_BYTES.min(max_bytes * 4);
            }
        }
    }
}

/// Adds a partition's part of a response. Returns false if records are missing from it.
fn add_part(index: &mut PartitionIndex, offset: i64, part: Fetched, now: Instant) -> Result<bool, ReadProblem> {
    (index.failure, index.stable) = (None, part.has_stable.then_some(part.stable));
    Ok(offset >= index.readable_end() || index.add(offset, part, now)?)
}

/// Removes the leading reads that the budget is expected to cover; at least one.
fn take_affordable(wanted: &mut Vec<Wanted>, mut left: Allowance, reserve: Allowance) -> Vec<Wanted> {
    let fits = |wanted: &&Wanted| {
        let fits = left.exceeds(reserve);
        left.spend(wanted.read.expected_bytes);
        fits
    };
    let count = wanted.iter().take_while(fits).count();
    wanted.drain(..count).collect()
}

/// Divides reads into requests, each with its leader if there is one.
fn requests(cluster: &Cluster, reads: &[Wanted]) -> Vec<(Option<BrokerId>, Vec<Wanted>)> {
    let metadata = krafka::__private::kafka_metadata(&cluster.kafka);
    let (mut requests, mut open) = (Vec::<(Option<BrokerId>, Vec<Wanted>)>::new(), BTreeMap::new());
    for wanted in reads {
        let leader = metadata.leader(&wanted.topic, wanted.partition);
        let (index, bytes) = open.entry(leader).or_insert_with(|| {
            requests.push((leader, Vec::new()));
            (requests.len() - 1, 0)
        });
        requests[*index].1.push(wanted.clone());
        *bytes += wanted.read.expected_bytes;
        if *bytes >= REQUEST_BYTES || requests[*index].1.len() >= REQUEST_PARTITIONS {
            open.remove(&leader);
        }
    }
    requests
}

impl Cluster {
    /// Sends one Fetch request, which the leader answers without waiting for new records.
    async fn fetch(&self, leader: BrokerId, reads: &[Wanted]) -> Option<Parts> {
        let limit = |bytes: u64| i32::try_from(bytes).unwrap_or(i32::MAX);
        let position = |Wanted { topic, partition, read }: &Wanted| FetchPosition {
            partition: (topic.to_string(), *partition),
            offset: read.offset,
            max_bytes: limit(read.max_bytes),
        };
        let positions: Vec<_> = reads.iter().map(position).collect();
        let limits = FetchLimits {
            visibility: Visibility::Stable,
            max_bytes: limit(REQUEST_BYTES),
            timeout: self.timeouts.request,
        };
        let connection = krafka::__private::kafka_metadata(&self.kafka).get_broker_connection(leader).await.ok()?;
        fetch(&connection, &positions, limits).await.ok()
    }
}
