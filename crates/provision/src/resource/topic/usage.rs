//! Reads what a step can delete: the records of a topic, and the committed offsets of its consumers.

use std::collections::{BTreeMap, BTreeSet};

use codec::internal::offset_metadata::OffsetMetadata;
use krafka::admin::{
    ConsumerGroupDescription, ConsumerGroupListing, DescribeConsumerGroupsOptions, DescribeShareGroupOffsetsOptions,
    GroupOffset, GroupType, ListConsumerGroupsOptions, OffsetSpec, TopicPartition,
};
use krafka::error::{ErrorCode, KrafkaError};
use schema::internal::CollectMap as _;

use super::model::{TopicReader, TopicUse};
use super::rename::observe::PROGRESS_GROUP_PREFIX;
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::offsets::{OffsetResults, PartitionId, assigned_to, committed, leader_unavailable};
use crate::model::error::Error;
use crate::model::risk::{Measurement, Scope};
use crate::resource::change::Change;
use crate::resource::step::Step;

/// The consumer groups of some topics.
#[derive(Default)]
struct Readers {
    by_topic: BTreeMap<String, Vec<TopicReader>>,
    /// The groups that this principal may not describe.
    hidden: Vec<String>,
}

impl Cluster {
    /// Reads the record counts and consumer groups of these topics, which are given with their partition counts.
    pub(crate) async fn topic_usage(
        &self,
        topics: &BTreeMap<String, u32>,
    ) -> Result<BTreeMap<String, TopicUse>, Error> {
        let (records, readers) = tokio::join!(self.records_in(topics), self.readers_of(topics));
        let (records, Readers { mut by_topic, hidden }) = (records?, readers?);
        let uses = records.into_iter().map(|(topic, records)| {
            let readers = by_topic.remove(&topic).unwrap_or_default();
            (topic, TopicUse { records, readers, hidden_groups: hidden.clone() })
        });
        Ok(uses.collect_map())
    }

    /// Counts the records of each topic. Fails if a partition does not respond, so that its topic is not deleted.
    async fn records_in(&self, topics: &BTreeMap<String, u32>) -> Result<BTreeMap<String, u64>, Error> {
        let numbers = |partitions: u32| (0..partitions).filter_map(|number| i32::try_from(number).ok());
        let partitions: BTreeMap<(String, i32), u64> = topics
            .iter()
            .flat_map(|(topic, partitions)| numbers(*partitions).map(|number| ((topic.clone(), number), 0)))
            .collect_map();
        let begins = self.offsets(&partitions, OffsetSpec::Earliest).await?;
        let ends = self.offsets(&partitions, OffsetSpec::Latest).await?;
        let mut records: BTreeMap<String, u64> = topics.keys().map(|topic| (topic.clone(), 0)).collect_map();
        for partition in partitions.into_keys() {
            let (Some(begin), Some(end)) = (begins.get(&partition), ends.get(&partition)) else {
                return Err(leader_unavailable(&partition));
            };
            *records.entry(partition.0).or_default() += u64::try_from(end - begin).unwrap_or_default();
        }
        Ok(records)
    }

    /// Finds the groups of each topic. Fails if a group cannot be read, because it might consume any topic.
    async fn readers_of(&self, topics: &BTreeMap<String, u32>) -> Result<Readers, Error> {
        let mut groups = self.listed_groups().await?;
        groups.retain(|group| !group.group_id.starts_with(PROGRESS_GROUP_PREFIX));
        groups.retain(|group| !group.group_id.ends_with(codec::internal::savepoint::GROUP_SUFFIX));
        let names: Vec<&str> = groups.iter().map(|group| group.group_id.as_str()).collect();
        let described = self.admin.describe_consumer_groups(&names, DescribeConsumerGroupsOptions::default());
        let (described, mut committed) = tokio::join!(described, committed(&self.admin, &names));
        let mut described = described.map_err(|error| failed("describe its consumer groups", error))?;
        let mut readers = Readers::default();
        for group in groups {
            let name = group.group_id.as_str();
            if described.get(name).is_some_and(is_hidden) || committed.get(name).is_some_and(is_hidden) {
                readers.hidden.push(name.to_owned());
                continue;
            }
            let description = described.remove(name).map(if_supported).transpose()?.flatten();
            let mut members = description.as_ref().map_or_default(members_by_topic);
            let committed_offsets = if is_share(&group) {
                let options = DescribeShareGroupOffsetsOptions::default();
                if_supported(self.admin.describe_share_group_offsets(name, options).await)?.map(topics_of)
            } else {
                let has_offset = |offset: &GroupOffset| offset.offset.is_some();
                let committed = committed.remove(name).map(if_supported).transpose()?.flatten();
                committed.map(|offsets| {
                    add_unassigned_inputs(&mut members, &offsets, topics.keys());
                    topics_of(offsets.into_iter().filter(|(_, offset)| offset.as_ref().is_ok_and(has_offset)))
                })
            };
            let committed_offsets = committed_offsets.unwrap_or_default();
            if members.is_empty() && is_alive(&group) {
                // The group is about to rebalance, or its protocol does not expose assignments.
                members = committed_offsets.iter().map(|topic| (topic.clone(), 1)).collect_map();
            }
            let touched: BTreeSet<String> = committed_offsets.into_iter().chain(members.keys().cloned()).collect();
            for topic in touched.into_iter().filter(|topic| topics.contains_key(topic)) {
                let members = members.get(&topic).copied().unwrap_or_default();
                readers.by_topic.entry(topic).or_default().push(TopicReader { group: name.to_owned(), members });
            }
        }
        Ok(readers)
    }

