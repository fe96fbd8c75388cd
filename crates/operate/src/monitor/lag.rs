//! Samples the lag of consumer groups and the size of topics.

use std::collections::BTreeSet;
use std::time::Instant;

use monitoring::Sample;
use provision::{ClusterPoller, GroupStatus, Subscription};
use topology::Topology;
use topology::ir::{FailureRole, Service, ServiceKind};

/// Takes one sample. The caller fills in `processes` and `failure`.
pub async fn observe_lag(poller: &ClusterPoller, topology: Option<&Topology>) -> Sample {
    let subscriptions = topology.map(Subscription::all).unwrap_or_default();
    let start = Instant::now();
    let mut groups = poller.poll_groups(&subscriptions).await.map_err(|error| error.to_string());
    if let Ok(groups) = &mut groups {
        clear_progress_groups(topology, groups);
    }
    let unread = groups.as_ref().map(|groups| unread(topology, groups)).unwrap_or_default();
    let written = poller.written(&unread).await;
    let (took, delayed) = (start.elapsed(), topology.map(delayed).unwrap_or_default());
    Sample { processes: None, groups, written, delayed, took, failure: None }
}

/// Clears the lag of groups that only store progress and consume nothing: outbox relays and dead-letter replays.
fn clear_progress_groups(topology: Option<&Topology>, groups: &mut [GroupStatus]) {
    let relays: Vec<String> = topology.map(outbox_groups).unwrap_or_default();
    let dead_letters = FailureRole::DeadLetters.suffix();
    let is_replay = |status: &GroupStatus| {
        let topic = status.group.strip_suffix("-replay").filter(|topic| topic.ends_with(&dead_letters));
        topic.is_some_and(|topic| status.members == 0 && status.partitions.iter().all(|found| found.topic == topic))
    };
    for status in groups.iter_mut().filter(|status| relays.contains(&status.group) || is_replay(status)) {
        (status.lag, status.partitions) = (None, Vec::new());
    }
}

fn outbox_groups(topology: &Topology) -> Vec<String> {
    let has_outbox =
        |service: &&Service| matches!(&service.kind, ServiceKind::Producer(producer) if producer.outbox.is_some());
    topology.services.iter().filter(has_outbox).map(|service| topology.outbox_name(service)).collect()
}

/// The declared topics whose end offsets no consumer group reports.
fn unread(topology: Option<&Topology>, groups: &[GroupStatus]) -> Vec<String> {
    let partitions = groups.iter().flat_map(|group| &group.partitions).filter(|partition| partition.lag.is_some());
    let read: BTreeSet<&str> = partitions.map(|partition| partition.topic.as_str()).collect();
    let declared = topology
        .into_iter()
        .flat_map(|topology| topology.topics().map(|(_, topic)| topic))
        .map(|topic| topic.name.as_str());
    declared.filter(|name| !read.contains(name)).map(str::to_owned).collect()
}

/// The retry topics with a delay, where lag is expected.
fn delayed(topology: &Topology) -> BTreeSet<String> {
    let topics = topology.services.iter().flat_map(|service| topology.failure_topics(service));
    let delayed = topics.filter(|topic| matches!(topic.role, FailureRole::Retry(delay) if !delay.is_zero()));
    delayed.map(|topic| topic.name.to_string()).collect()
}
