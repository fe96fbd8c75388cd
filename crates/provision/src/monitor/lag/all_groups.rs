//! Polls the lag of every consumer group, at little cost to the brokers.
//!
//! A poll sends each broker one request for its groups and one for their committed offsets, and each leader one for its
//! end offsets, regardless of the number of groups and partitions. Describing members costs more, so it is done when a
//! group's state changes, and otherwise rarely.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use krafka::__private::protocol::ApiKey;
use krafka::BrokerId;
use krafka::admin::{DescribeConsumerGroupsOptions, ListConsumerGroupsOptions, OffsetSpec};
use krafka::error::{ErrorCode, KrafkaError};

use super::list_offsets::LogEnd;
use super::measure::GroupOffsets;
use super::offset_fetch::{self, VERSION};
use super::subscription::Subscription;
use super::{GroupDescription, no_result, status};
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::{failed, reason};
use crate::client::cluster::offsets::{CommittedOffsets, fetch_each};
use crate::model::error::Error;
use crate::monitor::log_index::ListingTime;

/// The maximum number of groups in one OffsetFetch request, which keeps the response small.
const GROUPS_PER_REQUEST: usize = 500;

/// The members of all groups are described again after this multiple of the time that the last such request took.
const DESCRIBE_INTERVAL_FACTOR: u32 = 100;

/// The topic whose leaders are the coordinators of the groups.
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The cached members of the groups, and when they were last described in full.
#[derive(Debug, Default)]
pub(crate) struct MemberCache {
    /// The groups of the last complete listing, and those that were listed since.
    names: BTreeSet<String>,
    known: BTreeMap<String, Result<GroupDescription, KrafkaError>>,
    /// When all groups were last described, and how long that took.
    described_at: Option<(Instant, Duration)>,
}

/// A group as its coordinator lists it.
struct GroupListing {
    broker: BrokerId,
    /// The group state, if the broker reports it.
    state: Option<String>,
}

impl GroupListing {
    fn is_empty(&self) -> bool {
        self.state.as_deref().is_some_and(|state| matches!(state, "Empty" | "Dead"))
    }
}

impl Cluster {
    /// The offsets of the groups with these subscriptions, followed by all other groups. The end offsets cover every
    /// partition of their topics and of `topics`. While the listing is incomplete, the groups that it lacks have a problem.
    pub(crate) async fn poll_groups(
        &self,
        subscriptions: &[Subscription],
        topics: &[String],
        members: &mut MemberCache,
    ) -> Result<GroupOffsets, Error> {
        let first: Vec<&str> = subscriptions.iter().map(|subscription| subscription.group.as_str()).collect();
        let (listed, problem) = self.listed().await?;
        members.names.retain(|name| problem.is_some() || listed.contains_key(name));
        members.names.extend(listed.keys().cloned());
        self.describe_members(&listed, members).await?;
        let mut committed_offsets = self.fetch_offsets(&listed).await;
        for name in first.iter().filter(|name| problem.is_none() && !listed.contains_key(**name)) {
            committed_offsets.insert((*name).to_owned(), Ok(CommittedOffsets::new()));
        }
        self.add_subscriptions(&mut committed_offsets, subscriptions);
        let committed = committed_offsets.values().flatten().flat_map(BTreeMap::keys);
        let assigned =
            members.known.values().flatten().flat_map(|described| described.assigned.iter().map(|(id, _)| id));
        let mut wanted: BTreeSet<(String, i32)> = committed.chain(assigned).cloned().collect();
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let names: BTreeSet<&String> = wanted.iter().map(|(topic, _)| topic).chain(topics).collect();
        for topic in names.into_iter().filter_map(|name| metadata.topic_arc(name)).collect::<Vec<_>>() {
            wanted.extend(topic.partitions_iter().map(|info| (topic.name.clone(), info.partition)));
        }
        let time = ListingTime::now();
        let ends = self.list_offsets(wanted, LogEnd::End).await?;
        let others = members.names.iter().map(String::as_str).filter(|name| !first.contains(name));
        let status = |name: &str| {
            let Some(group) = listed.get(name) else {
                let subscribed = committed_offsets.remove(name).unwrap_or_else(|| Ok(CommittedOffsets::new()));
                return status(name, Err(not_listed(problem.as_ref())), subscribed, &ends);
            };
            let state = group.state.clone().unwrap_or_default();
            let described = members.known.get(name).cloned().unwrap_or_else(|| Ok(GroupDescription::empty(state)));
            status(name, described, committed_offsets.remove(name).unwrap_or_else(|| Err(no_result())), &ends)
        };
        let groups = first.iter().copied().chain(others).map(status).collect();
        let listing_problem = problem.map(|error| reason(&error).to_string());
        Ok(GroupOffsets { groups, ends, time, listing_problem })
    }

    /// Adds the subscribed partitions without a committed offset.
    pub(super) fn add_subscriptions(
        &self,
        committed_offsets: &mut HashMap<String, Result<CommittedOffsets, KrafkaError>>,
        subscriptions: &[Subscription],
    ) {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        for Subscription { group, topics, .. } in subscriptions {
            let Some(Ok(committed_offsets)) = committed_offsets.get_mut(group.as_str()) else { continue };
            for topic in topics.iter().filter_map(|name| metadata.topic_arc(name)) {
                for info in topic.partitions_iter() {
                    committed_offsets.entry((topic.name.clone(), info.partition)).or_default();
                }
            }
        }
    }

