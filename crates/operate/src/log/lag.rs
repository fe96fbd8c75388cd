//! Samples the lag of consumer groups and the size of topics.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use monitoring::Sample;
use provision::lag::LagReport;
use provision::{ClusterPoller, GroupStatus};
use schema::internal::CollectMap as _;
use topology::internal::ir::{FailureRole, Service, ServiceKind, Topology};

/// Takes one sample. The caller fills in `processes` and `failure`.
pub async fn observe_lag(poller: &ClusterPoller, topology: Option<&Topology>) -> Sample {
    observe_backlogs(poller, topology).await.0
}

/// Like [`observe_lag`], with what the log shows about the groups and the topics.
pub(crate) async fn observe_backlogs(poller: &ClusterPoller, topology: Option<&Topology>) -> (Sample, LagReport) {
    let subscriptions = topology.map_or_default(provision::internal::subscriptions);
    let topics = topology.into_iter().flat_map(Topology::topics).map(|(_, topic)| topic.name.to_string());
    let (topics, start): (Vec<String>, _) = (topics.collect(), Instant::now());
    let (groups, report) = match poller.poll_lag(&subscriptions, &topics).await {
        Ok((mut groups, mut report)) => {
            clear_progress_groups(topology, &mut groups, &mut report);
            (Ok(groups), report)
        }
        Err(error) => (Err(error.to_string()), LagReport::default()),
    };
    let written = groups.as_ref().map_or_default(|groups| written(topics, groups, &report));
    let (took, delayed) = (start.elapsed().saturating_sub(report.read_time), topology.map_or_default(delayed));
    (Sample { processes: None, groups, written, delayed, took, failure: None }, report)
}

/// Clears the lag of groups that only store progress and consume nothing: outbox relays, dead-letter replays and
/// savepoints.
fn clear_progress_groups(topology: Option<&Topology>, groups: &mut [GroupStatus], report: &mut LagReport) {
    let relays: Vec<String> = topology.map_or_default(outbox_groups);
    let dead_letters = FailureRole::DeadLetters.suffix();
    let is_declared = |name: &str| {
        let mut declared = topology
            .into_iter()
            .flat_map(|it| it.services.iter().filter_map(|service| Some(&it[service.dead_letters()?.value])));
        declared.any(|topic| topic.name.as_str() == name)
    };
    let is_replay = |status: &GroupStatus| {
        let topic = status.group.strip_suffix("-replay").filter(|topic| topic.ends_with(&dead_letters));
        topic.is_some_and(|topic| {
            status.members == 0
                && status.partitions.iter().all(|found| found.topic == topic || is_declared(&found.topic))
        })
    };
    let is_savepoint =
        |status: &GroupStatus| status.members == 0 && status.group.ends_with(codec::internal::savepoint::GROUP_SUFFIX);
    let groups = groups.iter_mut().zip(&mut report.groups);
    for (status, backlog) in
        groups.filter(|(status, _)| relays.contains(&status.group) || is_replay(status) || is_savepoint(status))
    {
        (status.lag, status.partitions, backlog.partitions) = (None, Vec::new(), Vec::new());
    }
}

fn outbox_groups(topology: &Topology) -> Vec<String> {
    let has_outbox =
        |service: &&Service| matches!(&service.kind, ServiceKind::Producer(producer) if producer.outbox.is_some());
    topology.services.iter().filter(has_outbox).map(|service| topology.outbox_name(service)).collect()
}

/// The sum of the end offsets of each of these topics that no consumer group reads.
fn written(topics: Vec<String>, groups: &[GroupStatus], report: &LagReport) -> BTreeMap<String, i64> {
    let partitions = groups.iter().flat_map(|group| &group.partitions).filter(|partition| partition.lag.is_some());
    let read: BTreeSet<&str> = partitions.map(|partition| partition.topic.as_str()).collect();
    let unread = topics.into_iter().filter(|name| !read.contains(name.as_str()));
    unread
        .filter_map(|name| Some((report.topics.get(name.as_str())?.appended?.end, name)))
        .map(|(end, name)| (name, end))
        .collect_map()
}

/// The retry topics with a delay, where lag is expected.
pub(crate) fn delayed(topology: &Topology) -> BTreeSet<String> {
    let topics = topology.services.iter().flat_map(|service| topology.failure_topics(service));
    let delayed = topics.filter(|topic| matches!(topic.role, FailureRole::Retry(delay) if !delay.is_zero()));
    delayed.map(|topic| topic.name.to_string()).collect()
}
