//! Handles `ShareFetch`, which acquires available records for a member, and waits if there are none.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::share_fetch_response::{
    AcquiredRecords, LeaderIdAndEpoch, PartitionData, ShareFetchableTopicResponse,
};
use kafka_protocol::messages::{ShareFetchRequest, ShareFetchResponse};
use uuid::Uuid;

use super::acknowledge::{apply, check, error_message, is_set, names};
use super::queue::{AckBatch, Acquired, Queue};
use super::session::{self, Phase};
use super::{SessionKey, SharePartition, SharePartitionKey, settings, store};
use crate::api::machine::{ConnectionId, Context, Machine, Outcome, RequestId};
use crate::api::quota::enforce;
use crate::protocol::Timestamp;
use crate::protocol::records::Header;
use crate::protocol::version_shims::{ACQUIRE_MODE, IS_RENEWAL};
use crate::storage::log::Log;
use crate::storage::metadata::TopicPartition;

/// The result of the acknowledgements for each partition.
type Acknowledged = BTreeMap<TopicPartition, Result<(), ResponseError>>;

/// A share fetch that may have to be parked.
#[derive(Debug)]
pub(crate) struct Parked {
    cx: Context,
    key: SessionKey,
    acknowledged: Acknowledged,
    /// Whether the response must list every partition of the session.
    full: bool,
    max_bytes: usize,
    max_records: usize,
    /// Whether `max_records` is a strict limit that can split a batch (KIP-1206).
    is_strict: bool,
    until: Timestamp,
}

pub(crate) fn fetch(machine: &mut Machine, cx: &Context, request: &ShareFetchRequest) -> Outcome {
    let reject = |error: ResponseError| ShareFetchResponse::default().with_error_code(error.code()).into();
    let (group, member) =
        match names(machine, cx, request.group_id.as_ref().map(|id| &id.0), request.member_id.as_ref()) {
            Ok(names) => names,
            Err(error) => return reject(error),
        };
    let key: SessionKey = (cx.broker, group, member);
    let requested =
        || request.topics.iter().flat_map(|topic| topic.partitions.iter().map(|requested| (topic.topic_id, requested)));
    if request.share_session_epoch == 0
        && requested().any(|(_, requested)| !requested.acknowledgement_batches.is_empty())
    {
        return reject(ResponseError::InvalidRequest);
    }
    let may_renew = is_set(&request.unknown_tagged_fields, IS_RENEWAL);
    if may_renew && [request.max_wait_ms, request.min_bytes, request.max_bytes, request.max_records] != [0; 4] {
        return reject(ResponseError::InvalidRequest);
    }
    let phase = match session::enter(machine, &key, cx.connection, request.share_session_epoch) {
        Ok(phase) => phase,
        Err(error) => return reject(error),
    };
    let mut acknowledged = Acknowledged::new();
    for (topic, requested) in requested().filter(|(_, requested)| !requested.acknowledgement_batches.is_empty()) {
        let ack = |batch: &kafka_protocol::messages::share_fetch_request::AcknowledgementBatch| AckBatch {
            first: batch.first_offset,
            last: batch.last_offset,
            kinds: batch.acknowledge_types.clone(),
        };
        let acks: Vec<AckBatch> = requested.acknowledgement_batches.iter().map(ack).collect();
        let tp = TopicPartition { topic, partition: requested.partition_index };
        acknowledged.insert(tp, apply(machine, cx, &key, tp, &acks, may_renew));
    }
    if let Some(session) = machine.shares.sessions.get_mut(&key) {
        let tp = |topic: Uuid, partition: i32| TopicPartition { topic, partition };
        session.partitions.extend(requested().map(|(topic, requested)| tp(topic, requested.partition_index)));
        for topic in &request.forgotten_topics_data {
            topic.partitions.iter().for_each(|index| _ = session.partitions.remove(&tp(topic.topic_id, *index)));
        }
    }
    let wait = i64::from(request.max_wait_ms.max(0));
    let parked = Parked {
        cx: cx.clone(),
        key,
        acknowledged,
        full: phase == Phase::Open,
        max_bytes: usize::try_from(request.max_bytes).unwrap_or(0),
        max_records: usize::try_from(request.max_records).ok().filter(|max| *max > 0).unwrap_or(usize::MAX),
        is_strict: is_set(&request.unknown_tagged_fields, ACQUIRE_MODE),
        until: cx.now + wait,
    };
    if phase == Phase::Close {
        close(machine, &parked.key);
        return respond(machine, &parked, BTreeMap::new()).into();
    }
    let found = read(machine, &parked);
    if !found.is_empty() || wait == 0 {
        return respond(machine, &parked, found).into();
    }
    machine.wake_at(parked.until);
    machine.shares.parked.insert(cx.request_id, parked);
    Outcome::Parked
}

