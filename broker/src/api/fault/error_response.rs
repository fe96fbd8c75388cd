//! Builds the error response for a request, like Kafka's `AbstractRequest.getErrorResponse`.

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AlterPartitionReassignmentsResponse, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse,
    ConsumerGroupHeartbeatResponse, CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest,
    CreateTopicsResponse, DeleteGroupsRequest, DeleteGroupsResponse, DeleteRecordsRequest, DeleteRecordsResponse,
    DeleteTopicsRequest, DeleteTopicsResponse, DescribeClusterResponse, DescribeConfigsRequest,
    DescribeConfigsResponse, DescribeGroupsRequest, DescribeGroupsResponse, EndTxnResponse, FetchRequest,
    FetchResponse, FindCoordinatorRequest, FindCoordinatorResponse, HeartbeatResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, InitProducerIdResponse, JoinGroupResponse, LeaveGroupResponse, ListGroupsResponse,
    ListOffsetsRequest, ListOffsetsResponse, MetadataRequest, MetadataResponse, OffsetCommitRequest,
    OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse, ProduceRequest, ProduceResponse, ProducerId,
    RequestKind, ResponseKind, ShareGroupHeartbeatResponse, SyncGroupResponse, TxnOffsetCommitRequest,
    TxnOffsetCommitResponse, add_partitions_to_txn_response, consumer_group_describe_response,
    create_partitions_response, create_topics_response, delete_groups_response, delete_records_response,
    delete_topics_response, describe_configs_response, describe_groups_response, fetch_response,
    find_coordinator_response, incremental_alter_configs_response, list_offsets_response, metadata_response,
    offset_commit_response, offset_fetch_response, produce_response, txn_offset_commit_response,
};

use crate::api::controller::elect;

/// The error codes of Kafka 4.3, with a margin for newer ones.
const CODES: std::ops::RangeInclusive<i16> = -1..=140;

/// Looks up an error by Kafka's name, such as `NOT_LEADER_OR_FOLLOWER`, or by its numeric code.
pub(crate) fn error(name: &str) -> Option<ResponseError> {
    let plain = |text: &str| text.chars().filter(|c| *c != '_').collect::<String>().to_ascii_lowercase();
    let active_fault =
        CODES.filter_map(ResponseError::try_from_code).filter(|e| !matches!(e, ResponseError::Unknown(_)));
    let number: Option<i16> = name.parse().ok();
    let wanted = plain(name);
    active_fault.into_iter().find(|error| number == Some(error.code()) || plain(&format!("{error:?}")) == wanted)
}

/// Builds a response that fails the request with `error`. Returns `None` for APIs that are not covered here.
pub(crate) fn build(body: &RequestKind, version: i16, error: ResponseError) -> Option<ResponseKind> {
    let code = error.code();
    Some(match body {
        RequestKind::Produce(body) => produce(body, code).into(),
        RequestKind::Fetch(body) => fetch(body, version, code).into(),
        RequestKind::ListOffsets(body) => list_offsets(body, code).into(),
        RequestKind::Metadata(body) => metadata(body, code).into(),
        RequestKind::OffsetCommit(body) => offset_commit(body, code).into(),
        RequestKind::OffsetFetch(body) => offset_fetch(body, version, code).into(),
        RequestKind::TxnOffsetCommit(body) => txn_offset_commit(body, code).into(),
        RequestKind::AddPartitionsToTxn(body) => add_partitions(body, version, code).into(),
        RequestKind::FindCoordinator(body) => find_coordinator(body, version, code).into(),
        RequestKind::CreateTopics(body) => create_topics(body, code).into(),
        RequestKind::DeleteTopics(body) => delete_topics(body, code).into(),
        RequestKind::CreatePartitions(body) => create_partitions(body, code).into(),
        RequestKind::DeleteRecords(body) => delete_records(body, code).into(),
        RequestKind::DescribeConfigs(body) => describe_configs(body, code).into(),
        RequestKind::IncrementalAlterConfigs(body) => alter_configs(body, code).into(),
        RequestKind::DescribeGroups(body) => describe_groups(body, code).into(),
        RequestKind::ConsumerGroupDescribe(body) => describe_consumer_groups(body, code).into(),
        RequestKind::DeleteGroups(body) => delete_groups(body, code).into(),
        RequestKind::ElectLeaders(body) => elect::error_response(body, version, &error.into()).into(),
        _ => return top_level_only(body, code),
    })
}

