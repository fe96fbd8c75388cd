//! Incremental fetch sessions (KIP-227). The broker caches the partitions that a client fetches, so that requests and
//! responses need to list only the changes.
//!
//! Each broker caches a limited number of sessions. This module does not read logs: it stores only the request
//! parameters and the last reported offsets of each partition.

use std::collections::{BTreeMap, HashMap};

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::TopicName;
use kafka_protocol::messages::fetch_response::PartitionData;
use uuid::Uuid;

use crate::protocol::Timestamp;

/// A topic in a request, identified by name or by id.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum TopicRef {
    Name(TopicName),
    Id(Uuid),
}

/// A partition in a request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct PartitionRef {
    pub(crate) topic: TopicRef,
    pub(crate) partition: i32,
}

/// The fetch parameters of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FetchParams {
    pub(crate) at: PartitionRef,
    pub(crate) offset: i64,
    pub(crate) max_bytes: i32,
    /// The client's current leader epoch, or −1.
    pub(crate) leader_epoch: i32,
    /// The leader epoch of the last fetched record, or −1.
    pub(crate) last_fetched_epoch: i32,
}

/// A partition in a session, like Kafka's `CachedPartition`.
#[derive(Clone, Debug)]
struct Entry {
    params: FetchParams,
    /// The last reported high watermark, or −1 after an error.
    high_watermark: i64,
    log_start: i64,
}

impl Entry {
    fn new(params: FetchParams) -> Self {
        Self { params, high_watermark: -1, log_start: -1 }
    }

    /// Updates the cached offsets, and returns whether the response must include this partition.
    fn must_respond(&mut self, data: &PartitionData) -> bool {
        let has_records = data.records.as_ref().is_some_and(|records| !records.is_empty());
        let moved = data.high_watermark != self.high_watermark || data.log_start_offset != self.log_start;
        self.high_watermark = data.high_watermark;
        self.log_start = data.log_start_offset;
        if data.error_code != 0 {
            // Errors are always reported. Resetting the high watermark ensures that the next success is reported too.
            self.high_watermark = -1;
            return true;
        }
        has_records || moved || data.preferred_read_replica.0 >= 0 || data.diverging_epoch.end_offset >= 0
    }
}

#[derive(Debug)]
pub(crate) struct Session {
    /// The epoch that the next request must have.
    epoch: i32,
    by_id: bool,
    created: Timestamp,
    used: Timestamp,
    /// The partitions in read order. For fairness, a partition that returns records moves to the end.
    order: BTreeMap<u64, Entry>,
    positions: HashMap<PartitionRef, u64>,
    next_position: u64,
}

impl Session {
    fn new(by_id: bool, now: Timestamp) -> Self {
        Self {
            epoch: 1,
            by_id,
            created: now,
            used: now,
            order: BTreeMap::new(),
            positions: HashMap::new(),
            next_position: 0,
        }
    }

    pub(crate) fn fetches(&self) -> impl Iterator<Item = &FetchParams> {
        self.order.values().map(|entry| &entry.params)
    }

    fn put(&mut self, params: FetchParams) {
        if let Some(known) = self.positions.get(&params.at).and_then(|position| self.order.get_mut(position)) {
            known.params = params;
            return;
        }
        self.push(Entry::new(params));
    }

    fn push(&mut self, entry: Entry) {
        self.positions.insert(entry.params.at.clone(), self.next_position);
        self.order.insert(self.next_position, entry);
        self.next_position += 1;
    }

    fn remove(&mut self, at: &PartitionRef) {
        if let Some(position) = self.positions.remove(at) {
            self.order.remove(&position);
        }
    }

    /// Records a partition's response in the session, and returns whether the response must include it.
    fn update_response(&mut self, at: &PartitionRef, data: &PartitionData) -> bool {
        let Some(position) = self.positions.get(at).copied() else { return false };
        let Some(entry) = self.order.get_mut(&position) else { return false };
        let response = entry.must_respond(data);
        if data.records.as_ref().is_some_and(|records| !records.is_empty())
            && let Some(entry) = self.order.remove(&position)
        {
            self.push(entry);
        }
        response
    }
}

/// The partitions that a request fetches, like Kafka's `FetchContext`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FetchContext {
    /// The partitions in the request, without a session.
    Sessionless(Vec<FetchParams>),
    /// The partitions in the request, which start a new session.
    Full(Vec<FetchParams>),
    /// The partitions of an existing session at this epoch.
    Incremental { id: i32, epoch: i32 },
}

/// The fields of a request that concern its session.
#[derive(Debug, Default)]
pub(crate) struct SessionRequest {
    pub(crate) id: i32,
    pub(crate) epoch: i32,
    pub(crate) by_id: bool,
    pub(crate) fetches: Vec<FetchParams>,
    pub(crate) forgotten: Vec<PartitionRef>,
}

