//! Polls the liveness of every broker over a persistent connection.
//!
//! A cluster takes seconds to notice that a broker is gone, and a frozen broker keeps its port open. Each broker is
//! therefore polled directly.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::{Duration, Instant};

use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::MetadataResponse;
use krafka::error::KrafkaError;
use serde::Serialize;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::timeout;

use super::status::with_lag_timeouts;
use super::unresponsive::SilentBroker;
use crate::client::cluster::errors::reason;
use crate::client::cluster::{Cluster, broker};
use crate::client::connection::{Connection, Timeouts};
use crate::model::error::{Error, Reason};

/// A broker that does not answer a request within this time, while another does, is down or too busy to be useful.
const RESPONSE_TIMEOUTS: Timeouts = Timeouts { request: Duration::from_secs(2), call: Duration::from_secs(2) };

/// How long a broker is still reported after it has left the cluster metadata. After that it counts as decommissioned.
const REMOVED_BROKER_RETENTION: Duration = Duration::from_mins(10);

/// The current liveness of the brokers of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ClusterLiveness {
    /// Every current or recently seen broker, ordered by id.
    pub brokers: Vec<BrokerLiveness>,
}

/// The liveness of a broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BrokerLiveness {
    /// Its id.
    pub id: i32,
    /// Its advertised address; empty if the broker is known only from replica assignments.
    pub address: String,
    /// Why it does not respond, if it does not.
    pub problem: Option<String>,
    /// How long it has been unresponsive, in milliseconds.
    pub silent_ms: u64,
}

impl ClusterLiveness {
    /// Marks as down the brokers that have replicas but are not in the cluster metadata, and adds those that were never
    /// seen. A broker that still responds is among them once the controller has fenced it.
    pub fn add_missing(&mut self, missing: impl IntoIterator<Item = i32>) {
        for id in missing {
            let index = self.brokers.binary_search_by_key(&id, |broker| broker.id).unwrap_or_else(|index| {
                self.brokers.insert(index, BrokerLiveness { id, address: String::new(), problem: None, silent_ms: 0 });
                index
            });
            let why = || "it has replicas, but is not among the live brokers of the cluster".to_owned();
            self.brokers[index].problem.get_or_insert_with(why);
        }
    }
}

/// Checks once every broker that the cluster lists or that has replicas.
///
/// # Errors
///
/// If no broker responds.
pub async fn expected_brokers(connection: &Connection) -> Result<ClusterLiveness, Error> {
    let (mut probe, connection) = (LivenessProbe::new(connection), with_lag_timeouts(connection));
    let (mut liveness, cluster) = tokio::join!(probe.probe(), Cluster::connect(&connection));
    let cluster = cluster?;
    let metadata = krafka::__private::kafka_metadata(&cluster.kafka);
    for topic in metadata.topics_arc() {
        let replicas = topic.partitions_iter().flat_map(|partition| partition.replicas.iter().copied());
        liveness.add_missing(replicas.filter(|id| metadata.broker(*id).is_none()));
    }
    Ok(liveness)
}

/// Polls which brokers respond.
///
/// It keeps its connections open, so all calls must come from the same tokio runtime.
pub struct LivenessPoller {
    probe: LivenessProbe,
}

impl LivenessPoller {
    /// Creates a poller for this cluster without connecting.
    pub fn new(connection: &Connection) -> Self {
        Self { probe: LivenessProbe::new(connection) }
    }

    /// Checks which brokers respond. Takes two seconds if one does not. If none responds in that time, the whole
    /// cluster may be slow, so they are checked again with the full timeouts of the connection.
    ///
    /// It does not read replica assignments, so it omits a broker that left the cluster before the first call; see
    /// [`ClusterLiveness::add_missing`].
    pub async fn look(&mut self) -> ClusterLiveness {
        let liveness = self.probe.probe().await;
        if self.probe.may_be_slow() { self.probe.probe_within(self.probe.connection.timeouts).await } else { liveness }
    }
}

impl fmt::Debug for LivenessPoller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BrokerFollower").finish_non_exhaustive()
    }
}

/// Probes the brokers of a cluster over persistent connections.
pub(super) struct LivenessProbe {
    connection: Connection,
    brokers: BTreeMap<i32, BrokerState>,
    /// The broker that clients send admin requests to. With a controller quorum, this can be any broker.
    controller: Option<i32>,
    /// The bootstrap servers that failed in the last probe. They are tried only when no known broker responds.
    unreached: Vec<(String, Reason)>,
}

struct BrokerState {
    address: String,
    link: Option<Link>,
    /// When the broker stopped responding or, while it responds, when it was last probed.
    since: Instant,
    problem: Option<Reason>,
}

/// The connection to a broker.
enum Link {
    /// Connecting takes several round trips, so it continues after a probe has stopped waiting for it.
    Opening(JoinHandle<Result<BrokerConnection, KrafkaError>>),
    Open(Box<BrokerConnection>),
}

impl LivenessProbe {
    pub(crate) fn new(connection: &Connection) -> Self {
        Self { connection: connection.clone(), brokers: BTreeMap::new(), controller: None, unreached: Vec::new() }
    }

    /// Probes all brokers concurrently.
    pub(super) async fn probe(&mut self) -> ClusterLiveness {
        self.probe_within(RESPONSE_TIMEOUTS).await
    }

    /// Whether no broker responded to the last probe, and one of them timed out.
    fn may_be_slow(&self) -> bool {
        let mut problems = self.brokers.values().filter_map(|known| known.problem.as_ref());
        self.is_silent()
            && (problems.any(|reason| *reason == Reason::Timeout)
                || self.unreached.iter().any(|(_, reason)| *reason == Reason::Timeout))
    }

