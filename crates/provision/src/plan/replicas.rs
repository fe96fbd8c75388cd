//! Compares replication factors, and defines the changes to replicas.
//!
//! `placement` chooses the brokers. An ongoing reassignment that leads to the declared state is awaited, regardless of
//! who started it, so that the next run finishes an interrupted one.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use topology::name::TopicName;

use super::cancel::CancelReassignment;
use super::claims::step;
use super::findings::{Findings, Notice, Problem, Step};
use super::leaders::ElectLeaders;
use super::placement::Placer;
use super::risks::UNTHROTTLED;
use super::{Change, KEPT_CONFIG, Override, Plan};
use crate::desired::DesiredTopic;
use crate::observed::{Observed, ObservedTopic, PlacedPartition};
use crate::setting::words;

/// The number of replicas that must have a record before a write with `acks=all` is acknowledged.
pub(crate) const MIN_ISR: &str = "min.insync.replicas";

const THROTTLED: &str = "New replicas never catch up if the topic's write rate exceeds the throttle.";

/// A change to the replicas of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
#[non_exhaustive]
pub enum ReplicaChange {
    /// Moves, adds or removes replicas.
    Reassign(Reassign),
    /// Cancels an ongoing reassignment.
    Cancel(CancelReassignment),
    /// Removes the throttle of a completed reassignment.
    LiftThrottle(LiftThrottle),
    /// Elects the preferred leaders.
    ElectLeaders(ElectLeaders),
}

/// A reassignment of the partitions of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reassign {
    /// Its name.
    pub topic: String,
    /// The lowest current replica count of its partitions.
    pub before: u32,
    /// The new replication factor.
    pub after: u32,
    /// The partitions to reassign.
    pub partitions: Vec<ReassignedPartition>,
    /// The topic's `min.insync.replicas`, if the new value exceeds the replicas that exist during the copy. It stays at
    /// `before` until the new replicas are in sync.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_in_sync: Option<Override>,
    /// The replication throttle per broker, in bytes per second; unlimited if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttle: Option<u64>,
}

/// A partition to reassign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReassignedPartition {
    /// Its number.
    pub partition: i32,
    /// The current replicas, with the preferred leader first.
    pub before: Vec<i32>,
    /// The target replicas.
    pub after: Vec<i32>,
    /// The size of one replica in bytes, if the brokers report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
}

/// A topic that still has the throttle of a completed reassignment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiftThrottle {
    /// Its name.
    pub topic: String,
    /// The throttled brokers.
    pub brokers: Vec<i32>,
}

impl ReplicaChange {
    /// The topic.
    pub fn topic(&self) -> &str {
        match self {
            Self::Reassign(Reassign { topic, .. })
            | Self::Cancel(CancelReassignment { topic, .. })
            | Self::LiftThrottle(LiftThrottle { topic, .. })
            | Self::ElectLeaders(ElectLeaders { topic, .. }) => topic,
        }
    }

    /// Whether a review of `reviewed` also covers this change. Since the review, partitions may have grown, and some
    /// may have finished moving.
    pub(super) fn is_covered_by(&self, reviewed: &Self) -> bool {
        let (Self::Reassign(one), Self::Reassign(other)) = (self, reviewed) else { return self == reviewed };
        let is_reviewed = |partition: &ReassignedPartition| {
            other
                .partitions
                .iter()
                .any(|known| (known.partition, &known.after) == (partition.partition, &partition.after))
        };
        (&one.topic, one.after) == (&other.topic, other.after) && one.partitions.iter().all(is_reviewed)
    }
}

impl Reassign {
    /// The number of bytes to copy, if the brokers report sizes.
    pub fn bytes(&self) -> Option<u64> {
        self.partitions.iter().map(|partition| Some(partition.bytes? * partition.copies().count() as u64)).sum()
    }

    /// The brokers that get a throttle rate; empty if the reassignment is not throttled.
    pub(crate) fn throttled_brokers(&self) -> BTreeSet<i32> {
        let partitions = self.partitions.iter().filter(|_| self.throttle.is_some());
        partitions.flat_map(|partition| partition.before.iter().chain(&partition.after)).copied().collect()
    }
}

impl ReassignedPartition {
    /// The brokers that get a new replica.
    pub fn copies(&self) -> impl Iterator<Item = i32> {
        self.after.iter().copied().filter(|broker| !self.before.contains(broker))
    }
}

