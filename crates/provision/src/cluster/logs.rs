//! Reads the sizes of topics.

use std::collections::{BTreeMap, BTreeSet};

use krafka::admin::{DescribeLogDirsOptions, ListOffsetsOptions, OffsetSpec, TopicPartition};

use super::{Cluster, failed};
use crate::error::Error;
use crate::observed::TopicLog;

impl Cluster {
    /// Reads the sizes of these topics. A topic is omitted if it does not exist or one of its partitions does not
    /// respond.
    pub(crate) async fn logs(&self, topics: &BTreeSet<&str>) -> Result<BTreeMap<String, TopicLog>, Error> {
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

    /// Lists an offset of each of these partitions whose leader responds.
    pub(super) async fn offsets(
        &self,
        partitions: &BTreeMap<(String, i32), u64>,
        spec: OffsetSpec,
    ) -> Result<BTreeMap<(String, i32), i64>, Error> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let specs = partitions.keys().map(|(topic, number)| (TopicPartition::new(topic.clone(), *number), spec));
        let response = self.admin.list_offsets(specs, ListOffsetsOptions::default()).await;
        let response = response.map_err(|error| failed("return the start and end offsets of its partitions", error))?;
        let found = response
            .into_iter()
            .filter_map(|(partition, offset)| Some(((partition.topic, partition.partition), offset.ok()?.offset)));
        Ok(found.collect())
    }
}
