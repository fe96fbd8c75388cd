//! Builds Fetch and `ListOffsets` requests, and sends them over a connection that the caller provides.

use std::collections::BTreeMap;
use std::time::Duration;

use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::{
    ApiKey, FetchPartitionRequest, FetchRequest, FetchResponse, FetchTopicRequest, ListOffsetsRequest,
    ListOffsetsRequestPartition, ListOffsetsRequestTopic, ListOffsetsResponse, VersionedDecode as _,
    VersionedEncode as _,
};
use krafka::error::ErrorCode;

use super::batches::Fetched;
use super::client::{FetchPosition, LogError, Visibility};
use crate::client::cluster::offsets::PartitionId;

/// Version 4 is the first with an isolation level, and 10 the first to return zstd batches. From 11 on, a follower may
/// answer the request.
const FETCH_VERSIONS: (i16, i16) = (4, 10);

/// Version 2 is the first with an isolation level. From 5 on, a new leader returns no end offset that is too low.
const LIST_OFFSETS_VERSIONS: (i16, i16) = (2, 5);

/// The parameters of a Fetch request that apply to all of its partitions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FetchLimits {
    pub(crate) visibility: Visibility,
    pub(crate) max_bytes: i32,
    /// The connection's own timeout applies if it is longer.
    pub(crate) timeout: Duration,
}

/// The partitions of a `ListOffsets` request.
#[derive(Debug, Default)]
pub(crate) struct OffsetQuery(Vec<ListOffsetsRequestTopic>);

/// Fetches from each position, in order, without waiting for new records.
pub(crate) async fn fetch(
    broker: &BrokerConnection,
    positions: &[FetchPosition],
    limits: FetchLimits,
) -> Result<Vec<Result<Fetched, LogError>>, LogError> {
    let topics = positions.chunk_by(|one, other| one.partition.0 == other.partition.0).map(|positions| {
        let partitions = positions.iter().map(|position| {
            let mut request = FetchPartitionRequest::default();
            request.partition = position.partition.1;
            (request.fetch_offset, request.partition_max_bytes) = (position.offset, position.max_bytes);
            request
        });
        let mut topic = FetchTopicRequest::default();
        topic.topic.clone_from(&positions[0].partition.0);
        topic.partitions = partitions.collect();
        topic
    });
    let mut request = FetchRequest::default();
    (request.topics, request.max_bytes) = (topics.collect(), limits.max_bytes);
    request.isolation_level = isolation_level(limits.visibility);
    let version = version(broker, ApiKey::Fetch, FETCH_VERSIONS)?;
    let sent = broker.send_request_with_timeout(ApiKey::Fetch, version, limits.timeout, |buffer| {
        request.encode_versioned(version, buffer)
    });
    let response = FetchResponse::decode_versioned(version, &mut sent.await?)?;
    broker.notify_throttle(response.throttle_time_ms);
    check(response.error_code)?;
    // A broker enforces a fetch quota by responding without any partition.
    if response.throttle_time_ms > 0 && response.responses.is_empty() {
        return Err(LogError::Throttled);
    }
    let mut fetched = BTreeMap::new();
    for topic in response.responses {
        for found in topic.partitions {
            let partition = (topic.topic.clone(), found.partition);
            fetched.insert(partition, check(found.error_code).map(|()| Fetched::of(found)));
        }
    }
    Ok(positions.iter().map(|position| fetched.remove(&position.partition).unwrap_or_else(unanswered)).collect())
}

impl OffsetQuery {
    /// Asks for the first offset at or after `timestamp`. A broker at another leader epoch than the given one refuses.
    pub(crate) fn add(&mut self, (name, number): &PartitionId, timestamp: i64, leader_epoch: Option<i32>) {
        let current_leader_epoch = leader_epoch.unwrap_or(-1);
        let partition = ListOffsetsRequestPartition { partition_index: *number, current_leader_epoch, timestamp };
        match self.0.last_mut().filter(|topic| topic.name == *name) {
            Some(topic) => topic.partitions.push(partition),
            None => self.0.push(ListOffsetsRequestTopic { name: name.clone(), partitions: vec![partition] }),
        }
    }

    /// The offset of each partition in the response, or -1 if it has none at or after the timestamp.
    pub(crate) async fn send(
        self,
        broker: &BrokerConnection,
        visibility: Visibility,
    ) -> Result<impl Iterator<Item = (PartitionId, Result<i64, LogError>)> + use<>, LogError> {
        let isolation_level = isolation_level(visibility);
        let request = ListOffsetsRequest { replica_id: -1, isolation_level, topics: self.0, timeout_ms: None };
        let version = version(broker, ApiKey::ListOffsets, LIST_OFFSETS_VERSIONS)?;
        let sent =
            broker.send_request(ApiKey::ListOffsets, version, |buffer| request.encode_versioned(version, buffer));
        let topics = ListOffsetsResponse::decode_versioned(version, &mut sent.await?)?.topics;
        Ok(topics.into_iter().flat_map(|topic| {
            topic.partitions.into_iter().map(move |found| {
                ((topic.name.clone(), found.partition_index), check(found.error_code).map(|()| found.offset))
            })
        }))
    }
}

pub(crate) fn unanswered<T>() -> Result<T, LogError> {
    Err(LogError::Unavailable("the broker returned no result".to_owned()))
}

fn isolation_level(visibility: Visibility) -> i8 {
    i8::from(visibility == Visibility::Stable)
}

fn check(code: ErrorCode) -> Result<(), LogError> {
    match code {
        ErrorCode::None => Ok(()),
        ErrorCode::OffsetOutOfRange => Err(LogError::OutOfRange),
        ErrorCode::TopicAuthorizationFailed => Err(LogError::Unauthorized),
        code if code.is_retriable() => Err(LogError::Unavailable(format!("the broker responded with {code:?}"))),
        code => Err(LogError::Permanent(format!("the broker responded with {code:?}"))),
    }
}

fn version(broker: &BrokerConnection, api: ApiKey, (min, max): (i16, i16)) -> Result<i16, LogError> {
    let version = broker.negotiate_api_version(api, max, min);
    version.ok_or_else(|| LogError::Permanent(format!("the broker supports no {api:?} version from {min} to {max}")))
}
