//! Reads the state and lag of consumer groups.
//!
//! * `all_groups`, `offset_fetch`, `list_offsets`: read the members and the offsets; `subscription`: what the manifest adds to them.
//! * `measure`: counts the unread records in the log; `backlog` and `quantity`: its results.
//! * `verdict`: derives the status and the time lag; `document`: the JSON form.

pub(crate) mod subscription;
pub(super) mod all_groups;
mod offset_fetch;
mod list_offsets;
pub(crate) mod quantity;
pub(crate) mod backlog;
pub(super) mod measure;
pub(crate) mod verdict;
pub(crate) mod document;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use krafka::admin::{ConsumerGroupDescription, ConsumerGroupMember, DescribeConsumerGroupsOptions};
use krafka::error::{ErrorCode, KrafkaError};
use serde::{Deserialize, Serialize};

use self::backlog::{Backlog, GroupBacklog, PartitionOwner};
use self::measure::GroupOffsets;
use self::subscription::Subscription;
use super::log_index::ListingTime;
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::{failed, reason};
use crate::client::cluster::offsets::{
    CommittedOffsets, OffsetResults, PartitionId, assigned_to, committed, fetch_each,
};
use crate::model::error::Error;

/// The state and lag of a consumer group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupStatus {
    /// Its id.
    pub group: String,
    /// The group state, such as `Stable`, `Empty` or `PreparingRebalance`; `Absent` if the group does not exist.
    pub state: String,
    /// The number of members.
    pub members: usize,
    /// The members.
    #[serde(default)]
    pub consumers: Vec<GroupMember>,
    /// The partitions that are assigned or have a committed offset, sorted.
    pub partitions: Vec<PartitionLag>,
    /// The total lag; `None` if no partition has both a committed offset and an end offset.
    pub lag: Option<u64>,
    /// Why other fields are incomplete, if they are.
    pub problem: Option<String>,
}

/// A member of a consumer group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupMember {
    /// Its `client.id`.
    pub client_id: String,
    /// The address that the brokers see.
    pub host: String,
}

/// The lag of a consumer group on one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PartitionLag {
    /// The topic.
    pub topic: String,
    /// The partition, from 0.
    pub partition: i32,
    /// The committed offset, if there is one.
    pub committed: Option<i64>,
    /// The end offset; `None` if the leader does not respond.
    pub end: Option<i64>,
    /// The records that a `read_committed` consumer can read from the committed offset on, or an approximation:
    /// see [`Backlog::lag`]. A partition can have lag even without a commit.
    pub lag: Option<u64>,
}

impl Cluster {
    /// The offsets of these groups, in the given order. Sends one request per coordinator for the descriptions, one per
    /// group for the committed offsets, and one per leader for the end offsets.
    pub(crate) async fn groups(&self, names: &[&str], subscriptions: &[Subscription]) -> Result<GroupOffsets, Error> {
        let described = self.admin.describe_consumer_groups(names, DescribeConsumerGroupsOptions::default());
        let (described, mut committed_offsets) = tokio::join!(described, fetch_each(&self.admin, names));
        let described = described.map_err(|error| failed("describe its consumer groups", error))?;
        let mut described: HashMap<String, Result<GroupDescription, KrafkaError>> =
            described.into_iter().map(|(name, described)| (name, described.map(GroupDescription::from))).collect();
        self.add_subscriptions(&mut committed_offsets, subscriptions);
        let committed = committed_offsets.values().flatten().flat_map(BTreeMap::keys);
        let assigned = described.values().flatten().flat_map(|described| described.assigned.iter().map(|(id, _)| id));
        let wanted: BTreeSet<(String, i32)> = committed.chain(assigned).cloned().collect();
        let time = ListingTime::now();
        let ends = self.ends(&wanted).await?;
        let groups = names
            .iter()
            .map(|name| {
                let description = described.remove(*name).unwrap_or_else(|| Err(no_result()));
                let committed_offsets = committed_offsets.remove(*name).unwrap_or_else(|| Err(no_result()));
                status(name, description, committed_offsets, &ends)
            })
            .collect();
        Ok(GroupOffsets { groups, ends, time, listing_problem: None })
    }

