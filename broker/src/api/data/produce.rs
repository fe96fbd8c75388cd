//! Handles `Produce`: validates each batch as a Kafka leader does, and appends it.

use std::collections::HashMap;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use kafka_protocol::messages::{BrokerId, ProduceRequest, ProduceResponse};
use kafka_protocol::protocol::StrBytes;

use super::lookup::{self, ServedBy};
use crate::api::data;
use crate::api::machine::{Context, Machine, Outcome};
use crate::api::schema_validation::SchemaValidator;
use crate::api::transaction::admission::{self, Support, Writer};
use crate::protocol::api_error::storage_error;
use crate::protocol::records::header::{Compression, Header, TimestampType};
use crate::protocol::records::validate::{RecordValidator, Rules, ValidationError, validate};
use crate::storage::config::TopicConfig;
use crate::storage::log::producer_state::Check;
use crate::storage::metadata::acl::{Operation, ResourceType};
use crate::storage::metadata::{Partition, TopicPartition, is_internal};

/// The client id that is allowed to produce to internal topics.
const ADMIN_CLIENT: &str = "__admin_client";
/// The first version in which `NOT_LEADER_OR_FOLLOWER` includes the current leader (KIP-951).
const LEADER_HINT_VERSION: i16 = 10;
/// The first version in which a batch implicitly adds its partition to the transaction (KIP-890).
const IMPLICIT_ADD_VERSION: i16 = 12;
/// The first version that identifies topics by id.
const TOPIC_ID_VERSION: i16 = 13;

#[derive(Clone, Copy, Debug)]
struct Appended {
    first_offset: i64,
    log_append_time: i64,
    log_start: i64,
}

/// A failed append. `log_start` is −1 in the cases where Kafka does not report the log start offset.
#[derive(Debug)]
struct AppendError {
    rejection: ValidationError,
    log_start: i64,
}

impl From<ResponseError> for AppendError {
    fn from(error: ResponseError) -> Self {
        Self { rejection: error.into(), log_start: -1 }
    }
}

/// The request fields that apply to all partitions.
#[derive(Clone, Copy, Debug)]
struct RequestParams<'a> {
    acks: i16,
    transactional_id: Option<&'a str>,
}

/// A resolved topic of a request.
#[derive(Debug)]
struct Target {
    name: StrBytes,
    id: uuid::Uuid,
    config: TopicConfig,
}

/// Handles `Produce`. Each partition succeeds or fails independently.
pub(crate) fn produce(machine: &mut Machine, cx: &Context, request: &ProduceRequest) -> Outcome {
    let transactional_id = request.transactional_id.as_ref().map(|id| id.as_str());
    if is_transactional(request) && !may_write_transactions(machine, cx, transactional_id) {
        return error_response(request, ResponseError::TransactionalIdAuthorizationFailed);
    }
    let params = RequestParams { acks: request.acks, transactional_id };
    let mut response = ProduceResponse::default();
    let mut failed = false;
    for topic in &request.topic_data {
        let target = target(machine, cx, topic);
        let mut partitions = Vec::with_capacity(topic.partition_data.len());
        for partition in last_of_each(&topic.partition_data) {
            let result = match &target {
                Ok(target) => append(machine, cx, &params, target, partition),
                Err(error) => Err((*error).into()),
            };
            failed |= result.is_err();
            let described = partition_response(partition.index, result);
            let key = target.as_ref().ok().map(|target| (target.id, partition.index));
            partitions.push(with_leader(machine, cx, key, described, &mut response.node_endpoints));
        }
        if !partitions.is_empty() {
            let reply = TopicProduceResponse::default().with_name(topic.name.clone()).with_topic_id(topic.topic_id);
            response.responses.push(reply.with_partition_responses(partitions));
        }
    }
    match request.acks {
        // With `acks=0` there is no response, so closing the connection is the only way to signal an error.
        0 if failed => Outcome::Close,
        0 => Outcome::NoResponse,
        _ => response.into(),
    }
}

