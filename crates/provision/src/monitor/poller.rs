//! Polls a cluster for consumer lag, resources and replica layout over a persistent connection.
//!
//! A connection caches the metadata of every topic, which takes megabytes for thousands of topics. All requests
//! therefore share one connection.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use krafka::admin::ConfigResource;
use tokio::sync::Mutex;
use topology::internal::ir::Start;
use topology::name::GroupId;

use super::lag::GroupStatus;
use super::lag::all_groups::MemberCache;
use super::lag::backlog::LagReport;
use super::lag::subscription::Subscription;
use super::layout::{Controllers, Layout};
use super::log_index::{ListingTime, LogBounds, LogIndex};
use super::settings::EffectiveSetting;
use super::status::{LAG_TIMEOUTS, with_lag_timeouts};
use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::client::registry::Client;
use crate::engine::observe::{observe_connected, observe_registry};
use crate::model::error::{Error, Reason};
use crate::resource::state::{Desired, Observed};
use crate::resource::subject::model::ObservedRegistry;
use crate::resource::topic::model::ObservedTopic;

/// Polls the resources of a cluster and the lag of its consumer groups.
///
/// It keeps its connection open, so all calls must come from the same tokio runtime.
pub struct ClusterPoller {
    connection: Connection,
    /// `None` before the first request, and after a request to which no broker responded.
    cluster: Mutex<Option<Arc<Cluster>>>,
    members: Mutex<MemberCache>,
    index: Mutex<LogIndex>,
    /// The offsets from the latest layout, until the next poll of the groups adds them to the index.
    bounds: Mutex<Option<LogBounds>>,
}

impl ClusterPoller {
    /// Creates a poller for this cluster without connecting.
    pub fn new(connection: &Connection) -> Self {
        Self {
            connection: connection.clone(),
            cluster: Mutex::default(),
            members: Mutex::default(),
            index: Mutex::default(),
            bounds: Mutex::default(),
        }
    }

    /// Returns the status of the groups in `first`, in order, followed by all other groups. For a group that starts at
    /// the earliest offset, all records of a partition without a commit count as lag.
    ///
    /// A group that cannot be read is returned with a `problem`. An error means that no broker responds.
    pub async fn look(&self, first: &[(GroupId, Start)]) -> Result<Vec<GroupStatus>, Error> {
        let without_topics = |(group, start): &(GroupId, Start)| Subscription {
            group: group.clone(),
            start: *start,
            topics: Vec::new(),
        };
        self.poll_groups(&first.iter().map(without_topics).collect::<Vec<_>>()).await
    }

    /// Like [`ClusterPoller::look`], but includes the subscribed partitions that have neither a member nor a committed offset.
    pub async fn poll_groups(&self, first: &[Subscription]) -> Result<Vec<GroupStatus>, Error> {
        Ok(self.poll_lag(first, &[]).await?.0)
    }

    /// Like [`ClusterPoller::poll_groups`], but also returns what the log shows about the groups, and the record counts of
    /// their topics, of `topics`, and of those in the latest [`ClusterPoller::layout`].
    pub async fn poll_lag(
        &self,
        first: &[Subscription],
        topics: &[String],
    ) -> Result<(Vec<GroupStatus>, LagReport), Error> {
        let cluster = self.connected().await?;
        let mut index = self.index.lock().await;
        let bounds = self.bounds.lock().await.take();
        if let Some(bounds) = bounds {
            index.add_bounds(&cluster, bounds);
        }
        let started = Instant::now();
        let offsets = cluster.poll_groups(first, topics, &mut *self.members.lock().await).await;
        let is_fast_again = cluster.timeouts.request > LAG_TIMEOUTS.request && started.elapsed() < LAG_TIMEOUTS.request;
        if offsets.is_err() || is_fast_again {
            self.cluster.lock().await.take();
        }
        let offsets = offsets?;
        Box::pin(cluster.refresh_if_recreated(offsets.topics_with_lag())).await;
        Ok(cluster.count_lag(&mut index, offsets, first).await)
    }