    /// The sum of the end offsets of each topic. A topic is omitted unless all its leaders respond.
    pub(crate) async fn written(&self, topics: &[String]) -> BTreeMap<String, i64> {
        let metadata = krafka::__private::kafka_metadata(&self.kafka);
        let topics: Vec<_> = topics.iter().filter_map(|name| metadata.topic_arc(name)).collect();
        let mut partitions = BTreeMap::new();
        for topic in &topics {
            partitions.extend(topic.partitions_iter().map(|info| ((topic.name.clone(), info.partition), 0)));
        }
        let ends = self.offsets(&partitions, OffsetSpec::Latest).await.unwrap_or_default();
        let sums = topics.iter().filter_map(|topic| {
            let ends = topic.partitions_iter().map(|info| ends.get(&(topic.name.clone(), info.partition)));
            Some((topic.name.clone(), ends.sum::<Option<i64>>()?))
        });
        sums.collect()
    }

    /// Lists every group with its coordinator. Also returns why the listing is incomplete, if it is.
    async fn listed(&self) -> Result<(BTreeMap<String, GroupListing>, Option<KrafkaError>), Error> {
        let responses = self.admin.list_consumer_groups(ListConsumerGroupsOptions::default()).await;
        let (mut listed, mut problem) = (BTreeMap::new(), None);
        for (broker, groups) in responses.map_err(|error| failed("list its consumer groups", error))? {
            match groups {
                Ok(groups) => listed.extend(groups.into_iter().map(|group| {
                    let state = group.state.filter(|state| !state.is_empty());
                    (group.group_id, GroupListing { broker, state })
                })),
                Err(error) => problem = Some(error),
            }
        }
        // No broker lists the groups of an offline partition of the offsets topic, and none reports an error.
        let offsets_topic = krafka::__private::kafka_metadata(&self.kafka).topic_arc(OFFSETS_TOPIC);
        if offsets_topic.is_some_and(|topic| topic.partitions_iter().any(|partition| partition.leader < 0)) {
            let why = format!("a partition of `{OFFSETS_TOPIC}` is offline");
            problem.get_or_insert(KrafkaError::broker(ErrorCode::CoordinatorNotAvailable, why));
        }
        Ok((listed, problem))
    }

    /// Describes the groups whose cached members may be out of date.
    async fn describe_members(
        &self,
        listed: &BTreeMap<String, GroupListing>,
        members: &mut MemberCache,
    ) -> Result<(), Error> {
        let is_due = members
            .described_at
            .is_none_or(|(described_at, took)| described_at.elapsed() >= took * DESCRIBE_INTERVAL_FACTOR);
        members.known.retain(|name, _| listed.get(name).is_some_and(|group| !group.is_empty()));
        let is_known = |name: &str, group: &GroupListing| {
            let known = members.known.get(name).and_then(|known| known.as_ref().ok());
            known.is_some_and(|known| group.state.as_ref() == Some(&known.state))
        };
        let alive = listed.iter().filter(|(_, group)| !group.is_empty());
        let wanted: Vec<&str> =
            alive.filter(|(name, group)| is_due || !is_known(name, group)).map(|(name, _)| name.as_str()).collect();
        if wanted.is_empty() {
            return Ok(());
        }
        let began = Instant::now();
        let described = self.admin.describe_consumer_groups(&wanted, DescribeConsumerGroupsOptions::default()).await;
        for (name, described) in described.map_err(|error| failed("describe its consumer groups", error))? {
            members.known.insert(name, described.map(GroupDescription::from));
        }
        if is_due {
            members.described_at = Some((began, began.elapsed()));
        }
        Ok(())
    }

    async fn fetch_offsets(
        &self,
        listed: &BTreeMap<String, GroupListing>,
    ) -> HashMap<String, Result<CommittedOffsets, KrafkaError>> {
        let mut by_broker: BTreeMap<BrokerId, Vec<String>> = BTreeMap::new();
        for (name, group) in listed {
            by_broker.entry(group.broker).or_default().push(name.clone());
        }
        let mut committed_offsets = HashMap::new();
        for (broker, groups) in &by_broker {
            for groups in groups.chunks(GROUPS_PER_REQUEST) {
                committed_offsets.extend(self.fetch_offsets_from(*broker, groups).await);
            }
        }
        committed_offsets
    }

    /// Fetches the committed offsets of groups that one broker coordinates.
    async fn fetch_offsets_from(
        &self,
        broker: BrokerId,
        groups: &[String],
    ) -> HashMap<String, Result<CommittedOffsets, KrafkaError>> {
        let fetch = async {
            let connection = krafka::__private::kafka_metadata(&self.kafka).get_broker_connection(broker).await?;
            let version = VERSION;
            if connection.negotiate_api_version(ApiKey::OffsetFetch, version, version).is_none() {
                let names: Vec<&str> = groups.iter().map(String::as_str).collect();
                return Ok(fetch_each(&self.admin, &names).await);
            }
            let request = offset_fetch::encode_request(groups)?;
            let write = |buffer: &mut bytes::BytesMut| {
                buffer.extend_from_slice(&request);
                Ok(())
            };
            offset_fetch::decode_response(&mut connection.send_request(ApiKey::OffsetFetch, version, write).await?)
        };
        let response = fetch.await;
        response.unwrap_or_else(|error| groups.iter().map(|name| (name.clone(), Err(error.clone()))).collect())
    }
}

/// The error for a group that no broker lists: it does not exist, unless a broker failed to list its groups.
fn not_listed(problem: Option<&KrafkaError>) -> KrafkaError {
    let is_missing = || KrafkaError::broker(ErrorCode::GroupIdNotFound, "no broker lists it");
    problem.cloned().unwrap_or_else(is_missing)
}