    /// The distinct topics and metadata of each group's committed offsets. Groups that cannot be read are omitted.
    pub(super) async fn offset_metadata(&self, names: &[&str]) -> BTreeMap<String, BTreeSet<(String, String)>> {
        let with_metadata = |offsets: OffsetResults| -> BTreeSet<(String, String)> {
            let all = offsets.into_iter().filter_map(|(partition, offset)| Some((partition.topic, offset.ok()?)));
            let all = all.filter(|(_, committed)| committed.offset.is_some());
            all.map(|(topic, committed)| (topic, committed.metadata.unwrap_or_default())).collect()
        };
        let groups = committed(&self.admin, names).await.into_iter();
        groups.filter_map(|(name, offsets)| Some((name, with_metadata(offsets.ok()?)))).collect()
    }
}

fn no_result() -> KrafkaError {
    KrafkaError::broker(ErrorCode::UnknownServerError, "the coordinator returned no result for it")
}

/// The state and the members of a group, as its coordinator describes them.
#[derive(Clone, Debug, Default)]
pub(super) struct GroupDescription {
    /// The group state, such as `Stable`.
    pub(crate) state: String,
    consumers: Vec<GroupMember>,
    /// The assigned partitions with their members, sorted. They may have no committed offset yet.
    assigned: Vec<(PartitionId, Arc<PartitionOwner>)>,
}

impl GroupDescription {
    fn empty(state: String) -> Self {
        Self { state, ..Self::default() }
    }
}

impl From<ConsumerGroupDescription> for GroupDescription {
    fn from(description: ConsumerGroupDescription) -> Self {
        let mut consumers: Vec<GroupMember> = description.members.iter().map(consumer).collect();
        consumers.sort_unstable();
        let mut assigned = Vec::new();
        for member in &description.members {
            let (GroupMember { client_id, host }, member_id) = (consumer(member), member.member_id.clone());
            let owner =
                Arc::new(PartitionOwner { client_id, host, member_id, instance_id: member.instance_id.clone() });
            assigned.extend(assigned_to(member).map(|partition| (partition, Arc::clone(&owner))));
        }
        assigned.sort_by(|one, other| one.0.cmp(&other.0));
        Self { state: description.state, consumers, assigned }
    }
}

fn consumer(member: &ConsumerGroupMember) -> GroupMember {
    GroupMember { client_id: member.client_id.clone(), host: member.client_host.trim_start_matches('/').to_owned() }
}

fn status(
    name: &str,
    described: Result<GroupDescription, KrafkaError>,
    committed_offsets: Result<CommittedOffsets, KrafkaError>,
    ends: &BTreeMap<(String, i32), i64>,
) -> (GroupStatus, GroupBacklog) {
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
    let mut offsets: CommittedOffsets = assigned.iter().map(|(partition, _)| (partition.clone(), None)).collect();
    match committed_offsets {
        Ok(committed_offsets) => offsets.extend(committed_offsets),
        Err(error) => problems.push(reason(&error).to_string()),
    }
    let owner =
        |id| assigned.binary_search_by(|(other, _)| other.cmp(id)).ok().map(|found| Arc::clone(&assigned[found].1));
    let backlogs = offsets.keys().map(|id| Backlog { owner: owner(id), ..Backlog::default() }).collect();
    let partitions: Vec<PartitionLag> =
        offsets.into_iter().map(|(partition, committed)| lag(partition, committed, ends)).collect();
    problems.dedup();
    let status = GroupStatus {
        group: name.to_owned(),
        state: if state == "Dead" { "Absent".into() } else { state },
        members: consumers.len(),
        consumers,
        lag: partitions.iter().filter_map(|partition| partition.lag).reduce(u64::saturating_add),
        partitions,
        problem: (!problems.is_empty()).then(|| problems.join("; ")),
    };
    (status, GroupBacklog::new(backlogs))
}

fn lag(partition: (String, i32), committed: Option<i64>, ends: &BTreeMap<(String, i32), i64>) -> PartitionLag {
    let end = ends.get(&partition).copied();
    let lag = end.zip(committed).map(|(end, committed)| u64::try_from(end - committed).unwrap_or_default());
    PartitionLag { topic: partition.0, partition: partition.1, committed, end, lag }
}