    /// The number of records ever written to each of these topics. A topic is omitted unless all its leaders respond.
    pub async fn written(&self, topics: &[String]) -> BTreeMap<String, i64> {
        let cluster = self.cluster.lock().await.clone();
        match cluster {
            Some(cluster) => cluster.written(topics).await,
            None => BTreeMap::new(),
        }
    }

    /// Reads the global settings of the registry, which shows that it responds. `None` if there is no registry.
    pub async fn registry(&self) -> Result<Option<ObservedRegistry>, Error> {
        let Some(endpoint) = &self.connection.registry else { return Ok(None) };
        let client = Client::of(endpoint, &with_lag_timeouts(&self.connection))?;
        client.observe_settings().await
    }

    /// Reads the brokers and their replicas. This queries every broker and partition, so do not call it in a loop.
    pub async fn layout(&self) -> Result<Layout, Error> {
        let (cluster, time) = (self.current().await?, ListingTime::now());
        let layout = cluster.layout().await?;
        *self.bounds.lock().await = Some(LogBounds::new(&layout, time));
        Ok(layout)
    }

    /// Fills in the configuration of a topic. [`ClusterPoller::observe`] does that only for declared topics.
    pub async fn describe(&self, name: &str, topic: ObservedTopic) -> Result<ObservedTopic, Error> {
        let mut topics = BTreeMap::from([(name.to_owned(), topic)]);
        self.connected().await?.describe(&[name.to_owned()], &mut topics).await?;
        Ok(topics.remove(name).unwrap_or_default())
    }

    /// Every setting of a topic, including its defaults.
    pub async fn topic_settings(&self, name: &str) -> Result<Vec<EffectiveSetting>, Error> {
        self.connected().await?.settings(ConfigResource::topic(name)).await
    }

    /// Every setting of a broker, without the values of sensitive ones.
    pub async fn broker_settings(&self, id: i32) -> Result<Vec<EffectiveSetting>, Error> {
        self.connected().await?.settings(ConfigResource::broker(id)).await
    }

    /// The active controller and the quorum, or `None` if the cluster does not report them.
    pub async fn controllers(&self) -> Option<Controllers> {
        self.connected().await.ok()?.controllers().await
    }

    /// The shared connection, with refreshed metadata.
    async fn current(&self) -> Result<Arc<Cluster>, Error> {
        let known = self.cluster.lock().await.clone();
        if let Some(cluster) = known {
            if cluster.refresh().await {
                return Ok(cluster);
            }
            self.cluster.lock().await.take();
        }
        self.connected().await
    }

    async fn connected(&self) -> Result<Arc<Cluster>, Error> {
        let mut known = self.cluster.lock().await;
        let cluster = match known.take() {
            Some(cluster) => cluster,
            None => Arc::new(Box::pin(self.connect()).await?),
        };
        Ok(Arc::clone(known.insert(cluster)))
    }

    /// Connects with short timeouts, so that a frozen broker costs little. If no broker responds within them, the whole
    /// cluster may be slow, and gets the full timeouts of the connection.
    async fn connect(&self) -> Result<Cluster, Error> {
        match Cluster::connect(&with_lag_timeouts(&self.connection)).await {
            Err(Error::Unreachable { attempts })
                if attempts.iter().any(|attempt| attempt.reason == Reason::Timeout) =>
            {
                Cluster::connect(&self.connection).await
            }
            connected => connected,
        }
    }
}

/// Observes the declared resources. If the registry cannot be read, it is omitted and its error is returned too.
pub async fn poll_cluster(poller: &ClusterPoller, desired: &Desired) -> Result<(Observed, Option<Error>), Error> {
    let cluster = async { observe_connected(&*poller.current().await?, desired).await };
    let (cluster, registry) = tokio::join!(cluster, observe_registry(&poller.connection, desired));
    let (observed, _) = cluster?;
    Ok(match registry {
        Ok(registry) => (Observed { registry, ..observed }, None),
        Err(error) => (observed, Some(error)),
    })
}

impl fmt::Debug for ClusterPoller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Follower").field("connection", &self.connection).finish_non_exhaustive()
    }
}
