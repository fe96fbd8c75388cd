//! Polls the liveness of every broker over a persistent connection.
//!
//! A cluster takes seconds to notice that a broker is gone, and a frozen broker keeps its port open. Each broker is
//! therefore polled directly.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::MetadataResponse;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{SilentBroker, answer::reason, broker};
use crate::connection::Connection;
use crate::error::Reason;
use crate::observed::{BrokerLiveness, ClusterLiveness};

/// A broker that does not respond within this time is down, or too busy to be useful.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a broker is still reported after it has left the cluster metadata. After that it counts as decommissioned.
const MEMORY: Duration = Duration::from_mins(10);

/// Probes the brokers of a cluster over persistent connections.
pub(crate) struct Beats {
    connection: Connection,
    brokers: BTreeMap<i32, Known>,
    /// The broker that clients send admin requests to. With a controller quorum, this can be any broker.
    controller: Option<i32>,
    /// The bootstrap servers that failed in the last probe. They are tried only when no known broker responds.
    unreached: Vec<(String, Reason)>,
}

struct Known {
    address: String,
    line: Option<BrokerConnection>,
    /// When the broker stopped responding or, while it responds, when it was last probed.
    since: Instant,
    problem: Option<Reason>,
}

impl Beats {
    pub(crate) fn new(connection: &Connection) -> Self {
        Self { connection: connection.clone(), brokers: BTreeMap::new(), controller: None, unreached: Vec::new() }
    }

    /// Probes all brokers concurrently.
    pub(crate) async fn probe(&mut self) -> ClusterLiveness {
        self.unreached.clear();
        if self.brokers.values().all(|known| known.problem.is_some()) {
            // No broker is known yet, or all of them may have new addresses.
            let asked = self.connection.bootstrap_servers.iter().cloned().map(|server| {
                let answer = ask(self.connection.clone(), server.clone(), None);
                async move { (server, answer.await) }
            });
            for (server, answer) in asked.collect::<JoinSet<_>>().join_all().await {
                match answer {
                    Ok((told, _)) => self.learn(&told),
                    Err(reason) => self.unreached.push((server, reason)),
                }
            }
        }
        let (mut asked, now) = (JoinSet::new(), Instant::now());
        for (id, known) in &mut self.brokers {
            if known.problem.is_none() {
                known.since = now;
            }
            let (id, question) = (*id, ask(self.connection.clone(), known.address.clone(), known.line.take()));
            asked.spawn(async move { (id, question.await) });
        }
        let mut counted = BTreeSet::new();
        for (id, answer) in asked.join_all().await {
            let problem = match answer {
                Ok((told, line)) => {
                    counted.extend(told.brokers.iter().map(|broker| broker.node_id));
                    self.learn(&told);
                    self.brokers.entry(id).and_modify(|known| known.line = Some(line));
                    None
                }
                Err(reason) => Some(reason),
            };
            self.brokers.entry(id).and_modify(|known| known.problem = problem);
        }
        self.brokers.retain(|id, known| {
            known.problem.is_none() || counted.is_empty() || counted.contains(id) || known.since.elapsed() < MEMORY
        });
        self.liveness()
    }

    /// Updates the known brokers from a Metadata response.
    fn learn(&mut self, told: &MetadataResponse) {
        self.controller = Some(told.controller_id).filter(|id| *id >= 0);
        for broker in &told.brokers {
            let host = if broker.host.contains(':') { format!("[{}]", broker.host) } else { broker.host.clone() };
            let address = format!("{host}:{}", broker.port);
            let new = || Known { address: address.clone(), line: None, since: Instant::now(), problem: None };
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

/// Requests metadata from an address, and returns the response with the connection for reuse.
async fn ask(
    connection: Connection,
    address: String,
    line: Option<BrokerConnection>,
) -> Result<(MetadataResponse, BrokerConnection), Reason> {
    let asking = async {
        if let Some(line) = line
            && let Ok(told) = broker::metadata(&line, Vec::new()).await
        {
            return Ok((told, line));
        }
        // The broker may have restarted since the last poll.
        let line = broker::connect(&address, &connection, RESPONSE_TIMEOUT).await?;
        Ok((broker::metadata(&line, Vec::new()).await?, line))
    };
    match timeout(RESPONSE_TIMEOUT, Box::pin(asking)).await {
        Ok(answer) => answer.map_err(|error| reason(&error)),
        Err(_) => Err(Reason::Timeout),
    }
}
