//! Handles `Metadata`, which describes the brokers, topics and partition leaders.

use std::collections::HashSet;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::{BrokerId, MetadataRequest, MetadataResponse, TopicName};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::{create, topic_name};
use crate::api::machine::{Context, Machine, Outcome};
use crate::api::security::authorizer::authorized_operations;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::{Partition, Topic, is_internal};

/// Handles `Metadata` for all topics, no topics, or topics selected by name or id.
pub(crate) fn metadata(machine: &mut Machine, cx: &Context, request: &MetadataRequest) -> Outcome {
    if let Some(error) = request_error(cx, request) {
        return error_response(request, error);
    }
    let topics = topics(machine, cx, request);
    let mut response = MetadataResponse::default()
        .with_brokers(brokers(machine, cx))
        .with_cluster_id(Some(StrBytes::from_string(machine.metadata.cluster_id.clone())))
        .with_controller_id(BrokerId(super::cluster::controller(machine)))
        .with_topics(topics);
    if request.include_cluster_authorized_operations && (8..=10).contains(&cx.version) {
        response.cluster_authorized_operations = super::cluster::operations(machine, cx);
    }
    response.into()
}

/// Validates the request. Topic ids are part of the schema since version 10, but are supported only since version 12.
fn request_error(cx: &Context, request: &MetadataRequest) -> Option<ResponseError> {
    let topics = request.topics.as_deref().unwrap_or_default();
    if topics.iter().any(|topic| topic.name.is_none() && topic.topic_id.is_nil()) {
        return Some(ResponseError::UnknownServerError);
    }
    let with_id = |topic: &kafka_protocol::messages::metadata_request::MetadataRequestTopic| {
        topic.name.is_none() || !topic.topic_id.is_nil()
    };
    ((10..12).contains(&cx.version) && topics.iter().any(with_id)).then_some(ResponseError::InvalidRequest)
}

fn error_response(request: &MetadataRequest, error: ResponseError) -> Outcome {
    let topic = |topic: &kafka_protocol::messages::metadata_request::MetadataRequestTopic| {
        let name = topic.name.clone().unwrap_or_default();
        MetadataResponseTopic::default()
            .with_name(Some(name))
            .with_topic_id(topic.topic_id)
            .with_error_code(error.code())
    };
    MetadataResponse::default()
        .with_cluster_id(None)
        .with_topics(request.topics.iter().flatten().map(topic).collect())
        .with_error_code(error.code())
        .into()
}

fn brokers(machine: &Machine, cx: &Context) -> Vec<MetadataResponseBroker> {
    let mut brokers = Vec::new();
    for broker in machine.metadata.brokers.values().filter(|broker| broker.alive) {
        let Some((host, port)) = broker.endpoints.get(&cx.listener) else { continue };
        brokers.push(
            MetadataResponseBroker::default()
                .with_node_id(BrokerId(broker.id))
                .with_port(i32::from(*port))
                .with_host(StrBytes::from_string(host.clone()))
                .with_rack(broker.rack.clone().map(StrBytes::from_string)),
        );
    }
    brokers
}

fn topics(machine: &mut Machine, cx: &Context, request: &MetadataRequest) -> Vec<MetadataResponseTopic> {
    let operations = request.include_topic_authorized_operations && cx.version >= 8;
    let Some(requested) = request.topics.as_ref().filter(|topics| cx.version > 0 || !topics.is_empty()) else {
        let allowed = |topic: &&Topic| cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, &topic.name);
        return machine
            .metadata
            .topics()
            .filter(allowed)
            .map(|topic| describe_topic(machine, cx, topic, operations))
            .collect();
    };
    let ids: Vec<Uuid> = requested.iter().map(|topic| topic.topic_id).filter(|id| !id.is_nil()).collect();
    if !ids.is_empty() {
        return by_ids(machine, cx, &ids, operations);
    }
    let create = request.allow_auto_topic_creation && machine.config().broker_bool("auto.create.topics.enable");
    let (mut found, mut missing, mut seen) = (Vec::new(), Vec::new(), HashSet::new());
    for name in requested.iter().filter_map(|topic| topic.name.as_ref()).filter(|name| seen.insert((*name).clone())) {
        let error = |error: ResponseError| {
            MetadataResponseTopic::default()
                .with_name(Some(name.clone()))
                .with_is_internal(is_internal(name))
                .with_error_code(error.code())
        };
        if !cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, name) {
            missing.push(error(ResponseError::TopicAuthorizationFailed));
        } else if let Some(topic) = machine.metadata.topic(name) {
            found.push(describe_topic(machine, cx, topic, operations));
        } else {
            let reason = missing_topic_error(machine, cx, name, create);
            let mut topic = error(reason);
            if operations && reason != ResponseError::TopicAuthorizationFailed {
                topic.topic_authorized_operations = authorized_operations(machine, cx, ResourceType::Topic, name);
            }
            missing.push(topic);
        }
    }
    found.extend(missing);
    found
}