    fn is_silent(&self) -> bool {
        self.brokers.values().all(|known| known.problem.is_some())
    }

    async fn probe_within(&mut self, timeouts: Timeouts) -> ClusterLiveness {
        self.unreached.clear();
        if self.brokers.is_empty() || (self.is_silent() && timeouts == RESPONSE_TIMEOUTS) {
            // No broker is known yet, or all of them may have new addresses.
            let tasks = self.connection.bootstrap_servers.iter().cloned().map(|server| {
                let connection = self.connection.clone();
                async move {
                    let reply = fetch_metadata(connection, server.clone(), &mut None, timeouts).await;
                    (server, reply)
                }
            });
            for (server, reply) in tasks.collect::<JoinSet<_>>().join_all().await {
                match reply {
                    Ok(response) => self.update(&response),
                    Err(reason) => self.unreached.push((server, reason)),
                }
            }
        }
        let (mut tasks, now) = (JoinSet::new(), Instant::now());
        for (id, known) in &mut self.brokers {
            if known.problem.is_none() {
                known.since = now;
            }
            let (id, connection) = (*id, self.connection.clone());
            let (address, mut link) = (known.address.clone(), known.link.take());
            tasks.spawn(async move {
                let reply = fetch_metadata(connection, address, &mut link, timeouts).await;
                (id, link, reply)
            });
        }
        let mut counted = BTreeSet::new();
        for (id, link, reply) in tasks.join_all().await {
            self.brokers.entry(id).and_modify(|known| known.link = link);
            let problem = match reply {
                Ok(response) => {
                    counted.extend(response.brokers.iter().map(|broker| broker.node_id));
                    self.update(&response);
                    None
                }
                Err(reason) => Some(reason),
            };
            self.brokers.entry(id).and_modify(|known| known.problem = problem);
        }
        self.brokers.retain(|id, known| {
            known.problem.is_none()
                || counted.is_empty()
                || counted.contains(id)
                || known.since.elapsed() < REMOVED_BROKER_RETENTION
        });
        self.liveness()
    }

    fn update(&mut self, response: &MetadataResponse) {
        self.controller = Some(response.controller_id).filter(|id| *id >= 0);
        for broker in &response.brokers {
            let host = if broker.host.contains(':') { format!("[{}]", broker.host) } else { broker.host.clone() };
            let address = format!("{host}:{}", broker.port);
            let new = || BrokerState { address: address.clone(), link: None, since: Instant::now(), problem: None };
            let known = self.brokers.entry(broker.node_id).or_insert_with(new);
            if known.address != address {
                *known = new();
            }
        }
    }

    /// The brokers that did not respond to the last probe.
    pub(super) fn silent(self) -> Vec<SilentBroker> {
        let Self { brokers, controller, unreached, .. } = self;
        if brokers.is_empty() {
            let unknown = |(server, reason)| SilentBroker { id: None, server, is_controller: false, reason };
            return unreached.into_iter().map(unknown).collect();
        }
        let silent = brokers.into_iter().filter_map(|(id, known)| {
            let (is_controller, reason) = (controller == Some(id), known.problem?);
            Some(SilentBroker { id: Some(id), server: known.address, is_controller, reason })
        });
        silent.collect()
    }

    fn liveness(&self) -> ClusterLiveness {
        let brokers = self.brokers.iter().map(|(id, known)| BrokerLiveness {
            id: *id,
            address: known.address.clone(),
            problem: known.problem.as_ref().map(Reason::to_string),
            silent_ms: known
                .problem
                .as_ref()
                .map_or(0, |_| u64::try_from(known.since.elapsed().as_millis()).unwrap_or(u64::MAX)),
        });
        ClusterLiveness { brokers: brokers.collect() }
    }
}

/// Requests metadata from an address, and leaves the connection in `link` for reuse. Connecting does not count towards
/// the timeout of the request.
async fn fetch_metadata(
    connection: Connection,
    address: String,
    link: &mut Option<Link>,
    timeouts: Timeouts,
) -> Result<MetadataResponse, Reason> {
    let connect = move || {
        let limit = connection.timeouts.request.max(timeouts.request);
        tokio::spawn(async move { Box::pin(broker::connect(&address, &connection, limit)).await })
    };
    let mut opening = match link.take() {
        Some(Link::Open(open)) => match request_metadata(open, link, timeouts.request).await {
            // The broker may have restarted since the last poll.
            Err(reason) if reason != Reason::Timeout => connect(),
            reply => return reply,
        },
        Some(Link::Opening(opening)) => opening,
        None => connect(),
    };
    let Ok(opened) = timeout(timeouts.call, &mut opening).await else {
        *link = Some(Link::Opening(opening));
        return Err(Reason::Timeout);
    };
    let open = opened.map_err(|error| Reason::Other(error.to_string()))?.map_err(|error| reason(&error))?;
    request_metadata(Box::new(open), link, timeouts.request).await
}

/// Puts the connection into `link` if the broker responds within `limit`.
async fn request_metadata(
    open: Box<BrokerConnection>,
    link: &mut Option<Link>,
    limit: Duration,
) -> Result<MetadataResponse, Reason> {
    let reply = timeout(limit, broker::metadata(&open, Vec::new())).await.map_err(|_| Reason::Timeout)?;
    let response = reply.map_err(|error| reason(&error))?;
    *link = Some(Link::Open(open));
    Ok(response)
}
