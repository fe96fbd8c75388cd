//! Reads the state and lag of consumer groups.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use krafka::admin::{
    AdminClient, ConsumerGroupDescription, ConsumerGroupMember, DescribeConsumerGroupsOptions, GroupOffset,
    ListConsumerGroupOffsetsOptions, ListConsumerGroupsOptions, ListOffsetsOptions, OffsetSpec, TopicPartition,
};
use krafka::error::{ErrorCode, KrafkaError};
use tokio::task::JoinSet;

use super::positions::CommittedOffsets;
use super::{Cluster, answer::reason, failed};
use crate::desired::DesiredReader;
use crate::error::Error;
use crate::observed::{GroupMember, GroupStatus, ObservedGroup, PartitionLag};
use crate::subscription::Subscription;

type Committed = HashMap<TopicPartition, Result<GroupOffset, KrafkaError>>;

impl Cluster {
    /// The status of these groups, in the given order. Sends one request per coordinator for the descriptions, one per
    /// group for the committed offsets, and one per leader for the end offsets.
    pub(crate) async fn groups(
        &self,
        names: &[&str],
        subscriptions: &[Subscription],
    ) -> Result<Vec<GroupStatus>, Error> {
        let described = self.admin.describe_consumer_groups(names, DescribeConsumerGroupsOptions::default());
        let (described, mut committed_offsets) = tokio::join!(described, fetch_each(&self.admin, names));
        let described = described.map_err(|error| failed("describe its consumer groups", error))?;
        let mut described: HashMap<String, Result<GroupDescription, KrafkaError>> =
            described.into_iter().map(|(name, described)| (name, described.map(GroupDescription::from))).collect();
        self.add_subscriptions(&mut committed_offsets, subscriptions);
        let committed = committed_offsets.values().flatten().flat_map(BTreeMap::keys);
        let assigned = described.values().flatten().flat_map(|described| &described.assigned);
        let wanted: BTreeSet<(String, i32)> = committed.chain(assigned).cloned().collect();
        let ends = self.ends(&wanted).await?;
        Ok(names
            .iter()
            .map(|name| {
                let description = described.remove(*name).unwrap_or_else(|| Err(no_result()));
                let committed_offsets = committed_offsets.remove(*name).unwrap_or_else(|| Err(no_result()));
                status(name, description, committed_offsets, &ends)
            })
            .collect())
    }

    /// Lists the groups whose names follow the pattern of these services. Reads the topics of those that belong to no
    /// service, or to a service whose changelogs are missing. The result is only used for advice, so it is empty if the
    /// cluster refuses.
    pub(crate) async fn groups_of(&self, readers: &[DesiredReader], present: &BTreeSet<&str>) -> Vec<ObservedGroup> {
        let prefixes: BTreeSet<&str> = readers.iter().map(|reader| reader.prefix.as_str()).collect();
        if prefixes.is_empty() {
            return Vec::new();
        }
        let Ok(mut names) = self.group_names().await else {
            return Vec::new();
        };
        names.retain(|name| prefixes.iter().any(|prefix| name.starts_with(prefix)));
        let has_state =
            |reader: &DesiredReader| reader.changelogs.iter().all(|changelog| present.contains(changelog.as_str()));
        if readers.iter().all(|reader| names.contains(&reader.group) && has_state(reader)) {
            return Vec::new();
        }
        let mut groups = Vec::new();
        for name in names {
            let is_whole = readers.iter().any(|reader| reader.group == name && has_state(reader));
            let topics = if is_whole { BTreeSet::new() } else { self.topics_read_by(&name).await };
            groups.push(ObservedGroup { name, topics });
        }
        groups
    }

    /// The names of all groups whose coordinator responds.
    pub(crate) async fn group_names(&self) -> Result<BTreeSet<String>, Error> {
        let responses = self.admin.list_consumer_groups(ListConsumerGroupsOptions::default()).await;
        let responses = responses.map_err(|error| failed("list its consumer groups", error))?;
        Ok(responses.into_values().flatten().flatten().map(|group| group.group_id).collect())
    }

    /// The distinct topics and metadata of each group's committed offsets. Groups that cannot be read are omitted.
    pub(crate) async fn offset_metadata(&self, names: &[&str]) -> BTreeMap<String, BTreeSet<(String, String)>> {
        let with_metadata = |offsets: Committed| -> BTreeSet<(String, String)> {
            let all =
                offsets.into_iter().filter_map(|(partition, offset)| Some((partition.topic, offset.ok()?.metadata?)));
            all.filter(|(_, metadata)| !metadata.is_empty()).collect()
        };
        let groups = committed(&self.admin, names).await.into_iter();
        groups.filter_map(|(name, offsets)| Some((name, with_metadata(offsets.ok()?)))).collect()
    }

    async fn topics_read_by(&self, group: &str) -> BTreeSet<String> {
        let options = ListConsumerGroupOffsetsOptions::default();
        let offsets = self.admin.list_consumer_group_offsets(group.to_owned(), options).await.unwrap_or_default();
        let committed = offsets.into_iter().filter(|(_, offset)| offset.as_ref().is_ok_and(|it| it.offset.is_some()));
        committed.map(|(partition, _)| partition.topic).collect()
    }

