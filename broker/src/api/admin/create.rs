//! Handles `CreateTopics`, and creates topics automatically.

use std::collections::{BTreeMap, HashMap};

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::create_topics_response::{CreatableTopicConfigs, CreatableTopicResult};
use kafka_protocol::messages::{CreateTopicsRequest, CreateTopicsResponse, TopicName};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::assignment;
use super::placement::Placement;
use super::topic_name::{self, Collisions};
use crate::api::machine::{Context, Machine, Outcome};
use crate::api::quota;
use crate::protocol::api_error::ApiError;
use crate::storage::config::sources::Source;
use crate::storage::config::validate::Overrides;
use crate::storage::config::{self, entries};
use crate::storage::metadata::ConfigResource;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::change::Change;

/// The maximum number of partitions that one request may create.
const MAX_PARTITIONS: i64 = 10_000;

/// A validated topic that is ready to be created.
struct Planned {
    id: Uuid,
    name: String,
    partitions: Vec<Vec<i32>>,
    configs: Overrides,
}

/// The brokers and existing topic names against which new topics are planned.
struct Planner {
    placement: Placement,
    collisions: Collisions,
}

impl Planner {
    fn of(machine: &Machine) -> Self {
        Self { placement: Placement::of(machine), collisions: Collisions::of(machine) }
    }
}

/// Handles `CreateTopics`. Each topic is validated independently, and all valid topics are committed together.
pub(crate) fn create_topics(machine: &mut Machine, cx: &Context, request: CreateTopicsRequest) -> Outcome {
    if total(machine, &request.topics) > MAX_PARTITIONS {
        let message = "Excessively large number of partitions per request.";
        let why = ApiError::new(ResponseError::PolicyViolation, message);
        return respond(request.topics.iter().map(|topic| error_result(&topic.name, &why)).collect());
    }
    let (candidates, mut rejected) = admitted(machine, cx, request.topics);
    let planner = Planner::of(machine);
    let planned: Vec<_> = candidates.iter().map(|topic| plan(machine, &planner, topic)).collect();
    let mut within_quota = |planned: Planned| {
        quota::mutate(machine, cx, 6, planned.partitions.len())?;
        Ok(planned)
    };
    let planned: Vec<_> = planned.into_iter().map(|planned| planned.and_then(&mut within_quota)).collect();
    let mut results = Vec::new();
    let mut inherited = None;
    for (topic, planned) in candidates.iter().zip(&planned) {
        results.push(match planned {
            Err(why) => error_result(&topic.name, why),
            Ok(planned) => created(machine, cx, topic, planned, &mut inherited),
        });
    }
    if !request.validate_only {
        let changes: Vec<Change> =
            planned.into_iter().flatten().flat_map(|planned| changes(machine, planned)).collect();
        if !changes.is_empty() && machine.commit(changes).is_err() {
            let why = ResponseError::KafkaStorageError.into();
            results = candidates.iter().map(|topic| error_result(&topic.name, &why)).collect();
        }
    }
    results.append(&mut rejected);
    respond(results)
}

/// Creates a topic with the default settings for `auto.create.topics.enable`.
pub(super) fn automatic(machine: &mut Machine, name: &TopicName) -> Result<(), ApiError> {
    let requested =
        CreatableTopic::default().with_name(name.clone()).with_num_partitions(-1).with_replication_factor(-1);
    let planned = plan(machine, &Planner::of(machine), &requested)?;
    let changes = changes(machine, planned);
    Ok(machine.commit(changes)?)
}

fn respond(topics: Vec<CreatableTopicResult>) -> Outcome {
    CreateTopicsResponse::default().with_topics(topics).into()
}

fn error_result(name: &TopicName, why: &ApiError) -> CreatableTopicResult {
    CreatableTopicResult::default()
        .with_name(name.clone())
        .with_error_code(why.code())
        .with_error_message(why.text())
        .with_num_partitions(-1)
        .with_replication_factor(-1)
        .with_configs(Some(Vec::new()))
}