/// Builds the responses that have a single top-level error code.
fn top_level_only(body: &RequestKind, code: i16) -> Option<ResponseKind> {
    Some(match body {
        RequestKind::JoinGroup(_) => JoinGroupResponse::default().with_error_code(code).into(),
        RequestKind::SyncGroup(_) => SyncGroupResponse::default().with_error_code(code).into(),
        RequestKind::Heartbeat(_) => HeartbeatResponse::default().with_error_code(code).into(),
        RequestKind::LeaveGroup(_) => LeaveGroupResponse::default().with_error_code(code).into(),
        RequestKind::ListGroups(_) => ListGroupsResponse::default().with_error_code(code).into(),
        RequestKind::ConsumerGroupHeartbeat(_) => {
            ConsumerGroupHeartbeatResponse::default().with_error_code(code).into()
        }
        RequestKind::ShareGroupHeartbeat(_) => ShareGroupHeartbeatResponse::default().with_error_code(code).into(),
        RequestKind::InitProducerId(_) => {
            let none = InitProducerIdResponse::default().with_producer_id(ProducerId(-1)).with_producer_epoch(-1);
            none.with_error_code(code).into()
        }
        RequestKind::AddOffsetsToTxn(_) => AddOffsetsToTxnResponse::default().with_error_code(code).into(),
        RequestKind::EndTxn(_) => EndTxnResponse::default().with_error_code(code).into(),
        RequestKind::DescribeCluster(_) => DescribeClusterResponse::default().with_error_code(code).into(),
        RequestKind::AlterPartitionReassignments(_) => {
            AlterPartitionReassignmentsResponse::default().with_error_code(code).into()
        }
        _ => return None,
    })
}

fn produce(body: &ProduceRequest, code: i16) -> ProduceResponse {
    let topics = body.topic_data.iter().map(|topic| {
        let response = |partition: i32| {
            let response = produce_response::PartitionProduceResponse::default().with_index(partition);
            response.with_error_code(code).with_base_offset(-1).with_log_start_offset(-1).with_log_append_time_ms(-1)
        };
        let partitions = topic.partition_data.iter().map(|partition| response(partition.index)).collect();
        let topic_response = produce_response::TopicProduceResponse::default().with_name(topic.name.clone());
        topic_response.with_topic_id(topic.topic_id).with_partition_responses(partitions)
    });
    ProduceResponse::default().with_responses(topics.collect())
}

/// An incremental fetch lists only the changed partitions, so it also needs a top-level error.
fn fetch(body: &FetchRequest, version: i16, code: i16) -> FetchResponse {
    let topics = body.topics.iter().map(|topic| {
        let response = |partition: i32| {
            let response = fetch_response::PartitionData::default().with_partition_index(partition);
            response.with_error_code(code).with_high_watermark(-1).with_records(Some(bytes::Bytes::new()))
        };
        let partitions = topic.partitions.iter().map(|partition| response(partition.partition)).collect();
        let topic_response = fetch_response::FetchableTopicResponse::default().with_topic(topic.topic.clone());
        topic_response.with_topic_id(topic.topic_id).with_partitions(partitions)
    });
    let top_level = if version >= 7 && body.session_epoch > 0 { code } else { 0 };
    FetchResponse::default().with_error_code(top_level).with_responses(topics.collect())
}