    pub(super) async fn ends(
        &self,
        partitions: &BTreeSet<(String, i32)>,
    ) -> Result<BTreeMap<(String, i32), i64>, Error> {
        let specs = partitions
            .iter()
            .map(|(topic, partition)| (TopicPartition::new(topic.clone(), *partition), OffsetSpec::Latest));
        let ends = self.admin.list_offsets(specs, ListOffsetsOptions::default()).await;
        Ok(ends
            .map_err(|error| failed("return the end offsets of its partitions", error))?
            .into_iter()
            .filter_map(|(partition, end)| Some(((partition.topic, partition.partition), end.ok()?.offset)))
            .collect())
    }
}

/// Fetches the committed offsets of these groups concurrently.
pub(super) async fn committed(
    admin: &Arc<AdminClient>,
    names: &[&str],
) -> HashMap<String, Result<Committed, KrafkaError>> {
    let mut tasks = JoinSet::new();
    for name in names.iter().map(|name| (*name).to_owned()) {
        let admin = admin.clone();
        tasks.spawn(async move {
            let options = ListConsumerGroupOffsetsOptions::default();
            let offsets = admin.list_consumer_group_offsets(name.clone(), options).await;
            (name, offsets)
        });
    }
    tasks.join_all().await.into_iter().collect()
}

pub(super) fn no_result() -> KrafkaError {
    KrafkaError::broker(ErrorCode::UnknownServerError, "the coordinator returned no result for it")
}

/// The state and the members of a group, as its coordinator describes them.
#[derive(Clone, Debug, Default)]
pub(super) struct GroupDescription {
    /// The group state, such as `Stable`.
    pub(super) state: String,
    consumers: Vec<GroupMember>,
    /// The assigned partitions, which may have no committed offset yet.
    pub(super) assigned: Vec<(String, i32)>,
}

impl GroupDescription {
    /// A group without members.
    pub(super) fn empty(state: String) -> Self {
        Self { state, ..Self::default() }
    }
}

impl From<ConsumerGroupDescription> for GroupDescription {
    fn from(description: ConsumerGroupDescription) -> Self {
        let consumers = consumers(&description);
        let assigned = description.members.iter().flat_map(assigned_to).collect();
        Self { state: description.state, consumers, assigned }
    }
}

/// Fetches the committed offsets of these groups, with one request for each group.
pub(super) async fn fetch_each(
    admin: &Arc<AdminClient>,
    names: &[&str],
) -> HashMap<String, Result<CommittedOffsets, KrafkaError>> {
    let position = |(partition, offset): (TopicPartition, Result<GroupOffset, KrafkaError>)| {
        ((partition.topic, partition.partition), offset.ok().and_then(|offset| offset.offset))
    };
    let committed_offsets = |committed: Committed| committed.into_iter().map(position).collect();
    committed(admin, names)
        .await
        .into_iter()
        .map(|(name, committed)| (name, committed.map(committed_offsets)))
        .collect()
}

pub(super) fn assigned_to(member: &ConsumerGroupMember) -> impl Iterator<Item = (String, i32)> {
    member.assignment.iter().flatten().flat_map(|assignment| {
        assignment.partitions.iter().map(|partition| (assignment.topic_name.clone(), *partition))
    })
}

fn consumers(description: &ConsumerGroupDescription) -> Vec<GroupMember> {
    let member = |member: &ConsumerGroupMember| GroupMember {
        client_id: member.client_id.clone(),
        host: member.client_host.trim_start_matches('/').to_owned(),
    };
    let mut consumers: Vec<GroupMember> = description.members.iter().map(member).collect();
    consumers.sort_unstable();
    consumers
}

pub(super) fn status(
    name: &str,
    described: Result<GroupDescription, KrafkaError>,
    committed_offsets: Result<CommittedOffsets, KrafkaError>,
    ends: &BTreeMap<(String, i32), i64>,
) -> GroupStatus {
    let mut problems = Vec::new();
    let GroupDescription { state, consumers, assigned } = match described {
        Ok(described) => described,
        Err(KrafkaError::Broker { code: ErrorCode::GroupIdNotFound, .. }) => {
            GroupDescription::empty("Absent".to_owned())
        }
        Err(error) => {
            problems.push(reason(&error).to_string());
            GroupDescription::empty("Unknown".to_owned())
        }
    };
    let mut offsets: CommittedOffsets = assigned.into_iter().map(|partition| (partition, None)).collect();
    match committed_offsets {
        Ok(committed_offsets) => offsets.extend(committed_offsets),
        Err(error) => problems.push(reason(&error).to_string()),
    }
    let partitions: Vec<PartitionLag> =
        offsets.into_iter().map(|(partition, committed)| lag(partition, committed, ends)).collect();
    problems.dedup();
    GroupStatus {
        group: name.to_owned(),
        state: if state == "Dead" { "Absent".into() } else { state },
        members: consumers.len(),
        consumers,
        lag: partitions.iter().filter_map(|partition| partition.lag).reduce(u64::saturating_add),
        partitions,
        problem: (!problems.is_empty()).then(|| problems.join("; ")),
    }
}

fn lag(partition: (String, i32), committed: Option<i64>, ends: &BTreeMap<(String, i32), i64>) -> PartitionLag {
    let end = ends.get(&partition).copied();
    let lag = end.zip(committed).map(|(end, committed)| u64::try_from(end - committed).unwrap_or_default());
    PartitionLag { topic: partition.0, partition: partition.1, committed, end, lag }
}
