//! Fetches and commits the metadata of a group's offsets, which the client library cannot commit.

use std::collections::BTreeMap;
use std::sync::Arc;

use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::{
    ApiKey, FindCoordinatorRequest, FindCoordinatorResponse, OffsetCommitRequest, OffsetCommitRequestPartition,
    OffsetCommitRequestTopic, OffsetCommitResponse, VersionedDecode, VersionedEncode,
};
use krafka::admin::ListConsumerGroupOffsetsOptions;
use krafka::error::{ErrorCode, KrafkaError};
use schema::internal::CollectMap as _;

use super::Cluster;
use super::errors::failed;
use crate::model::error::Error;

/// The oldest and the newest versions of the requests. Later ones address topics by id, or several groups at once.
const OFFSET_COMMIT: (ApiKey, i16, i16) = (ApiKey::OffsetCommit, 2, 8);
const FIND_COORDINATOR: (ApiKey, i16, i16) = (ApiKey::FindCoordinator, 1, 3);

impl Cluster {
    /// The metadata of a group's offsets in one topic, by partition.
    pub(crate) async fn offset_metadata_in(&self, group: &str, topic: &str) -> Result<BTreeMap<i32, String>, Error> {
        let offsets = self.admin.list_consumer_group_offsets(group, ListConsumerGroupOffsetsOptions::default()).await;
        let offsets = offsets.map_err(|error| failed("return the committed offsets of a group", error))?;
        let own = offsets.into_iter().filter(|(partition, _)| partition.topic == topic);
        Ok(own.filter_map(|(partition, offset)| Some((partition.partition, offset.ok()?.metadata?))).collect_map())
    }

    /// Commits one offset of a group without members, together with its metadata.
    pub(crate) async fn commit_with_metadata(
        &self,
        group: &str,
        (topic, partition): (&str, i32),
        (offset, metadata): (i64, &str),
    ) -> Result<(), Error> {
        let partitions = vec![OffsetCommitRequestPartition {
            partition_index: partition,
            committed_offset: offset,
            committed_leader_epoch: -1,
            commit_timestamp: -1,
            committed_metadata: Some(metadata.to_owned()),
        }];
        let request = OffsetCommitRequest {
            group_id: group.to_owned(),
            generation_id: -1,
            member_id: String::new(),
            group_instance_id: None,
            retention_time_ms: -1,
            topics: vec![OffsetCommitRequestTopic { name: topic.to_owned(), topic_id: None, partitions }],
        };
        let commit = async {
            let response: OffsetCommitResponse =
                send(&*self.coordinator(group).await?, OFFSET_COMMIT, &request).await?;
            let result = response.topics.iter().flat_map(|topic| &topic.partitions).next();
            check(result.map_or(ErrorCode::UnknownServerError, |partition| partition.error_code))
        };
        commit.await.map_err(|error| failed("commit the offsets of a group", error))
    }

    async fn coordinator(&self, group: &str) -> Result<Arc<BrokerConnection>, KrafkaError> {
        let request = FindCoordinatorRequest::for_group(group);
        let response: FindCoordinatorResponse = send(&*self.any_broker().await?, FIND_COORDINATOR, &request).await?;
        check(response.error_code)?;
        let coordinator = krafka::__private::kafka_metadata(&self.kafka).broker(response.node_id);
        let coordinator = coordinator.ok_or_else(|| KrafkaError::timeout("the group's coordinator"))?;
        krafka::__private::kafka_pool(&self.kafka).get_connection(coordinator.address()).await
    }
}

async fn send<R: VersionedDecode>(
    connection: &BrokerConnection,
    (api, oldest, newest): (ApiKey, i16, i16),
    request: &(impl VersionedEncode + Sync),
) -> Result<R, KrafkaError> {
    let unsupported = || KrafkaError::broker(ErrorCode::UnsupportedVersion, format!("{api:?}"));
    let version = connection.negotiate_api_version(api, newest, oldest).ok_or_else(unsupported)?;
    let mut response =
        connection.send_request(api, version, |buffer| request.encode_versioned(version, buffer)).await?;
    R::decode_versioned(version, &mut response)
}

fn check(code: ErrorCode) -> Result<(), KrafkaError> {
    if code.is_ok() { Ok(()) } else { Err(KrafkaError::broker(code, format!("{code:?}"))) }
}