/// The batches and the acquired ranges of each partition, or its error.
type Found = BTreeMap<TopicPartition, Result<(Bytes, Vec<Acquired>), ResponseError>>;

/// Acquires records from the session's partitions. The first partition rotates with each request, so that none starves.
fn read(machine: &mut Machine, parked: &Parked) -> Found {
    let mut found = Found::new();
    let Some(session) = machine.shares.sessions.get(&parked.key) else { return found };
    let mut keys: Vec<TopicPartition> = session.partitions.iter().copied().collect();
    let first = usize::try_from(session.epoch).unwrap_or(0) % keys.len().max(1);
    keys.rotate_left(first);
    let (mut bytes, mut records) = (parked.max_bytes, parked.max_records);
    for partition in keys {
        if let Err(error) = check(machine, &parked.cx, partition) {
            found.insert(partition, Err(error));
            continue;
        }
        if records == 0 || bytes == 0 {
            continue;
        }
        let Ok((batches, acquired)) = acquire(machine, parked, partition, bytes, records) else { continue };
        if !acquired.is_empty() {
            let count = |range: &Acquired| usize::try_from(range.last - range.first + 1).unwrap_or(0);
            records = records.saturating_sub(acquired.iter().map(count).sum());
            bytes = bytes.saturating_sub(batches.len());
            found.insert(partition, Ok((batches, acquired)));
        }
    }
    found
}

fn acquire(
    machine: &mut Machine,
    parked: &Parked,
    partition: TopicPartition,
    max_bytes: usize,
    max_records: usize,
) -> std::io::Result<(Bytes, Vec<Acquired>)> {
    let (_, group, member) = &parked.key;
    let key: SharePartitionKey = (group.clone(), partition);
    open(machine, &key);
    let (max, committed) = (settings::max_locks(machine, group), settings::reads_committed(machine, group));
    let until = machine.now() + i64::from(settings::lock_ms(machine, group));
    let Machine { shares, logs, .. } = &mut *machine;
    let (Some(log), Some(share_partition)) = (logs.get(partition), shares.partitions.get_mut(&key)) else {
        return Ok(Default::default());
    };
    share_partition.queue.trim(log.start_offset());
    let bound = if committed { log.last_stable_offset() } else { log.end_offset() };
    let member: Arc<str> = Arc::from(member.as_str());
    let bounds = Bounds { max_records, is_strict: parked.is_strict, committed };
    let mut taken = (Bytes::new(), Vec::new());
    while let Some(from) = share_partition.queue.next(max).filter(|from| *from < bound) {
        let bytes = log.read(from, bound, max_bytes)?;
        let Ok(first) = Header::parse(&bytes) else { break };
        share_partition.queue.archive(from..first.base_offset.max(from));
        let (length, acquired) = take(&mut share_partition.queue, log, &bytes, (&member, until), &bounds);
        if !acquired.is_empty() {
            taken = (bytes.slice(..length), acquired);
            break;
        }
        if share_partition.queue.next(max) == Some(from) {
            break;
        }
    }
    if !taken.1.is_empty() {
        shares.due = Some(shares.due.map_or(until, |due| due.min(until)));
        machine.wake_at(until);
    }
    Ok(taken)
}

/// The limits for acquiring records from one partition.
struct Bounds {
    max_records: usize,
    is_strict: bool,
    /// Whether the group uses `read_committed`, so that aborted batches are archived.
    committed: bool,
}

