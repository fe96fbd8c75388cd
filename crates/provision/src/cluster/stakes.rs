//! Counts the records that steps can delete, for all steps in a few requests.

use std::collections::BTreeMap;

use krafka::__private::protocol::{
    ApiKey, ListOffsetsRequest, ListOffsetsRequestPartition, ListOffsetsRequestTopic, ListOffsetsResponse,
    VersionedDecode, VersionedEncode, versions,
};
use krafka::admin::OffsetSpec;

use super::{Cluster, PartitionId};
use crate::plan::{Change, Measurement, Scope, Step};

impl Cluster {
    /// Counts the records in each step's scope, with record ages taken at the given time. The result is keyed by step
    /// id, and omits a step if one of its partitions does not respond.
    pub(crate) async fn measure(&self, requests: Vec<(&Step, Scope, i64)>) -> BTreeMap<String, Measurement> {
        if requests.is_empty() {
            return BTreeMap::new();
        }
        let topics = self.overview().topics;
        let asked: Vec<_> = requests
            .into_iter()
            .filter_map(|(step, scope, at)| {
                let (name, topic) = topics.get_key_value(source(step)?)?;
                let ids: Vec<PartitionId> =
                    (0..topic.partitions).map(|number| (name.clone(), number.cast_signed())).collect();
                let cutoff = if let Scope::OlderThan(age) = scope { Some(at.saturating_sub(age).max(0)) } else { None };
                Some((step, topic, ids, cutoff, at))
            })
            .collect();
        let ids = asked.iter().flat_map(|(_, _, ids, ..)| ids).map(|id| (id.clone(), 0)).collect();
        let begins = self.offsets(&ids, OffsetSpec::Earliest).await.unwrap_or_default();
        let ends = self.offsets(&ids, OffsetSpec::Latest).await.unwrap_or_default();
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let mut by_leader: BTreeMap<i32, BTreeMap<&PartitionId, i64>> = BTreeMap::new();
        for (_, _, ids, cutoff, _) in &asked {
            for id in ids {
                if let Some((leader, cutoff)) = metadata.leader(&id.0, id.1).zip(*cutoff) {
                    by_leader.entry(leader).or_default().insert(id, cutoff);
                }
            }
        }
        let mut retained = BTreeMap::new();
        for (leader, cutoffs) in by_leader {
            retained.extend(self.offsets_for_times(leader, cutoffs).await.unwrap_or_default());
        }
        let measured = asked.iter().filter_map(|(step, topic, ids, cutoff, at)| {
            let mut measurement = Measurement { at: *at, records: 0, written: 0, topic_id: topic.id.clone() };
            for id in ids {
                let (begin, end) = (*begins.get(id)?, *ends.get(id)?);
                // Kafka returns -1 if every record is older than the timestamp.
                let first_retained = if cutoff.is_some() { *retained.get(id)? } else { -1 };
                let until = if first_retained < 0 { end } else { first_retained };
                measurement.records += u64::try_from(until - begin).unwrap_or_default();
                measurement.written += end.unsigned_abs();
            }
            Some((step.id.clone(), measurement))
        });
        measured.collect()
    }

    /// Sends ListOffsets directly to a leader: the library treats "no such record" as a transient error, and retries
    /// until its deadline.
    async fn offsets_for_times(
        &self,
        leader: i32,
        times: BTreeMap<&PartitionId, i64>,
    ) -> Option<BTreeMap<PartitionId, i64>> {
        let broker = krafka::__private::kafka_metadata(&self.kafka).broker(leader)?;
        let connection = krafka::__private::kafka_pool(&self.kafka).get_connection(broker.address()).await.ok()?;
        let api = ApiKey::ListOffsets;
        let version = connection.negotiate_api_version(api, versions::LIST_OFFSETS_MAX, versions::LIST_OFFSETS_MIN)?;
        let mut topics: BTreeMap<String, Vec<ListOffsetsRequestPartition>> = BTreeMap::new();
        for ((topic, number), timestamp) in times {
            let partition =
                ListOffsetsRequestPartition { partition_index: *number, current_leader_epoch: -1, timestamp };
            topics.entry(topic.clone()).or_default().push(partition);
        }
        let topics =
            topics.into_iter().map(|(name, partitions)| ListOffsetsRequestTopic { name, partitions }).collect();
        let request = ListOffsetsRequest { replica_id: -1, isolation_level: 0, topics, timeout_ms: None };
        let mut response =
            connection.send_request(api, version, |buffer| request.encode_versioned(version, buffer)).await.ok()?;
        let mut offsets = BTreeMap::new();
        for topic in ListOffsetsResponse::decode_versioned(version, &mut response).ok()?.topics {
            let answered = topic.partitions.iter().filter(|partition| partition.error_code.is_ok());
            offsets
                .extend(answered.map(|partition| ((topic.name.clone(), partition.partition_index), partition.offset)));
        }
        Some(offsets)
    }
}

/// The topic whose records a step can delete.
fn source(step: &Step) -> Option<&str> {
    match &step.change {
        Change::AlterConfig(change) => Some(change.topic.as_str()),
        Change::CopyRecords(change) => Some(change.from.as_str()),
        Change::DeleteTopic(change) => Some(&change.topic),
        _ => None,
    }
}