fn total(machine: &Machine, topics: &[CreatableTopic]) -> i64 {
    let count = |topic: &CreatableTopic| match (topic.assignments.len(), topic.num_partitions) {
        (0, -1) => machine.config().broker_i64("num.partitions"),
        (0, count) => i64::from(count),
        (assigned, _) => i64::try_from(assigned).unwrap_or(i64::MAX),
    };
    topics.iter().map(count).fold(0, i64::saturating_add)
}

/// Separates the topics to validate from the error results of duplicate, reserved and unauthorized topics.
fn admitted(
    machine: &Machine,
    cx: &Context,
    topics: Vec<CreatableTopic>,
) -> (Vec<CreatableTopic>, Vec<CreatableTopicResult>) {
    let mut times: HashMap<TopicName, usize> = HashMap::new();
    for topic in &topics {
        *times.entry(topic.name.clone()).or_default() += 1;
    }
    let all = cx.is_authorized(machine, Operation::Create, ResourceType::Cluster, CLUSTER);
    let (mut candidates, mut rejected) = (Vec::new(), Vec::new());
    for topic in topics {
        let invalid = |message: &str| Some(ApiError::new(ResponseError::InvalidRequest, message));
        let why = match times.get_mut(&topic.name) {
            Some(0) => continue,
            Some(times) if *times > 1 => {
                *times = 0;
                invalid("Duplicate topic name.")
            }
            _ if *topic.name == *"__cluster_metadata" => {
                invalid("Creation of internal topic __cluster_metadata is prohibited.")
            }
            _ if !all && !cx.is_authorized(machine, Operation::Create, ResourceType::Topic, &topic.name) => {
                Some(ApiError::new(ResponseError::TopicAuthorizationFailed, "Authorization failed."))
            }
            _ => None,
        };
        match why {
            Some(why) => rejected.push(error_result(&topic.name, &why)),
            None => candidates.push(topic),
        }
    }
    (candidates, rejected)
}

fn plan(machine: &Machine, planner: &Planner, topic: &CreatableTopic) -> Result<Planned, ApiError> {
    topic_name::check(&topic.name)?;
    planner.collisions.check(&topic.name)?;
    if machine.metadata.topic(&topic.name).is_some() {
        let message = format!("Topic '{}' already exists.", topic.name.as_str());
        return Err(ApiError::new(ResponseError::TopicAlreadyExists, message));
    }
    let configs = configs(machine, topic)?;
    let id = Uuid::new_v4();
    let partitions = if topic.assignments.is_empty() {
        placed(machine, &planner.placement, topic, id)?
    } else {
        assigned(machine, topic)?
    };
    Ok(Planned { id, name: topic.name.to_string(), partitions, configs })
}

fn configs(machine: &Machine, topic: &CreatableTopic) -> Result<Overrides, ApiError> {
    let nulls: Vec<&str> = topic.configs.iter().filter(|c| c.value.is_none()).map(|c| c.name.as_str()).collect();
    if !nulls.is_empty() {
        let message = format!("Null value not supported for topic configs: {}", nulls.join(","));
        return Err(ApiError::new(ResponseError::InvalidConfig, message));
    }
    let pair = |c: &kafka_protocol::messages::create_topics_request::CreatableTopicConfig| {
        (c.name.to_string(), c.value.as_deref().unwrap_or_default().to_owned())
    };
    let set: Overrides = topic.configs.iter().map(pair).collect();
    set.values().try_for_each(|value| config::validate::length(value))?;
    config::validate::topic(machine.config(), &set)?;
    Ok(set)
}

