//! Compares replication factors.
//!
//! `placement` chooses the brokers. An ongoing reassignment that leads to the declared state is awaited, regardless of
//! who started it, so that the next run finishes an interrupted one.

use std::collections::{BTreeMap, BTreeSet};

use topology::name::TopicName;

use super::model::{LiftThrottle, PlacedPartition, Reassign, ReassignedPartition, ReplicaChange};
use super::placement::Placer;
use crate::model::config::{KEPT_CONFIG, MIN_ISR, Override, words};
use crate::model::problem::Problem;
use crate::resource::change::Change;
use crate::resource::notice::Notice;
use crate::resource::state::Observed;
use crate::resource::step::{Findings, Step};
use crate::resource::topic::model::{DEFAULT_REPLICAS, DesiredTopic, ObservedTopic, has_replicas};

/// Compares the replication factor of an existing topic, and returns which step is to set its `min.insync.replicas`.
pub(crate) fn compare(
    (name, wanted): (&TopicName, &DesiredTopic),
    observed: &Observed,
    placer: &mut Placer<'_>,
    findings: &mut Findings,
) -> MinIsrStep {
    let Some(seen) = observed.topics.get(name.as_str()) else { return MinIsrStep::Config };
    let partitions = observed.placement.topics.get(name.as_str());
    let Some(partitions) = partitions.filter(|_| wanted.replication_factor != DEFAULT_REPLICAS) else {
        if !has_replicas(seen.replication_factor, wanted.replication_factor) {
            findings.problems.push(not_placed(name, seen.replication_factor, wanted.replication_factor));
        } else if !observed.placement.is_reassigning {
            leftover_throttle((name, wanted), seen, observed, findings);
        }
        return MinIsrStep::Config;
    };
    let Some(placed) = placer.place(partitions, wanted.replication_factor as usize) else {
        findings.problems.push(too_few_brokers(name, wanted.replication_factor, observed.brokers));
        return MinIsrStep::Config;
    };
    let all = (0..).zip(partitions.iter().zip(placed));
    let partitions: Vec<_> = all.filter_map(|(number, (seen, after))| reassigned(number, seen, after)).collect();
    if partitions.iter().all(|partition| partition.before.len() == partition.after.len()) {
        return MinIsrStep::Config;
    }
    let change = reassign(name, wanted, seen, partitions);
    let min_isr_step = if change.min_in_sync.is_some() { MinIsrStep::Reassignment } else { MinIsrStep::Config };
    findings.steps.push(Step::new(
        format!("topic/{name}/replicas"),
        format!("{} replicas are declared and the topic has {}", change.after, change.before),
        Change::Replicas(ReplicaChange::Reassign(change)),
    ));
    min_isr_step
}

/// Which step changes the `min.insync.replicas` of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MinIsrStep {
    Reassignment,
    Config,
}

/// The reassignment of a partition; `None` if it is unchanged, or another tool is moving it between brokers.
fn reassigned(partition: i32, seen: &PlacedPartition, after: Vec<i32>) -> Option<ReassignedPartition> {
    let before = seen.before();
    let is_foreign_move = seen.is_reassigning() && before.len() == after.len();
    let changes = before != after && !is_foreign_move;
    changes.then_some(ReassignedPartition { partition, before, after, bytes: seen.bytes })
}

pub(super) fn reassign(
    name: &TopicName,
    wanted: &DesiredTopic,
    seen: &ObservedTopic,
    partitions: Vec<ReassignedPartition>,
) -> Reassign {
    let fewest = partitions.iter().map(|partition| partition.before.len()).min().unwrap_or_default();
    let before = u32::try_from(fewest).unwrap_or(u32::MAX);
    let after = wanted.replication_factor;
    // Brokers count replicas that are still copying, so the declared minimum would at once exceed the ISR.
    let is_deferred = in_sync(wanted, seen).min(after) > before;
    let min_in_sync = is_deferred.then(|| Override {
        before: seen.config.get(MIN_ISR).cloned(),
        after: wanted.config.get(MIN_ISR).cloned(),
        default: seen.defaults.get(MIN_ISR).cloned(),
    });
    Reassign { topic: name.to_string(), before, after, partitions, min_in_sync, throttle: None }
}

/// The effective `min.insync.replicas` once the topic matches the manifest.
fn in_sync(wanted: &DesiredTopic, seen: &ObservedTopic) -> u32 {
    let value = wanted.config.get(MIN_ISR).or_else(|| seen.defaults.get(MIN_ISR));
    value.and_then(|value| value.trim().parse().ok()).unwrap_or(1)
}

/// The brokers in a topic's lists of throttled replicas. `*` is ignored: reassignments list single replicas, so an
/// operator has set it on purpose.
pub(super) fn listed_brokers(config: &BTreeMap<String, String>) -> BTreeSet<i32> {
    let replicas = KEPT_CONFIG.iter().filter_map(|key| config.get(*key)).flat_map(|value| words(value));
    replicas.filter_map(|replica| replica.split_once(':')?.1.parse().ok()).collect()
}

/// Removes a throttle that an interrupted run has left, and lists one that was set elsewhere.
fn leftover_throttle(
    (name, wanted): (&TopicName, &DesiredTopic),
    seen: &ObservedTopic,
    observed: &Observed,
    findings: &mut Findings,
) {
    let brokers = listed_brokers(&seen.config);
    if brokers.is_empty() || KEPT_CONFIG.iter().any(|key| wanted.config.contains_key(*key)) {
        return;
    }
    if observed.placement.throttled.contains(name.as_str()) {
        let change = LiftThrottle { topic: name.to_string(), brokers: brokers.into_iter().collect() };
        findings.steps.push(Step::new(
            format!("topic/{name}/throttle"),
            "a finished reassignment left its throttle in place",
            Change::Replicas(ReplicaChange::LiftThrottle(change)),
        ));
    } else if let Some(Notice::ForeignThrottles { topics }) = findings.notices.last_mut() {
        topics.push(name.to_string());
    } else {
        findings.notices.push(Notice::ForeignThrottles { topics: vec![name.to_string()] });
    }
}

fn not_placed(name: &TopicName, actual: u32, declared: u32) -> Problem {
    Problem {
        about: format!("topic/{name}"),
        what: format!("topic `{name}` has replication factor {actual} but the manifest declares {declared}"),
        why: "The cluster did not report the current replica assignment, so a new one cannot be computed.".into(),
        help: format!("declare `replication_factor: {actual}`, or plan again"),
        details: Vec::new(),
    }
}

fn too_few_brokers(name: &TopicName, declared: u32, brokers: u32) -> Problem {
    Problem {
        about: format!("topic/{name}"),
        what: format!(
            "topic `{name}` is declared with {declared} replicas but the number of live brokers is {brokers}"
        ),
        why: "Each replica of a partition must be on a different broker.".into(),
        help: format!("declare `replication_factor: {brokers}`, or start more brokers"),
        details: Vec::new(),
    }
}