/// The epoch of a request that opens a session.
const INITIAL_EPOCH: i32 = 0;
/// The epoch of a request that closes its session, or uses none.
const FINAL_EPOCH: i32 = -1;
/// The time for which a session is protected from eviction, in milliseconds.
const EVICTION_MS: i64 = 120_000;

/// The fetch session cache of one broker.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    sessions: HashMap<i32, Session>,
    last_id: i32,
}

impl Sessions {
    /// Determines the fetch context of a request, and applies its changes to its session.
    ///
    /// # Errors
    ///
    /// `FETCH_SESSION_ID_NOT_FOUND`, `INVALID_FETCH_SESSION_EPOCH` or `FETCH_SESSION_TOPIC_ID_ERROR`, after which the
    /// client opens a new session.
    pub(crate) fn context(
        &mut self,
        session_request: SessionRequest,
        now: Timestamp,
    ) -> Result<FetchContext, ResponseError> {
        if session_request.epoch == INITIAL_EPOCH || session_request.epoch == FINAL_EPOCH {
            self.sessions.remove(&session_request.id);
            return Ok(if session_request.epoch == FINAL_EPOCH {
                FetchContext::Sessionless(session_request.fetches)
            } else {
                FetchContext::Full(session_request.fetches)
            });
        }
        let session = self.sessions.get_mut(&session_request.id).ok_or(ResponseError::FetchSessionIdNotFound)?;
        if session.epoch != session_request.epoch {
            return Err(ResponseError::InvalidFetchSessionEpoch);
        }
        if session.by_id != session_request.by_id {
            return Err(ResponseError::FetchSessionTopicIdError);
        }
        for params in session_request.fetches {
            session.put(params);
        }
        for at in &session_request.forgotten {
            session.remove(at);
        }
        if session.order.is_empty() {
            self.sessions.remove(&session_request.id);
            return Ok(FetchContext::Sessionless(Vec::new()));
        }
        session.used = now;
        session.epoch = session.epoch.checked_add(1).unwrap_or(1);
        Ok(FetchContext::Incremental { id: session_request.id, epoch: session.epoch })
    }

    /// Returns a session, unless another request has advanced its epoch.
    pub(crate) fn get(&self, id: i32, epoch: i32) -> Option<&Session> {
        self.sessions.get(&id).filter(|session| session.epoch == epoch)
    }

    /// Removes the partitions without changes from an incremental response.
    pub(crate) fn update_response(&mut self, id: i32, response: &mut Vec<(PartitionRef, PartitionData)>) {
        if let Some(session) = self.sessions.get_mut(&id) {
            response.retain(|(at, data)| session.update_response(at, data));
        }
    }

    /// Opens a session from a full fetch and its response. Returns the session id, or 0 if the cache is full.
    pub(crate) fn begin(
        &mut self,
        fetches: Vec<FetchParams>,
        by_id: bool,
        response: &[(PartitionRef, PartitionData)],
        (max, now): (usize, Timestamp),
    ) -> i32 {
        if self.sessions.len() >= max && !self.evict(fetches.len(), now) {
            return 0;
        }
        let mut session = Session::new(by_id, now);
        for params in fetches {
            session.put(params);
        }
        for (at, data) in response {
            session.update_response(at, data);
        }
        let id = self.new_id();
        self.sessions.insert(id, session);
        id
    }

    /// Tries to evict a session for a new one with `size` partitions. Prefers the least recently used session, if it
    /// has been idle for `EVICTION_MS`. Otherwise evicts the smallest session older than `EVICTION_MS`, if it is
    /// smaller than the new one.
    fn evict(&mut self, size: usize, now: Timestamp) -> bool {
        let idle = self.sessions.iter().min_by_key(|(id, session)| (session.used, **id));
        let idle = idle.filter(|(_, session)| now - session.used > EVICTION_MS).map(|(id, _)| *id);
        let old = || self.sessions.iter().filter(|(_, session)| now - session.created > EVICTION_MS);
        let small = || old().map(|(id, session)| (session.order.len(), *id)).min().filter(|(small, _)| *small < size);
        match idle.or_else(|| small().map(|(_, id)| id)) {
            Some(id) => self.sessions.remove(&id).is_some(),
            None => false,
        }
    }

    /// Returns a new session id. Ids are scattered, so that an invented id is unlikely to match.
    fn new_id(&mut self) -> i32 {
        loop {
            self.last_id = self.last_id.wrapping_add(0x3c6e_f372) & i32::MAX;
            if self.last_id != 0 && !self.sessions.contains_key(&self.last_id) {
                return self.last_id;
            }
        }
    }
}
