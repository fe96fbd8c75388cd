//! The lag and the status of the consumer groups of `up`.
//!
//! They come from one poll of the cluster. A single poll cannot show whether a group makes progress, so the statuses
//! that depend on it are taken from the console that `up` runs, if there is one.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use launch::status::Status;
use provision::lag::{GroupBacklog, Progress, Verdict};
use provision::{Connection, GroupStatus};
use serde::Deserialize;
use serde_json::Value;
use topology::internal::ir::Topology;
use ureq::Agent;

use crate::internal::local::console::{PROCESS, TOKEN};
use crate::log::lag::delayed;

/// If the console takes longer than this to respond, the statuses are those of the single poll.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// A consumer group, and what the log shows about its partitions.
pub type AssessedGroup = (GroupStatus, GroupBacklog);

/// The console's `/api/groups`.
#[derive(Deserialize)]
struct Document {
    groups: Vec<ObservedGroup>,
    #[serde(default)]
    freshness: Value,
}

#[derive(Deserialize)]
struct ObservedGroup {
    group: String,
    partitions: Vec<ObservedPartition>,
}

#[derive(Deserialize)]
struct ObservedPartition {
    topic: String,
    partition: i32,
    verdict: Option<Verdict>,
}

/// Polls and assesses the groups of the services and the sink connectors.
pub async fn observe(connection: &Connection, topology: &Topology) -> Result<Vec<AssessedGroup>, provision::Error> {
    let (groups, report) = provision::lag::backlogs(connection, &provision::internal::subscriptions(topology)).await?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let (now_ms, delayed) = (u64::try_from(now.as_millis()).unwrap_or(u64::MAX), delayed(topology));
    let assess = |(status, mut backlog): AssessedGroup| {
        let mut progress = Progress::default();
        if topology.sink_of_group(&status.group).is_some() {
            progress.set_commit_interval(topology.sink_commit_interval());
        }
        progress.assess(now_ms, &status, &mut backlog, &delayed);
        (status, backlog)
    };
    Ok(groups.into_iter().zip(report.groups).map(assess).collect())
}

/// Refines the statuses with those of the console. Does nothing unless a console responds with current data.
pub fn add_history(status: &Status, groups: &mut [AssessedGroup]) {
    let observed = request(status).filter(|document| document.freshness["groups"]["stale"] != true);
    for ObservedGroup { group, partitions } in observed.into_iter().flat_map(|document| document.groups) {
        let Some((status, backlog)) =
            groups.iter_mut().find(|(status, _)| status.group == group && status.problem.is_none())
        else {
            continue;
        };
        for (own, backlog) in status.partitions.iter().zip(&mut backlog.partitions).filter(|(own, _)| own.lag.is_some())
        {
            let observed = partitions.iter().find(|other| other.partition == own.partition && other.topic == own.topic);
            if let Some((verdict, observed)) = backlog.verdict.zip(observed.and_then(|partition| partition.verdict)) {
                // A partition that has caught up since the console polled it is no longer waiting for anything.
                let is_waiting = own.lag > Some(0) || backlog.pending_offsets > 0;
                backlog.verdict = Some(if is_waiting || observed == Verdict::Rewound {
                    verdict.with_history(observed)
                } else {
                    verdict
                });
            }
        }
    }
}

fn request(status: &Status) -> Option<Document> {
    let address = status.endpoints.get(PROCESS)?;
    let agent: Agent = auth::internal::direct_client(Some(REQUEST_TIMEOUT)).http_status_as_error(true).build().into();
    let mut request = agent.get(format!("{address}/api/groups"));
    if let Ok(token) = std::env::var(TOKEN) {
        request = request.header("Authorization", format!("Bearer {token}"));
    }
    request.call().ok()?.body_mut().read_json().ok()
}