fn assigned(machine: &Machine, topic: &CreatableTopic) -> Result<Vec<Vec<i32>>, ApiError> {
    let invalid = |message: &str| Err(ApiError::new(ResponseError::InvalidRequest, message));
    if topic.replication_factor != -1 {
        return invalid("A manual partition assignment was specified, but replication factor was not set to -1.");
    }
    if topic.num_partitions != -1 {
        return invalid("A manual partition assignment was specified, but numPartitions was not set to -1.");
    }
    let mut by_index: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
    let mut factor = None;
    for one in &topic.assignments {
        if by_index.contains_key(&one.partition_index) {
            let message = format!("Found multiple manual partition assignments for partition {}", one.partition_index);
            return Err(ApiError::new(ResponseError::InvalidReplicaAssignment, message));
        }
        let replicas = assignment::check(machine, &one.broker_ids, factor)?;
        factor = Some(replicas.len());
        assignment::check_alive(machine, one.partition_index, &replicas)?;
        by_index.insert(one.partition_index, replicas);
    }
    assignment::in_order(by_index)
}

fn placed(
    machine: &Machine,
    placement: &Placement,
    topic: &CreatableTopic,
    id: Uuid,
) -> Result<Vec<Vec<i32>>, ApiError> {
    let factor = match topic.replication_factor {
        -1 => machine.config().broker_i64("default.replication.factor"),
        factor => i64::from(factor),
    };
    let count = match topic.num_partitions {
        -1 => machine.config().broker_i64("num.partitions"),
        count => i64::from(count),
    };
    if factor < 1 {
        let message = "Replication factor must be larger than 0, or -1 to use the default value.";
        return Err(ApiError::new(ResponseError::InvalidReplicationFactor, message));
    }
    if count < 1 {
        let message = "Number of partitions was set to an invalid non-positive value.";
        return Err(ApiError::new(ResponseError::InvalidPartitions, message));
    }
    let start = usize::from(id.as_bytes()[15]);
    placement.place(start, usize::try_from(count).unwrap_or(0), usize::try_from(factor).unwrap_or(0))
}

fn created(
    machine: &Machine,
    cx: &Context,
    topic: &CreatableTopic,
    planned: &Planned,
    inherited: &mut Option<Vec<entries::Entry>>,
) -> CreatableTopicResult {
    let result = CreatableTopicResult::default()
        .with_name(topic.name.clone())
        .with_topic_id(planned.id)
        .with_error_message(None)
        .with_num_partitions(-1)
        .with_replication_factor(-1)
        .with_configs(Some(Vec::new()));
    if cx.version < 5 {
        return result;
    }
    if !cx.is_authorized(machine, Operation::DescribeConfigs, ResourceType::Topic, &topic.name) {
        return result.with_topic_config_error_code(ResponseError::TopicAuthorizationFailed.code());
    }
    let inherited = inherited.get_or_insert_with(|| entries::inherited_by_topics(machine.config(), cx.broker));
    let shown = |entry: &entries::Entry| {
        let shown = CreatableTopicConfigs::default().with_name(entry.name());
        match planned.configs.get(entry.definition.name) {
            Some(own) => {
                shown.with_value(Some(StrBytes::from_string(own.clone()))).with_config_source(Source::Topic as i8)
            }
            None => shown.with_value(entry.value.clone()).with_config_source(entry.source as i8),
        }
    };
    let factor = planned.partitions.first().map_or(0, Vec::len);
    result
        .with_num_partitions(i32::try_from(planned.partitions.len()).unwrap_or(i32::MAX))
        .with_replication_factor(i16::try_from(factor).unwrap_or(i16::MAX))
        .with_configs(Some(inherited.iter().map(shown).collect()))
}

fn changes(machine: &Machine, planned: Planned) -> Vec<Change> {
    let Planned { id, name, partitions, configs } = planned;
    let mut changes = assignment::exclude_offline_brokers(machine, id, 0, &partitions);
    let resource = ConfigResource::topic(&name);
    let set = |(key, value)| Change::ConfigChanged { resource: resource.clone(), key, value: Some(value) };
    changes.extend(configs.into_iter().map(set));
    changes.insert(0, Change::TopicCreated { id, name, partitions });
    changes
}
