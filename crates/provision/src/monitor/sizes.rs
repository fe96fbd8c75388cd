//! Reads the sizes of topics.

use std::collections::{BTreeMap, BTreeSet};

use krafka::admin::{DescribeLogDirsOptions, OffsetSpec};

use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::model::error::Error;

/// The size of a topic, across all partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicLog {
    /// The number of records ever written, including deleted ones.
    pub written: u64,
    /// The approximate number of retained records; compaction leaves offset gaps.
    pub kept: u64,
    /// The size of one replica, in bytes.
    pub bytes: u64,
}

impl Cluster {
    /// Reads the sizes of these topics. Omits a topic that does not exist or has an unresponsive partition.
    pub(super) async fn logs(&self, topics: &BTreeSet<&str>) -> Result<BTreeMap<String, TopicLog>, Error> {
        let sizes = self.sizes(topics).await?;
        let begins = self.offsets(&sizes, OffsetSpec::Earliest).await?;
        let ends = self.offsets(&sizes, OffsetSpec::Latest).await?;
        let mut partial = BTreeSet::new();
        let mut logs: BTreeMap<String, TopicLog> = BTreeMap::new();
        for (partition, bytes) in sizes {
            let (Some(begin), Some(end)) = (begins.get(&partition), ends.get(&partition)) else {
                partial.insert(partition.0);
                continue;
            };
            let log = logs.entry(partition.0).or_default();
            log.written += u64::try_from(*end).unwrap_or(0);
            log.kept += u64::try_from(end - begin).unwrap_or(0);
            log.bytes += bytes;
        }
        logs.retain(|topic, _| !partial.contains(topic));
        Ok(logs)
    }

    /// The size in bytes of the largest replica of each partition.
    async fn sizes(&self, topics: &BTreeSet<&str>) -> Result<BTreeMap<(String, i32), u64>, Error> {
        let brokers: Vec<_> =
            krafka::__private::kafka_metadata(&self.kafka).brokers().iter().map(krafka::BrokerInfo::id).collect();
        let responses = self.admin.describe_log_dirs(brokers, DescribeLogDirsOptions::default()).await;
        let responses = responses.map_err(|error| failed("return the sizes of its topics", error))?;
        let mut sizes: BTreeMap<(String, i32), u64> = BTreeMap::new();
        for response in responses.into_values() {
            let folders = response.map_err(|error| failed("return the sizes of its topics", error))?;
            let replicas = folders.into_values().flatten().flat_map(|folder| folder.replicas);
            for (partition, replica) in replicas.filter(|(partition, _)| topics.contains(partition.topic.as_str())) {
                let size = sizes.entry((partition.topic, partition.partition)).or_default();
                *size = (*size).max(u64::try_from(replica.size).unwrap_or(0));
            }
        }
        Ok(sizes)
    }
}
