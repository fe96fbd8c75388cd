//! One-off queries for broker readiness, consumer lag and topic sizes.
//!
//! Readiness checks and `status` request the first two often, so they have short timeouts: see [`PROBE_DEADLINE`] and
//! [`LAG_TIMEOUTS`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use topology::name::GroupId;

use super::lag::GroupStatus;
use super::lag::backlog::{Backlog, GroupBacklog, LagReport};
use super::lag::measure::GroupOffsets;
use super::lag::subscription::Subscription;
use super::log_index::{ListingTime, LogIndex};
use super::sizes::TopicLog;
use super::unresponsive::{self, SilentBroker};
use crate::client::cluster::{Cluster, broker};
use crate::client::connection::{Connection, Timeouts};
use crate::model::error::Error;
use crate::resource::topic::model::TopicUse;

/// How long [`probe`] waits for the slowest broker.
pub const PROBE_DEADLINE: Duration = Duration::from_millis(1_500);

/// The upper limit on the timeouts of [`group_lag`]. A frozen broker then delays `status` by a few seconds, and its
/// partitions are shown without end offsets.
pub const LAG_TIMEOUTS: Timeouts = Timeouts { request: Duration::from_millis(1_500), call: Duration::from_secs(3) };

/// Reads the state and lag of these groups, in the given order. The lag includes watermark markers.
///
/// A group that cannot be read is returned with a `problem`. An error means that no broker responds.
pub async fn group_lag(connection: &Connection, groups: &[GroupId]) -> Result<Vec<GroupStatus>, Error> {
    let names: Vec<&str> = groups.iter().map(GroupId::as_str).collect();
    Ok(measure(connection, &names, &[], LogIndex::with_watermarks()).await?.0)
}

/// Like [`group_lag`], but includes the subscribed partitions without a committed offset, and no watermark markers.
pub async fn subscription_lag(
    connection: &Connection,
    subscriptions: &[Subscription],
) -> Result<Vec<GroupStatus>, Error> {
    Ok(backlogs(connection, subscriptions).await?.0)
}

/// Like [`subscription_lag`], but also returns what the log shows about each group.
pub async fn backlogs(
    connection: &Connection,
    subscriptions: &[Subscription],
) -> Result<(Vec<GroupStatus>, LagReport), Error> {
    let names: Vec<&str> = subscriptions.iter().map(|subscription| subscription.group.as_str()).collect();
    measure(connection, &names, subscriptions, LogIndex::default()).await
}

/// Counts the lag of groups whose committed and end offsets the caller has read. Their partitions must be sorted.
/// The lag includes watermark markers.
pub async fn count_lag(
    connection: &Connection,
    groups: Vec<GroupStatus>,
) -> Result<(Vec<GroupStatus>, LagReport), Error> {
    let cluster = Cluster::connect(&with_lag_timeouts(connection)).await?;
    // Groups that were read at different times disagree on the end offsets, and the highest is the latest.
    let mut ends: BTreeMap<(String, i32), i64> = BTreeMap::new();
    for partition in groups.iter().flat_map(|group| &group.partitions) {
        let Some(end) = partition.end else { continue };
        ends.entry((partition.topic.clone(), partition.partition))
            .and_modify(|known| *known = end.max(*known))
            .or_insert(end);
    }
    let with_backlog = |mut group: GroupStatus| {
        for partition in &mut group.partitions {
            partition.end = ends.get(&(partition.topic.clone(), partition.partition)).copied();
        }
        let backlog = GroupBacklog::new(vec![Backlog::default(); group.partitions.len()]);
        (group, backlog)
    };
    let groups = groups.into_iter().map(with_backlog).collect();
    let offsets = GroupOffsets { groups, ends, time: ListingTime::now(), listing_problem: None };
    Ok(cluster.count_lag(&mut LogIndex::with_watermarks(), offsets, &[]).await)
}

async fn measure(
    connection: &Connection,
    names: &[&str],
    subscriptions: &[Subscription],
    mut index: LogIndex,
) -> Result<(Vec<GroupStatus>, LagReport), Error> {
    let cluster = Cluster::connect(&with_lag_timeouts(connection)).await?;
    let offsets = cluster.groups(names, subscriptions).await?;
    Ok(cluster.count_lag(&mut index, offsets, subscriptions).await)
}

pub(super) fn with_lag_timeouts(connection: &Connection) -> Connection {
    let Timeouts { request, call } = connection.timeouts;
    let timeouts = Timeouts { request: request.min(LAG_TIMEOUTS.request), call: call.min(LAG_TIMEOUTS.call) };
    connection.clone().with_timeouts(timeouts)
}

/// Like [`group_lag`], but with the connection's full timeouts. Use this before changing a group. It does not read the
/// log, so each lag is only an upper bound: the end offset minus the committed offset.
pub async fn groups(connection: &Connection, groups: &[GroupId]) -> Result<Vec<GroupStatus>, Error> {
    let cluster = Cluster::connect(connection).await?;
    let names: Vec<&str> = groups.iter().map(GroupId::as_str).collect();
    Ok(cluster.groups(&names, &[]).await?.groups.into_iter().map(|(status, _)| status).collect())
}

/// Reads the metadata of the committed offsets of these groups, each with its topic. Groups that cannot be read are omitted.
pub async fn offset_metadata(
    connection: &Connection,
    groups: &[&str],
) -> Result<BTreeMap<String, BTreeSet<(String, String)>>, Error> {
    Ok(Cluster::connect(&with_lag_timeouts(connection)).await?.offset_metadata(groups).await)
}

/// Reads the sizes of these topics. Topics that do not exist are omitted.
pub async fn logs(connection: &Connection, topics: &BTreeSet<&str>) -> Result<BTreeMap<String, TopicLog>, Error> {
    Cluster::connect(connection).await?.logs(topics).await
}

/// Reads the record counts and consumer groups of these topics, which are given with their partition counts.
pub async fn uses(
    connection: &Connection,
    topics: &BTreeMap<String, u32>,
) -> Result<BTreeMap<String, TopicUse>, Error> {
    Cluster::connect(connection).await?.topic_usage(topics).await
}

/// Checks that a broker can be reached. Gives a precise error to callers whose own client reports less.
pub async fn reach(connection: &Connection) -> Result<(), Error> {
    Cluster::connect(connection).await.map(drop)
}

/// Checks that each bootstrap server responds, and reports a controller and at least `brokers` live brokers.
///
/// The error is a phrase such as `127.0.0.1:9094: connection refused`. Takes at most [`PROBE_DEADLINE`].
pub async fn probe(connection: &Connection, brokers: usize) -> Result<(), String> {
    broker::probe(connection, brokers, PROBE_DEADLINE).await
}

/// Lists the unresponsive brokers, so that a waiting command can name them. Takes at most a few seconds.
pub async fn silent(connection: &Connection) -> Vec<SilentBroker> {
    unresponsive::silent(connection).await
}
