//! Reads windows of offsets from partitions, and records every offset that it does not deliver.
//!
//! Searches and live tails read through this module, and other readers use its lookup, so all of them report the same
//! omissions. Each leader has one request in flight, and a slow or failed one delays only its own partitions.
//!
//! * `partition`: the position and the omissions of one partition; `lookup`: the offsets that a request selects.
//! * `epochs`: detects truncation under a live tail; `reader`: the scan of a tail.

mod partition;
mod lookup;
mod epochs;
mod reader;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};
use std::time::{Duration, Instant};

use monitoring::omission::{Omission, OmissionReason, OmittedOffsets};
use monitoring::search::{Isolation, TransactionState};
use provision::log::{FetchPosition, Fetched, Leaders, LogClient, LogError, LogRecord, Visibility};
use records::headers::Header;
use records::partitions::PartitionId;
use records::{Place, Record};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

pub(crate) use self::lookup::{Selection, look_up};
pub(crate) use self::partition::{PartitionScan, omitted};
pub(crate) use self::reader::{Extent, TopicReader};

/// The size limit of all responses in flight together, and the lowest limit of one.
const TOTAL_FETCH_BYTES: i32 = 8 << 20;
const MIN_FETCH_BYTES: i32 = 1 << 20;

/// The minimum interval between metadata requests, and the pause when no partition is ready for a fetch.
const METADATA_INTERVAL: Duration = Duration::from_millis(500);
const IDLE_PAUSE: Duration = Duration::from_millis(50);

/// Receives the index of a partition and one of its records. The records of a pack come singly, with the same offset.
pub(crate) type Visitor<'a> = dyn FnMut(usize, &Record, Option<TransactionState>) -> ControlFlow<()> + 'a;

/// The partitions of a scan, and their requests in flight.
pub(crate) struct LogScan {
    client: LogClient,
    isolation: Isolation,
    pub(crate) partitions: Vec<PartitionScan>,
    requests: JoinSet<Response>,
    /// The leaders with a request in flight; `None` for a metadata request.
    busy: BTreeSet<Option<i32>>,
    metadata_requested: Instant,
    /// The number of fetches so far. It rotates their partitions, since a broker fills its response in order.
    turn: usize,
    /// The size limit of all responses in flight. It drops after a timeout, because the link may be too slow for it.
    fetch_bytes: i32,
    /// The buffer for every record, so that reading allocates nothing per record.
    record: Record,
}

enum Response {
    Leaders(Result<Leaders, LogError>),
    Fetch(Fetch, Result<Vec<Result<Fetched, LogError>>, LogError>),
    /// The offsets in the log of a partition whose position was outside it.
    Bounds {
        index: usize,
        position: i64,
        log: Option<Range<i64>>,
    },
}

struct Fetch {
    leader: i32,
    visibility: Visibility,
    /// The index and the fetched offset of each partition.
    positions: Vec<(usize, i64)>,
}

impl LogScan {
    pub(crate) fn new(client: LogClient, isolation: Isolation, partitions: Vec<PartitionScan>) -> Self {
        let place = Place { topic: String::new(), partition: 0, offset: 0 };
        Self {
            client,
            isolation,
            partitions,
            requests: JoinSet::new(),
            busy: BTreeSet::new(),
            metadata_requested: Instant::now(),
            turn: 0,
            fetch_bytes: TOTAL_FETCH_BYTES,
            record: Record { place, timestamp: None, key: None, value: None, headers: Vec::new() },
        }
    }

    /// Whether any partition has offsets left in its window.
    pub(crate) fn is_reading(&self) -> bool {
        self.partitions.iter().any(PartitionScan::is_reading)
    }

    /// Sends the requests that are due, and handles one response if it arrives within `limit`.
    pub(crate) async fn poll(&mut self, limit: Duration, each: &mut Visitor<'_>) {
        self.request_leaders();
        self.request_records();
        let is_waiting = self.partitions.iter().any(PartitionScan::is_backing_off);
        match timeout(if is_waiting { IDLE_PAUSE } else { limit }, self.requests.join_next()).await {
            Ok(Some(response)) => self.handle(response.expect("a request does not panic"), each),
            Ok(None) => sleep(IDLE_PAUSE).await,
            Err(_) => {}
        }
    }

    fn request_leaders(&mut self) {
        let stalled = self.partitions.iter().filter(|partition| partition.is_reading() && partition.is_stalled());
        let topics: BTreeSet<&String> = stalled.map(|partition| &partition.id.0).collect();
        if !topics.is_empty() && self.metadata_requested.elapsed() >= METADATA_INTERVAL && self.busy.insert(None) {
            let (client, topics): (_, Vec<_>) = (self.client.clone(), topics.into_iter().cloned().collect());
            self.metadata_requested = Instant::now();
            self.requests.spawn(async move { Response::Leaders(client.leaders(&topics).await) });
        }
    }

    fn request_records(&mut self) {
        let mut due: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
        for (index, partition) in self.partitions.iter_mut().enumerate() {
            match partition.leader {
                _ if !partition.is_reading() || partition.is_backing_off() => {}
                Some(leader) => due.entry(leader).or_default().push(index),
                None => partition.stall(LogError::Unavailable(lookup::NO_LEADER.to_owned())),
            }
        }
        let max_bytes = (self.fetch_bytes / i32::try_from(due.len().max(2)).unwrap_or(i32::MAX)).max(MIN_FETCH_BYTES);
        for (leader, mut indexes) in due.into_iter().filter(|(leader, _)| self.busy.insert(Some(*leader))) {
            self.turn += 1;
            let first = self.turn % indexes.len();
            indexes.rotate_left(first);
            let visibility = self.partitions[indexes[0]].visibility(self.isolation);
            indexes.retain(|index| self.partitions[*index].visibility(self.isolation) == visibility);
            let wanted: Vec<FetchPosition> = indexes.iter().map(|index| self.partitions[*index].position()).collect();
            let positions = indexes.into_iter().zip(wanted.iter().map(|position| position.offset)).collect();
            let client = self.client.clone();
            self.requests.spawn(async move {
                let response = client.fetch(leader, &wanted, visibility, max_bytes).await;
                Response::Fetch(Fetch { leader, visibility, positions }, response)
            });
        }
    }