fn is_transactional(request: &ProduceRequest) -> bool {
    let mut batches = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    batches.any(|partition| {
        let header = partition.records.as_ref().and_then(|records| Header::parse(records).ok());
        header.is_some_and(|header| header.is_transactional())
    })
}

fn may_write_transactions(machine: &Machine, cx: &Context, id: Option<&str>) -> bool {
    id.is_some_and(|id| cx.is_authorized(machine, Operation::Write, ResourceType::TransactionalId, id))
}

fn error_response(request: &ProduceRequest, error: ResponseError) -> Outcome {
    if request.acks == 0 {
        return Outcome::Close;
    }
    let topics = request.topic_data.iter().map(|topic| {
        let partitions =
            topic.partition_data.iter().map(|partition| partition_response(partition.index, Err(error.into())));
        let response = TopicProduceResponse::default().with_name(topic.name.clone()).with_topic_id(topic.topic_id);
        response.with_partition_responses(partitions.collect())
    });
    ProduceResponse::default().with_responses(topics.collect()).into()
}

fn target(machine: &mut Machine, cx: &Context, topic: &TopicProduceData) -> Result<Target, ResponseError> {
    let (found, unknown) = if cx.version >= TOPIC_ID_VERSION {
        (machine.metadata.topic_by_id(topic.topic_id), ResponseError::UnknownTopicId)
    } else {
        (machine.metadata.topic(&topic.name), ResponseError::UnknownTopicOrPartition)
    };
    let name = match found {
        Some(found) => StrBytes::from_string(found.name.clone()),
        None if cx.version >= TOPIC_ID_VERSION => return Err(unknown),
        None => topic.name.0.clone(),
    };
    if !cx.is_authorized(machine, Operation::Write, ResourceType::Topic, &name) {
        return Err(ResponseError::TopicAuthorizationFailed);
    }
    let id = found.map(|found| found.id).ok_or(unknown)?;
    Ok(Target { config: data::topic_config(machine, id, &name), name, id })
}

/// Removes duplicate partitions, retaining the last occurrence of each.
fn last_of_each(partitions: &[PartitionProduceData]) -> Vec<&PartitionProduceData> {
    if partitions.len() < 2 {
        return partitions.iter().collect();
    }
    let last: HashMap<i32, usize> = partitions.iter().enumerate().map(|(at, data)| (data.index, at)).collect();
    partitions.iter().enumerate().filter(|(at, data)| last.get(&data.index) == Some(at)).map(|(_, data)| data).collect()
}

fn append(
    machine: &mut Machine,
    cx: &Context,
    params: &RequestParams<'_>,
    target: &Target,
    data: &PartitionProduceData,
) -> Result<Appended, AppendError> {
    let key = TopicPartition { topic: target.id, partition: data.index };
    if machine.metadata.partition(key).is_none() {
        return Err(ResponseError::UnknownTopicOrPartition.into());
    }
    if !(-1..=1).contains(&params.acks) {
        return Err(ResponseError::InvalidRequiredAcks.into());
    }
    if is_internal(&target.name) && cx.client_id != ADMIN_CLIENT {
        return Err(ResponseError::InvalidTopicException.into());
    }
    let (partition, log) = lookup::partition(machine, cx, Some(key), -1, ServedBy::Leader)?;
    let (leader_epoch, log_start) = (partition.leader_epoch, log.start_offset());
    let empty = Bytes::new();
    let payload = data.records.as_ref().unwrap_or(&empty);
    admit(machine, cx, params, key, payload)?;
    let partition = machine.metadata.partition(key).ok_or(ResponseError::UnknownTopicOrPartition)?;
    if params.acks == -1 && !has_enough_replicas(partition, &target.config) {
        return Err(AppendError { rejection: ResponseError::NotEnoughReplicas.into(), log_start });
    }
    let schema_validation = target.config.schema_validation;
    if schema_validation.is_enabled() {
        machine.schemas.catch_up(&machine.metadata, &machine.logs);
    }
    let schema_validator = schema_validation.is_enabled().then_some(SchemaValidator {
        topic: &target.name,
        key: schema_validation.key,
        value: schema_validation.value,
        schemas: &machine.schemas,
    });
    let validator = schema_validator.as_ref().map(|schema_validator| schema_validator as &dyn RecordValidator);
    let rules = Rules { validator, ..rules(cx, target, data.index) };
    let valid = validate(payload, &rules).map_err(|rejection| with_start(rejection, log_start))?;
    let log = machine.logs.get_mut(key).ok_or(ResponseError::KafkaStorageError)?;
    let check = log.producers().check(&valid.header, cx.now);
    match check.map_err(|error| AppendError { rejection: error.into(), log_start })? {
        Check::Duplicate { first_offset, timestamp } => {
            Ok(Appended { first_offset, log_append_time: timestamp, log_start })
        }
        Check::Append => {
            let first_offset = log.append(&valid.batch, leader_epoch).map_err(|error| storage_error(&error))?;
            let log_start = log.start_offset();
            data::appended(machine, key);
            Ok(Appended { first_offset, log_append_time: valid.log_append_time, log_start })
        }
    }
}