/// Compares the replication factor of an existing topic, and returns which step is to set its `min.insync.replicas`.
pub(super) fn compare(
    (name, wanted): (&TopicName, &DesiredTopic),
    observed: &Observed,
    placer: &mut Placer<'_>,
    findings: &mut Findings,
) -> MinIsrStep {
    let Some(seen) = observed.topics.get(name.as_str()) else { return MinIsrStep::Config };
    let Some(partitions) = observed.placement.topics.get(name.as_str()) else {
        if seen.replication_factor != wanted.replication_factor {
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
    findings.steps.push(Step {
        id: format!("topic/{name}/replicas"),
        reason: format!("{} replicas are declared and the topic has {}", change.after, change.before),
        ..step(Change::Replicas(ReplicaChange::Reassign(change)))
    });
    min_isr_step
}

/// Which step changes the `min.insync.replicas` of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MinIsrStep {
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
    // Brokers count replicas that are still copying, so the declared minimum would immediately exceed the in-sync
    // replicas.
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

impl Plan {
    /// Throttles the plan's reassignments to this many bytes per second for each broker.
    #[must_use]
    pub fn throttled(mut self, throttle: Option<u64>) -> Self {
        let Some(rate) = throttle else { return self };
        for step in &mut self.steps {
            let Change::Replicas(ReplicaChange::Reassign(change)) = &mut step.change else { continue };
            if change.partitions.iter().any(|partition| partition.copies().next().is_some()) {
                change.throttle = Some(rate);
                step.risks.retain(|risk| risk != UNTHROTTLED);
                step.risks.push(THROTTLED.to_owned());
            }
        }
        self
    }

    /// Uses the reviewed replica assignments for partitions that have not moved since. Otherwise any new topic on a
    /// broker would change the assignment.
    #[must_use]
    pub fn placed_as(mut self, reviewed: &Self) -> Self {
        for step in &mut self.steps {
            let Change::Replicas(ReplicaChange::Reassign(change)) = &mut step.change else { continue };
            let known = reviewed.steps.iter().find(|known| known.id == step.id).map(|known| &known.change);
            let Some(Change::Replicas(ReplicaChange::Reassign(known))) = known else { continue };
            for partition in change.partitions.iter_mut().filter(|_| change.after == known.after) {
                let is_same = |known: &&ReassignedPartition| {
                    (known.partition, &known.before) == (partition.partition, &partition.before)
                };
                if let Some(same) = known.partitions.iter().find(is_same) {
                    partition.after.clone_from(&same.after);
                }
            }
        }
        self
    }

    /// The rate that was passed to [`Plan::throttled`].
    pub fn throttle(&self) -> Option<u64> {
        self.steps.iter().find_map(|step| match &step.change {
            Change::Replicas(ReplicaChange::Reassign(change)) => change.throttle,
            _ => None,
        })
    }
}

/// The brokers in a topic's lists of throttled replicas. `*` is ignored: reassignments list single replicas, so an
/// operator has set it on purpose.
pub(crate) fn listed_brokers(config: &BTreeMap<String, String>) -> BTreeSet<i32> {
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
        findings.steps.push(Step {
            id: format!("topic/{name}/throttle"),
            reason: "a finished reassignment left its throttle in place".into(),
            ..step(Change::Replicas(ReplicaChange::LiftThrottle(change)))
        });
    } else if let Some(Notice::ForeignThrottles { topics }) = findings.notices.last_mut() {
        topics.push(name.to_string());
    } else {
        findings.notices.push(Notice::ForeignThrottles { topics: vec![name.to_string()] });
    }
}

/// The named topics, or all topics, among those whose replica assignment was observed.
pub(super) fn chosen<'o>(
    observed: &'o Observed,
    topics: &'o BTreeSet<String>,
    findings: &mut Findings,
) -> impl Iterator<Item = (&'o String, &'o Vec<PlacedPartition>)> + use<'o> {
    let unknown = topics.iter().filter(|name| !observed.topics.contains_key(*name));
    findings.problems.extend(unknown.map(|name| Problem {
        about: format!("topic/{name}"),
        what: format!("the cluster has no topic `{name}`"),
        why: "No topic is changed while one of the names is unknown.".into(),
        help: "check the spelling; `topology plan` lists the topics".into(),
        details: Vec::new(),
    }));
    observed.placement.topics.iter().filter(|(name, _)| topics.is_empty() || topics.contains(*name))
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