    /// The groups that have members, of those that this principal may describe.
    pub(crate) async fn active_groups(&self) -> Result<BTreeSet<String>, Error> {
        Ok(self.listed_groups().await?.into_iter().filter(is_alive).map(|group| group.group_id).collect())
    }

    /// Lists the groups of every type. Fails if a broker does not list its groups.
    async fn listed_groups(&self) -> Result<Vec<ConsumerGroupListing>, Error> {
        let responses = self.admin.list_consumer_groups(ListConsumerGroupsOptions::default()).await;
        let responses = responses.and_then(|responses| responses.into_values().collect::<Result<Vec<_>, _>>());
        responses.map(|lists| lists.concat()).map_err(|error| failed("list its consumer groups", error))
    }
}

/// Maps the errors for a deleted group, and for a group type that the request does not support, to `None`.
fn if_supported<T>(response: Result<T, KrafkaError>) -> Result<Option<T>, Error> {
    match response {
        Ok(found) => Ok(Some(found)),
        Err(KrafkaError::Broker { code: ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion, .. }) => Ok(None),
        Err(error) => Err(failed("list the consumers of its topics", error)),
    }
}

fn is_hidden<T>(response: &Result<T, KrafkaError>) -> bool {
    matches!(response, Err(KrafkaError::Broker { code: ErrorCode::GroupAuthorizationFailed, .. }))
}

fn is_share(group: &ConsumerGroupListing) -> bool {
    matches!(&group.group_type, Some(GroupType::Unknown(kind)) if kind == "share")
}

fn is_alive(group: &ConsumerGroupListing) -> bool {
    group.state.as_deref().is_some_and(|state| !matches!(state, "Empty" | "Dead"))
}

fn topics_of<T>(partitions: impl IntoIterator<Item = (TopicPartition, T)>) -> BTreeSet<String> {
    partitions.into_iter().map(|(partition, _)| partition.topic).collect()
}

/// The number of members that are assigned partitions of each topic.
fn members_by_topic(group: &ConsumerGroupDescription) -> BTreeMap<String, usize> {
    let mut members = BTreeMap::new();
    for member in &group.members {
        let topics: BTreeSet<String> = assigned_to(member).map(|(topic, _)| topic).collect();
        for topic in topics {
            *members.entry(topic).or_default() += 1;
        }
    }
    members
}

/// Adds those of `topics` that the members of a stateful processor read without an assignment.
///
/// The metadata of its offsets lists them. An offset of an unassigned topic can be left from an earlier flow, so it
/// counts only if no assigned topic has one.
fn add_unassigned_inputs<'t>(
    members: &mut BTreeMap<String, usize>,
    offsets: &OffsetResults,
    topics: impl Iterator<Item = &'t String>,
) {
    let Some(count) = members.values().copied().max() else { return };
    let (mut assigned, mut others) = (Vec::new(), Vec::new());
    for (partition, offset) in offsets {
        let Ok(GroupOffset { offset: Some(_), metadata, .. }) = offset else { continue };
        let list = if members.contains_key(&partition.topic) { &mut assigned } else { &mut others };
        list.push(OffsetMetadata::parse(metadata.as_deref().unwrap_or_default()));
    }
    let current = if assigned.is_empty() { others } else { assigned };
    for topic in topics.filter(|topic| current.iter().any(|metadata| metadata.lists_input(topic))) {
        members.entry(topic.clone()).or_insert(count);
    }
}

impl Cluster {
    /// Counts the records in each step's scope, with record ages taken at the given time. The result is keyed by step
    /// id, and omits a step if one of its partitions does not respond.
    pub(crate) async fn measure(&self, requests: Vec<(&Step, Scope, i64)>) -> BTreeMap<String, Measurement> {
        if requests.is_empty() {
            return BTreeMap::new();
        }
        let topics = self.overview().topics;
        let selected: Vec<_> = requests
            .into_iter()
            .filter_map(|(step, scope, at)| {
                let (name, topic) = topics.get_key_value(source(step)?)?;
                let ids: Vec<PartitionId> =
                    (0..topic.partitions).map(|number| (name.clone(), number.cast_signed())).collect();
                let cutoff = if let Scope::OlderThan(age) = scope { Some(at.saturating_sub(age).max(0)) } else { None };
                Some((step, topic, ids, cutoff, at))
            })
            .collect();
        let ids = selected.iter().flat_map(|(_, _, ids, ..)| ids).map(|id| (id.clone(), 0)).collect_map();
        let begins = self.offsets(&ids, OffsetSpec::Earliest).await.unwrap_or_default();
        let ends = self.offsets(&ids, OffsetSpec::Latest).await.unwrap_or_default();
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let mut by_leader: BTreeMap<i32, BTreeMap<&PartitionId, i64>> = BTreeMap::new();
        for (_, _, ids, cutoff, _) in &selected {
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
        let measured = selected.iter().filter_map(|(step, topic, ids, cutoff, at)| {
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
        measured.collect_map()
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