fn list_offsets(body: &ListOffsetsRequest, code: i16) -> ListOffsetsResponse {
    let topics = body.topics.iter().map(|topic| {
        let response = |partition: i32| {
            let response =
                list_offsets_response::ListOffsetsPartitionResponse::default().with_partition_index(partition);
            response.with_error_code(code).with_offset(-1).with_timestamp(-1)
        };
        let partitions = topic.partitions.iter().map(|partition| response(partition.partition_index)).collect();
        let topic_response = list_offsets_response::ListOffsetsTopicResponse::default().with_name(topic.name.clone());
        topic_response.with_partitions(partitions)
    });
    ListOffsetsResponse::default().with_topics(topics.collect())
}

fn metadata(body: &MetadataRequest, code: i16) -> MetadataResponse {
    let topics = body.topics.iter().flatten().map(|topic| {
        let response = metadata_response::MetadataResponseTopic::default().with_name(topic.name.clone());
        response.with_topic_id(topic.topic_id).with_error_code(code)
    });
    MetadataResponse::default().with_topics(topics.collect())
}

fn offset_commit(body: &OffsetCommitRequest, code: i16) -> OffsetCommitResponse {
    let topics = body.topics.iter().map(|topic| {
        let response = |partition: i32| {
            let response = offset_commit_response::OffsetCommitResponsePartition::default();
            response.with_partition_index(partition).with_error_code(code)
        };
        let partitions = topic.partitions.iter().map(|partition| response(partition.partition_index)).collect();
        let topic_response = offset_commit_response::OffsetCommitResponseTopic::default().with_name(topic.name.clone());
        topic_response.with_topic_id(topic.topic_id).with_partitions(partitions)
    });
    OffsetCommitResponse::default().with_topics(topics.collect())
}

fn offset_fetch(body: &OffsetFetchRequest, version: i16, code: i16) -> OffsetFetchResponse {
    if version < 8 {
        return OffsetFetchResponse::default().with_error_code(code);
    }
    let groups = body.groups.iter().map(|group| {
        let response = offset_fetch_response::OffsetFetchResponseGroup::default();
        response.with_group_id(group.group_id.clone()).with_error_code(code)
    });
    OffsetFetchResponse::default().with_groups(groups.collect())
}

fn txn_offset_commit(body: &TxnOffsetCommitRequest, code: i16) -> TxnOffsetCommitResponse {
    let topics = body.topics.iter().map(|topic| {
        let response = |partition: i32| {
            let response = txn_offset_commit_response::TxnOffsetCommitResponsePartition::default();
            response.with_partition_index(partition).with_error_code(code)
        };
        let partitions = topic.partitions.iter().map(|partition| response(partition.partition_index)).collect();
        let topic_response = txn_offset_commit_response::TxnOffsetCommitResponseTopic::default();
        topic_response.with_name(topic.name.clone()).with_partitions(partitions)
    });
    TxnOffsetCommitResponse::default().with_topics(topics.collect())
}

fn add_partitions(body: &AddPartitionsToTxnRequest, version: i16, code: i16) -> AddPartitionsToTxnResponse {
    if version >= 4 {
        return AddPartitionsToTxnResponse::default().with_error_code(code);
    }
    let topics = body.v3_and_below_topics.iter().map(|topic| {
        let response = |partition: &i32| {
            let response = add_partitions_to_txn_response::AddPartitionsToTxnPartitionResult::default();
            response.with_partition_index(*partition).with_partition_error_code(code)
        };
        let partitions = topic.partitions.iter().map(response).collect();
        let topic_response = add_partitions_to_txn_response::AddPartitionsToTxnTopicResult::default();
        topic_response.with_name(topic.name.clone()).with_results_by_partition(partitions)
    });
    AddPartitionsToTxnResponse::default().with_results_by_topic_v3_and_below(topics.collect())
}

fn find_coordinator(body: &FindCoordinatorRequest, version: i16, code: i16) -> FindCoordinatorResponse {
    let no_node = kafka_protocol::messages::BrokerId(-1);
    if version < 4 {
        return FindCoordinatorResponse::default().with_error_code(code).with_node_id(no_node).with_port(-1);
    }
    let response = body.coordinator_keys.iter().map(|key| {
        let response = find_coordinator_response::Coordinator::default().with_key(key.clone()).with_node_id(no_node);
        response.with_port(-1).with_error_code(code)
    });
    FindCoordinatorResponse::default().with_coordinators(response.collect())
}

