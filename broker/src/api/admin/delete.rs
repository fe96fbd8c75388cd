//! Handles `DeleteTopics`, by name and by id.

use std::collections::{HashMap, HashSet};

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::delete_topics_request::DeleteTopicState;
use kafka_protocol::messages::delete_topics_response::DeletableTopicResult;
use kafka_protocol::messages::{DeleteTopicsRequest, DeleteTopicsResponse, TopicName};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use crate::api::machine::{Context, Machine, Outcome};
use crate::api::quota;
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::change::Change;

/// Handles `DeleteTopics`. Each topic is validated independently, and all deletions are committed together.
pub(crate) fn delete_topics(machine: &mut Machine, cx: &Context, request: DeleteTopicsRequest) -> Outcome {
    let named = request.topic_names.into_iter().map(|name| DeleteTopicState::default().with_name(Some(name)));
    let requested: Vec<DeleteTopicState> = request.topics.into_iter().chain(named).collect();
    if !machine.config().broker_bool("delete.topic.enable") {
        let error = if cx.version < 3 { ResponseError::InvalidRequest } else { ResponseError::TopicDeletionDisabled };
        let reject = |topic: DeleteTopicState| {
            let result = DeletableTopicResult::default().with_name(topic.name).with_topic_id(topic.topic_id);
            result.with_error_code(error.code())
        };
        return DeleteTopicsResponse::default().with_responses(requested.into_iter().map(reject).collect()).into();
    }
    let (candidates, mut responses) = deduplicate(requested);
    let found = find(machine, cx, candidates);
    let mut within_quota = |found: Change| {
        if let Change::TopicDeleted { id, .. } = &found {
            let count = machine.metadata.topic_by_id(*id).map_or(0, |topic| topic.partitions.len());
            quota::mutate(machine, cx, 5, count)?;
        }
        Ok(found)
    };
    let found: Vec<_> = found.into_iter().map(|(topic, found)| (topic, found.and_then(&mut within_quota))).collect();
    let deletions: Vec<Change> = found.iter().filter_map(|(_, found)| found.as_ref().ok().cloned()).collect();
    let written = if deletions.is_empty() { Ok(()) } else { machine.commit(deletions) };
    let response = |(topic, found): (DeleteTopicState, Result<Change, TopicError>)| match (found, &written) {
        (Ok(Change::TopicDeleted { id, name }), Ok(())) => {
            let name = TopicName(StrBytes::from_string(name));
            DeletableTopicResult::default().with_name(Some(name)).with_topic_id(id)
        }
        (Ok(_), _) => error_result(&topic, &ResponseError::KafkaStorageError.into()),
        (Err(TopicError { why, name }), _) => {
            let name = topic.name.clone().or(name);
            error_result(&topic.with_name(name), &why)
        }
    };
    responses.extend(found.into_iter().map(response));
    DeleteTopicsResponse::default().with_responses(responses).into()
}

/// Returns the topics that the request lists once, and one error result for each topic that it lists repeatedly.
fn deduplicate(requested: Vec<DeleteTopicState>) -> (Vec<DeleteTopicState>, Vec<DeletableTopicResult>) {
    let key = |topic: &DeleteTopicState| (topic.name.clone(), topic.topic_id);
    let mut times: HashMap<_, usize> = HashMap::new();
    for topic in &requested {
        *times.entry(key(topic)).or_default() += 1;
    }
    let (mut candidates, mut twice) = (Vec::new(), Vec::new());
    for topic in requested {
        let Some(seen) = times.get_mut(&key(&topic)).filter(|seen| **seen > 0) else { continue };
        if std::mem::replace(seen, 0) == 1 || (topic.name.is_none() && topic.topic_id.is_nil()) {
            candidates.push(topic);
        } else {
            let message = if topic.name.is_some() { "Duplicate topic name." } else { "Duplicate topic id." };
            twice.push(error_result(&topic, &ApiError::new(ResponseError::InvalidRequest, message)));
        }
    }
    (candidates, twice)
}

/// The error for one topic, with the topic's name if the request used an id and the client may describe the topic.
struct TopicError {
    why: ApiError,
    name: Option<TopicName>,
}

impl<R: Into<ApiError>> From<R> for TopicError {
    fn from(why: R) -> Self {
        Self { why: why.into(), name: None }
    }
}

/// Resolves each topic to a deletion or an error. A topic that is requested by both name and id gets a single error.
fn find(
    machine: &Machine,
    cx: &Context,
    requested: Vec<DeleteTopicState>,
) -> Vec<(DeleteTopicState, Result<Change, TopicError>)> {
    let all = cx.is_authorized(machine, Operation::Delete, ResourceType::Cluster, CLUSTER);
    let by_id: HashSet<Uuid> =
        requested.iter().filter(|topic| topic.name.is_none()).map(|topic| topic.topic_id).collect();
    let mut both = HashSet::new();
    let one = |topic: DeleteTopicState| match check(machine, cx, all, &topic) {
        Ok(Change::TopicDeleted { id, .. }) if topic.name.is_some() && by_id.contains(&id) => {
            both.insert(id);
            let message = "The provided topic name maps to an ID that was already supplied.";
            (topic.with_topic_id(id), Err(ApiError::new(ResponseError::InvalidRequest, message).into()))
        }
        found => (topic, found),
    };
    let mut found: Vec<_> = requested.into_iter().map(one).collect();
    found.retain(|(topic, _)| topic.name.is_some() || !both.contains(&topic.topic_id));
    found
}

fn check(machine: &Machine, cx: &Context, all: bool, topic: &DeleteTopicState) -> Result<Change, TopicError> {
    let invalid = |text: &str| Err(ApiError::new(ResponseError::InvalidRequest, text).into());
    let allowed = |operation, name: &str| all || cx.is_authorized(machine, operation, ResourceType::Topic, name);
    match &topic.name {
        None if topic.topic_id.is_nil() => invalid("Neither topic name nor id were specified."),
        None => {
            let found = machine.metadata.topic_by_id(topic.topic_id).ok_or(ResponseError::UnknownTopicId)?;
            if !allowed(Operation::Describe, &found.name) {
                return Err(ResponseError::TopicAuthorizationFailed.into());
            }
            if !allowed(Operation::Delete, &found.name) {
                let name = Some(TopicName(StrBytes::from_string(found.name.clone())));
                return Err(TopicError { why: ResponseError::TopicAuthorizationFailed.into(), name });
            }
            Ok(Change::TopicDeleted { id: found.id, name: found.name.clone() })
        }
        Some(_) if !topic.topic_id.is_nil() => invalid("You may not specify both topic name and topic id."),
        Some(name) => {
            if !allowed(Operation::Delete, name) {
                return Err(ResponseError::TopicAuthorizationFailed.into());
            }
            let found = machine.metadata.topic(name).ok_or(ResponseError::UnknownTopicOrPartition)?;
            Ok(Change::TopicDeleted { id: found.id, name: found.name.clone() })
        }
    }
}

fn error_result(topic: &DeleteTopicState, why: &ApiError) -> DeletableTopicResult {
    DeletableTopicResult::default()
        .with_name(topic.name.clone())
        .with_topic_id(topic.topic_id)
        .with_error_code(why.code())
        .with_error_message(why.text())
}