/// Acquires records batch by batch. Returns the length of the consumed batches in bytes, and the acquired ranges.
fn take(
    queue: &mut Queue,
    log: &Log,
    bytes: &Bytes,
    (member, until): (&Arc<str>, Timestamp),
    bounds: &Bounds,
) -> (usize, Vec<Acquired>) {
    let (mut at, mut count, mut acquired) = (0, 0, Vec::new());
    while let Ok(header) = Header::parse(&bytes[at..]) {
        if count >= bounds.max_records {
            break;
        }
        let offsets = header.base_offset..header.next_offset();
        let aborted = log.producers().aborted(offsets.start, offsets.end);
        let hidden = header.is_transactional()
            && aborted
                .iter()
                .any(|aborted| aborted.producer_id == header.producer_id && aborted.first_offset <= header.base_offset);
        if bounds.committed && (hidden || header.is_control()) {
            queue.archive(offsets);
        } else {
            let end = if bounds.is_strict {
                queue.limit_end(offsets.clone(), bounds.max_records - count)
            } else {
                offsets.end
            };
            let ranges = queue.acquire(member, until, offsets.start..end);
            count +=
                ranges.iter().map(|range| usize::try_from(range.last - range.first + 1).unwrap_or(0)).sum::<usize>();
            acquired.extend(ranges);
        }
        at += header.size;
    }
    (at, acquired)
}

/// Initializes a share partition at the offset that the group's `share.auto.offset.reset` selects, unless it exists.
fn open(machine: &mut Machine, key: &SharePartitionKey) {
    if machine.shares.partitions.contains_key(key) {
        return;
    }
    let now = machine.now();
    let Some(log) = machine.logs.get(key.1) else { return };
    let start = match settings::reset(machine, &key.0) {
        "earliest" => log.start_offset(),
        reset => match reset.strip_prefix("by_duration:").and_then(milliseconds) {
            Some(ago) => log.at_time(now - ago).ok().flatten().map_or(log.end_offset(), |found| found.offset),
            None => log.end_offset(),
        },
    };
    machine.shares.groups.entry(key.0.clone()).or_default();
    machine
        .shares
        .partitions
        .insert(key.clone(), SharePartition { queue: Queue::new(start), persisted: None, snapshot_epoch: -1 });
    store::persist(machine, key);
}

/// Parses an ISO-8601 duration of days, hours, minutes and seconds into milliseconds.
fn milliseconds(text: &str) -> Option<i64> {
    let (mut total, mut number) = (0, String::new());
    for letter in text.strip_prefix('P')?.chars() {
        let unit = match letter {
            'T' => continue,
            'D' => 86_400,
            'H' => 3_600,
            'M' => 60,
            'S' => 1,
            digit => {
                number.push(digit);
                continue;
            }
        };
        total += std::mem::take(&mut number).parse::<i64>().ok()? * unit * 1_000;
    }
    number.is_empty().then_some(total)
}

/// Builds the response. A throttled client gets only the throttle time, and its acquired records are released.
fn respond(machine: &mut Machine, parked: &Parked, mut found: Found) -> ShareFetchResponse {
    let bytes = found.values().flatten().map(|(records, _)| records.len()).sum();
    let throttle = enforce::fetched(machine, &parked.cx, bytes);
    if throttle > 0 {
        undo_acquisition(machine, &parked.key, std::mem::take(&mut found));
    }
    let full = parked.full && throttle == 0;
    let mut topics: BTreeMap<Uuid, Vec<PartitionData>> = BTreeMap::new();
    let mut keys: Vec<TopicPartition> = found.keys().chain(parked.acknowledged.keys()).copied().collect();
    if let Some(session) = machine.shares.sessions.get(&parked.key).filter(|_| full) {
        keys.extend(session.partitions.iter().copied());
    }
    keys.sort_unstable();
    keys.dedup();
    for partition in keys {
        let mut data =
            PartitionData::default().with_partition_index(partition.partition).with_records(Some(Bytes::new()));
        if let Some(Err(error)) = parked.acknowledged.get(&partition) {
            data = data
                .with_acknowledge_error_code(error.code())
                .with_acknowledge_error_message(Some(error_message(*error)));
        }
        data = match found.remove(&partition) {
            None => data,
            Some(Ok((records, acquired))) => {
                data.with_records(Some(records)).with_acquired_records(acquired.iter().map(acquired_records).collect())
            }
            Some(Err(error)) => {
                let data = data.with_error_code(error.code()).with_error_message(Some(error_message(error)));
                let state =
                    machine.metadata.partition(partition).filter(|_| error == ResponseError::NotLeaderOrFollower);
                let leader = |leader: i32, epoch: i32| {
                    LeaderIdAndEpoch::default().with_leader_id(leader).with_leader_epoch(epoch)
                };
                match state {
                    Some(state) => data.with_current_leader(leader(state.leader, state.leader_epoch)),
                    None => data,
                }
            }
        };
        topics.entry(partition.topic).or_default().push(data);
    }
    let topic = |(id, partitions)| ShareFetchableTopicResponse::default().with_topic_id(id).with_partitions(partitions);
    ShareFetchResponse::default()
        .with_throttle_time_ms(i32::try_from(throttle).unwrap_or(i32::MAX))
        .with_acquisition_lock_timeout_ms(settings::lock_ms(machine, &parked.key.1))
        .with_responses(topics.into_iter().map(topic).collect())
}

