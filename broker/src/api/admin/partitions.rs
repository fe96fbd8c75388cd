//! Handles `CreatePartitions`.

use std::collections::HashMap;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::create_partitions_response::CreatePartitionsTopicResult;
use kafka_protocol::messages::{CreatePartitionsRequest, CreatePartitionsResponse, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::assignment;
use super::placement::Placement;
use crate::api::machine::{Context, Machine, Outcome};
use crate::api::quota;
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::Topic;
use crate::storage::metadata::acl::{Operation, ResourceType};
use crate::storage::metadata::change::Change;

/// The maximum number of partitions that one request may add. Kafka returns `UNKNOWN_SERVER_ERROR` for more.
const MAX_PARTITIONS: i64 = 10_000;

/// Handles `CreatePartitions`. Each topic is validated independently, and all changes are committed together.
pub(crate) fn create_partitions(machine: &mut Machine, cx: &Context, request: CreatePartitionsRequest) -> Outcome {
    let mut times: HashMap<TopicName, usize> = HashMap::new();
    for topic in &request.topics {
        *times.entry(topic.name.clone()).or_default() += 1;
    }
    let (mut results, mut candidates, mut changes) = (Vec::new(), Vec::new(), Vec::new());
    for topic in request.topics {
        let Some(seen) = times.get_mut(&topic.name).filter(|seen| **seen > 0) else { continue };
        if std::mem::replace(seen, 0) > 1 {
            results.push(result(&topic.name, ResponseError::InvalidRequest, Some("Duplicate topic name.".to_owned())));
        } else if !cx.is_authorized(machine, Operation::Alter, ResourceType::Topic, &topic.name) {
            results.push(result(&topic.name, ResponseError::TopicAuthorizationFailed, None));
        } else {
            candidates.push(topic);
        }
    }
    let placement = Placement::of(machine);
    for topic in candidates {
        let planned = plan(machine, &placement, &topic).and_then(|planned| {
            let count = planned.iter().map(|change| match change {
                Change::PartitionsAdded { partitions, .. } => partitions.len(),
                _ => 0,
            });
            quota::mutate(machine, cx, 3, count.sum())?;
            Ok(planned)
        });
        results.push(match planned {
            Ok(mut planned) => {
                changes.append(&mut planned);
                CreatePartitionsTopicResult::default().with_name(topic.name)
            }
            Err(why) => result(&topic.name, why.error, Some(why.message).filter(|message| !message.is_empty())),
        });
    }
    if !request.validate_only && !changes.is_empty() && machine.commit(changes).is_err() {
        for result in &mut results {
            result.error_code = ResponseError::KafkaStorageError.code();
        }
    }
    CreatePartitionsResponse::default().with_results(results).into()
}

fn result(name: &TopicName, error: ResponseError, message: Option<String>) -> CreatePartitionsTopicResult {
    CreatePartitionsTopicResult::default()
        .with_name(name.clone())
        .with_error_code(error.code())
        .with_error_message(message.map(StrBytes::from_string))
}

fn plan(machine: &Machine, placement: &Placement, requested: &CreatePartitionsTopic) -> Result<Vec<Change>, ApiError> {
    let unknown = || ApiError::new(ResponseError::UnknownTopicOrPartition, "");
    let topic = machine.metadata.topic(&requested.name).ok_or_else(unknown)?;
    let (count, now) = (requested.count, i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX));
    let reject = |error, message: String| Err(ApiError::new(error, message));
    if count == now {
        return reject(ResponseError::InvalidPartitions, format!("Topic already has {now} partition(s)."));
    }
    if count < now {
        let message = format!(
            "The topic {} currently has {now} partition(s); {count} would not be an increase.",
            requested.name.as_str()
        );
        return reject(ResponseError::InvalidPartitions, message);
    }
    let more = count - now;
    if i64::from(more) > MAX_PARTITIONS {
        return reject(ResponseError::UnknownServerError, String::new());
    }
    let partitions = match &requested.assignments {
        None => {
            let (start, more) = (start(topic), usize::try_from(more).unwrap_or(0));
            placement.place(start, more, topic.partitions.first().map_or(1, |first| first.replicas.len()))?
        }
        Some(chosen) => {
            if usize::try_from(more) != Ok(chosen.len()) {
                let message = format!(
                    "Attempted to add {more} additional partition(s), but only {} assignment(s) were specified.",
                    chosen.len()
                );
                return reject(ResponseError::InvalidReplicaAssignment, message);
            }
            let factor = topic.partitions.first().map(|first| first.replicas.len());
            let check = |(index, one): (
                i32,
                &kafka_protocol::messages::create_partitions_request::CreatePartitionsAssignment,
            )| {
                let replicas = assignment::check(machine, &one.broker_ids, factor)?;
                assignment::check_alive(machine, index, &replicas)?;
                Ok(replicas)
            };
            (now..).zip(chosen).map(check).collect::<Result<Vec<_>, ApiError>>()?
        }
    };
    let mut changes = assignment::exclude_offline_brokers(machine, topic.id, now, &partitions);
    changes.insert(0, Change::PartitionsAdded { id: topic.id, first: now, partitions });
    Ok(changes)
}

/// Returns the round-robin position that places new partitions as if they had been created with the topic.
fn start(topic: &Topic) -> usize {
    usize::from(topic.id.as_bytes()[15]) + topic.partitions.len()
}
