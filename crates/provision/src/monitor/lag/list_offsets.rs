//! Lists the log start or end offsets of many partitions with one request for each leader.
//!
//! The client library's own call takes a kilobyte of memory for each partition, so it serves only to find the new
//! leaders of the partitions that the cached ones refuse.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use krafka::__private::protocol::{
    ApiKey, ListOffsetsRequest, ListOffsetsRequestPartition, ListOffsetsRequestTopic, ListOffsetsResponse,
    VersionedDecode as _, VersionedEncode as _, versions,
};
use krafka::admin::OffsetSpec;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::cluster::Cluster;
use crate::client::cluster::offsets::PartitionId;
use crate::model::error::Error;

/// An end of a log.
#[derive(Clone, Copy, Debug)]
pub(super) enum LogEnd {
    Start,
    /// The high watermark.
    End,
}

impl Cluster {
    /// The offset of each of these partitions whose leader responds.
    pub(super) async fn list_offsets(
        &self,
        partitions: BTreeSet<PartitionId>,
        end: LogEnd,
    ) -> Result<BTreeMap<PartitionId, i64>, Error> {
        let (timestamp, spec) = match end {
            LogEnd::Start => (-2, OffsetSpec::Earliest),
            LogEnd::End => (-1, OffsetSpec::Latest),
        };
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let mut by_leader: BTreeMap<i32, Vec<ListOffsetsRequestTopic>> = BTreeMap::new();
        for (name, number) in &partitions {
            let Some(leader) = metadata.leader(name, *number) else { continue };
            let current_leader_epoch = metadata.leader_epoch(name, *number).unwrap_or(-1);
            let partition = ListOffsetsRequestPartition { partition_index: *number, current_leader_epoch, timestamp };
            let topics = by_leader.entry(leader).or_default();
            match topics.last_mut().filter(|topic| topic.name == *name) {
                Some(topic) => topic.partitions.push(partition),
                None => topics.push(ListOffsetsRequestTopic { name: name.clone(), partitions: vec![partition] }),
            }
        }
        let mut requests = JoinSet::new();
        for (leader, topics) in by_leader {
            let (metadata, api) = (Arc::clone(metadata), ApiKey::ListOffsets);
            requests.spawn(timeout(self.timeouts.request, async move {
                let connection = metadata.get_broker_connection(leader).await.ok()?;
                let version =
                    connection.negotiate_api_version(api, versions::LIST_OFFSETS_MAX, versions::LIST_OFFSETS_MIN)?;
                let request = ListOffsetsRequest { replica_id: -1, isolation_level: 0, topics, timeout_ms: None };
                let response =
                    connection.send_request(api, version, |buffer| request.encode_versioned(version, buffer));
                ListOffsetsResponse::decode_versioned(version, &mut response.await.ok()?).ok()
            }));
        }
        let mut offsets = BTreeMap::new();
        while let Some(response) = requests.join_next().await {
            let Ok(Ok(Some(response))) = response else { continue };
            for topic in response.topics {
                let found = topic.partitions.iter().filter(|found| found.error_code.is_ok() && found.offset >= 0);
                offsets.extend(found.map(|found| ((topic.name.clone(), found.partition_index), found.offset)));
            }
        }
        let missing = partitions.into_iter().filter(|partition| !offsets.contains_key(partition));
        let missing = missing.map(|partition| (partition, 0)).collect();
        offsets.extend(self.offsets(&missing, spec).await?);
        Ok(offsets)
    }
}