/// Reverts the acquisition of records that will not be sent, without counting a delivery.
fn undo_acquisition(machine: &mut Machine, (_, group, _): &SessionKey, found: Found) {
    for (partition, found) in found {
        let Ok((_, acquired)) = found else { continue };
        if let Some(share_partition) = machine.shares.partitions.get_mut(&(group.clone(), partition)) {
            share_partition.queue.withdraw(&acquired);
        }
    }
}

fn acquired_records(range: &Acquired) -> AcquiredRecords {
    AcquiredRecords::default()
        .with_first_offset(range.first)
        .with_last_offset(range.last)
        .with_delivery_count(range.deliveries)
}

/// Retries the fetches that wait for a partition in which records may have become available.
pub(super) fn wake(machine: &mut Machine, partition: TopicPartition) {
    let shares = &machine.shares;
    let is_waiting = |parked: &Parked| {
        shares.sessions.get(&parked.key).is_some_and(|session| session.partitions.contains(&partition))
    };
    let mut request_ids: Vec<RequestId> =
        shares.parked.iter().filter(|(_, parked)| is_waiting(parked)).map(|(request_id, _)| *request_id).collect();
    request_ids.sort_unstable();
    for request_id in request_ids {
        retry(machine, request_id, false);
    }
}

fn retry(machine: &mut Machine, request_id: RequestId, timed_out: bool) {
    let Some(parked) = machine.shares.parked.remove(&request_id) else { return };
    let found = read(machine, &parked);
    if found.is_empty() && !timed_out {
        machine.shares.parked.insert(request_id, parked);
        return;
    }
    let response = respond(machine, &parked, found);
    machine.reply(request_id, response);
}

/// Releases the records with expired acquisition locks, and completes the fetches whose `max_wait_ms` has expired.
pub(super) fn tick(machine: &mut Machine) {
    let now = machine.now();
    if machine.shares.due.is_some_and(|due| due <= now) {
        let keys: Vec<SharePartitionKey> = machine.shares.partitions.keys().cloned().collect();
        for key in keys {
            let limit = settings::delivery_limit(machine, &key.0);
            let Some(share_partition) = machine.shares.partitions.get_mut(&key) else { continue };
            if share_partition.queue.expire(now, limit) {
                store::persist(machine, &key);
                wake(machine, key.1);
            }
        }
        machine.shares.due =
            machine.shares.partitions.values().filter_map(|partition| partition.queue.deadline()).min();
    }
    if let Some(due) = machine.shares.due {
        machine.wake_at(due);
    }
    let waits: Vec<(RequestId, Timestamp)> =
        machine.shares.parked.iter().map(|(request_id, parked)| (*request_id, parked.until)).collect();
    for (request_id, until) in waits {
        if until <= now {
            retry(machine, request_id, true);
        } else {
            machine.wake_at(until);
        }
    }
}

/// Closes a share session, and releases the records that its member has acquired in the session's partitions.
pub(super) fn close(machine: &mut Machine, key: &SessionKey) {
    let Some(session) = machine.shares.sessions.remove(key) else { return };
    for partition in session.partitions {
        free(machine, &(key.1.clone(), partition), &key.2);
    }
}

fn free(machine: &mut Machine, key: &SharePartitionKey, member: &str) {
    let limit = settings::delivery_limit(machine, &key.0);
    if machine.shares.partitions.get_mut(key).is_some_and(|partition| partition.queue.release(member, limit)) {
        store::persist(machine, key);
        wake(machine, key.1);
    }
}

/// Drops the parked fetches of a closed connection, and closes its share sessions.
pub(super) fn disconnected(machine: &mut Machine, connection: ConnectionId) {
    machine.shares.parked.retain(|_, parked| parked.cx.connection != connection);
    let sessions = machine.shares.sessions.iter();
    let removed: Vec<SessionKey> =
        sessions.filter(|(_, session)| session.connection == connection).map(|(key, _)| key.clone()).collect();
    for key in removed {
        close(machine, &key);
    }
}
