//! Handles `Fetch`, including long polling.
//!
//! The `session` module resolves a request to a fetch context, and the `read` module reads the partitions of that
//! context. If there is not enough data, the fetch is parked until an append, a leader change or its timeout.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::fetch_request::FetchTopic;
use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, NodeEndpoint, PartitionData};
use kafka_protocol::messages::{BrokerId, FetchRequest, FetchResponse};
use kafka_protocol::protocol::StrBytes;

use super::lookup::Node;
use super::read::{self, FetchLimits, Isolation, ReadResult};
use super::session::{FetchContext, FetchParams, PartitionRef, SessionRequest, TopicRef};
use crate::api::machine::{Context, Machine, Outcome, RequestId};
use crate::protocol::Timestamp;
use crate::storage::metadata::TopicPartition;

/// The first version with fetch sessions.
const SESSIONS_VERSION: i16 = 7;
/// The first version that identifies topics by id.
const TOPIC_ID_VERSION: i16 = 13;

/// Whether a parked fetch may keep waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wait {
    Continue,
    Over,
}

/// A parked fetch, like Kafka's `DelayedFetch`.
#[derive(Debug)]
pub(crate) struct Parked {
    pub(crate) cx: Context,
    pub(crate) until: Timestamp,
    context: FetchContext,
    limits: FetchLimits,
    keys: Vec<TopicPartition>,
}

/// Handles `Fetch`. Responds at once, or parks the request until `min_bytes` are available or `max_wait_ms` expires.
pub(crate) fn fetch(machine: &mut Machine, cx: &Context, request: FetchRequest) -> Outcome {
    let limits = limits(machine, cx, &request);
    let until = cx.now + i64::from(request.max_wait_ms.max(0));
    let declared = session_request(cx, request);
    let context = match machine.data.sessions.entry(cx.broker).or_default().context(declared, cx.now) {
        Ok(context) => context,
        Err(error) => return FetchResponse::default().with_error_code(error.code()).into(),
    };
    let Some(reading) = read_context(machine, cx, &context, &limits) else { return stale().into() };
    if until <= cx.now || !reading.may_wait(&limits) {
        return respond(machine, cx, context, reading).into();
    }
    let keys = reading.waits_for;
    park(machine, cx.request_id, Parked { cx: cx.clone(), until, context, limits, keys });
    machine.wake_at(until);
    Outcome::Parked
}

fn limits(machine: &Machine, cx: &Context, request: &FetchRequest) -> FetchLimits {
    let max = i32::try_from(machine.config().broker_i64("fetch.max.bytes")).unwrap_or(i32::MAX);
    let max_bytes = request.max_bytes.clamp(0, max.max(0));
    let isolation = if request.isolation_level == 1 { Isolation::Committed } else { Isolation::Uncommitted };
    let rack = (cx.version >= read::FOLLOWER_FETCH_VERSION).then(|| request.rack_id.to_string());
    FetchLimits { min_bytes: request.min_bytes.min(max_bytes), max_bytes, isolation, rack }
}

fn session_request(cx: &Context, request: FetchRequest) -> SessionRequest {
    let by_id = cx.version >= TOPIC_ID_VERSION;
    let name = |topic, id| if by_id { TopicRef::Id(id) } else { TopicRef::Name(topic) };
    let fetches = request.topics.into_iter().flat_map(|FetchTopic { topic, topic_id, partitions, .. }| {
        let topic = name(topic, topic_id);
        partitions.into_iter().map(move |requested| FetchParams {
            at: PartitionRef { topic: topic.clone(), partition: requested.partition },
            offset: requested.fetch_offset,
            max_bytes: requested.partition_max_bytes,
            leader_epoch: requested.current_leader_epoch,
            last_fetched_epoch: requested.last_fetched_epoch,
        })
    });
    let fetches = fetches.collect();
    let forgotten = request.forgotten_topics_data.into_iter().flat_map(|removed| {
        let topic = name(removed.topic, removed.topic_id);
        removed.partitions.into_iter().map(move |partition| PartitionRef { topic: topic.clone(), partition })
    });
    // Versions without sessions behave like sessionless requests.
    let (id, epoch) =
        if cx.version >= SESSIONS_VERSION { (request.session_id, request.session_epoch) } else { (0, -1) };
    SessionRequest { id, epoch, by_id, fetches, forgotten: forgotten.collect() }
}