fn create_topics(body: &CreateTopicsRequest, code: i16) -> CreateTopicsResponse {
    let response = |topic: &kafka_protocol::messages::create_topics_request::CreatableTopic| {
        let response = create_topics_response::CreatableTopicResult::default().with_name(topic.name.clone());
        response.with_error_code(code)
    };
    CreateTopicsResponse::default().with_topics(body.topics.iter().map(response).collect())
}

fn delete_topics(body: &DeleteTopicsRequest, code: i16) -> DeleteTopicsResponse {
    let response = || delete_topics_response::DeletableTopicResult::default().with_error_code(code);
    let by_name = body.topic_names.iter().map(|name| response().with_name(Some(name.clone())));
    let by_state =
        body.topics.iter().map(|topic| response().with_name(topic.name.clone()).with_topic_id(topic.topic_id));
    DeleteTopicsResponse::default().with_responses(by_name.chain(by_state).collect())
}

fn create_partitions(body: &CreatePartitionsRequest, code: i16) -> CreatePartitionsResponse {
    let response = body.topics.iter().map(|topic| {
        let response = create_partitions_response::CreatePartitionsTopicResult::default().with_name(topic.name.clone());
        response.with_error_code(code)
    });
    CreatePartitionsResponse::default().with_results(response.collect())
}

fn delete_records(body: &DeleteRecordsRequest, code: i16) -> DeleteRecordsResponse {
    let topics = body.topics.iter().map(|topic| {
        let response = |partition: i32| {
            let response = delete_records_response::DeleteRecordsPartitionResult::default();
            response.with_partition_index(partition).with_low_watermark(-1).with_error_code(code)
        };
        let partitions = topic.partitions.iter().map(|partition| response(partition.partition_index)).collect();
        let topic_response = delete_records_response::DeleteRecordsTopicResult::default().with_name(topic.name.clone());
        topic_response.with_partitions(partitions)
    });
    DeleteRecordsResponse::default().with_topics(topics.collect())
}

fn describe_configs(body: &DescribeConfigsRequest, code: i16) -> DescribeConfigsResponse {
    let response = body.resources.iter().map(|resource| {
        let response = describe_configs_response::DescribeConfigsResult::default().with_error_code(code);
        response.with_resource_type(resource.resource_type).with_resource_name(resource.resource_name.clone())
    });
    DescribeConfigsResponse::default().with_results(response.collect())
}

fn alter_configs(body: &IncrementalAlterConfigsRequest, code: i16) -> IncrementalAlterConfigsResponse {
    let response = body.resources.iter().map(|resource| {
        let response =
            incremental_alter_configs_response::AlterConfigsResourceResponse::default().with_error_code(code);
        response.with_resource_type(resource.resource_type).with_resource_name(resource.resource_name.clone())
    });
    IncrementalAlterConfigsResponse::default().with_responses(response.collect())
}

fn describe_groups(body: &DescribeGroupsRequest, code: i16) -> DescribeGroupsResponse {
    let response = body.groups.iter().map(|group| {
        let response = describe_groups_response::DescribedGroup::default().with_group_id(group.clone());
        response.with_error_code(code)
    });
    DescribeGroupsResponse::default().with_groups(response.collect())
}

fn describe_consumer_groups(body: &ConsumerGroupDescribeRequest, code: i16) -> ConsumerGroupDescribeResponse {
    let response = body.group_ids.iter().map(|group| {
        let response = consumer_group_describe_response::DescribedGroup::default().with_group_id(group.clone());
        response.with_error_code(code)
    });
    ConsumerGroupDescribeResponse::default().with_groups(response.collect())
}

fn delete_groups(body: &DeleteGroupsRequest, code: i16) -> DeleteGroupsResponse {
    let response = body.groups_names.iter().map(|group| {
        delete_groups_response::DeletableGroupResult::default().with_group_id(group.clone()).with_error_code(code)
    });
    DeleteGroupsResponse::default().with_results(response.collect())
}