    fn handle(&mut self, response: Response, each: &mut Visitor<'_>) {
        match response {
            Response::Leaders(leaders) => {
                self.busy.remove(&None);
                let leaders = leaders.unwrap_or_default();
                for partition in &mut self.partitions {
                    partition.leader = leaders.get(&partition.id).copied().unwrap_or(partition.leader);
                }
            }
            Response::Fetch(fetch, response) => {
                self.busy.remove(&Some(fetch.leader));
                if matches!(response, Err(LogError::Timeout)) {
                    self.fetch_bytes = MIN_FETCH_BYTES;
                }
                let failed = |error: LogError| fetch.positions.iter().map(|_| Err(error.clone())).collect();
                self.deliver(&fetch, response.unwrap_or_else(failed), each);
            }
            Response::Bounds { index, position, log: Some(log) } if self.partitions[index].window.start == position => {
                self.partitions[index].relocate(log);
            }
            Response::Bounds { .. } => {}
        }
    }

    fn deliver(&mut self, fetch: &Fetch, responses: Vec<Result<Fetched, LogError>>, each: &mut Visitor<'_>) {
        // A broker returns at least one batch, but only for the first partition that has any.
        let (mut is_owed_batch, mut flow) = (true, ControlFlow::Continue(()));
        for (&(index, offset), response) in fetch.positions.iter().zip(responses) {
            let (partition, record) = (&mut self.partitions[index], &mut self.record);
            if flow.is_break() || !partition.is_reading() || partition.window.start != offset {
                continue;
            }
            record.place.topic.clone_from(&partition.id.0);
            record.place.partition = partition.id.1;
            let mut cut_pack = None;
            let read = response.and_then(|fetched| {
                partition.read(fetched, fetch.visibility, self.isolation, &mut |found, state| {
                    fill(record, found);
                    flow = match record.unpack() {
                        None => each(index, record, state),
                        Some(records) => {
                            let mut rest = records.iter();
                            let flow = rest.try_for_each(|record| each(index, record, state));
                            cut_pack = rest.next().map(|next| next.place.offset);
                            flow
                        }
                    };
                    flow
                })
            });
            // Only a live tail reads on after it has stopped the delivery, which it does at its rate limit.
            if let Some(offset) = cut_pack {
                partition.omit(OmissionReason::RateLimit, offset..offset + 1);
            }
            match read {
                Ok(true) if partition.window.start == offset => partition.miss(is_owed_batch),
                Ok(_) => partition.recover(),
                Err(error) => {
                    if error == LogError::OutOfRange {
                        let bounds = bounds(self.client.clone(), fetch.leader, partition.id.clone());
                        self.requests
                            .spawn(async move { Response::Bounds { index, position: offset, log: bounds.await } });
                    }
                    partition.stall(error);
                }
            }
            is_owed_batch &= partition.window.start == offset;
        }
    }
}

/// The offsets from the log start to the high watermark of a partition.
async fn bounds(client: LogClient, leader: i32, id: PartitionId) -> Option<Range<i64>> {
    let mut offsets = [LogClient::EARLIEST, LogClient::LATEST];
    for offset in &mut offsets {
        *offset = client.offsets(leader, &[(id.clone(), *offset)], Visibility::All).await.ok()?.pop()?.ok()?;
    }
    Some(offsets[0]..offsets[1])
}

/// What these partitions of one topic have omitted, most serious first.
pub(crate) fn omissions(partitions: &[PartitionScan]) -> Vec<Omission> {
    let mut grouped: BTreeMap<OmissionReason, (Vec<OmittedOffsets>, Option<String>)> = BTreeMap::new();
    for (reason, offsets, cause) in partitions.iter().flat_map(PartitionScan::omissions) {
        let (all, first_cause) = grouped.entry(reason).or_default();
        all.push(offsets);
        *first_cause = first_cause.take().or(cause);
    }
    // Partitions differ in length, so an offset is remarkable only if it is beyond the end of all.
    grouped.retain(|reason, (all, _)| *reason != OmissionReason::BeyondEnd || all.len() == partitions.len());
    let omission = |(reason, (all, cause)): (_, (_, Option<String>))| {
        Omission::new(&partitions[0].id.0, reason, all, cause.as_deref())
    };
    grouped.into_iter().map(omission).collect()
}

/// Copies a record into the buffers of the previous one.
fn fill(record: &mut Record, found: &LogRecord<'_>) {
    let copy = |buffer: &mut Option<Vec<u8>>, bytes: Option<&[u8]>| match bytes {
        Some(bytes) => bytes.clone_into(buffer.get_or_insert_default()),
        None => *buffer = None,
    };
    (record.place.offset, record.timestamp) = (found.offset, found.timestamp());
    copy(&mut record.key, found.key());
    copy(&mut record.value, found.value());
    record.headers.resize_with(found.headers().len(), || Header { name: Vec::new(), value: None });
    for (header, (name, value)) in record.headers.iter_mut().zip(found.headers()) {
        name.clone_into(&mut header.name);
        copy(&mut header.value, value);
    }
}
