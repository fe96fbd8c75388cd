//! Whether brokers answer, how far consumer groups are behind, and how much is in topics.
//!
//! The first two are asked often, by readiness checks and by `status`, so they give up early: see [`PROBE_DEADLINE`] and
//! [`LAG_TIMEOUTS`]. Nothing is written here.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use topology::name::GroupId;

use crate::claims::TopicUse;
use crate::cluster::Cluster;
use crate::connection::{Connection, Timeouts};
use crate::error::Error;
use crate::observed::{GroupStatus, TopicLog};

pub use crate::cluster::SilentBroker;

/// How long [`probe`] waits for the slowest broker.
pub const PROBE_DEADLINE: Duration = Duration::from_millis(1_500);

/// How long [`group_lag`] waits at most, where the connection's own timeouts are longer: a frozen broker then costs a
/// `status` a few seconds, and its partitions are shown without an end.
pub const LAG_TIMEOUTS: Timeouts = Timeouts { request: Duration::from_millis(1_500), call: Duration::from_secs(3) };

/// How far these groups are, in the given order.
///
/// A group that cannot be read is in the answer with a `problem`; an error means that no broker answers at all.
pub async fn group_lag(connection: &Connection, groups: &[GroupId]) -> Result<Vec<GroupStatus>, Error> {
    self::groups(&hasty(connection), groups).await
}

/// The connection with little patience.
pub(crate) fn hasty(connection: &Connection) -> Connection {
    let Timeouts { request, call } = connection.timeouts;
    let timeouts = Timeouts { request: request.min(LAG_TIMEOUTS.request), call: call.min(LAG_TIMEOUTS.call) };
    connection.clone().with_timeouts(timeouts)
}

/// As [`group_lag`], with all the time that the connection gives: for whoever is about to change something.
pub async fn groups(connection: &Connection, groups: &[GroupId]) -> Result<Vec<GroupStatus>, Error> {
    let cluster = Cluster::connect(connection).await?;
    let names: Vec<&str> = groups.iter().map(GroupId::as_str).collect();
    cluster.groups(&names).await
}

/// How much is in these topics now; one that the cluster does not have is left out.
pub async fn logs(connection: &Connection, topics: &BTreeSet<&str>) -> Result<BTreeMap<String, TopicLog>, Error> {
    Cluster::connect(connection).await?.logs(topics).await
}

/// What is in these topics, given with their numbers of partitions, and which groups read them.
pub async fn uses(
    connection: &Connection,
    topics: &BTreeMap<String, u32>,
) -> Result<BTreeMap<String, TopicUse>, Error> {
    Cluster::connect(connection).await?.uses(topics).await
}

/// Whether any broker can be talked to, and if not, why: for whoever talks to them by other means, which say less.
pub async fn reach(connection: &Connection) -> Result<(), Error> {
    Cluster::connect(connection).await.map(drop)
}

/// Whether each of the connection's bootstrap servers answers, knows at least `brokers` live brokers, and a controller.
///
/// The error is a phrase for people, such as `127.0.0.1:9094: connection refused`. Takes at most [`PROBE_DEADLINE`].
pub async fn probe(connection: &Connection, brokers: usize) -> Result<(), String> {
    crate::cluster::probe(connection, brokers, PROBE_DEADLINE).await
}

/// The brokers of the cluster that do not answer, so that whoever waits can say for whom. Takes a few seconds at most.
pub async fn silent(connection: &Connection) -> Vec<SilentBroker> {
    crate::cluster::silent(connection).await
}