fn by_ids(machine: &Machine, cx: &Context, ids: &[Uuid], operations: bool) -> Vec<MetadataResponseTopic> {
    let mut seen = HashSet::new();
    let response = |id: &Uuid| {
        let error = |error: ResponseError| {
            MetadataResponseTopic::default().with_topic_id(*id).with_name(None).with_error_code(error.code())
        };
        match machine.metadata.topic_by_id(*id) {
            None => error(ResponseError::UnknownTopicId),
            Some(topic) if !cx.is_authorized(machine, Operation::Describe, ResourceType::Topic, &topic.name) => {
                error(ResponseError::TopicAuthorizationFailed)
            }
            Some(topic) => describe_topic(machine, cx, topic, operations),
        }
    };
    ids.iter().filter(|id| seen.insert(**id)).map(response).collect()
}

/// Returns the error for an unknown topic. If the topic is auto-created, the client finds it when it retries.
fn missing_topic_error(machine: &mut Machine, cx: &Context, name: &TopicName, create: bool) -> ResponseError {
    if topic_name::check(name).is_err() {
        return ResponseError::InvalidTopicException;
    }
    if !create {
        return ResponseError::UnknownTopicOrPartition;
    }
    let allowed = cx.is_authorized(machine, Operation::Create, ResourceType::Cluster, CLUSTER)
        || cx.is_authorized(machine, Operation::Create, ResourceType::Topic, name);
    if !allowed {
        return ResponseError::TopicAuthorizationFailed;
    }
    match create::automatic(machine, name) {
        Ok(()) => ResponseError::UnknownTopicOrPartition,
        Err(why) => why.error,
    }
}

fn describe_topic(machine: &Machine, cx: &Context, topic: &Topic, operations: bool) -> MetadataResponseTopic {
    let describe_partition = |(index, partition)| describe_partition(machine, cx, index, partition);
    let response = MetadataResponseTopic::default()
        .with_name(Some(TopicName(StrBytes::from_string(topic.name.clone()))))
        .with_topic_id(topic.id)
        .with_is_internal(topic.is_internal())
        .with_partitions((0..).zip(&topic.partitions).map(describe_partition).collect());
    if operations {
        let operations = authorized_operations(machine, cx, ResourceType::Topic, &topic.name);
        return response.with_topic_authorized_operations(operations);
    }
    response
}

fn describe_partition(machine: &Machine, cx: &Context, index: i32, partition: &Partition) -> MetadataResponsePartition {
    let offline: Vec<BrokerId> = offline(machine, partition).map(BrokerId).collect();
    // Version 0 has no field for offline replicas, so they are omitted instead.
    let response = |brokers: &[i32]| -> Vec<BrokerId> {
        let shown = |broker: &i32| cx.version > 0 || machine.metadata.is_alive(*broker);
        brokers.iter().copied().filter(shown).map(BrokerId).collect()
    };
    let error = if partition.leader < 0 {
        ResponseError::LeaderNotAvailable.code()
    } else if cx.version == 0 && !offline.is_empty() {
        ResponseError::ReplicaNotAvailable.code()
    } else {
        0
    };
    MetadataResponsePartition::default()
        .with_error_code(error)
        .with_partition_index(index)
        .with_leader_id(BrokerId(partition.leader))
        .with_leader_epoch(partition.leader_epoch)
        .with_replica_nodes(response(&partition.replicas))
        .with_isr_nodes(response(&partition.isr))
        .with_offline_replicas(offline)
}

/// Returns the replicas whose brokers are offline.
pub(super) fn offline<'a>(machine: &'a Machine, partition: &'a Partition) -> impl Iterator<Item = i32> + 'a {
    partition.replicas.iter().copied().filter(|broker| !machine.metadata.is_alive(*broker))
}
