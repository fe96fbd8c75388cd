//! Reads the state and lag of consumer groups.

pub(crate) mod subscription;
pub(super) mod all_groups;
mod offset_fetch;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use krafka::admin::{ConsumerGroupDescription, ConsumerGroupMember, DescribeConsumerGroupsOptions};
use krafka::error::{ErrorCode, KrafkaError};
use serde::{Deserialize, Serialize};

use self::subscription::Subscription;
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::{failed, reason};
use crate::client::cluster::offsets::{CommittedOffsets, OffsetResults, assigned_to, committed, fetch_each};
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
    /// `end` minus `committed`, at least 0. A [`ClusterPoller`](crate::ClusterPoller) may report lag even without a
    /// commit.
    pub lag: Option<u64>,
}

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

    /// The distinct topics and metadata of each group's committed offsets. Groups that cannot be read are omitted.
    pub(super) async fn offset_metadata(&self, names: &[&str]) -> BTreeMap<String, BTreeSet<(String, String)>> {
        let with_metadata = |offsets: OffsetResults| -> BTreeSet<(String, String)> {
            let all =
                offsets.into_iter().filter_map(|(partition, offset)| Some((partition.topic, offset.ok()?.metadata?)));
            all.filter(|(_, metadata)| !metadata.is_empty()).collect()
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
    /// The assigned partitions, which may have no committed offset yet.
    assigned: Vec<(String, i32)>,
}

impl GroupDescription {
    fn empty(state: String) -> Self {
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

fn consumers(description: &ConsumerGroupDescription) -> Vec<GroupMember> {
    let member = |member: &ConsumerGroupMember| GroupMember {
        client_id: member.client_id.clone(),
        host: member.client_host.trim_start_matches('/').to_owned(),
    };
    let mut consumers: Vec<GroupMember> = description.members.iter().map(member).collect();
    consumers.sort_unstable();
    consumers
}

fn status(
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
