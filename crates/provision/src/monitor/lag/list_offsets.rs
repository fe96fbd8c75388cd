//! Lists the log start or end offsets of many partitions with one request for each leader.
//!
//! The client library's own call takes a kilobyte of memory for each partition, so it serves only to find the new
//! leaders of the partitions that the cached ones refuse.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use krafka::admin::OffsetSpec;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::cluster::Cluster;
use crate::client::cluster::offsets::PartitionId;
use crate::client::log::requests::OffsetQuery;
use crate::client::log::{LogClient, Visibility};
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
            LogEnd::Start => (LogClient::EARLIEST, OffsetSpec::Earliest),
            LogEnd::End => (LogClient::LATEST, OffsetSpec::Latest),
        };
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let mut by_leader: BTreeMap<i32, OffsetQuery> = BTreeMap::new();
        for partition @ (name, number) in &partitions {
            let Some(leader) = metadata.leader(name, *number) else { continue };
            by_leader.entry(leader).or_default().add(partition, timestamp, metadata.leader_epoch(name, *number));
        }
        let mut requests = JoinSet::new();
        for (leader, query) in by_leader {
            let metadata = Arc::clone(metadata);
            requests.spawn(timeout(self.timeouts.request, async move {
                let connection = metadata.get_broker_connection(leader).await.ok()?;
                query.send(&connection, Visibility::All).await.ok()
            }));
        }
        let mut offsets = BTreeMap::new();
        while let Some(response) = requests.join_next().await {
            let Ok(Ok(Some(found))) = response else { continue };
            offsets.extend(found.filter_map(|(id, offset)| Some((id, offset.ok().filter(|offset| *offset >= 0)?))));
        }
        let missing = partitions.into_iter().filter(|partition| !offsets.contains_key(partition));
        let missing = missing.map(|partition| (partition, 0)).collect();
        offsets.extend(self.offsets(&missing, spec).await?);
        Ok(offsets)
    }
}