/// Verifies that a transactional batch belongs to an open transaction of its producer.
fn admit(
    machine: &mut Machine,
    cx: &Context,
    params: &RequestParams<'_>,
    key: TopicPartition,
    payload: &[u8],
) -> Result<(), AppendError> {
    let Ok(header) = Header::parse(payload) else { return Ok(()) };
    if !header.is_transactional() {
        return Ok(());
    }
    let writer = Writer {
        transactional_id: params.transactional_id.unwrap_or_default(),
        producer_id: header.producer_id,
        producer_epoch: header.producer_epoch,
        first_sequence: header.base_sequence,
    };
    admission::admit(machine, key, writer, Support::of_produce(cx.version))
        .map_err(|error| verification_error(error, cx.version))
}

/// Converts a failed transaction verification to Kafka's error and message. Errors that older clients would not retry
/// are mapped to the retriable `NOT_ENOUGH_REPLICAS`.
fn verification_error(error: ResponseError, version: i16) -> AppendError {
    let why = |name: &str| {
        format!("Unable to verify the partition has been added to the transaction. Underlying error: {name}")
    };
    let (error, message) = match error {
        ResponseError::InvalidTxnState => (error, "Partition was not added to the transaction".to_owned()),
        ResponseError::ConcurrentTransactions if version >= IMPLICIT_ADD_VERSION => {
            (error, why("CONCURRENT_TRANSACTIONS"))
        }
        ResponseError::ConcurrentTransactions => (ResponseError::NotEnoughReplicas, why("CONCURRENT_TRANSACTIONS")),
        ResponseError::CoordinatorLoadInProgress => {
            (ResponseError::NotEnoughReplicas, why("COORDINATOR_LOAD_IN_PROGRESS"))
        }
        ResponseError::CoordinatorNotAvailable => (ResponseError::NotEnoughReplicas, why("COORDINATOR_NOT_AVAILABLE")),
        ResponseError::NotCoordinator => (ResponseError::NotEnoughReplicas, why("NOT_COORDINATOR")),
        error => return error.into(),
    };
    let rejection = ValidationError { message: Some(message), ..error.into() };
    AppendError { rejection, log_start: -1 }
}

/// Whether the ISR satisfies `min.insync.replicas`, which is capped at the replication factor.
fn has_enough_replicas(partition: &Partition, config: &TopicConfig) -> bool {
    let min_isr = usize::try_from(config.min_insync_replicas).unwrap_or(0).min(partition.replicas.len());
    partition.isr.len() >= min_isr
}