fn stale() -> FetchResponse {
    FetchResponse::default().with_error_code(ResponseError::InvalidFetchSessionEpoch.code())
}

/// Reads the partitions of a fetch context. Returns `None` if another request has advanced its session in the meantime.
fn read_context(machine: &Machine, cx: &Context, context: &FetchContext, limits: &FetchLimits) -> Option<ReadResult> {
    match context {
        FetchContext::Sessionless(fetches) | FetchContext::Full(fetches) => {
            Some(read::read(machine, cx, fetches.iter(), limits))
        }
        FetchContext::Incremental { id, epoch } => {
            let session = machine.data.sessions.get(&cx.broker)?.get(*id, *epoch)?;
            Some(read::read(machine, cx, session.fetches(), limits))
        }
    }
}

fn respond(machine: &mut Machine, cx: &Context, context: FetchContext, reading: ReadResult) -> FetchResponse {
    let mut partitions = reading.partitions;
    partitions.extend(reading.rejected);
    let max = usize::try_from(machine.config().broker_i64("max.incremental.fetch.session.cache.slots")).unwrap_or(0);
    let sessions = machine.data.sessions.entry(cx.broker).or_default();
    let session_id = match context {
        FetchContext::Sessionless(_) => 0,
        FetchContext::Full(fetches) => {
            sessions.begin(fetches, cx.version >= TOPIC_ID_VERSION, &partitions, (max, cx.now))
        }
        FetchContext::Incremental { id, .. } => {
            sessions.update_response(id, &mut partitions);
            id
        }
    };
    FetchResponse::default()
        .with_session_id(session_id)
        .with_responses(by_topic(partitions))
        .with_node_endpoints(reading.endpoints.into_iter().map(endpoint).collect())
}

/// Groups consecutive partitions of the same topic.
fn by_topic(partitions: Vec<(PartitionRef, PartitionData)>) -> Vec<FetchableTopicResponse> {
    let mut topics: Vec<FetchableTopicResponse> = Vec::new();
    let mut last = None;
    for (at, data) in partitions {
        if last.as_ref() != Some(&at.topic) {
            topics.push(match &at.topic {
                TopicRef::Name(name) => FetchableTopicResponse::default().with_topic(name.clone()),
                TopicRef::Id(id) => FetchableTopicResponse::default().with_topic_id(*id),
            });
            last = Some(at.topic);
        }
        if let Some(topic) = topics.last_mut() {
            topic.partitions.push(data);
        }
    }
    topics
}

fn endpoint(node: Node) -> NodeEndpoint {
    let (host, rack) = (StrBytes::from_string(node.host), node.rack.map(StrBytes::from_string));
    NodeEndpoint::default()
        .with_node_id(BrokerId(node.id))
        .with_host(host)
        .with_port(i32::from(node.port))
        .with_rack(rack)
}

fn park(machine: &mut Machine, request_id: RequestId, parked: Parked) {
    for key in &parked.keys {
        machine.data.waiting.entry(*key).or_default().insert(request_id);
    }
    machine.data.parked.insert(request_id, parked);
}

/// Removes a parked fetch and its registrations with partitions.
pub(crate) fn unpark(machine: &mut Machine, request_id: RequestId) -> Option<Parked> {
    let parked = machine.data.parked.remove(&request_id)?;
    for key in &parked.keys {
        if let Some(request_ids) = machine.data.waiting.get_mut(key) {
            request_ids.remove(&request_id);
            if request_ids.is_empty() {
                machine.data.waiting.remove(key);
            }
        }
    }
    Some(parked)
}

/// Tries to complete a parked fetch.
pub(crate) fn retry(machine: &mut Machine, request_id: RequestId, wait: Wait) {
    let Some(mut parked) = unpark(machine, request_id) else { return };
    parked.cx.now = machine.now();
    let Some(reading) = read_context(machine, &parked.cx, &parked.context, &parked.limits) else {
        machine.reply(request_id, stale());
        return;
    };
    if wait == Wait::Continue && reading.may_wait(&parked.limits) {
        park(machine, request_id, parked);
        return;
    }
    let response = respond(machine, &parked.cx, parked.context, reading);
    machine.reply(request_id, response);
}