fn rules<'a>(cx: &Context, target: &'a Target, partition: i32) -> Rules<'a> {
    use crate::storage::config::topic::{CompressionType, TimestampType as Configured};
    let config = &target.config;
    Rules {
        topic: &target.name,
        partition,
        version: cx.version,
        now: cx.now,
        compression: match config.compression_type {
            CompressionType::Producer => None,
            CompressionType::Uncompressed => Some(Compression::None),
            CompressionType::Gzip => Some(Compression::Gzip),
            CompressionType::Snappy => Some(Compression::Snappy),
            CompressionType::Lz4 => Some(Compression::Lz4),
            CompressionType::Zstd => Some(Compression::Zstd),
        },
        timestamp_type: match config.message_timestamp_type {
            Configured::CreateTime => TimestampType::CreateTime,
            Configured::LogAppendTime => TimestampType::LogAppendTime,
        },
        before_max_ms: config.message_timestamp_before_max_ms,
        after_max_ms: config.message_timestamp_after_max_ms,
        compacted: config.cleanup_compact,
        max_message_bytes: usize::try_from(config.max_message_bytes).unwrap_or(0),
        segment_bytes: usize::try_from(config.segment_bytes).unwrap_or(usize::MAX),
        validator: None,
    }
}

/// Kafka omits the log start offset if the request never reached the log, or if the batch is corrupt or too large.
fn with_start(rejection: ValidationError, log_start: i64) -> AppendError {
    let silent = [ResponseError::CorruptMessage, ResponseError::MessageTooLarge, ResponseError::RecordListTooLarge];
    let log_start = if rejection.in_request_parser || silent.contains(&rejection.error) { -1 } else { log_start };
    AppendError { rejection, log_start }
}

fn partition_response(index: i32, result: Result<Appended, AppendError>) -> PartitionProduceResponse {
    let response = PartitionProduceResponse::default().with_index(index);
    match result {
        Ok(appended) => response
            .with_base_offset(appended.first_offset)
            .with_log_append_time_ms(appended.log_append_time)
            .with_log_start_offset(appended.log_start),
        Err(AppendError { rejection, log_start }) => {
            let record_error = |record_error: crate::protocol::records::validate::RecordError| {
                let message = Some(StrBytes::from_string(record_error.message));
                BatchIndexAndErrorMessage::default()
                    .with_batch_index(record_error.index)
                    .with_batch_index_error_message(message)
            };
            response
                .with_error_code(rejection.error.code())
                .with_base_offset(-1)
                .with_log_append_time_ms(-1)
                .with_log_start_offset(log_start)
                .with_error_message(rejection.message.map(StrBytes::from_string))
                .with_record_errors(rejection.records.into_iter().map(record_error).collect())
        }
    }
}

/// Adds the current leader and its endpoint to a `NOT_LEADER_OR_FOLLOWER` response (KIP-951).
fn with_leader(
    machine: &Machine,
    cx: &Context,
    key: Option<(uuid::Uuid, i32)>,
    response: PartitionProduceResponse,
    endpoints: &mut Vec<NodeEndpoint>,
) -> PartitionProduceResponse {
    if cx.version < LEADER_HINT_VERSION || response.error_code != ResponseError::NotLeaderOrFollower.code() {
        return response;
    }
    let Some((topic, partition)) = key else { return response };
    let Some(leader) = lookup::leader(machine, cx, TopicPartition { topic, partition }) else { return response };
    if let Some(node) = leader.node.filter(|node| endpoints.iter().all(|known| known.node_id.0 != node.id)) {
        let endpoint = NodeEndpoint::default().with_node_id(BrokerId(node.id)).with_port(i32::from(node.port));
        let rack = node.rack.map(StrBytes::from_string);
        endpoints.push(endpoint.with_host(StrBytes::from_string(node.host)).with_rack(rack));
    }
    let current = LeaderIdAndEpoch::default().with_leader_id(BrokerId(leader.id)).with_leader_epoch(leader.epoch);
    response.with_current_leader(current)
}
